//! Decides who gets which slots after shards have lost committed records, or are lost altogether.
//!
//! What sound shards own stays theirs. Each other slot goes to the shard with its latest complete copy. A step is refused
//! if its shard has changed since its state was read. Sound shards come first, since only they can change. So after a
//! failure a new plan still finds the copies that this one has chosen.

use super::map::ClusterMap;
use super::slot_map::SlotMap;
use super::state::{Job, Record, ShardState, Stage};
use super::text::{as_json, slots_text};
use crate::cluster::{NodeId, SlotSet};
use serde::{Deserialize, Serialize};

/// How far a repair raises versions, so that they are above those of moves that all shards have forgotten.
const VERSION_STEP: u64 = 1 << 20;

/// What one shard owns after a repair. Its job ends, and it deletes the keys of all other slots.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Assignment {
    /// The shard.
    pub shard: NodeId,
    /// The revision of its state that the plan has seen.
    pub revision: u64,
    /// The new version of its slots.
    pub version: u64,
    /// Its slots.
    pub slots: SlotSet,
    /// What all shards know together.
    pub map: ClusterMap,
}

as_json!(Assignment);

impl Assignment {
    /// The request for the shard's primary.
    pub fn request(&self) -> Vec<String> {
        vec!["SHARD".into(), "SETTLE".into(), self.to_string()]
    }

    /// The record by which the primary of the group with this ID carries it out.
    pub fn record(&self, state: &ShardState, group: String) -> Result<Record, &'static str> {
        if (state.id, state.revision) != (self.shard, self.revision) || !state.is_in_cluster() {
            return Err("TRYAGAIN The shard has changed since the plan was made.");
        }
        let (owned, revision) = (SlotSet::default(), state.revision + 1);
        let mut next = ShardState { group, revision, owned, job: None, needs_repair: false, ..state.clone() };
        next.map.merge(&self.map);
        next.aborted.retain(|moved| !next.map.removed.contains(&moved.target));
        next.versions =
            next.versions.zip(&next.map.claims, |own, claim| own.max(claim.map_or(0, |it| it.version)));
        next.own(&self.slots, self.version);
        Ok(Record::State(Box::new(next)))
    }
}

/// A repair.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Plan {
    /// In the order in which they must be sent. None if the cluster is sound.
    pub steps: Vec<Assignment>,
    /// The slots whose last owner's keys no shard has. They get older keys, or none. The operator must accept that first.
    pub lost: SlotSet,
}

/// A shard's complete copy of a slot. A later copy is the greater one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SlotCopy {
    is_sound: bool,
    version: u64,
    kind: Kind,
    shard: NodeId,
}

/// The copies of one version, in the order of time. `Owned` is the source's after it has aborted the move.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Exporting,
    Given,
    Sealed,
    Owned,
}

/// The states must be of one moment, and of all shards but those that are `given_up`. The error is for the operator.
pub fn plan(states: &[ShardState], given_up: &[NodeId]) -> Result<Plan, String> {
    let survey = Survey::of(states, given_up)?;
    let (copies, version) = (survey.latest_copies()?, survey.next_version());
    let lost =
        copies.zip(&survey.map.claims, |copy, claim| !is_current(copy, claim.map_or(0, |it| it.version)));
    let owners = copies
        .zip(&survey.map.owners(), |copy, owner| copy.map(|it| it.shard).or(owner).or(survey.smallest()));
    let steps = survey.states.iter().filter_map(|state| {
        survey.assignment(state, owners.slots_where(|owner| owner == Some(state.id)), version).transpose()
    });
    Ok(Plan { steps: steps.collect::<Result<_, _>>()?, lost: lost.slots_where(|is_lost| is_lost) })
}

/// Whether a copy has what the owner of the version `claimed` began with.
fn is_current(copy: Option<SlotCopy>, claimed: u64) -> bool {
    copy.is_some_and(|it| {
        it.version.saturating_add(matches!(it.kind, Kind::Given | Kind::Sealed).into()) >= claimed
    })
}

struct Survey<'a> {
    /// The sound ones are first.
    states: Vec<&'a ShardState>,
    map: ClusterMap,
}

impl<'a> Survey<'a> {
    fn of(states: &'a [ShardState], given_up: &[NodeId]) -> Result<Survey<'a>, String> {
        let mut map = ClusterMap::default();
        states.iter().for_each(|state| _ = map.merge(&state.map));
        given_up.iter().for_each(|shard| map.remove(*shard));
        let mut states: Vec<_> = states.iter().filter(|state| !map.removed.contains(&state.id)).collect();
        states.sort_by_key(|state| (state.needs_repair, state.id));
        let survey = Survey { states, map };
        survey.check().map(|()| survey)
    }

    fn check(&self) -> Result<(), String> {
        let partners = self.states.iter().filter_map(|state| state.job.as_ref().map(Job::partner));
        let owners = self.map.claims.runs().filter_map(|(_, claim)| Some(claim?.owner));
        let mut named = self.map.shards.keys().copied().chain(partners).chain(owners);
        if let Some(shard) = named.find(|id| self.state(*id).is_none() && !self.map.removed.contains(id)) {
            return Err(format!("The shard {shard} has not answered."));
        }
        let is_unaware = |state: &&&ShardState| !state.needs_repair && state.is_contradicted_by(&self.map);
        let unaware = self.states.iter().find(is_unaware);
        unaware
            .map_or(Ok(()), |state| Err(format!("The shard {} has not heard from the others yet.", state.id)))
    }

    fn state(&self, shard: NodeId) -> Option<&ShardState> {
        self.states.iter().copied().find(|state| state.id == shard)
    }

    fn smallest(&self) -> Option<NodeId> {
        self.states.iter().min_by_key(|state| (state.owned.len(), state.id)).map(|state| state.id)
    }

    fn next_version(&self) -> u64 {
        let own = self.states.iter().flat_map(|state| state.versions.runs()).map(|(_, version)| version);
        let claimed = self.map.claims.runs().filter_map(|(_, claim)| Some(claim?.version));
        own.chain(claimed).max().unwrap_or(0).saturating_add(VERSION_STEP)
    }

    /// Whether a shard has all its records, and its job will end without help.
    fn is_sound(&self, state: &ShardState) -> bool {
        let ends = |job: &Job| {
            let Some(partner) = self.state(job.partner()).filter(|it| !it.needs_repair) else { return false };
            let is_known =
                partner.job.iter().map(|it| &it.moved).chain(&partner.aborted).any(|it| *it == job.moved);
            job.stage != Stage::Sealed || is_known
        };
        !state.needs_repair && state.job.as_ref().is_none_or(ends)
    }

    /// The slots that a shard owns, or will own when its job has ended without help.
    fn due_to(&self, state: &ShardState) -> SlotSet {
        let sealed = state.move_at(Stage::Sealed).filter(|_| self.is_sound(state));
        let given =
            sealed.filter(|moved| self.state(moved.source).and_then(|it| it.move_at(Stage::Given)) == sealed);
        given.map_or_else(|| state.owned.clone(), |moved| state.owned.or(&moved.slots))
    }

    fn latest_copies(&self) -> Result<SlotMap<Option<SlotCopy>>, String> {
        self.states.iter().try_fold(SlotMap::default(), |latest: SlotMap<Option<SlotCopy>>, state| {
            let own = self.copies_at(state);
            let twice = latest
                .zip(&own, |a, b| a.zip(b).is_some_and(|(a, b)| a.is_sound && b.is_sound))
                .slots_where(|it| it);
            let error =
                || format!("Two shards serve the slots {}. One of them is {}.", slots_text(&twice), state.id);
            twice.is_empty().then(|| latest.zip(&own, Ord::max)).ok_or_else(error)
        })
    }

    fn copies_at(&self, state: &ShardState) -> SlotMap<Option<SlotCopy>> {
        let mut kinds = SlotMap::default();
        kinds.update(&self.due_to(state), |_| Some((Kind::Sealed, true)));
        kinds.update(&state.owned, |_| Some((Kind::Owned, !state.needs_repair)));
        let copy = |version, (kind, is_sound)| SlotCopy { is_sound, version, kind, shard: state.id };
        let mut copies = state.versions.zip(&kinds, |version, kind| kind.map(|kind| copy(version, kind)));
        if let Some(Job { stage, moved }) = state.job.as_ref().filter(|_| !self.is_sound(state)) {
            copies.update(&moved.slots, |_| kind_at(*stage, state).map(|kind| copy(moved.version, kind)));
        }
        copies
    }

    fn assignment(
        &self,
        state: &ShardState,
        slots: SlotSet,
        version: u64,
    ) -> Result<Option<Assignment>, String> {
        match self.is_sound(state) {
            true if slots == self.due_to(state) => Ok(None),
            true if state.job.is_some() => Err(format!("The shard {} is moving slots.", state.id)),
            _ => Ok(Some(Assignment {
                shard: state.id,
                revision: state.revision,
                version,
                slots,
                map: self.map.clone(),
            })),
        }
    }
}

/// The kind of the copy that a job has, and whether it is sound.
fn kind_at(stage: Stage, state: &ShardState) -> Option<(Kind, bool)> {
    match stage {
        Stage::Exporting => Some((Kind::Exporting, !state.needs_repair)),
        Stage::Given => Some((Kind::Given, false)),
        Stage::Sealed => Some((Kind::Sealed, false)),
        Stage::Importing => None,
    }
}
