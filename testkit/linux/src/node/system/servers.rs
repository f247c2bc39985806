//! Turns a server in the file of `--programs` into a [`Program`].

use super::file::{ProgramFields, RoleLines, Server, SparedFrom, Variant};
use super::programs::ProgramReader;
use crate::node::description::pattern::parse_pattern;
use crate::node::description::program::{Program, ReadySign, Role};
use crate::node::description::template::Template;
use interregnum_core::Span;
use interregnum_net::Hosts;
use interregnum_sim::files::Level;
use interregnum_sim::scenario::{ChaosKind, PathPattern, path_step, suggest_name};
use regex_lite::Regex;

/// The time that a server gets for its first start, if no sign tells when it is ready. Computing takes no simulated time.
const ASSUMED_START_TIME: Span = Span::secs(3);

impl ProgramReader<'_> {
    pub(super) fn server(&mut self, path: &str, server: &Server, hosts: &Hosts) -> Program {
        let mut program = self.version(path, server, server.program_fields(), hosts);
        if !self.mistakes.is_empty() {
            // The variants would repeat them.
            return program;
        }
        if let Some(upgrade) = &server.upgrade {
            let upgraded = self.variant(&format!("{path}.upgrade"), server, &[upgrade], hosts);
            program = program.upgraded_in_life(2, upgraded);
        }
        for (name, bug) in &server.planted_bugs {
            let path = format!("{path}.planted_bugs{}", path_step(name));
            self.check_spelling(&path, name);
            let mut faulty = self.variant(&path, server, &[bug], hosts);
            if let Some(upgrade) = server.upgrade.as_ref().filter(|_| self.mistakes.is_empty()) {
                faulty =
                    faulty.upgraded_in_life(2, self.variant(&path, server, &[upgrade, bug], hosts));
            }
            program = program.planted_bug(name.clone().leak(), faulty);
        }
        program
    }

    fn variant(
        &mut self,
        path: &str,
        server: &Server,
        variants: &[&Variant],
        hosts: &Hosts,
    ) -> Program {
        let fields = server.program_fields();
        let mut command = fields.command;
        let mut root = fields.root;
        let mut env = fields.env.clone();
        let mut files = fields.files.clone();
        for variant in variants {
            command = variant.command.as_ref().unwrap_or(command);
            root = variant.root.as_deref().or(root);
            env.extend(variant.env.clone());
            files.extend(variant.files.clone());
        }
        self.version(
            path,
            server,
            ProgramFields { command, root, env: &env, files: &files, ..fields },
            hosts,
        )
    }

    fn version(
        &mut self,
        path: &str,
        server: &Server,
        fields: ProgramFields<'_>,
        hosts: &Hosts,
    ) -> Program {
        let mut program = self.program(path, fields, hosts);
        self.locate_binary(path, &mut program);
        program.is_restarted = server.restarted;
        program.has_faults_at_start = server.faults_at_start;
        program.level = if server.posix_files { Level::Posix } else { Level::Linux };
        program.awaited.clone_from(&server.waits_for);
        program.start_delay = server.starts_after.map(|time| time.0);
        program.removing_command.clone_from(&server.leaves_with);
        program = self.with_exemptions(path, server, program);
        self.add_readiness(path, server, &mut program);
        self.add_roles(path, server, hosts, &mut program);
        program.forbidden_lines =
            self.regexes(&format!("{path}.never_prints"), &server.never_prints);
        program.story_lines = self.regexes(&format!("{path}.story_lines"), &server.story_lines);
        program.host_names =
            self.templates(&format!("{path}.host_names"), &server.host_names, hosts);
        program.preparation = self.templates(&format!("{path}.prepare"), &server.prepare, hosts);
        self.mount_here_for(server.prepare.iter(), &mut program);
        if let Some(commands) = &server.commands {
            self.add_commands(
                &format!("{path}.commands"),
                &commands.folder,
                commands.ends_within,
                &mut program,
            );
        }
        program
    }

    fn regexes(&mut self, path: &str, patterns: &[String]) -> Vec<Regex> {
        let mut regexes = Vec::new();
        for (index, pattern) in patterns.iter().enumerate() {
            regexes.extend(self.regex(&format!("{path}[{index}]"), pattern));
        }
        regexes
    }

    fn templates(&mut self, path: &str, texts: &[String], hosts: &Hosts) -> Vec<Template> {
        let mut templates = Vec::new();
        for (index, text) in texts.iter().enumerate() {
            templates.push(self.template(&format!("{path}[{index}]"), text, hosts));
        }
        templates
    }

    fn with_exemptions(&mut self, path: &str, server: &Server, mut program: Program) -> Program {
        match &server.spared_from {
            None => {}
            Some(SparedFrom::Word(word)) if word == "all" => program = program.spared_from_all(),
            Some(SparedFrom::Word(word)) => {
                let word = word.escape_debug();
                let message =
                    format!("found `{word}`, expected \"all\", or a list such as [\"crash\"]");
                self.report(&format!("{path}.spared_from"), message);
            }
            Some(SparedFrom::Kinds(names)) => {
                for (index, name) in names.iter().enumerate() {
                    let kind = self.kind_of_fault(&format!("{path}.spared_from[{index}]"), name);
                    program = program.spared_from(kind);
                }
            }
        }
        for (index, text) in server.durable_files.iter().enumerate() {
            match PathPattern::new(text) {
                Ok(_) => program = program.durable_files([text]),
                Err(reason) => self.report(
                    &format!("{path}.durable_files[{index}]"),
                    format!("this is no pattern of files: {reason}"),
                ),
            }
        }
        program
    }

    fn kind_of_fault(&mut self, path: &str, name: &str) -> Option<ChaosKind> {
        let kind = serde_json::from_value(name.into()).ok().filter(|it| *it != ChaosKind::Command);
        if kind.is_none() {
            let names = ChaosKind::GENERAL.iter().map(|kind| kind.name());
            let help = suggest_name(name, "the kinds", names).unwrap_or_default();
            self.report(path, format!("unknown kind of fault `{}`; {help}", name.escape_debug()));
        }
        kind
    }

    fn add_readiness(&mut self, path: &str, server: &Server, program: &mut Program) {
        let fields = [
            ("ready_when_prints", server.ready_when_prints.is_some()),
            ("ready_when_listens", server.ready_when_listens.is_some()),
            ("ready_when_setup_completes", server.ready_when_setup_completes),
            ("ready_after", server.ready_after.is_some()),
        ];
        let given = Vec::from_iter(
            fields.into_iter().filter(|(_, is_given)| *is_given).map(|(name, _)| name),
        );
        if let [first, second, ..] = given[..] {
            self.report(
                &format!("{path}.{second}"),
                format!("this server already has `{first}`; keep only one of them"),
            );
        }
        program.assumed_start_time = server.ready_after.map_or(ASSUMED_START_TIME, |time| time.0);
        if let Some(pattern) = &server.ready_when_prints {
            program.ready =
                self.regex(&format!("{path}.ready_when_prints"), pattern).map(ReadySign::Line);
        } else if let Some(port) = server.ready_when_listens {
            program.ready = Some(ReadySign::Port(port));
        } else if server.ready_when_setup_completes {
            program.ready = Some(ReadySign::SetupComplete);
        } else if server.ready_within.is_some() {
            self.report_lack(
                &format!("{path}.ready_within"),
                &fields.map(|(name, _)| format!("{path}.{name}")),
                "this is a limit for `ready_when_prints`, which the server lacks; did you mean `ready_after`?",
            );
        }
        if let Some(time) = server.ready_within {
            program.max_start_time = time.0;
        }
    }

    fn add_roles(&mut self, path: &str, server: &Server, hosts: &Hosts, program: &mut Program) {
        for (name, lines) in &server.roles {
            let path = format!("{path}.roles{}", path_step(name));
            self.check_name(&path, name, hosts.kinds.iter().any(|(kind, _)| kind == name));
            let begins = self.regex(&format!("{path}.begins"), &lines.begins);
            let ends =
                lines.ends.as_ref().and_then(|ends| self.regex(&format!("{path}.ends"), ends));
            let Some(begins) = begins else { continue };
            self.check_times_of_role(&path, lines, &begins);
            program.roles.push(Role {
                name: name.clone().leak(),
                begins,
                ends,
                expires_after: lines.expires_after.map(|time| time.0),
                is_unique: lines.unique,
                overlap: lines.overlap.map_or(Span::ZERO, |time| time.0),
                required_within: lines.required_within.map(|time| time.0),
            });
        }
    }

    fn check_times_of_role(&mut self, path: &str, lines: &RoleLines, begins: &Regex) {
        match lines.expires_after {
            None if lines.ends.is_none() => {
                self.report(path, "nothing ends this role; add `ends` or `expires_after`");
            }
            Some(time) if time.0 == Span::ZERO => {
                self.report(&format!("{path}.expires_after"), "found zero, expected more");
            }
            _ => {}
        }
        let unique = [format!("{path}.unique")];
        let path = format!("{path}.overlap");
        if lines.overlap.is_some() && !lines.unique {
            self.report_lack(
                &path,
                &unique,
                "an overlap is a limit for a unique role; add `\"unique\": true`",
            );
        } else if lines.overlap.is_some() && begins.captures_len() > 1 {
            self.report(
                &path,
                "`begins` has a group, so terms are compared and not times; if that group is no term, begin it with `(?:`",
            );
        }
    }

    pub(super) fn regex(&mut self, path: &str, pattern: &str) -> Option<Regex> {
        if pattern.contains('\u{8}') {
            self.report(
                path,
                r"JSON reads `\b` as a backspace; write `\\b` for the boundary of a word, or `\\x08` for a backspace",
            );
        }
        let compiled = parse_pattern(pattern);
        if let Err(reason) = &compiled {
            self.report(path, format!("this {reason}"));
        }
        compiled.ok()
    }
}
