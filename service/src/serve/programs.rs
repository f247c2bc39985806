//! The `regent lead` processes of a node, and the cgroups of their programs.
//!
//! The election frees a role at once if it hears that the leader has ended. So a program counts as ended only when its
//! `regent lead` is gone and its cgroup is empty. A lost connection is only silence, and the election waits for the deadline.

use super::clock_lag::ClockLag;
use crate::cgroup::Cgroup;
use crate::election::beat;
use crate::procfs::{self, ProcessStart};
use crate::program_file::{ProgramFile, StoredProgram};
use crate::protocol::{ProgramReport, Standing};
use crate::socket::Sender;
use interregnum_core::leadership::{RoleName, STORE};
use interregnum_core::{Life, LocalTime, NodePart, Span};
use interregnum_host::now;
use std::collections::BTreeMap;

/// The numbers of programs. The election's service and store have the first two.
const FIRST_PART: u8 = STORE.0 + 1;
const MAX_PROGRAMS: u8 = u8::MAX - STORE.0;
/// The time between two looks at a program that is about to end.
const POLL_INTERVAL: Span = Span::millis(5);

/// No process has this user.
const NO_USER: u32 = u32::MAX;

/// The process at the other end of a connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct Caller {
    /// The number of the connection. Later connections have higher numbers.
    pub(super) connection: u64,
    pub(super) process: Option<ProcessStart>,
    pub(super) user: u32,
    /// `None` if it has not sent a reading of its clock.
    pub(super) clock_lag: Option<ClockLag>,
}

/// The part of a program's state that a restart of the service loses.
#[derive(Debug, Default)]
pub(super) struct Program {
    pub(super) role: Option<RoleName>,
    /// The number of its newest connection.
    connection: u64,
    pub(super) sender: Option<Sender>,
    /// The time of its last message, or of the service's start.
    pub(super) heard_at: LocalTime,
    /// The time at which its cgroup is killed, unless it gets a later deadline.
    pub(super) kill_at: Option<LocalTime>,
    pub(super) clock_lag: Option<ClockLag>,
    /// True if the `regent lead` has said that it uses no cgroup.
    pub(super) lacks_cgroup: bool,
    /// True if the `regent lead` has said that it ends.
    pub(super) is_done: bool,
    /// The standing that was last sent.
    pub(super) standing: Standing,
}

impl Program {
    fn new(role: &str, kill_at: Option<LocalTime>) -> Self {
        Self { role: RoleName::new(role), heard_at: now(), kill_at, ..Self::default() }
    }

    fn is_silent(&self, term: Span, now: LocalTime) -> bool {
        now.since(self.heard_at) > beat(term).times(4)
    }
}

/// The result of a look at all programs.
#[derive(Debug)]
pub(super) struct Supervision {
    pub(super) ended: Vec<(NodePart, Life)>,
    /// The programs that the service has stopped, with the reasons.
    pub(super) stopped: Vec<(NodePart, RoleName, &'static str)>,
    pub(super) next_look: Span,
}

#[derive(Debug)]
pub(super) struct Programs {
    /// The content that the file should have. A change is durable only after `Shared::save`.
    pub(super) file: ProgramFile,
    programs: BTreeMap<u8, Program>,
    term: Span,
    uses_cgroups: bool,
}

impl Programs {
    /// Takes over the programs of the service's last start. Without a new deadline they are killed at `kill_at`.
    pub(super) fn recover(
        mut file: ProgramFile,
        kill_at: LocalTime,
        term: Span,
        uses_cgroups: bool,
    ) -> Self {
        let boot_id = procfs::boot_id();
        let namespaces = procfs::namespaces();
        let old_boot_id = std::mem::replace(&mut file.boot_id, boot_id.clone());
        if old_boot_id != boot_id && !old_boot_id.is_empty() && !boot_id.is_empty() {
            file.programs.clear();
        }
        let has_moved =
            file.namespaces.replace(namespaces.clone()).is_some_and(|old| old != namespaces);
        let mut programs = BTreeMap::new();
        for (part, stored) in &mut file.programs {
            // From here, its process and its cgroup would look as if they had ended. So it must join anew, and its role waits
            // for its deadline.
            if has_moved && stored.process.take().is_some() {
                stored.user = NO_USER;
                stored.cgroup = Err("the service has moved".to_owned());
            }
            // A damaged file may give any time.
            let kill_at = kill_at.min(now().after(stored.term));
            programs.insert(*part, Program::new(&stored.role, (!has_moved).then_some(kill_at)));
            stored.term = stored.term.max(term);
        }
        Self { file, programs, term, uses_cgroups }
    }

    /// Returns the last life of each number that no program has now.
    pub(super) fn ended_lives(&self) -> Vec<(NodePart, Life)> {
        let ended = self.file.lives.iter().filter(|(part, _)| !self.programs.contains_key(part));
        ended.map(|(part, life)| (NodePart(*part), *life)).collect()
    }

    pub(super) const fn is_drained(&self) -> bool {
        self.file.is_drained
    }

    /// Gives a new program its number, its life and its cgroup. `prefix` makes the cgroup's name unique on the computer.
    pub(super) fn admit(
        &mut self,
        role: RoleName,
        caller: Caller,
        prefix: &str,
    ) -> Result<(NodePart, Life), String> {
        let part = (FIRST_PART..=u8::MAX).find(|part| !self.programs.contains_key(part));
        let part = part.ok_or_else(|| {
            format!("this node has {MAX_PROGRAMS} programs that lead or wait, which is the limit")
        })?;
        let life = self.file.lives.get(&part).map_or(Some(1), |last| last.0.checked_add(1));
        let life = Life(life.ok_or("this node has used up its numbers for programs")?);
        let cgroup = match caller.process {
            _ if !self.uses_cgroups => Err("the service runs with `--no-cgroups`".to_owned()),
            None => Err("the service cannot see this process".to_owned()),
            Some(ProcessStart { pid, .. }) => {
                Cgroup::create_below(pid, &format!("{prefix}-{part}-{}", life.0), caller.user)
            }
        };
        let process = caller.process;
        let user = caller.user;
        let term = self.term;
        self.file.lives.insert(part, life);
        self.file
            .programs
            .insert(part, StoredProgram { role: role.to_string(), process, user, cgroup, term });
        self.programs.insert(part, Program::new(role.as_str(), None));
        Ok((NodePart(part), life))
    }

    fn stored(&self, part: NodePart, life: Life) -> Option<&StoredProgram> {
        if self.file.lives.get(&part.0) != Some(&life) {
            return None;
        }
        self.file.programs.get(&part.0)
    }

    pub(super) fn get_mut(&mut self, part: NodePart, life: Life) -> Option<&mut Program> {
        self.stored(part, life)?;
        self.programs.get_mut(&part.0)
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (NodePart, Life, &mut Program)> {
        let lives = &self.file.lives;
        let life = |part: &u8| lives.get(part).copied().unwrap_or_default();
        self.programs.iter_mut().map(move |(part, program)| (NodePart(*part), life(part), program))
    }

    /// Makes this the connection of a program. Returns its cgroup, or `None` if the caller is not that program.
    pub(super) fn connect(
        &mut self,
        part: NodePart,
        life: Life,
        caller: Caller,
        sender: &Sender,
    ) -> Option<Result<Cgroup, String>> {
        let is_caller = |stored: &&StoredProgram| {
            (stored.process, stored.user) == (caller.process, caller.user)
        };
        let cgroup = self.stored(part, life).filter(is_caller)?.cgroup.clone();
        let program = self.programs.get_mut(&part.0)?;
        // After a pause of the service, its threads may take older connections later.
        if caller.connection < program.connection {
            sender.close();
        } else {
            program.connection = caller.connection;
            program.heard_at = now();
            program.clock_lag = caller.clock_lag;
            if let Some(previous) = program.sender.replace(sender.clone()) {
                previous.close();
            }
        }
        Some(cgroup)
    }

    pub(super) fn disconnect(&mut self, part: NodePart, life: Life, caller: Caller) {
        let program = self.get_mut(part, life);
        if let Some(program) = program.filter(|program| program.connection == caller.connection) {
            program.sender = None;
        }
    }

    /// Returns the program's cgroup and the caller's id, if the caller is a child of the `regent lead` and the deadline has not
    /// passed.
    pub(super) fn cgroup_to_enter(
        &self,
        part: NodePart,
        life: Life,
        caller: Caller,
    ) -> Result<(Cgroup, i32), String> {
        let stored = self.stored(part, life).ok_or("the service does not know the program")?;
        let is_child = |child: &ProcessStart| {
            caller.user == stored.user
                && stored.process.is_some_and(|lead| lead.is_parent_of(child.pid))
        };
        let child =
            caller.process.filter(is_child).ok_or("the caller is no child of that program")?;
        let kill_at = self.programs.get(&part.0).and_then(|program| program.kill_at);
        if kill_at.is_none_or(|kill_at| kill_at <= now()) {
            return Err("its term is over".to_owned());
        }
        Ok((stored.cgroup.clone()?, child.pid))
    }

    /// Kills the programs whose `regent lead` is gone or whose deadline is near, and forgets those that have ended.
    pub(super) fn supervise(&mut self, now: LocalTime) -> Supervision {
        let mut result =
            Supervision { ended: Vec::new(), stopped: Vec::new(), next_look: beat(self.term) };
        for (&part, program) in &mut self.programs {
            let Some(stored) = self.file.programs.get(&part) else { continue };
            let cgroup = stored.cgroup.as_ref().ok();
            let mut note_stop = |reason| {
                result.stopped.extend(program.role.map(|role| (NodePart(part), role, reason)));
            };
            if program.kill_at.take_if(|kill_at| *kill_at <= now).is_some() {
                if let Some(cgroup) = cgroup {
                    cgroup.kill();
                }
                note_stop("its term ended without a renewal");
            }
            let is_connected = program.sender.is_some();
            let is_gone = !is_connected && stored.process.is_some_and(ProcessStart::has_ended);
            if is_gone && !program.is_done {
                note_stop("its `regent lead` was killed");
            }
            // After two terms all its deadlines have passed. If it returns, it must join anew.
            let silence = now.since(program.heard_at);
            let is_overdue = !is_connected && silence > stored.term.times(2);
            if program.is_done || is_overdue || (is_gone && cgroup.is_some()) {
                // The guard is in the cgroup, and gets time to kill the descendants that have left it.
                let is_guard_late = program.is_done || silence > beat(self.term).times(2);
                if let Some(cgroup) = cgroup.filter(|_| is_guard_late) {
                    cgroup.kill();
                }
                if cgroup.is_none_or(Cgroup::is_empty) {
                    if let Some(cgroup) = cgroup {
                        cgroup.remove();
                    }
                    result
                        .ended
                        .extend(self.file.lives.get(&part).map(|life| (NodePart(part), *life)));
                }
            }
            if (program.is_done || !is_connected) && silence < beat(self.term).times(4) {
                result.next_look = result.next_look.min(POLL_INTERVAL);
            }
            let until_kill = program.kill_at.map_or(Span::MAX, |kill_at| kill_at.since(now));
            result.next_look = result.next_look.min(until_kill);
        }
        self.forget(&result.ended);
        result
    }

    /// The file need not be saved: the next start would find again that these programs have ended.
    fn forget(&mut self, ended: &[(NodePart, Life)]) {
        for (part, _) in ended {
            self.file.programs.remove(&part.0);
            let sender = self.programs.remove(&part.0).and_then(|program| program.sender);
            if let Some(sender) = sender {
                sender.close();
            }
        }
    }

    pub(super) fn reports(&self, now: LocalTime) -> Vec<ProgramReport> {
        let report = |(part, program): (&u8, &Program)| {
            let stored = self.file.programs.get(part);
            let process = stored.and_then(|stored| stored.process);
            let rest = program.kill_at.map_or(Span::ZERO, |kill_at| kill_at.since(now));
            let silent_for = program.is_silent(self.term, now).then_some(rest);
            ProgramReport {
                part: NodePart(*part),
                pid: process.map(|process| process.pid),
                has_cgroup: stored.map(|stored| stored.cgroup.is_ok() && !program.lacks_cgroup),
                silent_for,
            }
        };
        self.programs.iter().map(report).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    /// A folder stands in for a cgroup whose process outlives SIGKILL.
    #[test]
    fn a_program_has_not_ended_until_its_cgroup_is_empty() {
        let folder = tempfile::tempdir().unwrap();
        let write = |file, text| fs::write(folder.path().join(file), text).unwrap();
        let mut programs = Programs::recover(ProgramFile::default(), now(), Span::secs(1), false);
        let caller = Caller { connection: 1, process: None, user: 0, clock_lag: None };
        let (part, life) = programs.admit(RoleName::new("job").unwrap(), caller, "").unwrap();
        programs.file.programs.get_mut(&part.0).unwrap().cgroup =
            Ok(Cgroup(folder.path().to_owned()));
        programs.get_mut(part, life).unwrap().is_done = true;
        write("cgroup.kill", "");
        write("cgroup.events", "populated 1\n");
        assert_eq!(programs.supervise(now()).ended, []);
        assert_eq!(fs::read_to_string(folder.path().join("cgroup.kill")).unwrap(), "1");
        write("cgroup.events", "populated 0\n");
        assert_eq!(programs.supervise(now()).ended, [(part, life)]);
    }
}
