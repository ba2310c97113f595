//! What a shard of a strong cluster keeps in its Raft log beside the keys, and the records that change it.
//!
//! A *move* passes hash slots from one shard, the *source*, to another, the *target*. A shard's part in a move is its
//! *job*. The two logs get these records, in this order:
//!
//! | log | the move succeeds | it is aborted |
//! |---|---|---|
//! | source | `Begin` | `Begin` |
//! | target | `Import`, `Seal` | perhaps `Import` and `Seal` |
//! | source | `Give` | `Abort` |
//! | target | `Take` | `Drop` |
//! | source | `Done` | `Dropped` |
//!
//! Each slot has a *version*, which each move raises. It tells a late request of an earlier move from one of the
//! present move. The *version of the members* is another number: it rises when a shard's addresses change, and tells
//! the shard from a *copy*, a second group that was started from its files. *Hints* are what a node has heard of other
//! shards.
//!
//! What must hold:
//!
//! - A slot has at most one owner. The source stops owning it with `Give`, before the target begins with `Take`.
//! - The source keeps the keys until the target has taken them.
//! - The map of hints never changes what a shard owns. At most it stops the shard until the operator repairs the cluster.

use super::map::{Claim, ClusterMap};
use super::slot_map::SlotMap;
use super::text::as_json;
use crate::cluster::{NodeId, SlotSet};
use crate::group::Address;
use seawall_base::hash_slot::SLOT_COUNT;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// How far SHARD RESUME raises the version of the members, so that it is above all that the other copy has reached.
const RESUME_STEP: u64 = 1 << 20;

/// One attempt to move slots. Each request between the two shards names it.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Move {
    /// The cluster of both shards.
    pub cluster: NodeId,
    /// The shard that owns the slots at its beginning.
    pub source: NodeId,
    /// The shard that is to get them.
    pub target: NodeId,
    /// The version of the move, which is above all earlier versions of its slots. The target owns them at `version +
    /// 1`.
    pub version: u64,
    /// The slots that move. A source never begins a move without any.
    pub slots: SlotSet,
}

/// How far a move has come at one of its shards.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Stage {
    /// The source still owns the slots.
    Exporting,
    /// The source has given them up for good. It keeps the keys until the target has taken them.
    Given,
    /// The target has a part of the keys, and may drop them at any time.
    Importing,
    /// The target has all keys. It neither drops nor serves them until the source says which.
    Sealed,
}

/// A shard's part in a move.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Job {
    /// How far it has come.
    pub stage: Stage,
    /// The move.
    #[serde(rename = "move")]
    pub moved: Move,
}

impl Job {
    /// Whether this shard is the source.
    pub fn is_export(&self) -> bool {
        matches!(self.stage, Stage::Exporting | Stage::Given)
    }

    /// The ID of the other shard of the move.
    pub fn partner(&self) -> NodeId {
        if self.is_export() { self.moved.target } else { self.moved.source }
    }
}

/// A change of a [`ShardState`]. The primary has checked it, so applying it cannot fail.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Record {
    /// The whole state: of a new shard, after a repair, or with other members. Earlier versions can apply it too.
    State(Box<ShardState>),
    /// The primary's hints, so that members have them after a restart.
    Learn(ClusterMap),
    /// GROUP FORCE has replaced the group, so committed records may be missing.
    Forced,
    /// The source begins a move.
    Begin(Move),
    /// The source decides for the move.
    Give,
    /// The target has taken the slots.
    Done,
    /// The source decides against the move.
    Abort,
    /// The target has heard of that.
    Dropped(Move),
    /// The target begins to receive keys.
    Import(Move),
    /// The target has all keys.
    Seal,
    /// The target owns the slots.
    Take,
    /// The target ends this move, if it has begun it, and will never begin it.
    Drop(Move),
}

/// A shard's place in its cluster.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct ShardState {
    /// The cluster's ID.
    pub cluster: NodeId,
    /// The shard's ID. Unlike the group's, it stays after GROUP FORCE.
    pub id: NodeId,
    /// The ID of the group that has written this state.
    pub group: String,
    /// Rises with each step of a move, and with each repair. A repair names the revision that its plan has seen, and is
    /// refused if the state has changed since.
    pub revision: u64,
    /// The slots that it owns.
    pub owned: SlotSet,
    /// For each slot, the highest version with which this shard has dealt.
    pub versions: SlotMap<u64>,
    /// The move in which this shard takes part. It has at most one at a time.
    pub job: Option<Job>,
    /// Its aborted moves whose targets have not confirmed that. There is at most one for each target.
    pub aborted: Vec<Move>,
    /// It may have lost committed records. Until a repair it serves no slot, and takes no step of a move.
    pub needs_repair: bool,
    /// What it knows of the cluster.
    pub map: ClusterMap,
    /// The addresses of its voters at its present version of the members. Files of earlier releases have none.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub addresses: BTreeSet<Address>,
    /// This group is a copy. The shard runs elsewhere, with this version of its members or a later one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub superseded_by: Option<u64>,
}

as_json!(Move, Record, ShardState);

impl ShardState {
    /// The name of its AUX field in an RDB file.
    pub const AUX: &str = "shard-state";
    /// Why a superseded copy serves nothing.
    pub const SUPERSEDED: &str = "This group is a superseded copy of a shard that runs at other addresses. Stop it. Its files are kept.";

    /// The state of a new shard that joins a cluster. It has no slots yet.
    pub fn joining(cluster: NodeId, id: NodeId, group: String, map: ClusterMap) -> ShardState {
        let (owned, versions, aborted, addresses) = Default::default();
        ShardState {
            cluster,
            id,
            group,
            revision: 0,
            owned,
            versions,
            job: None,
            aborted,
            needs_repair: false,
            map,
            addresses,
            superseded_by: None,
        }
    }

    /// The first shard of a cluster, which owns all slots.
    pub fn first(cluster: NodeId, id: NodeId, group: String) -> ShardState {
        let mut state = ShardState::joining(cluster, id, group, ClusterMap::default());
        state.own(&(0..SLOT_COUNT).collect(), 1);
        state
    }

    /// Applies a record. The caller then deletes the keys of the slots that are no longer [stored](ShardState::stored).
    pub fn apply(&mut self, record: &Record) {
        let before = self.copy_for_check();
        // Hints change at any time. If they counted, they would make a planned repair fail for no reason.
        if !matches!(record, Record::Learn(_)) {
            self.revision += 1;
        }
        match record {
            Record::State(state) => self.clone_from(state),
            Record::Learn(map) => self.learn(map),
            Record::Forced => self.needs_repair = true,
            Record::Begin(moved) => self.begin(Stage::Exporting, moved),
            Record::Give => self.give(),
            Record::Done => self.job = None,
            Record::Abort => self.abort(),
            Record::Dropped(moved) => self.aborted.retain(|it| it != moved),
            Record::Import(moved) => self.begin(Stage::Importing, moved),
            Record::Seal => self.seal(),
            Record::Take => self.take(),
            Record::Drop(moved) => self.drop_import(moved),
        }
        if let Some(before) = before {
            self.check_invariants(&before, record);
        }
    }

    /// Begins a job. The slots get the move's version at once, so that no later move uses it again, even after an
    /// abort.
    fn begin(&mut self, stage: Stage, moved: &Move) {
        self.raise(&moved.slots, moved.version);
        self.job = Some(Job { stage, moved: moved.clone() });
    }

    /// The source stops owning the slots, and redirects their clients to the target. The job stays, and so do the keys.
    fn give(&mut self) {
        let Some(Job { stage, moved }) = &mut self.job else { return };
        *stage = Stage::Given;
        self.owned = self.owned.without(&moved.slots);
        self.map.claim(&moved.slots, moved.version.saturating_add(1), moved.target);
    }

    /// The source ends its job and keeps the slots. It remembers the move until the target has confirmed the abort,
    /// because a sealed target never drops its keys by itself.
    fn abort(&mut self) {
        let Some(Job { moved, .. }) = self.job.take() else { return };
        // A removed shard will never confirm it.
        if !self.map.removed.contains(&moved.target) {
            self.aborted.push(moved);
        }
    }

    /// The target notes that it has all keys. From now on only the source's decision ends its job.
    fn seal(&mut self) {
        if let Some(job) = &mut self.job {
            job.stage = Stage::Sealed;
        }
    }

    /// The target ends its job, and becomes the owner of the slots.
    fn take(&mut self) {
        let Some(Job { moved, .. }) = self.job.take() else { return };
        self.own(&moved.slots, moved.version.saturating_add(1));
    }

    /// The target ends an aborted move, whether or not it has begun it.
    fn drop_import(&mut self, moved: &Move) {
        // A late DROP of an earlier move must not delete the keys of the present one.
        self.job.take_if(|job| job.moved == *moved);
        // The DROP may have overtaken its IMPORT. That is refused now, or it would begin a job that the source has
        // ended.
        self.raise(&moved.slots.without(&self.owned), moved.version);
    }

    /// Makes this shard the owner of these slots at this version, also in its map.
    pub fn own(&mut self, slots: &SlotSet, version: u64) {
        self.owned = self.owned.or(slots);
        self.raise(slots, version);
        self.map.claim(slots, version, self.id);
    }

    /// Raises the versions of these slots to at least `version`. They never fall, or a late request would pass for a
    /// new one.
    fn raise(&mut self, slots: &SlotSet, version: u64) {
        self.versions.update(slots, |earlier| earlier.max(version));
    }

    /// Adds the primary's hints to the recorded map. The shard needs a repair if they show that its log lacks a move.
    fn learn(&mut self, hints: &ClusterMap) {
        // At equal versions a merge keeps the members that a map has. Those of the hints are more recent, so the
        // recorded map is merged into them.
        let own = std::mem::replace(&mut self.map, hints.clone());
        self.map.merge(&own);
        // A removed shard will never confirm an abort.
        self.aborted.retain(|moved| !self.map.removed.contains(&moved.target));
        if !self.needs_repair && self.is_contradicted_by(&self.map) {
            (self.needs_repair, self.revision) = (true, self.revision + 1);
        }
    }

    /// Whether others know of a move from or to this shard that its log lacks, as after older files were put back.
    pub fn is_contradicted_by(&self, hints: &ClusterMap) -> bool {
        // These claims are later than all that this shard has recorded about their slots.
        let mut unknown =
            hints.claims.zip(&self.versions, |claim, version| claim.filter(|it| it.version > version));
        // The source names the target as the owner from `Give` on. A sealed target may hear that before it gets TAKE.
        if let Some(moved) = self.move_at(Stage::Sealed) {
            let awaited = Claim { version: moved.version.saturating_add(1), owner: self.id };
            unknown.update(&moved.slots, |claim| claim.filter(|it| *it != awaited));
        }
        let has_forgotten_give = unknown.values_of(&self.owned).any(|claim| claim.is_some());
        let has_forgotten_take = unknown.runs().any(|(_, claim)| claim.is_some_and(|it| it.owner == self.id));
        has_forgotten_give || has_forgotten_take
    }

    /// The move of this shard's job, if the job is at this stage.
    pub fn move_at(&self, stage: Stage) -> Option<&Move> {
        self.job.as_ref().filter(|job| job.stage == stage).map(|job| &job.moved)
    }

    /// The slots whose keys this shard has without owning them: those that it imports, or has given. Clients do not see
    /// these keys.
    pub fn hidden(&self) -> SlotSet {
        self.job.as_ref().map(|job| job.moved.slots.without(&self.owned)).unwrap_or_default()
    }

    /// The slots whose keys it has. A record that takes some away deletes their keys.
    pub fn stored(&self) -> SlotSet {
        self.owned.or(&self.hidden())
    }

    /// Whether it has left its cluster, or was given up.
    pub fn is_removed(&self) -> bool {
        self.map.removed.contains(&self.id)
    }

    /// Why this shard serves no slot and takes no step of a move. `None` if it works. In each of these cases another
    /// group may own its slots, and writes that both accepted would be lost.
    pub fn obstacle(&self) -> Option<&'static str> {
        if self.is_removed() {
            Some("This shard has been removed from its cluster.")
        } else if self.superseded_by.is_some() {
            Some(ShardState::SUPERSEDED)
        } else if self.needs_repair {
            Some("This shard may have lost committed moves of slots. Run 'seawall cluster repair'.")
        } else {
            None
        }
    }
}

/// The version of the members.
impl ShardState {
    /// Whether it is neither removed nor superseded.
    pub fn is_in_cluster(&self) -> bool {
        !self.is_removed() && self.superseded_by.is_none()
    }

    /// The record that stores these addresses of the voters, and raises the version of the members. `None` if the state
    /// is up to date. `known_version` is the highest version that other shards know.
    pub fn at_addresses(&self, addresses: BTreeSet<Address>, known_version: u64) -> Option<Record> {
        let version = self.map.members_version(self.id);
        // Others know a higher version after older files were put back. The shard has to catch up with it, or they
        // would ignore its next change.
        if addresses == self.addresses && known_version <= version {
            return None;
        }
        // Each address that comes or goes counts. So a shard that has moved stays ahead of an old copy that replaces a
        // disk.
        let changes = addresses.symmetric_difference(&self.recorded_addresses()).count() as u64;
        let next_version = version.max(known_version).saturating_add(changes);
        Some(ShardState { addresses, ..self.clone() }.at_version(next_version))
    }

    /// The addresses that this state has for its own shard. Files of earlier releases have them only in the map.
    fn recorded_addresses(&self) -> BTreeSet<Address> {
        if !self.addresses.is_empty() {
            return self.addresses.clone();
        }
        self.map.shards.get(&self.id).into_iter().flatten().map(|it| it.address.clone()).collect()
    }

    /// The record by which a copy stops serving, also after restarts. The real shard has this version of the members.
    pub fn superseded(&self, version: u64) -> Record {
        let revision = self.revision + 1;
        Record::State(Box::new(ShardState { superseded_by: Some(version), revision, ..self.clone() }))
    }

    /// The record of SHARD RESUME, by which a superseded copy becomes the shard again. Its version is so high that the
    /// other shards prefer its members. `None` if this is no such copy.
    pub fn resumed(&self) -> Option<Record> {
        let version = self.superseded_by?.max(self.map.members_version(self.id)).saturating_add(RESUME_STEP);
        Some(
            ShardState { superseded_by: None, revision: self.revision + 1, ..self.clone() }
                .at_version(version),
        )
    }

    /// The record that stores this whole state, with this version of its own members.
    fn at_version(mut self, version: u64) -> Record {
        // The map has no entry for the version 0.
        if version > 0 {
            self.map.members_versions.insert(self.id, version);
        }
        Record::State(Box::new(self))
    }
}
