//! The properties of fault management.

use interregnum_sim::check::Property;

pub(crate) const FS4: Property = Property::invariant(
    "FS4",
    "only one epoch goes on",
    "an epoch completes a training step only after the log knows that it runs. From then on, every earlier epoch completes at most \
     one more training step",
);

pub(crate) const FS5: Property = Property::invariant(
    "FS5",
    "all ranks work on the same state",
    "all programs restored in an epoch get parts of the same state, and all contributions to a training step of an \
     epoch build on the same history",
);

pub(crate) const FS6: Property = Property::invariant(
    "FS6",
    "the newest complete state is selected",
    "before any program is restored, every member of the epoch has reported its checkpoints to the root. They contain each part of \
     the selected state, and no later state is complete",
);

pub(crate) const FS11: Property = Property::invariant(
    "FS11",
    "faults do not change the result",
    "every contribution and every result that a client gets equals that of a plain loop over the ranks, which has no \
     nodes and never fails. A client that asks for a result later than some task gets a later one",
);

pub(crate) const FS12: Property = Property::invariant(
    "FS12",
    "a recovery loses at most two checkpoint intervals",
    "an epoch goes back by at most two checkpoint intervals from the last training step that any node reached. The \
     limit applies only if no save has failed and one copy of each rank's checkpoints is left in the epoch",
);

pub(crate) const FS13: Property = Property::invariant(
    "FS13",
    "saved states are durable on two nodes",
    "when a rank reports that it can go on from a state or has saved it, the disks of two nodes of the epoch hold its \
     part of the state. An epoch runs only after all its ranks can go on. When a state is reported as stable, two disks \
     hold every part of it. A node lists or confirms only checkpoints that its disk holds. A damaged checkpoint counts \
     until the node's next epoch",
);

pub(crate) const FS14: Property = Property::invariant(
    "FS14",
    "programs are idle during a recovery",
    "a program that is told that an epoch is over contributes nothing until it is restored in a later epoch",
);

pub(crate) const FS16: Property = Property::invariant(
    "FS16",
    "a node accuses others only after a fault",
    "a node is accused of silence only if the epoch needs it, and if its service, its link to the accuser or the \
     timing of either had a recent fault. A node reports its own failure only after a recent fault on it. A rank waits \
     too long only if a node that it needs has left the epoch, or after a fault of such nodes or between them. It needs \
     the nodes with a rank, and until all of them work also the spares and the keepers of the log. Several messages \
     that `network.loss` has hit count as a fault; duplicates and steps of the wall clock do not",
);

pub(crate) const FS19: Property = Property::invariant(
    "FS19",
    "a stable state is not abandoned",
    "a job goes back to a state before the stable one only if the stable state can no longer become complete: both \
     nodes that had one of its parts have lost it by a fault. The same is true for the stable state before that one. \
     The job never goes back further than to the last state that proxies have reported as stable, if the disks of the \
     members have all of its parts. A checkpoint that cannot be read counts as lost only after ten epochs",
);

pub(crate) const FS20: Property = Property::invariant(
    "FS20",
    "a restarted proxy or library does not contribute to the same epoch again",
    "all contributions of a node in an epoch come from one life of its proxy and one life of its library. A \
     restarted process does not know what its previous life sent",
);

pub(crate) const FS21: Property = Property::invariant(
    "FS21",
    "abandoned work stays abandoned",
    "a job goes back only to a state that lies on the way to the last training step that any node contributed to. It \
     never returns to a computation that a later epoch abandoned",
);

pub(crate) const FS22: Property = Property::invariant(
    "FS22",
    "a rollback does not undo results of clients",
    "if a node has sent a result to a client, no later epoch goes back to a state before it. The exceptions are those \
     of stable states: disks of two nodes have lost checkpoints, or more than ten epochs in a row could not read them",
);

pub(crate) const FS23: Property = Property::invariant(
    "FS23",
    "reports about an epoch come from that epoch",
    "a service reports to the log that the ranks are ready, that a state is stable or that a task is done only after its \
     proxy has reported the same in the same epoch. A proxy reports a result only after its program has worked in this \
     epoch on a training step after the task",
);

pub(crate) const FS24: Property = Property::invariant(
    "FS24",
    "nodes keep the checkpoints of two stable states",
    "a node deletes or overwrites a checkpoint only after proxies have reported two stable states of later training steps",
);

pub(crate) const FS25: Property = Property::invariant(
    "FS25",
    "only the elected director forms epochs",
    "if the services elect a director of the recovery, each epoch is formed by a director, and never by one of an \
     earlier term than the last",
);

pub(crate) const FS26: Property = Property::invariant(
    "FS26",
    "the ranks of a lost node go where the settings say",
    "in each epoch after the first, `spares` gives each node at most one rank. `wait` gives the ranks to the same \
     nodes as before, once an epoch has run. `shrink` spreads the ranks evenly over the members of the epoch: their \
     numbers of ranks differ by at most one, and no member is a spare while another has several",
);

pub(crate) const FS27: Property = Property::invariant(
    "FS27",
    "the agreed commands decide the table of epochs",
    "a second implementation of the table of epochs applies the entries of the log. Each service that knows all of its \
     changes has the same table",
);

pub(crate) const FS28: Property = Property::invariant(
    "FS28",
    "an epoch is replaced only after a fault",
    "once an epoch has run, a director plans a change or asks for the next one only after an accusation, if checkpoints are missing, to \
     let a shrunk job grow, to separate two copies, to take the rank of a node that faults or losses may have slowed, \
     or after a fault: a member that the epoch needs has restarted or cannot be heard, or the \
     director's service has just stopped. An epoch that does not run may also be replaced if it was slowed by a fault \
     of its members or the keepers of the log, by lost messages, or by a new leader of the log",
);

pub(crate) const FL1: Property = Property::liveness(
    "FL1",
    "the job goes on after the faults",
    "once enough nodes are healed, a client gets a result that was not yet computed at that moment. Enough are one \
     node for each rank (two with `shrink`, and with `wait` all nodes with a rank), a majority of those that keep the \
     log, and for each rank a node that saved its part of the stable state. Up to three other nodes may stay away or \
     reach only some nodes. The bound is the sum of three times: the bound for a leader of the log and a director, six \
     epochs that each fail as late as possible, and the training steps of a task and three checkpoint intervals. With \
     `shrink`, four attempts to grow may fail too, which makes ten epochs and eleven intervals. The job completes the \
     task within this bound; the client also gets the time that it needs to ask",
);

pub(crate) const FL2: Property = Property::liveness(
    "FL2",
    "a job that has shrunk grows again",
    "if all nodes are healed or down for good, a job with `shrink` uses all healed nodes again, or one for each \
     rank. The bound is a wait, and the time to save a state, to find a director and to form an epoch. The wait is \
     four times as long for each further time in quick succession that one of these nodes has lost its place, at most \
     1,024 times",
);

pub(crate) const FL3: Property = Property::liveness(
    "FL3",
    "the crash of a working node is noticed in time",
    "if the service of a node with a rank stops in a running epoch, the nodes that watch it leave that epoch within four times \
     the timeout for heartbeats, two beats and a few round trips. A crash is not judged if another service stops or starts at about the \
     same time, or if a fault has caused delays in the last 300 beats",
);

pub(crate) const FL4: Property = Property::liveness(
    "FL4",
    "the copies of a checkpoint return to different groups",
    "if all nodes are healthy and `cluster.groups` allow it, the two copies of each checkpoint get nodes of different \
     groups. The bound is that of FL2. With `wait`, ranks never move. \
     Groups that overlap are not judged",
);

pub(super) const NOTATION: &[(&str, &str)] = &[
    ("e3", "epoch 3: the third set of nodes that works on the job"),
    ("n1r2", "the second start of n1"),
    ("rank-0", "the first of the programs that work together, on any node"),
    (
        "step-30/5f2e",
        "the state after 30 training steps with the history 5f2e. Another history makes it another state",
    ),
    ("Form, Join, Ready, Accuse, Save, Stable, Done", "the commands in the log"),
];
