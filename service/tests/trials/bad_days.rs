//! Trials with host names that move, lost packets, full disks and damaged files, while an operator's commands run.

use super::{MAX_CLUSTERS, Trials};
use crate::damage::{FILES, harm};
use crate::support::{Cluster, NODES, ROLE, is_running, number_in, text, wait_for};
use interregnum_core::encoded::ProcessRng;
use std::collections::BTreeMap;
use std::time::Duration;
use std::{fs, thread};

impl Trials {
    /// Harms the victim, or the names of all nodes. `older` has the earlier contents of its files.
    fn spoil(&mut self, victim: usize, older: &[Vec<u8>]) -> &'static str {
        match self.below(5) {
            0 => {
                let (first, lag, restarts) = (self.below(5), self.below(2_000), self.below(2) == 0);
                for (node, place) in (0..3).zip(first as usize..) {
                    self.cluster.services[node].take_if(|_| restarts);
                    self.cluster.network().set_address(
                        node,
                        [1, 2, 3, 5, 6][place % 5],
                        Duration::from_millis(lag.into()),
                    );
                }
                (0..3).filter(|_| restarts).for_each(|node| self.cluster.serve(node, &[]));
                "new addresses"
            }
            1 => {
                // The low bits of a checksum are as good as random.
                let lost = ["tcp checksum & 3 == 0", "tcp checksum & 15 == 0", "tcp flags syn"]
                    [self.below(3) as usize];
                self.cluster.network().lose(victim, lost);
                "lost packets"
            }
            2 => {
                self.cluster.network().name_server().delay =
                    Duration::from_millis(self.below(2_500).into());
                "slow names"
            }
            3 => {
                self.cluster.fill_disk(victim);
                "full disk"
            }
            _ => {
                let (index, kind) = (self.below(7).min(self.below(7)) as usize, self.below(4));
                self.cluster.services[victim] = None;
                self.cluster.free_disk(victim);
                harm(
                    &self.cluster.path(&format!("{0}/{0}/{1}", NODES[victim], FILES[index].0)),
                    kind,
                    &older[index],
                );
                self.cluster.serve(victim, &[]);
                "damaged file"
            }
        }
    }

    /// Runs a random command. If it succeeds, requires what it has claimed, and returns its name.
    fn operate(&mut self, victim: usize) -> Option<&'static str> {
        let (kind, at, target) = (self.below(4), self.below(3) as usize, self.below(3) as usize);
        let cluster = &mut self.cluster;
        let succeeds = |at, words: &[&str]| {
            Some(cluster.run(at, words))
                .filter(|output| output.status.success())
                .map(|output| text(&output.stdout))
        };
        let runs_on = |node| {
            cluster.starts().pop().is_some_and(|start| start.node == node && is_running(start.main))
        };
        match kind {
            0 => {
                succeeds(at, &["drain", NODES[target]])?;
                assert!(!runs_on(target), "a program runs on a drained node");
                Some("drain")
            }
            1 => {
                let claim = succeeds(at, &["move", ROLE, NODES[target]])?;
                let epoch: u64 = claim.split_whitespace().last().unwrap().parse().unwrap();
                let start = cluster.await_start_after(epoch - 1);
                assert!(start.epoch > epoch || start.node == target, "{claim}");
                Some("move")
            }
            2 => {
                let others = [1, 2].map(|step| NODES[(victim + step) % 3]);
                succeeds(3, &["members", &others.join(",")])?;
                let status = cluster.await_status((victim + 1) % 3, "any status", |_| true);
                assert_eq!(status["nodes"].as_array().unwrap().len(), 2);
                Some("members")
            }
            _ => {
                succeeds(victim, &["status", "--wait-restartable", "--timeout", "5s"])?;
                cluster.serve(victim, &[]);
                cluster.await_status(victim, "the restart that was called safe", |_| true);
                Some("restart")
            }
        }
    }

    /// Ends the faults. Replaces the victim if it was removed or refuses to start, and then returns true.
    fn mend(&mut self, victim: usize) -> bool {
        let (cluster, name, witness) = (&mut self.cluster, NODES[victim], (victim + 1) % 3);
        cluster.network().end_losses(victim);
        cluster.network().name_server().delay = Duration::ZERO;
        cluster.free_disk(victim);
        let own = format!("{name}={name}.test:17400");
        let is_lost = !cluster.run(victim, &["serve", "--check"]).status.success()
            || !insist(cluster, witness, &["members"]).contains(&own);
        if is_lost {
            cluster.services[victim] = None;
            fs::remove_dir_all(cluster.path(name).join(name)).unwrap();
            cluster.succeed(victim, &["join", &own]);
            cluster.serve(victim, &[]);
            insist(
                cluster,
                witness,
                &["members", &format!("{own},{},{}", NODES[witness], NODES[(victim + 2) % 3])],
            );
        }
        NODES.iter().for_each(|name| drop(insist(cluster, witness, &["drain", name, "--undo"])));
        is_lost
    }

    /// Runs the trials, and returns what has happened in them.
    fn run_bad_days(mut self, count: u64) -> Vec<&'static str> {
        let (mut happened, mut last_epoch) = (Vec::new(), 0);
        for _ in 0..count {
            let victim = self.below(3) as usize;
            let folder = self.cluster.path(NODES[victim]).join(NODES[victim]);
            let older = FILES.map(|(file, _)| fs::read(folder.join(file)).unwrap_or_default());
            self.heal();
            (0..3).for_each(|node| self.cluster.await_all_up(node));
            for _ in 0..=self.below(2) {
                happened.push(self.spoil(victim, &older));
                self.sleep_below(500);
            }
            happened.extend(self.operate(victim));
            // The other two nodes are intact, so they must serve before the victim is mended.
            let witness = (victim + 1) % 3;
            insist(&self.cluster, witness, &["drain", NODES[witness], "--undo"]);
            assert!(
                std::mem::replace(&mut last_epoch, self.cluster.next_epoch(witness)) < last_epoch
            );
            happened.extend(self.mend(victim).then_some("replacement"));
            self.cluster.assert_one_at_a_time();
        }
        self.heal();
        self.cluster.assert_one_at_a_time();
        happened
    }
}

#[track_caller]
fn insist(cluster: &Cluster, node: usize, words: &[&str]) -> String {
    let attempt = || {
        let output = cluster.run(node, words);
        fs::write(cluster.path("last-command.log"), &output.stderr).unwrap();
        output.status.success().then(|| text(&output.stdout))
    };
    wait_for(&words.join(" "), attempt)
}

/// `REGENT_BAD_DAYS` sets the number of trials.
#[test]
#[ignore = "takes a minute, so it runs every night"]
fn commands_tell_the_truth_and_an_intact_majority_serves() {
    let (count, seed) = (number_in("REGENT_BAD_DAYS", 24), number_in("REGENT_SEED", 0));
    let start = |index| {
        let (cluster, rng) =
            (Cluster::start_with_names("2s"), ProcessRng::new(seed * MAX_CLUSTERS + index));
        cluster.require_cgroups();
        let trials = Trials { cluster, rng, stopped: Vec::new(), strikes: [0; 3] };
        thread::spawn(move || trials.run_bad_days((count + index) / MAX_CLUSTERS))
    };
    let threads: Vec<_> = (0..MAX_CLUSTERS).map(start).collect();
    let results: Vec<_> = threads.into_iter().map(thread::JoinHandle::join).collect();
    let mut counts = BTreeMap::new();
    results
        .into_iter()
        .flat_map(Result::unwrap)
        .for_each(|what| *counts.entry(what).or_insert(0) += 1);
    println!("{count} trials; faults, and commands that succeeded: {counts:?}");
    assert!(count < 100 || counts.len() == 10, "a fault or a successful command is missing");
}
