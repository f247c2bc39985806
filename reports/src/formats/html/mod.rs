//! Creates HTML pages that explain runs to readers who know nothing about them.
//!
//! Each page is a single file that loads nothing else, as its content security policy requires. It also works without
//! scripts. The only script plays stories, and adds filters, zoom and a copy button. Maud escapes all text
//! from scenarios and machines. The size of a page is limited: runs that did not pass are shown first, and further
//! recorded runs get their own pages.
//!
//! ```text
//! index     everything that a command ran     audit    every planted bug
//!   coverage    the invariants against faults    |
//!   scenario    all runs of one scenario         |
//!     answer        the result in one sentence   |
//!     distributions the measures of many seeds   |
//!     run           one run  <-------------------'
//!       player          as a story, with a picture of the cluster
//!       cycle           as boxes and arrows: transactions that no order explains
//!       timeline        as a picture: faults, nodes, roles, and how long clients waited
//!       spacetime       as lanes: the steps that led to the failure
//!       log             as a table: what all programs have printed
//! ```

mod answer;
mod audit;
mod coverage;
mod cycle;
mod distributions;
mod index;
mod log;
mod player;
mod run;
mod scenario;
mod spacetime;
mod sweep;
pub(super) mod table;
mod timeline;

use crate::explanation::{Explanation, NodeNames};
use crate::formats::report_file::{ReportFile, trace_files};
use crate::formatting::printable;
use crate::story::Story;
use crate::{KeptRun, ScenarioInfo, ScenarioSummary};
pub(crate) use audit::of_audit;
pub(crate) use index::of_run;
use interregnum_sim::campaign::file_names::plain_name;
use maud::{DOCTYPE, Html, html};

/// The highest number of runs that one page shows in detail.
const MAX_RUNS: usize = 40;
/// The highest number of runs that one page shows step by step. Further ones get their own page.
const MAX_RECORDED_RUNS: usize = 3;
/// The highest number of scenarios that one page explains. The others only have a line in the first table.
const MAX_SCENARIOS: usize = 200;
/// Up to this number of scenarios share the first page with their stories.
const MAX_TOLD_SCENARIOS: usize = 2;
/// The highest number of runs in the tables of one page.
const MAX_TABLE_ROWS: usize = 5_000;

const STYLE: &str = concat!(
    include_str!("style.css"),
    include_str!("timeline/style.css"),
    include_str!("player.css")
);
const SCRIPT: &str =
    concat!(include_str!("script.js"), include_str!("timeline/zoom.js"), include_str!("player.js"));
/// The digest of the script. The page's policy allows no other script.
const SCRIPT_DIGEST: &str = "sha256-W9SiISguJE6F9R2pOeX5pyWxR3HPrCuZ8PKgSBgVc7A=";

/// A run on a page. Without an explanation, one is made from its recording.
#[derive(Clone, Copy)]
pub(crate) struct ShownRun<'r> {
    pub(crate) run: &'r KeptRun,
    pub(crate) explanation: Option<&'r Explanation>,
    /// The story of a run without a violation.
    story: Option<&'r Story>,
    /// The names of the nodes, for a run without an explanation.
    node_names: Option<&'r NodeNames>,
}

impl<'r> ShownRun<'r> {
    pub(crate) const fn new(run: &'r KeptRun, explanation: Option<&'r Explanation>) -> Self {
        Self { run, explanation, story: None, node_names: None }
    }

    fn in_summary(run: &'r KeptRun, summary: &'r ScenarioSummary) -> Self {
        let node_names = Some(&summary.node_names);
        Self {
            story: summary.story_of(run),
            node_names,
            ..Self::new(run, summary.explanation(run))
        }
    }

    pub(crate) fn explained(self) -> &'r KeptRun {
        self.explanation.map_or(self.run, |explanation| explanation.explained(self.run))
    }
}

/// Returns the page for a finding. Its folder is two levels below the report.
pub(crate) fn finding_page(scenario: &ScenarioInfo, run: ShownRun<'_>, version: &str) -> String {
    run::page(scenario, run, "traces/run", "../..", "fuzz.json", version)
}

/// Returns the name of the files for a run, made of the scenario's number and the seed.
pub(crate) fn run_file_name(index: usize, run: &KeptRun) -> String {
    format!("{index}-{:#x}", run.outcome.seed)
}

/// Returns the name of the files for a run of a planted bug.
pub(crate) fn bug_file_name(id: &str, suffix: &str) -> String {
    plain_name(id) + suffix
}

pub(crate) fn html_page(title: &str, body: &Html) -> String {
    let policy =
        format!("default-src 'none'; style-src 'unsafe-inline'; script-src '{SCRIPT_DIGEST}'");
    let markup = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta http-equiv="Content-Security-Policy" content=(policy);
                title { (title) }
                style { (Html::from_already_escaped_const(STYLE)) }
            }
            body {
                (shared_shapes())
                (body)
                script { (Html::from_already_escaped_const(SCRIPT)) }
            }
        }
    };
    // Titles and texts of machines may contain characters that change the direction of text. These are replaced.
    markup.into_string().chars().map(|c| if c == '\n' { c } else { printable(c) }).collect()
}

/// Returns the head of arrows.
fn shared_shapes() -> Html {
    html! {
        svg.unseen aria-hidden="true" {
            defs {
                marker id="head" markerWidth="13" markerHeight="6" refX="13" refY="3" orient="auto" markerUnits="userSpaceOnUse" {
                    path.head d="M0 0L8 3L0 6z" {}
                }
            }
        }
    }
}

/// Explains the terms of the tables, and links to the same results as JSON.
fn footer(results_file: &str) -> Html {
    html! {
        footer.soft {
            p {
                "Exercised: a situation occurred in which the property could have failed. "
                "Planted bugs: deliberate mistakes that the check of the property must catch in " code { "interregnum audit" } ". "
                "Planned: the fault was listed in the scenario file or chosen at random. "
                "Began: the fault found a target. "
                "Had effect: the fault changed the run, for example by losing a message or stopping a running process. "
                "Probe: a rare branch that the protocol marks in its code. "
                "The same results as JSON: " a href=(results_file) { (results_file) } "."
            }
        }
    }
}

/// The remaining room on a page, and the files that belong to it.
struct PageBudget<'v> {
    /// The JSON file with the same results.
    results_file: &'static str,
    version: &'v str,
    runs: usize,
    recorded_runs: usize,
    table_rows: usize,
    files: Vec<ReportFile>,
}

impl<'v> PageBudget<'v> {
    const fn new(results_file: &'static str, version: &'v str) -> Self {
        Self {
            results_file,
            version,
            runs: MAX_RUNS,
            recorded_runs: MAX_RECORDED_RUNS,
            table_rows: MAX_TABLE_ROWS,
            files: Vec::new(),
        }
    }

    /// Decides where the steps of a run are shown: on this page if there is room, otherwise on a separate one.
    fn place_steps(&mut self, name: &str, case: &ScenarioInfo, run: ShownRun<'_>) -> StepsLocation {
        if run.explained().recording.is_none() {
            StepsLocation::NotRecorded
        } else if self.recorded_runs > 0 {
            self.recorded_runs -= 1;
            self.files.extend(trace_files(name, run.explained()));
            // The first recorded run on a page has addresses without a prefix.
            let number = MAX_RECORDED_RUNS - self.recorded_runs;
            let prefix = if number == 1 { String::new() } else { format!("r{number}-") };
            StepsLocation::ThisPage { prefix, traces: format!("traces/{name}") }
        } else {
            StepsLocation::OtherPage(self.add_run_page(name, case, run))
        }
    }

    fn add_run_page(&mut self, name: &str, case: &ScenarioInfo, run: ShownRun<'_>) -> String {
        let path = format!("runs/{name}.html");
        let traces = format!("../traces/{name}");
        let text = run::page(case, run, &traces, "..", self.results_file, self.version);
        self.files.extend(trace_files(name, run.explained()));
        self.files.push(ReportFile::new(&path, text));
        path
    }
}

/// The place where the steps of a run are shown.
enum StepsLocation {
    /// The steps are on this page.
    ThisPage {
        /// The prefix of the addresses of events.
        prefix: String,
        /// The path of the exported traces, without their file extensions.
        traces: String,
    },
    /// The steps are on the page with this address.
    OtherPage(String),
    /// The run was not recorded.
    NotRecorded,
}

#[cfg(test)]
mod tests;
