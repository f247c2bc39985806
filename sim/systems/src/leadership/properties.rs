//! The properties of the leader-election service.

use interregnum_sim::check::Property;

pub(crate) const SI1: Property = Property::invariant(
    "SI1",
    "a role never has two leaders",
    "at each moment, at most one client process may lead a role. A client process may lead from when it hears of its \
     election until it leaves the epoch, or until its node's clock reaches the last deadline that it heard. Pauses do \
     not change this. No client process acts in a role while another client process may lead it. No service proposes \
     to free a role, or to expire the latest renewal of a session, while a client process may lead by it",
);

pub(crate) const SI2: Property = Property::invariant(
    "SI2",
    "an epoch has one leader",
    "no two client processes, and no two lives of one client process, ever hear that they lead a role in the same epoch",
);

pub(crate) const SI3: Property = Property::invariant(
    "SI3",
    "a client process acts only before its deadline",
    "a client process acts in a role only if it has heard in this life that it leads in that epoch, and has not left \
     the epoch. Its node's clock must not have reached the deadline. An action that a pause delayed after this \
     comparison does not count",
);

pub(crate) const SI7: Property = Property::invariant(
    "SI7",
    "a watcher of a role misses no change of its leader",
    "a watcher that knows a role's changes up to one of them is told the very next change, or that its last change is \
     too old. All answers agree on each change",
);

pub(crate) const SI5: Property = Property::invariant(
    "SI5",
    "users get true answers",
    "a client process tells a user that it leads only while it may lead, and names the epoch that it has heard of. It \
     reports an act as done or refused only if the store answered so",
);

pub(crate) const V4: Property = Property::invariant(
    "V4",
    "a role moves back to its home only when the service there is stable",
    "the service of the home node proposes to move a role back only after its session has lasted for the time in the \
     setting `homes`. It never does so if it knows that all of its client processes have ended, or if a user had the \
     role moved away",
);

pub(crate) const V14: Property = Property::invariant(
    "V14",
    "the client process with the highest priority is elected",
    "no client process is elected to a role that another client process has wanted with a higher priority for long: \
     for 24 beats and the exchanges that they start. Judged only if no fault has been in effect for the bound of V2, \
     and if the scenario moves no roles. A network that loses more than 5 % of the messages counts as a fault until \
     the calm phase; `calm.within` can leave time to judge after that",
);

pub(crate) const SI4: Property = Property::invariant(
    "SI4",
    "a client process that has ended or does not want a role does not keep it",
    "a service that was told that a client process has ended does not extend the time of that life. A client process \
     that hears that it leads a role which it does not want reports in its next status that it has left",
);

pub(crate) const SI8: Property = Property::invariant(
    "SI8",
    "the agreed changes decide who leads each role",
    "a second implementation of the table of roles applies the entries of the log. Each node that applies a new entry \
     then has the same leaders, epochs, waiting client processes and planned moves, and the same last change for \
     watchers",
);

pub(crate) const SI9: Property = Property::invariant(
    "SI9",
    "a client process answers every call",
    "a client process answers a request to leave or move a role at once, and an act as soon as the store has answered. \
     Once it leads a role or gives it up, it answers all calls that asked it to lead. If it tells one watcher of a \
     change, it tells all that wait for the same change",
);

pub(crate) const SI10: Property = Property::invariant(
    "SI10",
    "a leader's deadline allows for the largest errors of clocks",
    "a service never tells a leader a deadline at which another node may already have its session expired. The session \
     is certain from when its last agreed renewal was sent, for its duration on the fastest clock, measured by the \
     slowest one",
);

pub(crate) const SI11: Property = Property::invariant(
    "SI11",
    "a service asks again until a leader gives up a role that moves",
    "once a service has asked a leader to give up a role that moves, it repeats the request whenever it tells that \
     leader of its deadline",
);

pub(crate) const SI12: Property = Property::invariant(
    "SI12",
    "a leader that hangs gets no more time",
    "a service never tells a client process of a later deadline if it has heard no status from the client process for \
     four beats",
);

pub(crate) const SI13: Property = Property::invariant(
    "SI13",
    "a service never asks for a session that has expired",
    "once a service has applied the end of its node's session, it asks only for sessions with new identifiers",
);

pub(crate) const SI14: Property = Property::invariant(
    "SI14",
    "a client process wants a role for as long as its users do",
    "a client process tells its service that it wants a role until a user asks it to leave. If all users want the role \
     for one period, the client process wants it and acts in it only until the longest period has ended on its node's \
     clock. A period begins with its election, or when a user asks again while it leads",
);

pub(crate) const V15: Property = Property::liveness(
    "V15",
    "requests of client processes on healthy nodes reach the log, and watchers there get news",
    "once no node and no link has changed, and no sync was late, for the bound of V2, each request of a client process \
     is in the table within 12 beats and their exchanges, and each watcher is told of a newer change within the same \
     time. This holds on all members that run, if a majority runs, at most one link between them is cut, and the \
     network loses at most 2 % of the messages. If the log's window is smaller than the number of possible requests, \
     the time for these is added. If the network loses any messages, so is the log's bound for a leader",
);

pub(crate) const V16: Property = Property::liveness(
    "V16",
    "a leader on a healthy node keeps its role",
    "once no node and no link has changed, and no sync was late, for the bound of V2, no session of a healthy node \
     expires, and a leader loses its role only if a user asks it to leave, if its period ends or if the role moves. \
     V15 says which nodes are healthy. A session also survives if only the node's service restarts, after a while \
     without faults and within an eighth of a session",
);

pub(crate) const V17: Property = Property::liveness(
    "V17",
    "a role returns to its home",
    "once no node and no link has changed for the bound of V2, a role that a client process of its healthy home node \
     waits for is led elsewhere for at most the time in the setting `homes`, and 24 beats with their exchanges. Roles \
     that users have had moved may stay away",
);

pub(crate) const V22: Property = Property::liveness(
    "V22",
    "a role moves once its move is agreed",
    "once no node and no link has changed for the bound of V2, a leader on a healthy node gives up a role within 12 \
     beats and their exchanges after the log has agreed to move it. V15 says which nodes are healthy",
);

pub(crate) const V23: Property = Property::liveness(
    "V23",
    "a role that no client process uses is deleted",
    "once no node and no link has changed for the bound of V2, the table keeps a role that no client process leads or \
     wants for at most one session and 12 beats with their exchanges",
);

pub(crate) const F1: Property = Property::invariant(
    "F1",
    "stores refuse the late actions of a former leader",
    "the epochs in which a store accepts actions for a role never decrease. It refuses an action only after one of \
     a later epoch has reached it",
);

pub(crate) const V2: Property = Property::liveness(
    "V2",
    "every role that a client process wants gets a leader after faults",
    "once a majority is healed, each role that one of its client processes wants gets a leader that wants the role. \
     The bound is the sum of three times: the log's bound for a leader or for catching up, three sessions at the \
     slowest clock, and 12 beats with their exchanges. A change of members adds its own bound. While a node is sick, each \
     full window of the log adds the time for which a sick leader of the log may stay. Each request to lead is \
     answered. The bound assumes that client processes keep waiting once a role has had no leader for two sessions. \
     Before that nothing is promised: a service waits a whole session anew after each start, so a dead leader keeps \
     its role while every service restarts more often than that",
);

pub(crate) const F5: Property = Property::invariant(
    "F5",
    "a store remembers the epoch of each action that it accepts",
    "from the moment when a store accepts an action, its disk holds the epoch of the action or a later one of the same \
     role",
);

pub(crate) const V18: Property = Property::liveness(
    "V18",
    "a healthy store answers actions",
    "after the faults, a store on a healed node answers within the time of four syncs once an action reaches it. An \
     action does not count if the store started less than that time before. The same holds on each node that runs, once \
     no node and no link has changed for the bound of V2",
);

/// The notation of traces.
pub(super) const NOTATION: &[(&str, &str)] = &[
    (
        "role 3, e7",
        "a role and its epoch: the seventh term of office in role 3. A store refuses lower epochs",
    ),
    (
        "session 2.0",
        "a session of a node: the node's second start, and its first session since then",
    ),
    ("n1/p0, n1/p1, n1/p2", "on node n1: the service, the store and the first client process"),
    ("Move, Yield", "a role is to move to another node, and its leader is asked to give it up"),
    ("Open, Renew, Expire", "a node's session begins, is renewed, and expires for good"),
    (
        "Want, Withdraw, Leave",
        "a client process asks for a role, withdraws its request, and has stopped leading",
    ),
    (
        "Status, Elected",
        "a client process reports its state to its service, and the service tells it which role it leads",
    ),
    ("Act, Acted", "a leader acts on a store, and the store answers after comparing epochs"),
];
