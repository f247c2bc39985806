//! Checks the fields of each kind of fault.

use super::{ScenarioChecker, SystemNames};
use crate::{
    ChaosKind, ClockStep, DamagedRecords, Delay, Fault, FaultKind, LinkKind, Partition,
    PartitionShape, Ratio, START_SEAM, SeamTrigger, SlowNodes, Target, ThrottledLinks, seams_with,
    suggest_name,
};
use interregnum_core::Span;

/// The forms of the seams of real programs that end in a name, for the list of known seams.
const SEAMS_WITH_NAMES: [&str; 5] =
    ["print:TEXT", "send:TARGET", "command-begins:NAME", "command-ends:NAME", "fault-ends:0"];

/// The check of the object at `path` in a fault.
pub(super) struct FaultFields<'c, 's> {
    pub(super) checker: &'c mut ScenarioChecker<'s>,
    pub(super) path: String,
}

impl FaultFields<'_, '_> {
    /// `names_files` is true if the target concerns files, which have a check of their own.
    pub(super) fn check_kind(&mut self, kind: &FaultKind, names_files: bool) {
        use FaultKind::*;
        let Some(name) = kind.chaos_kind() else {
            return self.report("", "this is no fault", Some("list it in `workload.members`"));
        };
        // That one depends on the form of the nodes, which only the simulator knows.
        if name != ChaosKind::SignalTerm {
            self.checker.check_system_has(&self.path, name);
        }
        if name.hits_messages() || name.is_special() {
            self.check_ends("target", kind.target());
        } else if !names_files {
            self.check_target("target", kind.target());
        }
        if name.is_special() {
            self.check_ends("peer", kind.peer());
        }
        // A torn write without a share is a power failure.
        if let Some(ratio) = kind.ratio().filter(|_| name != ChaosKind::TornWrite) {
            self.check_ratio(ratio);
        }
        match kind {
            Pause(pause) if pause.clock_stops && pause.after_effects.is_some() => {
                let help = "leave out one of them; use `when` to pause at a point of the protocol";
                self.report("", "both `clock_stops` and `after_effects`", Some(help));
            }
            Slow(slow) => self.check_slow_nodes(slow),
            ClockRate(rate) if rate.ppm.unsigned_abs() > 500_000 => {
                let message = format!("found `{}`, expected -500000 to 500000", rate.ppm);
                self.report("ppm", message, Some("a clock can be at most 50% fast or slow"));
            }
            Partition(partition) => self.check_partition(partition),
            Loss(_) | Duplication(_) | Clog(_) => self.check_messages(kind, None),
            Delay(slow) => self.check_messages(kind, Some(&slow.extra)),
            Hold(held) => self.check_messages(kind, Some(&held.extra)),
            Throttle(links) => self.check_throttle(links),
            ClockStep(step) => self.check_clock_step(step),
            TornWrite(torn) => self.check_record_kind(&torn.records),
            Rot(records) | BadSector(records) => self.check_damaged_records(records),
            DiskError(errors) => self.check_target("from", errors.from.as_ref()),
            SlowDisk(slow) => {
                self.checker.check_delay(&self.path_of("extra"), &slow.extra);
                self.check_target("from", slow.from.as_ref());
            }
            HungDisk(disks) | DeadDisk(disks) => self.check_target("from", disks.from.as_ref()),
            LostWrite(disks) | MisdirectedWrite(disks) | StaleRead(disks) => {
                self.check_record_kind(&disks.records);
                self.check_target("from", disks.from.as_ref());
            }
            ReadsOnly(clients) => self.check_readers(clients.target.as_ref()),
            _ => {}
        }
    }

    fn check_throttle(&mut self, links: &ThrottledLinks) {
        let help = Some("only the links between nodes have a bandwidth");
        if links.bandwidth.0 == 0 {
            let help = Some("to stop all messages, write a `partition` or a `clog`");
            self.report("bandwidth", "found `0bit`, expected more", help);
        }
        let Some(only) = &links.only else { return };
        if only.links.is_some_and(|links| links != LinkKind::Nodes) {
            return self.report("only.links", "expected `nodes`", help);
        }
        self.check_target("only.peer", only.peer.as_ref());
        if let Some(class) = &only.class {
            self.check_class(class);
        }
    }

    fn check_slow_nodes(&mut self, slow: &SlowNodes) {
        if !(2..=10_000).contains(&slow.times) {
            self.report("times", format!("found `{}`, expected 2 to 10000", slow.times), None);
        }
        if slow.per_message.is_some_and(|time| time.0 == Span::ZERO) {
            self.report("per_message", "found `0ns`, expected a time", Some("leave it out"));
        }
    }

    pub(super) fn check_trigger(&mut self, when: &SeamTrigger, fault: &Fault) {
        self.check_seam(when);
        self.check_target("reached_by", when.reached_by.as_ref());
        if when.awaited_fault().is_some() && (when.nth > 1 || when.reached_by.is_some()) {
            let help = Some("leave out `nth` and `reached_by`");
            self.report("", "a fault ends only once, and on no particular node", help);
        }
        if when.nth == 0 {
            self.report("nth", "found `0`, expected at least 1", None);
        }
        if when.longest_wait() == Span::ZERO {
            let help = Some("leave out `within` to wait until the calm phase");
            self.report("within", "the time to wait for the seam is 0s", help);
        }
        if when.seam != START_SEAM
            && when.seam != SeamTrigger::FIRST_START
            && fault.kind.after_effects().is_some()
        {
            let help = "leave out `after_effects`: the seam already names a point in a step";
            self.report("", "both a seam and `after_effects`", Some(help));
        }
    }

    fn check_seam(&mut self, when: &SeamTrigger) {
        if self.checker.has_real_programs() {
            if let Some(receivers) = when.awaited_receivers() {
                return self.checker.check_target(&self.path_of("seam"), &receivers);
            }
            if let Some(number) = when.awaited_fault() {
                return self.checker.check_fault_number(&self.path_of("seam"), number);
            }
            // Only the deployment knows the commands, so a later check looks at the name.
            if when.awaited_command().is_some() {
                return;
            }
        }
        let name = if when.awaited_text().is_some() { SeamTrigger::PRINT } else { &when.seam };
        self.check_name("seam", "seam", name, |names| {
            let mut seams = seams_with(names.seams);
            seams.push(SeamTrigger::FIRST_START);
            if names.seams.contains(&SeamTrigger::PRINT) {
                seams.extend(SEAMS_WITH_NAMES);
            }
            seams
        });
    }

    /// Checks the fields of `reads_only`, which acts on clients and not on links.
    fn check_readers(&mut self, target: Option<&Target>) {
        let targets = match target {
            Some(Target::Together(targets)) => targets.as_slice(),
            None | Some(Target::All) => &[],
            Some(target) => std::slice::from_ref(target),
        };
        if !targets.iter().all(|target| self.is_client(target)) {
            let help = "write a target such as `{\"client\": 0}`, or leave it out for all clients";
            self.report("target", "this fault hits only clients", Some(help));
        }
    }

    fn check_class(&mut self, class: &str) {
        // A protocol may have messages with the name of a fault of the store, such as `conflict`.
        if let Some(kind) = ChaosKind::of_name(class)
            && kind.is_special()
            && kind.class() == class
            && !kind.is_of_store()
        {
            let help = format!("write a fault `{}`", kind.field());
            return self.report("only.class", "this is a kind of fault", Some(&help));
        }
        self.check_name("only.class", "class of messages", class, |names| {
            names.message_classes.to_vec()
        });
    }

    fn check_messages(&mut self, kind: &FaultKind, extra: Option<&Delay>) {
        if let Some(extra) = extra {
            self.checker.check_delay(&self.path_of("extra"), extra);
        }
        let Some(only) = kind.message_filter() else { return };
        self.check_ends("only.peer", only.peer.as_ref());
        if let Some(class) = &only.class {
            self.check_class(class);
            if only.links.is_some_and(|links| links != LinkKind::Nodes) {
                let message = "messages on these links have no class";
                self.report("only.links", message, Some("only nodes send messages"));
            }
        }
        let ScenarioChecker { scenario, names, places, .. } = *self.checker;
        let mut ends = kind.target().into_iter().chain(&only.peer).flat_map(Target::with_inner);
        match only.links {
            // With an invalid number of nodes, that of shared disks is unknown.
            Some(LinkKind::Disks)
                if places == scenario.cluster.nodes && scenario.cluster.has_valid_size() =>
            {
                self.report("only.links", "the system has no shared disks", Some("leave it out"));
            }
            Some(LinkKind::Parts) if names.is_some_and(|names| names.parts.len() < 2) => {
                let message = "each node of the system runs only one process";
                self.report("only.links", message, Some("leave it out"));
            }
            Some(LinkKind::Clients)
                if only.peer.is_some() && !ends.any(|end| self.is_client(end)) =>
            {
                let help = "only one end of a client's link is a node";
                self.report("only.peer", "a client's link has no second node", Some(help));
            }
            Some(_) | None => {}
        }
    }

    fn check_clock_step(&mut self, step: &ClockStep) {
        let help = Some("give one of them");
        match (step.forward, step.back) {
            (None, None) => self.report("", "neither `forward` nor `back`", help),
            (Some(_), Some(_)) => self.report("back", "both `forward` and `back`", help),
            (forward, _) if step.offset_ns() == 0 => {
                let field = if forward.is_some() { "forward" } else { "back" };
                self.report(
                    field,
                    "the clock is changed by 0s",
                    Some("give a time such as \"5s\""),
                );
            }
            _ => {}
        }
    }

    fn check_damaged_records(&mut self, records: &DamagedRecords) {
        self.check_record_kind(&records.records);
        if let Some([first, last]) = records.slots.filter(|[first, last]| first > last) {
            let help = Some("give the lower number first");
            self.report("slots", format!("slot {first} comes after slot {last}"), help);
        }
        if records.highest == Some(0) {
            self.report("highest", "found `0`, expected at least 1", None);
        }
    }

    fn check_partition(&mut self, partition: &Partition) {
        self.check_form(partition);
        self.check_shape(partition);
        let Partition { groups, isolate, from, to, around, without, .. } = partition;
        for (field, target) in [("isolate", isolate), ("from", from), ("to", to)] {
            self.check_ends(field, target.as_ref());
        }
        self.check_target("around", around.as_ref());
        self.check_target("without", without.as_ref());
        for (index, target) in groups.iter().flatten().enumerate() {
            self.check_ends(&format!("groups[{index}]"), Some(target));
        }
    }

    fn check_form(&mut self, partition: &Partition) {
        let Partition { groups, isolate, from, to, shape, .. } = partition;
        let help = Some("give exactly one of `groups`, `isolate`, `from` with `to`, and `shape`");
        let is_one_way = from.is_some() || to.is_some();
        let forms = [groups.is_some(), isolate.is_some(), is_one_way, shape.is_some()];
        match forms.iter().filter(|form| **form).count() {
            0 => self.report("", "an empty partition", help),
            1 => {}
            _ => self.report("", "more than one form of partition", help),
        }
        if is_one_way && from.is_some() != to.is_some() {
            let missing_field = if from.is_some() { "to" } else { "from" };
            let message = format!("a one-way partition without `{missing_field}`");
            self.report("", message, help);
        }
        if groups.as_ref().is_some_and(Vec::is_empty) {
            let help = Some("list at least one group; the nodes not listed form one more");
            self.report("groups", "a partition without groups", help);
        }
    }

    fn check_shape(&mut self, partition: &Partition) {
        let Some(shape) = partition.shape else {
            for (name, given) in [("around", &partition.around), ("without", &partition.without)] {
                if given.is_some() {
                    let help = Some("give a `shape`, or leave it out");
                    self.report(name, format!("`{name}` without a `shape`"), help);
                }
            }
            return;
        };
        if partition.around.is_some() && !shape.has_middle() {
            let help = Some("leave it out, or choose `bridge`, `quorum-loss` or `constrained`");
            self.report("around", "this shape has no middle", help);
        }
        if partition.without.is_some() && shape != PartitionShape::Constrained {
            let help = Some("leave it out, or choose that shape");
            self.report("without", "only the shape `constrained` cuts a node off", help);
        }
        let cluster = &self.checker.scenario.cluster;
        let min_nodes = shape.min_nodes();
        if cluster.nodes < min_nodes && cluster.has_valid_size() {
            let message =
                format!("this shape takes {min_nodes} nodes, the cluster has {}", cluster.nodes);
            self.report("shape", message, Some("raise `cluster.nodes`, or choose another shape"));
        }
    }

    fn check_target(&mut self, field: &str, target: Option<&Target>) {
        if let Some(target) = target {
            self.checker.check_target(&self.path_of(field), target);
        }
    }

    /// Checks the ends of links. Unlike other targets, they may be clients.
    fn check_ends(&mut self, field: &str, target: Option<&Target>) {
        match target {
            Some(Target::Together(targets)) if !targets.is_empty() => {
                for (index, target) in targets.iter().enumerate() {
                    self.check_ends(&format!("{field}[{index}]"), Some(target));
                }
            }
            _ => self.check_target(field, target.filter(|target| !self.is_client(target))),
        }
    }

    fn is_client(&self, target: &Target) -> bool {
        target.as_client(self.checker.roles()).is_some()
    }

    fn check_ratio(&mut self, ratio: Ratio) {
        if ratio == Ratio::default() {
            let help = Some("give a share such as \"50%\", or leave the fault out");
            self.report("ratio", "with a share of 0% the fault has no effect", help);
        }
    }

    fn check_record_kind(&mut self, kind: &Option<String>) {
        if let Some(kind) = kind {
            self.check_name("records", "kind of records", kind, |names| {
                names.record_kinds.to_vec()
            });
        }
    }

    /// Reports a name that the system does not define. `known` selects the names of this category.
    fn check_name(
        &mut self,
        field: &str,
        category: &str,
        name: &str,
        known: fn(SystemNames) -> Vec<&'static str>,
    ) {
        if let Some(known) = self.checker.names.map(known).filter(|known| !known.contains(&name)) {
            let help = suggest_name(name, "known here", known);
            let help = help.as_deref().or(Some("the system defines none: leave it out"));
            self.report(field, self.checker.describe_unknown(category, name), help);
        }
    }

    /// Reports a mistake in `field`. An empty name means the whole object.
    fn report(&mut self, field: &str, message: impl Into<String>, help: Option<&str>) {
        self.checker.add(&self.path_of(field), message, help.map(str::to_owned));
    }

    fn path_of(&self, field: &str) -> String {
        if field.is_empty() { self.path.clone() } else { format!("{}.{field}", self.path) }
    }
}
