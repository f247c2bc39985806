//! The description of a program.

use super::commands::Commands;
use super::container::Container;
use super::exemptions::Exemptions;
use super::template::Template;
use crate::kernel::files::HOME;
use crate::node::logs::lines::{matching_text, without_colours};
use interregnum_core::Span;
use interregnum_sim::files::Level;
use regex_lite::Regex;
use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

/// The default of the time within which each program must be ready, from the start of a run and from the end of its faults.
pub(crate) const MAX_START_TIME: Span = Span::secs(60);

/// An unchanged Linux program with its arguments, environment and first files. By default, it runs in `/home/node`.
///
/// Arguments, values of the environment, and texts of files can name nodes:
///
/// | placeholder | stands for |
/// | --- | --- |
/// | `{host}`, `{address}` | the node's host name and address, such as `db-0` and `10.0.2.1` |
/// | `{index}`, `{number}` | its place in its kind, from 0 and from 1 |
/// | `{address of db-0}` | that of another node; this works for all four |
/// | `{each db ,:{host}:2380}` | the text after the first `:` for each node of the kind `db`, joined by the text before it |
/// | `{raw host}` | the text `{host}`; this works for any word |
///
/// A near miss such as `{adress}` is an error. Other braces stay, as in JSON or in `${name}`. [`Self::raw_arg`],
/// [`Self::raw_env`] and [`Self::raw_file`] keep all braces as text.
///
/// The environment has only `PATH`, `HOME`, `USER`, `HOSTNAME`, `LANG=C.UTF-8`, `TZ=UTC`, the variables for the SDKs of Antithesis, and those of [`Self::env`].
/// If the program exits or is killed by a signal, the run fails, unless [`Self::restarted`] or [`Self::may_finish`] allows it.
/// A program that ends after a fault has failed one of its calls or damaged data that it has read is restarted, too.
///
/// # Coming from a programs file
/// Most fields are methods with the same name, or with its singular. There is no `{here}`. These are the other exceptions:
///
/// | field | in Rust |
/// | --- | --- |
/// | `name`, `count` | the arguments of the test's method `program_kind` |
/// | `needs` | the test's methods `needs` and `needs_among`; the default is a majority |
/// | `command`, `prepare` | [`Self::new`], [`Self::args`], [`Self::prepared_by`] |
/// | the fields of `roles` | [`Self::role`], and the other methods with `role` in their names |
/// | `upgrade` | `upgraded_in_life(2, program)` |
/// | `commands` of the file, `ends_within` | [`Self::of_commands`], [`Self::commands_end_within`] |
/// | `"spared_from": "all"` | [`Self::spared_from_all`] |
/// | `known_failures` | the test's method `known_failures`, which takes plain texts; each of them must occur |
///
/// # Panics
/// The methods panic if a placeholder or a regular expression has a mistake.
///
/// ```
/// use interregnum_linux::prelude::*;
///
/// let etcd = Program::new("etcd")
///     .args(["--name", "{host}", "--listen-peer-urls", "http://{address}:2380"])
///     .arg("--initial-cluster={each db ,:{host}=http://{address}:2380}")
///     .ready_when_prints("ready to serve")
///     .role("leader", "became leader", "became (follower|candidate)");
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct Program {
    /// Empty if the node has only commands.
    pub(crate) name: PathBuf,
    pub(crate) arguments: Vec<Template>,
    pub(crate) environment: BTreeMap<String, Template>,
    /// By their absolute paths.
    pub(crate) files: BTreeMap<String, FirstFile>,
    /// The real paths, by those that the node sees.
    pub(crate) mounts: BTreeMap<String, PathBuf>,
    pub(crate) processors: u8,
    pub(crate) container: Container,
    pub(crate) level: Level,
    pub(crate) ready: Option<ReadySign>,
    /// Without a sign, the node counts as ready after this time.
    pub(crate) assumed_start_time: Span,
    /// The time within which it must give that sign.
    pub(crate) max_start_time: Span,
    pub(crate) has_faults_at_start: bool,
    pub(crate) is_client: bool,
    /// True on the node of the commands.
    pub(crate) serves_commands: bool,
    pub(crate) roles: Vec<Role>,
    pub(crate) is_restarted: bool,
    pub(crate) may_finish: bool,
    pub(crate) replacements: Vec<(Occasion, Program)>,
    pub(crate) host_names: Vec<Template>,
    pub(crate) forbidden_lines: Vec<Regex>,
    pub(crate) story_lines: Vec<Regex>,
    pub(crate) commands: Commands,
    /// The words of a command line. Empty if there is no preparation.
    pub(crate) preparation: Vec<Template>,
    /// The kinds and commands for which the first start waits.
    pub(crate) awaited: Vec<String>,
    /// It counts from the beginning of the faults.
    pub(crate) start_delay: Option<Span>,
    pub(crate) removing_command: Option<String>,
    pub(crate) exemptions: Exemptions,
}

/// The way in which a program shows that it is ready.
#[derive(Clone, Debug)]
pub(crate) enum ReadySign {
    Line(Regex),
    Port(u16),
    SetupComplete,
}

impl ReadySign {
    /// Continues the name of a program that has not given the sign.
    pub(crate) fn describe_lack(&self) -> String {
        match self {
            Self::Line(_) => "does not print the line of `ready_when_prints`".to_owned(),
            Self::Port(port) => format!("does not listen on the port {port}"),
            Self::SetupComplete => "does not report `setup_complete`".to_owned(),
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) enum FirstFile {
    Text(Template),
    Raw(Arc<[u8]>),
}

#[derive(Clone, Debug)]
pub(crate) struct Role {
    pub(crate) name: &'static str,
    pub(crate) begins: Regex,
    /// `None` if it only expires.
    pub(crate) ends: Option<Regex>,
    pub(crate) expires_after: Option<Span>,
    pub(crate) is_unique: bool,
    /// The time for which two nodes may have a unique role at once.
    pub(crate) overlap: Span,
    pub(crate) required_within: Option<Span>,
}

impl Role {
    /// Returns the text of the first group of `begins` that takes part in its match.
    pub(crate) fn term_in(&self, line: &str) -> Option<String> {
        let text = matching_text(&self.begins, line)?;
        let groups = self.begins.captures(&text)?;
        groups.iter().skip(1).flatten().next().map(|group| group.as_str().to_owned())
    }

    /// Returns true for a line such as `follower -> leader`. It ends the role, although its author probably means the opposite.
    pub(crate) fn is_ambiguous(&self, line: &str) -> bool {
        let line = &without_colours(line);
        let Some(beginning) = self.begins.find(line) else { return false };
        let last_end = self.ends.as_ref().and_then(|ends| ends.find_iter(line).last());
        last_end.is_some_and(|end| end.end() <= beginning.start())
    }

    pub(crate) fn is_ended_by(&self, line: &str) -> bool {
        self.ends.as_ref().is_some_and(|ends| matching_text(ends, line).is_some())
    }
}

/// The lives in which a program runs. Of several that apply, the greatest one counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Occasion {
    pub(crate) planted_bug: Option<&'static str>,
    pub(crate) first_life: u32,
}

impl Program {
    /// Begins with the name of a program in `PATH` or `/usr/sbin`, a real path such as `env!("CARGO_BIN_EXE_server")`, or the
    /// path of a script that [`Self::file`] adds. The test panics at once if the program is missing.
    ///
    /// A program under `/usr`, `/bin`, `/sbin` or `/opt` keeps its path. So does one in another folder named `bin`, and the node
    /// can read these parts of the folder above that: `bin`, `sbin`, `lib*`, `share`, `conf`, `etc`, `include`, `ssl`, `pyvenv.cfg` and
    /// `release`. All others, and those in the test's own project, are in `/program`.
    ///
    /// # Examples
    /// ```
    /// use interregnum_linux::prelude::*;
    ///
    /// let echo = Program::new("echo").arg("hello from {host}").may_finish();
    ///
    /// Process::nodes(1, echo)
    ///     .random_faults([])
    ///     .line_invariant("the node greets", (), |(), line| line.text() == "hello from node-0")
    ///     .assert_holds(0..1);
    /// ```
    pub fn new(name: impl Into<PathBuf>) -> Self {
        Self {
            name: name.into(),
            arguments: Vec::new(),
            environment: BTreeMap::new(),
            files: BTreeMap::new(),
            mounts: BTreeMap::new(),
            processors: 1,
            container: Container::default(),
            level: Level::Linux,
            ready: None,
            assumed_start_time: Span::ZERO,
            max_start_time: MAX_START_TIME,
            has_faults_at_start: false,
            is_client: false,
            serves_commands: false,
            roles: Vec::new(),
            is_restarted: false,
            may_finish: false,
            replacements: Vec::new(),
            host_names: Vec::new(),
            forbidden_lines: Vec::new(),
            story_lines: Vec::new(),
            commands: Commands::default(),
            preparation: Vec::new(),
            awaited: Vec::new(),
            start_delay: None,
            removing_command: None,
            exemptions: Exemptions::default(),
        }
    }

    /// Adds an argument. It stays one argument, even if it has spaces.
    ///
    /// # Panics
    /// If it has a zero byte, or a mistake in a placeholder.
    #[track_caller]
    pub fn arg(self, argument: impl AsRef<str>) -> Self {
        let argument = argument.as_ref();
        self.with_argument(
            argument,
            parse(&format!("the argument `{argument}`"), argument, "raw_arg"),
        )
    }

    /// Like [`Self::arg`], for a text without placeholders. All its braces stay.
    ///
    /// # Panics
    /// If it has a zero byte.
    #[track_caller]
    pub fn raw_arg(self, argument: impl AsRef<str>) -> Self {
        self.with_argument(argument.as_ref(), Template::raw(argument.as_ref()))
    }

    #[track_caller]
    fn with_argument(mut self, text: &str, template: Template) -> Self {
        assert!(!text.contains('\0'), "the argument {text:?} contains a zero byte");
        self.arguments.push(template);
        self
    }

    /// Adds several arguments.
    #[track_caller]
    pub fn args(mut self, arguments: impl IntoIterator<Item: AsRef<str>>) -> Self {
        for argument in arguments {
            self = self.arg(argument);
        }
        self
    }

    /// Sets a variable of the environment.
    ///
    /// # Panics
    /// If the name has a `=`, or for the reasons of [`Self::arg`].
    #[track_caller]
    pub fn env(self, name: &str, value: impl AsRef<str>) -> Self {
        let value = value.as_ref();
        self.with_variable(name, value, parse(&format!("the variable `{name}`"), value, "raw_env"))
    }

    /// Like [`Self::env`], for a value without placeholders. All its braces stay.
    ///
    /// # Panics
    /// If the name has a `=`, or the value a zero byte.
    #[track_caller]
    pub fn raw_env(self, name: &str, value: impl AsRef<str>) -> Self {
        self.with_variable(name, value.as_ref(), Template::raw(value.as_ref()))
    }

    #[track_caller]
    fn with_variable(mut self, name: &str, value: &str, template: Template) -> Self {
        assert!(
            !name.is_empty() && !name.contains(['=', '\0']),
            "{name:?} is no name of a variable"
        );
        assert!(!value.contains('\0'), "the variable `{name}` contains a zero byte");
        self.environment.insert(name.to_owned(), template);
        self
    }

    /// Adds a file that is on the disk before the first life. The program can change and remove it. A relative path begins
    /// in `/home/node`, and a text that begins with `#!` is executable.
    ///
    /// # Examples
    /// The text can have placeholders, so each node can get a configuration of its own.
    ///
    /// ```
    /// use interregnum_linux::prelude::*;
    ///
    /// let cat = Program::new("cat").arg("db.conf").file("db.conf", "name = {host}\n").may_finish();
    ///
    /// Process::nodes(1, cat)
    ///     .random_faults([])
    ///     .line_invariant("the file names the node", (), |(), line| line.text() == "name = node-0")
    ///     .assert_holds(0..1);
    /// ```
    #[track_caller]
    pub fn file(mut self, path: &str, text: impl AsRef<str>) -> Self {
        let text = parse(&format!("the file `{path}`"), text.as_ref(), "raw_file");
        self.files.insert(self.path_of(Path::new(path)), FirstFile::Text(text));
        self
    }

    /// Like [`Self::file`], for bytes without placeholders.
    pub fn raw_file(mut self, path: &str, bytes: impl AsRef<[u8]>) -> Self {
        self.files.insert(self.path_of(Path::new(path)), FirstFile::Raw(bytes.as_ref().into()));
        self
    }

    /// Lets the node read a real file or folder at the path `seen`. It cannot change them.
    pub fn mount(mut self, real: impl Into<PathBuf>, seen: &str) -> Self {
        self.mounts.insert(self.path_of(Path::new(seen)), real.into());
        self
    }

    /// Gives the node a further name that all programs can resolve, such as `etcd{index}`.
    #[track_caller]
    pub fn host_name(mut self, name: &str) -> Self {
        self.host_names.push(parse("a host name", name, "raw_file"));
        self
    }

    /// Sets the number of processors that the program is told about, which is 1 by default. Many runtimes start a thread for
    /// each. Only one thread runs at a time in any case.
    ///
    /// # Panics
    /// If the number is not from 1 to 64.
    #[track_caller]
    pub fn processors(self, count: u8) -> Self {
        assert!((1..=64).contains(&count), "`processors` got {count}, expected 1 to 64");
        Self { processors: count, ..self }
    }

    /// Lets a power failure leave any state of the node's files that POSIX allows. By default, it leaves only states that ext4,
    /// XFS or btrfs can leave. This belongs to the disk, so it also holds for upgrades and planted bugs.
    pub fn posix_files(self) -> Self {
        Self { level: Level::Posix, ..self }
    }

    /// Says that a node is ready when it prints a line in which this regular expression is found. Clients begin when all nodes
    /// have been ready, and the times of all faults count from then. A node that is not ready [in time](Self::ready_within) fails
    /// the run.
    ///
    /// Choose a line that each start prints, because a healed node must be ready again after the faults.
    ///
    /// # Examples
    /// This program needs a second to start. The crash comes 500 ms after it has printed `listening`.
    ///
    /// ```
    /// use interregnum_linux::prelude::*;
    ///
    /// let server = Program::new("/bin/sh")
    ///     .args(["-c", "sleep 1; echo listening; sleep 1000"])
    ///     .ready_when_prints("^listening");
    ///
    /// Process::nodes(1, server)
    ///     .faults([Fault::crash(Target::All).at(Span::millis(500)).lasting(Span::millis(100))])
    ///     .assert_holds(0..1);
    /// ```
    #[track_caller]
    pub fn ready_when_prints(self, pattern: &str) -> Self {
        Self { ready: Some(ReadySign::Line(compile(pattern))), ..self }
    }

    /// Like [`Self::ready_when_prints`], for a node that is ready when it listens on this port of TCP.
    pub fn ready_when_listens(self, port: u16) -> Self {
        Self { ready: Some(ReadySign::Port(port)), ..self }
    }

    /// Sets the time within which the program must print the line of [`Self::ready_when_prints`]. The default is 60 s.
    pub fn ready_within(self, time: Span) -> Self {
        Self { max_start_time: time, ..self }
    }

    /// Lets faults and clients begin without waiting for this program, so that faults can hit its first start.
    pub fn faults_at_start(self) -> Self {
        Self { has_faults_at_start: true, ..self }
    }

    /// Says that a program without [`Self::ready_when_prints`] is ready this long after each of its starts. The default is
    /// zero. Without a line, the test cannot notice that such a program hangs after a restart.
    pub fn ready_after(self, time: Span) -> Self {
        Self { assumed_start_time: time, ..self }
    }

    /// Names a role such as `leader`, which faults can target and reports show. A node has it from a line in which the regular
    /// expression `begins` is found, until one with `ends` or the end of its life. If a line has both, the role ends.
    #[track_caller]
    pub fn role(mut self, name: &'static str, begins: &str, ends: &str) -> Self {
        self.roles.retain(|role| role.name != name);
        self.roles.push(Role {
            name,
            begins: compile(begins),
            ends: Some(compile(ends)),
            expires_after: None,
            is_unique: false,
            overlap: Span::ZERO,
            required_within: None,
        });
        self
    }

    /// Starts the program again one second after an exit or a fatal signal, as a supervisor would. That is then no failure,
    /// but after the faults the program must stay ready for 3 s.
    pub fn restarted(self) -> Self {
        Self { is_restarted: true, ..self }
    }

    /// Lets the program end with the status 0. It then runs again only after a fault has restarted its node.
    pub fn may_finish(self) -> Self {
        Self { may_finish: true, ..self }
    }

    /// Runs another program from this life of the node on, with the same disk. The first life is 1, and each restart begins
    /// the next one, whatever its cause. The first files of earlier lives stay, unless `program` has others at their paths.
    /// It inherits the commands, the root folder, the user, the working folder and the processor. It needs its own arguments,
    /// mounts and patterns, and absolute paths for its files in another working folder than `/home/node`.
    ///
    /// # Panics
    /// If `life` is below 2.
    #[track_caller]
    pub fn upgraded_in_life(mut self, life: u32, program: Self) -> Self {
        assert!(life >= 2, "`upgraded_in_life` got {life}, but the first restart begins life 2");
        self.replacements.push((Occasion { planted_bug: None, first_life: life }, program));
        self
    }

    /// Plants a bug: in the runs with this bug, `program` takes the place of this one. The test requires that a property
    /// catches it.
    pub fn planted_bug(mut self, name: &'static str, program: Self) -> Self {
        self.replacements.push((Occasion { planted_bug: Some(name), first_life: 0 }, program));
        self
    }
}

/// One [`Program`] for all nodes of a kind, or a closure that returns the program for each index, from 0.
pub trait ProgramOfEachNode {
    /// Returns the program of the node with this index in its kind.
    fn program_of(&self, index: u8) -> Program;
}

impl ProgramOfEachNode for Program {
    fn program_of(&self, _: u8) -> Program {
        self.clone()
    }
}

impl<F: Fn(u8) -> Program> ProgramOfEachNode for F {
    fn program_of(&self, index: u8) -> Program {
        self(index)
    }
}

#[track_caller]
pub(crate) fn parse(place: &str, text: &str, raw_method: &str) -> Template {
    match Template::parse(text) {
        Ok(template) => template,
        Err(mistake) => panic!("in {place}, {mistake} (`{raw_method}` keeps all braces as text)"),
    }
}

#[track_caller]
pub(crate) fn compile(pattern: &str) -> Regex {
    match super::pattern::parse_pattern(pattern) {
        Ok(regex) => regex,
        Err(mistake) => panic!("`{pattern}` {mistake}"),
    }
}

/// Returns an absolute path without `.` and `..`.
pub(crate) fn path_in_node(path: &Path) -> String {
    let mut absolute = PathBuf::from(HOME);
    for component in path.components() {
        match component {
            Component::CurDir => {}
            Component::ParentDir => drop(absolute.pop()),
            _ => absolute.push(component),
        }
    }
    absolute.to_string_lossy().into_owned()
}
