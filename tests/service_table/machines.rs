//! The columns of state machines.

use super::rows::{LIMIT_MS, Row, SEED, Sickness, Symptom, assert_column};
use interregnum_sim::outcome::Observed;
use interregnum_sim::prelude::*;
use interregnum_sim::registry::load_scenario;
use interregnum_testkit::Simulation;

const LIMIT: Span = Span::millis(LIMIT_MS);
const BEAT_MS: u64 = 20;

static SERVED: Property = Property::liveness("S1", "clients are served", "within two seconds");

#[derive(Debug, Default)]
struct Server {
    age_ms: u64,
}

#[machine]
impl Machine for Server {
    type Config = Sickness;
    /// The client, and true for a read.
    type Call = (u32, bool);
    /// True for a read.
    type Reply = bool;

    fn boot(_: &Sickness, _: &DiskImage<()>, cx: &mut Context<'_, Self>) -> Self {
        cx.arm((), Window::exactly(Span::millis(BEAT_MS)));
        Self::default()
    }

    fn step(&mut self, sickness: &Sickness, input: Input<Self>, cx: &mut Context<'_, Self>) {
        let is_sick = (sickness.from_ms..sickness.until_ms).contains(&self.age_ms);
        match input {
            Input::Timer(())
                if is_sick && sickness.symptom == Symptom::Exits && cx.life().0 == 1 =>
            {
                cx.halt("it is sick");
            }
            Input::Timer(()) => {
                self.age_ms += BEAT_MS;
                cx.arm((), Window::exactly(Span::millis(BEAT_MS)));
            }
            Input::Call { id, call: (client, is_read) } if cx.me().node.0 < 2 => {
                let is_spared = match sickness.symptom {
                    Symptom::OnlyReads => is_read,
                    Symptom::StuckClient => client == 0,
                    Symptom::Silence | Symptom::Exits => false,
                };
                if !is_sick || is_spared {
                    cx.reply(id, is_read);
                }
            }
            _ => {}
        }
    }
}

struct Servers(Sickness);

impl System for Servers {
    type Process = Server;
    type Settings = NoOptions;
    type Load = NoOptions;
    const ID: &'static str = "servers";
    const ABOUT: &'static str = "servers with a timetable";

    const CLASSIFIER: Classifier<Self::Process> = Classifier {
        // This is how a system says that reads alone are no service.
        is_answer: |is_read| !is_read,
        ..Classifier::DEFAULT
    };

    fn properties(&self) -> Vec<Property> {
        vec![SERVED]
    }

    fn deploy(&self, _: &Setup<'_, Self>) -> Result<Deployment<Server>, Vec<Mistake>> {
        Ok(Deployment::one_each(4, |_| self.0))
    }

    fn workload(&self, _: &Setup<'_, Self>) -> Result<Box<dyn Workload<Server>>, Vec<Mistake>> {
        let call = |client: Client, clients: &mut ClientContext<'_, Server>| {
            let node = NodeId(u8::try_from(clients.rng().word() % 4).unwrap());
            let is_read = clients.rng().word().is_multiple_of(2);
            clients.call(client, ProcessId::main(node), (client.0, is_read));
        };
        Ok(Box::new(ClosedLoop {
            clients: 2,
            pause: Span::millis(5),
            patience: Span::millis(30),
            call,
        }))
    }

    fn checks(&self, _: &Setup<'_, Self>) -> Vec<Box<dyn Check<Server>>> {
        vec![Box::new(ClientsServed::new(&SERVED, LIMIT))]
    }

    fn tolerance(&self, _: &Setup<'_, Self>) -> Tolerance {
        Tolerance::of(ChaosKind::GENERAL)
    }

    fn core(&self, _: &Setup<'_, Self>, _: View<'_, Server>) -> SufficientSets {
        SufficientSets { among: NodeSet::first(4), at_least: 2, hub: false }
    }

    fn calm_bound(&self, _: &Setup<'_, Self>) -> Span {
        LIMIT
    }

    fn service(&self) -> Option<&'static Property> {
        Some(&SERVED)
    }

    fn recovers_fully(&self, _: &Setup<'_, Self>) -> Option<FullRecovery> {
        Some(FullRecovery::within(LIMIT, &[]))
    }
}

fn stalls(system: impl interregnum_sim::registry::Registrable, row: &Row) -> Option<String> {
    let mut fields = row.fields.clone();
    fields["system"] = "servers".into();
    let registry = Registry::new().with(register(system));
    let outcome =
        load_scenario(fields.to_string().as_bytes(), &registry).unwrap().prepared.run(SEED);
    assert!(
        matches!(outcome.observed, Observed::Held | Observed::Stalled),
        "{:?}",
        outcome.observed
    );
    outcome.violation.map(|violation| violation.what)
}

#[test]
fn a_system_gets_the_right_verdicts() {
    assert_column(0, 4, &[], |row| stalls(Servers(row.sickness), row));
}

#[test]
fn a_simulation_gets_the_right_verdicts() {
    assert_column(0, 4, &[], |row| {
        let sickness = row.sickness;
        let simulation = Simulation::<Server>::of_kind("server", 4, move |_, _| sickness)
            .named("servers")
            .needs("server", 2)
            // One client only reads, so that it goes on while the other one repeats its update.
            .clients(2, |turn| (turn.client, turn.client == 0))
            .reads(|(_, is_read)| *is_read)
            .client_times(Span::millis(5), Span::millis(30))
            .recovers_fully(LIMIT);
        stalls(simulation, row)
    });
}
