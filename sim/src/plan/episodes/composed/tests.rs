use super::*;
use crate::cluster::rng::RandomSource;
use crate::plan::episodes::tests::cluster;
use crate::plan::survey::{ProgramEvent, Survey};
use crate::scenario::{ChaosKind, SeamTarget, Target};
use crate::system::profile::Profile;

const LENGTH: Span = Span::secs(20);
const SEEDS: u64 = 300;

/// `db` prints one line 500 times as often as another. `worker` prints nothing.
fn survey() -> Survey {
    let line = |text: &str, millis| Moment {
        event: ProgramEvent::Line(text.to_owned()),
        nodes: NodeSet::first(1),
        is_on_each_node: true,
        mean_gap: Span::millis(millis),
        needs_restart: false,
    };
    let sync = Moment { event: ProgramEvent::File { seam: "sync", pattern: None }, ..line("", 10) };
    Survey {
        moments: vec![line("served", 10), line("compacted", 5_000), sync],
        ..Survey::default()
    }
}

fn application<'s>(survey: &'s Survey, kinds: &[ChaosKind], length: Span) -> ClusterInfo<'s> {
    let db = NodeKind::new("db", NodeSet::first(1));
    let worker = NodeKind::new("worker", NodeSet::first(3).difference(db.nodes));
    ClusterInfo {
        survey,
        servers: NodeSet::first(3),
        node_kinds: vec![db.nodes, worker.nodes],
        named_kinds: vec![db, worker],
        odds: &Profile::PROGRAMS.plan,
        ..cluster(kinds, Span::millis(9), length)
    }
}

fn runs(cluster: &ClusterInfo<'_>, count: u64) -> Vec<(FaultList, String)> {
    let mut runs = Vec::new();
    for seed in 0..count {
        let mut composer = Composer::new(cluster, SeededRng::new(seed, RandomSource::Composed));
        let (mut faults, description) = composer.fill_run(Spread::of(seed));
        faults.extend(composer.add_further_kinds(&faults));
        runs.push((faults, description));
    }
    runs
}

fn all_faults(cluster: &ClusterInfo<'_>) -> FaultList {
    runs(cluster, SEEDS).into_iter().flat_map(|(faults, _)| faults).collect()
}

#[test]
fn a_rare_line_gets_about_as_many_faults_as_a_frequent_one() {
    let survey = survey();
    let faults = all_faults(&application(&survey, &[ChaosKind::Crash], LENGTH));
    let count = |seam| {
        faults.iter().filter(|it| it.when.as_ref().is_some_and(|when| when.seam == seam)).count()
    };
    let frequent = count("print:served");
    assert!(frequent > 100);
    assert!((frequent / 2..frequent * 2).contains(&count("print:compacted")));
}

#[test]
fn in_some_runs_no_fault_hits_another_node_than_one() {
    let survey = survey();
    let mut runs = runs(&application(&survey, ChaosKind::GENERAL, LENGTH), SEEDS);
    runs.retain(|(_, description)| description.ends_with("only on db-0"));
    assert!(runs.len() > 30);
    for (faults, _) in &runs {
        let partitions = faults.iter().filter(|fault| fault.is(ChaosKind::Partition));
        for id in partitions.filter_map(|fault| fault.dice) {
            assert!(!faults.iter().any(|it| it.targets().contains(&&Target::Fault(id))));
        }
    }
    let mut has_long_outage = false;
    for fault in runs.into_iter().flat_map(|(faults, _)| faults) {
        if fault.chaos_kind().is_some_and(ChaosKind::stops_processes) {
            let plain = fault.without_file_target();
            let target = plain.targets()[0];
            assert!(matches!(target, Target::Node { node: 0, .. } | Target::Fault(_)), "{fault}");
            has_long_outage |= fault.lasts.unwrap().0 >= Span::secs(15);
        }
    }
    assert!(has_long_outage);
}

#[test]
fn each_further_kind_occurs_in_most_runs() {
    use ChaosKind::{ClockRate, Crash, DeadDisk, Partition, SignalTerm};
    let survey = survey();
    // A dead disk is left out if only the workers suffer, because they have no files.
    for (kinds, percent) in
        [(&[Crash, Partition, ClockRate, DeadDisk][..], 70), (ChaosKind::GENERAL, 50)]
    {
        let mut cluster = application(&survey, kinds, LENGTH);
        cluster.requested_kinds = vec![SignalTerm];
        let runs = runs(&cluster, SEEDS);
        for kind in [SignalTerm, ClockRate, DeadDisk] {
            let with_kind = runs.iter().filter(|(faults, _)| faults.iter().any(|it| it.is(kind)));
            let count = with_kind.count() as u64;
            assert!(count > SEEDS * percent / 100, "{kind:?}: {count}");
        }
    }
}

#[test]
fn only_allowed_kinds_are_drawn_and_no_node_gets_a_kind_that_spares_it() {
    let survey = survey();
    let mut cluster = application(&survey, &[ChaosKind::Crash, ChaosKind::Pause], LENGTH);
    cluster.named_kinds[0].spared_from = vec![ChaosKind::Crash];
    for fault in all_faults(&cluster) {
        assert!(fault.is(ChaosKind::Crash) || fault.is(ChaosKind::Pause), "{fault}");
        let plain = fault.without_file_target();
        assert!(plain.is(ChaosKind::Pause) || plain.kind.target() != Some(&0.into()), "{fault}");
    }
}

#[test]
fn faults_are_valid_and_stay_few_in_a_run_of_any_length() {
    let survey = survey();
    for length in [Span::nanos(1), Span::millis(3), LENGTH, Span::secs(86_400)] {
        let cluster = application(&survey, ChaosKind::GENERAL, length);
        for (faults, _) in runs(&cluster, 10) {
            assert!(faults.len() < 2_000);
            for fault in faults {
                assert!(fault.at.0 < length && fault.lasts.unwrap().0 > Span::ZERO, "{fault}");
                let plain = fault.without_file_target();
                let is_at_seam = plain.targets().into_iter().any(|it| SeamTarget::of(it).is_some());
                assert!(!is_at_seam || fault.reached_by().is_some(), "{fault}");
            }
        }
    }
}
