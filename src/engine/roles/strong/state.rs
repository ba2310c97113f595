//! What the engine keeps about its shard.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_ha::cluster::{NodeId, SlotSet};
use seawall_ha::group::Epoch;
use seawall_ha::shard::{
    Checksum, Decision, Hints, Recognition, Report, ShardMember, ShardState, Source, Target,
};

use crate::roles::transfer::Importer;
use crate::session::SessionHandle;

/// A server's part in a strong cluster. Other servers have a shard's state too if they follow a member, or load its files.
#[derive(Default)]
pub struct Strong {
    /// This server has both `cluster-enabled yes` and a group.
    pub is_enabled: bool,

    /// The state that belongs to the data. At a primary it may be ahead of what is committed.
    pub(super) state: Option<Rc<ShardState>>,
    /// The state of the snapshot that is being made.
    pub(super) saving: Option<Rc<ShardState>>,
    /// The state of a snapshot that is loaded beside the data.
    pub(super) incoming: Option<Rc<ShardState>>,
    /// The latest state that is known to be committed.
    pub(super) committed: Option<Rc<ShardState>>,
    pub(super) commit: Commit,
    pub(super) hints: Option<Hints>,
    pub(super) owned: SlotSet,
    pub(super) watchers: Watchers,
    pub(super) primary: Primary,
}

/// Whether the state of the data is committed.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Commit {
    #[default]
    Reached,
    /// Its last record may still be among the effects.
    Unplaced,
    /// It is when this offset of the log is.
    At(u64),
}

/// What is valid only in the epoch in which this member is the primary.
#[derive(Default)]
pub(super) struct Primary {
    /// `None` at other members.
    pub epoch: Option<Epoch>,
    /// It runs the requests for the slots that it owns.
    pub serves: bool,
    /// The shard needs a repair, and its log does not say so yet.
    pub is_suspect: bool,
    pub recognition: Recognition,
    pub source: Source,
    pub target: Target,
    pub import: Option<Import>,
    /// The name of the shard's job in the list of jobs.
    pub job_name: Option<NodeId>,
    /// When that job reached its stage, as far as this primary knows.
    pub stage_since: Monotonic,
    /// Since when the next export has had to wait for other shards.
    pub delayed_since: Option<Monotonic>,
    /// The hints are not recorded again before this time.
    pub learns_from: Monotonic,
}

/// The keys that arrive on one connection.
pub(super) struct Import {
    pub importer: Importer,
    pub checksum: Checksum,
    pub heard_at: Monotonic,
}

/// The members of other shards that watch this one.
#[derive(Default)]
pub(super) struct Watchers {
    pub all: Vec<Watcher>,
    /// What they were told last, and when.
    pub told: Option<(Report, Monotonic)>,
    /// The place of the next one that gets the whole map.
    pub turn: usize,
}

pub(super) struct Watcher {
    pub client: SessionHandle,
    pub session_id: u64,
    /// Its `group-timeout`, by which it expects heartbeats.
    pub timeout: Duration,
}

impl Strong {
    /// `None` before SHARD CREATE or SHARD JOIN, and at a member without data.
    pub fn state(&self) -> Option<&ShardState> {
        self.state.as_deref()
    }

    /// [`Strong::state`], or at a member without data what its primary has told it.
    pub fn known_state(&self) -> Option<&ShardState> {
        self.state().or(self.committed.as_deref())
    }

    /// Takes a state that is known to be committed.
    pub fn set_committed(&mut self, state: Option<Rc<ShardState>>, is_primary: bool) {
        self.committed = state;
        match (&mut self.hints, self.committed.as_deref()) {
            (Some(hints), Some(state)) if hints.shard == state.id => {
                hints.on_committed(&state.map, is_primary)
            }
            (hints, state) => *hints = state.map(Hints::new),
        }
    }

    /// Whether this is a primary that needs the answer of another shard's primary before it serves.
    pub fn awaits_recognition(&self) -> bool {
        self.primary.recognition != Recognition::Granted
    }

    /// At a primary: whether its shard runs elsewhere, or it has not ruled that out yet.
    pub(crate) fn may_be_copy(&self) -> bool {
        self.awaits_recognition() || self.is_superseded()
    }

    /// Whether this group is a copy that has stopped. It does not talk to other shards.
    pub fn is_superseded(&self) -> bool {
        self.known_state().is_some_and(|state| state.superseded_by.is_some())
    }

    /// Whether this node may pass messages, queries and definitions to other shards.
    pub(in crate::roles) fn speaks_for_shard(&self) -> bool {
        let is_removed = self.hints().is_some_and(|it| it.map().removed.contains(&it.shard));
        !is_removed && !self.is_superseded()
    }

    /// The decisions of other shards that this member has to send to its own primary.
    pub fn undelivered(&self) -> Vec<Decision> {
        let state = self.committed.as_deref().filter(|state| state.obstacle().is_none());
        let heard = self.hints().into_iter().flat_map(Hints::decisions);
        heard.filter(|it| state.is_some_and(|state| !it.is_applied_in(state))).cloned().collect()
    }

    /// What this node knows of all shards. It stays while the data are loaded again.
    pub fn hints(&self) -> Option<&Hints> {
        self.hints.as_ref()
    }

    /// The slots of this node's shard.
    pub fn owned(&self) -> &SlotSet {
        &self.owned
    }

    /// Whether this node runs all requests for a slot.
    #[inline]
    pub fn serves(&self, slot: u16) -> bool {
        self.primary.serves && self.owned.contains(slot)
    }

    /// The epoch in which this node is the primary, if it is.
    pub fn epoch(&self) -> Option<Epoch> {
        self.primary.epoch
    }

    /// The shard that has a slot, as far as this node knows.
    pub fn owner(&self, slot: u16) -> Option<NodeId> {
        let maps = [self.state().map(|state| &state.map), self.hints().map(Hints::map)];
        maps.into_iter().flatten().filter_map(|map| map.claims.get(slot)).max().map(|claim| claim.owner)
    }

    /// The members of a shard, with the last known primary first.
    pub fn members(&self, shard: NodeId) -> &[ShardMember] {
        self.hints().and_then(|hints| hints.map().shards.get(&shard)).map_or(&[], Vec::as_slice)
    }

    /// The value of the AUX field for the snapshot that has begun last.
    pub fn saved_state(&self) -> Option<String> {
        self.saving.as_ref().map(ToString::to_string)
    }
}
