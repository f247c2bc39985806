//! The properties that are checked, with their formulas in words: K2 to K12 for safety, V6 and V13 for liveness. There
//! is no K1.

use interregnum_sim::check::Property;

pub(crate) const K2: Property = Property::invariant(
    "K2",
    "an instance decides once",
    "all decisions that processors report for one instance, in answers and on the disks, are the same",
);

pub(crate) const K3: Property = Property::invariant(
    "K3",
    "a ballot has one proposal",
    "two durable blocks of one instance with the same ballot in phase 2 contain the same proposal; that ballot is \
     never above the highest one that the processor has begun",
);

pub(crate) const K4: Property = Property::invariant(
    "K4",
    "a processor's ballots never fall",
    "within one life, a processor never writes a lower ballot to a disk than before; after a restart, it never writes \
     a ballot in phase 2 below one that it had made durable on a majority of the disks",
);

pub(crate) const K5: Property = Property::invariant(
    "K5",
    "processors write only their own blocks",
    "a processor writes only its own blocks, and only its own ballots",
);

pub(crate) const K6: Property = Property::invariant(
    "K6",
    "clients get a proposed decision of their instance",
    "the decision of an instance is a value that some client proposed for that instance; each client gets the decision \
     of the instance that it asked for, or the latest one if its instance is `kept_instances` or more behind the newest",
);

pub(crate) const K7: Property = Property::invariant(
    "K7",
    "the latest decision is read from the disks",
    "before a processor answers which decision is the latest, it reads the records of all processors on a majority of \
     the disks, and it reports the latest decision found there or a later one",
);

pub(crate) const K8: Property = Property::invariant(
    "K8",
    "a decision is on a majority of the disks",
    "before a processor reports a decision, a majority of the disks has had a block from phase 2 with it, in both \
     copies; afterwards, no higher ballot proposes anything else",
);

pub(crate) const K9: Property = Property::invariant(
    "K9",
    "a decision is recorded on all disks",
    "before a processor tells a client a decision that it cannot have read on a disk, it records this decision or a later \
     one on every disk; within one life, it never replaces this record with that of an earlier instance",
);

pub(crate) const K10: Property = Property::invariant(
    "K10",
    "the only good copy is not overwritten",
    "if one of the two copies of a processor's block on a disk was damaged before the processor started, the processor \
     writes that copy first",
);

pub(crate) const K11: Property = Property::invariant(
    "K11",
    "the copies of a block are written one after the other",
    "a processor does not write one copy of its block on a disk while an earlier write of the other copy is not yet \
     durable. A power failure may destroy both. Not judged while the disk may lose writes",
);

pub(crate) const K12: Property = Property::invariant(
    "K12",
    "phase 2 follows from phase 1",
    "a processor begins phase 2 of a ballot only after its block from phase 1 was on a majority of the disks, in both \
     copies; its later lives use higher ballots; if a block from phase 2 was on a majority of the disks when a ballot \
     began, this ballot proposes the value of that block or of a later one",
);

pub(crate) const V6: Property = Property::liveness(
    "V6",
    "one processor and a majority of the disks decide",
    "after the faults, with one healed processor and a healed majority of the disks, some client's proposal leads to a \
     decision within (20 W + 96 R)/(1 - rho), plus the time until a client makes a proposal and gets an answer. W: \
     longest wait after a processor met a higher ballot, or its default if that is longer, R: \
     time after which it retries a disk, or the longest time of an \
     exchange with it if that is longer, rho: clock rate error. The bound allows for \
     20 ballots in a row that other processors disturb; each is disturbed with a probability of at most 1/4",
);

pub(crate) const V13: Property = Property::liveness(
    "V13",
    "a processor answers every call",
    "after the faults, a healed processor answers every call within the time that V6 allows for a decision, also those \
     that it received during the faults",
);

pub(super) const NOTATION: &[(&str, &str)] = &[
    ("i7", "instance 7, which decides one proposal"),
    (
        "b3.n1",
        "ballot 3 of processor n1, which no other uses; a higher ballot supersedes it; b- is none; an \
         instance that reuses the slots of one earlier instance begins with b1000001, of two with b2000001",
    ),
    ("v4294967297", "a proposal: the client's number, times 2^32, and the number of its request"),
    (
        "Block { mbal, bal, inp }",
        "the state of a processor in an instance: the highest ballot that it began, the highest one in which it began \
         phase 2, and its proposal there",
    ),
    ("Format", "marks a disk as the original one; a replacement disk is blank"),
];
