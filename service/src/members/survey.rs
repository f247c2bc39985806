//! The state of a cluster, as the answers of its nodes show it.

use crate::args::WantedNode;
use crate::cluster::{SETTINGS_FILE, suggestion};
use crate::exit::Failure;
use crate::peers::{self, Answers, Credentials, PeerError};
use crate::protocol::{MemberReport, NodeReport, PeerRequest, Spare, TableReport, UNKNOWN_REQUEST};
use crate::roster::Roster;
use crate::settings::{Member, check_members};
use interregnum_core::{NodeId, NodeSet};
use std::collections::BTreeSet;

/// The reason why a step cannot be taken.
pub(super) enum Obstacle {
    /// A node may only be starting, or slow.
    Passing(String),
    Lasting(Failure),
}

pub(super) struct Survey<'c> {
    pub(super) sender: Credentials<'c>,
    /// The newest nodes that any answer has named.
    pub(super) roster: Roster,
    /// The answers to the last request, by address.
    pub(super) answers: Answers<String>,
}

impl Survey<'_> {
    pub(super) fn ask<'a>(
        &mut self,
        addresses: impl Iterator<Item = &'a str>,
        request: &PeerRequest,
    ) {
        self.answers = peers::ask_addresses(self.sender, addresses, request);
        for report in self.answers.reports.values() {
            self.roster.adopt(report.roster());
        }
    }

    /// Asks these addresses and the members, and then the members and spares that their answers name.
    pub(super) fn explore(&mut self, given: &[&str]) -> Result<(), Obstacle> {
        let mut asked = BTreeSet::new();
        let mut all = Answers::default();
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
            all.reports.extend(self.answers.reports.clone());
            all.errors.append(&mut self.answers.errors);
        }
        self.answers = all;
        match self.answering_members().is_empty() {
            false => Ok(()),
            true if !self.answers.errors.is_empty() => {
                Err(Obstacle::Passing(format!("no member is reached{}", self.answers.reasons())))
            }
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
        self.answers
            .reports
            .values()
            .filter_map(|report| report.member.as_ref())
            .flat_map(|member| &member.spares)
    }

    pub(super) fn member_report(&self, node: &Member) -> Option<&MemberReport> {
        self.answers
            .reports
            .get(&node.address)?
            .member
            .as_ref()
            .filter(|report| report.name == node.name)
    }

    /// Returns the answer of a known node, at whatever address. Only a founder can be too old to name its id.
    fn report_of(&self, id: NodeId) -> Option<&NodeReport> {
        let known = self.roster.nodes.get(&id)?;
        let is_it = |(address, report): &(&String, &NodeReport)| match &report.member {
            Some(member) => member.id == Some((id, known.disk)),
            None => **address == known.address,
        };
        self.answers.reports.iter().find(is_it).map(|(_, report)| report)
    }

    /// Returns the reason why a node has sent no report, or `silence` if none is known.
    pub(super) fn error_of(&self, Member { name, address }: &Member, silence: &str) -> Obstacle {
        Obstacle::Passing(match self.answers.errors.get(address) {
            Some(error) => format!("node {name}: {error}"),
            None => format!("node {name} {silence}"),
        })
    }

    /// Returns the knowledge of the members that have a majority.
    pub(super) fn tables(&self) -> impl Iterator<Item = &TableReport> {
        self.roster.members().iter().filter_map(|node| self.report_of(node)?.table.as_ref())
    }

    /// Returns the members that answer, or that another member sees renew their sessions.
    pub(super) fn running_members(&self) -> NodeSet {
        let renewing = self.tables().flat_map(|table| &table.renewing).copied().collect();
        self.answering_members().union(renewing).intersection(self.roster.members())
    }

    pub(super) fn is_drained(&self, name: &str) -> bool {
        let orders = self
            .answers
            .reports
            .values()
            .filter_map(|report| report.drain_orders.as_ref()?.get(name));
        orders.max().is_some_and(|order| order.is_drained)
    }

    /// Returns the members that are not among these future ones.
    pub(super) fn leaving(&self, future: &[Member]) -> NodeSet {
        let staying = future.iter().filter_map(|node| Some(self.member_report(node)?.id?.0));
        self.roster.members().difference(staying.collect())
    }

    /// Lists the nodes that would leave, move and join.
    pub(super) fn differences(&self, future: &[Member]) -> String {
        let roster = &self.roster;
        let removed = self
            .leaving(future)
            .iter()
            .map(|id| format!("{}={} leaves", roster.name(id), roster.address(id)));
        let changed = future.iter().filter_map(|node @ Member { name, address }| {
            match self.member_report(node)?.id.and_then(|(id, _)| roster.nodes.get(&id)) {
                Some(known) => {
                    (known.address != *address).then(|| format!("{name} moves to {address}"))
                }
                None => Some(format!("{name}={address} joins")),
            }
        });
        removed.chain(changed).collect::<Vec<_>>().join(", ")
    }

    fn answering_members(&self) -> NodeSet {
        self.roster.members().iter().filter(|node| self.report_of(*node).is_some()).collect()
    }

    /// Returns the future members with their addresses, if they and a majority of the present ones answer.
    pub(super) fn check(&self, wanted: &[WantedNode]) -> Result<Vec<Member>, Obstacle> {
        let lasting = |text| Obstacle::Lasting(Failure::failed(text));
        let roster = &self.roster;
        let answering = self.answering_members();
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
            let advice = if !self.answers.errors.is_empty() {
                self.answers.reasons()
            } else if self.tables().next().is_some() {
                ". A majority runs, so check the network between it and this computer".to_owned()
            } else {
                format!(
                    ". Start them, and check that this computer's key and {SETTINGS_FILE} are exact copies of theirs. Only if \
                     they are lost for good, found the cluster anew with `regent init --again`"
                )
            };
            return Err(Obstacle::Passing(format!(
                "a change needs a majority of the present members, but there is no answer from {}{advice}",
                silent.join(", ")
            )));
        }
        let is_in_place = |node: &NodeId| self.answers.reports.contains_key(roster.address(*node));
        let in_place: NodeSet = answering.iter().filter(is_in_place).collect();
        if roster.members().len() > 1 && !in_place.is_majority_of(roster.members()) {
            return Err(Obstacle::Passing(format!(
                "a majority must still answer at {roster} to agree on new addresses; move fewer nodes at once, or replace them"
            )));
        }
        let future =
            wanted.iter().map(|node| self.with_address(node)).collect::<Result<Vec<_>, _>>()?;
        check_members(&future).map_err(|text| Obstacle::Lasting(Failure::usage(text)))?;
        for node in &future {
            self.check_node(node)?;
        }
        Ok(future)
    }

    /// Fails unless each node that would be removed is drained, or has stopped renewing its session. Members of earlier
    /// releases do not tell that; with them, it is enough that the command `has_waited` in vain.
    pub(super) fn check_leaving(
        &self,
        future: &[Member],
        has_waited: bool,
    ) -> Result<(), Obstacle> {
        for node in self.leaving(future).iter() {
            let name = self.roster.name(node);
            let refusal = format!(
                "node {name} would be removed, and its programs killed; first run `regent drain {name}` on a member. The list \
                 must name all nodes that are to stay"
            );
            let leads =
                self.tables().any(|table| table.holders.values().any(|holder| *holder == node));
            let has_majority =
                self.answers.reports.values().any(|report| report.has_majority == Some(true));
            return Err(match self.report_of(node) {
                Some(report) if !report.is_drained => Obstacle::Lasting(Failure::failed(refusal)),
                None if self.tables().next().is_none() && !(has_waited && has_majority) => {
                    Obstacle::Passing(format!(
                        "node {name} does not answer, and no member has a majority to tell if it still runs; see `regent status`"
                    ))
                }
                None if self.running_members().contains(node)
                    && (leads || !self.is_drained(name)) =>
                {
                    Obstacle::Passing(format!(
                        "{refusal}. It does not answer here, but it renews its term"
                    ))
                }
                _ => continue,
            });
        }
        Ok(())
    }

    /// Returns the addresses of the spares with this name.
    fn spares_named<'s>(&'s self, name: &'s str) -> impl Iterator<Item = &'s str> {
        let is_spare = |report: &MemberReport| {
            report.id.is_none_or(|(id, _)| !self.roster.has_admitted(id, &report.name))
        };
        let answering = self.answers.reports.iter().filter(move |(_, report)| {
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

    /// Fails unless a future member answers, and is a member or a spare that can start and has an unused id.
    pub(super) fn check_node(&self, node: &Member) -> Result<(), Obstacle> {
        let Member { name, address } = node;
        let Some(report) =
            self.answers.reports.get(address).and_then(|report| report.member.as_ref())
        else {
            let is_it = |report: &NodeReport| {
                report.member.as_ref().is_some_and(|member| member.name == *name)
            };
            let elsewhere = self.answers.reports.iter().find(|(_, report)| is_it(report));
            let elsewhere = elsewhere.map_or(String::new(), |(other, _)| {
                format!(", but a node of that name does at {other}")
            });
            return Err(self.error_of(node, &format!(
                "does not answer at {address}{elsewhere}. Check the address, and that its service runs with the \
                 cluster's key and {SETTINGS_FILE}; a new disk first needs `regent join`"
            )));
        };
        let known = report.id.and_then(|(id, disk)| Some((self.roster.nodes.get(&id)?, disk)));
        let reason = match known {
            _ if report.name != *name => {
                let text = format!("the node at {address} is named {}, not {name}", report.name);
                // The host name of a member may just be moving.
                let is_member =
                    self.roster.find(name).is_ok_and(|id| self.roster.address(id) == address);
                return Err(if is_member {
                    Obstacle::Passing(text)
                } else {
                    Obstacle::Lasting(Failure::usage(text))
                });
            }
            Some((known, disk)) if known.disk != disk => {
                "has an id that another node has taken since"
            }
            Some((known, _)) if !known.is_member => "was removed, and cannot return with its data",
            None => {
                let refuse =
                    |text| Err(Obstacle::Lasting(Failure::failed(format!("node {name}: {text}"))));
                return self.answers.reports[address]
                    .start_obstacle
                    .as_ref()
                    .map_or(Ok(()), refuse);
            }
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
            self.sender.cluster.settings.generation
        )
    }

    /// Asks the members to keep an id for a spare. Returns true if a majority does, so that no other command can give the id
    /// away, and false if another spare came first. A member that is moving answers at its address in `future`.
    pub(super) fn reserve(
        &mut self,
        id: NodeId,
        spare: &Member,
        future: &[Member],
    ) -> Result<bool, Obstacle> {
        let mut addresses = self.member_addresses();
        addresses.extend(future.iter().map(|node| node.address.clone()));
        let request = PeerRequest::Reserve { id, spare: spare.clone() };
        self.ask(addresses.iter().map(String::as_str), &request);
        let mut agreeing = NodeSet::EMPTY;
        let mut has_rival = false;
        for node in self.roster.members().iter() {
            let report = self.report_of(node).and_then(|report| report.member.as_ref());
            let Some(owner) = report.and_then(|report| report.reserved_for.as_ref()) else {
                continue;
            };
            if owner == spare {
                agreeing.insert(node);
            } else {
                has_rival = true;
            }
        }
        if agreeing.is_majority_of(self.roster.members()) {
            return Ok(true);
        }
        if has_rival {
            return Ok(false);
        }
        // Earlier releases keep no ids. With them, `check_node` refuses the second spare that has an id.
        let is_old =
            |error: &PeerError| matches!(error, PeerError::Failed(text) if text == UNKNOWN_REQUEST);
        if self.answers.errors.values().any(is_old) {
            return Ok(true);
        }
        Err(Obstacle::Passing("a majority of the present members no longer answers".to_owned()))
    }

    /// Returns the ids that no node has, as far as the answers tell.
    pub(super) fn unused_ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        let answering =
            self.answers.reports.values().filter_map(|report| Some(report.member.as_ref()?.id?.0));
        let taken: Vec<_> = answering.chain(self.spares().filter_map(|spare| spare.id)).collect();
        (self.roster.id_count()..NodeSet::CAPACITY)
            .map(NodeId)
            .filter(move |id| !taken.contains(id))
    }
}
