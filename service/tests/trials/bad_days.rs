//! Trials with host names that move, lost packets, full disks and damaged files, while an operator's commands run.

use super::{MAX_CLUSTERS, Trials};
use crate::damage::{FILES, harm};
use crate::support::{Cluster, NODES, ROLE, is_running, number_in, text, wait_for};
use interregnum_core::encoded::ProcessRng;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use std::{fs, thread};

/// Ten terms.
const MAX_RECOVERY: Duration = Duration::from_secs(20);

/// The events of one trial that excuse a failure of its victim.
#[derive(Default)]
struct Day {
    victim: usize,
    /// The earlier contents of the victim's files.
    older: [Vec<u8>; 7],
    /// The length of each node's log before the faults.
    log_lengths: [usize; 3],
    /// Indices into [`FILES`].
    harmed: Vec<usize>,
    has_network_fault: bool,
    has_full_disk: bool,
    /// True if a command has tried to remove the victim while it was dead, drained or silent.
    may_be_removed: bool,
}

impl Day {
    fn may_be_damaged(&self) -> bool {
        self.harmed.iter().any(|index| FILES[*index].1)
    }

    /// Returns true if the log of another node shows that the network has kept the victim from renewing its term.
    fn was_cut_off(&self, cluster: &Cluster) -> bool {
        let has_noticed = |node: usize| {
            let log =
                cluster.read(&format!("{}.log", NODES[node])).split_off(self.log_lengths[node]);
            let says =
                |log: &str, state| log.contains(&format!("node {} is {state}", NODES[self.victim]));
            let since_restart = log.rsplit_once("listens at").map(|(_, rest)| rest);
            says(&log, "silent")
                || says(&log, "down")
                || since_restart.is_some_and(|log| !says(log, "up"))
        };
        self.has_network_fault && (0..3).filter(|node| *node != self.victim).any(has_noticed)
    }
}

fn has_ended(cluster: &mut Cluster, node: usize) -> bool {
    cluster.services[node].as_mut().unwrap().has_ended()
}

/// Starts services, and waits until each listens or has ended. A start may fail if its address goes away meanwhile.
fn restart(cluster: &mut Cluster, nodes: &[usize]) {
    let count = |cluster: &Cluster, node: usize| {
        cluster.read(&format!("{}.log", NODES[node])).matches("listens at").count()
    };
    let before = [0, 1, 2].map(|node| count(cluster, node));
    for node in nodes {
        cluster.serve(*node, &[]);
    }
    for &node in nodes {
        wait_for("a start", || {
            (count(cluster, node) > before[node] || has_ended(cluster, node)).then_some(())
        });
    }
}

impl Trials {
    /// Harms the victim, or the names of all nodes.
    fn spoil(&mut self, day: &mut Day) -> &'static str {
        let victim = day.victim;
        match self.below(5) {
            0 => {
                let first = self.below(5);
                let lag = self.below(2_000);
                let restarts = self.below(2) == 0;
                for (node, place) in (0..3).zip(first as usize..) {
                    if restarts {
                        self.cluster.services[node] = None;
                    }
                    self.cluster.network().set_address(
                        node,
                        [1, 2, 3, 5, 6][place % 5],
                        Duration::from_millis(lag.into()),
                    );
                }
                restart(&mut self.cluster, if restarts { &[0, 1, 2] } else { &[] });
                day.has_network_fault = true;
                "new addresses"
            }
            1 => {
                // The low bits of a checksum are as good as random.
                let lost = ["tcp checksum & 3 == 0", "tcp checksum & 15 == 0", "tcp flags syn"]
                    [self.below(3) as usize];
                self.cluster.network().lose(victim, lost);
                day.has_network_fault = true;
                "lost packets"
            }
            2 => {
                self.cluster.network().name_server().delay =
                    Duration::from_millis(self.below(2_500).into());
                "slow names"
            }
            3 => {
                self.cluster.fill_disk(victim);
                day.has_full_disk = true;
                "full disk"
            }
            _ => {
                self.damage(day);
                "damaged file"
            }
        }
    }

    /// Restarts the victim with a harmed file. Requires a refusal if it has lost data that it needs.
    fn damage(&mut self, day: &mut Day) {
        let index = self.below(7).min(self.below(7)) as usize;
        let kind = self.below(4);
        let cluster = &mut self.cluster;
        let victim = day.victim;
        let name = NODES[day.victim];
        cluster.services[victim] = None;
        cluster.free_disk(victim);
        let paths = FILES.map(|(file, _)| cluster.path(&format!("{name}/{name}/{file}")));
        let has_changed =
            |index: usize| fs::read(&paths[index]).unwrap_or_default() != day.older[index];
        // An older file may have other bytes and the same data. Its count tells, unless an earlier fault has harmed that.
        let is_behind = |(file, count)| file == index && has_changed(file) && has_changed(count);
        let loses_data =
            kind < 3 || day.harmed.is_empty() && [(1, 3), (2, 5)].into_iter().any(is_behind);
        harm(&paths[index], kind, &day.older[index]);
        day.harmed.push(index);
        restart(cluster, &[victim]);
        if FILES[index].1 && loses_data {
            let log = cluster.read(&format!("{name}.log"));
            let is_refused =
                has_ended(cluster, victim) && log.lines().last().unwrap().contains("regent join");
            assert!(is_refused, "node {name} accepts harm {kind} to {}", FILES[index].0);
        }
    }

    /// Runs a random command. If it succeeds, requires what it has claimed, and returns its name.
    fn operate(&mut self, day: &mut Day) -> Option<&'static str> {
        let kind = self.below(4);
        let at = self.below(3) as usize;
        let target = self.below(3) as usize;
        let cluster = &mut self.cluster;
        let victim = day.victim;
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
                let is_drained = target == victim;
                if is_drained {
                    succeeds(at, &["drain", NODES[victim]])?;
                }
                let claim = succeeds(3, &["members", &others.join(",")]);
                day.may_be_removed =
                    is_drained || has_ended(cluster, victim) || day.was_cut_off(cluster);
                claim?;
                assert!(day.may_be_removed, "a healthy node was removed");
                let status = cluster.await_status((victim + 1) % 3, "any status", |_| true);
                assert_eq!(status["nodes"].as_array().unwrap().len(), 2);
                Some("members")
            }
            _ => {
                succeeds(victim, &["status", "--wait-restartable", "--timeout", "5s"])?;
                cluster.serve(victim, &[]);
                cluster.await_status(victim, "the restart that was called safe", |status| {
                    day.has_network_fault || status["has_majority"] == true
                });
                Some("restart")
            }
        }
    }

    /// Ends the faults. Replaces the victim if it was removed or refuses to start, and then returns true.
    fn mend(&mut self, day: &Day) -> bool {
        let victim = day.victim;
        let cluster = &mut self.cluster;
        let name = NODES[victim];
        let witness = (victim + 1) % 3;
        cluster.network().end_losses(victim);
        cluster.network().name_server().delay = Duration::ZERO;
        cluster.free_disk(victim);
        let own = format!("{name}={name}.test:17400");
        for (node, name) in NODES.iter().enumerate() {
            let may_end = node == victim && (day.has_full_disk || day.may_be_damaged());
            assert!(may_end || !has_ended(cluster, node), "the intact node {name} has ended");
        }
        let check = cluster.run(victim, &["serve", "--check"]);
        assert!(check.status.success() || day.may_be_damaged(), "{check:?}");
        let is_removed = !insist(cluster, witness, &["members"]).contains(&own);
        assert!(!is_removed || day.may_be_removed, "a healthy node was removed");
        let is_lost = is_removed || !check.status.success();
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
        for name in &NODES {
            drop(insist(cluster, witness, &["drain", name, "--undo"]));
        }
        is_lost
    }

    /// Requires that a program runs and all nodes are up in time.
    fn recover(&mut self) {
        let since = Instant::now();
        self.heal();
        for node in 0..3 {
            self.cluster.await_all_up(node);
        }
        assert!(since.elapsed() < MAX_RECOVERY, "the recovery took {:?}", since.elapsed());
    }

    /// Runs the trials, and returns what has happened in them.
    fn run_bad_days(mut self, count: u64) -> Vec<&'static str> {
        let mut happened = Vec::new();
        let mut last_epoch = 0;
        for _ in 0..count {
            let victim = self.below(3) as usize;
            let folder = self.cluster.path(NODES[victim]).join(NODES[victim]);
            let older = FILES.map(|(file, _)| fs::read(folder.join(file)).unwrap_or_default());
            self.recover();
            let log_lengths = NODES.map(|name| self.cluster.read(&format!("{name}.log")).len());
            let mut day = Day { victim, older, log_lengths, ..Day::default() };
            for _ in 0..=self.below(2) {
                happened.push(self.spoil(&mut day));
                self.sleep_below(500);
            }
            happened.extend(self.operate(&mut day));
            // The other two nodes are intact, so they must serve before the victim is mended.
            let witness = (victim + 1) % 3;
            let since = Instant::now();
            insist(&self.cluster, witness, &["drain", NODES[witness], "--undo"]);
            assert!(
                std::mem::replace(&mut last_epoch, self.cluster.next_epoch(witness)) < last_epoch
            );
            assert!(since.elapsed() < MAX_RECOVERY, "the majority took {:?}", since.elapsed());
            if self.mend(&day) {
                happened.push("replacement");
            }
            self.cluster.assert_one_at_a_time();
        }
        self.recover();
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
#[ignore = "takes a minute (.ci/nightly regent-bad-days)"]
fn commands_tell_the_truth_and_an_intact_majority_serves() {
    let count = number_in("REGENT_BAD_DAYS", 24);
    let seed = number_in("REGENT_SEED", 0);
    let start = |index| {
        let cluster = Cluster::start_with_names("2s");
        let rng = ProcessRng::new(seed * MAX_CLUSTERS + index);
        cluster.require_cgroups();
        let trials = Trials { cluster, rng, stopped: Vec::new(), strikes: [0; 3] };
        thread::spawn(move || trials.run_bad_days((count + index) / MAX_CLUSTERS))
    };
    let threads: Vec<_> = (0..MAX_CLUSTERS).map(start).collect();
    let results: Vec<_> = threads.into_iter().map(thread::JoinHandle::join).collect();
    let mut counts = BTreeMap::new();
    for what in results.into_iter().flat_map(Result::unwrap) {
        *counts.entry(what).or_insert(0) += 1;
    }
    println!("{count} trials; faults, and commands that succeeded: {counts:?}");
    assert!(count < 100 || counts.len() == 10, "a fault or a successful command is missing");
}
