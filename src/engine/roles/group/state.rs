//! What the engine of a member keeps beside the state machine.

use std::collections::VecDeque;

use seawall_base::time::{Monotonic, Now};
use seawall_base::tuned;
use seawall_ha::group::raft::Raft;
use seawall_ha::group::{DiskId, Epoch, Group};

use super::samples::{Answer, Walk};
use crate::test_clock::TestClock;

/// Writes wait while this much of the log is not committed, or not on the own disk.
const UNCOMMITTED_BYTES_MAX: u64 = 64 << 20;

/// How the data in memory relate to the group's log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Data {
    /// They are this server's own, from before it had the log.
    Own,
    /// They match no offset of the log, and have to be loaded again.
    Invalid,
    /// They match an offset, and are shown to clients when they have reached this one.
    Behind(u64),
    /// They match an offset. At a primary, and at one that was deposed, it may be beyond the commit offset.
    Current,
    /// The log cannot be applied here, for this reason. The member still votes and acknowledges.
    Failed(String),
    /// There are none, since this member keeps only the log.
    Absent,
}

/// What a client's connection becomes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Conversion {
    /// A link between members (GROUP LINK).
    Link,
    /// It is sent the base of the AOF (GROUP BASE).
    Base,
}

/// A planned failover, during which all requests wait.
#[derive(Clone, Copy, Debug)]
pub(super) struct Handover {
    pub to: DiskId,
    pub until: Monotonic,
    /// The state machine has been told. That waits for the end of a script.
    pub has_begun: bool,
}

/// A member's state.
#[derive(Debug)]
pub struct GroupState {
    /// The state machine. Inputs go through [`Engine::with_group`](crate::Engine::with_group).
    pub group: Group,
    /// What the data are worth.
    pub data: Data,
    /// Counts how often the data became invalid.
    pub generation: u64,
    /// Entries after this offset are not applied yet, since a snapshot is to be made there.
    pub apply_until: Option<u64>,
    /// A command has given the state machine an input, so the node has to look at it.
    pub wants_turn: bool,
    /// Output that waits at the gate belongs to an epoch that has ended.
    pub has_stale_output: bool,
    /// A file of the log has turned out to be damaged. A rewrite replaces it without waiting for followers.
    pub has_damaged_file: bool,
    /// Clients whose connections the node has to take over, by their IDs.
    pub conversions: Vec<(u64, Conversion)>,
    /// Sessions up to this ID were open when this member was deposed. Their output may never be sent.
    pub(super) deposed_until_id: u64,
    /// The connections that were accepted beyond `maxclients`, since other members may need them.
    pub(super) surplus: VecDeque<u64>,
    /// The GROUP REMOVE that waits for a round.
    pub(super) removal: Option<Removal>,
    /// The epoch in which the engine executes requests, if it does.
    pub(super) serving: Option<Epoch>,
    pub(super) handover: Option<Handover>,
    /// The commit offset, and whether writers had to wait, after the last input.
    pub(super) seen: (u64, bool),
    /// It begins no handover by itself before this time.
    pub(super) yields_from: Monotonic,
    /// The number of sessions that are links of members. They do not count for `maxclients`.
    pub(super) links: usize,
    /// When it last named another primary to clients that may have taken this member for it.
    pub(super) switched_at: Option<Monotonic>,
    /// The group may have had a primary before the one that is named next.
    pub(super) has_had_primary: bool,
    pub(super) walk: Walk,
    /// An answer that waits for cold values, and the generation of its data.
    pub(super) answer: Option<(Answer, u64)>,
    /// The generation of the data for which the log has named a difference.
    pub(super) logged_difference: Option<u64>,
    /// GROUP SKIP: commands before this offset are left out if they fail.
    pub(super) skips_until: Option<u64>,
    /// Where the log ended after the last load or election, until the data have reached that.
    pub(super) replays_until: Option<u64>,
    /// The last epoch whose primary this member has known.
    known_epoch: Option<Epoch>,
}

/// A GROUP REMOVE that waits for the answers of the members.
#[derive(Clone, Copy, Debug)]
pub(super) struct Removal {
    /// The ID of its client, and its number among that client's requests.
    pub request: (u64, u64),
    pub round: u64,
    pub until: Monotonic,
}

impl GroupState {
    pub(super) fn new(group: Group) -> GroupState {
        GroupState {
            data: if group.is_bound() { Data::Invalid } else { Data::Own },
            has_had_primary: group.is_bound(),
            group,
            yields_from: Monotonic::default(),
            links: 0,
            switched_at: None,
            walk: Walk::default(),
            answer: None,
            logged_difference: None,
            skips_until: None,
            replays_until: None,
            known_epoch: None,
            generation: 0,
            apply_until: None,
            wants_turn: false,
            has_stale_output: false,
            has_damaged_file: false,
            conversions: Vec::new(),
            deposed_until_id: 0,
            surplus: VecDeque::new(),
            removal: None,
            serving: None,
            handover: None,
            seen: (0, false),
        }
    }

    /// Whether the engine executes requests as the primary.
    pub fn is_serving(&self) -> bool {
        self.serving.is_some()
    }

    /// The epoch in which it does that.
    pub fn serving_epoch(&self) -> Option<Epoch> {
        self.serving
    }

    /// Whether a planned failover is under way.
    pub fn is_handing_over(&self) -> bool {
        self.handover.is_some()
    }

    /// Whether an election is under way, which may need this member's vote.
    pub fn awaits_successor(&self, now: Monotonic) -> bool {
        self.group.primary_address().is_none() && now < self.group.primary_expected_until()
    }

    /// Whether the data match an offset of the log.
    pub fn follows_log(&self) -> bool {
        matches!(self.data, Data::Behind(_) | Data::Current)
    }

    /// Whether the data are missing, or may lack entries of its own log that an earlier primary has acknowledged.
    pub(crate) fn is_replaying(&self) -> bool {
        matches!(self.data, Data::Invalid | Data::Behind(_) | Data::Failed(_))
            || self.data == Data::Current && self.replays_until.is_some()
    }

    /// After a start or an election, a member does not know yet how much of its log is committed.
    pub(super) fn note_applied(&mut self, applied: u64) {
        let Some(raft) = self.group.raft() else { return };
        let (epoch, end) = (Some(raft.ballot().epoch), raft.log().end().offset);
        if epoch != self.known_epoch && self.group.primary_address().is_some() {
            (self.known_epoch, self.replays_until) = (epoch, Some(end));
        }
        self.replays_until.take_if(|until| applied >= end.min(*until) || self.serving.is_some());
    }

    /// Whether this member will not have the data before a repair or a restart.
    pub fn is_without_data(&self) -> bool {
        self.group.settings.keeps_only_log && self.data != Data::Own || matches!(self.data, Data::Failed(_))
    }

    /// The offset of the replication stream up to which data may leave this server.
    pub fn committed(&self) -> u64 {
        if self.data == Data::Own { u64::MAX } else { self.group.raft().map_or(0, Raft::commit) }
    }

    /// The number of followers that have the log on disk up to an offset, and that are heard.
    pub fn followers_having(&self, offset: u64) -> usize {
        let followers = self.group.raft().into_iter().flat_map(Raft::followers);
        followers.filter(|follower| follower.is_heard && follower.acknowledged >= offset.max(1)).count()
    }

    pub(crate) fn holds_writers(&self) -> bool {
        let waiting = |raft: &Raft| raft.log().end().offset - raft.commit().min(raft.log().synced());
        self.group.raft().is_some_and(|raft| waiting(raft) > tuned!(UNCOMMITTED_BYTES_MAX, 100..=20_000))
    }
}

/// A jump that a test has asked for does not count, or the primary would give up its role for a wrong clock.
#[inline]
pub(super) fn wall_less_monotonic_ms(now: Now, test_clock: &TestClock) -> i64 {
    now.wall.millis() - test_clock.offset_ms() - (now.mono.0 / 1_000_000) as i64
}
