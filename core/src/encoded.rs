//! The binary encoding of machines, for hosts on real computers.
//!
//! Such a host stores and sends bytes. [`EncodedMachineConfig::of`] wraps a machine so that its messages, records and
//! other values are bytes. So the host is compiled once for all protocols. If bytes cannot be decoded, a record
//! counts as damaged, and any other input is ignored.
//!
//! The format is that of `postcard`. It depends on the order of variants and fields, so new variants must be added at
//! the end, and the fields of stored and sent types must stay as they are. Otherwise old records count as damaged, and
//! messages of other versions are ignored.

use crate::{
    Contains, Context, DiskImage, DiskPlace, Effect, Host, Input, Machine, RecordRange, SlotContent,
};
use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::any::Any;
use core::convert::Infallible;
use core::fmt::{self, Debug};
use core::marker::PhantomData;
use core::num::NonZeroU32;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// A value that can be stored and sent.
pub trait Encodable: Serialize + DeserializeOwned {}
impl<T: Serialize + DeserializeOwned> Encodable for T {}

/// A replicated application with an encoding for its state, commands, queries and outputs.
pub trait EncodableApp:
    crate::consensus::App<Command: Encodable, Query: Encodable, Output: Encodable> + Encodable
{
}
impl<A> EncodableApp for A where
    A: crate::consensus::App<Command: Encodable, Query: Encodable, Output: Encodable> + Encodable
{
}

/// A machine that can run on a real computer, because all values that it stores, sends or receives have an encoding.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot run on real computers",
    label = "this needs a machine whose values have an encoding",
    note = "derive `Serialize` and `Deserialize` for its `Message`, `Timer`, `Record`, `Ticket`, `Call`, `Reply` and `Notice`",
    note = "for a test with several kinds of nodes, call `hosted_kind::<K>()` for the machine of each kind"
)]
pub trait EncodableMachine:
    Machine<
        Config: Send + Sync,
        Message: Encodable,
        Timer: Encodable,
        Record: Encodable,
        Ticket: Encodable,
        Call: Encodable,
        Reply: Encodable,
        Notice: Encodable,
    >
{
}
#[diagnostic::do_not_recommend]
impl<M> EncodableMachine for M where
    M: Machine<
            Config: Send + Sync,
            Message: Encodable,
            Timer: Encodable,
            Record: Encodable,
            Ticket: Encodable,
            Call: Encodable,
            Reply: Encodable,
            Notice: Encodable,
        >
{
}

/// The reason why a value cannot be encoded.
pub type EncodingError = postcard::SerializerError<Infallible, Infallible>;

/// Encodes a value.
///
/// # Errors
/// Returns an error if the value contains a sequence of unknown length, or if its `Serialize` implementation fails.
pub fn encode<T: Serialize + ?Sized>(value: &T) -> Result<Vec<u8>, EncodingError> {
    postcard::to_vec(value)
}

/// Appends the encoded value to `bytes`. Appends nothing if the value cannot be encoded.
pub fn encode_to<T: Serialize + ?Sized>(value: &T, bytes: &mut Vec<u8>) {
    if let Ok(encoded) = encode(value) {
        bytes.extend_from_slice(&encoded);
    }
}

/// Decodes a value that occupies all of `bytes`. Returns `None` if it cannot be decoded or if bytes are left over.
#[must_use]
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    postcard::from_bytes_exact(bytes).ok()
}

/// Decodes a value at the start of `bytes`, and returns it with the remaining bytes.
#[must_use]
pub fn decode_from<T: DeserializeOwned>(bytes: &[u8]) -> Option<(T, &[u8])> {
    postcard::take_from_bytes(bytes).ok()
}

/// Returns the CRC-32 of some bytes. Recordings contain it for each message, and to detect damage.
#[must_use]
pub fn checksum(bytes: &[u8]) -> u32 {
    crc32fast::hash(bytes)
}

/// A running machine whose messages, records and other values are bytes. A host uses this one type for all protocols.
#[derive(Debug)]
pub struct EncodedMachine(Box<dyn ErasedMachine>);

/// A machine with its configuration, which a host can start.
pub struct EncodedMachineConfig(Box<BootFn>);

type BootFn =
    dyn Fn(&DiskImage<Vec<u8>>, &mut Context<'_, EncodedMachine>) -> EncodedMachine + Send + Sync;

trait ErasedMachine: Debug {
    fn step(&mut self, input: Input<EncodedMachine>, cx: &mut Context<'_, EncodedMachine>);

    fn as_any(&self) -> &dyn Any;
}

impl EncodedMachine {
    /// Returns the wrapped machine, or `None` if it has another type.
    #[must_use]
    pub fn downcast_ref<M: Machine>(&self) -> Option<&M> {
        self.0.as_any().downcast_ref()
    }
}

impl Debug for EncodedMachineConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Encoding")
    }
}

impl EncodedMachineConfig {
    /// Wraps the machine `M` with this configuration.
    #[must_use]
    pub fn of<M: EncodableMachine>(config: impl Into<Arc<M::Config>>) -> Self {
        Self::of_kind::<M, M::Message>(config)
    }

    /// Like [`Self::of`], for a cluster whose messages have the type `W` and contain those of `M`. The machine gets no others.
    #[must_use]
    pub fn of_kind<M: EncodableMachine, W: Encodable + Contains<M::Message> + 'static>(
        config: impl Into<Arc<M::Config>>,
    ) -> Self {
        let config = config.into();
        Self(Box::new(move |image, cx| {
            let me = cx.me();
            let host = &mut EncodingHost::<W> { host: cx.host(), messages: PhantomData };
            let machine = M::boot(&config, &decode_image(image), &mut Context::new(me, host));
            let config = Arc::clone(&config);
            EncodedMachine(Box::new(ConfiguredMachine::<M, W> {
                config,
                machine,
                messages: PhantomData,
            }))
        }))
    }
}

impl Machine for EncodedMachine {
    type Config = EncodedMachineConfig;
    type Message = Vec<u8>;
    type Timer = Vec<u8>;
    type Record = Vec<u8>;
    type Ticket = Vec<u8>;
    type Call = Vec<u8>;
    type Reply = Vec<u8>;
    type Notice = Vec<u8>;
    type Fact = crate::Never;

    fn boot(
        config: &EncodedMachineConfig,
        image: &DiskImage<Vec<u8>>,
        cx: &mut Context<'_, Self>,
    ) -> Self {
        (config.0)(image, cx)
    }

    fn step(&mut self, _: &EncodedMachineConfig, input: Input<Self>, cx: &mut Context<'_, Self>) {
        self.0.step(input, cx);
    }
}

/// `W` is the type of the cluster's messages.
struct ConfiguredMachine<M: Machine, W> {
    config: Arc<M::Config>,
    machine: M,
    messages: PhantomData<W>,
}

impl<M: Machine, W> Debug for ConfiguredMachine<M, W> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.machine.fmt(f)
    }
}

impl<M: EncodableMachine, W: Encodable + Contains<M::Message>> ErasedMachine
    for ConfiguredMachine<M, W>
{
    fn step(&mut self, input: Input<EncodedMachine>, cx: &mut Context<'_, EncodedMachine>) {
        let Some(input) = decode_input::<M, W>(input) else {
            return cx.probe("encoded/undecodable-input");
        };
        let me = cx.me();
        let host = &mut EncodingHost::<W> { host: cx.host(), messages: PhantomData };
        self.machine.step(&self.config, input, &mut Context::new(me, host));
    }

    fn as_any(&self) -> &dyn Any {
        &self.machine
    }
}

fn decode_input<M: EncodableMachine, W: Encodable + Contains<M::Message>>(
    input: Input<EncodedMachine>,
) -> Option<Input<M>> {
    Some(match input {
        Input::Message { from, message } => {
            Input::Message { from, message: decode::<W>(&message)?.into_lower().ok()? }
        }
        Input::Timer(timer) => Input::Timer(decode(&timer)?),
        Input::Disk { ticket, outcome } => {
            let outcome = outcome.map(|content| decode_content(&content));
            Input::Disk { ticket: decode(&ticket)?, outcome }
        }
        Input::Call { id, call } => Input::Call { id, call: decode(&call)? },
        Input::Notice { from, notice } => Input::Notice { from, notice: decode(&notice)? },
        Input::Exited { part, life } => Input::Exited { part, life },
    })
}

/// Decodes the record in a slot. A record that cannot be decoded counts as damaged.
fn decode_content<R: DeserializeOwned>(content: &SlotContent<Vec<u8>>) -> SlotContent<R> {
    content.as_ref().convert(|home, record| Some((home, decode(record)?)))
}

fn decode_image<R: DeserializeOwned>(image: &DiskImage<Vec<u8>>) -> DiskImage<R> {
    let mut decoded = DiskImage::default();
    for (place, content) in image.iter() {
        decoded.set(place, decode_content(content));
    }
    decoded
}

/// The host of a wrapped machine. It encodes each effect and passes it to the real host.
struct EncodingHost<'h, W> {
    host: &'h mut dyn Host<EncodedMachine>,
    messages: PhantomData<W>,
}

impl<M: EncodableMachine, W: Encodable + Contains<M::Message>> Host<M> for EncodingHost<'_, W> {
    crate::machine::forward_all_but_emit!(host);

    fn emit(&mut self, effect: Effect<M>) {
        // Facts are for the checkers of the simulator. A real host has no checkers.
        if matches!(effect, Effect::Fact(_)) {
            return;
        }
        let encoded = encode_effect::<M, W>(effect);
        self.host.emit(encoded.unwrap_or(Effect::Halt("a value has no encoding")));
    }
}

fn encode_effect<M: EncodableMachine, W: Encodable + Contains<M::Message>>(
    effect: Effect<M>,
) -> Result<Effect<EncodedMachine>, EncodingError> {
    Ok(match effect {
        Effect::Send { to, message } => Effect::Send { to, message: encode(&W::lower(message))? },
        Effect::Arm { timer, window } => Effect::Arm { timer: encode(&timer)?, window },
        Effect::Cancel(timer) => Effect::Cancel(encode(&timer)?),
        Effect::Read { at, ticket } => Effect::Read { at, ticket: encode(&ticket)? },
        Effect::Write { at, records: RecordRange::One(record) } => {
            Effect::Write { at, records: RecordRange::One(encode(&record)?) }
        }
        Effect::Write { at, records } => {
            let records: Result<_, _> = records.as_slice().iter().map(encode).collect();
            Effect::Write { at, records: RecordRange::Many(records?) }
        }
        Effect::Erase { volume, slots } => Effect::Erase { volume, slots },
        Effect::Sync { volume, ticket } => Effect::Sync { volume, ticket: encode(&ticket)? },
        Effect::Reply { call, reply } => Effect::Reply { call, reply: encode(&reply)? },
        Effect::Notify { to, notice } => Effect::Notify { to, notice: encode(&notice)? },
        Effect::Spawn(part) => Effect::Spawn(part),
        Effect::Kill(part) => Effect::Kill(part),
        Effect::Watchdog(after) => Effect::Watchdog(after),
        // Never reached, because `emit` drops facts: they are only for checkers.
        Effect::Fact(_) => Effect::Probe("encoded/fact"),
        Effect::Probe(name) => Effect::Probe(name),
        Effect::Halt(reason) => Effect::Halt(reason),
    })
}

/// Encodes the records that a deployment writes before a process starts for the first time.
///
/// # Errors
/// Returns an error if a record cannot be encoded.
pub fn encode_records<R: Serialize>(
    records: &[(DiskPlace, R)],
) -> Result<Vec<(DiskPlace, Vec<u8>)>, EncodingError> {
    records.iter().map(|(place, record)| Ok((*place, encode(record)?))).collect()
}

/// The random generator of a process for one life. Its seed is recorded, so that the run can be repeated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProcessRng(u64);

impl ProcessRng {
    /// Creates a generator with this seed.
    #[must_use]
    pub const fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// Returns the next random number below `bound`, generated with SplitMix64.
    pub fn below(&mut self, bound: NonZeroU32) -> u32 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        let high = (mixed ^ mixed >> 31) >> 32;
        u32::try_from((high * u64::from(bound.get())) >> 32).unwrap_or(0)
    }
}
