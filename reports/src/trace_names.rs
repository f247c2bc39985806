//! Parses the names of processes, clients and faults in traces.

use interregnum_sim::run::outcome::TraceLine;

/// Returns the node of a process: 3 for `n3` and for `n3/p1`.
pub(crate) fn node_number(process: &str) -> Option<u8> {
    process.strip_prefix('n')?.split('/').next()?.parse().ok()
}

/// Returns the number of a process on its node: 1 for `n3/p1`, 0 for `n3`.
pub(crate) fn part_number(process: &str) -> Option<u8> {
    process.split_once("/p").map_or(Some(0), |(_, part)| part.parse().ok())
}

/// Returns the process or client at which a line happened, and the one at its other end. Calls and answers happen at
/// the client.
pub(crate) fn line_ends(line: &TraceLine) -> [Option<&str>; 2] {
    let (process, peer) = (line.process.as_deref(), line.peer.as_deref());
    match line.kind.as_str() {
        "asked" => [peer, process],
        "answered" => [peer, None],
        _ => [process, peer],
    }
}

/// Returns the number of a fault: 3 for `fault 3: crash`.
pub(crate) fn fault_number(label: &str) -> Option<u64> {
    let (number, _) = label.strip_prefix("fault ")?.split_once(':')?;
    number.parse().ok()
}
