//! The surroundings that the simulator gives to the machines of a system: links, clocks, and perhaps an operating system.

use super::classifier::SeamFinder;
use super::profile::Profile;
use super::script::Script;
use crate::cluster::{ConnectionNews, NodeCommand, OperatingSystem, ProgramOutputs, RealPrograms};
use interregnum_core::{Machine, NodeSet, WallTime};
use std::sync::Arc;

/// Makes a message of the news about a connection.
pub type NewsMessage<M> = dyn Fn(ConnectionNews) -> <M as Machine>::Message + Send + Sync;

/// The surroundings of a system's machines. Set the fields that differ from the default, and end with `..Hosting::default()`.
pub struct Hosting<'s, M: Machine> {
    /// True if no message overtakes another one between the same two ends, as with TCP. Searches still try every order.
    pub has_ordered_links: bool,
    /// Tells a machine about its connections. With this, an ordered link that loses a message also loses all later ones, until it
    /// is restored.
    pub connection_news: Option<&'s NewsMessage<M>>,
    /// True if clients sit at their nodes, so that calls and replies are neither lost nor delayed.
    pub has_local_calls: bool,
    /// The correct time of wall clocks at the start of a run. `None` stands for 14 November 2023, 22:13:20 UTC.
    pub wall_clock_start: Option<WallTime>,
    /// The form of the nodes. If they have several forms, that with the slowest runs.
    #[doc(hidden)]
    pub profile: &'static Profile,
    /// What a computer does while its process is down, for machines that stand for whole programs.
    #[doc(hidden)]
    pub operating_system: Option<&'s Arc<dyn OperatingSystem<M::Message>>>,
    /// The real programs that some machines stand for. They need an operating system, too.
    #[doc(hidden)]
    pub real_programs: Option<&'s dyn RealPrograms<M>>,
    /// The functions by which faults recognise the files of real programs or modules.
    #[doc(hidden)]
    pub program_outputs: Option<ProgramOutputs<M>>,
    /// Replaces that of the system's classifier.
    #[doc(hidden)]
    pub seam_finder: Option<SeamFinder<M>>,
    /// Replaces [`Machine::message_bytes`], for a machine that hides the type of its messages.
    #[doc(hidden)]
    pub message_bytes: fn(&M::Message) -> Option<u64>,
    /// The script that scenarios can name.
    #[doc(hidden)]
    pub script: Option<&'s Script<M>>,
}

impl<M: Machine> Default for Hosting<'_, M> {
    fn default() -> Self {
        Self {
            has_ordered_links: false,
            connection_news: None,
            has_local_calls: false,
            wall_clock_start: None,
            profile: &Profile::MACHINES,
            operating_system: None,
            real_programs: None,
            program_outputs: None,
            seam_finder: None,
            message_bytes: M::message_bytes,
            script: None,
        }
    }
}

/// The real programs of one scenario.
#[derive(Clone, Debug, Default)]
pub struct ProgramPlan {
    /// Their nodes. If there are any, random faults suit timeouts of about a second.
    pub nodes: NodeSet,
    /// Their commands, each name once.
    pub commands: Vec<NodeCommand>,
    /// True if the clients are real programs whose crashes most seeds may leave out.
    pub may_spare_clients: bool,
    /// True if the clients must get time before the first random fault in each run, and not only in most.
    pub needs_warm_up: bool,
}
