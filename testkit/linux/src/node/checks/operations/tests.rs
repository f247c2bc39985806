use super::*;
use interregnum_core::{Life, Span};
use interregnum_sim::cluster::rng::{RandomSource, SeededRng};

/// Returns the first error, or else the verdict on the last line.
fn judge(lines: &str) -> Option<Result<(), String>> {
    let mut ledgers = Ledgers::default();
    let mut verdict = None;
    for text in lines.split(", ") {
        verdict = ledgers.follow(&Line::new(NodeId(0), Life(1), Span::ZERO, text.as_bytes()));
        if let Some(Err(_)) = verdict {
            break;
        }
    }
    verdict
}

#[track_caller]
fn assert_fails(lines: &str, expected: &str) {
    assert_eq!(judge(lines), Some(Err(expected.to_owned())));
}

#[test]
fn each_kind_of_failure_has_its_own_words() {
    assert_fails(
        "@begin 1 a=1, @ack 1, @found",
        "the data lacks an acknowledged operation; after `1`, `a` is `1`, but now `a` does not exist",
    );
    assert_fails(
        "@begin 1 a=1 b=1, @found a=1",
        "the data has only a part of an operation; `a` is `1` as `1` has asked, but `b` does not exist",
    );
    assert_fails("@found a=1", "the data has a value that no operation has set; `a` is `1`");
    assert_fails(
        "@begin 1 a=1, @found a=",
        "the data has a value that no operation has set; `a` is empty",
    );
}

#[test]
fn a_cut_line_lists_no_data_and_each_later_life_must_list_its_own() {
    let mut ledgers = Ledgers::default();
    let line = |life, text: &str| Line::new(NodeId(0), Life(life), Span::ZERO, text.as_bytes());
    assert_eq!(ledgers.follow(&line(1, "@begin 1 a=1")), None);
    assert_eq!(ledgers.follow(&line(1, "@ack 1")), None);
    assert_eq!(ledgers.follow(&line(2, "@found").cut_short()), None);
    assert!(
        ledgers
            .follow(&line(2, "@begin 2 a=2"))
            .unwrap()
            .unwrap_err()
            .contains("could hide a loss")
    );
}

#[test]
fn wrong_lines_fail_and_other_lines_are_ignored() {
    assert_fails("@ack 1", "an operation is acknowledged but has not begun; it is `1`");
    assert_fails("@found a", "a word is no pair; found `a`, expected `KEY=VALUE`");
    assert_fails("@found a=1 a=2", "a line has a key twice; it is `a`");
    assert_fails("@begin", "the line `@begin` lacks the name of its operation");
    assert_fails("@begin a=1", "an operation changes nothing; write `@begin NAME KEY=VALUE`");
    assert_fails("50%@ack 1", "a line has other text before `@ack`; it is `50%@ack 1`");
    assert_eq!(judge("begin a transaction, , @founder"), None);
}

#[test]
fn only_data_after_an_acknowledgement_exercises_the_property() {
    assert_eq!(judge("@begin 1 a=1, @found"), None);
    assert_eq!(judge("@begin 1 a=1, @ack 1, @found a=1"), Some(Ok(())));
}

/// Compares the check with a trial of all subsets of the operations.
#[test]
fn data_is_accepted_if_and_only_if_some_operations_explain_it() {
    const VALUES: [&str; 3] = ["", "1", "2"];
    let mut rng = SeededRng::new(1, RandomSource::Workload);
    let mut accepted_count = 0;
    for _ in 0..3_000 {
        let mut lines = vec!["@begin first z=1, @ack first".to_owned()];
        let mut possible = vec![[""; 3]];
        for name in 0..4 {
            let mut line = format!("@begin {name}");
            let mut applied = possible.clone();
            let keys = 1 + rng.word() % 7;
            for key in (0..3).filter(|key| keys >> key & 1 == 1) {
                let value = *rng.choose(&VALUES).unwrap();
                line += &format!(" {key}={value}");
                for data in &mut applied {
                    data[key] = value;
                }
            }
            lines.push(line);
            if rng.word().is_multiple_of(3) {
                lines.push(format!("@ack {name}"));
                possible.clear();
            }
            possible.extend(applied);
        }
        let data = [(); 3].map(|()| *rng.choose(&VALUES).unwrap());
        let present = (0..3).filter(|key| !data[*key].is_empty());
        let pairs: Vec<_> = present.map(|key| format!("{key}={}", data[key])).collect();
        lines.push(format!("@found z=1 {}", pairs.join(" ")));
        let is_accepted = judge(&lines.join(", ")) == Some(Ok(()));
        assert_eq!(is_accepted, possible.contains(&data), "{lines:?}");
        accepted_count += u32::from(is_accepted);
    }
    assert!((200..2_000).contains(&accepted_count));
}
