//! The column of tokio programs in the table of sick clusters.

#[path = "../../../../tests/service_table/rows.rs"]
mod rows;

use super::*;
use interregnum_sim::registry::{Registry, load_scenario, register};
use rows::{LIMIT_MS, SEED, Sickness, Symptom, assert_column};

/// Stands for a client library. Its calls are true for reads.
async fn client(node: Node<(), bool, ()>, sickness: Sickness) {
    let started = tokio::time::Instant::now();
    let sick_time =
        Duration::from_millis(sickness.from_ms)..Duration::from_millis(sickness.until_ms);
    loop {
        let (is_read, caller) = node.next_call().await;
        let is_hit = match sickness.symptom {
            Symptom::OnlyReads => !is_read,
            Symptom::StuckClient => node.id() == NodeId(1),
            Symptom::Silence | Symptom::Exits => true,
        };
        if !is_hit || !sick_time.contains(&started.elapsed()) {
            caller.reply(());
        }
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn tokio_programs_get_the_right_verdicts() {
    // A tokio program cannot exit without failing its run.
    assert_column(2, 6, &[Symptom::Exits], |row| {
        let sickness = row.sickness;
        let simulation = Tokio::of_kind("client", 2, move |node| client(node, sickness))
            .tokio_kind("server", 4, async |_: Node<Seen>| {})
            .named("servers")
            .needs("server", 2)
            .local_clients(|turn| turn.number.is_multiple_of(2))
            .reads(|is_read| *is_read)
            .client_times(Span::millis(20), Span::millis(50))
            .recovers_fully(Span::millis(LIMIT_MS));
        let mut fields = row.fields.clone();
        fields["system"] = "servers".into();
        let registry = Registry::new().with(register(simulation));
        let loaded = load_scenario(fields.to_string().as_bytes(), &registry).unwrap();
        loaded.prepared.run(SEED).violation.map(|violation| violation.what)
    });
}
