//! Clusters whose nodes run different machines, such as a coordinator and its participants.
//!
//! A host runs one type of machine, so [`Mixed`] hides the type of each node behind `dyn`. Only messages, calls and replies
//! leave a node, and only they keep their types. [`AnyMachine`] hides those, too.

mod erased;

pub use erased::{Erased, ErasedTimer};

use crate::{
    Contains, Context, DiskImage, DiskSlot, Effect, Host, Input, Machine, MachineData, ProcessId,
    SlotContent, Volume, WaitingTask, Window,
};
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::any::{Any, TypeId, type_name};
use core::fmt::{self, Debug};
use core::marker::PhantomData;
use erased::wrong_type;

/// A node of any kind, in a cluster with the messages, calls and replies of the machine `M`.
pub struct Mixed<M: Machine>(Box<dyn AnyKind>, PhantomData<fn(M)>);

/// A machine of any type. A host that is compiled for it runs every protocol.
#[doc(hidden)]
pub type AnyMachine = Mixed<Untyped>;

/// Gives [`AnyMachine`] its messages, calls and replies. No node runs it.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct Untyped;

#[crate::machine]
impl Machine for Untyped {
    type Message = Erased;
    type Call = Erased;
    type Reply = Erased;

    fn step(&mut self, _: &(), _: Input<Self>, _: &mut Context<'_, Self>) {}
}

impl<M: Machine> Mixed<M> {
    /// Returns the node's machine, if it has this type.
    #[must_use]
    pub fn get<K: Machine>(&self) -> Option<&K> {
        (&*self.0 as &dyn Any).downcast_ref()
    }
}

impl<M: Machine> Debug for Mixed<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

type Boot<M> = fn(&dyn Any, &DiskImage<Erased>, &mut Context<'_, Mixed<M>>) -> Mixed<M>;
type Step<M> = fn(&mut dyn Any, &dyn Any, Input<Mixed<M>>, &mut Context<'_, Mixed<M>>);
type Stop<M> = fn(&mut dyn Any, &dyn Any, &mut Context<'_, Mixed<M>>);

/// The machine that a [`Mixed`] node runs, and its configuration.
#[derive(Debug)]
pub struct MixedConfig<M: Machine> {
    machine: TypeId,
    config: Box<dyn Any>,
    boot: Boot<M>,
    step: Step<M>,
    stop: Stop<M>,
}

impl<M: Machine> MixedConfig<M> {
    /// Lets the node run `K`. If its messages are only a part of those of `M`, it gets no others.
    pub fn new<K: Machine>(config: K::Config) -> Self
    where
        M::Message: Contains<K::Message>,
    {
        Self::with_conversion::<K, Contained>(config)
    }

    fn with_conversion<K: Machine, C: Conversion<K, M>>(config: K::Config) -> Self {
        Self {
            machine: TypeId::of::<K>(),
            config: Box::new(config),
            boot: boot::<K, M, C>,
            step: step::<K, M, C>,
            stop: stop::<K, M, C>,
        }
    }

    /// Returns the configuration of a node that runs `K`.
    #[must_use]
    pub fn of<K: Machine>(&self) -> Option<&K::Config> {
        self.config.downcast_ref().filter(|_| self.runs::<K>())
    }

    /// Like [`Self::of`], to change the configuration.
    pub fn of_mut<K: Machine>(&mut self) -> Option<&mut K::Config> {
        if self.runs::<K>() { self.config.downcast_mut() } else { None }
    }

    /// Like [`Self::of`], to take the configuration out.
    #[must_use]
    pub fn into_config<K: Machine>(self) -> Option<K::Config> {
        if self.runs::<K>() { Some(*self.config.downcast().ok()?) } else { None }
    }

    /// Returns true if the node runs `K`.
    #[must_use]
    pub fn runs<K: Machine>(&self) -> bool {
        self.machine == TypeId::of::<K>()
    }
}

impl MixedConfig<Untyped> {
    /// Lets an [`AnyMachine`] run `K`. All nodes of its cluster must run `K`.
    #[doc(hidden)]
    pub fn erasing<K: Machine>(config: K::Config) -> Self {
        Self::with_conversion::<K, Erasure>(config)
    }
}

impl<M: Machine> Machine for Mixed<M> {
    type Config = MixedConfig<M>;
    type Message = M::Message;
    type Timer = ErasedTimer;
    type Record = Erased;
    type Ticket = Erased;
    type Call = M::Call;
    type Reply = M::Reply;
    type Notice = Erased;
    type Fact = Erased;

    fn boot(kind: &Self::Config, image: &DiskImage<Erased>, cx: &mut Context<'_, Self>) -> Self {
        (kind.boot)(&*kind.config, image, cx)
    }

    #[inline]
    fn step(&mut self, kind: &Self::Config, input: Input<Self>, cx: &mut Context<'_, Self>) {
        (kind.step)(&mut *self.0, &*kind.config, input, cx);
    }

    fn on_stop_request(&mut self, kind: &Self::Config, cx: &mut Context<'_, Self>) {
        (kind.stop)(&mut *self.0, &*kind.config, cx);
    }

    fn message_bytes(message: &M::Message) -> Option<u64> {
        M::message_bytes(message)
    }

    fn waiting_tasks(&self) -> Vec<WaitingTask> {
        self.0.tasks()
    }
}

trait AnyKind: Any + Debug {
    fn tasks(&self) -> Vec<WaitingTask>;
}

impl<K: Machine> AnyKind for K {
    fn tasks(&self) -> Vec<WaitingTask> {
        self.waiting_tasks()
    }
}

fn boot<K: Machine, M: Machine, C: Conversion<K, M>>(
    config: &dyn Any,
    erased: &DiskImage<Erased>,
    cx: &mut Context<'_, Mixed<M>>,
) -> Mixed<M> {
    let Some(config) = config.downcast_ref() else { wrong_type(type_name::<K>()) };
    let mut image = DiskImage::default();
    for (place, content) in erased.iter() {
        image.set(place, typed(content.clone()));
    }
    let me = cx.me();
    let host = &mut KindHost::<M, C> { outer: cx.host(), conversion: PhantomData };
    Mixed(Box::new(K::boot(config, &image, &mut Context::new(me, host))), PhantomData)
}

fn step<K: Machine, M: Machine, C: Conversion<K, M>>(
    machine: &mut dyn Any,
    config: &dyn Any,
    input: Input<Mixed<M>>,
    cx: &mut Context<'_, Mixed<M>>,
) {
    let (Some(machine), Some(config)) = (machine.downcast_mut::<K>(), config.downcast_ref()) else {
        wrong_type(type_name::<K>())
    };
    let input = match input {
        Input::Message { from, message } => {
            let Some(message) = C::received(message) else { return };
            Input::Message { from, message }
        }
        Input::Timer(timer) => Input::Timer(timer.value.into_typed()),
        Input::Disk { ticket, outcome } => {
            Input::Disk { ticket: ticket.into_typed(), outcome: outcome.map(typed) }
        }
        Input::Call { id, call } => Input::Call { id, call: C::call(call) },
        Input::Notice { from, notice } => Input::Notice { from, notice: notice.into_typed() },
        Input::Exited { part, life } => Input::Exited { part, life },
    };
    let me = cx.me();
    let host = &mut KindHost::<M, C> { outer: cx.host(), conversion: PhantomData };
    machine.step(config, input, &mut Context::new(me, host));
}

fn stop<K: Machine, M: Machine, C: Conversion<K, M>>(
    machine: &mut dyn Any,
    config: &dyn Any,
    cx: &mut Context<'_, Mixed<M>>,
) {
    let (Some(machine), Some(config)) = (machine.downcast_mut::<K>(), config.downcast_ref()) else {
        wrong_type(type_name::<K>())
    };
    let me = cx.me();
    let host = &mut KindHost::<M, C> { outer: cx.host(), conversion: PhantomData };
    machine.on_stop_request(config, &mut Context::new(me, host));
}

fn typed<R: MachineData>(content: SlotContent<Erased>) -> SlotContent<R> {
    content.convert(|home, record| Some((home, record.into_typed())))
}

/// Converts the values that leave a node between the types of its machine `K` and those of the cluster, which are those of `M`.
trait Conversion<K: Machine, M: Machine>: 'static {
    fn sent(message: K::Message) -> M::Message;
    /// Returns `None` for a message that is not meant for this kind.
    fn received(message: M::Message) -> Option<K::Message>;
    fn call(call: M::Call) -> K::Call;
    fn reply(reply: K::Reply) -> M::Reply;
}

/// The cluster's messages contain those of the kind.
struct Contained;

impl<K: Machine, M: Machine<Message: Contains<K::Message>>> Conversion<K, M> for Contained {
    fn sent(message: K::Message) -> M::Message {
        Contains::lower(message)
    }

    fn received(message: M::Message) -> Option<K::Message> {
        message.into_lower().ok()
    }

    fn call(call: M::Call) -> K::Call {
        same_type(&call)
    }

    fn reply(reply: K::Reply) -> M::Reply {
        same_type(&reply)
    }
}

fn same_type<T: MachineData>(value: &dyn Any) -> T {
    value.downcast_ref().cloned().unwrap_or_else(|| {
        let name = type_name::<T>();
        panic!("expected `{name}`: all kinds that serve clients need the same `Call` and `Reply`")
    })
}

struct Erasure;

impl<K: Machine> Conversion<K, Untyped> for Erasure {
    fn sent(message: K::Message) -> Erased {
        Erased::new(message)
    }

    fn received(message: Erased) -> Option<K::Message> {
        Some(message.into_typed())
    }

    fn call(call: Erased) -> K::Call {
        call.into_typed()
    }

    fn reply(reply: K::Reply) -> Erased {
        Erased::new(reply)
    }
}

struct KindHost<'h, M: Machine, C> {
    outer: &'h mut dyn Host<Mixed<M>>,
    conversion: PhantomData<C>,
}

impl<K: Machine, M: Machine, C: Conversion<K, M>> Host<K> for KindHost<'_, M, C> {
    crate::machine::forward_all_but_emit!(outer);

    fn emit_send(&mut self, to: ProcessId, message: K::Message) {
        self.outer.emit_send(to, C::sent(message));
    }

    fn emit_arm(&mut self, timer: K::Timer, window: Window) {
        self.outer.emit_arm(ErasedTimer::new(timer), window);
    }

    fn emit_write(&mut self, volume: Volume, slot: DiskSlot, record: K::Record) {
        self.outer.emit_write(volume, slot, Erased::new(record));
    }

    fn emit_sync(&mut self, volume: Volume, ticket: K::Ticket) {
        self.outer.emit_sync(volume, Erased::new(ticket));
    }

    fn emit(&mut self, effect: Effect<K>) {
        use Effect::*;
        self.outer.emit(match effect {
            Send { to, message } => Send { to, message: C::sent(message) },
            Arm { timer, window } => Arm { timer: ErasedTimer::new(timer), window },
            Cancel(timer) => Cancel(ErasedTimer::new(timer)),
            Read { at, ticket } => Read { at, ticket: Erased::new(ticket) },
            Write { at, records } => Write { at, records: records.map(Erased::new) },
            Erase { volume, slots } => Erase { volume, slots },
            Sync { volume, ticket } => Sync { volume, ticket: Erased::new(ticket) },
            Reply { call, reply } => Reply { call, reply: C::reply(reply) },
            Notify { to, notice } => Notify { to, notice: Erased::new(notice) },
            Spawn(part) => Spawn(part),
            Kill(part) => Kill(part),
            Watchdog(after) => Watchdog(after),
            Fact(fact) => Fact(Erased::new(fact)),
            Probe(name) => Probe(name),
            Halt(reason) => Halt(reason),
        });
    }
}
