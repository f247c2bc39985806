//! Adds up the silence of other nodes over the starts of this service.
//!
//! A service waits for the whole duration of a session before it reports that the session has expired. If all services
//! restarted more often than that, and each start began to wait anew, no session would ever expire. So a service that has
//! restarted stores for how long it has seen no later renewal. The time between two starts does not count, so the sum is never
//! too long. A lost or damaged record only prolongs the wait.

use crate::leadership::message::{Record, RoleKey, SessionId};
use crate::starts::StartNumber;
use crate::{DiskImage, DiskPlace, Fingerprint, Layers, NodeId, NodeSet, Span, StableHash};
use litemap::LiteMap;

/// The slots for each node. The data folders of `regent` hold a silence as numbers of 32 bits in
/// records of the kind `Start`. The last two are a checksum, which reveals a mix of two silences after a power failure.
const WORD_COUNT: usize = 8;

/// The first slot for silences on the volume of the service. The slots before it hold the number of the start.
const FIRST_SLOT: u64 = 8;

/// The time for which a renewal has been the last one of its session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub struct Silence {
    /// The node that has the session.
    pub node: NodeId,
    /// The session.
    pub session: SessionId,
    /// The number of the renewal.
    pub renewal: u64,
    /// The time by this node's clock, added up over its starts.
    pub length: Span,
}

impl Silence {
    /// Returns the place of the first of the records.
    #[must_use]
    pub const fn place(&self) -> DiskPlace {
        place_of(self.node)
    }

    /// Returns the records for consecutive slots.
    #[must_use]
    pub fn records<L, N>(&self) -> [Layers<L, Record<N>>; WORD_COUNT] {
        let session = u64::from(self.session.start.0) << 32 | u64::from(self.session.lapses);
        let numbers = [session, self.renewal, self.length.as_nanos(), self.checksum()];
        core::array::from_fn(|index| {
            let (high, low) = halves(numbers[index / 2]);
            Layers::Upper(Record::Start(StartNumber(if index % 2 == 0 { high } else { low })))
        })
    }

    fn read<L, N: RoleKey>(node: NodeId, image: &DiskImage<Layers<L, Record<N>>>) -> Option<Self> {
        let word = |index: u64| match image.record(place_of(node).offset(index))? {
            Layers::Upper(Record::Start(StartNumber(word))) => Some(*word),
            _ => None,
        };
        let number = |index: u64| Some(u64::from(word(index)?) << 32 | u64::from(word(index + 1)?));
        let session = SessionId { start: StartNumber(word(0)?), lapses: word(1)? };
        let silence = Self { node, session, renewal: number(2)?, length: Span::nanos(number(4)?) };
        (silence.checksum() == number(6)?).then_some(silence)
    }

    fn checksum(&self) -> u64 {
        u64::try_from(Fingerprint::of(self).0 >> 64).unwrap_or(0)
    }
}

const fn place_of(node: NodeId) -> DiskPlace {
    DiskPlace::local(0, FIRST_SLOT + node.0 as u64 * WORD_COUNT as u64)
}

fn halves(number: u64) -> (u32, u32) {
    let half = |bits: u64| u32::try_from(bits & 0xffff_ffff).unwrap_or(0);
    (half(number >> 32), half(number))
}

/// The silences that this start has found on the disk.
#[derive(Clone, Debug, StableHash)]
pub(super) struct EarlierSilences(LiteMap<NodeId, Silence>);

impl EarlierSilences {
    pub(super) fn read<L, N: RoleKey>(image: &DiskImage<Layers<L, Record<N>>>) -> Self {
        let silences =
            NodeId::first(NodeSet::CAPACITY).filter_map(|node| Silence::read(node, image));
        Self(silences.map(|silence| (silence.node, silence)).collect())
    }

    /// Returns the time for which earlier starts have seen this renewal as the last one.
    pub(super) fn length(&self, node: NodeId, session: SessionId, renewal: u64) -> Span {
        match self.0.get(&node) {
            Some(silence) if (silence.session, silence.renewal) == (session, renewal) => {
                silence.length
            }
            _ => Span::ZERO,
        }
    }

    /// Returns true if an earlier start has seen a later renewal. This one is then still applying old entries of the log.
    pub(super) fn know_later_than(&self, silence: &Silence) -> bool {
        let earlier = self.0.get(&silence.node);
        earlier.is_some_and(|it| (it.session, it.renewal) > (silence.session, silence.renewal))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SlotContent;
    use crate::leadership::RoleId;

    fn write(image: &mut DiskImage<Layers<(), Record<RoleId>>>, silence: Silence, word_count: u64) {
        for (index, record) in (0..word_count).zip(silence.records()) {
            let home = silence.place().offset(index);
            image.set(home, SlotContent::Intact { home, record });
        }
    }

    #[test]
    fn a_silence_is_read_back_unless_its_write_was_torn() {
        let node = NodeId(127);
        let session = SessionId { start: StartNumber(3), lapses: 2 };
        let silence = Silence { node, session, renewal: 1 << 40, length: Span::secs(9) };
        let mut image = DiskImage::default();
        write(&mut image, silence, 8);
        assert_eq!(Silence::read(node, &image), Some(silence));
        // The next renewal must not get the length of the previous one.
        write(
            &mut image,
            Silence { renewal: silence.renewal + 1, length: Span::ZERO, ..silence },
            4,
        );
        assert_eq!(Silence::read(node, &image), None);
    }
}
