//! `regent export`: converts the recordings of a cluster into a folder for `interregnum judge`.
//!
//! The simulator numbers its roles. So the recordings are executed twice: with names, which must give the messages that
//! really arrived, and with numbers in the order of the names, which gives the messages that the simulator expects. The
//! second time, the disks have the simulator's numbers, too.

use crate::args::ExportArgs;
use crate::cluster::{Cluster, Place, SETTINGS_FILE, write_whole};
use crate::election::{self, CLOCK_ERROR, Election, Process, encode_call, encode_stop, heartbeat};
use crate::exit::{self, Failure, Outcome};
use crate::log;
use crate::program_file::ProgramFile;
use crate::roster::{KnownNode, Roster};
use crate::settings::KEY_FILE;
use interregnum_core::behaviour::{Adaptation, Behaviour};
use interregnum_core::encoded::{EncodedMachine, decode, encode};
use interregnum_core::leadership::{Call, Epoch, RoleId, RoleKey, RoleName, STORE};
use interregnum_core::paxos::eras::{self, DiskNumber, Stop};
use interregnum_core::recorded::{RecordedInput, Recording, TimedInput};
use interregnum_core::{CallId, Layers, LocalTime, NodeId, NodePart, ProcessId, Span, paxos};
use interregnum_host::{
    Keys, ReplayedProcess, has_recording, read_recording, replay, write_recording,
};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

pub(crate) fn export(place: &Place, args: &ExportArgs) -> Outcome {
    let cluster = Cluster::read(place)?;
    if args.out.exists() {
        return Err(Failure::usage(format!(
            "{} exists; expected a new folder",
            args.out.display()
        )));
    }
    let roster = ProgramFile::newest_roster(&cluster)?;
    let mut recordings = read_recordings(&cluster, &roster)?;
    let (release, leaders) = verify(&cluster, &roster, &recordings)?;
    let roles = number_roles(&mut recordings);
    let mut recordings = execute::<RoleId>(
        &cluster,
        release,
        &recordings,
        &|node| eras::Member::plain(node).disk,
        &mut |_, _, _| {},
    )?;
    mark_ends(&mut recordings, cluster.settings.term);
    let summary = format!("{}{}", leaders.describe(&roster), legend(&roster, &roles));
    write_folder(
        &recordings,
        &scenario(&cluster, &roster, release, &recordings, &roles, &summary),
        release.behaviour,
        &args.out,
    )?;
    log::result(format!("{summary}\nJudge the recording with:"));
    log::result(format!("  interregnum judge {0} --out {0}/report", args.out.display()));
    Ok(exit::SUCCESS)
}

/// The most leaders that the summary names. The time line shows all of them.
const MAX_NAMED_LEADERS: usize = 10;

/// The leaders in a recording.
#[derive(Default)]
struct Leaders {
    began_at: Option<LocalTime>,
    /// The node that led in each epoch of a role, and the time from the beginning until it heard of that.
    elected: BTreeMap<(RoleName, Epoch), (Span, NodeId)>,
}

impl Leaders {
    fn observe(&mut self, process: ProcessId, at: LocalTime, machine: &EncodedMachine) {
        let elapsed = at.since(*self.began_at.get_or_insert(at));
        if let Some(Process::Client(client)) = machine.downcast_ref::<Process>() {
            for term in client.led_roles(at) {
                self.elected.entry(term).or_insert((elapsed, process.node));
            }
        }
    }

    /// Returns a sentence for each of the first leaders.
    fn describe(&self, roster: &Roster) -> String {
        let mut elected: Vec<_> =
            self.elected.iter().map(|((role, _), (at, node))| (*at, *node, *role)).collect();
        elected.sort();
        let sentence = |(at, node, role): &(Span, NodeId, RoleName)| {
            format!("At {}, node {} begins to lead {role}. ", log::rounded(*at), roster.name(*node))
        };
        elected.iter().take(MAX_NAMED_LEADERS).map(sentence).collect()
    }
}

fn read_recordings(cluster: &Cluster, roster: &Roster) -> Result<Vec<Recording>, Failure> {
    if !cluster.settings.record {
        return Err(Failure::usage(format!(
            "nothing is recorded; that needs `record = true` in {SETTINGS_FILE} from the first start on"
        )));
    }
    let mut recordings = Vec::new();
    let mut names = BTreeSet::new();
    for (&node, KnownNode { name, .. }) in &roster.nodes {
        if !names.insert(name) {
            return Err(Failure::failed(format!(
                "node {name} was replaced under its name, so the recording of its predecessor is missing"
            )));
        }
        for process in (0..=u8::MAX).map(|part| ProcessId { node, part: NodePart(part) }) {
            let folder = cluster.recording_folder(name, process.part);
            if process.part == NodePart::MAIN || folder.exists() {
                recordings.push(read_recording(&folder, process)?);
            }
        }
    }
    // Later inputs may refer to messages that a full recording lacks.
    let inputs = recordings.iter().flat_map(|recording| &recording.entries);
    let full_at =
        inputs.filter(|entry| entry.input == RecordedInput::Full).map(|entry| entry.at).min();
    for recording in &mut recordings {
        recording.entries.retain(|entry| full_at.is_none_or(|full_at| entry.at < full_at));
    }
    recordings.retain(|recording| !recording.entries.is_empty());
    Ok(recordings)
}

/// The file beside a node's recording with the revision of the [`Behaviour`] that has begun it.
const REVISION_FILE: &str = "recorded-revision";

/// Names the behaviour of this release in the node's folder, if the node is about to begin its recording.
pub(crate) fn name_behaviour(cluster: &Cluster, name: &str) -> Result<(), Failure> {
    let folder = cluster.recording_folder(name, NodePart::MAIN);
    if !cluster.settings.record || has_recording(&folder) {
        return Ok(());
    }
    write_whole(&folder.join(REVISION_FILE), &format!("{}\n", Behaviour::PRESENT.revision), 0o644)
}

/// Returns the revision that the recordings name. Those of releases before 0.1.7 name none.
fn named_revision(cluster: &Cluster, roster: &Roster) -> Option<u32> {
    roster.nodes.values().find_map(|node| {
        let path = cluster.recording_folder(&node.name, NodePart::MAIN).join(REVISION_FILE);
        fs::read_to_string(path).ok()?.trim().parse().ok()
    })
}

/// The differences between the releases that may have made a recording.
#[derive(Clone, Copy)]
struct Release {
    behaviour: Behaviour,
    snapshot_interval: u64,
}

/// Returns the release with which the processes repeat what they have sent, and the leaders of that run.
fn verify(
    cluster: &Cluster,
    roster: &Roster,
    recordings: &[Recording],
) -> Result<(Release, Leaders), Failure> {
    let revision = named_revision(cluster, roster);
    let mut releases = Vec::new();
    for behaviour in Behaviour::ALL {
        if revision.is_some_and(|revision| revision != behaviour.revision) {
            continue;
        }
        let snapshot_interval = election::snapshot_interval(cluster.settings.term);
        releases.push(Release { behaviour, snapshot_interval });
        // Before the revision 3, the interval did not always depend on the term.
        if behaviour.revision < 3 {
            releases
                .push(Release { behaviour, snapshot_interval: election::MAX_SNAPSHOT_INTERVAL });
        }
    }
    for release in releases {
        let mut leaders = Leaders::default();
        let executed = execute::<RoleName>(
            cluster,
            release,
            recordings,
            &|node| DiskNumber(roster.nodes[&node].disk),
            &mut |process, at, machine| leaders.observe(process, at, machine),
        );
        if executed.is_ok_and(|executed| executed == recordings) {
            return Ok((release, leaders));
        }
    }
    Err(Failure::failed(
        "the processes behave differently when they are executed again; all starts must be recorded completely, with one \
         term, one clock and one version of regent, which is not later than this one",
    ))
}

fn execute<N: RoleKey + Serialize + DeserializeOwned>(
    cluster: &Cluster,
    Release { behaviour, snapshot_interval }: Release,
    recordings: &[Recording],
    disk_of: &dyn Fn(NodeId) -> DiskNumber,
    observe: &mut dyn FnMut(ProcessId, LocalTime, &EncodedMachine),
) -> Result<Vec<Recording>, Failure> {
    let to_process = |recording: &Recording| {
        let ProcessId { node, part } = recording.process;
        let election = Election {
            node,
            node_count: cluster.founder_count(),
            term: cluster.settings.term,
            snapshot_interval,
            adaptation: behaviour.adaptation,
        };
        let records = if part == NodePart::MAIN {
            election.initial_records::<N>(disk_of(node))
        } else {
            Vec::new()
        };
        ReplayedProcess {
            machine: election.machine::<N>(),
            records,
            recording: recording.clone(),
            bugs: behaviour.bugs,
        }
    };
    Ok(replay(&Vec::from_iter(recordings.iter().map(to_process)), observe)?)
}

/// Returns a call of `regent` with another identifier of its role.
fn with_role<N>(call: &[u8], mut convert: impl FnMut(RoleName) -> N) -> Option<Call<N>> {
    let Layers::Upper(call) = decode::<election::Call>(call)? else { return None };
    match call {
        Call::Want { role, priority } => Some(Call::Want { role: convert(role), priority }),
        Call::Leave { role } => Some(Call::Leave { role: convert(role) }),
        Call::HandOver { role, to } => Some(Call::HandOver { role: convert(role), to }),
        _ => None,
    }
}

/// Returns the change of members in a call, with the simulator's disks.
fn with_plain_disks(call: &[u8]) -> Option<Stop> {
    let Layers::Lower(paxos::Call::Submit { command: eras::Command::Stop(stop), .. }) =
        decode::<election::Call>(call)?
    else {
        return None;
    };
    Some(Stop::new(
        stop.era,
        stop.members.keys().map(|node| (*node, eras::Member::plain(*node))).collect(),
    ))
}

/// Replaces the names of roles by numbers, and gives the calls unique ids. Returns the names.
fn number_roles(recordings: &mut [Recording]) -> Vec<RoleName> {
    let mut calls = Vec::new();
    for (client, recording) in (0_u64..).zip(recordings) {
        for (number, entry) in (0..).zip(&mut recording.entries) {
            if let RecordedInput::Call { id, call } = &mut entry.input {
                *id = CallId(client << 32 | number);
                calls.push(call);
            }
        }
    }
    let mut names = BTreeSet::new();
    for call in &calls {
        with_role(call, |name| names.insert(name));
    }
    let names: Vec<_> = names.into_iter().collect();
    let number =
        |name| RoleId(u32::try_from(names.partition_point(|other| *other < name)).unwrap_or(0));
    for call in calls {
        // Earlier releases report an expired session by a call. It names no role and no disk, so it stays as it is.
        if let Some(numbered) = with_role(call, number) {
            *call = encode_call(numbered);
        } else if let Some(stop) = with_plain_disks(call) {
            *call = encode_stop(stop);
        }
    }
    names
}

/// Marks the ends of the services that were killed for good, so that the page shows them. A silent `regent lead` may only
/// have been stopped, so its end is not assumed.
fn mark_ends(recordings: &mut [Recording], term: Span) {
    let last_input =
        |recording: &Recording| recording.entries.last().map_or(LocalTime(0), |entry| entry.at);
    let end = recordings.iter().map(last_input).max().unwrap_or_default();
    for recording in
        recordings.iter_mut().filter(|recording| recording.process.part == NodePart::MAIN)
    {
        let at = last_input(recording);
        if end.since(at) > term.mul_div_floor(1, 2) {
            recording.entries.push(TimedInput { at, input: RecordedInput::End });
        }
    }
}

fn legend(roster: &Roster, roles: &[RoleName]) -> String {
    let nodes = roster.nodes.iter().map(|(id, node)| format!("{id} is node {}", node.name));
    let roles = roles.iter().enumerate().map(|(number, name)| format!("role {number} is {name}"));
    format!("In the report, {}.", nodes.chain(roles).collect::<Vec<_>>().join(", "))
}

/// Returns a scenario from which the simulator derives the configuration that [`Election`] has.
fn scenario(
    cluster: &Cluster,
    roster: &Roster,
    Release { behaviour, snapshot_interval }: Release,
    recordings: &[Recording],
    roles: &[RoleName],
    summary: &str,
) -> Value {
    let term = cluster.settings.term;
    let time = |span: Span| span.to_string();
    let last_part = recordings.iter().map(|recording| recording.process.part.0).max().unwrap_or(0);
    let longest = |divisor| {
        let span = time(term.mul_div_floor(1, divisor));
        json!({ "min": "0s", "mean": span, "max": span })
    };
    let mut workload = json!({ "roles": roles.len().max(1), "users": 1 });
    if roster.era > 0 {
        workload["members"] = json!({ "spares": roster.id_count() - cluster.founder_count() });
    }
    let mut scenario = json!({
        "version": 1,
        "title": "A recording of regent",
        "why": summary,
        "system": "leadership",
        "cluster": { "nodes": roster.id_count() },
        "settings": {
            "session": time(term),
            "clients": last_part.saturating_sub(STORE.0).max(1),
            "log": {
                "heartbeat": { "min": time(heartbeat(term).min), "max": time(heartbeat(term).max) },
                "clock_rate_bound_ppm": CLOCK_ERROR.0,
                "snapshot_every": snapshot_interval,
                "retained": election::retained_slots(snapshot_interval),
            },
        },
        "workload": workload,
        "network": { "delay": longest(500) },
        "disks": { "sync": longest(200) },
    });
    if behaviour.adaptation != Adaptation::Full {
        scenario["settings"]["timeouts"] = json!(behaviour.adaptation.name());
    }
    scenario
}

fn write_folder(
    recordings: &[Recording],
    scenario: &Value,
    behaviour: Behaviour,
    out: &Path,
) -> Result<(), Failure> {
    fs::create_dir_all(out).map_err(Failure::of_file(out))?;
    for recording in recordings {
        write_recording(&out.join(recording.process.to_string().replace('/', "-")), recording)?;
    }
    // The run is complete, and its calls are in the recordings.
    let calls = encode(&(true, Vec::<()>::new())).map_err(Failure::failed)?;
    fs::write(out.join("calls"), calls).map_err(Failure::of_file(out))?;
    // The format requires a key. That of the cluster must stay secret.
    Keys::create(&out.join(KEY_FILE))?;
    // It requires IP addresses, too, but nothing connects to them.
    let processes = recordings.iter().map(|recording| (recording.process, "127.0.0.1:1"));
    let processes: Vec<_> = processes.collect();
    let settings = json!({
        "version": 1, "protocol_revision": behaviour.revision, "cluster": "0", "processes": processes,
        "record": 0, "seed": "0",
    });
    write_whole(&out.join("scenario.json"), &format!("{scenario:#}\n"), 0o644)?;
    write_whole(&out.join("cluster.json"), &format!("{settings:#}\n"), 0o644)
}
