//! The properties that are checked, with their formulas in words.

use interregnum_sim::check::Property;
pub(crate) use interregnum_sim::check::leases::{L1, L2, L3};

pub(crate) const L5: Property = Property::invariant(
    "L5",
    "a ballot is used for one request only",
    "a node asks for the lease only in its own ballots, each higher than all that it used before; after a restart, it \
     uses ballots with a higher number of starts",
);

pub(crate) const L8: Property = Property::invariant(
    "L8",
    "each message is true when it is sent",
    "within one life, an acceptor neither promises nor accepts below its promise, and a promise reports another \
     owner's lease while its grant runs; a node asks for promises only if its disk holds the number of its start, and \
     asks to record a lease only after a majority has promised without reporting another owner's",
);

pub(crate) const V10: Property = Property::liveness(
    "V10",
    "after faults, a node gets the lease and acts",
    "after the faults, all earlier leases run out within (G + Q)/(1 - rho); after that, each attempt fails with a \
     probability of at most 1/4 because of another one. Some node therefore gets the lease within (G + \
     Q + 20 T)/(1 - rho) + 12d + 3 flush, and then acts for a client within its patience. G: lease grant, Q: silence after a restart, rho: \
     clock rate error, d: longest message delay, flush: longest sync, T: longest time between two attempts, which is \
     at least 4d(8m - 7) for m nodes, and at least half of the usable lease, or five times the usable lease \
     if attempts usually overlap. If more than a quarter of the requests are releases, a release counts, too. Some \
     time after a slowness, the pauses between attempts are as short as those of a fresh node",
);

pub(super) const NOTATION: &[(&str, &str)] = &[
    (
        "b3.n1r2",
        "ballot 3 of n1 in its second life: only n1 may get the lease in it, and a higher ballot supersedes it; b- is \
         none",
    ),
    (
        "Prepare, Promise",
        "phase 1: asks for a promise; gives it, and reports the live lease, if any",
    ),
    (
        "Accept, Accepted, Refused",
        "phase 2: asks to record the lease; it is recorded, or refused for a higher promise",
    ),
    ("Release", "the owner of this ballot gave up its lease"),
    (
        "Held, Lost",
        "reports of a node: it holds the lease until its own clock shows this time; it no longer holds it",
    ),
];
