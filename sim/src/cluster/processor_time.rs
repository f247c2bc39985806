//! Where the processor time of runs with real programs goes. It is real time, so no outcome has it.

use interregnum_core::Span;
use std::fmt;

/// The sums over some runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ProcessorTime {
    /// The number of runs.
    pub runs: u64,
    /// All work of servers that are not ready yet, also after restarts.
    pub starting: Span,
    /// All work of client programs and of the node of the commands.
    pub clients: Span,
    /// The own instructions of servers that are ready.
    pub computing: Span,
    /// The rest: the stops of the programs, and the simulator's work on their calls.
    pub system_calls: Span,
}

impl fmt::Display for ProcessorTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let total =
            (self.starting + self.clients + self.computing + self.system_calls).as_nanos().max(1);
        let percent = |part: Span| (100 * part.as_nanos() + total / 2) / total;
        let millis = (total / self.runs.max(1)).div_ceil(1_000_000);
        write!(
            f,
            "a run takes {} of processor time: {}% for starts and restarts of servers, {}% for clients, {}% for computing, and {}% for system calls",
            Span::millis(millis),
            percent(self.starting),
            percent(self.clients),
            percent(self.computing),
            percent(self.system_calls)
        )
    }
}
