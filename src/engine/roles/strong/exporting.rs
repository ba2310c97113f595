//! The source of a move: adds the records that [`Source`] names, and leaves the requests to the node.

use seawall_base::sometimes;
use seawall_base::time::Now;
use seawall_ha::shard::{Decision, Job, Move, Record, Source, Stage, Step};

use crate::Engine;
use crate::roles::slot_jobs::{JobState, SlotJob};

#[doc(hidden)]
impl Engine {
    /// Adds the records that are due for the jobs of this primary.
    pub fn advance_shard_jobs(&mut self, now: Now) {
        if !self.may_add_record(now) || self.strong.primary.is_suspect {
            return;
        }
        self.end_abandoned_import(now);
        note_applied_decisions(self, now);
        if let Some(Step::Record(record)) = self.shard_step() {
            sometimes!("shard: source gives", record == Record::Give);
            sometimes!("shard: source aborts", record == Record::Abort);
            sometimes!("shard: source is done", record == Record::Done);
            self.add_record(&record, now);
        }
        self.begin_queued_export(now);
    }

    /// What this primary has to do next for its export.
    pub fn shard_step(&self) -> Option<Step> {
        let primary = Some(&self.strong.primary).filter(|primary| primary.serves)?;
        let (state, listed) =
            (self.strong.state()?, primary.job_name.and_then(|name| self.slot_jobs.get(name)));
        if state.move_at(Stage::Exporting).is_some() && listed.is_some_and(|job| job.is_cancelled) {
            return Some(Step::Record(Record::Abort));
        }
        match primary.source.next(state, self.strong.committed.as_ref()?)? {
            Step::Record(Record::Give) if self.export_failure().is_some() => {
                Some(Step::Record(Record::Abort))
            }
            step => Some(step),
        }
    }

    /// Takes the outcome of the step that [`Engine::shard_step`] still names.
    pub fn on_shard_step(&mut self, step: &Step, outcome: Result<(), String>, now: Now) {
        self.strong.primary.source.on_outcome(step, outcome.is_ok());
        self.update_shard_job(|job| match outcome {
            Ok(()) => job.heard_at = now.wall,
            Err(why) => job.message = why,
        });
        self.advance_shard_jobs(now);
    }

    /// Shows in the list of jobs how far the export is.
    pub fn show_shard_job(&mut self, state: JobState, now: Now) {
        self.strong
            .primary
            .job_name
            .into_iter()
            .for_each(|name| self.slot_jobs.advance(name, state, now.wall));
    }

    fn begin_queued_export(&mut self, now: Now) {
        let delayed_since = self.strong.primary.delayed_since.take().unwrap_or(now.mono);
        let Some(state) = self.strong.state.clone() else { return };
        let Some(queued) = self.slot_jobs.exports().find(|job| job.state == JobState::Queued) else { return };
        let SlotJob { name, target, slots, .. } = queued.clone();
        // A job that copies keys ends in time. Other delays last as long as another shard is down.
        let is_copying = matches!(state.job, Some(Job { stage: Stage::Exporting | Stage::Importing, .. }));
        if Source::delay(&state, target).is_some() && now.mono - delayed_since < self.shard_timeout() * 2 {
            self.strong.primary.delayed_since =
                (!is_copying || state.obstacle().is_some()).then_some(delayed_since);
            return;
        }
        match self.strong.primary.source.begin(&state, target, slots) {
            Ok(record) => {
                sometimes!("shard: source begins");
                self.strong.primary.job_name = Some(name);
                self.add_record(&record, now);
            }
            Err(why) => self.slot_jobs.finish(name, Err(why.into()), now.wall),
        }
    }

    /// The aborted moves for which this primary has to send DROP.
    pub fn due_drops(&self) -> Vec<Move> {
        let states =
            self.strong.state().zip(self.strong.committed.as_deref()).filter(|_| self.strong.primary.serves);
        states.into_iter().flat_map(|(state, committed)| Source::drops(state, committed)).cloned().collect()
    }

    /// The target has answered a DROP. If that cannot be recorded now, it is sent again.
    pub fn on_dropped(&mut self, moved: Move, now: Now) {
        if self.may_add_record(now) && self.due_drops().contains(&moved) {
            self.add_record(&Record::Dropped(moved), now);
        }
    }
}

/// A target's report that it has applied a decision stands for its reply.
fn note_applied_decisions(engine: &mut Engine, now: Now) {
    let is_applied =
        |engine: &Engine, decision| engine.strong.hints().is_some_and(|it| it.is_applied(&decision));
    if let Some(Step::Take(moved)) = engine.shard_step()
        && is_applied(engine, Decision::Give(moved.clone()))
    {
        engine.strong.primary.source.on_outcome(&Step::Take(moved), true);
    }
    for moved in engine.due_drops() {
        if is_applied(engine, Decision::Abort(moved.clone())) {
            engine.on_dropped(moved, now);
        }
    }
}
