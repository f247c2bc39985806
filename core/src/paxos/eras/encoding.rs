//! The encoding of eras. Era 0 has the bytes of Paxos with fixed members, so a cluster can be upgraded node by node.
//!
//! Whatever eras add is a further variant of an enum of that Paxos. Its nodes cannot decode it, and ignore it.

use super::{Era, EraRecord, Message, Record, Stoppable};
use crate::consensus::App;
use crate::encoded::EncodableApp;
use crate::paxos::{self, Body, ClusterId, Snapshot};
use alloc::sync::Arc;
use core::fmt;
use core::marker::PhantomData;
use serde::de::value::{EnumAccessDeserializer, U32Deserializer};
use serde::de::{DeserializeSeed, EnumAccess, VariantAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The number of the further variant. It is the highest that takes one byte.
const NEW_VARIANT: u32 = 127;

/// A value of the enum `O` with its own encoding, or a further variant.
pub(crate) enum Extended<O, N> {
    Old(O),
    New(N),
}

impl<O: Serialize, N: Serialize> Serialize for Extended<O, N> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Old(old) => old.serialize(to),
            Self::New(new) => to.serialize_newtype_variant("Extended", NEW_VARIANT, "New", new),
        }
    }
}

impl<'de, O: Deserialize<'de>, N: Deserialize<'de>> Deserialize<'de> for Extended<O, N> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_enum("Extended", &[], ExtendedVisitor(PhantomData))
    }
}

struct ExtendedVisitor<O, N>(PhantomData<(O, N)>);

impl<'de, O: Deserialize<'de>, N: Deserialize<'de>> Visitor<'de> for ExtendedVisitor<O, N> {
    type Value = Extended<O, N>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a variant with a number")
    }

    fn visit_enum<E: EnumAccess<'de>>(self, from: E) -> Result<Self::Value, E::Error> {
        match from.variant()? {
            (NEW_VARIANT, content) => content.newtype_variant().map(Extended::New),
            (number, content) => {
                let unread = EnumAccessDeserializer::new(ReadVariant(number, content));
                O::deserialize(unread).map(Extended::Old)
            }
        }
    }
}

/// A variant whose number has been read already.
struct ReadVariant<V>(u32, V);

impl<'de, V: VariantAccess<'de>> EnumAccess<'de> for ReadVariant<V> {
    type Error = V::Error;
    type Variant = V;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, V), V::Error> {
        Ok((seed.deserialize(U32Deserializer::new(self.0))?, self.1))
    }
}

impl<A: App> Serialize for Record<A>
where
    Stoppable<A>: EncodableApp,
{
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Log(record) => record.serialize(to),
            Self::Era(record) => Extended::<(), _>::New(record).serialize(to),
        }
    }
}

impl<'de, A: App> Deserialize<'de> for Record<A>
where
    Stoppable<A>: EncodableApp,
{
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Ok(match Extended::<_, EraRecord>::deserialize(from)? {
            Extended::Old(record) => Self::Log(record),
            Extended::New(record) => Self::Era(record),
        })
    }
}

/// The further variant of [`Body`]. The cluster before it is zero.
#[derive(Serialize, Deserialize)]
#[serde(bound = "A: EncodableApp")]
enum NewBody<A: App> {
    Log(u64, paxos::Message<A>),
    Announce(Arc<Era>),
    InEra(u64),
    Handover(Arc<Era>, Arc<Snapshot<A>>),
}

impl<A: App> Serialize for Message<A>
where
    Stoppable<A>: EncodableApp,
{
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let body = match self {
            Self::Log { era: 0, message } => return message.serialize(to),
            Self::Log { era, message } => NewBody::Log(*era, message.clone()),
            Self::Announce(era) => NewBody::Announce(Arc::clone(era)),
            Self::InEra(era) => NewBody::InEra(*era),
            Self::Handover(era, state) => NewBody::Handover(Arc::clone(era), Arc::clone(state)),
        };
        (ClusterId(0), Extended::<(), _>::New(body)).serialize(to)
    }
}

impl<'de, A: App> Deserialize<'de> for Message<A>
where
    Stoppable<A>: EncodableApp,
{
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let (cluster, body) = <(_, Extended<Body<_>, _>)>::deserialize(from)?;
        Ok(match body {
            Extended::Old(body) => Self::Log { era: 0, message: paxos::Message { cluster, body } },
            Extended::New(NewBody::Log(era, message)) => Self::Log { era, message },
            Extended::New(NewBody::Announce(era)) => Self::Announce(era),
            Extended::New(NewBody::InEra(era)) => Self::InEra(era),
            Extended::New(NewBody::Handover(era, state)) => Self::Handover(era, state),
        })
    }
}
