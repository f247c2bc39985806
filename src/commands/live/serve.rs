//! `interregnum serve`: runs one process of a cluster.

use super::cluster::{ClusterFolder, SCENARIO_FILE, data_folder};
use crate::Program;
use crate::args::ServeArgs;
use crate::exit::{CliResult, Exit};
use crate::io::Io;
use interregnum_core::{Life, NodeId, NodePart, ProcessId};
use interregnum_host::{DataFolder, Node, NodeControl, NodeFaults};
use serde::{Deserialize, Serialize};
use std::io::{BufRead as _, Write as _};
use std::thread;

/// A message to a running process: one line of JSON on its standard input.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum NodeMessage {
    /// The process must inject these faults, in place of the previous ones.
    Faults(NodeFaults),
    /// Another process of its node has ended.
    Exited { part: NodePart, life: Life },
}

/// The first line of JSON on a process's standard output.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct StartedLife {
    /// The life that begins.
    pub(super) life: Life,
}

/// The exit code of a process that stopped because of an injected error of its disk. Other programs use it for errors of
/// input and output.
pub(super) const DISK_ERROR_CODE: i32 = 74;

/// Runs a process until it is killed or its machine stops itself.
pub(crate) fn serve(program: &Program, args: &ServeArgs, io: &mut Io) -> CliResult {
    let process = ProcessId { node: NodeId(args.node), part: NodePart(args.part) };
    let (node, life) = prepare_node(program, args, process, io)?;
    let control = node.control();
    if args.until_eof {
        let started = serde_json::to_string(&StartedLife { life }).unwrap_or_default();
        // The process that started this one may have ended. Then the input below ends, too.
        let _ = writeln!(std::io::stdout(), "{started}");
        // The first message must take effect before the process sends anything.
        let mut lines = std::io::stdin().lock().lines().map_while(Result::ok);
        if let Some(Err(exit)) = lines.next().map(|line| handle_message(&line, &control)) {
            return Ok(exit);
        }
        drop(lines);
        let control = control.clone();
        thread::spawn(move || {
            // The stream ends together with the process that started this one.
            std::process::exit(handle_messages(&control) as i32);
        });
    }
    match node.run() {
        Err(_) if control.has_failed_disk() => std::process::exit(DISK_ERROR_CODE),
        Ok(reason) => io.print_error(&format!("{process} stopped itself: {reason}")),
        Err(error) => io.print_error(&format!("{process}: {error}")),
    }
    Ok(Exit::Failed)
}

/// Handles the messages on standard input. Returns at its end.
fn handle_messages(control: &NodeControl) -> Exit {
    let mut lines = std::io::stdin().lines().map_while(Result::ok);
    let error = lines.find_map(|line| handle_message(&line, control).err());
    error.unwrap_or(Exit::Passed)
}

fn handle_message(line: &str, control: &NodeControl) -> Result<(), Exit> {
    match serde_json::from_str(line) {
        Ok(NodeMessage::Faults(faults)) => control.replace_faults(faults),
        Ok(NodeMessage::Exited { part, life }) => control.report_exit(part, life),
        Err(error) => {
            let _ = writeln!(
                std::io::stderr(),
                "standard input: {error}; expected a message to the process as a line of JSON"
            );
            return Err(Exit::Usage);
        }
    }
    Ok(())
}

/// Reads the folder of the cluster, and prepares the process with its data. Returns it with its present life.
fn prepare_node(
    program: &Program,
    args: &ServeArgs,
    id: ProcessId,
    io: &mut Io,
) -> Result<(Node, Life), String> {
    let cluster = ClusterFolder::read(&args.folder)?;
    let path = args.folder.join(SCENARIO_FILE);
    let loaded = super::load_scenario(program, &path, io).ok_or("the scenario cannot be read")?;
    let live = super::live_system(&loaded)?;
    let process = live.processes()?.into_iter().find(|process| process.id == id);
    let process = process.ok_or_else(|| format!("the cluster has no process {id}"))?;
    let folder = DataFolder::open(&data_folder(&args.folder, id));
    let folder = folder.map_err(|error| error.to_string())?;
    let life = folder.life();
    let node = Node::new(process.machine, folder, cluster.settings);
    Ok((node.map_err(|error| error.to_string())?, life))
}
