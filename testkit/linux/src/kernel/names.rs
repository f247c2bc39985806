//! The host names that programs can resolve. As in a container, `/etc/hosts` has only the names of the own node, and a name
//! server knows the others. Resolvers keep that file for long, but ask the server each time.
//!
//! The server is part of the node's kernel, so no fault of the network reaches it. If a program takes its port, `/etc/hosts`
//! lists all nodes instead.

use super::Kernel;
use interregnum_core::{NodeId, NodeSet};
use interregnum_net::{Outbound, Protocol};
use simple_dns::rdata::{PTR, RData};
use simple_dns::{CLASS, Name, Packet, PacketFlag, RCODE, ResourceRecord, header_buffer};
use std::ffi::c_int;
use std::fmt::Write;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

const SERVER_ADDRESS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 53);
const MAX_QUERY_BYTES: usize = 4_096;
/// A name may vanish at any time, so no resolver may keep an answer.
const SECONDS_TO_LIVE: u32 = 0;
/// So many addresses fit into the 512 bytes that each resolver takes over UDP.
const MAX_ANSWERS: usize = 25;

impl Kernel {
    /// Returns the text of `/etc/hosts`.
    pub(super) fn hosts_file(&self) -> String {
        let hosts = &self.net.hosts;
        let mut text = "127.0.0.1 localhost\n::1 ip6-localhost ip6-loopback\n".to_owned();
        if self.name_server.is_some() {
            // A name that other nodes share must lead to them, too.
            let mut names = self.names_of(hosts.own);
            names.retain(|name| self.nodes_named(name).len() == 1);
            _ = writeln!(text, "{} {}", hosts.address_of(hosts.own), names.join(" "));
            return text;
        }
        for node in hosts.all.difference(self.unknown_names).iter() {
            _ = writeln!(text, "{} {}", hosts.address_of(node), self.names_of(node).join(" "));
        }
        text
    }

    fn nodes_named(&self, wanted: &str) -> NodeSet {
        let has_name = |node: &NodeId| {
            self.names_of(*node).iter().any(|name| name.eq_ignore_ascii_case(wanted))
        };
        self.net.hosts.all.iter().filter(has_name).collect()
    }

    /// Returns the node whose address a name such as `1.2.0.10.in-addr.arpa` stands for.
    fn node_of_reverse_name(&self, name: &str) -> Option<NodeId> {
        let reversed: Ipv4Addr =
            name.to_ascii_lowercase().strip_suffix(".in-addr.arpa")?.parse().ok()?;
        let address = IpAddr::from(Ipv4Addr::from_bits(reversed.to_bits().swap_bytes()));
        self.net.hosts.all.iter().find(|node| self.net.hosts.address_of(*node) == address)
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
        if self.name_server.is_none() {
            self.missed_names = self.missed_names.union(self.unknown_names);
        }
    }

    pub(super) fn start_name_server(&mut self) {
        let socket = self.net.open(Protocol::Udp, false, false).expect("a new life has no sockets");
        self.net.bind(socket, SERVER_ADDRESS).expect("a new life has no sockets");
        self.name_server = Some(socket);
    }

    /// A program that is a name server itself gets the port.
    pub(super) fn make_room_for(&mut self, socket: c_int, address: SocketAddr) {
        let ip = address.ip().to_canonical();
        if address.port() == SERVER_ADDRESS.port()
            && (ip.is_unspecified() || ip == SERVER_ADDRESS.ip())
            && self.net.protocol(socket) == Some(Protocol::Udp)
            && let Some(server) = self.name_server.take()
        {
            self.net.close(server);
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
        let Ok(query) = Packet::parse(bytes) else {
            let mut refusal = Packet::new_reply(header_buffer::id(bytes).ok()?);
            *refusal.rcode_mut() = RCODE::NotImplemented;
            return refusal.build_bytes_vec().ok();
        };
        let question = query.questions.first()?;
        let wanted = question.qname.to_string();
        let mut reply = Packet::new_reply(query.id());
        reply.set_flags(PacketFlag::AUTHORITATIVE_ANSWER | PacketFlag::RECURSION_AVAILABLE);
        if query.has_flags(PacketFlag::RECURSION_DESIRED) {
            reply.set_flags(PacketFlag::RECURSION_DESIRED);
        }
        reply.questions.push(question.clone());
        let reverse = self.node_of_reverse_name(&wanted);
        let named = self.nodes_named(&wanted);
        self.missed_names = self.missed_names.union(named.intersection(self.unknown_names));
        let known = named.difference(self.unknown_names);
        if known.is_empty() && reverse.is_none() {
            *reply.rcode_mut() = RCODE::NameError;
        }
        let mut answers = Vec::new();
        for node in known.iter().take(MAX_ANSWERS) {
            if let IpAddr::V4(address) = self.net.hosts.address_of(node) {
                answers.push(RData::A(address.into()));
            }
        }
        let host = reverse.map(|node| self.names_of(node).remove(0));
        if let Some(host) = &host {
            answers.push(RData::PTR(PTR(Name::new_unchecked(host))));
        }
        for data in answers {
            let record =
                ResourceRecord::new(question.qname.clone(), CLASS::IN, SECONDS_TO_LIVE, data);
            if record.match_qtype(question.qtype) {
                reply.answers.push(record);
            }
        }
        reply.build_bytes_vec_compressed().ok()
    }
}
