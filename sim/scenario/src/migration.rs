//! The spellings of scenarios that earlier releases have stored. No other module knows them.
//!
//! A file is migrated after it has been decoded, so that mistakes still point into its text.
//!
//! - A special kind of fault was a `loss`, a `duplication` or a `clog`, its *carrier*, with the name of the kind in `only.class`.
//!   A command had its name in `only.peer`.
//! - `reached_by` stood beside `when`, and `per_message` beside `slow`.
//! - The scenario of a finding had every default, also of the fields that its seed had chosen.
//!
//! Findings and regressions contain the hash of a scenario, so that is still computed from these spellings.

use crate::{
    ChaosKind, CloggedLinks, CommandStart, Duration, Fault, FaultKind, LinkKind, LinkShare,
    MessageFilter, MessageShare, Ratio, Scenario, Target,
};
use serde_json::{Value, json};

/// Gives a decoded fault its present form. The other arguments are the fields that stood beside their objects.
pub(crate) fn read_fault(
    mut fault: Fault,
    reached_by: Option<Target>,
    per_message: Option<Duration>,
) -> Result<Fault, String> {
    if reached_by.is_some() {
        match &mut fault.when {
            Some(when) if when.reached_by.is_none() => when.reached_by = reached_by,
            _ => return Err("`reached_by` belongs inside `when`, and only there".to_owned()),
        }
    }
    if per_message.is_some() {
        match &mut fault.kind {
            FaultKind::Slow(slow) if slow.per_message.is_none() => slow.per_message = per_message,
            _ => return Err("`per_message` belongs inside `slow`, and only there".to_owned()),
        }
    }
    if let Some(kind) = carried_by(&fault.kind) {
        fault.kind = kind;
    }
    Ok(fault)
}

/// Returns the special kind that a carrier stands for. A carrier with a field that the kind lacks stays as it is, and is refused
/// later.
fn carried_by(carrier: &FaultKind) -> Option<FaultKind> {
    let only = carrier.message_filter()?;
    let class = only.class.as_deref()?;
    let is_meant = |kind: &ChaosKind| {
        kind.is_special()
            && kind.class() == class
            && carrier.chaos_kind() == Some(carrier_of(*kind))
    };
    let kind = ChaosKind::ALL.iter().copied().find(is_meant)?;
    // With `links`, a class such as `conflict` meant the protocol's own messages.
    if only.links.is_some_and(|links| links != LinkKind::Nodes || kind.is_of_store()) {
        return None;
    }
    let links = link_share_of(carrier);
    let special = match (kind, &links.peer) {
        (ChaosKind::Command, Some(Target::Named(name))) => {
            FaultKind::Command(CommandStart { name: name.clone(), target: links.target.clone() })
        }
        _ => FaultKind::special(kind, links.clone())?,
    };
    (link_share_of(&special) == links).then_some(special)
}

fn carrier_of(kind: ChaosKind) -> ChaosKind {
    kind.drawn_with().unwrap_or(ChaosKind::Loss)
}

fn link_share_of(kind: &FaultKind) -> LinkShare {
    let peer = match kind {
        FaultKind::Command(start) => Some(Target::Named(start.name.clone())),
        _ => kind.peer().cloned(),
    };
    LinkShare { target: kind.target().cloned(), peer, ratio: kind.ratio().unwrap_or(Ratio::ONE) }
}

/// Replaces a special kind by its carrier.
fn put_in_carrier(fault: &mut Fault) {
    let Some(kind) = fault.special_kind() else { return };
    let LinkShare { target, peer, ratio } = link_share_of(&fault.kind);
    let only = Some(MessageFilter { peer, class: Some(kind.class().to_owned()), links: None });
    fault.kind = match carrier_of(kind) {
        ChaosKind::Clog => FaultKind::Clog(CloggedLinks { target, only }),
        ChaosKind::Duplication => FaultKind::Duplication(MessageShare { ratio, target, only }),
        _ => FaultKind::Loss(MessageShare { ratio, target, only }),
    };
}

/// A protocol may have messages of a class such as `conflict`, whose loss has the same spelling as a carrier. Only the system can
/// tell them apart: turns each fault of the store that is not among its `service_faults` back into that loss.
pub fn restore_losses_of_own_messages(scenario: &mut Scenario, service_faults: &[&str]) {
    for fault in &mut scenario.faults {
        let is_absent =
            |kind: ChaosKind| kind.is_of_store() && !service_faults.contains(&kind.class());
        if fault.chaos_kind().is_some_and(is_absent) {
            put_in_carrier(fault);
        }
    }
}

/// Lets the seed choose the size of the cluster and the rate of the clocks again, if an earlier release has written the scenario
/// for a finding. `has_field` says if the file has a field with this name.
pub(crate) fn read_finding(scenario: &mut Scenario, has_field: impl Fn(&str) -> bool) {
    let has_all_defaults = scenario.cluster.states_nodes
        && scenario.clocks.states_rate
        && has_field("disks")
        && has_field("calm");
    let keeps_defaults = scenario.chaos.as_ref().is_none_or(|chaos| chaos.keeps_defaults);
    if scenario.seed.is_some() && has_all_defaults && !keeps_defaults {
        scenario.cluster.states_nodes = false;
        scenario.clocks.states_rate = false;
    }
}

/// Marks a scenario that is about to be written, if [`read_finding`] would otherwise change it.
pub(crate) fn mark_kept_defaults(scenario: &mut Scenario) {
    let keeps_defaults = scenario.seed.is_some() && !stated_defaults(scenario).is_empty();
    if let Some(chaos) = &mut scenario.chaos {
        chaos.keeps_defaults = keeps_defaults;
    }
}

/// Returns the keys of the hashed form for the fields that have their default values only because the file says so.
fn stated_defaults(scenario: &Scenario) -> Vec<&'static str> {
    let mut keys = Vec::new();
    if scenario.may_draw_node_count() && scenario.cluster.states_nodes {
        keys.push("$cluster.nodes");
    }
    if scenario.may_draw_clock_rate() && scenario.clocks.states_rate {
        keys.push("$clocks.rate_ppm");
    }
    keys
}

/// Returns the JSON from which the hash of a scenario is computed.
pub(crate) fn hashed_form(scenario: &Scenario) -> Value {
    let mut carried = scenario.clone();
    carried.faults.iter_mut().for_each(put_in_carrier);
    let mut form = json!(carried);
    form["cluster"]["nodes"] = json!(scenario.cluster.nodes);
    form["clocks"]["rate_ppm"] = json!(scenario.clocks.rate_ppm);
    for key in stated_defaults(scenario) {
        form[key] = json!(true);
    }
    for fault in form.get_mut("faults").and_then(Value::as_array_mut).into_iter().flatten() {
        for (object, field) in [("when", "reached_by"), ("slow", "per_message")] {
            let fields = fault.get_mut(object).and_then(Value::as_object_mut);
            if let Some(value) = fields.and_then(|fields| fields.remove(field)) {
                fault[field] = value;
            }
        }
    }
    form
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Seed, scenario_hash};

    fn with(field: &str, value: Value) -> Scenario {
        let json = json!({ "version": 1, "title": "t", "system": "programs", field: value });
        Scenario::from_json(json).unwrap()
    }

    fn rewritten(fault: &Value) -> Value {
        json!(with("faults", json!([fault])).faults[0])
    }

    #[test]
    fn each_special_kind_is_read_from_its_carrier_and_written_under_its_name() {
        for kind in ChaosKind::ALL.iter().filter(|kind| kind.is_special()) {
            let mut named = json!({ "at": "1s", "dice": 7, kind.field(): { "target": "leader" } });
            if *kind == ChaosKind::Command {
                named["command"]["name"] = "compact".into();
            }
            let carried = &hashed_form(&with("faults", json!([named])))["faults"][0];
            assert_eq!(carried[carrier_of(*kind).field()]["only"]["class"], kind.class());
            assert_eq!(rewritten(carried), named);
        }
    }

    #[test]
    fn fields_that_a_special_kind_lacks_are_not_dropped() {
        for loss in [
            json!({ "ratio": "50%", "only": { "class": "signal-term" } }),
            json!({ "ratio": "100%", "only": { "class": "new-address", "peer": "all" } }),
            json!({ "ratio": "100%", "only": { "class": "conflict", "links": "nodes" } }),
        ] {
            let carried = json!({ "at": "1s", "loss": loss });
            assert_eq!(rewritten(&carried), carried);
        }
    }

    #[test]
    fn fields_beside_their_objects_move_inside() {
        let [when, slow] =
            [json!({ "seam": "sync", "side": "after" }), json!({ "target": "all", "times": 2 })];
        let beside = json!({ "at": "1s", "when": when, "reached_by": "all", "slow": slow, "per_message": "1ms" });
        let inside = rewritten(&beside);
        assert_eq!([&inside["when"]["reached_by"], &inside["slow"]["per_message"]], ["all", "1ms"]);
        assert_eq!(hashed_form(&with("faults", json!([inside])))["faults"][0], beside);
    }

    #[test]
    fn a_protocol_may_have_messages_with_the_name_of_a_fault_of_the_store() {
        let loss = json!({ "ratio": "100%", "only": { "class": "conflict" } });
        for (service_faults, label) in [(&["conflict"][..], "conflict"), (&[], "loss")] {
            let mut scenario = with("faults", json!([{ "at": "1s", "loss": loss }]));
            let hash = scenario_hash(&scenario);
            restore_losses_of_own_messages(&mut scenario, service_faults);
            assert_eq!((scenario.faults[0].label(), scenario_hash(&scenario)), (label, hash));
        }
    }

    #[test]
    fn findings_of_this_release_and_of_earlier_ones_keep_their_meaning() {
        let open = with("chaos", json!({ "for": "1s", "settings": "drawn" }));
        let mut file = json!(open);
        file["cluster"]["nodes"] = json!(5);
        file["clocks"]["rate_ppm"] = json!(0);
        let given = Scenario { seed: Some(Seed(7)), ..Scenario::from_json(file.clone()).unwrap() };
        assert!(!Scenario::from_json(json!(given)).unwrap().draws_node_count());
        file["seed"] = json!(Seed(7));
        assert_eq!(scenario_hash(&Scenario::from_json(file).unwrap()), scenario_hash(&open));
    }
}
