//! Shows how the time and the memory of the check of transactions grow with their number.
//!
//! Each size runs in a process of its own, which records the history and judges it. The history is strictly serializable, and its
//! transactions overlap in groups. The same history is then judged with a stale read at its end.

use super::memory::peak_kib;
use cpu_time::ProcessTime;
use interregnum_sim::check::transactions::{IsolationModel, Step, TransactionHistory};
use interregnum_sim::cluster::rng::{RandomSource, SeededRng};
use std::collections::BTreeMap;
use std::process::Command;

const COUNT_OPTION: &str = "--transactions=";
const CLIENTS: u64 = 8;
const ROUNDS: usize = 9;

/// Returns the number of transactions from the command line, if this process was started to check them.
pub(super) fn requested_count() -> Option<u64> {
    std::env::args().find_map(|arg| arg.strip_prefix(COUNT_OPTION)?.parse().ok())
}

fn history_of(count: u64) -> TransactionHistory {
    let mut rng = SeededRng::new(0, RandomSource::Workload);
    let mut history = TransactionHistory::default();
    let mut lists = BTreeMap::<u64, Vec<u64>>::new();
    let mut open = Vec::new();
    for number in 0..count {
        let mut steps = Vec::new();
        let mut reads = Vec::new();
        for index in 0..4 {
            let key = number / 8 + rng.word() % 5;
            let list = lists.entry(key).or_default();
            if rng.word().is_multiple_of(2) {
                steps.push(Step::Read { key });
                reads.push(list.clone());
            } else {
                let element = 4 * number + index;
                steps.push(Step::Append { key, element });
                list.push(element);
            }
        }
        open.push((history.begin(number % CLIENTS, steps), reads));
        if (number + 1).is_multiple_of(CLIENTS) {
            for (id, reads) in open.drain(..) {
                history.commit(id, reads);
            }
        }
    }
    history
}

fn microseconds_of(history: &TransactionHistory, is_valid: bool) -> u128 {
    let start = ProcessTime::now();
    assert_eq!(history.anomalies(IsolationModel::StrictSerializable).is_empty(), is_valid);
    start.elapsed().as_micros()
}

/// Prints the two times in microseconds, and the memory that the history and its verdicts have added.
pub(super) fn run(count: u64) {
    let before = peak_kib().unwrap_or(0);
    let mut history = history_of(count);
    let valid = microseconds_of(&history, true);
    let stale = history.begin(0, vec![Step::Read { key: 4 }]);
    history.commit(stale, vec![Vec::new()]);
    let invalid = microseconds_of(&history, false);
    println!("{valid} {invalid} {}", peak_kib().unwrap_or(0) - before);
}

fn measure(count: u64) -> [u64; 3] {
    let program = std::env::current_exe().expect("this benchmark's own path");
    let output = Command::new(program).arg(format!("{COUNT_OPTION}{count}")).output();
    let text = String::from_utf8(output.expect("the benchmark starts").stdout).unwrap_or_default();
    let figures = Vec::from_iter(text.split_whitespace().filter_map(|it| it.parse().ok()));
    figures.try_into().expect("the benchmark prints three numbers")
}

/// Prints the median of each figure, and its ratio to that of the previous size.
pub(super) fn compare() {
    let counts = [1_000, 10_000, 100_000];
    // The sizes take turns, because the speed of a shared computer drifts.
    let rounds = Vec::from_iter((0..ROUNDS).map(|_| counts.map(measure)));
    for (row, count) in counts.into_iter().enumerate() {
        print!("{count:>7} transactions:");
        for (column, unit) in ["µs if valid", "µs with a stale read", "KiB"].into_iter().enumerate()
        {
            let median_in =
                |row: usize| super::median(rounds.iter().map(|round| round[row][column]));
            print!("  {} {unit}", median_in(row));
            if row > 0 {
                let tenths = 10 * median_in(row) / median_in(row - 1).max(1);
                print!(" (× {}.{})", tenths / 10, tenths % 10);
            }
        }
        println!();
    }
}
