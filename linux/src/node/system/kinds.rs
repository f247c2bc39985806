//! Checks the kinds of nodes in the file of `--programs`, and installs their programs.

use super::file::{ProgramsFile, Server};
use super::programs::ProgramReader;
use crate::Hosts;
use crate::node::client::CLIENT_KIND;
use crate::node::installation::Installation;
use crate::node::program::{Program, Role};
use interregnum_core::{NodeId, NodeSet, Span};
use interregnum_files::Level;
use interregnum_sim::scenario::{FileTarget, path_step};
use interregnum_sim::system::NodeKind;
use regex_lite::Regex;

/// The time that a server gets for its first start, if no line tells when it is ready. Computing takes no simulated time.
const ASSUMED_START_TIME: Span = Span::secs(3);
/// These words have a meaning in the targets of faults, or as host names.
const RESERVED_NAMES: [&str; 7] =
    ["all", "majority", "minority", CLIENT_KIND, "clients", FileTarget::WORD, "localhost"];

#[derive(Clone)]
pub(super) struct InstalledKind {
    pub(super) kind: NodeKind,
    pub(super) installation: Installation,
}

impl ProgramReader<'_> {
    /// Returns the kinds of servers, and then that of the clients. The result is complete only if there are no mistakes.
    pub(super) fn install(&mut self, file: &ProgramsFile) -> Vec<InstalledKind> {
        let kinds = self.number_nodes(file);
        if !self.mistakes.is_empty() {
            return Vec::new();
        }
        let named = Vec::from_iter(kinds.iter().map(|kind| (kind.name, kind.nodes)));
        let hosts = Hosts::new(
            NodeId(0),
            named.iter().flat_map(|(_, nodes)| nodes.iter()).collect(),
            named,
        );
        let mut installed = Vec::new();
        for (index, kind) in kinds.into_iter().enumerate() {
            let server = file.servers.get(index);
            let path =
                if server.is_some() { format!("servers[{index}]") } else { "client".to_owned() };
            let fields = server.map_or(file.client.program_fields(), Server::program_fields);
            let mut program = self.program(&path, fields, &hosts);
            match server {
                Some(server) => self.add_server_fields(&path, server, &hosts, &mut program),
                None => program.is_client = true,
            }
            if let Some(installation) = self.installation(&path, program) {
                installed.push(InstalledKind { kind, installation });
            }
        }
        installed
    }

    fn number_nodes(&mut self, file: &ProgramsFile) -> Vec<NodeKind> {
        if file.servers.is_empty() {
            self.report("servers", "found no server, expected at least one");
        }
        let mut kinds = Vec::<NodeKind>::new();
        let mut next = 0;
        for (index, server) in file.servers.iter().enumerate() {
            let path = format!("servers[{index}]");
            let is_taken = kinds.iter().any(|kind| kind.name == server.name);
            self.check_name(&format!("{path}.name"), &server.name, is_taken);
            let nodes = self.take_nodes(&path, server.count, &mut next);
            let mut kind = NodeKind::new(server.name.clone().leak(), nodes);
            kind.needed = server.needs.unwrap_or(server.count).into();
            if server.needs.is_some_and(|needs| !(1..=server.count).contains(&needs)) {
                self.report(
                    &format!("{path}.needs"),
                    format!("found `{}`, expected 1 to {}", kind.needed, server.count),
                );
            }
            kinds.push(kind);
        }
        let mut clients =
            NodeKind::new(CLIENT_KIND, self.take_nodes("client", file.client.count, &mut next));
        clients.needed = clients.nodes.len();
        clients.is_client = true;
        kinds.push(clients);
        kinds
    }

    fn take_nodes(&mut self, path: &str, count: u8, next: &mut u8) -> NodeSet {
        let free = (NodeSet::CAPACITY - *next).min(100);
        if !(1..=free).contains(&count) {
            let message = format!(
                "found `{count}`, expected 1 to {free}; a cluster has at most {} nodes",
                NodeSet::CAPACITY
            );
            self.report(&format!("{path}.count"), message);
            return NodeSet::EMPTY;
        }
        *next += count;
        (*next - count..*next).map(NodeId).collect()
    }

    /// Checks the name of a kind or of a role.
    fn check_name(&mut self, path: &str, name: &str, is_taken: bool) {
        let is_word = |word: &str| {
            word.starts_with(|it: char| it.is_ascii_lowercase())
                && word.bytes().all(|it| it.is_ascii_lowercase() || it.is_ascii_digit())
        };
        let is_node_number = name.strip_prefix('n').is_some_and(|rest| rest.parse::<u32>().is_ok());
        if name.len() > 50 || !name.split('-').all(is_word) {
            let message = format!(
                "found `{}`, expected at most 50 lower-case letters, digits and dashes, with a letter at the start of each word",
                name.escape_debug()
            );
            self.report(path, message);
        } else if is_taken || is_node_number || RESERVED_NAMES.contains(&name) {
            self.report(path, format!("the name `{name}` is taken; choose another one"));
        }
    }

    fn add_server_fields(
        &mut self,
        path: &str,
        server: &Server,
        hosts: &Hosts,
        program: &mut Program,
    ) {
        program.is_restarted = server.restarted;
        program.has_faults_at_start = server.faults_at_start;
        program.level = if server.posix_files { Level::Posix } else { Level::Linux };
        program.assumed_start_time = server.ready_after.map_or(ASSUMED_START_TIME, |time| time.0);
        if server.ready_after.is_some() && server.ready_when_prints.is_some() {
            self.report(
                &format!("{path}.ready_after"),
                "this server already has `ready_when_prints`; keep only one of them",
            );
        }
        if let Some(time) = server.ready_within {
            program.max_start_time = time.0;
            if server.ready_when_prints.is_none() {
                self.report(
                    &format!("{path}.ready_within"),
                    "this is a limit for `ready_when_prints`, which the server lacks; did you mean `ready_after`?",
                );
            }
        }
        if let Some(pattern) = &server.ready_when_prints {
            program.ready = self.regex(&format!("{path}.ready_when_prints"), pattern);
        }
        for (name, lines) in &server.roles {
            let path = format!("{path}.roles{}", path_step(name));
            self.check_name(&path, name, hosts.kinds.iter().any(|(kind, _)| kind == name));
            let begins = self.regex(&format!("{path}.begins"), &lines.begins);
            let ends = self.regex(&format!("{path}.ends"), &lines.ends);
            if let (Some(begins), Some(ends)) = (begins, ends) {
                program.roles.push(Role { name: name.clone().leak(), begins, ends });
            }
        }
    }

    fn regex(&mut self, path: &str, pattern: &str) -> Option<Regex> {
        let compiled = Regex::new(pattern);
        if let Err(reason) = &compiled {
            self.report(path, format!("this is no regular expression: {reason}"));
        }
        compiled.ok()
    }
}
