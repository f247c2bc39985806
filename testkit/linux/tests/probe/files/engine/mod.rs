//! Uses a small storage engine, and prints the lines of `durable_operations`. The second argument may name a mistake.

mod database;
mod record;

use super::checksum;
use super::random::Random;
use database::{Database, Mistake};
use record::{Pairs, Record};
use std::time::Duration;
use std::{env, io, process, thread};

pub(super) const PROBES: &[crate::Probe] = &[("files-engine", run)];

const KEY_COUNT: usize = 8;
/// Some records lie within a sector, and others span several.
const MAX_VALUE_BYTES: usize = 400;
const PAUSE: Duration = Duration::from_millis(50);

fn run() {
    let mistake = env::args().nth(2).map(|name| Mistake::named(&name));
    let Err(error) = serve(mistake);
    println!("stops: {error}");
    process::exit(1);
}

fn serve(mistake: Option<Mistake>) -> io::Result<std::convert::Infallible> {
    let mut seed = 0_u64;
    call!(SYS_getrandom, &mut seed, 8, 0);
    let mut random = Random(seed);
    let (mut database, last_operation) = Database::open(mistake)?;
    println!("@found{}", digests(database.pairs()));
    // A client repeats the operation for which it has no reply, and learns that it is done.
    if let Some(name) = last_operation {
        println!("@ack {name}");
    }
    loop {
        thread::sleep(PAUSE);
        let operation = random_operation(&mut random);
        println!("@begin {}{}", operation.name, digests(&operation.pairs));
        database.commit(&operation)?;
        println!("@ack {}", operation.name);
        database.compact_if_due()?;
    }
}

fn random_operation(random: &mut Random) -> Record {
    let name = format!("op-{:08x}", random.below(1 << 31));
    let mut pairs = Pairs::new();
    for _ in 0..=random.below(3) {
        let mut value = String::new();
        if random.below(8) > 0 {
            value = name.clone() + &".".repeat(random.below(MAX_VALUE_BYTES));
        }
        pairs.insert(format!("k{}", random.below(KEY_COUNT)), value);
    }
    Record { name, pairs }
}

/// Returns each pair after a space, with a digest of its value.
fn digests(pairs: &Pairs) -> String {
    let mut text = String::new();
    for (key, value) in pairs {
        text += &format!(" {key}=");
        if !value.is_empty() {
            text += &format!("{:08x}", checksum(value.as_bytes()) >> 32);
        }
    }
    text
}
