//! Tests a tiny storage engine under crashes and power failures. It needs no cluster and no clients: a program performs
//! operations and prints their fate, and `durable_operations` judges those lines.
#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

use interregnum_linux::prelude::*;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::time::{Duration, SystemTime};
use std::{env, thread};

/// Keeps all pairs in one file, and replaces that file for each change.
struct Engine {
    pairs: Vec<String>,
    syncs_data: bool,
}

impl Engine {
    fn open(syncs_data: bool) -> io::Result<Self> {
        let text = match fs::read_to_string("data") {
            Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
            result => result?,
        };
        Ok(Self { pairs: text.lines().map(str::to_owned).collect(), syncs_data })
    }

    fn set(&mut self, key: &str, value: &str) -> io::Result<()> {
        let prefix = format!("{key}=");
        self.pairs.retain(|pair| !pair.starts_with(&prefix));
        self.pairs.push(prefix + value);
        let mut file = File::create("data.tmp")?;
        file.write_all(self.pairs.join("\n").as_bytes())?;
        if self.syncs_data {
            file.sync_all()?;
        }
        fs::rename("data.tmp", "data")?;
        File::open(".")?.sync_all()
    }
}

/// Uses the engine until the node stops, and prints the three kinds of lines that the test reads.
fn run_program(syncs_data: bool) -> io::Result<()> {
    let mut engine = Engine::open(syncs_data)?;
    println!("@found {}", engine.pairs.join(" "));
    for key in ["a", "b", "c"].iter().cycle() {
        // The simulated clock gives each operation a name and a value that no other life has.
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_micros();
        println!("@begin set-{now} {key}={now}");
        engine.set(key, &now.to_string())?;
        println!("@ack set-{now}");
        thread::sleep(Duration::from_millis(100));
    }
    Ok(())
}

/// The node runs this very binary, with the variable `ENGINE`. A binary of its own would do as well.
#[test]
fn acknowledged_changes_survive() {
    if let Ok(version) = env::var("ENGINE") {
        run_program(version != "no-sync").unwrap();
    } else {
        let program = Program::new(env::current_exe().unwrap())
            .args(["--nocapture", "--quiet"])
            .ready_when_prints("@found");
        let hasty = program.clone().env("ENGINE", "no-sync");
        Process::nodes(1, program.env("ENGINE", "sound").planted_bug("no-sync", hasty))
            .durable_operations()
            .lasting(Span::secs(3))
            // A real engine deserves hundreds of seeds.
            .assert_holds(0..4);
    }
}
