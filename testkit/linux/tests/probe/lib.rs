//! Makes system calls, and prints what it sees. Tests run it on the real kernel and under the tracer.
//!
//! Probes use only the working folder and the loopback interface.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
#![expect(unsafe_code, reason = "probes make raw system calls, also with wrong arguments")]

/// Makes a system call, and returns its result, or the negative number of its error.
macro_rules! call {
    ($name:ident $(, $argument:expr)* $(,)?) => {
        $crate::system_call(libc::$name, &[$($crate::Argument::word($argument)),*])
    };
}

/// Like `call`, and prints the call with its result.
macro_rules! show {
    ($($call:tt)*) => {
        $crate::print_result(stringify!($($call)*), call!($($call)*))
    };
}

mod files;
mod io;
mod misbehaviour;
mod nodes;
mod tasks;

use std::os::unix::process::CommandExt;

type Probe = (&'static str, fn());

/// Runs one probe.
///
/// # Panics
/// If no probe has this name.
pub fn run(name: &str) {
    let mut probes: Vec<Probe> = vec![("without-inherited", without_inherited)];
    for lists in [files::PROBES, io::PROBES, misbehaviour::PROBES, nodes::PROBES, tasks::PROBES] {
        probes.extend(lists.concat());
    }
    let (_, probe) = probes.iter().find(|probe| probe.0 == name).expect("the probe exists");
    probe();
}

/// Runs the probe that the further arguments name, with only the three standard descriptors. A test can inherit further
/// descriptors, for example from `time -o`. New descriptors would then get other numbers on the real kernel than under the tracer.
fn without_inherited() {
    call!(SYS_close_range, 3, -1, 0);
    let mut arguments = std::env::args();
    let program = arguments.next().expect("the program has a name");
    let error = std::process::Command::new(program).args(arguments.skip(1)).exec();
    panic!("the probe cannot start: {error}");
}

fn system_call(number: i64, arguments: &[i64]) -> i64 {
    let mut all = [0; 6];
    all[..arguments.len()].copy_from_slice(arguments);
    let result = unsafe { libc::syscall(number, all[0], all[1], all[2], all[3], all[4], all[5]) };
    match std::io::Error::last_os_error().raw_os_error() {
        Some(code) if result == -1 => -i64::from(code),
        _ => result,
    }
}

fn print_result(call: &str, result: i64) -> i64 {
    match i32::try_from(-result) {
        Ok(code) if code > 0 => println!("{call}: {}", std::io::Error::from_raw_os_error(code)),
        _ => println!("{call} = {result}"),
    }
    result
}

/// A value that fits into a register.
trait Argument {
    fn word(self) -> i64;
}

macro_rules! numbers_are_arguments {
    ($($number:ty),*) => {$(
        impl Argument for $number {
            fn word(self) -> i64 {
                self as i64
            }
        }
    )*};
}

numbers_are_arguments!(i32, u32, i64, u64, usize);

impl<T: ?Sized> Argument for &T {
    fn word(self) -> i64 {
        std::ptr::from_ref(self).cast::<u8>().expose_provenance().word()
    }
}

impl<T: ?Sized> Argument for &mut T {
    fn word(self) -> i64 {
        std::ptr::from_mut(self).cast::<u8>().expose_provenance().word()
    }
}
