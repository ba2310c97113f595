//! What the primary of a move's source decides. A *move* passes hash slots from this shard to another, the *target*.
//!
//! 1. The source records `Begin`. When that is committed, it sends IMPORT.
//! 2. It sends the keys and their changes, *freezes* the slots so that their requests wait, and sends SEAL.
//! 3. When the target has confirmed that, it records `Give`. This is the *decision*. Any failure before it leads to
//!    `Abort`, and then to DROP.
//! 4. When `Give` is committed, it sends TAKE until the target confirms it. Then it records `Done`, which deletes the
//!    keys.
//!
//! The target replies only when its own record is committed, so a reply is a proof.
//!
//! The source may send changes that are not committed: `Give` follows them in the same Raft epoch, so it is committed
//! only with them. The freeze needs no record, since a new primary never gives for an old job.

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
    /// This primary has begun the move, and has no answer yet.
    Begun,
    /// The target has confirmed IMPORT.
    Importing,
    /// The target has confirmed SEAL, so it has all keys.
    Sealed,
    /// The target has confirmed TAKE, so it owns the slots.
    Taken,
    /// The last request has got an error, or no reply.
    Failed,
}

/// What a primary knows of its export beside the log. Each epoch begins with a new one.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Source(Option<(Move, Progress)>);

impl Source {
    /// Checks whether these slots could move to this target, apart from other jobs. The error is for the operator.
    pub fn check(state: &ShardState, target: NodeId, slots: &SlotSet) -> Result<(), &'static str> {
        match state.obstacle() {
            Some(obstacle) => Err(obstacle),
            // A shard that gave slots which it does not own would make a second owner of them.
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

    /// Why a move to this target has to wait. `None` if it can begin.
    pub fn delay(state: &ShardState, target: NodeId) -> Option<&'static str> {
        if state.job.is_some() {
            return Some("This shard has another job.");
        }
        // That target may still have the aborted job, and would refuse the next. This also keeps the list of aborted
        // moves at one for each target.
        if state.aborted.iter().any(|moved| moved.target == target) {
            return Some(
                "The target has not confirmed the end of an earlier job. It is down, or denies SHARD to masteruser.",
            );
        }
        None
    }

    /// Begins a move, and returns the record that the caller adds to the log. The error is for the operator.
    pub fn begin(
        &mut self,
        state: &ShardState,
        target: NodeId,
        slots: SlotSet,
    ) -> Result<Record, &'static str> {
        Source::check(state, target, &slots)?;
        if let Some(why) = Source::delay(state, target) {
            return Err(why);
        }
        // The target refuses a version that it has seen, since that may be a late request of an earlier move.
        let version = state.versions.values_of(&slots).max().unwrap_or(0).saturating_add(1);
        let moved = Move { cluster: state.cluster, source: state.id, target, version, slots };
        self.0 = Some((moved.clone(), Progress::Begun));
        Ok(Record::Begin(moved))
    }

    /// The next step of the export. `None` if there is no export, or it has to wait. `state` is that at the end of the
    /// log, and `committed` the last one that is known to be committed.
    pub fn next(&self, state: &ShardState, committed: &ShardState) -> Option<Step> {
        let job = state.job.as_ref()?;
        // A shard that may have lost records, or is only a copy, could contradict a decision that the target has heard.
        if state.obstacle().is_some() {
            return None;
        }
        let progress = self.progress_of(&job.moved);
        let is_committed = committed.job == state.job;
        let step = match job.stage {
            Stage::Exporting => before_decision(&job.moved, progress, is_committed),
            Stage::Given => after_decision(state, &job.moved, progress, is_committed),
            Stage::Importing | Stage::Sealed => None,
        }?;
        check_invariants(job.stage, progress, &step);
        Some(step)
    }

    /// How far this primary has brought a move. `None` if an earlier primary has begun it, and this one has sent
    /// nothing yet.
    fn progress_of(&self, moved: &Move) -> Option<Progress> {
        match &self.0 {
            Some((own, progress)) if own == moved => Some(*progress),
            _ => None,
        }
    }

    /// Notes the outcome of a step. `is_ok` says that the target has replied with OK, and is false for an error or no
    /// reply.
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

    /// The aborted moves for which the source sends DROP, beside any job. [`Record::Dropped`] follows the reply. An
    /// abort counts only when it is committed, since the target acts on it for good.
    pub fn drops<'a>(state: &'a ShardState, committed: &ShardState) -> impl Iterator<Item = &'a Move> {
        state.aborted.iter().filter(|moved| committed.aborted.contains(moved) && state.obstacle().is_none())
    }
}

/// The next step while the source still owns the slots. `is_committed` says whether its `Begin` is.
fn before_decision(moved: &Move, progress: Option<Progress>, is_committed: bool) -> Option<Step> {
    match progress {
        Some(Progress::Begun) if is_committed || injected!("import-before-commit") => {
            Some(Step::Import(moved.clone()))
        }
        // If `Begin` were rolled back, the next primary could use the same version for another move, and would not
        // abort this one.
        Some(Progress::Begun) => None,
        Some(Progress::Importing) => Some(Step::Copy(moved.clone())),
        Some(Progress::Sealed) => Some(Step::Record(Record::Give)),
        None if injected!("job-survives-failover") => Some(Step::Record(Record::Give)),
        // After a failed request or a change of the primary, the target may lack keys or writes.
        _ => Some(Step::Record(Record::Abort)),
    }
}

/// The next step after the source has recorded `Give`. `is_committed` says whether that record is.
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
        // TAKE is repeated after any failure, also by a new primary. The target may have taken the slots although no
        // reply came, so the source can never serve them again.
        _ if is_committed || injected!("take-before-commit") => Some(Step::Take(moved.clone())),
        // If `Give` were rolled back after a TAKE, both shards would own the slots.
        _ => None,
    }
}

/// Checks a step against the stage of the job and the target's last answer. No injected bug breaks these rules.
fn check_invariants(stage: Stage, progress: Option<Progress>, step: &Step) {
    match step {
        Step::Record(Record::Abort) => {
            debug_assert!(stage == Stage::Exporting, "a move that is decided is never aborted")
        }
        Step::Record(Record::Give) => {
            debug_assert!(progress != Some(Progress::Failed), "no slots are given after a failed request")
        }
        Step::Record(Record::Done) => {
            debug_assert!(
                progress == Some(Progress::Taken),
                "the source keeps the keys until the target has taken them"
            )
        }
        Step::Take(_) => {
            debug_assert!(stage == Stage::Given, "the target takes only slots that the source has given")
        }
        _ => {}
    }
}
