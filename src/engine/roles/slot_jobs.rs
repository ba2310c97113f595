//! The atomic slot migrations of this node, as CLUSTER GETSLOTMIGRATIONS shows them.
//!
//! The list is only in memory, and decides nothing about the owner of a slot. Both kinds of cluster take their
//! exports from it, and report their progress to it.

use std::collections::VecDeque;
use std::time::Duration;

use seawall_base::time::UnixTime;
use seawall_ha::cluster::{NodeId, SlotSet};
use tracing::{info, warn};

/// The name with which Redis sends its internal secret. No user can have it.
pub const INTERNAL_USER: &[u8] = b"internal connection";

/// Whether the slots of a job leave this node, or come to it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Direction {
    /// This node is the source.
    Export,
    /// This node is the target.
    Import,
}

/// How far a job is. The states of each direction are in their order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum JobState {
    /// The job waits for earlier ones.
    Queued,
    /// This node connects, and waits for the other end to accept or begin the job.
    Connecting,
    /// The source sends the keys.
    Snapshotting,
    /// The source sends the changes.
    Replicating,
    /// The target has asked for the pause, and the source waits until it is near.
    WaitingToPause,
    /// Writes to the slots wait.
    Paused,
    /// This node's primary is the target.
    OnPrimary,
    /// The target receives the keys.
    ReceivingSnapshot,
    /// The target receives the changes.
    ReceivingChanges,
    /// The target has all data, and asks for the slots.
    Requested,
    /// The source has given the slots. The job cannot be cancelled any more.
    Granted,
    /// The target owns the slots.
    Success,
    /// An operator has ended the job.
    Cancelled,
    /// The job's message says why.
    Failed,
}

impl JobState {
    /// Valkey's name for it.
    pub fn name(self) -> &'static str {
        match self {
            JobState::Queued => "waiting-to-snapshot",
            JobState::Connecting => "connecting",
            JobState::Snapshotting => "snapshotting",
            JobState::Replicating => "replicating",
            JobState::WaitingToPause => "waiting-to-pause",
            JobState::Paused => "failover-paused",
            JobState::OnPrimary => "occurring-on-primary",
            JobState::ReceivingSnapshot => "receiving-snapshot",
            JobState::ReceivingChanges => "waiting-for-paused",
            JobState::Requested => "failover-requested",
            JobState::Granted => "failover-granted",
            JobState::Success => "success",
            JobState::Cancelled => "cancelled",
            JobState::Failed => "failed",
        }
    }

    /// Whether the job has ended.
    pub fn is_final(self) -> bool {
        self >= JobState::Success
    }
}

/// One move of slots, as this node sees it.
#[derive(Clone, Debug)]
pub struct SlotJob {
    /// It is the same at both ends, and has the form of an ID.
    pub name: NodeId,
    /// What commands show. It differs if this node has asked the other end to begin the job.
    pub shown_name: NodeId,
    /// Which end this node is.
    pub direction: Direction,
    /// The slots that move.
    pub slots: SlotSet,
    /// The node or shard that they leave.
    pub source: NodeId,
    /// The node or shard to which they go.
    pub target: NodeId,
    /// Change it with [`SlotJobs::advance`] or [`SlotJobs::finish`].
    pub state: JobState,
    /// Why it has failed, or what it waits for.
    pub message: String,
    /// An operator wants it to end. The task that runs it does that, unless it is too late.
    pub is_cancelled: bool,
    /// Why this node has cancelled it by itself. It then counts as failed.
    pub failure: Option<&'static str>,
    /// When it was added.
    pub created_at: UnixTime,
    /// When its state last changed.
    pub updated_at: UnixTime,
    /// When the other end was last heard.
    pub heard_at: UnixTime,
    /// The changes that the source has not sent yet.
    pub unsent_bytes: usize,
    /// For how long writes have waited.
    pub pause: Duration,
}

impl SlotJob {
    /// An export that is queued, or an import that receives its snapshot.
    pub fn new(
        name: NodeId,
        direction: Direction,
        slots: SlotSet,
        (source, target): (NodeId, NodeId),
        now: UnixTime,
    ) -> SlotJob {
        SlotJob {
            name,
            shown_name: name,
            direction,
            slots,
            source,
            target,
            state: if direction == Direction::Export {
                JobState::Queued
            } else {
                JobState::ReceivingSnapshot
            },
            message: String::new(),
            is_cancelled: false,
            failure: None,
            created_at: now,
            updated_at: now,
            heard_at: now,
            unsent_bytes: 0,
            pause: Duration::ZERO,
        }
    }

    /// The other end.
    pub fn partner(&self) -> NodeId {
        if self.direction == Direction::Export { self.target } else { self.source }
    }

    /// The subcommand of CLUSTER SYNCSLOTS that begins it, at the target and at its replicas.
    pub fn establishment(&self) -> Vec<String> {
        let head =
            ["ESTABLISH", "SOURCE", &self.source.to_string(), "NAME", &self.name.to_string(), "SLOTSRANGE"]
                .map(String::from);
        head.into_iter().chain(self.ranges().split([' ', '-']).map(String::from)).collect()
    }

    /// Its slots as the arguments of a command, such as `0 9 20 20`.
    pub fn bounds(&self) -> String {
        self.ranges().replace('-', " ")
    }

    /// Whether this one waits for the other end to begin that job.
    fn has_asked_for(&self, job: &SlotJob) -> bool {
        self.state == JobState::Connecting
            && (self.direction, self.target, &self.slots) == (job.direction, job.target, &job.slots)
    }

    /// Its slots, such as `0-9 20-20`.
    pub fn ranges(&self) -> String {
        ranges_text(&self.slots)
    }
}

pub(crate) fn ranges_text(slots: &SlotSet) -> String {
    slots.ranges().map(|range| format!("{}-{}", range.start(), range.end())).collect::<Vec<_>>().join(" ")
}

/// The jobs that run or wait, and the last ones that have ended.
#[derive(Debug, Default)]
pub struct SlotJobs {
    /// The oldest first.
    active: Vec<SlotJob>,
    /// The last to end first.
    ended: VecDeque<SlotJob>,
    /// A job was added or cancelled. The node resets it, and wakes the tasks that run jobs.
    pub has_news: bool,
    /// The number of jobs that have succeeded since the start.
    pub succeeded: u64,
    /// The number of jobs that have failed since the start.
    pub failed: u64,
    /// The number of jobs that were cancelled since the start.
    pub cancelled: u64,
}

impl SlotJobs {
    /// Adds a job. It replaces an earlier attempt with its name, and the job that has asked the other end for it.
    pub fn add(&mut self, mut job: SlotJob) {
        if let Some(at) = self.active.iter().position(|earlier| earlier.has_asked_for(&job)) {
            let asker = self.active.remove(at);
            (job.shown_name, job.created_at, job.is_cancelled) =
                (asker.shown_name, asker.created_at, asker.is_cancelled);
        }
        info!("Slot migration {}: slots {} from {} to {}", job.name, job.ranges(), job.source, job.target);
        self.active.retain(|earlier| earlier.name != job.name);
        self.ended.retain(|earlier| earlier.shown_name != job.name);
        self.active.push(job);
        self.has_news = true;
    }

    /// All jobs, the newest first.
    pub fn all(&self) -> impl Iterator<Item = &SlotJob> {
        self.active.iter().rev().chain(&self.ended)
    }

    /// The jobs that have not ended, the oldest first.
    pub fn active(&self) -> impl Iterator<Item = &SlotJob> {
        self.active.iter()
    }

    /// The exports that have not ended, the oldest first.
    pub fn exports(&self) -> impl Iterator<Item = &SlotJob> {
        self.active().filter(|job| job.direction == Direction::Export)
    }

    /// The job with this name, unless it has ended.
    pub fn get(&self, name: NodeId) -> Option<&SlotJob> {
        self.active().find(|job| job.name == name)
    }

    /// Changes the message or the figures of a job that has not ended.
    pub fn update(&mut self, name: NodeId, change: impl FnOnce(&mut SlotJob)) {
        if let Some(job) = self.active.iter_mut().find(|job| job.name == name) {
            change(job);
        }
    }

    /// Takes the oldest export from the queue. The caller has to finish it.
    pub fn start_next_export(&mut self, now: UnixTime) -> Option<SlotJob> {
        self.start_next(Direction::Export, now)
    }

    /// Takes the oldest import from the queue. The caller has to finish it, unless the source begins it.
    pub fn start_next_import(&mut self, now: UnixTime) -> Option<SlotJob> {
        self.start_next(Direction::Import, now)
    }

    fn start_next(&mut self, direction: Direction, now: UnixTime) -> Option<SlotJob> {
        let name =
            self.active().find(|job| (job.direction, job.state) == (direction, JobState::Queued))?.name;
        self.advance(name, JobState::Connecting, now);
        self.get(name).cloned()
    }

    /// Gives a job a state that is not final.
    pub fn advance(&mut self, name: NodeId, state: JobState, now: UnixTime) {
        debug_assert!(!state.is_final(), "a job ends by finish");
        if let Some(job) = self.active.iter_mut().find(|job| job.name == name && job.state != state) {
            (job.state, job.updated_at) = (state, now);
        }
    }

    /// Ends a job, unless it has ended. After a request to cancel it, any error counts as that.
    pub fn finish(&mut self, name: NodeId, result: Result<(), String>, now: UnixTime) {
        let Some(job) = self.active.extract_if(.., |job| job.name == name).next() else { return };
        let (state, count, message) = match result {
            Ok(()) => (JobState::Success, &mut self.succeeded, String::new()),
            Err(_) if job.is_cancelled && job.failure.is_none() => {
                (JobState::Cancelled, &mut self.cancelled, String::new())
            }
            Err(why) => (JobState::Failed, &mut self.failed, job.failure.map_or(why, String::from)),
        };
        *count += 1;
        match state {
            JobState::Failed => {
                warn!("Slot migration {name} has failed: {}", message.replace(char::is_control, " "))
            }
            _ => info!("Slot migration {name} has ended: {}", state.name()),
        }
        self.ended.push_front(SlotJob { state, message, updated_at: now, unsent_bytes: 0, ..job });
    }

    /// Asks the chosen jobs to end, and returns their number. Those in the queue end at once.
    pub fn cancel(&mut self, is_chosen: impl Fn(&SlotJob) -> bool, now: UnixTime) -> usize {
        let chosen: Vec<_> =
            self.active().filter(|job| is_chosen(job)).map(|job| (job.name, job.state)).collect();
        for &(name, state) in &chosen {
            self.update(name, |job| job.is_cancelled = true);
            if state == JobState::Queued {
                self.finish(name, Err(String::new()), now);
            }
        }
        self.has_news = true;
        chosen.len()
    }

    /// Asks the imports to fail that still receive keys. False if there is none.
    pub(crate) fn fail_imports(&mut self, why: &'static str) -> bool {
        let receives =
            |job: &SlotJob| matches!(job.state, JobState::ReceivingSnapshot | JobState::ReceivingChanges);
        for job in self.active.iter_mut().filter(|job| receives(job) && !job.is_cancelled) {
            (job.is_cancelled, job.failure, self.has_news) = (true, Some(why), true);
        }
        self.active.iter().any(receives)
    }

    /// Forgets the oldest jobs that have ended (`cluster-slot-migration-log-max-len`).
    pub fn keep_at_most(&mut self, jobs: usize) {
        self.ended.truncate(jobs.saturating_sub(self.active.len()));
    }
}
