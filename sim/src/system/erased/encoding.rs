//! Encodes erased values as the values inside.

use crate::system::encoding::{Bytes, Encoding};
use interregnum_core::Machine;
use interregnum_core::encoded::EncodedMachineConfig;
use interregnum_core::mixed::{AnyMachine, Erased, ErasedTimer, MixedConfig, Untyped};
use std::sync::Arc;

/// Adapts an encoding for a cluster whose nodes run `M` inside an [`AnyMachine`].
pub fn erase_encoding<M: Machine>(encoding: Arc<dyn Encoding<M>>) -> Arc<dyn Encoding<AnyMachine>> {
    Arc::new(TypedEncoding(encoding))
}

struct TypedEncoding<M>(Arc<dyn Encoding<M>>);

impl<M: Machine> Encoding<AnyMachine> for TypedEncoding<M> {
    fn is_for(&self, config: &MixedConfig<Untyped>) -> bool {
        config.of::<M>().is_some_and(|config| self.0.is_for(config))
    }

    fn machine(&self, config: MixedConfig<Untyped>) -> Option<EncodedMachineConfig> {
        self.0.machine(config.into_config::<M>()?)
    }

    fn encode_message(&self, message: &Erased) -> Bytes {
        self.0.encode_message(message.typed())
    }

    fn encode_record(&self, record: &Erased) -> Bytes {
        self.0.encode_record(record.typed())
    }

    fn encode_notice(&self, notice: &Erased) -> Bytes {
        self.0.encode_notice(notice.typed())
    }

    fn encode_call(&self, call: &Erased) -> Bytes {
        self.0.encode_call(call.typed())
    }

    fn decode_call(&self, bytes: &[u8]) -> Option<Erased> {
        self.0.decode_call(bytes).map(Erased::new)
    }

    fn decode_reply(&self, bytes: &[u8]) -> Option<Erased> {
        self.0.decode_reply(bytes).map(Erased::new)
    }

    fn decode_timer(&self, bytes: &[u8]) -> Option<ErasedTimer> {
        self.0.decode_timer(bytes).map(ErasedTimer::new)
    }
}
