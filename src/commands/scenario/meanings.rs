//! Says what each name in `expect.at_least` and `expect.at_most` means.

use interregnum_reports::terminal::{TerminalStyle, table};
use interregnum_sim::measure::table::{Definition, MEASURES, Topic};
use interregnum_sim::registry::counter_names::meaning_of_count;
use interregnum_sim::registry::{AnySystem, common_counter_names, system_counter_names};
use interregnum_sim::system::MeasureUnit;
use serde::Serialize;

/// The measures, and the counts of one system or of every run.
#[derive(Debug, Serialize)]
pub(super) struct Meanings {
    measures: Vec<Measure>,
    count_meanings: Vec<Count>,
    #[serde(skip)]
    properties: Option<Vec<&'static str>>,
}

#[derive(Debug, Serialize)]
struct Measure {
    name: &'static str,
    title: &'static str,
    unit: MeasureUnit,
    needs: &'static str,
    what: &'static str,
}

#[derive(Debug, Serialize)]
struct Count {
    name: &'static str,
    what: String,
}

impl Meanings {
    pub(super) fn of(system: Option<&dyn AnySystem>) -> Self {
        let mut measures = Vec::new();
        for measure in MEASURES {
            let needs = match measure.topic {
                Topic::Clients => "clients",
                Topic::Roles => "leaders",
                Topic::Job => "a job",
                Topic::Load => "load",
            };
            let Definition { name, title, unit, meaning: what, .. } = *measure;
            measures.push(Measure { name, title, unit, needs, what });
        }
        let mut count_meanings = Vec::<Count>::new();
        for name in system
            .map(system_counter_names)
            .unwrap_or_default()
            .into_iter()
            .chain(common_counter_names())
        {
            let is_measure = measures.iter().any(|measure| measure.name == name);
            if !is_measure && count_meanings.iter().all(|known| known.name != name) {
                let what = meaning_of_count(name, system).unwrap_or_default();
                count_meanings.push(Count { name, what });
            }
        }
        let properties =
            system.map(|it| it.properties().iter().map(|property| property.id).collect());
        Self { measures, count_meanings, properties }
    }

    pub(super) fn text(&self, style: TerminalStyle) -> String {
        let mut measures = Vec::new();
        for Measure { name, unit, needs, what, .. } in &self.measures {
            let example = match unit {
                MeasureUnit::Ns => "\"5s\"",
                MeasureUnit::Ppm => "\"90%\"",
                _ => "3",
            };
            measures.push(Vec::from([*name, example, *needs, *what].map(str::to_owned)));
        }
        let mut counts = Vec::new();
        for Count { name, what } in &self.count_meanings {
            counts.push(vec![(*name).to_owned(), what.clone()]);
        }
        counts.push(vec![
            "probe:NAME".to_owned(),
            "The times that a process reached this probe.".to_owned(),
        ]);
        counts.push(vec![
            "rare-path:NAME".to_owned(),
            "The times that a process took this rare path.".to_owned(),
        ]);
        let exercised = "The times that this property was exercised.";
        let properties = match &self.properties {
            Some(ids) => format!("{exercised} The ids are {}.", ids.join(", ")),
            None => format!(
                "{exercised} `scenario fields SYSTEM` lists them, and the counts of that system."
            ),
        };
        counts.push(vec!["the id of a property".to_owned(), properties]);
        let measures =
            table(style, &["Measures in expect", "Limit", "Needs", "Meaning"], &measures);
        let counts = table(style, &["Counts in expect", "Meaning"], &counts);
        format!("\n{measures}\n{counts}")
    }
}
