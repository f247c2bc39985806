//! The threads that wait for the service and for signals. They turn both into events for the main loop.

use crate::exit::Failure;
use crate::procfs;
use crate::protocol::Response;
use crate::socket::{self, LocalService, RETRY_INTERVAL, Sender};
use nix::sys::signal::{SigSet, Signal};
use signal_hook::consts::{SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};
use signal_hook::iterator::SignalsInfo;
use signal_hook::iterator::exfiltrator::WithOrigin;
use signal_hook::low_level::siginfo::Cause;
use std::io;
use std::path::Path;
use std::sync::mpsc::{self, Receiver, channel};
use std::thread;

pub(super) enum Event {
    Connected(Sender),
    Response(Box<Response>),
    Disconnected,
    /// An attempt to connect has failed.
    Unreachable(io::Error),
    /// A terminal sends its signals to the whole process group.
    Signal {
        signal: Signal,
        is_from_terminal: bool,
    },
}

pub(super) fn start(service: &LocalService) -> Result<Receiver<Event>, Failure> {
    let (sender, events) = channel();
    // With a handler here, the program would not inherit that a signal is ignored.
    let passed_on = [SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2];
    let handled = passed_on.into_iter().filter(|signal| !procfs::is_ignored(*signal));
    let mut signals =
        SignalsInfo::<WithOrigin>::new(handled.chain([SIGCHLD])).map_err(Failure::failed)?;
    let signal_sender = sender.clone();
    thread::spawn(move || {
        // The caller of `regent lead` may have blocked it.
        let _ = SigSet::from(Signal::SIGCHLD).thread_unblock();
        for origin in &mut signals {
            let Ok(signal) = Signal::try_from(origin.signal) else { continue };
            let is_from_terminal = origin.cause == Cause::Kernel && signal != Signal::SIGHUP;
            let _ = signal_sender.send(Event::Signal { signal, is_from_terminal });
        }
    });
    let path = service.path.clone();
    thread::spawn(move || stay_connected(&path, &sender));
    Ok(events)
}

/// Connects to the service, and again after each of its restarts. Returns when the main loop has ended.
fn stay_connected(path: &Path, events: &mpsc::Sender<Event>) -> Option<()> {
    loop {
        match socket::connect(path) {
            Ok((sender, mut receiver)) => {
                events.send(Event::Connected(sender)).ok()?;
                for response in receiver.messages() {
                    events.send(Event::Response(response)).ok()?;
                }
                events.send(Event::Disconnected).ok()?;
            }
            Err(error) => events.send(Event::Unreachable(error)).ok()?,
        }
        thread::sleep(RETRY_INTERVAL);
    }
}
