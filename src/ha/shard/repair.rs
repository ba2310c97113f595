//! Decides who gets which slots after shards have lost committed records, or are lost altogether. `seawall cluster
//! repair` reads the states of all shards, makes a *plan*, and sends each shard its *assignment*.
//!
//! A shard is *sound* if it has all its records, and its *job*, its part in a move of slots, will end without help. A
//! *copy* of a slot is a complete set of its keys at one shard. During a move both shards may have one: the source is
//! `Exporting` and then `Given`, and the target is `Sealed` once it has all keys. Each move raises the *version* of its
//! slots. A *claim* is an entry of a map that names the owner of a slot at a version.
//!
//! What must hold:
//!
//! - What sound shards own stays theirs. Each other slot goes to the shard with its latest copy.
//! - An assignment is refused if its shard has changed since its state was read.
//! - Sound shards come first, since only they can change. So after a failure a new plan still finds the copies that
//!   this one has chosen.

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
    /// The command SHARD SETTLE, which carries this assignment to the shard's primary.
    pub fn request(&self) -> Vec<String> {
        vec!["SHARD".into(), "SETTLE".into(), self.to_string()]
    }

    /// The record that carries out this assignment. `group` is the ID of the shard's present Raft group, which GROUP
    /// FORCE has changed. The error is the reply.
    pub fn record(&self, state: &ShardState, group: String) -> Result<Record, &'static str> {
        // A shard that has changed may have got slots since, and the assignment would delete their keys.
        if (state.id, state.revision) != (self.shard, self.revision) || !state.is_in_cluster() {
            return Err("TRYAGAIN The shard has changed since the plan was made.");
        }
        let (owned, revision) = (SlotSet::default(), state.revision + 1);
        let mut next = ShardState { group, revision, owned, job: None, needs_repair: false, ..state.clone() };
        next.map.merge(&self.map);
        // A removed shard will never confirm an abort.
        next.aborted.retain(|moved| !next.map.removed.contains(&moved.target));
        // The shard catches up with all claims. One that it had not dealt with would make it ask for a repair again.
        next.versions =
            next.versions.zip(&next.map.claims, |own, claim| own.max(claim.map_or(0, |it| it.version)));
        next.own(&self.slots, self.version);
        Ok(Record::State(Box::new(next)))
    }
}

/// A repair.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Plan {
    /// The assignments, in the order in which they must be sent. There are none if the cluster is sound.
    pub steps: Vec<Assignment>,
    /// The slots whose last owner's keys no shard has. They get older keys, or none. The operator must accept that first.
    pub lost: SlotSet,
}

/// A shard's complete copy of a slot. The greater of two copies gets the slot, so the order of the fields matters.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SlotCopy {
    /// The shard serves the slot, or will without a repair. Taking it away would lose the writes that it accepts.
    is_sound: bool,
    /// The version of the slot at that shard.
    version: u64,
    kind: Kind,
    shard: NodeId,
}

/// The copies that a slot can have at one version, from the oldest to the latest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    /// The source's during the move. It may have lost its last writes together with its records.
    Exporting,
    /// The source's after it has given the slot.
    Given,
    /// The target's. It has all that the source had when it stopped writing.
    Sealed,
    /// The owner's outside a move. A source that has aborted the move may have accepted writes since.
    Owned,
}

/// Plans a repair. The states must be of one moment, and of all shards but those that the operator has `given_up`. The
/// error is for the operator.
pub fn plan(states: &[ShardState], given_up: &[NodeId]) -> Result<Plan, String> {
    let survey = Survey::of(states, given_up)?;
    let (copies, version) = (survey.latest_copies()?, survey.next_version());
    let lost =
        copies.zip(&survey.map.claims, |copy, claim| !is_current(copy, claim.map_or(0, |it| it.version)));
    // A slot without any copy begins empty: at its last owner, or at the smallest shard if that owner is gone.
    let owners = copies
        .zip(&survey.map.owners(), |copy, owner| copy.map(|it| it.shard).or(owner).or(survey.smallest()));
    let mut steps = Vec::new();
    for state in &survey.states {
        let slots = owners.slots_where(|owner| owner == Some(state.id));
        steps.extend(survey.assignment(state, slots, version)?);
    }
    Ok(Plan { steps, lost: lost.slots_where(|is_lost| is_lost) })
}

/// Whether a copy has at least the keys that the owner of the version `claimed` began with. If not, the slot counts as
/// lost.
fn is_current(copy: Option<SlotCopy>, claimed: u64) -> bool {
    let Some(copy) = copy else { return false };
    match copy.kind {
        // The target of a move begins with exactly these keys, at the next version.
        Kind::Given | Kind::Sealed => copy.version.saturating_add(1) >= claimed,
        Kind::Exporting | Kind::Owned => copy.version >= claimed,
    }
}

/// The states of all shards that stay in the cluster.
struct Survey<'a> {
    /// The shards that need no repair are first.
    states: Vec<&'a ShardState>,
    /// What all shards know together.
    map: ClusterMap,
}

impl<'a> Survey<'a> {
    /// Joins the maps of all shards, and leaves out the shards that are removed or given up.
    fn of(states: &'a [ShardState], given_up: &[NodeId]) -> Result<Survey<'a>, String> {
        let mut map = ClusterMap::default();
        for state in states {
            map.merge(&state.map);
        }
        for shard in given_up {
            map.remove(*shard);
        }
        let mut states: Vec<_> = states.iter().filter(|state| !map.removed.contains(&state.id)).collect();
        states.sort_by_key(|state| (state.needs_repair, state.id));
        let survey = Survey { states, map };
        survey.check()?;
        Ok(survey)
    }

    /// Checks that these states are enough for a safe plan.
    fn check(&self) -> Result<(), String> {
        let partners = self.states.iter().filter_map(|state| state.job.as_ref().map(Job::partner));
        let owners = self.map.claims.runs().filter_map(|(_, claim)| Some(claim?.owner));
        let mut named = self.map.shards.keys().copied().chain(partners).chain(owners);
        // A shard that has not answered may serve slots, or have their latest copy.
        if let Some(shard) = named.find(|id| self.state(*id).is_none() && !self.map.removed.contains(id)) {
            return Err(format!("The shard {shard} has not answered."));
        }
        // Such a shard has lost records and does not know it yet. It would pass for sound, and keep slots with old
        // keys.
        let is_unaware = |state: &ShardState| !state.needs_repair && state.is_contradicted_by(&self.map);
        if let Some(state) = self.states.iter().find(|state| is_unaware(state)) {
            return Err(format!("The shard {} has not heard from the others yet.", state.id));
        }
        Ok(())
    }

    /// The state of a shard. `None` if it has not answered, or is removed.
    fn state(&self, shard: NodeId) -> Option<&ShardState> {
        self.states.iter().copied().find(|state| state.id == shard)
    }

    /// The shard that owns the fewest slots.
    fn smallest(&self) -> Option<NodeId> {
        self.states.iter().min_by_key(|state| (state.owned.len(), state.id)).map(|state| state.id)
    }

    /// The version that the assigned slots get. It is far above all known ones, so that the new claims win in every
    /// map.
    fn next_version(&self) -> u64 {
        let own = self.states.iter().flat_map(|state| state.versions.runs()).map(|(_, version)| version);
        let claimed = self.map.claims.runs().filter_map(|(_, claim)| Some(claim?.version));
        own.chain(claimed).max().unwrap_or(0).saturating_add(VERSION_STEP)
    }

    /// Whether a shard has all its records, and its job will end without help.
    fn is_sound(&self, state: &ShardState) -> bool {
        !state.needs_repair && state.job.as_ref().is_none_or(|job| self.ends_without_help(job))
    }

    /// Whether the two shards of a move can still end this job by themselves.
    fn ends_without_help(&self, job: &Job) -> bool {
        // A partner that is gone, or needs a repair, takes no step of a move.
        let Some(partner) = self.state(job.partner()) else { return false };
        if partner.needs_repair {
            return false;
        }
        // A sealed target waits for a decision. It would wait for ever if the source had forgotten the move.
        let mut known = partner.job.iter().map(|it| &it.moved).chain(&partner.aborted);
        job.stage != Stage::Sealed || known.any(|moved| *moved == job.moved)
    }

    /// The slots that a shard owns, or will own when its job has ended without help.
    fn due_to(&self, state: &ShardState) -> SlotSet {
        // Between the source's decision and the target's TAKE no shard owns the slots, but they need no repair.
        if let Some(moved) = state.move_at(Stage::Sealed)
            && self.is_sound(state)
            && self.state(moved.source).and_then(|source| source.move_at(Stage::Given)) == Some(moved)
        {
            return state.owned.or(&moved.slots);
        }
        state.owned.clone()
    }

    /// For each slot, the best copy that any shard has.
    fn latest_copies(&self) -> Result<SlotMap<Option<SlotCopy>>, String> {
        let is_sound = |copy: Option<SlotCopy>| copy.is_some_and(|it| it.is_sound);
        let mut latest = SlotMap::default();
        for state in &self.states {
            let own = self.copies_at(state);
            // Both shards may have accepted writes, so either choice would delete some.
            let twice = latest.zip(&own, |a, b| is_sound(a) && is_sound(b)).slots_where(|it| it);
            if !twice.is_empty() {
                return Err(format!(
                    "Two shards serve the slots {}. One of them is {}.",
                    slots_text(&twice),
                    state.id
                ));
            }
            latest = latest.zip(&own, Ord::max);
        }
        Ok(latest)
    }

    /// For each slot, the copy that this shard has of it.
    fn copies_at(&self, state: &ShardState) -> SlotMap<Option<SlotCopy>> {
        let shard = state.id;
        // The second update leaves `Sealed` only for the slots that the shard is about to take.
        let mut kinds = SlotMap::default();
        kinds.update(&self.due_to(state), |_| Some(Kind::Sealed));
        kinds.update(&state.owned, |_| Some(Kind::Owned));
        let mut copies = state.versions.zip(&kinds, |version, kind| {
            Some(SlotCopy { is_sound: !state.needs_repair, version, kind: kind?, shard })
        });
        // The repair ends a job that cannot end by itself, so its keys compete with the other shard's.
        if let Some(job) = &state.job
            && !self.is_sound(state)
        {
            copies.update(&job.moved.slots, |_| copy_of_job(job, state));
        }
        copies
    }

    /// The assignment that gives a shard these slots. `None` if the shard needs no change.
    fn assignment(
        &self,
        state: &ShardState,
        slots: SlotSet,
        version: u64,
    ) -> Result<Option<Assignment>, String> {
        if self.is_sound(state) {
            if slots == self.due_to(state) {
                return Ok(None);
            }
            // An assignment would end the job at this shard only, while its sound partner goes on with the move.
            if state.job.is_some() {
                return Err(format!("The shard {} is moving slots.", state.id));
            }
        }
        Ok(Some(Assignment {
            shard: state.id,
            revision: state.revision,
            version,
            slots,
            map: self.map.clone(),
        }))
    }
}

/// The copy that a shard has of the slots of a job which cannot end by itself. `None` if it has only some of the keys.
fn copy_of_job(job: &Job, state: &ShardState) -> Option<SlotCopy> {
    let kind = match job.stage {
        Stage::Exporting => Kind::Exporting,
        Stage::Given => Kind::Given,
        Stage::Sealed => Kind::Sealed,
        Stage::Importing => return None,
    };
    // Only a source that has not decided still serves the slots.
    let is_sound = kind == Kind::Exporting && !state.needs_repair;
    Some(SlotCopy { is_sound, version: job.moved.version, kind, shard: state.id })
}
