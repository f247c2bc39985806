//! Applies random actions of a user to a campaign that has found a true bug. As long as the finding has its folder, no command
//! may pass. `INTERREGNUM_SEQUENCES` sets the number of sequences.
#![cfg(unix)]

use crate::fixtures::{Folder, RARE_BUG, RARE_BUG_SEEDS, json_of, read_files};
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

#[derive(Clone, Copy, Debug)]
enum Action {
    EditScenario { pause_ms: u8 },
    RemoveBugFromScenario,
    RenameScenario,
    RenameFinding,
    RenameCampaignFolder,
    Damage { file: usize, damage: Damage },
    EmptyFinding,
    Fuzz(Options),
    Kill { options: Options, after_ms: u8 },
    Merge { night: Option<u8> },
}

#[derive(Clone, Copy, Debug)]
enum Damage {
    Delete,
    Truncate,
    AddComment,
}

#[derive(Clone, Copy, Debug)]
struct Options {
    resumes: bool,
    is_shard: bool,
    night: Option<u8>,
}

fn actions() -> impl Strategy<Value = Vec<Action>> {
    let night = || prop::option::of(0..2_u8);
    let options = || {
        (any::<bool>(), any::<bool>(), night()).prop_map(|(resumes, is_shard, night)| Options {
            resumes,
            is_shard,
            night,
        })
    };
    let damage = prop::sample::select(&[Damage::Delete, Damage::Truncate, Damage::AddComment][..]);
    let action = prop_oneof![
        1 => (1..200_u8).prop_map(|pause_ms| Action::EditScenario { pause_ms }),
        1 => Just(Action::RemoveBugFromScenario),
        1 => Just(Action::RenameScenario),
        1 => Just(Action::RenameFinding),
        1 => Just(Action::RenameCampaignFolder),
        1 => Just(Action::EmptyFinding),
        5 => (0..100_usize, damage).prop_map(|(file, damage)| Action::Damage { file, damage }),
        3 => options().prop_map(Action::Fuzz),
        2 => (options(), any::<u8>()).prop_map(|(options, after_ms)| Action::Kill { options, after_ms }),
        2 => night().prop_map(|night| Action::Merge { night }),
    ];
    prop::collection::vec(action, 1..8)
}

/// The files of a user. Their names change with each renaming.
struct User {
    folder: Folder,
    scenario: String,
    out: String,
}

impl User {
    /// Returns a command line whose own seeds do not show the bug.
    fn fuzz(&self, Options { resumes, is_shard, night }: Options, out: &str) -> String {
        let shard = u8::from(out != self.out);
        let mut line = format!("fuzz {} --seeds 2 -j1 --reduction 0% --out {out}", self.scenario);
        line.extend(resumes.then_some(" --resume"));
        line.extend(is_shard.then(|| format!(" --shard {shard}/2")));
        line.extend(night.map(|night| format!(" --campaign night-{night}")));
        line
    }

    fn finding(&self) -> PathBuf {
        let entries = fs::read_dir(self.folder.join(&self.out).join("findings")).unwrap();
        entries.map(|entry| entry.unwrap().path()).filter(|path| path.is_dir()).min().unwrap()
    }

    fn edit(&self, change: impl FnOnce(&mut serde_json::Value)) {
        let mut scenario = self.folder.read_json(&self.scenario);
        change(&mut scenario);
        self.folder.write(&self.scenario, scenario);
    }

    fn damage(&self, file: usize, damage: Damage) {
        let out = self.folder.join(&self.out);
        let mut files = read_files(&out);
        files.retain(|name, _| !name.contains("traces/"));
        let (name, text) = files.iter().nth(file % files.len()).unwrap();
        match damage {
            Damage::Delete => fs::remove_file(out.join(name)),
            Damage::Truncate => {
                fs::write(out.join(name), &text[..text.floor_char_boundary(text.len() / 2)])
            }
            Damage::AddComment => fs::write(out.join(name), format!("// ticket 123\n{text}")),
        }
        .unwrap();
    }

    /// Returns the command line and the output if a command has passed.
    fn act(&mut self, action: Action) -> Option<String> {
        let rename = |name: &mut String| {
            fs::rename(self.folder.join(name), self.folder.join(&format!("x{name}"))).unwrap();
            name.insert(0, 'x');
        };
        match action {
            Action::EditScenario { pause_ms } => {
                self.edit(|it| it["workload"]["pause"] = format!("{pause_ms}ms").into());
            }
            Action::RemoveBugFromScenario => self.edit(|it| it["mutant"] = ().into()),
            Action::RenameScenario => rename(&mut self.scenario),
            Action::RenameCampaignFolder => rename(&mut self.out),
            Action::RenameFinding => {
                let finding = self.finding();
                fs::rename(&finding, finding.with_added_extension("seen")).unwrap();
            }
            Action::EmptyFinding => {
                let finding = self.finding();
                fs::remove_dir_all(&finding).and_then(|()| fs::create_dir(finding)).unwrap();
            }
            Action::Damage { file, damage } => self.damage(file, damage),
            Action::Fuzz(options) => return self.passes(&self.fuzz(options, &self.out)),
            Action::Kill { options, after_ms } => {
                let running = self.folder.spawn(&self.fuzz(options, &self.out));
                std::thread::sleep(Duration::from_millis(after_ms.into()));
                drop(running);
            }
            Action::Merge { night } => {
                let options = Options { resumes: false, is_shard: true, night };
                self.folder.run(&self.fuzz(options, "other"));
                let name =
                    night.map(|night| format!("--campaign night-{night}")).unwrap_or_default();
                return self.passes(&format!("report {} other --out merged {name}", self.out));
            }
        }
        None
    }

    fn passes(&self, line: &str) -> Option<String> {
        let (exit, text, notes) = self.folder.run(line);
        assert!(matches!(exit, Some(0..=3)), "{line}: {exit:?} {notes}");
        (exit == Some(0)).then(|| format!("{line}\n{notes}{text}"))
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn no_sequence_that_keeps_the_folder_of_a_finding_ends_green() {
    let first = Folder::with("s.json", json_of(RARE_BUG));
    let found = first.run(&format!("fuzz s.json --seeds {RARE_BUG_SEEDS} --reduction 1% --out o"));
    assert_eq!(found.0, Some(1), "{found:?}");
    let new_user = || {
        let folder = Folder::new();
        let copy = Command::new("cp").args(["-a", &first.arg("."), &folder.arg("")]).status();
        assert!(copy.unwrap().success());
        User { folder, scenario: "s.json".to_owned(), out: "o".to_owned() }
    };
    let plain = Options { resumes: false, is_shard: false, night: None };
    let shard = Options { is_shard: true, ..plain };
    let ending = [Action::Fuzz(plain), Action::Fuzz(shard), Action::Merge { night: None }];

    // The sound twin: without the finding, the same commands pass.
    let mut user = new_user();
    fs::remove_dir_all(user.finding()).unwrap();
    assert!(ending.iter().all(|action| user.act(*action).is_some()));

    let cases = std::env::var("INTERREGNUM_SEQUENCES").map_or(12, |count| count.parse().unwrap());
    let config = Config {
        cases,
        rng_seed: RngSeed::Fixed(1),
        max_shrink_iters: 30,
        failure_persistence: None,
        ..Config::default()
    };
    let result = TestRunner::new(config).run(&actions(), |actions| {
        let mut user = new_user();
        for action in actions.into_iter().chain(ending) {
            prop_assert_eq!(user.act(action), None);
        }
        Ok(())
    });
    result.unwrap_or_else(|failure| panic!("{failure}"));
}
