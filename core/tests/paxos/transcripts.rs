//! Scripted interactions. Each file contains blocks of commands. The effects of a block follow below a line of
//! dashes, in order.
//!
//! `INTERREGNUM_BLESS=1 cargo test --workspace --test machines` rewrites the effects. Review the changes as a
//! diff.

use super::{Cluster, cluster};
use interregnum_core::consensus::{ClientId, Consensus, LogSlot, RequestId};
use interregnum_core::kv::{Kv, KvCommand, KvQuery};
use interregnum_core::paxos::record::{EntryArea, PROMISED, entry_place, mirrored_places};
use interregnum_core::paxos::{Call, CorrectRules, Lease, Paxos, ReadMode, Settings};
use interregnum_core::{CallId, Effect, NodeId, Ppm, SlotContent, Span};
use std::path::{Path, PathBuf};
use std::{env, fs};

struct Script {
    cluster: Cluster,
    call_count: u64,
    /// The lines that the commands of this block have produced so far.
    output: Vec<String>,
}

#[test]
fn every_transcript_holds() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/transcripts/paxos");
    let mut files: Vec<PathBuf> = fs::read_dir(&folder)
        .expect("the folder of transcripts")
        .map(|entry| entry.expect("a readable entry").path())
        .collect();
    files.sort();
    assert!(files.len() >= 8, "transcripts are missing");
    for file in files {
        let expected = fs::read_to_string(&file).expect("a readable transcript");
        let actual = replay(&expected);
        if must_rewrite() {
            fs::write(&file, &actual).expect("a writable transcript");
        }
        let name = file.display();
        for (line, (want, got)) in expected.lines().zip(actual.lines()).enumerate() {
            assert!(must_rewrite() || want == got, "{name}:{}\nwant {want}\n got {got}", line + 1);
        }
        assert!(must_rewrite() || expected == actual, "{name}: one is longer than the other");
    }
}

#[expect(clippy::disallowed_methods, reason = "it only decides if expected outputs are rewritten")]
fn must_rewrite() -> bool {
    env::var("INTERREGNUM_BLESS").is_ok_and(|value| value == "1")
}

/// Runs the commands of a transcript, and returns it with the new effects.
fn replay(text: &str) -> String {
    let cluster = cluster(&Settings::default());
    let mut script = Script { cluster, call_count: 0, output: Vec::new() };
    let mut lines = Vec::new();
    let mut is_in_output = false;
    for line in text.lines() {
        is_in_output &= !line.is_empty();
        if is_in_output {
            continue;
        }
        lines.push(line.to_owned());
        if line == "----" {
            is_in_output = true;
            lines.append(&mut script.output);
        } else if !line.is_empty() && !line.starts_with('#') {
            script.run_command(line);
            script.output.extend(
                script.cluster.effects.drain(..).filter_map(|(id, effect)| describe(id, effect)),
            );
        }
    }
    script.cluster.assert_agreement();
    lines.join("\n") + "\n"
}

fn describe(id: NodeId, effect: Effect<Paxos<Kv, CorrectRules>>) -> Option<String> {
    Some(match effect {
        Effect::Arm { .. } => return None,
        Effect::Send { to, message } => format!("{id} -> {to}: {:?}", message.body),
        Effect::Write { at, records } => format!("{id} writes {at:?}: {:?}", records.as_slice()[0]),
        Effect::Sync { ticket, .. } => format!("{id} syncs for {ticket:?}"),
        Effect::Erase { volume, slots } => format!("{id} erases {volume:?}{slots:?}"),
        Effect::Reply { call, reply } => format!("{id} answers {call}: {reply:?}"),
        Effect::Fact(fact) => format!("{id} believes: {fact:?}"),
        Effect::Probe(name) => format!("{id} probe: {name}"),
        Effect::Halt(reason) => format!("{id} halts: {reason}"),
        other => format!("{id} does: {other:?}"),
    })
}

impl Script {
    fn run_command(&mut self, line: &str) {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words.as_slice() {
            // cluster 3 lease=400ms interval=4 mirror
            ["cluster", members, options @ ..] => self.new_cluster(number(members), options),
            // boot n0
            ["boot", node] => self.cluster.boot(id(node)),
            // fire n0: ends its heartbeat round
            ["fire", node] => self.cluster.end_round(id(node)),
            // deliver n0 n1 Prepare: delivers the oldest such message; `keep` leaves a copy in flight
            ["deliver", from, to, kind, keep @ ..] => {
                let index = self.find(from, to, kind);
                let envelope = match keep {
                    ["keep"] => self.cluster.in_flight[index].clone(),
                    _ => self.cluster.in_flight.remove(index),
                };
                self.cluster.deliver([envelope]);
            }
            // drop n0 n1 Prepare: removes the oldest such message
            ["drop", from, to, kind] => {
                drop(self.cluster.in_flight.remove(self.find(from, to, kind)))
            }
            // forget: removes all messages in flight
            ["forget"] => self.cluster.in_flight.clear(),
            // sync n0: completes its oldest sync
            ["sync", node] => {
                assert!(self.cluster.complete_sync(id(node)), "nothing to sync at {node}")
            }
            // settle: delivers all messages and completes all syncs; `silently` hides the effects
            ["settle"] => self.cluster.settle(),
            ["settle", "silently"] => self.silently(Cluster::settle),
            // elect n0: ends only its rounds until it leads, and hides the effects
            ["elect", node] => self.silently(|cluster| cluster.elect(id(node))),
            // cut n0 n1: cuts the link in both directions
            ["cut", a, b] => self.cluster.cut(id(a), id(b)),
            // heal: restores all links
            ["heal"] => self.cluster.cut_links.clear(),
            // crash n0: crashes the process; power n0: also loses the operations that were not synced
            ["crash", node] => self.cluster[id(node)].crash(),
            ["power", node] => self.cluster[id(node)].lose_power(),
            // rot n0 s3: damages all copies in area 0; rot n0 promise0: damages one copy of the promise
            ["rot", node, target] => self.damage(id(node), target),
            // pass n0 100ms: advances its clock
            ["pass", node, span] => self.cluster[id(node)].pass(millis(span)),
            // show n0: prints its state
            ["show", node] => self.show(id(node)),
            _ => self.send_request(&words),
        }
    }

    fn send_request(&mut self, words: &[&str]) {
        match words {
            // put n0 client request key value
            ["put", node, client, request, key, value] => {
                let key = number(key);
                let value = number(value);
                let client = ClientId(number(client));
                let request = RequestId(number(request));
                let command = KvCommand::Put { key, value };
                self.call(id(node), Call::Submit { client, request, command });
            }
            // get n0 client request key log|lease
            ["get", node, client, request, key, mode] => {
                let client = ClientId(number(client));
                let request = RequestId(number(request));
                let query = KvQuery::Get { key: number(key) };
                let mode = if *mode == "lease" { ReadMode::Lease } else { ReadMode::Log };
                self.call(id(node), Call::Read { client, request, query, mode });
            }
            _ => panic!("no such command: {words:?}"),
        }
    }

    fn new_cluster(&mut self, members: u8, options: &[&str]) {
        let mut settings = Settings { members, ..Settings::default() };
        for option in options {
            match option.split_once('=') {
                Some(("lease", grant)) => {
                    let guard = Span::millis(10);
                    let lease = Lease { grant: millis(grant), guard, rate: Ppm(0) };
                    settings.lease = Some(lease);
                }
                Some(("interval", slots)) => {
                    settings.snapshot_interval = number(slots);
                    settings.retained = 0;
                }
                None if *option == "mirror" => settings.mirror = true,
                _ => panic!("no such option: {option}"),
            }
        }
        self.silently(|old| *old = cluster(&settings).started());
    }

    /// Leaves the effects of `action` out of the transcript.
    fn silently(&mut self, action: impl FnOnce(&mut Cluster)) {
        action(&mut self.cluster);
        self.cluster.effects.clear();
    }

    fn call(&mut self, node: NodeId, call: Call<Kv>) {
        self.call_count += 1;
        self.cluster.call(node, CallId(self.call_count), call);
    }

    fn find(&self, from: &str, to: &str, kind: &str) -> usize {
        let from = id(from);
        let to = id(to);
        let index = self.cluster.in_flight.iter().position(|envelope| {
            let body = format!("{:?}", envelope.message.body);
            envelope.from == from && envelope.to == to && body.starts_with(kind)
        });
        index.unwrap_or_else(|| panic!("no {kind} from {from} to {to} is in flight"))
    }

    fn damage(&mut self, node: NodeId, target: &str) {
        let places = match target {
            "promise0" => vec![PROMISED[0]],
            "promise1" => vec![PROMISED[1]],
            slot => {
                let slot = LogSlot(number(&slot[1..]));
                let [first, second] = mirrored_places(slot, EntryArea::Zero);
                vec![entry_place(slot, EntryArea::Zero), first, second]
            }
        };
        for place in places {
            self.cluster[node].durable.set(place, SlotContent::Damaged);
        }
    }

    fn show(&mut self, id: NodeId) {
        let node = &self.cluster[id];
        let line = match &node.process {
            None => format!("{id} is down"),
            Some(machine) => {
                let hint = machine.leader_hint(&node.config);
                let may_read = machine.is_leader_at(&node.config, node.clock);
                let applied = machine.applied();
                let app = machine.app();
                format!("{id} applied {applied}, leader {hint:?}, may read {may_read}, {app:?}")
            }
        };
        self.output.push(line);
    }
}

fn number<T: std::str::FromStr>(word: &str) -> T {
    word.parse().unwrap_or_else(|_| panic!("no number: {word}"))
}

fn id(word: &str) -> NodeId {
    NodeId(number(word.strip_prefix('n').expect("a node is written n0")))
}

fn millis(word: &str) -> Span {
    Span::millis(number(word.strip_suffix("ms").expect("a span is written 100ms")))
}
