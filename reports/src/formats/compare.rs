//! Compares several systems under the same faults, in a table and on a page.

mod pictures;

use crate::formats::report_file::ReportFile;
use crate::formatting::{format_length, format_number, format_time};
use crate::html::table::with_code;
use crate::results::distribution::{Distribution, Distributions};
use crate::terminal::{TerminalStyle, table};
use interregnum_core::Span;
use interregnum_sim::campaign::compare::{FailedRun, Measurements};
use interregnum_sim::outcome::verdict::{Verdict, judge};
use interregnum_sim::scenario::to_formatted_json;
use interregnum_sim::system::{Recommendation, TimingFigure};
use maud::{Html, html};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// One system and its results in all runs.
#[derive(Clone, Debug)]
pub struct ComparisonRow {
    /// The name of the row, which is that of its file.
    pub name: String,
    /// The system.
    pub system: String,
    /// The name of the protocol below the system, if its settings give one.
    pub substrate: Option<String>,
    /// The sums of the system's results.
    pub sum: Measurements,
    /// The distributions of the measures.
    pub distributions: Distributions,
    /// The measured times, if values of a setting are compared.
    pub figures: Vec<TimingFigure>,
}

/// The results of a comparison.
#[derive(Clone, Debug)]
pub struct ComparisonResults {
    /// True if the comparison was interrupted before all seeds were run.
    pub interrupted: bool,
    /// The rows.
    pub rows: Vec<ComparisonRow>,
    /// The kinds of random faults.
    pub kinds: Vec<String>,
    /// The kinds of faults that were left out, because not all systems tolerate them or because they affect systems
    /// differently.
    pub left_out: Vec<String>,
    /// The path of the setting that differs between the rows, if all rows have the same system.
    pub setting: Option<String>,
    /// The recommended values of that setting according to formulas.
    pub optimum: Option<Recommendation>,
    /// The length of the shortest outage that is counted.
    pub outage: Span,
    /// The reasons why the comparison is inconclusive.
    pub doubts: Vec<String>,
    /// Sentences about listed faults that some rows did not get.
    pub notes: Vec<String>,
    /// True if the rows differ in their cluster, network or faults.
    pub has_own_faults: bool,
    /// The title of the first scenario.
    pub title: String,
}

/// A run that failed.
#[derive(Clone, Debug)]
pub struct FailureReport {
    /// The name of the run's row.
    pub row: String,
    /// The seed of the run.
    pub seed: u64,
    /// The reason why the run failed.
    pub why: String,
    /// The scenario file that repeats the run, relative to the comparison's folder.
    pub file: ReportFile,
}

/// The names of the columns. Those that begin with `>` contain numbers, and are aligned to the right.
const COLUMNS: [&str; 6] = ["System", ">Served", ">Outages", ">Sent", ">Writes", ">Failed"];

/// The names of a table's columns, and the cells of its rows.
type Table = (Vec<String>, Vec<Vec<String>>);

impl ComparisonRow {
    /// Returns the reason if the runs have ended early or served no client, so that the row has too little data.
    #[must_use]
    pub fn doubt(&self) -> Option<String> {
        let Measurements { runs, failed, cut_short, served, .. } = self.sum;
        let name = &self.name;
        if cut_short > 0 {
            Some(format!(
                "{name}: {cut_short} of {runs} runs ended early, because they reached `max_events`"
            ))
        } else if served == 0 && runs > failed {
            Some(format!("{name}: no client was served"))
        } else {
            None
        }
    }

    fn distribution_like(&self, measure: &Distribution) -> Option<&Distribution> {
        self.distributions.0.iter().find(|it| it.title == measure.title)
    }

    /// Returns the time with service as `run` prints it: the mean of the runs.
    fn availability_ppm(&self) -> Option<u64> {
        self.distributions.named("time_with_service")?.mean()
    }

    fn cells(&self) -> Vec<String> {
        let sum = &self.sum;
        let per_answer = |count: u64| {
            let tenths = (count * 10).checked_div(sum.served).unwrap_or(0);
            format!("{}.{}", format_number(tenths / 10), tenths % 10)
        };
        let percent = |ppm| format!("{}.{:02} %", ppm / 10_000, ppm % 10_000 / 100);
        vec![
            self.name.clone(),
            self.availability_ppm().map_or("–".to_owned(), percent),
            format_number(sum.outages.len() as u64),
            per_answer(sum.messages),
            per_answer(sum.writes),
            format_number(sum.failed + sum.broken_limits),
        ]
    }

    /// Returns the cells of a row that compares values of a setting.
    fn figure_cells(&self) -> Vec<String> {
        let mut cells = vec![self.name.clone()];
        for TimingFigure { measured, formula, .. } in &self.figures {
            cells.push(measured.map_or_else(|| "–".to_owned(), format_rounded));
            cells.extend(formula.map(format_rounded));
        }
        cells.push(format_number(self.sum.failed + self.sum.broken_limits));
        cells
    }

    fn json(&self) -> Value {
        let sum = &self.sum;
        json!({
            "name": self.name,
            "system": self.system,
            "substrate": self.substrate,
            "runs": sum.runs,
            "availability_ppm": self.availability_ppm(),
            "failovers": sum.leaders,
            "leaderless_ns": {
                "count": sum.outages.len(),
                "median": sum.outage_percentile_ns(500),
                "p95": sum.outage_percentile_ns(950),
                "worst": sum.outage_percentile_ns(1_000),
            },
            "served": sum.served,
            "messages": sum.messages,
            "disk_ops": sum.writes,
            "violations": sum.failed,
            "broken_limits": sum.broken_limits,
            "spared": sum.spared,
            "figures_ns": self.figures.iter().map(figure_json).collect::<BTreeMap<_, _>>(),
            "distributions": self.distributions,
        })
    }
}

fn figure_json(figure: &TimingFigure) -> (&'static str, Value) {
    let ns = |span: Option<Span>| span.map(Span::as_nanos);
    (figure.name, json!({ "measured": ns(figure.measured), "formula": ns(figure.formula) }))
}

/// Formats a time rounded down to three digits.
fn format_rounded(time: Span) -> String {
    format_length(time.as_nanos())
}

impl ComparisonResults {
    /// Returns the notes about faults, and about measures that were still open at the end.
    fn notes_of_rows(&self) -> Vec<String> {
        let mut notes = self.notes.clone();
        for ComparisonRow { name, sum, distributions, .. } in &self.rows {
            for note in distributions.gaps(&distributions.headlines(), sum.runs) {
                notes.push(format!("{name}: {note}"));
            }
        }
        notes
    }

    /// Returns one distribution of each main measure.
    fn measures(&self) -> Vec<&Distribution> {
        let mut measures = Vec::<&Distribution>::new();
        for distribution in self.rows.iter().flat_map(|row| row.distributions.headlines()) {
            if !distribution.is_always_zero()
                && measures.iter().all(|known| known.title != distribution.title)
            {
                measures.push(distribution);
            }
        }
        measures
    }

    fn measure_tables(&self) -> Vec<Table> {
        let mut tables = Vec::new();
        for measure in self.measures() {
            let mut columns = vec![measure.title.clone()];
            for (name, _) in measure.figures() {
                columns.push(format!(">{}{}", name[..1].to_uppercase(), &name[1..]));
            }
            columns.push(">Its seed".to_owned());
            let mut rows = Vec::new();
            for row in &self.rows {
                let mut cells = vec![row.name.clone()];
                if let Some(distribution) = row.distribution_like(measure) {
                    cells.extend(distribution.figures().map(|(_, value)| value));
                    cells.push(format!("{:#x}", distribution.worst_seed));
                }
                cells.resize(columns.len(), "–".to_owned());
                rows.push(cells);
            }
            tables.push((columns, rows));
        }
        tables
    }

    /// Formats the comparison for the terminal.
    #[must_use]
    pub fn text(&self, style: TerminalStyle) -> String {
        let mut text = String::new();
        let tables = [self.columns_and_cells()].into_iter().chain(self.measure_tables());
        for (columns, mut rows) in tables {
            for cell in rows.iter_mut().flatten() {
                *cell = style.printable(cell);
            }
            let columns = Vec::from_iter(columns.iter().map(|name| style.printable(name)));
            let columns = Vec::from_iter(columns.iter().map(String::as_str));
            text += &(table(style, &columns, &rows) + "\n");
        }
        let general = [self.describe_faults(), self.legend()];
        for note in general.into_iter().chain(self.notes_of_rows()) {
            if !note.is_empty() {
                text += &style.wrapped("  ", 4, &style.printable(&note));
            }
        }
        text
    }

    /// Returns the comparison as JSON.
    #[must_use]
    pub fn json(&self) -> Value {
        let mut json = json!({
            "version": 1,
            "verdict": self.verdict().to_string(),
            "doubts": self.doubts,
            "interrupted": self.interrupted,
            "rows": self.rows.iter().map(ComparisonRow::json).collect::<Vec<_>>(),
            "kinds": self.kinds,
            "left_out": self.left_out,
            "setting": self.setting,
            "outage_ns": self.outage.as_nanos(),
            "failures": self.failures().iter().map(failure_json).collect::<Vec<_>>(),
            "optimum": self.optimum.as_ref().map(|optimum| {
                optimum.values.iter().copied().collect::<BTreeMap<_, _>>()
            }),
        });
        if !self.notes.is_empty() {
            json["notes"] = json!(self.notes);
        }
        json
    }

    /// Returns the page. It links to the files of [`Self::failures`].
    #[must_use]
    pub fn page(&self, version: &str) -> ReportFile {
        let title = format!("{} · compared", self.title);
        let page = crate::html::html_page(&title, &page_body(self, version));
        ReportFile::new("index.html", page)
    }

    /// Names the rows with the best and the worst median of the first measure.
    fn answer(&self) -> Option<String> {
        let measure = *self.measures().first()?;
        let mut medians = Vec::new();
        for row in &self.rows {
            let own = row.distribution_like(measure);
            medians.extend(own.map(|own| (own.percentile(50), &row.name)));
        }
        let [lowest, highest] = [medians.iter().min()?, medians.iter().max()?];
        let [low, high] = [lowest, highest].map(|(median, _)| measure.format(*median));
        Some(match low == high {
            true => format!("{}: the median is {low} in each row.", measure.title),
            false => format!(
                "{}: the median is lowest for {}, at {low}, and highest for {}, at {high}.",
                measure.title, lowest.1, highest.1
            ),
        })
    }

    /// Returns the verdict: inconclusive if the comparison was interrupted or if there are doubts.
    #[must_use]
    pub fn verdict(&self) -> Verdict {
        if self.rows.iter().any(|row| row.sum.failed + row.sum.broken_limits > 0) {
            Verdict::Failed
        } else if self.interrupted || !self.doubts.is_empty() {
            Verdict::Inconclusive
        } else {
            Verdict::Passed
        }
    }

    fn columns_and_cells(&self) -> Table {
        let mut columns = COLUMNS.map(str::to_owned).to_vec();
        if let Some(setting) = &self.setting {
            columns[0] = setting.split('.').next_back().unwrap_or_default().to_owned();
        }
        let figures = self.rows.first().map_or(&[][..], |row| &row.figures);
        if figures.is_empty() {
            return (columns, self.rows.iter().map(ComparisonRow::cells).collect());
        }
        columns.truncate(1);
        for figure in figures {
            columns.push(format!(">{}", figure.name));
            columns.extend(figure.formula.map(|_| ">Formula".to_owned()));
        }
        columns.push(">Failed".to_owned());
        (columns, self.rows.iter().map(ComparisonRow::figure_cells).collect())
    }

    /// Returns the first failed runs of each row.
    #[must_use]
    pub fn failures(&self) -> Vec<FailureReport> {
        let rows = self.rows.iter().enumerate();
        let failures = rows.flat_map(|(number, row)| {
            row.sum.failures.iter().map(move |FailedRun { scenario, outcome }| {
                let seed = outcome.seed;
                let why = judge(scenario, outcome).reasons.into_iter().next().unwrap_or_default();
                let name = crate::html::bug_file_name(&row.name, &format!("-{seed:#x}"));
                let text = to_formatted_json(scenario);
                let file = ReportFile::new(format!("failed/{number}-{name}.json"), text);
                FailureReport { row: row.name.clone(), seed, why, file }
            })
        });
        failures.collect()
    }

    /// Explains the columns, or names the best values of the compared setting.
    fn legend(&self) -> String {
        let has_figures = self.rows.iter().any(|row| !row.figures.is_empty());
        let Some(optimum) = &self.optimum else {
            let outage = format_time(self.outage.as_nanos());
            return if has_figures { String::new() } else { LEGEND.replace("{outage}", &outage) };
        };
        let values = optimum.values.iter().map(|(name, value)| format!("{value} ({name})"));
        let values = values.collect::<Vec<_>>().join(", ");
        format!("The best value according to formulas: {values}. {}", optimum.assumed)
    }

    fn describe_faults(&self) -> String {
        let kinds = self.kinds.join(", ");
        let mut text = match (kinds.is_empty(), self.has_own_faults) {
            (true, false) => "Faults: those of the first file".to_owned(),
            (true, true) if self.setting.is_none() => {
                "Each row has the cluster, the network and the faults of its own file".to_owned()
            }
            (true, true) => "Faults: those of the file, with the value of each row".to_owned(),
            (false, false) => format!("Random faults: {kinds}"),
            (false, true) => format!("Random faults, drawn anew for each row: {kinds}"),
        };
        if !self.left_out.is_empty() {
            text += "; left out because they would affect the systems differently: ";
            text += &self.left_out.join(", ");
        }
        let impossible = self.impossible_faults();
        if !impossible.is_empty() {
            text += ". Some faults were left out because the system cannot have them: ";
            text += &impossible.join("; ");
        }
        text
    }

    /// Returns the faults whose targets do not exist in some systems, each list with the names of its rows. So rows
    /// without the same faults are listed together.
    fn impossible_faults(&self) -> Vec<String> {
        let mut rows_by_faults: BTreeMap<_, Vec<&str>> = BTreeMap::new();
        for row in self.rows.iter().filter(|row| !row.sum.spared.is_empty()) {
            let faults = row.sum.spared.iter();
            let faults: Vec<_> =
                faults.map(|(kind, times)| format!("{} `{kind}`", format_number(*times))).collect();
            rows_by_faults.entry(faults.join(", ")).or_default().push(&row.name);
        }
        let lists = rows_by_faults.iter();
        lists.map(|(faults, rows)| format!("{faults} for {}", rows.join(", "))).collect()
    }
}

const LEGEND: &str = "Served: the share of time without an outage. Outage: a time of {outage} or more in which \
                      clients waited and none was served. The start and the calm phase do not count. Sent, Writes: messages and disk \
                      writes per answer. Failed: runs that broke a limit or a property. The other columns ignore \
                      those that broke a property.";

fn failure_json(failure: &FailureReport) -> Value {
    let FailureReport { row, seed, why, file } = failure;
    json!({ "name": row, "seed": format!("{seed:#x}"), "why": why, "scenario": file.path })
}

fn page_body(compared: &ComparisonResults, version: &str) -> Html {
    let (columns, rows) = compared.columns_and_cells();
    html! {
        main {
            p.soft { "Interregnum " (version) " · " (compared.title) }
            h1 {
                @match &compared.setting {
                    Some(setting) => { "The same seeds, " (compared.rows.len()) " values of " code { (setting) } }
                    None => { "The same faults, " (compared.rows.len()) " systems" }
                }
            }
            @if let Some(answer) = compared.answer() { p.sentence { (answer) } }
            @for note in compared.notes_of_rows() { p { (with_code(&note)) } }
            @for doubt in &compared.doubts { p { b { "Inconclusive: " } (with_code(doubt)) "." } }
            (crate::html::table::plain(&columns, &rows))
            p.soft { (with_code(&compared.describe_faults())) ". " (compared.legend()) }
            (failures_list(&compared.failures()))
            div.measures { @for (measure, (columns, rows)) in compared.measures().into_iter().zip(compared.measure_tables()) {
                div {
                    h3 { (measure.title) }
                    (pictures::measure_by_row(compared, measure))
                    (crate::html::table::plain(&columns, &rows))
                }
            } }
            @if compared.rows.iter().any(|row| !row.figures.is_empty()) {
                h2 { "Times for each value" }
                p.soft { "Solid lines are measured times. Dashed lines are computed by a formula." }
                (pictures::times_by_value(compared))
            } @else {
                h2 { "The first run" }
                p.soft { "Grey: faults. Red: outages, in which no client was served." }
                (pictures::time_lines(compared))
                h2 { "Length of outages" }
                p.soft { "For each length, the share of outages that lasted longer. Lower curves are better." }
                (pictures::outage_lengths(compared))
            }
        }
    }
}

/// Lists the failed runs, each with the scenario that repeats it.
fn failures_list(failures: &[FailureReport]) -> Html {
    html! {
        @if !failures.is_empty() {
            h2 { "Failed runs" }
            ul { @for FailureReport { row, seed, why, file } in failures { li {
                b { (row) } ", seed " (format!("{seed:#x}")) ": " (why) ". "
                "To repeat it, run " a href=(file.path) { "this scenario" } " with the command " code { "run" } "."
            } } }
        }
    }
}
