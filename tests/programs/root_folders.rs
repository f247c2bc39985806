//! Nodes with a root folder, which these tests make from the shell and the tools of this computer.

use super::*;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::Command;

const TOOLS: [&str; 12] =
    ["cat", "chown", "grep", "id", "ls", "mkdir", "mv", "rm", "setpriv", "sh", "sleep", "sync"];

fn copy_into(root: &Path, real: &str) {
    let path = root.join(&real[1..]);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::copy(real, path).unwrap();
}

fn make_root(root: &Path) {
    let tools = TOOLS.map(|tool| format!("/bin/{tool}"));
    let listed = Command::new("ldd").args(&tools).output().unwrap().stdout;
    let listed = String::from_utf8(listed).unwrap();
    let files = listed.split_whitespace().filter(|word| word.starts_with('/'));
    for file in std::collections::BTreeSet::from_iter(files) {
        copy_into(root, file.trim_end_matches(':'));
    }
    for (path, text) in [
        ("etc/passwd", "root:x:0:0::/root:/bin/sh\ndb:x:70:71::/srv/db:/bin/sh\n"),
        ("etc/db.conf", "first\n"),
        ("srv/index", ""),
        ("usr/share/db/old", "old\n"),
        ("usr/share/db/moved", "moved\n"),
    ] {
        fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
        fs::write(root.join(path), text).unwrap();
    }
    symlink("/etc/db.conf", root.join("absolute")).unwrap();
    symlink("../../../../../../etc", root.join("upwards")).unwrap();
}

impl Folder {
    /// The script must succeed in each of the two lives, between which the power fails.
    fn with_root(script: &str, fields: Value) -> Self {
        let folder = Self::new();
        make_root(&folder.join("root"));
        let script = format!("set -ex; {script}\necho ready; exec sleep 1000");
        let server = json!({
            "name": "db", "root": "root", "command": ["sh", "-c", script],
            "ready_when_prints": "^ready", "never_prints": ["^wrong"],
        });
        folder.write("p.json", json!({ "version": 1, "servers": [with(server, fields)] }));
        let faults = json!([{ "at": "1s", "for": "1s", "power_loss": { "target": "db" } }]);
        let nodes = json!({ "nodes": 1 });
        let scenario = json!({ "version": 1, "title": "t", "system": "programs", "cluster": nodes, "faults": faults });
        folder.write("s.json", scenario);
        folder
    }

    fn fingerprints(&self) -> Vec<Value> {
        let printed = self.run_to("run s.json --programs p.json --seeds 0..5 --format json", 0);
        let results: Value = serde_json::from_str(&printed.stdout).unwrap();
        results["runs"].as_array().unwrap().iter().map(|run| run["fingerprint"].clone()).collect()
    }
}

#[test]
fn changes_stay_on_the_simulated_disk_and_no_link_leads_out() {
    let script = r#"
        test ! -e /usr/bin/env -a ! -e /upwards/os-release -a -e /upwards/db.conf
        if [ ! -e /new ]; then
            test "$(cat /absolute)" = first
            exec 3</absolute; echo second >>/absolute; grep -q second <&3; echo CET >/etc/timezone
            rm /usr/share/db/old; mv /usr/share/db/moved /usr; mkdir /new; sync
            echo unsynced >>/etc/passwd
        fi
        test "$(cat /etc/db.conf)" = "$(printf 'first\nsecond')" -a "$(cat /usr/moved)" = moved
        test -z "$(ls /usr/share/db)"; grep -q ^db: /etc/passwd"#;
    let folder = Folder::with_root(script, json!({}));
    folder.fingerprints();
    let real = |path| fs::read_to_string(folder.join("root").join(path)).unwrap();
    assert_eq!([real("etc/db.conf"), real("usr/share/db/old")], ["first\n", "old\n"]);
}

#[test]
fn the_result_names_a_changed_file_with_hard_links_and_the_runs_stay_those_of_a_copy() {
    let folder = Folder::with_root("echo second >>/etc/db.conf", json!({}));
    let run = || folder.run_to("run s.json --programs p.json", 0).stdout;
    assert!(!run().contains("hard links"));
    let fingerprints = folder.fingerprints();
    fs::hard_link(folder.join("root/etc/db.conf"), folder.join("root/link")).unwrap();
    assert_has(&run(), "may have changed `/etc/db.conf`, which has other hard links");
    assert_eq!(folder.fingerprints(), fingerprints);
}

#[test]
fn a_preparation_can_replace_a_folder_of_the_root() {
    let prepare = "rm -r /usr/share/db /srv; mkdir /srv; mkdir /usr/share/db; echo new >/usr/share/db/new; echo second >>/absolute";
    let script =
        r#"test "$(ls /usr/share/db)" = new -a -z "$(ls /srv)"; grep -q second /etc/db.conf"#;
    Folder::with_root(script, json!({ "prepare": ["sh", "-ec", prepare] })).fingerprints();
}

#[test]
fn an_upgrade_sees_the_folders_of_its_own_root_and_keeps_the_changes() {
    let script = r#"
        if [ -e /is-new ]; then
            test "$(cat /usr/share/db/db.conf)" = "$(printf 'first\nsecond')"; echo wrong, as intended
        else
            ls /usr/share/db; echo second >>/absolute; sync
        fi"#;
    let folder = Folder::with_root(
        script,
        json!({ "upgrade": { "root": "new" }, "prepare": ["ls", "-R", "/usr"] }),
    );
    let new = folder.join("new");
    make_root(&new);
    folder.write("new/is-new", "");
    fs::remove_dir_all(new.join("usr/share/db")).unwrap();
    symlink("/etc", new.join("usr/share/db")).unwrap();
    assert_has(
        &folder.run_to("run s.json --programs p.json", 1).stdout,
        "it is `wrong, as intended`",
    );
}

#[test]
fn a_start_script_begins_as_root_and_becomes_another_user() {
    let script = r#"
        test "$(id -u):$HOME:$PWD" = 0:/root:/srv/db -a -e db.conf; chown -R db /usr/share/db
        setpriv --reuid db --regid 71 --clear-groups sh -ec 'test $(id -u):$(id -g) = 70:71; ! setpriv --reuid 0 id'"#;
    let fields = json!({ "working_folder": "/srv/db", "files": { "db.conf": "" } });
    let folder = Folder::with_root(script, fields);
    folder.fingerprints();
    assert_has(&folder.run_to("run s.json --programs p.json", 0).stdout, "has changed its user");
    let script = "test $(id -un):$HOME = db:/srv/db; if chown root /absolute; then exit 1; fi";
    Folder::with_root(script, json!({ "user": "db" })).fingerprints();
    let printed =
        Folder::with_root("", json!({ "user": "bd" })).run_to("run s.json --programs p.json", 70);
    assert_has(&(printed.stdout + &printed.stderr), "has `bd` in its `user`");
}

#[test]
fn a_binary_gets_the_loader_of_its_root() {
    let folder = Folder::with_root("test \"$(/name)\" = /name", json!({}));
    let source =
        "int puts(const char *);\nint main(int n, char **words) { return puts(words[0]) < 0; }";
    folder.compile(source, &["-o", "root/name", "-Wl,--dynamic-linker=/only-here.so"]);
    symlink("/lib64/ld-linux-x86-64.so.2", folder.join("root/only-here.so")).unwrap();
    folder.fingerprints();
}

#[test]
fn a_copy_of_the_root_with_other_times_gives_the_same_runs() {
    let script = "ls -lRi /etc /usr; cat /proc/self/maps";
    let [one, other] = [(); 2].map(|()| Folder::with_root(script, json!({})));
    let file = fs::File::open(other.path().join("root/etc/db.conf")).unwrap();
    file.set_modified(std::time::UNIX_EPOCH).unwrap();
    assert_eq!(one.fingerprints(), other.fingerprints());
}

#[test]
fn a_replay_names_the_files_that_have_changed() {
    let folder =
        Folder::with_root("cat /absolute; test -e /missing || :; ls /srv; echo wrong", json!({}));
    folder.run_to("run s.json --programs p.json --out earlier --reduction 0%", 1);
    folder.write("root/etc/passwd", "root:x:0:0::/:/bin/sh\n");
    let printed =
        folder.run_to("run s.json --programs p.json --out report --reduction 0%", 1).stdout;
    let replay = printed.lines().last().unwrap().strip_prefix("interregnum ").unwrap();
    folder.write("root/usr/share/db/old", "unused");
    assert!(!folder.run_to(replay, 1).stderr.contains("differ"));
    folder.write("root/etc/passwd", "root:x:0:0:Root:/:/bin/sh\n");
    let warning = folder.run_to(replay, 1).stderr;
    assert_has(&warning, "this is the same run, but");
    assert_has(&warning, "/etc/passwd");
    folder.write("root/etc/passwd", "root:x:0:0::/:/bin/sh\n");
    folder.write("root/etc/db.conf", "other\n");
    folder.write("root/missing", "");
    folder.write("root/srv/added", "");
    let error = folder.run_to(replay, 2).stderr;
    assert_has(&error, "/srv/added");
    assert_has(&error, "/etc/db.conf");
    assert_has(&error, "/missing");
    assert!(!error.contains("/usr/share/db/old") && !error.contains("passwd"), "{error}");
}

#[test]
fn programs_see_the_fixed_processor_unless_they_ask_for_the_real_one() {
    let source = "#include <cpuid.h>\n#include <stdio.h>\nint main(void) { unsigned a, b, c, d; __cpuid(1, a, b, c, d); \
        printf(\"(model %#x)\\n\", a); }";
    let flags = fs::read_to_string("/proc/cpuinfo").unwrap();
    let can_be_fixed =
        [" cpuid_fault ", " avx2 ", " xsavec "].iter().all(|flag| flags.contains(flag));
    for is_real in [false, true] {
        let folder = Folder::with_root("/model", json!({ "real_processor": is_real }));
        folder.compile(source, &["-o", "root/model"]);
        folder.run_to("replay s.json --programs p.json --seed 1 --out o", 0);
        let read = |name| fs::read_to_string(folder.join("o/nodes-0x1").join(name)).unwrap();
        let inputs: Value = serde_json::from_str(&read("inputs.json")).unwrap();
        let seen = inputs["nodes"]["db-0"]["processor"].as_str().unwrap();
        assert_eq!(seen.starts_with("Simulated x86-64-v3"), can_be_fixed && !is_real, "{seen}");
        assert_has(&read("db-0/log.txt"), &seen[seen.rfind('(').unwrap()..]);
    }
}

#[test]
fn groups_the_set_uid_bit_and_var_run_are_those_of_the_image() {
    let script = r#"test "$(id -G) $(/root-id -u) $PWD" = "71 50 0 /" -a -d /var/run/db"#;
    let folder = Folder::with_root(script, json!({ "user": "db", "working_folder": "" }));
    let root = folder.join("root");
    folder.write("root/etc/group", "keys:x:50:other,db\nstrangers:x:51:dbs\n");
    fs::create_dir_all(root.join("var/run/db")).unwrap();
    fs::copy("/bin/id", root.join("root-id")).unwrap();
    fs::set_permissions(root.join("root-id"), fs::Permissions::from_mode(0o4755)).unwrap();
    folder.run_to("run s.json --programs p.json", 0);
}

#[test]
fn a_campaign_begins_anew_if_its_root_folder_has_changed() {
    let folder = Folder::with_root("cat /etc/db.conf", json!({}));
    let fuzz = "fuzz s.json --programs p.json --seeds 1 --resume --reduction 0%";
    folder.run_to(fuzz, 0);
    assert_has(&folder.run_to(fuzz, 0).stderr, "resuming the campaign");
    folder.write("root/etc/db.conf", "wrong\n");
    assert_has(&folder.run_to(fuzz, 1).stderr, "root/etc/db.conf has changed");
}
