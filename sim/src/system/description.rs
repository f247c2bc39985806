//! The facts about a system that depend on neither a scenario nor the types of its machine.

use super::NodeKind;
use super::extra_setting::ExtraSetting;
use crate::scenario::Scenario;
use serde_json::{Map, Value};

/// Names, each with a sentence that explains it.
pub type Meanings = &'static [(&'static str, &'static str)];

/// The names that scenarios and reports use for a system, and its plain properties. Set the fields that differ from the default, and
/// end with `..Description::default()`.
#[derive(Clone, Copy, Debug)]
pub struct Description<'s> {
    /// The name that users type, if it is not [`System::ID`](super::System::ID).
    pub id: Option<&'static str>,
    /// The description in one line, if it is not [`System::ABOUT`](super::System::ABOUT).
    pub about: Option<&'static str>,
    /// False if the system works without clients, so that a run can pass although none was answered.
    pub needs_clients: bool,
    /// The kinds of nodes, if there are several. They then replace `core`, and episodes split each kind in halves.
    pub node_kinds: &'s [NodeKind],

    /// The names of a node's processes, in the order of their parts.
    pub parts: &'static [&'static str],
    /// The `target_words` that belong to single processes and not to their nodes. A fault that targets one of them affects only the
    /// resolved processes. The same is true for the names in `parts`.
    pub process_words: &'static [&'static str],
    /// An example of each role with an argument, such as `{"holder": {"role": 0}}`.
    pub targets_with_argument: &'static [&'static str],
    /// Takes a role and the argument that a scenario gives to it. Returns the error in that, such as `found 3, expected 1`.
    pub wrong_argument: fn(&Scenario, &str, &Value) -> Option<String>,

    /// The classes of messages, to one of which a fault can be limited. Without any, each variant of the type of messages is a class.
    pub message_classes: &'static [&'static str],
    /// The kinds of records, to one of which a fault can be limited.
    pub record_kinds: &'static [&'static str],
    /// The system's own seams. Every system also has `write`, `sync`, `start`, `send` and `reply`.
    #[doc(alias = "failpoint")]
    pub seams: &'static [&'static str],
    /// Those of `message_classes` that random faults draw for `Context::has_fault`: the faults of services and of sockets.
    pub service_faults: &'static [&'static str],
    /// False if the system lacks the faults `old_replies` and `withheld_replies`. With ordered links, it lacks them anyway.
    pub has_old_replies: bool,

    /// True if a node stores its settings on disk because its next start needs them. In that case nothing is promised if a node's
    /// disk is replaced and its settings change at the same time.
    pub notes_settings: bool,
    /// The JSON paths of the settings that decide how often idle nodes act, such as `settings.heartbeat`. A run that spends its events
    /// without many calls advises longer times for them.
    pub beat_settings: &'static [&'static str],
    /// The settings that are no fields of [`System::Settings`](super::System::Settings).
    #[doc(hidden)]
    pub extra_settings: &'s [ExtraSetting],
    /// A scenario whose size, clocks, network, disks and settings a file gets where it leaves them open.
    #[doc(hidden)]
    pub assumptions: Option<&'s Scenario>,
    /// The fields of `workload` that a scenario file gets if it lacks them.
    #[doc(hidden)]
    pub default_workload: Option<&'s Map<String, Value>>,

    /// The names of the counts that the checks keep. A scenario can use them in `expect.at_least`.
    pub counters: &'static [&'static str],
    /// The meanings of those counts, which `scenario fields` prints. Each layer of the system has a list.
    pub count_meanings: &'static [Meanings],
    /// The notation that traces use. Example: `b20.n1` is ballot 20 of node 1.
    pub notation: Meanings,
    /// The properties whose failures take too long to be repeated often. They are not reduced.
    pub slow_properties: &'static [&'static str],
}

impl Default for Description<'_> {
    fn default() -> Self {
        Self {
            id: None,
            about: None,
            needs_clients: true,
            node_kinds: &[],
            parts: &["main"],
            process_words: &[],
            targets_with_argument: &[],
            wrong_argument: |_, role, _| Some(format!("`{role}` takes no argument")),
            message_classes: &[],
            record_kinds: &[],
            seams: &[],
            service_faults: &[],
            has_old_replies: true,
            notes_settings: false,
            beat_settings: &[],
            extra_settings: &[],
            assumptions: None,
            default_workload: None,
            counters: &[],
            count_meanings: &[],
            notation: &[],
            slow_properties: &[],
        }
    }
}

impl Description<'_> {
    /// Returns true if this role names single processes. All others name nodes, and a fault hits all processes of these nodes.
    #[must_use]
    pub fn means_processes(&self, role: &str) -> bool {
        self.parts.contains(&role) || self.process_words.contains(&role)
    }

    /// Returns the number of nodes that the system's test or its kinds of nodes give, without spares.
    #[doc(hidden)]
    #[must_use]
    pub fn own_node_count(&self) -> Option<u8> {
        let count = match self.assumptions {
            Some(assumed) => u32::from(assumed.cluster.nodes) - assumed.spares().len(),
            None => self.node_kinds.iter().map(|kind| kind.nodes.len()).sum(),
        };
        u8::try_from(count).ok().filter(|count| *count > 0)
    }
}
