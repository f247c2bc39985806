//! A system whose first node keeps a set, a map and a lock. The other nodes pass requests on to it.

use interregnum_sim::prelude::*;
use interregnum_workloads::{
    ALL_PROPERTIES, Callers, Clients, Load, Reply, Request, SERVED, Text, checks,
};
use std::collections::BTreeMap;

const NODE_COUNT: u8 = 4;
const STORE: ProcessId = ProcessId::main(NodeId(0));
const RECOVERY: Span = Span::secs(10);
/// The time after which the store forgets or falls silent, in the variants that do so.
const TURNING_POINT: Span = Span::secs(3);

/// The behaviour of the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Variant {
    Sound,
    /// Reads show an element only after 3 s. This is sound, too.
    Lagging,
    /// Lags, and answers no read after 7 s.
    FallsSilent,
    Forgets,
    ForgetsAndRefusesAdds,
    /// Like a deposed leader, it serves only reads for a long time. Then an empty successor takes over.
    ForgetsLate,
    /// Refuses to add until the faults are over.
    StartsLate,
    Invents,
    AddsWhileRefusing,
    RefusesAll,
    ReleasesForOthers,
    HalvesLeases,
    RepeatsTokens,
    /// Reads through the node 2 lack the first element.
    LosesForOneNode,
    /// Reads through the node 2 are empty until just before the end of the recovery. This is sound.
    CatchesUpLate,
    /// From 7 s on, every third read lacks the first element.
    Relapses,
    /// Reads lack the first element twice for a short time after the faults, and again from 14 s on.
    RelapsesRarely,
    /// Leaves the outcome of every tenth `add` unknown, and returns these elements only in the first 3 s.
    ReadsDirty,
    RefusesMost,
    /// Refuses all requests but the first eight, until 7 s.
    StopsEarly,
    /// The same, but it answers all reads.
    StopsUpdatesEarly,
    RefusesOneClient,
    RefusesOneKey,
    RefusesReleases,
    LocksForOneClient,
    /// Answers the reads of one client, but never lets it write or hold the lock.
    RefusesUpdatesOfOneClient,
    /// Reads through the node 2 lack the first element, and from 7 s on they are refused, as by a deposed leader. This is sound.
    StepsDown,
    /// Acknowledges no element between 3 s and 13 s, and keeps none of the later ones.
    LosesLateElements,
    /// Forgets one key at the end of the faults.
    LosesOneKey,
    /// From the end of the faults until its next write, one key is missing for the reads through the node 2.
    LosesOneKeyForOneNode,
    /// Answers each read only after the next request of its client. This is sound.
    ReadsSlowly,
    ReadsSlowlyAndWrongly,
}

#[derive(Clone, Debug, StableHash)]
pub(crate) enum Message {
    Request { id: CallId, request: Request, life: Life },
    Reply(CallId, Reply),
    Started(Life),
}

#[derive(Debug)]
struct Holder {
    client: Client,
    process: ProcessId,
    life: Life,
    deadline: Deadline,
}

#[derive(Debug, Default)]
pub(crate) struct Node {
    /// Requests may be duplicated, and may overtake each other.
    latest: BTreeMap<Client, CallId>,
    elements: Vec<(u64, LocalTime)>,
    values: BTreeMap<u64, u64>,
    slow_replies: BTreeMap<Client, (ProcessId, Message)>,
    started_at: Option<LocalTime>,
    request_count: u64,
    holder: Option<Holder>,
    token: u64,
    has_lost_key: bool,
    hidden_key: Option<u64>,
    has_turned: bool,
    /// True from 7 s on.
    is_past_faults: bool,
}

fn error(code: u64) -> Reply {
    Reply::Error { code, text: Text::default() }
}

impl Node {
    fn age(&self, now: LocalTime) -> Span {
        now.since(self.started_at.unwrap())
    }

    fn refuses(&self, variant: Variant, client: Client, request: Request) -> bool {
        match variant {
            Variant::StopsEarly => self.request_count > 8 && !self.is_past_faults,
            Variant::StopsUpdatesEarly => {
                matches!(request, Request::Add(_))
                    && self.refuses(Variant::StopsEarly, client, request)
            }
            Variant::RefusesAll => true,
            Variant::RefusesMost => self.has_turned && !self.request_count.is_multiple_of(13),
            Variant::RefusesOneClient => client == Client(1),
            Variant::RefusesOneKey => request == Request::Read { key: 3 },
            Variant::RefusesReleases => request == Request::Release,
            Variant::RefusesUpdatesOfOneClient => {
                client == Client(1) && !["read", "acquire", "release"].contains(&request.name())
            }
            _ => false,
        }
    }

    fn compare_and_set(&mut self, key: u64, from: u64, to: u64) -> Reply {
        let Some(value) = self.values.get_mut(&key) else { return error(20) };
        if *value != from {
            return error(22);
        }
        *value = to;
        Reply::CasOk
    }

    fn add(&mut self, variant: Variant, element: u64, now: LocalTime) -> Reply {
        if variant == Variant::ForgetsAndRefusesAdds && self.has_turned {
            return Reply::refusal("the disk is full");
        }
        if variant == Variant::LosesLateElements && self.has_turned {
            let is_late = self.age(now) > Span::secs(13);
            return if is_late { Reply::AddOk } else { Reply::refusal("no leader") };
        }
        if variant == Variant::StartsLate && !self.is_past_faults {
            return Reply::refusal("no leader");
        }
        if variant == Variant::ForgetsLate && self.has_turned {
            if now.since(self.elements[0].1) < Span::secs(12) {
                return Reply::refusal("no leader");
            }
            self.elements.clear();
            self.has_turned = false;
        }
        self.elements.push((element, now));
        if variant == Variant::AddsWhileRefusing && element.is_multiple_of(10) {
            return Reply::refusal("try again");
        }
        if variant == Variant::ReadsDirty && element.is_multiple_of(10) {
            return error(13);
        }
        Reply::AddOk
    }

    fn read(&self, variant: Variant, node: NodeId, now: LocalTime) -> Vec<u64> {
        let mut elements = Vec::new();
        for (index, (element, added_at)) in self.elements.iter().enumerate() {
            let is_hidden = match variant {
                Variant::Lagging | Variant::FallsSilent => now.since(*added_at) <= Span::secs(3),
                Variant::LosesForOneNode | Variant::StepsDown => node == NodeId(2) && index == 0,
                Variant::CatchesUpLate => node == NodeId(2) && self.age(now) < Span::millis(15_500),
                Variant::Relapses => {
                    self.is_past_faults && self.request_count.is_multiple_of(3) && index == 0
                }
                Variant::RelapsesRarely => {
                    let millis = self.age(now).as_nanos() / 1_000_000;
                    index == 0 && matches!(millis, 7_000..7_500 | 8_200..8_700 | 14_000..)
                }
                Variant::ReadsDirty => self.has_turned && element.is_multiple_of(10),
                _ => false,
            };
            if !is_hidden {
                elements.extend([*element, *element]);
            }
        }
        if variant == Variant::Invents {
            elements.push(7);
        }
        elements
    }

    fn acquire(&mut self, variant: Variant, holder: Holder, now: LocalTime) -> Reply {
        if self.holder.as_ref().is_some_and(|holder| !holder.deadline.is_passed(now)) {
            return Reply::Error { code: 11, text: Text::of(b"the lock is taken") };
        }
        self.holder = Some(holder);
        if variant != Variant::RepeatsTokens {
            self.token += 1;
        }
        Reply::AcquireOk { token: Some(self.token) }
    }
}

#[machine]
impl Machine for Node {
    type Config = Toy;
    type Message = Message;
    type Call = Request;
    type Reply = Reply;

    fn boot(toy: &Toy, _: &DiskImage<()>, cx: &mut Context<'_, Self>) -> Self {
        cx.arm((), Window::exactly(TURNING_POINT));
        if toy.is_local {
            let life = cx.life();
            cx.send(STORE, Message::Started(life));
        }
        Self { started_at: Some(cx.now()), ..Self::default() }
    }

    fn step(&mut self, toy: &Toy, input: Input<Self>, cx: &mut Context<'_, Self>) {
        let variant = toy.variant;
        let now = cx.now();
        match input {
            Input::Timer(()) if self.has_turned => self.is_past_faults = true,
            Input::Timer(()) => {
                self.has_turned = true;
                cx.arm((), Window::exactly(Span::secs(4)));
                if matches!(variant, Variant::Forgets | Variant::ForgetsAndRefusesAdds) {
                    self.elements.clear();
                    self.holder = None;
                }
            }
            Input::Call { id, call } => {
                let life = cx.life();
                cx.send(STORE, Message::Request { id, request: call, life });
            }
            Input::Message { message: Message::Reply(id, reply), .. } => cx.reply(id, reply),
            // The lock ends with the session of a client program.
            Input::Message { from, message: Message::Started(life) } => {
                self.holder.take_if(|holder| holder.process == from && holder.life < life);
            }
            Input::Message { from, message: Message::Request { id, request, life } } => {
                let client = Client::of(id);
                let is_silent = variant == Variant::FallsSilent && self.is_past_faults;
                if is_silent || self.latest.get(&client) >= Some(&id) {
                    return;
                }
                self.latest.insert(client, id);
                self.request_count += 1;
                if let Some((to, reply)) = self.slow_replies.remove(&client) {
                    cx.send(to, reply);
                }
                if variant == Variant::LosesOneKey
                    && self.age(now) > Span::secs(6)
                    && !self.has_lost_key
                {
                    self.has_lost_key = self.values.pop_last().is_some();
                }
                if variant == Variant::LosesOneKeyForOneNode
                    && self.age(now) > Span::secs(6)
                    && !self.has_lost_key
                {
                    self.has_lost_key = true;
                    self.hidden_key = self.values.keys().nth(self.values.len() / 2).copied();
                }
                let source = request.server().unwrap_or(from.node);
                let reply = match request.without_server() {
                    Request::ReadElements
                        if variant == Variant::StepsDown
                            && from.node == NodeId(2)
                            && self.is_past_faults =>
                    {
                        Reply::refusal("no leader")
                    }
                    Request::Read { key }
                        if source == NodeId(2) && self.hidden_key == Some(key) =>
                    {
                        Reply::ReadOk(None)
                    }
                    request if self.refuses(variant, client, request) => {
                        Reply::refusal("no leader")
                    }
                    Request::Add(element) => self.add(variant, element, now),
                    Request::ReadElements => match self.read(variant, from.node, now) {
                        elements if elements.is_empty() => Reply::ReadOk(None),
                        elements => Reply::Elements(elements),
                    },
                    Request::Broadcast(message) => match self.add(variant, message, now) {
                        Reply::AddOk => Reply::BroadcastOk,
                        error => error,
                    },
                    Request::ReadMessages => Reply::Messages(self.read(variant, from.node, now)),
                    Request::Generate => {
                        Reply::GenerateOk(Text(self.request_count.to_string().into()))
                    }
                    Request::Read { .. } if variant == Variant::ReadsSlowlyAndWrongly => {
                        Reply::ReadOk(None)
                    }
                    Request::Read { key } => Reply::ReadOk(self.values.get(&key).copied()),
                    Request::Write { key, value } => {
                        self.values.insert(key, value);
                        self.hidden_key.take_if(|hidden_key| *hidden_key == key);
                        Reply::WriteOk
                    }
                    Request::Cas { key, from, to } => self.compare_and_set(key, from, to),
                    Request::Acquire { .. }
                        if variant == Variant::LocksForOneClient && client != Client(0) =>
                    {
                        error(11)
                    }
                    Request::Acquire { .. }
                        if variant == Variant::RefusesUpdatesOfOneClient && client == Client(1) =>
                    {
                        error(11)
                    }
                    Request::Acquire { lease_ms } => {
                        let divisor = if variant == Variant::HalvesLeases { 2 } else { 1 };
                        let deadline = Deadline::after(now, Span::millis(lease_ms / divisor));
                        self.acquire(variant, Holder { client, process: from, life, deadline }, now)
                    }
                    Request::Release => {
                        let is_careless = variant == Variant::ReleasesForOthers;
                        self.holder.take_if(|holder| holder.client == client || is_careless);
                        Reply::ReleaseOk
                    }
                    _ => unreachable!("no test has another workload"),
                };
                let is_slow =
                    matches!(variant, Variant::ReadsSlowly | Variant::ReadsSlowlyAndWrongly);
                if is_slow && matches!(reply, Reply::ReadOk(_)) {
                    self.slow_replies.insert(client, (from, Message::Reply(id, reply)));
                } else {
                    cx.send(from, Message::Reply(id, reply));
                }
            }
            _ => {}
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Toy {
    pub(crate) variant: Variant,
    /// True if the nodes other than the store stand for client programs.
    pub(crate) is_local: bool,
}

impl Toy {
    fn callers(self) -> Callers {
        if self.is_local {
            Callers::Local(NodeId::first(NODE_COUNT).skip(1).collect())
        } else {
            Callers::AnyOf(NODE_COUNT)
        }
    }
}

impl System for Toy {
    type Process = Node;
    type Settings = NoOptions;
    type Load = Load;

    const ID: &'static str = "toy";
    const ABOUT: &'static str = "a set and a lock on one node";

    fn hosting(&self) -> Hosting<'_, Self::Process> {
        Hosting { has_local_calls: self.is_local, ..Hosting::default() }
    }

    fn properties(&self) -> Vec<Property> {
        ALL_PROPERTIES.into()
    }

    fn deploy(&self, _: &Setup<'_, Self>) -> Result<Deployment<Node>, Vec<Mistake>> {
        Ok(Deployment::one_each(NODE_COUNT, |_| *self))
    }

    fn workload(&self, setup: &Setup<'_, Self>) -> Result<Box<dyn Workload<Node>>, Vec<Mistake>> {
        setup.load.check(setup.scenario)?;
        Ok(Box::new(Clients::new(setup.load.clone(), self.callers()).naming_servers()))
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Node>>> {
        checks(setup.load, self.callers(), RECOVERY)
    }

    fn tolerance(&self, _: &Setup<'_, Self>) -> Tolerance {
        Tolerance::of(ChaosKind::GENERAL)
    }

    fn core(&self, _: &Setup<'_, Self>, _: View<'_, Node>) -> SufficientSets {
        SufficientSets::majority(NODE_COUNT)
    }

    fn always_healed(&self, _: &Setup<'_, Self>) -> NodeSet {
        NodeSet::first(1)
    }

    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        setup.load.calm_bound(RECOVERY)
    }

    fn service(&self) -> Option<&'static Property> {
        Some(&SERVED)
    }
}
