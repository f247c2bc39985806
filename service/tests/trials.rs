//! Random kills, stops and cut links, while a program that is hard to stop runs.
//!
//! `REGENT_TRIALS` sets the number of trials, and `REGENT_SEED` chooses other faults.

mod bad_days;

use crate::support::{Cluster, REGENT, Start, is_running, number_in, signal, wait_for};
use interregnum_core::encoded::ProcessRng;
use nix::sys::signal::Signal::{SIGCONT, SIGKILL, SIGSTOP};
use std::num::NonZeroU32;
use std::thread;
use std::time::Duration;

const TERM_MS: u32 = 1_000;
/// The trials mostly wait, so several clusters share the processors.
const MAX_CLUSTERS: u64 = 4;

/// One cluster with its random faults.
struct Trials {
    cluster: Cluster,
    rng: ProcessRng,
    /// The processes to continue at the end of the trial.
    stopped: Vec<i32>,
    /// The number of strikes on each node's service, `regent lead` and guard in this trial.
    strikes: [u8; 3],
}

impl Trials {
    fn below(&mut self, bound: u32) -> u32 {
        self.rng.below(NonZeroU32::new(bound).unwrap())
    }

    fn sleep_below(&mut self, millis: u32) {
        thread::sleep(Duration::from_millis(self.below(millis).into()));
    }

    /// Injects one fault, most often into the node of the latest program.
    fn strike(&mut self, latest: Start) {
        let node = if self.below(4) > 0 { latest.node } else { self.below(3) as usize };
        let other = (node + 1 + self.below(2) as usize) % 3;
        let sent = [SIGKILL, SIGSTOP][self.below(2) as usize];
        let lead = self.cluster.leads[node].as_mut().filter(|lead| is_running(lead.pid()));
        let guard = lead.as_ref().and_then(|lead| lead.guard());
        let lead = lead.map(|lead| lead.pid());
        let service = self.cluster.services[node].as_ref().map(|service| service.pid());
        let victims = match self.below(11) {
            0 => return self.cluster.kill_computer(node),
            1 => return self.cluster.links.isolate(node),
            2 => return self.cluster.links.cut(node, other),
            3 => return self.cluster.links.cut(other, node),
            4 => {
                if is_running(latest.main) {
                    self.send(latest.main, sent);
                }
                return;
            }
            10 if self.strikes[node] < 2 => {
                self.cluster.services[node] = None;
                self.sleep_below(TERM_MS / 2);
                self.cluster.serve(node, &[]);
                self.cluster.await_status(node, "the restart", |_| true);
                return;
            }
            5 => vec![service],
            6 => vec![lead],
            7 => vec![service, lead],
            8 => vec![lead, guard],
            _ => vec![service, guard],
        };
        // The manual excepts that all three fail together.
        for victim in victims.into_iter().flatten() {
            if self.strikes[node] < 2 {
                self.strikes[node] += 1;
                self.send(victim, sent);
            }
        }
    }

    fn send(&mut self, pid: i32, sent: nix::sys::signal::Signal) {
        signal(pid, sent);
        if sent == SIGSTOP {
            self.stopped.push(pid);
        }
    }

    /// Heals all faults, and waits until a program runs again.
    fn heal(&mut self) -> Start {
        self.cluster.links.heal();
        for pid in self.stopped.drain(..) {
            signal(pid, SIGCONT);
        }
        self.strikes = [0; 3];
        wait_for("a program after the faults", || {
            for node in 0..3 {
                if self.cluster.services[node].as_mut().is_none_or(|service| service.has_ended()) {
                    self.cluster.serve(node, &[]);
                }
                if self.cluster.leads[node].as_mut().is_none_or(|lead| lead.has_ended()) {
                    self.cluster.lead(node);
                }
            }
            self.cluster.starts().pop().filter(|start| is_running(start.main))
        })
    }

    /// Runs the trials. Returns the number of programs that were started.
    fn run(mut self, count: u64) -> usize {
        for _ in 0..count {
            let latest = self.heal();
            self.sleep_below(TERM_MS);
            for _ in 0..=self.below(3) {
                self.strike(latest);
                self.sleep_below(TERM_MS / 4);
            }
            // Most faults outlast a term.
            self.sleep_below(TERM_MS);
            if self.below(4) > 0 {
                thread::sleep(Duration::from_millis(TERM_MS.into()));
            }
            self.cluster.assert_one_at_a_time();
        }
        self.heal();
        self.cluster.assert_one_at_a_time();
        self.cluster.starts().len()
    }
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn two_programs_never_run_at_once() {
    let count = number_in("REGENT_TRIALS", 12);
    let seed = number_in("REGENT_SEED", 0);
    let mut threads = Vec::new();
    for index in 0..MAX_CLUSTERS {
        let mut cluster = Cluster::found_on_disk(REGENT, &["--term", &format!("{TERM_MS}ms")]);
        cluster.require_cgroups();
        cluster.add_links();
        let rng = ProcessRng::new(seed * MAX_CLUSTERS + index);
        let trials = Trials { cluster, rng, stopped: Vec::new(), strikes: [0; 3] };
        threads.push(thread::spawn(move || trials.run((count + index) / MAX_CLUSTERS)));
    }
    let results: Vec<_> = threads.into_iter().map(thread::JoinHandle::join).collect();
    let start_count: usize = results.into_iter().map(Result::unwrap).sum();
    let failovers = start_count as u64 - MAX_CLUSTERS;
    println!("{count} trials, {failovers} changes of the program, never two at once");
    assert!(failovers >= count / 4, "too few faults had an effect");
}

#[test]
#[ignore = "takes minutes (.ci/nightly regent-trials)"]
fn a_majority_returns_after_all_nodes_restart_beside_busy_loops() {
    let mut cluster = Cluster::found_on_disk(REGENT, &["--term", "1s"]);
    cluster.serve_all(&[]);
    let busy_loop = ["sh", "-c", "while :; do :; done"];
    let _loops = [0, 1].map(|_| cluster.spawn_program(0, &busy_loop, "busy.log"));
    for _ in 0..20 {
        // The log gets slots that the next leader must recover.
        thread::sleep(Duration::from_millis(1_500));
        cluster.services = Default::default();
        cluster.serve_all(&[]);
    }
}
