//! Gives the workload to an engine with a C interface. The arguments are the command of a program from the folder `c`.

use std::env;
use std::io::{BufRead, BufReader, Write};
use std::process::{ChildStdin, ChildStdout, Command, Stdio};
use workload::encoding::{decode, encode};
use workload::{Batch, Data, Engine, Result};

struct Piped {
    requests: ChildStdin,
    replies: BufReader<ChildStdout>,
}

impl Engine for Piped {
    fn read(&mut self) -> Result<Data> {
        decode(&mut self.replies)
    }

    fn commit(&mut self, batch: Batch) -> Result<()> {
        self.requests.write_all(&encode(&batch))?;
        let mut reply = String::new();
        self.replies.read_line(&mut reply)?;
        if reply != "committed\n" {
            return Err("the engine's process has ended".into());
        }
        Ok(())
    }
}

fn main() -> Result<()> {
    let mut arguments = env::args().skip(1);
    let mut child = Command::new(arguments.next().ok_or("usage: piped PROGRAM [ARGUMENT]")?)
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()?;
    let requests = child.stdin.take().expect("the input is a pipe");
    let replies = BufReader::new(child.stdout.take().expect("the output is a pipe"));
    workload::run(Piped { requests, replies })
}
