//! The invariants of a strong cluster. They are about the committed logs of its shards, which bare engines apply batch by
//! batch. The invariants of each group tie its members to that log.

use std::collections::BTreeMap;

use seawall_data::keyspace::{SLOT_COUNT, hash_slot};
use seawall_engine::Engine;
use seawall_ha::cluster::SlotSet;
use seawall_ha::replication::ReplicationId;
use seawall_ha::shard::{Job, ShardState, Stage, slots_text};

use super::group::Rules;
use crate::events::{Finding, Rule, quoted};

const ONE_OWNER: Rule =
    Rule::new("one-shard", "By the committed logs, a slot has at most one owner.").of("P14");
const SEALED: Rule =
    Rule::new("given-sealed", "A slot without an owner is given at its source, and sealed at its target.")
        .of("P14");
const EQUAL: Rule =
    Rule::new("moved-whole", "A target takes exactly the keys that its source has given.").of("P14");
const TRIMMED: Rule =
    Rule::new("trimmed", "A shard has only keys of its own slots and of its job.").of("P14");
const UNBLOCKED: Rule =
    Rule::new("unblocked", "No client stays blocked on a slot that has left its shard.").of("P14");

/// A client whose name begins with this blocks only on the key of that name.
#[doc(hidden)]
pub const WAITER: &str = "unnoted:awaited";

/// The fingerprints of values and their TTLs, by their keys.
type Keys = BTreeMap<Vec<u8>, u64>;
type Checked = Result<(), Box<Finding>>;

/// What has been seen of the shards of a cluster.
#[derive(Default)]
#[doc(hidden)]
pub struct Shards {
    /// By the number of the shard: the ID of its group, and its committed state.
    groups: BTreeMap<usize, ReplicationId>,
    states: BTreeMap<usize, ShardState>,
    /// The keys of each slot when it was last given.
    given: Keys,
    /// A group was replaced, and the operator has not repaired the cluster yet. Slots and keys may be missing.
    pub is_damaged: bool,
    /// The last state of each export that has ended.
    pub ended: Vec<Job>,
}

impl Shards {
    /// Checks what a shard has committed, after the poll of this member.
    pub fn check(&mut self, shard: usize, rules: &mut Rules, member: &Engine) -> Checked {
        let Some(group) = rules.id() else { return Ok(()) };
        if self.groups.insert(shard, group).is_some_and(|before| before != group) {
            self.is_damaged |= self.states.remove(&shard).is_some();
        }
        let (mut checked, ended) = (Ok(()), self.ended.len());
        rules.replay_committed(member, |engine| {
            if checked.is_ok() {
                checked = self.check_batch(shard, engine)
            }
        })?;
        checked.and_then(|()| if self.ended.len() > ended { check_waiters(member) } else { Ok(()) })
    }

    /// The slots of a shard by its committed log.
    pub fn owned(&self, shard: usize) -> SlotSet {
        self.states.get(&shard).map(|state| state.owned.clone()).unwrap_or_default()
    }

    fn check_batch(&mut self, shard: usize, engine: &Engine) -> Checked {
        let is_new = |state: &&ShardState| {
            self.states
                .get(&shard)
                .is_none_or(|it| (it.id, it.revision, &it.job) != (state.id, state.revision, &state.job))
        };
        let Some(state) = engine.strong.state().filter(is_new) else { return Ok(()) };
        let before = self.states.insert(shard, state.clone());
        self.check_owners()?;
        let Some(before) = before else { return Ok(()) };
        self.ended
            .extend(before.job.filter(|job| job.is_export() && state.job.is_none() && !self.is_damaged));
        self.note_given(engine, &before.owned.without(&state.owned));
        self.check_taken(shard, engine, &state.owned.without(&before.owned))?;
        check_trimmed(shard, engine)
    }

    fn check_owners(&self) -> Checked {
        let mut owned = SlotSet::default();
        for (shard, state) in
            self.states.iter().filter(|(shard, state)| is_in_force(state, self.groups.get(shard).copied()))
        {
            if owned.overlaps(&state.owned) {
                let twice = slots_text(&owned.and(&state.owned));
                return Err(ONE_OWNER
                    .broken(format!("shard {shard} is the second owner of the slots {twice}"))
                    .into());
            }
            owned = owned.or(&state.owned);
        }
        if self.is_damaged { Ok(()) } else { self.check_unowned(owned) }
    }

    fn check_unowned(&self, owned: SlotSet) -> Checked {
        let at = |stage| self.states.values().filter_map(move |state| state.move_at(stage));
        let handed = at(Stage::Given).filter(|given| at(Stage::Sealed).any(|sealed| sealed == *given));
        let covered = handed.fold(owned, |all, moved| all.or(&moved.slots));
        if covered.len() == usize::from(SLOT_COUNT) {
            return Ok(());
        }
        let missing = slots_text(&(0..SLOT_COUNT).collect::<SlotSet>().without(&covered));
        Err(SEALED.broken(format!("the slots {missing} are neither owned, nor given and sealed")).into())
    }

    fn note_given(&mut self, engine: &Engine, slots: &SlotSet) {
        self.given.retain(|key, _| !slots.contains(hash_slot(key)));
        self.given.extend(keys_in(engine, slots));
    }

    fn check_taken(&mut self, shard: usize, engine: &Engine, slots: &SlotSet) -> Checked {
        let given: Keys = self.given.extract_if(.., |key, _| slots.contains(hash_slot(key))).collect();
        let taken = keys_in(engine, slots);
        let differing = given.keys().chain(taken.keys()).find(|key| given.get(*key) != taken.get(*key));
        let Some(key) = differing.filter(|_| !self.is_damaged) else { return Ok(()) };
        let what = match (given.contains_key(key), taken.contains_key(key)) {
            (true, true) => "differs",
            (true, false) => "is missing",
            _ => "has appeared",
        };
        Err(EQUAL
            .broken(format!("shard {shard} takes other keys than were given: {} {what}", quoted(key)))
            .key(key)
            .into())
    }
}

/// Checks a member of an old copy of a shard, which reaches the other shards.
pub(crate) fn check_copy(member: &Engine) -> Checked {
    let served = member.strong.owned().iter().next().filter(|slot| member.strong.serves(*slot));
    served.map_or(Ok(()), |slot| Err(ONE_OWNER.broken(format!("an old copy serves slot {slot}")).into()))
}

/// Whether a shard with this group may act on its state. After GROUP FORCE only a repair names the new group.
pub(crate) fn is_in_force(state: &ShardState, group: Option<ReplicationId>) -> bool {
    !state.needs_repair && group.is_some_and(|id| id.to_string() == state.group)
}

/// The keys of some slots, also if they are hidden or have expired.
pub(crate) fn keys_in(engine: &Engine, slots: &SlotSet) -> Keys {
    let all = (!slots.is_empty()).then(|| engine.keyspace.fingerprints()).into_iter().flatten();
    all.filter(|((_, key), _)| slots.contains(hash_slot(key))).map(|((_, key), print)| (key, print)).collect()
}

/// Checks that a shard without a job has no keys but those of its slots.
pub(crate) fn check_trimmed(shard: usize, engine: &Engine) -> Checked {
    let Some(state) = engine.strong.state().filter(|state| state.job.is_none()) else { return Ok(()) };
    let mut keys = engine.keyspace.fingerprints().into_keys();
    let Some((_, key)) = keys.find(|(_, key)| !state.owned.contains(hash_slot(key))) else { return Ok(()) };
    Err(TRIMMED.broken(format!("{} is left behind in shard {shard}", quoted(&key))).key(&key).into())
}

fn check_waiters(member: &Engine) -> Checked {
    let stored = member.strong.state().map(ShardState::stored).unwrap_or_default();
    let mut keys = member.sessions.iter().filter(|(_, it)| it.blocked.is_some()).map(|(_, it)| &it.name[..]);
    let stray = keys.find(|key| key.starts_with(WAITER.as_bytes()) && !stored.contains(hash_slot(key)));
    stray.map_or(Ok(()), |key| {
        Err(UNBLOCKED.broken(format!("a client stays blocked on {}", quoted(key))).into())
    })
}
