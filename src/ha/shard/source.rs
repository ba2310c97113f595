//! What the primary of a move's source decides.
//!
//! It may send changes that are not committed: `Give` follows them in the same epoch, so it is committed only with them.
//! The freeze needs no record, since a new primary never gives for an old job.

use super::state::{Move, Record, ShardState, Stage};
use crate::cluster::{NodeId, SlotSet};
use seawall_base::injected;

/// What the source does next.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Step {
    /// Adds this record to its log.
    Record(Record),
    /// Sends IMPORT on a new connection.
    Import(Move),
    /// Sends the snapshot and the changes on that connection, freezes the slots, and sends the rest and SEAL. The slots
    /// stay frozen until the job leaves [`Stage::Exporting`].
    Copy(Move),
    /// Sends TAKE.
    Take(Move),
}

/// What the target has answered last.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Progress {
    Begun,
    Importing,
    Sealed,
    Taken,
    Failed,
}

/// What a primary knows of its export beside the log. Each epoch begins with a new one.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Source(Option<(Move, Progress)>);

impl Source {
    /// Checks whether slots could move, apart from other jobs.
    pub fn check(state: &ShardState, target: NodeId, slots: &SlotSet) -> Result<(), &'static str> {
        match state.obstacle() {
            Some(obstacle) => Err(obstacle),
            None if slots.is_empty() || !slots.without(&state.owned).is_empty() => {
                Err("Slots are not served by this node.")
            }
            None if target == state.id => Err("Slots are already served by the target."),
            None if state.map.removed.contains(&target) => {
                Err("The target has been removed from the cluster.")
            }
            None => Ok(()),
        }
    }

    /// Why a move to this target has to wait, if it has.
    pub fn delay(state: &ShardState, target: NodeId) -> Option<&'static str> {
        let is_unanswered = state.aborted.iter().any(|moved| moved.target == target);
        let of_job = state.job.as_ref().map(|_| "This shard has another job.");
        of_job.or(is_unanswered.then_some("The target has not confirmed the end of an earlier job. It is down, or denies SHARD to masteruser."))
    }

    /// The record that begins a move.
    pub fn begin(
        &mut self,
        state: &ShardState,
        target: NodeId,
        slots: SlotSet,
    ) -> Result<Record, &'static str> {
        Source::check(state, target, &slots)?;
        Source::delay(state, target).map_or(Ok(()), Err)?;
        let version = state.versions.values_of(&slots).max().unwrap_or(0).saturating_add(1);
        let moved = Move { cluster: state.cluster, source: state.id, target, version, slots };
        self.0 = Some((moved.clone(), Progress::Begun));
        Ok(Record::Begin(moved))
    }

    /// The next step, by the state at the end of the log and an earlier one that is committed.
    pub fn next(&self, state: &ShardState, committed: &ShardState) -> Option<Step> {
        let job = state.job.as_ref().filter(|_| state.obstacle().is_none())?;
        let progress =
            self.0.as_ref().filter(|(moved, _)| *moved == job.moved).map(|(_, progress)| *progress);
        let is_committed = committed.job == state.job;
        match job.stage {
            Stage::Exporting => before_decision(&job.moved, progress, is_committed),
            Stage::Given => after_decision(state, &job.moved, progress, is_committed),
            Stage::Importing | Stage::Sealed => None,
        }
    }

    /// Takes the outcome of a step: the target has replied with OK, or anything else has happened.
    pub fn on_outcome(&mut self, step: &Step, is_ok: bool) {
        let (moved, progress) = match step {
            Step::Record(_) => return,
            Step::Copy(_) if !is_ok && injected!("import-survives-failover") => return,
            Step::Import(moved) => (moved, Progress::Importing),
            Step::Copy(moved) => (moved, Progress::Sealed),
            Step::Take(moved) => (moved, Progress::Taken),
        };
        self.0 = Some((moved.clone(), if is_ok { progress } else { Progress::Failed }));
    }

    /// The moves for which DROP is sent, beside any job. [`Record::Dropped`] follows the reply.
    pub fn drops<'a>(state: &'a ShardState, committed: &ShardState) -> impl Iterator<Item = &'a Move> {
        state.aborted.iter().filter(|moved| committed.aborted.contains(moved) && state.obstacle().is_none())
    }
}

fn before_decision(moved: &Move, progress: Option<Progress>, is_committed: bool) -> Option<Step> {
    match progress {
        // Otherwise the next primary could use the same version for another move, and would not abort this one.
        Some(Progress::Begun) => {
            (is_committed || injected!("import-before-commit")).then(|| Step::Import(moved.clone()))
        }
        Some(Progress::Importing) => Some(Step::Copy(moved.clone())),
        Some(Progress::Sealed) => Some(Step::Record(Record::Give)),
        None if injected!("job-survives-failover") => Some(Step::Record(Record::Give)),
        _ => Some(Step::Record(Record::Abort)),
    }
}

fn after_decision(
    state: &ShardState,
    moved: &Move,
    progress: Option<Progress>,
    is_committed: bool,
) -> Option<Step> {
    match progress {
        Some(Progress::Taken) => Some(Step::Record(Record::Done)),
        Some(Progress::Failed) if injected!("resume-by-timer") => {
            let resumed = ShardState { owned: state.stored(), job: None, ..state.clone() };
            Some(Step::Record(Record::State(Box::new(resumed))))
        }
        None if injected!("successor-forgets-take") => None,
        _ => (is_committed || injected!("take-before-commit")).then(|| Step::Take(moved.clone())),
    }
}
