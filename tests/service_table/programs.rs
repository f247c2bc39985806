//! The columns of real programs. They are scripts of the shell that need no network.
#![cfg(all(feature = "programs", target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]

use super::rows::{LIMIT_MS, Row, SEED, Sickness, Symptom, assert_column};
use serde_json::{Value, json};
use std::process::Command;

/// Returns the commands that run one line at the beginning of the sickness, and another at its end.
fn timetable(Sickness { from_ms, until_ms, .. }: Sickness, begin: &str, end: &str) -> String {
    let seconds = |ms: u64| format!("{}.{:03}", ms / 1_000, ms % 1_000);
    format!("(sleep {}; {begin}; sleep {}; {end}) &", seconds(from_ms), seconds(until_ms - from_ms))
}

fn server(sickness: Sickness, role: Option<Value>) -> Value {
    let mut script = "echo ready; [ {index} != 0 ] || ".to_owned();
    if sickness.symptom == Symptom::Exits && sickness.until_ms > sickness.from_ms {
        // Each server ends after 2 s, and then six times after half a second.
        script += "[ -e lives ] || echo leads; echo >>lives; n=$(wc -l <lives); [ $n != 1 ] || sleep 1.5; ";
        script += "[ $n -gt 7 ] || ! sleep 0.5 || exit 1; [ {index} != 0 ] || echo leads;";
    } else {
        script += &format!("(echo leads; {})", timetable(sickness, "echo follows", "echo leads"));
        script += ";";
    }
    let mut server = json!({
        "name": "db", "count": 4, "needs": 2, "restarted": true, "ready_when_prints": "ready",
        "command": ["sh", "-c", script + " exec sleep 1000"],
    });
    if let Some(role) = role {
        server["roles"] = json!({ "leader": role });
    }
    server
}

fn client(sickness: Sickness) -> Value {
    let is_hit = match sickness.symptom {
        Symptom::OnlyReads => r#"[ "$kind" = add_ok ]"#,
        Symptom::StuckClient => "[ {index} = 1 ]",
        Symptom::Silence | Symptom::Exits => "true",
    };
    json!({ "count": 2, "command": ["sh", "{here}/client.sh", "{index}", timetable(sickness, ": >sick", "rm sick"), is_hit] })
}

/// It makes ids, or keeps a set in its memory.
const CLIENT: &str = r#"eval "$2"
while read -r line; do
    src=${line#*'"src":"'}
    id=${line#*'"msg_id":'}
    id=${id%%[,\}]*}
    element=${line#*'"element":'}
    case $line in
    *'"init"'*) kind=init_ok fields= ;;
    *'"read"'*) kind=read_ok fields='"value":['${elements%,}'],' ;;
    *'"add"'*) kind=add_ok fields= ;;
    *) kind=generate_ok fields='"id":"'$1-$id'",' ;;
    esac
    if [ -e sick ] && eval "$3"; then kind=error fields='"code":11,'; fi
    [ $kind != add_ok ] || elements=$elements${element%%[,\}]*},
    echo '{"src":"","dest":"'"${src%%\"*}"'","body":{"type":"'$kind'",'$fields'"in_reply_to":'$id'}}'
done
"#;

fn stalls(mut file: Value, row: &Row) -> Option<String> {
    let folder = tempfile::tempdir().unwrap();
    let mut fields = row.fields.clone();
    fields["system"] = json!("programs");
    if row.sickness.symptom == Symptom::OnlyReads {
        // Two clients would have two sets.
        file["workload"] = json!("set");
        file["client"]["count"] = json!(1);
        fields["cluster"]["nodes"] = json!(5);
        fields["calm"]["healed"] = json!([0, 1, 2, 3, 4]);
    }
    file["version"] = json!(1);
    file["recovers_fully"] = json!(format!("{LIMIT_MS}ms"));
    for (name, text) in [
        ("p.json", file.to_string()),
        ("s.json", fields.to_string()),
        ("client.sh", CLIENT.to_owned()),
    ] {
        std::fs::write(folder.path().join(name), text).unwrap();
    }
    let arguments =
        format!("run s.json --programs p.json --seed {SEED} --reduction 0% --format json");
    let mut command = Command::new("timeout");
    command.args(["120", env!("CARGO_BIN_EXE_interregnum")]).args(arguments.split(' '));
    let output = command.current_dir(&folder).output().unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    let results: Value = serde_json::from_slice(&output.stdout).expect(&error);
    let run = &results["runs"][0];
    assert!(
        run["observed"] == "held" || run["observed"] == "stalled",
        "{}: {}",
        row.name,
        run["violation"]
    );
    run["violation"]["what"].as_str().map(str::to_owned)
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn programs_with_a_client_get_the_right_verdicts() {
    assert_column(0, 6, &[], |row| {
        let file = json!({ "servers": [server(row.sickness, None)], "client": client(row.sickness), "workload": "unique-ids" });
        stalls(file, row)
    });
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn programs_with_a_required_role_get_the_right_verdicts() {
    let role = json!({ "begins": "^leads", "ends": "^follows", "required_within": "60s" });
    assert_column(0, 4, &[Symptom::OnlyReads, Symptom::StuckClient], |row| {
        stalls(json!({ "servers": [server(row.sickness, Some(role.clone()))] }), row)
    });
}
