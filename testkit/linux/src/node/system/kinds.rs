//! Checks the kinds of nodes in the file of `--programs`, and installs their programs.

use super::file::{CommandNode, ProgramsFile};
use super::programs::ProgramReader;
use crate::node::description::commands::COMMANDS_KIND;
use crate::node::description::installation::Installation;
use crate::node::description::program::Program;
use crate::node::life::client::CLIENT_KIND;
use interregnum_core::{NodeId, NodeSet};
use interregnum_net::Hosts;
use interregnum_sim::scenario::{FileTarget, path_step, suggest_name};
use interregnum_sim::system::NodeKind;
use interregnum_workloads::Kind;

/// These words have a meaning in the targets of faults, or as host names.
const RESERVED_NAMES: [&str; 7] =
    ["all", "majority", "minority", CLIENT_KIND, "clients", FileTarget::WORD, "localhost"];

#[derive(Clone)]
pub(super) struct InstalledKind {
    pub(super) kind: NodeKind,
    pub(super) installation: Installation,
}

impl ProgramReader<'_> {
    /// Returns the kinds of servers, and then those of the clients and of the commands. The result is complete only if there are no mistakes.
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
        let mut programs = Vec::new();
        for (index, server) in file.servers.iter().enumerate() {
            let path = format!("servers[{index}]");
            let mut program = self.server(&path, server, &hosts);
            program.exemptions.lacks_needs = file.lacks_needs(server);
            programs.push((program, path));
        }
        if let Some(client) = &file.client {
            let mut program = self.program("client", client.program_fields(), &hosts);
            self.locate_binary("client", &mut program);
            program.is_client = true;
            programs.push((program, "client".to_owned()));
        }
        if let Some(commands) = &file.commands {
            programs.push((self.command_node(commands, &hosts), COMMANDS_KIND.to_owned()));
        }
        self.check_workload(file);
        let of_whole_test = &mut programs[0].0.exemptions;
        of_whole_test.settling_time = file.settles_for.map(|time| time.0);
        for (index, text) in file.known_failures.iter().enumerate() {
            let path = format!("known_failures[{index}]");
            match self.regex(&path, text) {
                Some(pattern) if pattern.is_match("a") && pattern.is_match("1") => {
                    self.report(&path, "this pattern matches every failure")
                }
                pattern => of_whole_test.known_failures.extend(pattern),
            }
        }
        let commands =
            Vec::from_iter(programs.iter().flat_map(|(it, _)| it.commands.names.clone()));
        let mut earlier_kinds = Vec::new();
        let mut installed = Vec::new();
        for (kind, (program, path)) in kinds.into_iter().zip(programs) {
            if let Err((field, mistake)) = program.check_order(&earlier_kinds, &commands) {
                self.report(&format!("{path}.{field}"), mistake);
            }
            earlier_kinds.push(kind.name);
            let Some(installation) = self.installation(&path, program) else { continue };
            if let Err(mistake) = installation.versions()[0].further_names(&hosts, hosts.own) {
                self.report(&format!("{path}.host_names"), mistake);
            }
            installed.push(InstalledKind { kind, installation });
        }
        installed
    }

    fn command_node(&mut self, node: &CommandNode, hosts: &Hosts) -> Program {
        let fields = node.program_fields();
        let mut program = self.program(COMMANDS_KIND, fields, hosts);
        self.add_commands(COMMANDS_KIND, &node.folder, node.ends_within, &mut program);
        program.serves_commands = true;
        if fields.command.is_empty() {
            return program;
        }
        self.locate_binary(COMMANDS_KIND, &mut program);
        if let Some(time) = node.ready_within {
            program.max_start_time = time.0;
        }
        program.ready_when_setup_completes().may_finish()
    }

    fn check_workload(&mut self, file: &ProgramsFile) {
        let has_bugs = file.servers.iter().any(|server| !server.planted_bugs.is_empty());
        let client = ["client".to_owned()];
        if file.model.is_some() && file.client.is_none() {
            self.report_lack("model", &client, "a model is for the transactions of a `client`");
        }
        let mut roles = file.servers.iter().flat_map(|server| server.roles.values());
        let requires_role = roles.any(|role| role.required_within.is_some());
        if file.recovers_fully.is_some() && file.client.is_none() && !requires_role {
            let mut remedies = client.to_vec();
            for (index, server) in file.servers.iter().enumerate() {
                let path = format!("servers[{index}].roles");
                for name in server.roles.keys() {
                    remedies.push(format!("{path}{}.required_within", path_step(name)));
                }
                remedies.push(path);
            }
            self.report_lack(
                "recovers_fully",
                &remedies,
                "service is judged by the requests of a `client`, or by a role with `required_within`, but the file has neither",
            );
        }
        for (index, server) in file.servers.iter().enumerate() {
            if file.recovers_fully.is_some() && file.lacks_needs(server) {
                self.report_lack(
                    &format!("servers[{index}].count"),
                    &[format!("servers[{index}].needs"), "needs".to_owned()],
                    "`recovers_fully` must know how many of these servers are enough to serve; add `needs`",
                );
            }
        }
        match &file.workload {
            Some(name) if !Kind::NAMES.contains(&name.as_str()) => {
                let help = suggest_name(name, "the workloads", Kind::NAMES.iter().copied());
                self.report(
                    "workload",
                    format!(
                        "unknown workload `{}`; {}",
                        name.escape_debug(),
                        help.unwrap_or_default()
                    ),
                );
            }
            Some(_) if file.client.is_none() => {
                self.report_lack("workload", &client, "a workload needs a `client`")
            }
            None if has_bugs && file.client.is_some() => {
                self.report_lack(
                    "client",
                    &["workload".to_owned()],
                    "the runs with planted bugs need a workload; name it in the field `workload` beside `client`",
                );
            }
            _ => {}
        }
    }

    fn number_nodes(&mut self, file: &ProgramsFile) -> Vec<NodeKind> {
        if file.servers.is_empty() {
            self.report("servers", "found no server, expected at least one");
        }
        let mut kinds = Vec::<NodeKind>::new();
        let mut next = 0;
        for (index, server) in file.servers.iter().enumerate() {
            let path = format!("servers[{index}]");
            let is_taken = kinds.iter().any(|kind| kind.name == server.name)
                || (server.name == COMMANDS_KIND && file.commands.is_some());
            self.check_name(&format!("{path}.name"), &server.name, is_taken);
            let nodes = self.take_nodes(&path, server.count, &mut next);
            let mut kind = NodeKind::new(server.name.clone().leak(), nodes);
            kind.needed = server.needs.unwrap_or(server.count).into();
            if server.needs > Some(server.count) {
                self.report(
                    &format!("{path}.needs"),
                    format!("found `{}`, expected 0 to {}", kind.needed, server.count),
                );
            }
            kinds.push(kind);
        }
        self.share_needs(file, &mut kinds);
        if let Some(client) = &file.client {
            let mut clients =
                NodeKind::new(CLIENT_KIND, self.take_nodes("client", client.count, &mut next));
            clients.needed = clients.nodes.len();
            clients.is_client = true;
            kinds.push(clients);
        }
        if file.commands.is_some() {
            let mut commands =
                NodeKind::new(COMMANDS_KIND, self.take_nodes(COMMANDS_KIND, 1, &mut next));
            commands.is_service = true;
            kinds.push(commands);
        }
        kinds
    }

    /// Adds the needs that span kinds to the kinds of servers.
    fn share_needs(&mut self, file: &ProgramsFile, kinds: &mut [NodeKind]) {
        for (index, need) in file.needs.iter().enumerate() {
            let mut nodes = NodeSet::EMPTY;
            for (position, name) in need.among.iter().enumerate() {
                if let Some(kind) = kinds.iter().find(|kind| kind.name == name) {
                    nodes = nodes.union(kind.nodes);
                } else {
                    let help =
                        suggest_name(name, "the servers", kinds.iter().map(|kind| kind.name));
                    let message = format!(
                        "no server has the name `{}`; {}",
                        name.escape_debug(),
                        help.unwrap_or_default()
                    );
                    self.report(&format!("needs[{index}].among[{position}]"), message);
                }
            }
            if !(1..=nodes.len()).contains(&need.count.into()) {
                let message = format!(
                    "found `{}`, expected 1 to the {} servers of `among`",
                    need.count,
                    nodes.len()
                );
                self.report(&format!("needs[{index}].count"), message);
            }
            for (kind, server) in kinds.iter_mut().zip(&file.servers) {
                if need.among.contains(&server.name) {
                    kind.needed = server.needs.unwrap_or(0).into();
                    kind.needed_among.push((nodes, need.count.into()));
                }
            }
        }
        if !kinds.is_empty()
            && file.needs.is_empty()
            && file.servers.iter().all(|it| it.needs == Some(0))
        {
            self.report(
                "servers[0].needs",
                "no kind needs a server, so none might be healed; raise one of the counts",
            );
        }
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
    pub(super) fn check_name(&mut self, path: &str, name: &str, is_taken: bool) {
        self.check_spelling(path, name);
        let is_node_number = name.strip_prefix('n').is_some_and(|rest| rest.parse::<u32>().is_ok());
        if is_taken || is_node_number || RESERVED_NAMES.contains(&name) {
            self.report(path, format!("the name `{name}` is taken; choose another one"));
        }
    }

    pub(super) fn check_spelling(&mut self, path: &str, name: &str) {
        let is_word = |word: &str| {
            word.starts_with(|it: char| it.is_ascii_lowercase())
                && word.bytes().all(|it| it.is_ascii_lowercase() || it.is_ascii_digit())
        };
        if name.len() > 50 || !name.split('-').all(is_word) {
            let message = format!(
                "found `{}`, expected at most 50 lower-case letters, digits and dashes, with a letter at the start of each word",
                name.escape_debug()
            );
            self.report(path, message);
        }
    }
}
