//! Children, programs, scripts and groups.

use super::{NOWHERE, in_child, show_change, sleep};
use libc::*;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::process::Command;

pub(super) const PROBES: &[crate::Probe] = &[
    ("children", children),
    ("programs", programs),
    ("groups", groups),
    ("orphans", orphans),
    ("shared-memory", shared_memory),
];

fn pause_forever() -> i32 {
    loop {
        call!(SYS_pause);
    }
}

fn children() {
    let mut info: siginfo_t = unsafe { std::mem::zeroed() };
    show!(SYS_wait4, -1, 0, 0, 0);
    show!(SYS_wait4, -1, 0, 0x100, 0);
    show!(SYS_waitid, P_ALL, 0, &mut info, 0, 0);
    let parent = call!(SYS_getpid);
    let child = in_child(|| if call!(SYS_getppid) == parent { 300 } else { 0 });
    show!(SYS_waitid, P_PID, child, &mut info, WEXITED | WNOWAIT, 0);
    println!("{} {} {}", unsafe { info.si_pid() } == child, info.si_code, unsafe {
        info.si_status()
    });
    show!(SYS_kill, child, 0);
    println!("{}", call!(SYS_getpgid, child) == call!(SYS_getpgid, 0));
    show_change(child, 0);
    show!(SYS_kill, child, 0);

    let child = in_child(pause_forever);
    show!(SYS_wait4, child, 0, WNOHANG, 0);
    show!(SYS_kill, child, SIGSTOP);
    show_change(child, WUNTRACED);
    show!(SYS_kill, child, SIGCONT);
    show_change(child, WCONTINUED);
    show!(SYS_kill, child, SIGTSTP);
    show!(SYS_kill, child, SIGCONT);
    show!(SYS_kill, child, SIGTERM);
    show_change(child, 0);
    show_change(in_child(|| unsafe { (NOWHERE as *const i32).read_volatile() }), 0);
    show_change(in_child(|| unsafe { abort() }), 0);

    unsafe { signal(SIGCHLD, SIG_IGN) };
    in_child(|| 0);
    show!(SYS_wait4, -1, 0, 0, 0);
}

fn write_executable(path: &str, text: &str) {
    std::fs::write(path, text).unwrap();
    std::fs::set_permissions(path, PermissionsExt::from_mode(0o755)).unwrap();
}

fn programs() {
    let no_texts = [0_usize];
    write_executable("text", "no program");
    write_executable("lonely", "#!/no/such/interpreter\n");
    write_executable("loop", "#!./loop\n");
    std::fs::write("data", "#!/bin/sh\n").unwrap();
    for path in [c"missing", c"", c".", c"text", c"lonely", c"loop", c"data"] {
        show!(SYS_execve, path, &[path.as_ptr().addr(), 0], &no_texts);
    }
    show!(SYS_execve, c"/bin/sh", NOWHERE, &no_texts);

    write_executable(
        "script",
        "#! /bin/sh -e \necho \"$0 $1 $WORD\" | tr a-z A-Z\nsleep 0.01 & wait\nexit 7\n",
    );
    println!("{:?}", Command::new("./script").arg("one").env("WORD", "two").output());
    println!("{:?}", Command::new("./missing").output().map_err(|error| error.kind()));
    // A thread other than the first begins a program.
    let child = in_child(|| {
        std::thread::spawn(|| Command::new("/bin/sh").args(["-c", "exit 9"]).exec());
        pause_forever()
    });
    show_change(child, 0);
}

fn groups() {
    show!(SYS_getpgid, -5);
    show!(SYS_setpgid, 0, -1);
    let leader = in_child(pause_forever);
    let member = in_child(pause_forever);
    show!(SYS_setpgid, leader, 0);
    show!(SYS_setpgid, member, leader);
    println!("{}", call!(SYS_getpgid, member) == leader.into());
    show!(SYS_kill, -leader, SIGKILL);
    show_change(leader, 0);
    show_change(member, 0);
    let daemon = in_child(|| {
        println!("{}", call!(SYS_setsid) == call!(SYS_getsid, 0));
        show!(SYS_setsid);
        show!(SYS_setpgid, 0, 0);
        sleep(1);
        0
    });
    show_change(daemon, 0);
}

fn show_if_adopting() {
    let mut value = -1;
    show!(SYS_prctl, PR_GET_CHILD_SUBREAPER, &mut value);
    println!("adopts orphans: {value}");
}

/// Starts a child that ends with `status` once its parent has ended, and returns 0.
fn leave_orphan(status: i32) -> i32 {
    let parent = call!(SYS_getpid);
    in_child(|| {
        while call!(SYS_getppid) == parent {
            sleep(1);
        }
        status
    });
    0
}

/// Waits for all children, and prints their statuses in rising order.
fn show_all_statuses() {
    let mut statuses = Vec::new();
    let mut status = 0;
    while call!(SYS_wait4, -1, &mut status, 0, 0) > 0 {
        statuses.push(WEXITSTATUS(status));
    }
    statuses.sort_unstable();
    println!("{statuses:?}");
}

fn orphans() {
    show_if_adopting();
    show!(SYS_prctl, PR_GET_CHILD_SUBREAPER, NOWHERE);
    show!(SYS_prctl, PR_SET_CHILD_SUBREAPER, 7);
    show_if_adopting();
    in_child(|| {
        show_if_adopting();
        leave_orphan(5)
    });
    show_all_statuses();

    // A child has ended, and its parent ends without waiting for it.
    in_child(|| {
        let mut info: siginfo_t = unsafe { std::mem::zeroed() };
        call!(SYS_waitid, P_PID, in_child(|| 6), &mut info, WEXITED | WNOWAIT, 0);
        0
    });
    show_all_statuses();

    // An orphan passes over an ancestor that does not adopt, and stays with the nearest one that does.
    for adopts in [0, 1] {
        in_child(|| {
            call!(SYS_prctl, PR_SET_CHILD_SUBREAPER, adopts);
            in_child(|| leave_orphan(5));
            show_all_statuses();
            1
        });
        show_all_statuses();
    }

    show!(SYS_prctl, PR_SET_CHILD_SUBREAPER, 0);
    in_child(|| leave_orphan(0));
    show_all_statuses();
}

fn shared_memory() {
    let mut status: shmid_ds = unsafe { std::mem::zeroed() };
    show!(SYS_shmget, IPC_PRIVATE, 0, 0o600);
    show!(SYS_shmat, -1, 0, 0);
    show!(SYS_shmdt, 4096);
    let id = call!(SYS_shmget, IPC_PRIVATE, 100, 0o600);
    let address = call!(SYS_shmat, id, 0, 0);
    let number = address as *mut i32;
    show!(SYS_shmctl, id, IPC_STAT, &mut status);
    println!("{} bytes, {} attached", status.shm_segsz, status.shm_nattch);
    show!(SYS_shmctl, id, IPC_RMID, 0);
    show_change(in_child(|| unsafe { number.replace(7) }), 0);
    println!("{}", unsafe { number.read_volatile() });
    show!(SYS_shmdt, address);
    show!(SYS_shmctl, id, IPC_STAT, &mut status);
}
