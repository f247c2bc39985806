//! The properties that are checked, with their formulas in words.

use interregnum_sim::check::Property;

pub(crate) const RI1: Property = Property::invariant(
    "RI1",
    "no read is stale, no acknowledged write is lost",
    "some order of the operations on each block explains all answers; an operation without an answer may take effect \
     at any later time, or never (linearizability)",
);

pub(crate) const RI2: Property = Property::invariant(
    "RI2",
    "an interrupted write does not take effect later",
    "RI1 holds even if an operation that was aborted, or whose coordinator crashed, must take effect before that \
     moment or never (strict linearizability)",
);

/// Each timestamp belongs to one value.
pub const RI3: Property = Property::invariant(
    "RI3",
    "a timestamp belongs to one value",
    "no two records or messages have the same timestamp but different blocks or values",
);

/// Timestamps are used once.
pub const RI4: Property = Property::invariant(
    "RI4",
    "no timestamp is used again",
    "a coordinator uses only its own timestamps, and each new one is higher than all that it used before, also in \
     earlier lives",
);

pub(crate) const RI5: Property = Property::invariant(
    "RI5",
    "an acknowledged write is on a majority of disks",
    "when a write is acknowledged, a majority of bricks has its value, or a newer one, in both copies",
);

pub(crate) const RI6: Property = Property::invariant(
    "RI6",
    "a brick never returns to older data",
    "a brick never writes a block with older timestamps, ordered or written, than it had in both copies",
);

pub(crate) const RI7: Property = Property::invariant(
    "RI7",
    "a brick keeps what it answers",
    "when a brick answers, the reported timestamps are in both copies, and show whether it accepted the request; a brick \
     never stores a value with a lower timestamp than it had ordered in both copies, and never reports lower \
     timestamps than before; a coordinator asks to store a value only after a majority has ordered its timestamp",
);

pub(crate) const RI8: Property = Property::invariant(
    "RI8",
    "a value that a client reads is on a majority of disks",
    "when a client gets a value, a majority of bricks has it, or a newer one, in both copies",
);

pub(crate) const RI9: Property = Property::invariant(
    "RI9",
    "a brick keeps a good copy of each block",
    "a brick does not write one copy of a block while a write of the other one is not yet durable; if a copy was \
     damaged before the brick started, the brick writes that copy first, and before it answers",
);

pub(crate) const V5: Property = Property::liveness(
    "V5",
    "clients are served again after faults",
    "after the faults, some client gets an answer other than an abort within its patience and n - M + 1 attempts, for \
     n bricks with a majority of M; that is the number of interrupted writes that can make a client fail if no other \
     client uses its block",
);

pub(crate) const V12: Property = Property::liveness(
    "V12",
    "a coordinator answers every call",
    "a node that is not paused answers every call within T A/(1 - rho), if only to say that it gave up; from that time \
     after the faults on, it does not use up its T tries if it reaches a majority of the bricks. A: longest time between \
     retries, T: number of tries, rho: clock rate error, which faults may raise to 50 %",
);

pub(super) const NOTATION: &[(&str, &str)] = &[
    (
        "t3.n1r2",
        "timestamp 3 of n1 in its second life; of two values, the one with the higher timestamp is newer; t- is none",
    ),
    (
        "Read, Order, Write",
        "asks for the value; forbids writes with older timestamps; asks to store a value",
    ),
    (
        "Answer",
        "ok: the request is done, or no write is under way; held: the brick's data, durable in two copies",
    ),
    (
        "ordered, written",
        "the highest timestamp ordered, and that of the value: if the first is higher, a write is under way or was \
         interrupted",
    ),
    ("Aborted", "the value may have been written; if it has not been by now, it never will be"),
];
