//! The users and groups of a process. They are only simulated, and give no rights on the real computer.
//!
//! They decide what a process may become, but do not separate processes: each file seems to belong to the process that asks.

use super::Pid;
use crate::kernel::call::{Call, Outcome};
use crate::kernel::{Departure, Kernel, USER};
use libc::*;
use nix::errno::Errno;
use syscalls::Sysno;

const CAPABILITY_VERSION: u32 = 0x2008_0522;
const CAPABILITY_COUNT: usize = 41;
const MAX_GROUPS: usize = 65_536;
const UNCHANGED: u32 = u32::MAX;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::kernel) struct Owner {
    pub(in crate::kernel) user: u32,
    pub(in crate::kernel) group: u32,
}

impl Owner {
    pub(in crate::kernel) const ROOT: Self = Self { user: 0, group: 0 };
    pub(super) const DEFAULT: Self = Self { user: USER, group: USER };

    pub(in crate::kernel) const fn is_root(self) -> bool {
        self.user == 0
    }
}

/// The real, the effective and the saved id.
type Ids = [u32; 3];

#[derive(Clone)]
pub(in crate::kernel) struct Credentials {
    users: Ids,
    groups: Ids,
    further_groups: Vec<u32>,
    /// A process has all capabilities or none.
    has_capabilities: bool,
    /// True after `PR_SET_KEEPCAPS`.
    keeps_capabilities: bool,
}

impl Credentials {
    pub(super) const fn of(owner: Owner) -> Self {
        Self {
            users: [owner.user; 3],
            groups: [owner.group; 3],
            further_groups: Vec::new(),
            has_capabilities: owner.is_root(),
            keeps_capabilities: false,
        }
    }

    pub(super) const fn owner(&self) -> Owner {
        Owner { user: self.users[1], group: self.groups[1] }
    }

    pub(super) const fn real_user(&self) -> u32 {
        self.users[0]
    }

    pub(super) const fn on_execution(&mut self, becomes_root: bool) {
        if becomes_root {
            self.users[1] = Owner::ROOT.user;
        }
        self.users[2] = self.users[1];
        self.groups[2] = self.groups[1];
        self.has_capabilities = self.owner().is_root();
        self.keeps_capabilities = false;
    }

    /// Returns the lines for `/proc/PID/status`.
    pub(in crate::kernel) fn describe(&self) -> String {
        let line = |name, [real, effective, saved]: Ids| {
            format!("{name}:\t{real}\t{effective}\t{saved}\t{effective}\n")
        };
        line("Uid", self.users) + &line("Gid", self.groups)
    }

    pub(super) fn answer_prctl(&mut self, option: c_int, argument: usize) -> Outcome {
        match option {
            PR_SET_KEEPCAPS => self.keeps_capabilities = argument != 0,
            PR_GET_KEEPCAPS => return Ok(self.keeps_capabilities.into()),
            PR_CAPBSET_READ if argument < CAPABILITY_COUNT => return Ok(1),
            PR_CAPBSET_READ => return Err(Errno::EINVAL.into()),
            PR_CAPBSET_DROP if !self.has_capabilities => return Err(Errno::EPERM.into()),
            _ => {}
        }
        Ok(0)
    }

    /// Returns the ids that this call concerns.
    const fn ids(&mut self, number: Sysno) -> &mut Ids {
        use Sysno::*;
        match number {
            getuid | geteuid | getresuid | setuid | setreuid | setresuid | setfsuid => {
                &mut self.users
            }
            _ => &mut self.groups,
        }
    }

    fn change(&mut self, number: Sysno, wanted: Ids) -> Outcome {
        let old = *self.ids(number);
        if !self.has_capabilities && wanted.iter().any(|id| *id != UNCHANGED && !old.contains(id)) {
            return Err(Errno::EPERM.into());
        }
        for (id, new) in self.ids(number).iter_mut().zip(wanted) {
            if new != UNCHANGED {
                *id = new;
            }
        }
        self.has_capabilities =
            self.owner().is_root() || (self.has_capabilities && self.keeps_capabilities);
        Ok(0)
    }
}

impl Kernel {
    /// Returns the effective user and group of a process, or those of the caller if that process has ended.
    pub(in crate::kernel) fn owner_of(&self, process: Pid) -> Owner {
        self.processes
            .get(&process)
            .map_or_else(|| self.present_owner(), |it| it.credentials.owner())
    }

    /// Returns the effective user and group of the thread that makes the present call.
    pub(in crate::kernel) fn present_owner(&self) -> Owner {
        let thread = self.running_thread().and_then(|id| self.threads.get(&id));
        let process = thread.and_then(|thread| self.processes.get(&thread.process));
        process.map_or(Owner::DEFAULT, |process| process.credentials.owner())
    }

    /// Lets a new process be the user of the node, and adds `USER` and `HOME` unless they are set. An error continues the name of
    /// the node.
    pub(super) fn log_in(
        &mut self,
        process: Pid,
        environment: &mut Vec<String>,
    ) -> Result<(), String> {
        let Some(wanted) = self.launch.user.clone() else { return Ok(()) };
        let (user, group) =
            wanted.split_once(':').map_or((&*wanted, None), |(user, group)| (user, Some(group)));
        let account = self.look_up(process, "/etc/passwd", user)?;
        let field = |index: usize| account.get(index).map(String::as_str);
        let mut owner = Owner {
            user: field(2).unwrap_or(user).parse().unwrap_or(0),
            group: field(3).and_then(|id| id.parse().ok()).unwrap_or(0),
        };
        let mut further_groups = Vec::new();
        if let Some(group) = group {
            let entry = self.look_up(process, "/etc/group", group)?;
            owner.group = entry.get(2).map_or(group, String::as_str).parse().unwrap_or(0);
        } else if let Some(name) = field(0) {
            further_groups = self.groups_with_member(process, name);
        }
        self.process_mut(process).credentials =
            Credentials { further_groups, ..Credentials::of(owner) };
        for (start, value) in
            [("HOME=", field(5).unwrap_or("/")), ("USER=", field(0).unwrap_or(user))]
        {
            if !environment.iter().any(|variable| variable.starts_with(start)) {
                environment.push(format!("{start}{value}"));
            }
        }
        Ok(())
    }

    fn groups_with_member(&mut self, process: Pid, user: &str) -> Vec<u32> {
        let bytes = self.read_whole_file(process, "/etc/group").unwrap_or_default();
        let mut groups = Vec::new();
        for line in String::from_utf8_lossy(&bytes).lines() {
            if let [_, _, id, members] = Vec::from_iter(line.split(':'))[..]
                && members.split(',').any(|member| member == user)
            {
                groups.extend(id.parse::<u32>());
            }
        }
        groups
    }

    /// Returns the fields of the line with this name or id. As in a container, an id needs no line.
    fn look_up(&mut self, process: Pid, path: &str, wanted: &str) -> Result<Vec<String>, String> {
        let bytes = self.read_whole_file(process, path).unwrap_or_default();
        let text = String::from_utf8_lossy(&bytes);
        let entries = Vec::from_iter(text.lines().map(|line| Vec::from_iter(line.split(':'))));
        if let Some(fields) =
            entries.iter().find(|it| it[0] == wanted || it.get(2) == Some(&wanted))
        {
            return Ok(fields.iter().map(|field| (*field).to_owned()).collect());
        }
        if wanted.parse::<u32>().is_ok() {
            return Ok(Vec::new());
        }
        let names = entries.iter().map(|fields| fields[0]);
        let help =
            interregnum_sim::scenario::suggest_name(wanted, "it has", names).unwrap_or_default();
        Err(format!(
            "has `{}` in its `user`, but its `{path}` lacks that name; {help}",
            wanted.escape_debug()
        ))
    }
}

fn credentials<'k>(kernel: &'k mut Kernel, call: &Call) -> &'k mut Credentials {
    &mut kernel.process_mut(call.process).credentials
}

fn change_ids(kernel: &mut Kernel, call: &Call, wanted: Ids) -> Outcome {
    let own = credentials(kernel, call);
    let user = own.owner().user;
    own.change(call.number, wanted)?;
    let has_changed = own.owner().user != user;
    if has_changed {
        kernel.departures.push(Departure::OtherUser);
    }
    Ok(0)
}

pub(in crate::kernel) fn getuid(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let [real, ..] = *credentials(kernel, call).ids(call.number);
    Ok(real as usize)
}

pub(in crate::kernel) fn geteuid(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let [_, effective, _] = *credentials(kernel, call).ids(call.number);
    Ok(effective as usize)
}

pub(in crate::kernel) fn getresuid(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let ruid = call.word(0);
    let euid = call.word(1);
    let suid = call.word(2);
    let ids = *credentials(kernel, call).ids(call.number);
    for (address, id) in [ruid, euid, suid].into_iter().zip(ids) {
        call.memory.write(address, &id)?;
    }
    Ok(0)
}

pub(in crate::kernel) fn setuid(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let uid = call.unsigned(0);
    let own = credentials(kernel, call);
    let wanted = if own.has_capabilities { [uid; 3] } else { [UNCHANGED, uid, UNCHANGED] };
    change_ids(kernel, call, wanted)
}

pub(in crate::kernel) fn setreuid(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let ruid = call.unsigned(0);
    let euid = call.unsigned(1);
    let own = credentials(kernel, call);
    let [real, effective, _] = *own.ids(call.number);
    let saves = ruid != UNCHANGED || (euid != UNCHANGED && euid != real);
    let new_effective = if euid == UNCHANGED { effective } else { euid };
    change_ids(kernel, call, [ruid, euid, if saves { new_effective } else { UNCHANGED }])
}

pub(in crate::kernel) fn setresuid(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let ruid = call.unsigned(0);
    let euid = call.unsigned(1);
    let suid = call.unsigned(2);
    change_ids(kernel, call, [ruid, euid, suid])
}

pub(in crate::kernel) fn getgroups(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let size = call.unsigned(0);
    let list = call.word(1);
    let groups = &credentials(kernel, call).further_groups;
    if size != 0 {
        if (size as usize) < groups.len() {
            return Err(Errno::EINVAL.into());
        }
        call.memory.write_bytes(list, bytemuck::cast_slice(groups))?;
    }
    Ok(groups.len())
}

pub(in crate::kernel) fn setgroups(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let size = call.unsigned(0);
    let list = call.word(1);
    let own = credentials(kernel, call);
    if !own.has_capabilities {
        return Err(Errno::EPERM.into());
    }
    if size as usize > MAX_GROUPS {
        return Err(Errno::EINVAL.into());
    }
    own.further_groups = call.memory.read_array(list, size as usize)?;
    Ok(0)
}

pub(in crate::kernel) fn capget(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let hdrp = call.word(0);
    let datap = call.word(1);
    if call.memory.read::<u32>(hdrp)? != CAPABILITY_VERSION {
        call.memory.write(hdrp, &CAPABILITY_VERSION)?;
        return if datap == 0 { Ok(0) } else { Err(Errno::EINVAL.into()) };
    }
    // The effective, the permitted and the inheritable set each have a low and a high word.
    let high = (1 << (CAPABILITY_COUNT - 32)) - 1;
    let all = [u32::MAX, u32::MAX, 0, high, high, 0];
    let sets = if credentials(kernel, call).has_capabilities { all } else { [0; 6] };
    call.memory.write_optional(datap, &sets)?;
    Ok(0)
}

/// A process may say that it drops capabilities, but loses them only when it changes its user.
pub(in crate::kernel) fn capset(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let datap = call.word(1);
    let wants_none = call.memory.read::<[u32; 6]>(datap)? == [0; 6];
    if wants_none || credentials(kernel, call).has_capabilities {
        Ok(0)
    } else {
        Err(Errno::EPERM.into())
    }
}
