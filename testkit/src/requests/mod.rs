//! Everything that the methods of a test have asked of its scenario. The scenario is made from all requests at once, so
//! the order of different methods does not matter, and a contradiction between two methods is an error.

mod edit;

use edit::Edit;
use interregnum_core::{NodeSet, Span};
use interregnum_sim::scenario::{
    Chaos, ChaosKind, Duration, Fault, MemberChange, Scenario, SocketFault,
};
use std::collections::BTreeSet;
use std::sync::Arc;

const DEFAULT_CHAOS_TIME: Span = Span::secs(5);
const DEFAULT_RANDOM_CHANGES: u8 = 4;

type Editor = Arc<dyn Fn(&mut Scenario) + Send + Sync>;

/// Each field is `None` until its method is called.
#[derive(Clone, Default)]
pub(crate) struct Requests {
    pub(crate) lasting: Option<Span>,
    pub(crate) faults: Option<Vec<Fault>>,
    pub(crate) random_faults: Option<Vec<ChaosKind>>,
    pub(crate) further_faults: Option<Vec<ChaosKind>>,
    /// Empty until its method is called.
    pub(crate) socket_faults: BTreeSet<SocketFault>,
    pub(crate) has_random_sigterms: bool,
    /// The time of random faults without a call of `lasting`, if it is not the usual one.
    pub(crate) default_chaos_time: Option<Span>,
    pub(crate) clocks: Option<ClockErrors>,
    pub(crate) script: Option<&'static str>,
    pub(crate) spares: Option<u8>,
    /// The nodes of the kind whose members change.
    pub(crate) possible_members: Option<NodeSet>,
    pub(crate) random_changes: Option<u8>,
    pub(crate) changes: Option<Vec<MemberChange>>,
    /// The changes that the editors have made, in their order.
    edits: Vec<Edit>,
    /// The closures of `edit_scenario`.
    pub(crate) editors: Vec<Editor>,
}

#[derive(Clone, Copy)]
pub(crate) struct ClockErrors {
    pub(crate) rate_ppm: u32,
    /// `None` if wall clocks may be set to any time.
    pub(crate) wall_offset: Option<Span>,
}

/// A scenario, and a sentence for each pair of requests that it cannot both fulfil.
pub(crate) struct Draft {
    scenario: Scenario,
    contradictions: Vec<String>,
}

impl Draft {
    pub(crate) fn finish(self) -> Result<Scenario, String> {
        if self.contradictions.is_empty() {
            Ok(self.scenario)
        } else {
            Err(self.contradictions.join("\n"))
        }
    }

    fn contradict(&mut self, [one, other]: [&str; 2], edit: &Edit) {
        let field = edit.field();
        self.contradictions.push(format!(
            "`{one}` and `{other}` contradict each other, because they give `{field}` different values. \
             Set it in only one of them."
        ));
    }
}

/// The fields that one method sets. To apply a setting twice changes nothing.
#[derive(Clone, Copy)]
enum Setting {
    /// The name of the method, and the default time of the random faults if there are any.
    Chaos(&'static str, Option<Span>),
    Lasting(Span),
    Clocks(ClockErrors),
    Script(&'static str),
    Spares(u8),
    PossibleMembers(NodeSet),
    RandomChanges(u8),
}

impl Setting {
    const fn method(self) -> &'static str {
        match self {
            Self::Chaos(method, _) => method,
            Self::Lasting(_) => "lasting",
            Self::Clocks(_) => "assumes_clocks",
            Self::Script(_) => "script",
            Self::Spares(_) => "members",
            Self::PossibleMembers(_) => "members_of",
            Self::RandomChanges(_) => "random_changes",
        }
    }

    /// Returns true if a file decides this, and the method only says what the protocol supports.
    const fn is_left_to_files(self) -> bool {
        matches!(self, Self::Chaos(..) | Self::Spares(_))
    }

    fn apply(self, scenario: &mut Scenario) {
        match self {
            Self::Chaos(_, Some(time)) => _ = scenario.chaos.get_or_insert(default_chaos(time)),
            Self::Chaos(_, None) => scenario.chaos = None,
            Self::Lasting(time) => {
                scenario.duration = Some(Duration(time));
                if let Some(chaos) = &mut scenario.chaos {
                    chaos.lasts = Duration(time);
                }
            }
            Self::Clocks(errors) => {
                scenario.clocks.rate_ppm = errors.rate_ppm;
                if let Some(offset) = errors.wall_offset {
                    scenario.clocks.wall_offset = Duration(offset);
                }
            }
            Self::Script(name) => scenario.script = Some(name.to_owned()),
            Self::PossibleMembers(nodes) => scenario.edit_members(|members| {
                members.among = Some(nodes.iter().map(|node| node.0).collect());
            }),
            Self::Spares(count) => scenario.edit_members(|members| members.spares = count),
            Self::RandomChanges(count) => scenario.edit_members(|members| members.random = count),
        }
    }

    /// Returns the changes that this setting would make to a scenario.
    fn edits_of(self, scenario: &Scenario) -> Vec<Edit> {
        let mut changed = scenario.clone();
        self.apply(&mut changed);
        Edit::between(scenario, &changed)
    }
}

const fn default_chaos(time: Span) -> Chaos {
    Chaos::lasting(Duration(time))
}

impl Requests {
    /// Returns these requests with the changes that the closures of `edit_scenario` make.
    pub(crate) fn completed(&self, name: &str, founders: u8) -> Self {
        let mut completed = self.clone();
        for editor in &self.editors {
            let present = completed.draft(name, founders).scenario;
            let mut changed = present.clone();
            editor(&mut changed);
            completed.edits.extend(Edit::between(&present, &changed));
        }
        completed
    }

    /// Returns the scenario of a test without a file. `founders` is the number of nodes without the spares.
    pub(crate) fn draft(&self, name: &str, founders: u8) -> Draft {
        let mut scenario = Scenario::new(name);
        scenario.cluster.nodes = founders.saturating_add(self.spares.unwrap_or(0));
        if self.faults.is_none() {
            scenario.chaos = Some(default_chaos(self.chaos_time()));
        }
        if self.spares.is_some() && self.changes.is_none() {
            scenario.edit_members(|members| members.random = DEFAULT_RANDOM_CHANGES);
        }
        self.apply(scenario, &self.settings())
    }

    /// Returns the scenario of a file, with the listed faults and the fields that the file leaves open.
    pub(crate) fn draft_on_file(&self, file: &Scenario, file_method: &str) -> Draft {
        let mut draft = self.apply(file.clone(), &self.settings_for_files());
        let blank = Scenario::new(&file.system);
        for (method, edit) in self.changes_to(file) {
            if !edit.only_appends() && edit.field_differs(file, &blank) {
                draft.contradict([file_method, method], &edit);
            }
        }
        draft
    }

    /// Returns the methods that ask for something other than this file has.
    pub(crate) fn methods_against(&self, file: &Scenario) -> BTreeSet<&'static str> {
        self.changes_to(file).into_iter().map(|(method, _)| method).collect()
    }

    fn changes_to(&self, file: &Scenario) -> Vec<(&'static str, Edit)> {
        let mut changes = Vec::new();
        for setting in self.settings_for_files() {
            for edit in setting.edits_of(file) {
                changes.push((setting.method(), edit));
            }
        }
        let mut with_lists = file.clone();
        self.append_lists(&mut with_lists);
        for edit in Edit::between(file, &with_lists) {
            changes.push((edit.listing_method().unwrap_or("changes"), edit));
        }
        for edit in self.edits.iter().filter(|edit| edit.would_change(file)) {
            changes.push(("edit_scenario", edit.clone()));
        }
        changes
    }

    fn chaos_time(&self) -> Span {
        self.default_chaos_time.unwrap_or(DEFAULT_CHAOS_TIME)
    }

    fn settings(&self) -> Vec<Setting> {
        let has_further = self.further_faults.as_ref().is_some_and(|kinds| !kinds.is_empty());
        let time = Some(self.chaos_time());
        let chaos = match (&self.random_faults, &self.further_faults) {
            _ if !self.socket_faults.is_empty() => Some(Setting::Chaos("socket_faults", time)),
            _ if self.has_random_sigterms => Some(Setting::Chaos("random_sigterms", time)),
            (Some(kinds), _) if !has_further => {
                Some(Setting::Chaos("random_faults", if kinds.is_empty() { None } else { time }))
            }
            (_, Some(_)) => Some(Setting::Chaos("further_faults", time)),
            (_, None) => None,
        };
        let all = [
            chaos,
            self.lasting.map(Setting::Lasting),
            self.clocks.map(Setting::Clocks),
            self.script.map(Setting::Script),
            self.spares.map(Setting::Spares),
            self.possible_members.map(Setting::PossibleMembers),
            self.random_changes.map(Setting::RandomChanges),
        ];
        all.into_iter().flatten().collect()
    }

    fn settings_for_files(&self) -> Vec<Setting> {
        self.settings().into_iter().filter(|setting| !setting.is_left_to_files()).collect()
    }

    fn append_lists(&self, scenario: &mut Scenario) {
        if let Some(faults) = &self.faults {
            scenario.faults.extend_from_slice(faults);
        }
        if let Some(changes) = &self.changes {
            scenario.edit_members(|members| members.changes.extend_from_slice(changes));
        }
    }

    fn apply(&self, mut scenario: Scenario, settings: &[Setting]) -> Draft {
        if self.edits.iter().any(Edit::is_inside_chaos) {
            scenario.chaos.get_or_insert(default_chaos(self.chaos_time()));
        }
        for setting in settings {
            setting.apply(&mut scenario);
        }
        self.append_lists(&mut scenario);
        let mut draft = Draft { scenario, contradictions: Vec::new() };
        self.apply_edits(&mut draft);
        // If a setting has an effect for a second time, an edit has undone it.
        for setting in settings {
            for edit in setting.edits_of(&draft.scenario) {
                draft.contradict([setting.method(), "edit_scenario"], &edit);
            }
        }
        draft
    }

    fn apply_edits(&self, draft: &mut Draft) {
        if self.edits.is_empty() {
            return;
        }
        let mut json = serde_json::json!(draft.scenario);
        // `random_faults([])` has removed the other fields of `chaos`. That contradiction is found afterwards.
        if json["chaos"].is_null() && self.edits.iter().any(Edit::is_inside_chaos) {
            json["chaos"] = serde_json::json!(default_chaos(self.chaos_time()));
        }
        for edit in &self.edits {
            if let Some(method) = edit.listing_method()
                && edit.drops_unseen_items(&json)
            {
                draft.contradict([method, "edit_scenario"], edit);
            }
            edit.apply(&mut json);
        }
        match Scenario::from_json(json) {
            Ok(scenario) => draft.scenario = scenario,
            Err(error) => {
                draft.contradictions.push(format!("the scenario of the test is invalid: {error}"))
            }
        }
    }
}
