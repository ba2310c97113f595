//! What a shard keeps in its log beside the keys, and the records that change it.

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
    /// It is above all earlier versions of the slots. The target owns them at the next one.
    pub version: u64,
    /// Never empty.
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

    /// The other shard.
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
    /// Rises with each record that is more than a hint.
    pub revision: u64,
    /// The slots that it owns.
    pub owned: SlotSet,
    /// For each slot, the highest version with which this shard has dealt.
    pub versions: SlotMap<u64>,
    /// Its one job.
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

    /// A shard without slots.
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

    /// Applies a record.
    pub fn apply(&mut self, record: &Record) {
        self.revision += u64::from(!matches!(record, Record::Learn(_)));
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
            Record::Seal => self.job.iter_mut().for_each(|job| job.stage = Stage::Sealed),
            Record::Take => self.take(),
            Record::Drop(moved) => self.drop_import(moved),
        }
    }

    fn begin(&mut self, stage: Stage, moved: &Move) {
        self.raise(&moved.slots, moved.version);
        self.job = Some(Job { stage, moved: moved.clone() });
    }

    fn give(&mut self) {
        let Some(Job { stage, moved }) = &mut self.job else { return };
        *stage = Stage::Given;
        self.owned = self.owned.without(&moved.slots);
        self.map.claim(&moved.slots, moved.version.saturating_add(1), moved.target);
    }

    fn abort(&mut self) {
        let aborted = self.job.take().map(|job| job.moved);
        self.aborted.extend(aborted.filter(|moved| !self.map.removed.contains(&moved.target)));
    }

    fn take(&mut self) {
        let Some(Job { moved, .. }) = self.job.take() else { return };
        self.own(&moved.slots, moved.version.saturating_add(1));
    }

    fn drop_import(&mut self, moved: &Move) {
        self.job.take_if(|job| job.moved == *moved);
        self.raise(&moved.slots.without(&self.owned), moved.version);
    }

    /// Makes it the owner of these slots, at this version.
    pub fn own(&mut self, slots: &SlotSet, version: u64) {
        self.owned = self.owned.or(slots);
        self.raise(slots, version);
        self.map.claim(slots, version, self.id);
    }

    fn raise(&mut self, slots: &SlotSet, version: u64) {
        self.versions.update(slots, |earlier| earlier.max(version));
    }

    fn learn(&mut self, hints: &ClusterMap) {
        let own = std::mem::replace(&mut self.map, hints.clone());
        self.map.merge(&own);
        self.aborted.retain(|moved| !self.map.removed.contains(&moved.target));
        if !self.needs_repair && self.is_contradicted_by(&self.map) {
            (self.needs_repair, self.revision) = (true, self.revision + 1);
        }
    }

    /// Whether others know of a move from or to this shard that its log lacks, as after older files were put back.
    pub fn is_contradicted_by(&self, hints: &ClusterMap) -> bool {
        let mut unknown =
            hints.claims.zip(&self.versions, |claim, version| claim.filter(|it| it.version > version));
        if let Some(moved) = self.move_at(Stage::Sealed) {
            let awaited = Claim { version: moved.version.saturating_add(1), owner: self.id };
            unknown.update(&moved.slots, |claim| claim.filter(|it| *it != awaited));
        }
        unknown.values_of(&self.owned).any(|claim| claim.is_some())
            || unknown.runs().any(|(_, claim)| claim.is_some_and(|it| it.owner == self.id))
    }

    /// The move of its job, if that is at this stage.
    pub fn move_at(&self, stage: Stage) -> Option<&Move> {
        self.job.as_ref().filter(|job| job.stage == stage).map(|job| &job.moved)
    }

    /// The slots whose keys it has without owning them.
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

    /// Why it serves no slot and takes no step of a move, if that is so.
    pub fn obstacle(&self) -> Option<&'static str> {
        let of_repair = "This shard may have lost committed moves of slots. Run 'seawall cluster repair'.";
        self.is_removed()
            .then_some("This shard has been removed from its cluster.")
            .or(self.superseded_by.map(|_| ShardState::SUPERSEDED))
            .or(self.needs_repair.then_some(of_repair))
    }
}

/// The version of the members.
impl ShardState {
    /// Whether it is neither removed nor superseded.
    pub fn is_in_cluster(&self) -> bool {
        !self.is_removed() && self.superseded_by.is_none()
    }

    /// The record for these addresses of the voters, if one is needed. Other shards know `known_version`.
    ///
    /// Each address that comes or goes counts. So a shard that has moved stays ahead of an old copy that replaces a disk.
    pub fn at_addresses(&self, addresses: BTreeSet<Address>, known_version: u64) -> Option<Record> {
        let version = self.map.members_version(self.id);
        (addresses != self.addresses || known_version > version).then(|| {
            let hinted = self.map.shards.get(&self.id).into_iter().flatten().map(|it| it.address.clone());
            let before = if self.addresses.is_empty() { &hinted.collect() } else { &self.addresses };
            let changes = addresses.symmetric_difference(before).count() as u64;
            ShardState { addresses, ..self.clone() }
                .at_version(version.max(known_version).saturating_add(changes))
        })
    }

    /// The record by which a copy stops.
    pub fn superseded(&self, version: u64) -> Record {
        let revision = self.revision + 1;
        Record::State(Box::new(ShardState { superseded_by: Some(version), revision, ..self.clone() }))
    }

    /// The record by which a superseded copy becomes the shard again. `None` if it is no such copy.
    pub fn resumed(&self) -> Option<Record> {
        let version = self.superseded_by?.max(self.map.members_version(self.id)).saturating_add(RESUME_STEP);
        Some(
            ShardState { superseded_by: None, revision: self.revision + 1, ..self.clone() }
                .at_version(version),
        )
    }

    fn at_version(mut self, version: u64) -> Record {
        self.map.members_versions.extend((version > 0).then_some((self.id, version)));
        Record::State(Box::new(self))
    }
}
