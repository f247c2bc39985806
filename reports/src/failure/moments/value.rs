//! Offers the way of a lost or stale value: the servers that have got it, and whether they have made it durable.

use super::{FailureStory, NEAR_NS, RELATED};
use crate::formatting::{format_length, printable_text};
use crate::story::fault_kinds::ends_processes;
use interregnum_core::NodeSet;

const MAX_ARRIVALS: usize = 4;

impl FailureStory<'_, '_> {
    /// Returns a sentence about the servers that the value has not reached.
    pub(super) fn offer_way_of_value(&mut self) -> Option<String> {
        let value = self.violation.followed_value()?;
        let servers = self.servers();
        let arrivals =
            Vec::from_iter(self.trace.arrivals.iter().filter(|it| servers.contains(it.node)));
        // A workload may write a value several times, and only its first way is known.
        let written = self.violation.evidence.iter().find(|it| it.what.contains(value))?;
        let first = arrivals.first().filter(|first| first.at_ns + NEAR_NS >= written.at_ns)?;
        for arrival in arrivals.iter().take(MAX_ARRIVALS) {
            let host = self.host(arrival.node);
            let sender = self.host(arrival.from);
            let mut words = format!("{host} gets {value} from {sender}");
            let mut stops =
                self.trace.faults.iter().filter(|it| ends_processes(it) && it.has_effect);
            let stop =
                stops.find(|it| it.at_ns >= arrival.at_ns && it.nodes.contains(arrival.node));
            let is_in_time = |at_ns: &u64| stop.is_none_or(|stop| *at_ns <= stop.at_ns);
            let writes = arrival.writes.iter().filter(|write| is_in_time(&write.at_ns));
            // The value may also be in a log that is never synced.
            if let Some(write) = writes.min_by_key(|write| write.sync_ns.unwrap_or(u64::MAX)) {
                words += &format!(", and writes it to `{}`; ", printable_text(&write.path));
                words += &match write.sync_ns.filter(is_in_time) {
                    Some(sync_ns) if sync_ns == write.at_ns => "a sync begins at once".to_owned(),
                    Some(sync_ns) => {
                        format!("a sync begins {} later", format_length(sync_ns - write.at_ns))
                    }
                    None if stop.is_some() => "no sync follows before the node stops".to_owned(),
                    None => "no sync follows".to_owned(),
                };
            }
            self.involved.insert(arrival.node);
            self.times.push(arrival.at_ns);
            self.add(RELATED, arrival.at_ns, usize::MAX - 3, words);
        }
        let reached = NodeSet::from_iter(arrivals.iter().map(|arrival| arrival.node));
        let kind = self.kinds.iter().find(|kind| kind.nodes.contains(first.node))?;
        let hosts =
            Vec::from_iter(kind.nodes.difference(reached).iter().map(|node| self.host(node)));
        (!hosts.is_empty())
            .then(|| format!("The text {value} never reaches {}.", hosts.join(" or ")))
    }
}
