//! Decides which source gives each slot. While a slot moves, two shards have keys of it, and for a moment none owns it.
//!
//! The sources are not of exactly one moment. If the source of a move has trimmed a slot that its target has not
//! received yet, the restore must say so.

use seawall_base::hash_slot::{SLOT_COUNT, hash_slot};
use seawall_ha::cluster::SlotSet;
use seawall_ha::shard::{ShardState, Stage};

use super::data::Data;
use super::moves::Holding;
use super::whole::Share;

/// Leaves out the keys that no client could read. Returns the slots that a move has taken from all sources.
pub fn assign(all: &mut [Data], shares: &mut [Option<Share>]) -> Result<SlotSet, String> {
    match Vec::from_iter(all.iter().filter_map(|it| it.moves.shard.clone())) {
        states if states.len() < all.len() && all.iter().all(Data::has_known_slots) => Ok(SlotSet::default()),
        states if states.is_empty() => assign_with_bus(all),
        states => Ok(assign_strong(all, shares, &states)),
    }
}

fn assign_strong(all: &mut [Data], shares: &mut [Option<Share>], states: &[ShardState]) -> SlotSet {
    let mut missing = SlotSet::from_iter(0..SLOT_COUNT);
    for (data, share) in all.iter_mut().zip(shares) {
        let Some(state) = &data.moves.shard else {
            // Its group joined the cluster later.
            share.get_or_insert_default();
            continue;
        };
        let slots = slots_of(state, states);
        (*share, missing) = (Some(Share::of_shard(&slots, state.cluster)), missing.without(&slots));
        data.leave_out(|slot| !slots.contains(slot));
    }
    let is_named = |slot: &u16| {
        let claim = states.iter().filter_map(|it| it.map.claims.get(*slot)).max();
        claim.is_some_and(|claim| states.iter().any(|it| it.id == claim.owner))
    };
    missing.iter().filter(is_named).collect()
}

/// The slots of which no other shard has a later copy. Two sources of one shard both keep theirs, and are refused then.
fn slots_of(state: &ShardState, all: &[ShardState]) -> SlotSet {
    let rivals = Vec::from_iter(all.iter().filter(|it| it.cluster == state.cluster && it.id != state.id));
    let is_latest = |slot: &u16| {
        let own = rank(state, *slot, all);
        own.is_some() && rivals.iter().all(|it| rank(it, *slot, all) <= own)
    };
    state.stored().iter().filter(is_latest).collect()
}

/// How late a shard's copy of a slot is. `None` if it is incomplete, or may be outdated.
fn rank(state: &ShardState, slot: u16, all: &[ShardState]) -> Option<(u64, u8)> {
    if state.owned.contains(slot) {
        return Some((state.versions.get(slot), 2));
    }
    let job = state.job.as_ref().filter(|it| it.moved.slots.contains(slot))?;
    let partner = all.iter().find(|it| it.id == job.partner())?;
    // The source may have aborted the move, and may have given the slot to a third shard.
    let is_given =
        partner.map.claims.get(slot).is_some_and(|it| it.version.checked_sub(1) == Some(job.moved.version));
    match job.stage {
        Stage::Given => Some((job.moved.version, 1)),
        Stage::Sealed if is_given => Some((job.moved.version, 0)),
        _ => None,
    }
}

/// Ownership is not in these files. But a source keeps its keys until the target has all, so the keys tell.
fn assign_with_bus(all: &mut [Data]) -> Result<SlotSet, String> {
    let is_given = |name: &String| all.iter().any(|it| it.moves.given.contains(name));
    let late = all.iter().flat_map(|it| &it.moves.later).filter(|(name, _)| is_given(name));
    let late = SlotSet::from_iter(late.flat_map(|(_, slots)| slots.iter()));
    if all.iter().all(|it| it.moves.jobs.is_empty()) {
        return Ok(late);
    }
    let best = best_holdings(all)?;
    for data in all.iter_mut() {
        let own = Vec::from_iter((0..SLOT_COUNT).map(|slot| data.moves.holding(slot)));
        data.leave_out(|slot| {
            Some(own[usize::from(slot)]) < best[usize::from(slot)].max(Some(Holding::Given))
        });
    }
    let partial = (0..).zip(best).filter(|(_, it)| all.len() > 1 && *it == Some(Holding::Importing));
    Ok(late.or(&partial.map(|(slot, _)| slot).collect()))
}

/// For each slot, the best among the sources that have keys of it.
fn best_holdings(all: &[Data]) -> Result<Vec<Option<Holding>>, String> {
    let mut best = vec![None; SLOT_COUNT.into()];
    for data in all {
        data.read("Looking for moving slots in", &mut |entry| {
            let slot = hash_slot(entry.key);
            best[usize::from(slot)] = best[usize::from(slot)].max(Some(data.moves.holding(slot)));
            Ok(())
        })?;
    }
    Ok(best)
}
