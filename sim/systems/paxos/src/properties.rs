//! The properties that are checked, with their formulas in words.
//!
//! The first letter of an id names the kind of property: A are invariants, L are properties of leases, and V are
//! liveness properties. Numbers of removed properties are not used again, so some are missing.

pub use interregnum_sim::check::leases::{L1, L2, L3};
use interregnum_sim::check::{Property, PropertyKind};

/// Acceptors keep their promises.
pub const A1: Property = Property {
    id: "A1",
    name: "acceptors keep their promises",
    formula: "if a node sends a prepare, a promise, an acceptance or a lease grant in ballot b, each intact copy of \
              its promise is at least b, and stays so. A node sends an acceptance only after the acceptance is \
              durable, and never overwrites it with a lower one. If a node promises ballot p, and sends an acceptance \
              for slot s in a ballot below p, before or after the promise, then the promise reports slot s. It also \
              reports what the node accepted as a leader, and only entries that were proposed in the reported ballot. \
              A node sends no acceptance that became durable after both copies of a higher promise, even one to itself",
    kind: PropertyKind::Invariant,
};

/// All later ballots propose the chosen entry.
pub const A2: Property = Property {
    id: "A2",
    name: "a chosen entry is never replaced",
    formula: "if entry v is chosen for slot s in ballot b, every accept for s in ballot b or above, sent or made \
              durable at any time, proposes v",
    kind: PropertyKind::Invariant,
};

/// Enough disks keep a chosen entry.
pub const A3: Property = Property {
    id: "A3",
    name: "a chosen entry stays on a majority of disks",
    formula: "once entry v is chosen for slot s in ballot b, every majority has a member whose disk holds v for s: \
              accepted in ballot b or above, recorded as chosen, or inside the snapshot that the disk's pointer names",
    kind: PropertyKind::Invariant,
};

/// A ballot proposes one entry per slot.
pub const A4: Property = Property {
    id: "A4",
    name: "a ballot proposes one entry per slot",
    formula: "all accepts of one ballot and slot have the same entry, and all requests sent in one ballot come from \
              one life of the node that owns the ballot. Accepts and heartbeats are sent only after a majority has \
              promised their ballot",
    kind: PropertyKind::Invariant,
};

/// No node treats an entry as chosen before a majority has accepted it.
pub const A5: Property = Property {
    id: "A5",
    name: "only chosen entries are treated as chosen",
    formula: "if a message, a durable entry or snapshot, or an answer to a client treats entry v as chosen for slot s, \
              then a majority of distinct nodes each made v durable for s before, all in one ballot. An accept or a \
              heartbeat that announces s as chosen treats the entry of its own ballot as chosen",
    kind: PropertyKind::Invariant,
};

/// The snapshot covers all slots that were cut from the log.
pub const A6: Property = Property {
    id: "A6",
    name: "the snapshot covers what was cut from the log",
    formula: "every slot below a durable log start is chosen, and lies inside the durable snapshot that the pointer on \
              the same disk names. A node erases only the records of slots inside that snapshot",
    kind: PropertyKind::Invariant,
};

/// All replicas have the state that follows from the chosen entries.
pub const A7: Property = Property {
    id: "A7",
    name: "replicas agree on their state",
    formula: "the state after slot k, in every durable snapshot and every reported fingerprint, equals that of a fresh \
              replica that applied the chosen entries 1..k",
    kind: PropertyKind::Invariant,
};

/// All answers follow from the chosen entries.
pub const A8: Property = Property {
    id: "A8",
    name: "answers follow from the log",
    formula: "every answer equals that of a fresh replica that applies the chosen entries in order, and each request \
              once",
    kind: PropertyKind::Invariant,
};

/// Clients see one order of operations, which agrees with real time.
pub const A9: Property = Property {
    id: "A9",
    name: "no acknowledged write is lost, no read is stale",
    formula: "all answers are as if the calls had taken effect one after the other, each between its start and its \
              answer (linearizability). A call without an answer may have taken effect at any later time, or never. \
              In addition, every answer names the slot of the log that it reflects. Let k be the highest slot that \
              any client had been answered from when the request was first made. The answer reflects a slot above k. \
              Reads of the leader's own state are an exception: they may reflect slot k itself, and k is taken when \
              the latest call was made",
    kind: PropertyKind::Invariant,
};

/// After the faults, one node leads and every client gets an answer.
pub const V1: Property = Property {
    id: "V1",
    name: "clients are answered again after faults",
    formula: "let T be the longest heartbeat round, G the duration of a lease grant, rho the largest error of a \
              clock's rate, d the longest delay of a message, and flush the longest sync. Let S be the number of \
              rounds that leaders outside the healed nodes can waste if disks fail. After the faults, a majority \
              hears one leader within ((8 + S) T + G)/(1 - rho) + 4d + 7 flush, plus the time to transfer a \
              snapshot. Soon after, a command is chosen and every client is answered. If the leader has too little \
              room for the workload, it may refuse a client as long as it serves others. Once no fault has begun or \
              ended for longer than the bound for a leader, no other node takes over; after the faults, each member that \
              is not healed excuses one election. A leader whose answers mostly take longer than T is replaced within \
              64 mean rounds and a grant if all other nodes are fast, unless a fault came right after its election",
    kind: PropertyKind::Liveness,
};

/// Lagging nodes catch up, and logs stay short.
pub const V7: Property = Property {
    id: "V7",
    name: "lagging nodes catch up, and logs stay short",
    formula: "let B be the bound of V1 for a leader, T the longest heartbeat round, rho the largest error of a \
              clock's rate, flush the longest sync, and X the time of the exchanges that transfer the leader's log. \
              Let k be the last slot chosen when the faults ended. Within B + 3 T/(1 - rho) + 7 flush + X after the \
              faults, every healed node has applied all slots up to k, and its log starts less than a snapshot \
              interval plus the retained slots below k. In addition, disks stay short: when a node records the third \
              or a later log start of one life, its disk holds nothing from below the previous log start",
    kind: PropertyKind::Liveness,
};

/// Explains the abbreviations that traces use.
pub(super) const NOTATION: &[(&str, &str)] = &[
    (
        "b20.n1",
        "ballot 20 of n1: only n1 may lead in it, and a higher ballot supersedes it; b- is none",
    ),
    ("s25", "slot 25 of the replicated log, which holds one entry"),
    ("c3/r8", "request 8 of client 3; retries keep the number; Noop is an entry without a request"),
    ("Prepare, Promise", "phase 1: asks for, and gives, the promise to accept in no lower ballot"),
    ("Accept, Accepted, Nack", "phase 2: an entry is proposed, accepted durably, or refused"),
    ("chosen_upto", "every slot up to this one is known to be chosen"),
    (
        "Heartbeat, Grant, Release",
        "the leader is alive and asks for a lease; a node grants it; the leader gives it up",
    ),
    (
        "Ask, Tell",
        "a round of the leader election: a node asks for the others' state, and they answer",
    ),
    (
        "Fetch, Batch, Snapshot",
        "a lagging node asks for chosen entries, and gets them or a snapshot",
    ),
    (
        "Promised, Accepted, Chosen, Pointer",
        "records on disk; promises have two copies, vol0#1 and vol0#2",
    ),
];

/// All nodes begin an era from the same stop.
pub const A10: Property = Property {
    id: "A10",
    name: "an era continues its predecessor",
    formula: "if a message or a durable record describes era e + 1, then a stop that names era e is chosen in era e, and \
              the first such stop gives its slot, its members and its state. No snapshot of era e + 1 is older than that \
              stop, and no stop gives the id of an earlier node to another one",
    kind: PropertyKind::Invariant,
};

/// A restart finds a whole log of the node's era.
pub const A11: Property = Property {
    id: "A11",
    name: "a node enters an era once, and for good",
    formula: "a node writes an era's record only when a new log of that era is durable on an erased volume, and only while \
              it writes no other copy. It confirms an era and takes part in it only when both copies are durable, and \
              only with the disk that was admitted. It never erases a volume that a copy names, writes the record of an \
              earlier era, or overwrites the only copy that it could read at its start",
    kind: PropertyKind::Invariant,
};

/// The handover spreads.
pub const V24: Property = Property {
    id: "V24",
    name: "members enter the newest era",
    formula: "after the faults, if a healed node has entered an era, every healed member of that era enters it in time",
    kind: PropertyKind::Liveness,
};
