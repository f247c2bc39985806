//! Support for layered machines: an upper machine contains a lower one, converts its effects, and passes on the inputs
//! that are meant for it. For example, a leadership service contains the consensus service that stores its decisions.
//!
//! Each message, timer and record type of the upper machine contains the corresponding type of the lower one.
//! [`Layers`] is such a type. *Inward* conversions unwrap values for the layer, and *outward* ones wrap its values for
//! the upper machine. Machines and checkers use the same conversions. [`LayerHost`] is the host of the lower machine.
//! [`Layered::inward`] and [`Layered::image`] unwrap its inputs. Checks of the lower machine see only the events of
//! their layer, so they also work in the stack.
//!
//! `core/tests/layers.rs` has a small example of two layers.
//!
//! Effects are passed on immediately, without a buffer. The lower machine never calls the upper one. The upper machine
//! looks at the state of the lower one after each step.

use crate::{
    Context, DiskImage, DiskOutcome, DiskPlace, DiskSlot, Effect, Host, Input, Machine, NodePart,
    ProcessId, SlotContent, StableHash, Volume, Window,
};
use core::fmt;
use core::marker::PhantomData;
use core::ops::Range;

/// A type that contains the corresponding type of a lower layer.
pub trait Contains<T>: Sized {
    /// Wraps a value of the lower layer.
    fn lower(value: T) -> Self;

    /// Returns the value of the lower layer.
    ///
    /// # Errors
    /// Returns `self` unchanged if it does not belong to the lower layer.
    fn into_lower(self) -> Result<T, Self>;

    /// Returns a reference to the value of the lower layer, or `None` if `self` does not belong to it.
    fn as_lower(&self) -> Option<&T>;
}

/// A layer that adds nothing uses the type of the layer below.
impl<T> Contains<T> for T {
    fn lower(value: T) -> Self {
        value
    }

    fn into_lower(self) -> Result<T, Self> {
        Ok(self)
    }

    fn as_lower(&self) -> Option<&T> {
        Some(self)
    }
}

/// A value of the lower layer or of the upper one. `Debug` prints only the inner value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Layers<L, U> {
    /// A value of the lower layer.
    Lower(L),
    /// A value that only the upper layer uses.
    Upper(U),
}

impl<L, U> Contains<L> for Layers<L, U> {
    fn lower(value: L) -> Self {
        Self::Lower(value)
    }

    fn into_lower(self) -> Result<L, Self> {
        match self {
            Self::Lower(lower) => Ok(lower),
            upper @ Self::Upper(_) => Err(upper),
        }
    }

    fn as_lower(&self) -> Option<&L> {
        match self {
            Self::Lower(lower) => Some(lower),
            Self::Upper(_) => None,
        }
    }
}

impl<L: fmt::Debug, U: fmt::Debug> fmt::Debug for Layers<L, U> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Lower(lower) => lower.fmt(f),
            Self::Upper(upper) => upper.fmt(f),
        }
    }
}

/// A machine that contains the machine `L` as a layer.
pub trait Layered<L: Machine>:
    Machine<
        Message: Contains<L::Message>,
        Timer: Contains<L::Timer>,
        Record: Contains<L::Record>,
        Ticket: Contains<L::Ticket>,
        Call: Contains<L::Call>,
        Reply: Contains<L::Reply>,
        Notice: Contains<L::Notice>,
        Fact: Contains<L::Fact>,
    >
{
    /// The process of each node that contains the layer.
    const PART: NodePart = NodePart::MAIN;

    /// The local volumes of the node that belong to the layer. The layer sees the first of them as volume 0. Layers
    /// must not share a volume.
    const VOLUMES: Range<u8> = 0..1;

    /// Returns the layer, or `None` if this process does not contain it.
    fn layer(&self) -> Option<&L>;

    /// Returns the configuration of the layer, or `None` if the process does not contain it.
    fn layer_config(config: &Self::Config) -> Option<&L::Config>;

    /// Converts a volume number of the layer to that of the node.
    #[must_use]
    fn outward(volume: Volume) -> Volume {
        match volume {
            Volume::Local(volume) => Volume::Local(volume + Self::VOLUMES.start),
            shared @ Volume::Shared(_) => shared,
        }
    }

    /// Converts a place of the node to a place of the layer. Returns `None` if the volume does not belong to the layer.
    #[must_use]
    fn place(at: DiskPlace) -> Option<DiskPlace> {
        let volume = match at.volume {
            Volume::Local(volume) if Self::VOLUMES.contains(&volume) => {
                Volume::Local(volume - Self::VOLUMES.start)
            }
            Volume::Local(_) => return None,
            shared @ Volume::Shared(_) => shared,
        };
        Some(DiskPlace { volume, ..at })
    }

    /// Converts the content of a slot for the layer. A record that belongs to another layer has overwritten the layer's
    /// own, so the slot counts as damaged.
    fn cell(content: SlotContent<Self::Record>) -> SlotContent<L::Record> {
        content.convert(|home, record| Self::place(home).zip(record.into_lower().ok()))
    }

    /// Returns the part of the boot image that belongs to the layer.
    fn image(all: &DiskImage<Self::Record>) -> DiskImage<L::Record> {
        let mut image = DiskImage::default();
        for (place, content) in all.iter() {
            if let Some(place) = Self::place(place) {
                image.set(place, Self::cell(content.clone()));
            }
        }
        image
    }

    /// Converts an input to an input of the layer.
    ///
    /// # Errors
    /// Returns the input unchanged if it is not meant for the layer. [`Input::Exited`] is always meant for the
    /// uppermost layer.
    fn inward(input: Input<Self>) -> Result<Input<L>, Input<Self>> {
        match input {
            Input::Message { from, message } => message
                .into_lower()
                .map(|message| Input::Message { from, message })
                .map_err(|message| Input::Message { from, message }),
            Input::Timer(timer) => timer.into_lower().map(Input::Timer).map_err(Input::Timer),
            Input::Disk { ticket, outcome } => match ticket.into_lower() {
                Ok(ticket) => Ok(Input::Disk { ticket, outcome: Self::outcome(outcome) }),
                Err(ticket) => Err(Input::Disk { ticket, outcome }),
            },
            Input::Call { id, call } => call
                .into_lower()
                .map(|call| Input::Call { id, call })
                .map_err(|call| Input::Call { id, call }),
            Input::Notice { from, notice } => notice
                .into_lower()
                .map(|notice| Input::Notice { from, notice })
                .map_err(|notice| Input::Notice { from, notice }),
            Input::Exited { .. } => Err(input),
        }
    }

    /// Converts the result of a disk operation for the layer.
    fn outcome(outcome: DiskOutcome<Self::Record>) -> DiskOutcome<L::Record> {
        outcome.map(Self::cell)
    }
}

impl<M: Machine> Context<'_, M> {
    /// Runs `step` with a context for the layer `L`, a machine inside this one. The effects of the layer are converted
    /// to effects of `M`.
    pub fn layer<L: Machine, T>(&mut self, step: impl FnOnce(&mut Context<'_, L>) -> T) -> T
    where
        M: Layered<L>,
    {
        let me = self.me();
        step(&mut Context::new(me, &mut LayerHost::new(self.host())))
    }
}

/// The host of a lower layer. It converts each effect and passes it to the upper machine's host.
pub struct LayerHost<'h, L, U: Machine> {
    upper: &'h mut dyn Host<U>,
    layer: PhantomData<fn(L)>,
}

impl<'h, L: Machine, U: Layered<L>> LayerHost<'h, L, U> {
    /// Creates the host of layer `L` from the host of `U`.
    pub fn new(upper: &'h mut dyn Host<U>) -> Self {
        Self { upper, layer: PhantomData }
    }
}

impl<L: Machine, U: Layered<L>> Host<L> for LayerHost<'_, L, U> {
    crate::machine::forward_all_but_emit!(upper);

    fn emit_send(&mut self, to: ProcessId, message: L::Message) {
        self.upper.emit_send(to, U::Message::lower(message));
    }

    fn emit_arm(&mut self, timer: L::Timer, window: Window) {
        self.upper.emit_arm(U::Timer::lower(timer), window);
    }

    fn emit_write(&mut self, volume: Volume, slot: DiskSlot, record: L::Record) {
        self.upper.emit_write(U::outward(volume), slot, U::Record::lower(record));
    }

    fn emit_sync(&mut self, volume: Volume, ticket: L::Ticket) {
        self.upper.emit_sync(U::outward(volume), U::Ticket::lower(ticket));
    }

    fn emit(&mut self, effect: Effect<L>) {
        let outer_place = |at: DiskPlace| DiskPlace { volume: U::outward(at.volume), ..at };
        self.upper.emit(match effect {
            Effect::Send { to, message } => {
                Effect::Send { to, message: U::Message::lower(message) }
            }
            Effect::Arm { timer, window } => Effect::Arm { timer: U::Timer::lower(timer), window },
            Effect::Cancel(timer) => Effect::Cancel(U::Timer::lower(timer)),
            Effect::Read { at, ticket } => {
                Effect::Read { at: outer_place(at), ticket: U::Ticket::lower(ticket) }
            }
            Effect::Write { at, records } => {
                Effect::Write { at: outer_place(at), records: records.map(U::Record::lower) }
            }
            Effect::Erase { volume, slots } => Effect::Erase { volume: U::outward(volume), slots },
            Effect::Sync { volume, ticket } => {
                Effect::Sync { volume: U::outward(volume), ticket: U::Ticket::lower(ticket) }
            }
            Effect::Reply { call, reply } => Effect::Reply { call, reply: U::Reply::lower(reply) },
            Effect::Notify { to, notice } => {
                Effect::Notify { to, notice: U::Notice::lower(notice) }
            }
            Effect::Spawn(part) => Effect::Spawn(part),
            Effect::Kill(part) => Effect::Kill(part),
            Effect::Watchdog(after) => Effect::Watchdog(after),
            Effect::Fact(fact) => Effect::Fact(U::Fact::lower(fact)),
            Effect::Probe(name) => Effect::Probe(name),
            Effect::Halt(reason) => Effect::Halt(reason),
        });
    }
}
