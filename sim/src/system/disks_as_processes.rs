//! A system with its shared disks as processes, so that it can be searched. Checks see the same events as in a run.

use super::{
    Chunk, ClientContext, ClosedLoop, ExplorableSystem, Setup, SufficientSets, System, Tolerance,
    Workload,
};
use crate::check::{Check, LayerCheck, Property, View, layer_event};
use crate::cluster::{Deployed, Deployment};
use crate::scenario::Mistake;
use crate::system::{Classifier, Description};
use interregnum_core::networked::{Message, Networked, SharesDisks};
use interregnum_core::{DiskPlace, Fingerprint, Layered, Machine, NodeId, ProcessId, Span, Volume};

/// The system `S`, with its shared disks as processes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DisksAsProcesses<S>(pub S);

type Process<S> = Networked<<S as System>::Process>;

impl<S: System<Process: SharesDisks>> System for DisksAsProcesses<S> {
    type Process = Process<S>;
    type Settings = S::Settings;
    type Load = S::Load;

    const ID: &'static str = S::ID;
    const ABOUT: &'static str = S::ABOUT;
    const CLASSIFIER: Classifier<Process<S>> = Classifier {
        is_answer: S::CLASSIFIER.is_answer,
        message_class: |message| match message {
            Message::Own(message) => (S::CLASSIFIER.message_class)(message),
            Message::Request { .. } | Message::Answer { .. } => "",
        },
        ends_claims: |event| (S::CLASSIFIER.ends_claims)(&layer_event(event)?),
        ..Classifier::DEFAULT
    };

    fn properties(&self) -> Vec<Property> {
        self.0.properties()
    }

    /// Records on a shared disk are stored on the first volume of the disk's node.
    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Process<S>>, Vec<Mistake>> {
        let Deployment { processes, shared_disks } = self.0.deploy(&setup.for_system())?;
        let node_count = setup.scenario.cluster.nodes;
        let mut deployed: Vec<_> = Vec::new();
        let mut shared_records: Vec<(DiskPlace, <S::Process as Machine>::Record)> = Vec::new();
        for Deployed { id, config, records, running } in processes {
            let is_shared = |(place, _): &(DiskPlace, _)| matches!(place.volume, Volume::Shared(_));
            let (shared, records) = records.into_iter().partition(is_shared);
            shared_records.extend::<Vec<_>>(shared);
            deployed.push(Deployed { id, config: Some(config), records, running });
        }
        for disk in (node_count..node_count.saturating_add(shared_disks)).map(NodeId) {
            let disk_records =
                shared_records.iter().filter(|(place, _)| place.volume == Volume::Shared(disk));
            let to_local = |place: DiskPlace| DiskPlace { volume: Volume::Local(0), ..place };
            let records = disk_records.map(|(place, record)| (to_local(*place), *record)).collect();
            let id = ProcessId::main(disk);
            deployed.push(Deployed { id, config: None, records, running: true });
        }
        Ok(Deployment { processes: deployed, shared_disks: 0 })
    }

    /// A search has its own clients.
    fn workload(&self, _: &Setup<'_, Self>) -> Result<Box<dyn Workload<Process<S>>>, Vec<Mistake>> {
        let call = |_, _: &mut ClientContext<'_, Process<S>>| {};
        Ok(Box::new(ClosedLoop { clients: 0, pause: Span::ZERO, patience: Span::ZERO, call }))
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Process<S>>>> {
        let checks = self.0.checks(&setup.for_system()).into_iter();
        checks.map(|check| Box::new(LayerCheck::networked(check)) as Box<dyn Check<_>>).collect()
    }

    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance {
        self.0.tolerance(&setup.for_system())
    }

    fn core(&self, setup: &Setup<'_, Self>, _: View<'_, Process<S>>) -> SufficientSets {
        SufficientSets::majority(setup.scenario.cluster.nodes)
    }

    fn chunk(&self, setup: &Setup<'_, Self>, place: DiskPlace) -> Chunk {
        self.0.chunk(&setup.for_system(), place)
    }

    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        self.0.calm_bound(&setup.for_system())
    }

    fn description(&self) -> Description<'_> {
        Description { parts: self.0.description().parts, ..Description::default() }
    }

    fn glance(process: &Process<S>) -> String {
        match process.layer() {
            Some(machine) => S::glance(machine),
            None => "a disk".to_owned(),
        }
    }
}

impl<S> ExplorableSystem for DisksAsProcesses<S>
where
    S: ExplorableSystem<Process: SharesDisks>,
{
    fn script(&self, setup: &Setup<'_, Self>) -> Vec<Vec<<S::Process as Machine>::Call>> {
        self.0.script(&setup.for_system())
    }

    fn is_refusal(reply: &<S::Process as Machine>::Reply) -> bool {
        S::is_refusal(reply)
    }

    fn computers(&self, setup: &Setup<'_, Self>) -> Option<u8> {
        Some(setup.scenario.cluster.nodes)
    }

    fn within(&self, process: &Process<S>) -> bool {
        process.layer().is_none_or(|machine| self.0.within(machine))
    }

    /// A disk makes no decisions.
    fn decided(&self, process: &Process<S>) -> Fingerprint {
        process.layer().map_or(Fingerprint(0), |machine| self.0.decided(machine))
    }
}
