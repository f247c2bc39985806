//! The properties of the election, and the notation of its traces.

use interregnum_sim::check::Property;
pub(crate) use interregnum_sim::check::leases::L1;

pub(crate) const L6: Property = Property::invariant(
    "L6",
    "a node acts only while it leads",
    "a node that acts on the resource has reported that it leads in this period. It asked for the period at most \
     hold/(1 - rho) of true time ago. It reports that it leads until at most `hold` after its first request in the \
     attempt that was decided",
);

pub(crate) const F3: Property = Property::invariant(
    "F3",
    "the resource refuses acts of old periods",
    "the periods in which the resource accepts acts never decrease, and the resource accepts an act only once its disk \
     holds the period, or a later one, in two copies. Damage since the resource's last start is ignored. While the \
     resource writes one copy, the other holds the highest period of which it has accepted an act. It refuses an act \
     only after a node has acted in a later period",
);

pub(crate) const F4: Property = Property::invariant(
    "F4",
    "an acknowledged act has taken effect",
    "a client is told that it acted only after the resource has accepted its act",
);

pub(crate) const F7: Property = Property::invariant(
    "F7",
    "a refused act has not taken effect",
    "a client is told `NotLeader` only by a node that sent no act for its call, that does not lead by its own report, and \
     that is not the named owner. It is told `Fenced` only after the resource has refused the act. Both `Fenced` and `Acted` name the period of the act. \
     Each call gets at most one reply",
);

pub(crate) const F6: Property = Property::invariant(
    "F6",
    "each attempt has a new number",
    "whenever a node begins to ask for a period, its attempt has a higher number of starts, or the same one and a \
     higher number of the attempt, than all attempts of the node before, also after restarts. By then, the number of \
     starts is durable in two copies",
);

pub(crate) const L7: Property = Property::invariant(
    "L7",
    "a node asks for a period only after the earlier ones",
    "while a node leads in a period, by its own report and clock, no other node has begun to ask for a later period",
);

pub(crate) const V19: Property = Property::liveness(
    "V19",
    "a leader keeps its leadership after faults",
    "within the time of V11 for a leader and one more grant after the faults, a leader gets the next period before its \
     own is over. This is judged only if the longest time between two checks and two undisturbed decisions together \
     take less than the time for which a node may lead",
);

pub(crate) const V20: Property = Property::liveness(
    "V20",
    "every candidate learns of new periods after faults",
    "within the time of V19, every healed node that knows the number of its starts knows a period in which a node has \
     led since the faults",
);

pub(crate) const V21: Property = Property::liveness(
    "V21",
    "a healed node replies to every call",
    "after the faults, a healed node replies within the time of four messages and four syncs, unless the network loses \
     the act or the answer of the resource",
);

pub(crate) const F2: Property = Property::invariant(
    "F2",
    "a period has one owner",
    "no two nodes act on the resource in one period",
);

pub(crate) const V11: Property = Property::liveness(
    "V11",
    "a leader serves clients again after faults",
    "after the faults, the last period ends for all nodes within a grant. The owner of one more period may learn of it \
     too late. So a node leads within 2 (G + look)/(1 - rho) and the time for three decisions of the substrate. On a \
     register, N candidates may abort each other's requests, so that one of 2^c succeeds. Then the decisions may take \
     60 P 2^c/N instead. P is the average phase of a request: 2 delays and 2.5 syncs. c is 13 N P/(3 (look + 8 s)), \
     rounded up, where s is the usual spread of a delay and a sync together; above c = 8 nothing is allowed. The node \
     then acts for a client within the longest time that a client needs to find it",
);

pub(super) const NOTATION: &[(&str, &str)] = &[
    (
        "Decree",
        "node `owner` may lead in `period`, from when it first asked for the period in this attempt",
    ),
    ("Act, Acted", "the leader acts on the resource, with its period as a fencing token"),
    ("Leads", "a fact that the node reports: it leads until its own clock reaches this time"),
];
