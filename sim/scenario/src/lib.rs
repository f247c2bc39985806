//! The format of scenario files, and the checks that explain mistakes in them.
//!
//! ```text
//! bytes -> document (JSON with positions) -> decode (types, every mistake)
//!       -> validation (the whole scenario) -> the system's own `prepare` -> `LoadedScenario`
//! ```
//!
//! The crate does not read files or print diagnostics, and it knows no notation besides JSON.

mod constructors;
mod decode;
mod decode_error;
mod document;
mod each;
mod fault;
mod hash;
mod layout;
mod limits;
mod located_mistake;
mod members;
pub mod migration;
mod mistake;
mod network;
mod quantity;
mod rare_paths;
mod rates;
mod reader;
mod repetition;
mod scenario;
pub mod search;
mod target;
mod validation;

pub use decode::decode_settings;
pub use each::{Spread, for_one_node, nodes_of_each, spread_of};
pub use fault::{
    AffectedDisks, AffectedLinks, Chaos, ChaosKind, ChaosLimits, ChaosSettings, ClockRate,
    ClockStep, CloggedLinks, CommandKind, Crash, DamagedRecords, DiskErrors, DiskOperation, Fault,
    FaultFamily, FaultKind, FaultyDisks, FileTarget, HeldMessages, LinkKind, LostChanges,
    MessageFilter, MessageShare, Partition, PartitionShape, PathPattern, Pause, PowerLoss,
    START_SEAM, SYNC_SEAM, SeamSide, SeamTarget, SeamTrigger, SlowDisk, SlowMessages, SlowNodes,
    SocketFault, ThrottledLinks, TornWrite, UnavailableDisks, WRITE_SEAM, seams_with,
};
pub(crate) use fault::{CommandStart, LinkShare};
pub use hash::{replay_hash, scenario_hash};
pub use layout::{format_json, to_formatted_json};
pub use limits::{Amount, Bound, Limit};
pub use located_mistake::{LocatedMistake, nearest_name, suggest_name};
pub use members::{MemberChange, Members};
pub use mistake::{Mistake, join_mistakes};
pub use network::{GroupDelay, Network};
pub use quantity::{Delay, Duration, Ratio, Seed, allow_duration, read_range};
pub use rare_paths::RarePaths;
pub use rates::{Bandwidth, Bytes, Rate};
pub use reader::{MAX_FAULTS, MAX_FILE_BYTES, ScenarioReader, text_of_file};
pub use repetition::Repetition;
pub use scenario::{
    CalmPhase, Clocks, Cluster, Disks, Expectation, ExpectedResult, NodeSettings, Scenario,
};
pub use target::{Target, split_role_and_part};
pub use validation::{ScenarioChecker, SystemNames};

/// Returns `name` as a step of a JSON path: `.name`, or `["odd name"]` if it needs quotes.
#[must_use]
pub fn path_step(name: &str) -> String {
    let mut path = String::new();
    document::push_path_step(&mut path, name);
    if path.starts_with('[') { path } else { format!(".{path}") }
}

/// Returns true for a value that files leave out.
fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
