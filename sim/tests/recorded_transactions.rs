//! Histories of transactions that were recorded elsewhere, with known verdicts.
//!
//! They are in the folder `elle` beside the one that `INTERREGNUM_HISTORIES` names. Each row of its `verdicts.tsv` has
//! a file, a model, the verdict, and an anomaly that must be among those found.

use interregnum_sim::check::transactions::{IsolationModel, Step, TransactionHistory};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

fn read_history(path: &Path) -> TransactionHistory {
    let mut history = TransactionHistory::default();
    let mut open = BTreeMap::new();
    for line in fs::read_to_string(path).unwrap().lines() {
        let event: Value = serde_json::from_str(line).unwrap();
        let process = event["process"].as_u64().unwrap();
        let mut steps = Vec::new();
        let mut reads = Vec::new();
        for step in event["value"].as_array().into_iter().flatten() {
            let key = step[1].as_u64().unwrap();
            if step[0] == "append" {
                steps.push(Step::Append { key, element: step[2].as_u64().unwrap() });
            } else {
                steps.push(Step::Read { key });
                let list: Option<_> = serde_json::from_value(step[2].clone()).unwrap();
                reads.push(list.unwrap_or_default());
            }
        }
        match event["type"].as_str().unwrap() {
            "invoke" => _ = open.insert(process, history.begin(process, steps)),
            "ok" => history.commit(open[&process], reads),
            "fail" => history.abort(open[&process]),
            _ => {}
        }
    }
    history
}

#[test]
#[ignore = "needs INTERREGNUM_HISTORIES (.ci/nightly slow-tests)"]
fn those_recorded_elsewhere_get_their_verdicts() {
    let named = PathBuf::from(std::env::var_os("INTERREGNUM_HISTORIES").unwrap());
    let folder = named.with_file_name("elle");
    let table = fs::read_to_string(folder.join("verdicts.tsv")).unwrap();
    let rows = Vec::from_iter(table.lines().skip(1));
    let mut wrong = Vec::new();
    for row in &rows {
        let columns = Vec::from_iter(row.split('\t'));
        let [file, model, verdict, anomaly, ..] = columns[..] else { panic!("{row}") };
        // On these histories, Adya's repeatable read forbids the same as serializability.
        let model =
            IsolationModel::named(&model.replace("repeatable-read", "serializable")).unwrap();
        let anomalies = read_history(&folder.join(file)).anomalies(model);
        let found = Vec::from_iter(anomalies.iter().map(|it| it.name()));
        let is_right = match verdict {
            "valid" => found.is_empty(),
            _ => found.iter().any(|name| name == anomaly),
        };
        if !is_right {
            wrong.push(format!("{row}: found {found:?}"));
        }
    }
    assert!(!rows.is_empty() && wrong.is_empty(), "{}", wrong.join("\n"));
    println!("all {} verdicts agree", rows.len());
}
