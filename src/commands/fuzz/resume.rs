//! Decides whether a command continues a campaign of its folder, or starts a new one.

use super::CampaignPlan;
use super::journal::{self, EarlierCatch, JournalContent, Schedule};
use super::retries::Retries;
use crate::args::CampaignSeed;
use crate::files::write_error;
use crate::io::Io;
use crate::output::report_folder::JOURNAL_FILE;
use interregnum_reports::format_count;
use interregnum_reports::fuzz::CampaignResults;

impl CampaignPlan<'_> {
    /// Returns the state and the retries from which the campaign continues, or `None` for a new campaign, and the schedule of
    /// either. Prints which of the two it is.
    pub(super) fn load_journal(
        &mut self,
        io: &mut Io,
    ) -> Result<(Option<(CampaignResults, Retries)>, Schedule), String> {
        let args = self.args;
        let JournalContent { state: stored, damage } =
            journal::read(&args.out).map_err(|error| write_error(&args.out, &error))?;
        let mut next =
            "a new campaign starts; earlier findings are kept and tried first".to_owned();
        let mut start = (None, Schedule::default());
        if let Some((state, schedule)) = stored {
            self.correct_guessed_part(&state, io);
            let runs = format_count(state.runs, "run");
            match self.retries_to_continue(&state, &schedule) {
                Ok(retries) => {
                    self.first_seed = state.first;
                    next =
                        format!("the campaign continues from its last intact line, after {runs}");
                    self.note(
                        &format!("resuming the campaign in this folder, which has made {runs}"),
                        io,
                    );
                    start = (Some((state, retries)), schedule);
                }
                Err(reason) => {
                    if state.runs > 0 {
                        let out = args.out.display();
                        self.note(&format!(
                            "{out}: starting a new campaign instead of the one with {runs}, whose findings are tried first; {reason}"
                        ), io);
                    }
                    start.1 = schedule_after(&state, schedule);
                }
            }
        }
        if let Some(damage) = damage {
            let journal = args.out.join(JOURNAL_FILE);
            let journal = journal.display();
            io.print_note_line(&format!("{journal}: the journal is damaged: {damage}; {next}"));
        }
        Ok(start)
    }

    /// Lets a repeated task of a Slurm array keep the shard that its folder has. That shard may be from an earlier
    /// campaign, if the task has never started in this one.
    fn correct_guessed_part(&mut self, stored: &CampaignResults, io: &mut Io) {
        if self.args.shard.is_some_and(|choice| choice.is_guess)
            && let [shard] = stored.shards[..]
            && shard.of == self.shard.of
            && shard.index != self.shard.index
        {
            self.shard = shard;
            self.note(
                &format!("running shard {shard} instead, because the folder has that shard"),
                io,
            );
        }
    }

    /// Fails with the reason if this command must replace the stored campaign by a new one.
    fn retries_to_continue(
        &self,
        stored: &CampaignResults,
        schedule: &Schedule,
    ) -> Result<Retries, String> {
        let is_auto = self.args.seed == Some(CampaignSeed::Auto);
        let reason = if !self.args.resume {
            "to continue a campaign, use --resume"
        } else if is_auto && !stored.interrupted {
            "that one is complete"
        } else if schedule.is_of_report(stored) {
            "that one is a merged report"
        } else if stored.name != self.args.campaign {
            "that one has another name"
        } else if stored.of != self.program.version {
            "that one has another version"
        } else if stored.campaign != self.identity(stored.first) {
            "that one has other scenarios"
        } else if schedule.set_aside != self.ids.set_aside {
            "that one sets other findings aside"
        } else if stored.shards != [self.shard] {
            "that one has another --shard"
        } else if !is_auto && stored.first != self.first_seed {
            "that one has other seeds"
        } else if let Some(code) = &schedule.code {
            return match code.describe_change(&self.present_code(), &self.real_out) {
                Some(change) => Err(change),
                None => Retries::of_journal(self, stored),
            };
        } else {
            "that one has not recorded its code"
        };
        Err(reason.to_owned())
    }

    pub(super) fn note(&self, line: &str, io: &mut Io) {
        if !self.args.output.quiet {
            io.print_note_line(line);
        }
    }
}

/// Returns the schedule of a new campaign. Of the replaced one, it keeps only the runs that have caught planted bugs.
fn schedule_after(replaced: &CampaignResults, schedule: Schedule) -> Schedule {
    let mut earlier_catches = schedule.earlier_catches;
    for proof in &replaced.proofs {
        if let Some(caught) = &proof.found
            && let Some(summary) = replaced.scenarios.get(caught.scenario)
        {
            let catch = EarlierCatch { path: summary.case.path.clone(), caught: caught.clone() };
            earlier_catches.insert(proof.system.clone(), catch);
        }
    }
    Schedule { earlier_catches, ..Schedule::default() }
}
