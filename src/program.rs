//! The program that runs a command, and the command lines that repeat its runs.

use crate::version::{Subject, Version};
use interregnum_core::Fingerprint;
use interregnum_reports::{ScenarioInfo, shell_quoted};
use interregnum_sim::campaign::SimulatorFailure;
use interregnum_sim::registry::{AnySystem, LoadedScenario, Registry};
use interregnum_sim::scenario::{Scenario, replay_hash};
use std::fmt::Display;
use std::path::Path;

/// A command: its name, its version and its systems.
#[derive(Debug)]
pub struct Program {
    /// The name, as in help texts and manual pages.
    pub name: String,
    /// The beginning of printed command lines: the name, or for example `cargo run --`.
    pub command: String,
    /// The version. It must change whenever the same seed could give another run.
    pub version: String,
    /// The systems.
    pub registry: Registry,
}

/// This version of the simulator.
const SIMULATOR_VERSION: &str =
    concat!(env!("CARGO_PKG_VERSION"), "+", env!("INTERREGNUM_REVISION"));

/// The number of digits of the scenario's hash in a command line.
const HASH_DIGITS: usize = 16;

/// The option for a replay of the sound twin.
pub(crate) const SOUND_OPTION: &str = " --sound";

impl Program {
    /// Returns the `interregnum` command with these systems and this crate's version. Other crates use [`program!`](crate::program!).
    #[must_use]
    pub fn new(registry: Registry) -> Self {
        let name = "interregnum".to_owned();
        Self { command: name.clone(), name, version: SIMULATOR_VERSION.to_owned(), registry }
    }

    /// Returns the command of another crate, with that crate's version; [`program!`](crate::program!) fills in both. Under `cargo run`,
    /// printed command lines begin with `cargo run`, so that they build the current code first.
    #[must_use]
    pub fn of_crate(name: &str, version: &str, registry: Registry) -> Self {
        let command = match std::env::var_os("CARGO") {
            None => name,
            Some(_) if cfg!(debug_assertions) => "cargo run --",
            Some(_) => "cargo run --release --",
        };
        let version = Version::of_crate(version, SIMULATOR_VERSION).to_string();
        Self { name: name.to_owned(), command: command.to_owned(), version, registry }
    }

    /// Returns the command whose only system runs a module or real programs, which `option` has named with `path`. Its
    /// printed commands repeat that option, and its version has the hashes of the subject. So reports record those hashes,
    /// and replays and campaigns notice a change.
    pub(crate) fn for_subject(
        &self,
        option: &str,
        path: &Path,
        subject: Subject,
        system: Box<dyn AnySystem>,
    ) -> Self {
        let mut version = self.version_parts();
        version.subject = Some(subject);
        Self {
            name: self.name.clone(),
            command: format!("{} {option} {}", self.command, shell_quoted(path)),
            version: version.to_string(),
            registry: Registry::new().with(system),
        }
    }

    /// Reads the field `version`. Other crates fill in this struct, so it cannot keep the parts in a private field.
    pub(crate) fn version_parts(&self) -> Version {
        Version::parse(&self.version)
    }

    /// Returns true if the version names all sources of the command's own file.
    pub(crate) fn is_named_by_version(&self) -> bool {
        let mut version = self.version_parts();
        // `run_command` gives the simulator's version to the systems of any crate. A subject replaces those systems.
        let has_only_own_systems =
            version.subject.take().is_some() || self.has_only_builtin_systems();
        version.is_exact() && has_only_own_systems
    }

    fn has_only_builtin_systems(&self) -> bool {
        #[cfg(feature = "systems")]
        let builtin = crate::builtin();
        #[cfg(not(feature = "systems"))]
        let builtin = Registry::new();
        self.registry.iter().all(|system| builtin.find(system.id()).is_some())
    }

    /// Returns true if a run that ends in an error has mostly met a limit of the simulator, and no mistake in it.
    pub(crate) fn may_refuse_runs(&self) -> bool {
        self.registry.iter().all(|system| system.profile().may_be_refused)
    }

    pub(crate) fn describe_error(
        &self,
        scenario: impl Display,
        error: &SimulatorFailure,
    ) -> String {
        if self.may_refuse_runs() {
            format!("{scenario} cannot be simulated: {error}")
        } else {
            format!("internal error in {scenario}: {error}")
        }
    }

    /// Returns the command line that repeats a run. It names everything that the run depends on.
    pub(crate) fn replay_command(
        &self,
        path: &Path,
        loaded: &LoadedScenario,
        seed: u64,
        fingerprint: Option<Fingerprint>,
    ) -> String {
        let Self { command, version, .. } = self;
        let file = shell_quoted(path);
        let hash = &replay_hash(&loaded.scenario).to_string()[..HASH_DIGITS];
        let expected = fingerprint.map_or(String::new(), |it| format!(" --fingerprint {it}"));
        format!(
            "{command} replay {file} --seed {seed:#x}{expected} --of {version} --scenario {hash}"
        )
    }

    /// Takes a scenario that was loaded with this program's registry.
    pub(crate) fn system_of(&self, scenario: &Scenario) -> &dyn AnySystem {
        self.registry
            .find(&scenario.system)
            .expect("a scenario with an unknown system is not loaded")
    }

    /// Describes a scenario for reports, with the notation of its system.
    pub(crate) fn scenario_info(&self, path: &Path, loaded: &LoadedScenario) -> ScenarioInfo {
        let notation = self.system_of(&loaded.scenario).description().notation;
        ScenarioInfo::new(&path.display().to_string(), &loaded.scenario, loaded.hash)
            .with_notation(notation)
    }
}
