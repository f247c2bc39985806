//! The host names that programs can resolve: in `/etc/hosts`, and during the fault `unknown_name` also from a name server.
//!
//! That fault takes lines out of the file. Some resolvers read the file only once, and ask the name server of
//! `/etc/resolv.conf` for each name that it lacked. So that server runs from the first such read until the node stops. Others
//! read the file again only if it is newer than their copy, so from then on it always has the present time.

use super::Kernel;
use crate::Protocol;
use interregnum_core::NodeId;
use interregnum_net::Outbound;
use simple_dns::rdata::RData;
use simple_dns::{CLASS, Packet, PacketFlag, QTYPE, RCODE, ResourceRecord, TYPE};
use std::fmt::Write;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

const SERVER_ADDRESS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 53);
const MAX_QUERY_BYTES: usize = 4_096;
/// A name may vanish at any time, so no resolver may keep an answer.
const SECONDS_TO_LIVE: u32 = 0;

impl Kernel {
    /// Returns the text of `/etc/hosts`.
    pub(super) fn hosts_file(&self) -> String {
        let hosts = &self.net.hosts;
        let mut text = "127.0.0.1 localhost\n::1 ip6-localhost ip6-loopback\n".to_owned();
        for node in hosts.all.difference(self.unknown_names).iter() {
            _ = writeln!(text, "{} {}", hosts.address_of(node), self.names_of(node).join(" "));
        }
        text
    }

    /// A reverse lookup returns the first name.
    fn names_of(&self, node: NodeId) -> Vec<String> {
        let mut names = Vec::new();
        for (kind, nodes) in &self.net.hosts.kinds {
            if let Some(position) = nodes.iter().position(|member| member == node) {
                names.push(format!("{kind}-{position}"));
                names.push((*kind).to_owned());
            }
        }
        names.push(node.to_string());
        let further = self.launch.further_names.iter().filter(|(owner, _)| *owner == node);
        names.extend(further.map(|(_, name)| name.clone()));
        if node == self.net.hosts.own {
            names.retain(|name| *name != self.launch.host_name);
            names.insert(0, self.launch.host_name.clone());
        }
        names
    }

    pub(super) fn note_read_of_hosts_file(&mut self) {
        self.missed_names = self.missed_names.union(self.unknown_names);
        if self.unknown_names.is_empty() || self.name_server.is_some() {
            return;
        }
        self.has_changing_names = true;
        let Ok(socket) = self.net.open(Protocol::Udp, false, false) else { return };
        if self.net.bind(socket, SERVER_ADDRESS).is_ok() {
            self.name_server = Some(socket);
        } else {
            // A program of the node is its name server.
            self.net.close(socket);
        }
    }

    /// A program that is a name server itself gets the port.
    pub(super) fn make_room_at(&mut self, address: SocketAddr) {
        if address.port() == SERVER_ADDRESS.port()
            && let Some(socket) = self.name_server.take()
        {
            self.net.close(socket);
        }
    }

    pub(super) fn answer_name_queries(&mut self) {
        let Some(socket) = self.name_server else { return };
        while let Ok(query) = self.net.receive(socket, MAX_QUERY_BYTES, 0) {
            if let Some(reply) = self.reply_to(&query.bytes) {
                _ = self.net.send(socket, &Outbound { to: query.from, ..Outbound::new(&[&reply]) });
            }
        }
    }

    /// Returns `None` if the bytes are no query.
    fn reply_to(&mut self, bytes: &[u8]) -> Option<Vec<u8>> {
        let query = Packet::parse(bytes).ok()?;
        let question = query.questions.first()?;
        let wanted = question.qname.to_string();
        let mut reply = Packet::new_reply(query.id());
        reply.set_flags(PacketFlag::AUTHORITATIVE_ANSWER | PacketFlag::RECURSION_AVAILABLE);
        reply.questions.push(question.clone());
        *reply.rcode_mut() = RCODE::NameError;
        for node in self.net.hosts.all.iter() {
            if !self.names_of(node).iter().any(|name| name.eq_ignore_ascii_case(&wanted)) {
                continue;
            }
            if self.unknown_names.contains(node) {
                self.missed_names.insert(node);
                continue;
            }
            *reply.rcode_mut() = RCODE::NoError;
            if let IpAddr::V4(address) = self.net.hosts.address_of(node)
                && question.qtype == QTYPE::TYPE(TYPE::A)
            {
                let name = question.qname.clone();
                let data = RData::A(address.into());
                reply.answers.push(ResourceRecord::new(name, CLASS::IN, SECONDS_TO_LIVE, data));
            }
        }
        reply.build_bytes_vec().ok()
    }
}
