//! The state of a cluster, as the answers of its nodes show it.

use crate::args::WantedNode;
use crate::cluster::{Cluster, SETTINGS_FILE, suggestion};
use crate::exit::Failure;
use crate::peers;
use crate::protocol::{MemberReport, NodeReport, PeerRequest, Spare};
use crate::roster::Roster;
use crate::settings::{Member, check_members};
use interregnum_core::{NodeId, NodeSet};
use interregnum_host::Keys;
use std::collections::{BTreeMap, BTreeSet};

/// The reason why a step cannot be taken.
pub(super) enum Obstacle {
    /// A node may only be starting, or slow.
    Passing(String),
    Lasting(Failure),
}

pub(super) struct Survey<'c> {
    pub(super) sender: (&'c Cluster, &'c Keys),
    /// The newest nodes that any answer has named.
    pub(super) roster: Roster,
    /// The answers to the last request, by address.
    pub(super) reports: BTreeMap<String, NodeReport>,
}

impl Survey<'_> {
    pub(super) fn ask<'a>(
        &mut self,
        addresses: impl Iterator<Item = &'a str>,
        request: &PeerRequest,
    ) {
        self.reports = peers::ask_addresses(self.sender, addresses, request);
        self.reports.values().for_each(|report| self.roster.adopt(report.roster()));
    }

    /// Asks these addresses and the members, and then the members and spares that their answers name.
    pub(super) fn explore(&mut self, given: &[&str]) -> Result<(), Obstacle> {
        let (mut asked, mut reports) = (BTreeSet::new(), BTreeMap::new());
        loop {
            let spares = self.spares().map(|spare| spare.node.address.clone());
            let known = self
                .member_addresses()
                .into_iter()
                .chain(spares)
                .chain(given.iter().map(|text| (*text).to_owned()));
            let new: Vec<_> = known.filter(|address| asked.insert(address.clone())).collect();
            if new.is_empty() {
                break;
            }
            self.ask(new.iter().map(String::as_str), &PeerRequest::Report);
            reports.extend(self.reports.clone());
        }
        self.reports = reports;
        match self.answering_members().is_empty() {
            false => Ok(()),
            true => Err(Obstacle::Passing(format!(
                "none of {} answers: they are down, or their key or {SETTINGS_FILE} differs. If they were replaced, add the \
                 address of a present member to its name in the list",
                self.roster
            ))),
        }
    }

    pub(super) fn member_addresses(&self) -> Vec<String> {
        self.roster.members().iter().map(|node| self.roster.address(node).to_owned()).collect()
    }

    fn spares(&self) -> impl Iterator<Item = &Spare> {
        self.reports
            .values()
            .filter_map(|report| report.member.as_ref())
            .flat_map(|member| &member.spares)
    }

    pub(super) fn member_report(&self, node: &Member) -> Option<&MemberReport> {
        self.reports.get(&node.address)?.member.as_ref().filter(|report| report.name == node.name)
    }

    /// Returns the answer of a known node, at whatever address. Only a founder can be too old to name its id.
    fn report_of(&self, id: NodeId) -> Option<&NodeReport> {
        let known = self.roster.nodes.get(&id)?;
        let is_it = |(address, report): &(&String, &NodeReport)| match &report.member {
            Some(member) => member.id == Some((id, known.disk)),
            None => **address == known.address,
        };
        self.reports.iter().find(is_it).map(|(_, report)| report)
    }

    fn answering_members(&self) -> NodeSet {
        self.roster.members().iter().filter(|node| self.report_of(*node).is_some()).collect()
    }

    /// Returns the future members with their addresses, if a change to them is safe.
    pub(super) fn check(&self, wanted: &[WantedNode]) -> Result<Vec<Member>, Obstacle> {
        let lasting = |text| Obstacle::Lasting(Failure::failed(text));
        let (roster, answering) = (&self.roster, self.answering_members());
        let is_old =
            |node: &NodeId| self.report_of(*node).is_some_and(|report| report.member.is_none());
        if let Some(old) = answering.iter().find(is_old) {
            let name = roster.name(old);
            return Err(lasting(format!(
                "node {name} runs a release that cannot change the members; upgrade it first"
            )));
        }
        if !answering.is_majority_of(roster.members()) {
            let silent: Vec<_> = roster
                .members()
                .difference(answering)
                .iter()
                .map(|node| roster.name(node))
                .collect();
            return Err(Obstacle::Passing(format!(
                "a change needs a majority of the present members, but there is no answer from {}. Start them, and check that \
                 this computer's key and {SETTINGS_FILE} are exact copies of theirs. Only if they are lost for good, found the cluster anew with `regent init --again`",
                silent.join(", ")
            )));
        }
        let is_in_place = |node: &NodeId| self.reports.contains_key(roster.address(*node));
        let in_place: NodeSet = answering.iter().filter(is_in_place).collect();
        if roster.members().len() > 1 && !in_place.is_majority_of(roster.members()) {
            return Err(Obstacle::Passing(format!(
                "a majority must still answer at {roster} to agree on new addresses; move fewer nodes at once, or replace them"
            )));
        }
        let future =
            wanted.iter().map(|node| self.with_address(node)).collect::<Result<Vec<_>, _>>()?;
        check_members(&future).map_err(|text| Obstacle::Lasting(Failure::usage(text)))?;
        future.iter().try_for_each(|node| self.check_node(node))?;
        let staying: NodeSet =
            future.iter().filter_map(|node| Some(self.member_report(node)?.id?.0)).collect();
        let is_active =
            |node: &NodeId| self.report_of(*node).is_some_and(|report| !report.is_drained);
        match answering.difference(staying).iter().find(is_active).map(|node| roster.name(node)) {
            Some(name) => Err(lasting(format!(
                "node {name} would be removed, and its programs killed; first run `regent drain {name}` on a member. The \
                 list must name all nodes that are to stay"
            ))),
            None => Ok(future),
        }
    }

    /// Returns the addresses of the spares with this name.
    fn spares_named<'s>(&'s self, name: &'s str) -> impl Iterator<Item = &'s str> {
        let is_spare = |report: &MemberReport| {
            report.id.is_none_or(|(id, _)| !self.roster.nodes.contains_key(&id))
        };
        let answering = self.reports.iter().filter(move |(_, report)| {
            report.member.as_ref().is_some_and(|report| report.name == name && is_spare(report))
        });
        let reported = self.spares().filter(move |spare| spare.node.name == name);
        answering.map(|(address, _)| &**address).chain(reported.map(|spare| &*spare.node.address))
    }

    fn with_address(&self, WantedNode { name, address }: &WantedNode) -> Result<Member, Obstacle> {
        let member = self.roster.find(name).ok().map(|id| self.roster.address(id));
        let known: BTreeSet<_> = member.into_iter().chain(self.spares_named(name)).collect();
        if address.is_none() && known.len() > 1 {
            let choices: Vec<_> = known.iter().map(|address| format!("{name}={address}")).collect();
            return Err(Obstacle::Lasting(Failure::usage(format!(
                "a spare has the name {name}, too; write {}",
                choices.join(" or ")
            ))));
        }
        let Some(address) = address.as_deref().or(known.first().copied()) else {
            let spares = self.spares().map(|spare| &*spare.node.name);
            let known = self.roster.member_names().into_iter().chain(spares);
            let hint = suggestion(name, known.collect::<BTreeSet<_>>().into_iter());
            return Err(Obstacle::Lasting(Failure::usage(format!(
                "a new node needs its address, as in {name}=10.0.0.4:7400, and no member or spare is named `{name}`{hint}"
            ))));
        };
        Ok(Member { name: name.clone(), address: address.to_owned() })
    }

    /// Fails unless a future member answers, and is a member or a spare with an unused id.
    fn check_node(&self, node: &Member) -> Result<(), Obstacle> {
        let Member { name, address } = node;
        let Some(report) = self.reports.get(address).and_then(|report| report.member.as_ref())
        else {
            let is_it = |report: &NodeReport| {
                report.member.as_ref().is_some_and(|member| member.name == *name)
            };
            let elsewhere = self.reports.iter().find(|(_, report)| is_it(report));
            let elsewhere = elsewhere.map_or(String::new(), |(other, _)| {
                format!(", but a node of that name does at {other}")
            });
            return Err(Obstacle::Passing(format!(
                "node {name} does not answer at {address}{elsewhere}. Check the address, and that its service runs with the \
                 cluster's key and {SETTINGS_FILE}; a new disk first needs `regent join`"
            )));
        };
        let known = report.id.and_then(|(id, disk)| Some((self.roster.nodes.get(&id)?, disk)));
        let reason = match known {
            _ if report.name != *name => {
                let text = format!("the node at {address} is named {}, not {name}", report.name);
                return Err(Obstacle::Lasting(Failure::usage(text)));
            }
            Some((known, disk)) if known.disk != disk => {
                "has an id that another node has taken since"
            }
            Some((known, _)) if !known.is_member => "was removed, and cannot return with its data",
            _ => return Ok(()),
        };
        Err(Obstacle::Lasting(Failure::failed(format!(
            "node {name} {reason}; {}",
            self.fresh_start(node)
        ))))
    }

    /// Returns the steps that turn a node into a new spare.
    pub(super) fn fresh_start(&self, Member { name, address }: &Member) -> String {
        format!(
            "on its computer, stop the service, delete the folder {name}/generation-{}, run `regent join {name}={address}`, and \
             start the service again",
            self.sender.0.settings.generation
        )
    }

    /// Returns the ids that no node has, as far as the answers tell.
    pub(super) fn unused_ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        let answering =
            self.reports.values().filter_map(|report| Some(report.member.as_ref()?.id?.0));
        let taken: Vec<_> = answering.chain(self.spares().filter_map(|spare| spare.id)).collect();
        (self.roster.id_count()..NodeSet::CAPACITY)
            .map(NodeId)
            .filter(move |id| !taken.contains(id))
    }
}
