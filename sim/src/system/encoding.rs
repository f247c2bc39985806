//! Converts the values of a machine to bytes and back, for real processes and their recordings.

use interregnum_core::encoded::{
    Encodable, EncodableMachine, EncodedMachineConfig, decode, encode,
};
use interregnum_core::mixed::{Erased, ErasedTimer, MixedConfig};
use interregnum_core::{Contains, Machine, Mixed, ProcessId};
use serde::Serialize;
use std::marker::PhantomData;
use std::sync::Arc;

/// The bytes of a value, or the reason why it has none.
pub type Bytes = Result<Vec<u8>, String>;

/// The encoding of the processes of one kind. A cluster without kinds has one encoding for all processes.
pub trait Encoding<M: Machine>: Send + Sync {
    /// Returns true if the process with this configuration is of this kind.
    fn is_for(&self, config: &M::Config) -> bool;
    /// Returns the machine for a host, or `None` for another kind.
    fn machine(&self, config: M::Config) -> Option<EncodedMachineConfig>;
    /// Encodes a message. All kinds give the same bytes.
    fn encode_message(&self, message: &M::Message) -> Bytes;
    /// Encodes a record.
    fn encode_record(&self, record: &M::Record) -> Bytes;
    /// Encodes a notice.
    fn encode_notice(&self, notice: &M::Notice) -> Bytes;
    /// Encodes a call. All kinds give the same bytes.
    fn encode_call(&self, call: &M::Call) -> Bytes;
    /// Decodes a call.
    fn decode_call(&self, bytes: &[u8]) -> Option<M::Call>;
    /// Decodes a reply.
    fn decode_reply(&self, bytes: &[u8]) -> Option<M::Reply>;
    /// Decodes a timer.
    fn decode_timer(&self, bytes: &[u8]) -> Option<M::Timer>;
}

/// The encodings of all hosted kinds of a system.
pub(crate) type Encodings<M> = [Arc<dyn Encoding<M>>];

pub(crate) fn encoding_of<'e, M: Machine>(
    encodings: &'e Encodings<M>,
    process: ProcessId,
    config: &M::Config,
) -> Result<&'e dyn Encoding<M>, String> {
    let found = encodings.iter().find(|encoding| encoding.is_for(config));
    found.map(|encoding| &**encoding).ok_or_else(|| not_hosted(process))
}

pub(crate) fn not_hosted(process: ProcessId) -> String {
    format!(
        "the kind of {process} is not hosted; add `.hosted_kind::<K>()` to the registration, where `K` is its machine"
    )
}

fn bytes_of(value: &impl Serialize) -> Bytes {
    encode(value).map_err(|error| error.to_string())
}

/// The encoding of a machine whose values derive `Serialize` and `Deserialize`.
pub(crate) struct OfMachine;

impl<M: EncodableMachine> Encoding<M> for OfMachine {
    fn is_for(&self, _: &M::Config) -> bool {
        true
    }

    fn machine(&self, config: M::Config) -> Option<EncodedMachineConfig> {
        Some(EncodedMachineConfig::of::<M>(config))
    }

    fn encode_message(&self, message: &M::Message) -> Bytes {
        bytes_of(message)
    }

    fn encode_record(&self, record: &M::Record) -> Bytes {
        bytes_of(record)
    }

    fn encode_notice(&self, notice: &M::Notice) -> Bytes {
        bytes_of(notice)
    }

    fn encode_call(&self, call: &M::Call) -> Bytes {
        bytes_of(call)
    }

    fn decode_call(&self, bytes: &[u8]) -> Option<M::Call> {
        decode(bytes)
    }

    fn decode_reply(&self, bytes: &[u8]) -> Option<M::Reply> {
        decode(bytes)
    }

    fn decode_timer(&self, bytes: &[u8]) -> Option<M::Timer> {
        decode(bytes)
    }
}

/// The encoding of the [`Mixed`] nodes that run `K`.
pub(crate) struct OfKind<K>(pub(crate) PhantomData<fn(K)>);

impl<K: EncodableMachine, M> Encoding<Mixed<M>> for OfKind<K>
where
    M: Machine<Message: Encodable + Contains<K::Message>, Call: Encodable, Reply: Encodable>,
{
    fn is_for(&self, config: &MixedConfig<M>) -> bool {
        config.runs::<K>()
    }

    fn machine(&self, config: MixedConfig<M>) -> Option<EncodedMachineConfig> {
        Some(EncodedMachineConfig::of_kind::<K, M::Message>(config.into_config::<K>()?))
    }

    fn encode_message(&self, message: &M::Message) -> Bytes {
        bytes_of(message)
    }

    fn encode_record(&self, record: &Erased) -> Bytes {
        bytes_of(record.typed::<K::Record>())
    }

    fn encode_notice(&self, notice: &Erased) -> Bytes {
        bytes_of(notice.typed::<K::Notice>())
    }

    fn encode_call(&self, call: &M::Call) -> Bytes {
        bytes_of(call)
    }

    fn decode_call(&self, bytes: &[u8]) -> Option<M::Call> {
        decode(bytes)
    }

    fn decode_reply(&self, bytes: &[u8]) -> Option<M::Reply> {
        decode(bytes)
    }

    fn decode_timer(&self, bytes: &[u8]) -> Option<ErasedTimer> {
        decode::<K::Timer>(bytes).map(ErasedTimer::new)
    }
}
