//! The work for which no query waits. Each function does a slice, and returns true if more may be left.

use std::time::Duration;

use seawall_engine::state::{Authority, Data, Effect, Turn};
use seawall_search_query::work::Work;

use crate::catalog::note::Note;
use crate::catalog::{Catalog, Edit, Item, Version};
use crate::index::Index;

const CHECK_INTERVAL: Duration = Duration::from_millis(250);
const TURN_UNITS: usize = 20;

pub fn in_background(catalog: &mut Catalog, data: Data<'_>, turn: &mut Turn, work: &mut Work) -> bool {
    check_timeouts(catalog, data, turn);
    drop_requested(catalog, turn);
    if !free(catalog, work) || work.is_spent() {
        return true;
    }
    let is_ending = |index: &Index| index.has_expired && turn.authority == Authority::Primary;
    let has_work = |index: &Index| {
        index.has_work()
            || is_ending(index)
            || may_settle(turn) && (index.needs_mark() || index.owes_end_mark())
    };
    let Some(index) = catalog.indexes.next_busy(has_work) else { return false };
    if !is_ending(index) {
        index.step(data, work);
        mark_end_of_backfill(index, turn);
        settle(index, turn, work);
    } else if let Some(keys) = index.document_keys(data, work) {
        let item = Item::Index(index.handle().name().into());
        turn.effects.extend(keys.into_iter().map(|key| Effect::Delete(data.db_index(), key)));
        // With its version unchanged it does not come back, and each shard deletes its own documents.
        let version = catalog.versions.get(&item).filter(|_| data.is_in_cluster());
        drop_index(catalog, item, version, turn);
    }
    true
}

pub fn for_writer(catalog: &mut Catalog, data: Data<'_>, turn: &mut Turn, work: &mut Work) -> bool {
    while let Some(index) = catalog.indexes.next_behind() {
        if work.is_spent() {
            return true;
        }
        let differences = index.differences();
        let is_worked_off = index.work_off(data, work);
        index.charge_writer(differences);
        if is_worked_off && index.is_behind() && !settle(index, turn, work) {
            index.release_writers();
        }
        work.spend(TURN_UNITS);
    }
    false
}

pub fn for_load(catalog: &mut Catalog, data: Data<'_>, work: &mut Work) -> bool {
    while let Some(index) = catalog.indexes.next_busy(|it| !it.is_current()) {
        if work.is_spent() || !index.complete(data, work) {
            return true;
        }
    }
    catalog.indexes.for_each(|_| true, |index| index.on_loaded(data));
    false
}

/// Unlike the others, it returns true when nothing is left.
pub fn free(catalog: &mut Catalog, work: &mut Work) -> bool {
    catalog.cursors.free_step(work);
    !catalog.cursors.has_garbage() && catalog.indexes.free_step(work)
}

fn may_settle(turn: &Turn) -> bool {
    matches!(turn.authority, Authority::Primary | Authority::ForeignReplica)
}

/// A primary of another kind sends no such mark, so its replica does without.
fn mark_end_of_backfill(index: &mut Index, turn: &mut Turn) {
    if index.owes_end_mark() && may_settle(turn) {
        index.on_backfill_mark(true);
        let note = Note::Backfill { index: index.handle().name(), is_end: true };
        turn.effects.extend((turn.authority == Authority::Primary).then(|| Effect::Note(note.encode())));
    }
}

/// False if no graph has changed.
fn settle(index: &mut Index, turn: &mut Turn, work: &mut Work) -> bool {
    let Some(mark) = may_settle(turn).then(|| index.settle(work)).flatten() else { return false };
    if turn.authority == Authority::Primary {
        turn.effects.push(Effect::Note(Note::Mark { index: index.handle().name(), mark }.encode()));
    }
    true
}

fn check_timeouts(catalog: &mut Catalog, data: Data<'_>, turn: &mut Turn) {
    let (now, is_primary) = (data.monotonic(), turn.authority == Authority::Primary);
    catalog.versions.on_time(now);
    if now < catalog.check_at {
        return;
    }
    catalog.check_at = now + CHECK_INTERVAL;
    catalog.cursors.expire(now);
    catalog.forget_old_drops();
    catalog.indexes.for_each(|it| it.slots.may_differ(data), |it| it.slots.compare(data));
    catalog.indexes.for_each(Index::is_paused, |it| it.follow_room(data.room()));
    // The end of a query can leave segments to free, in an index that was counted as idle.
    catalog.indexes.for_each(Index::has_work, |_| {});
    // A replica does not know when an index is used, and during a pause clients may be waiting to use it.
    let check = |index: &mut Index| if is_primary { index.check_lifetime(now) } else { index.note_use() };
    catalog.indexes.for_each(|it| it.lifetime().is_some(), check);
}

fn drop_requested(catalog: &mut Catalog, turn: &mut Turn) {
    for (item, version) in std::mem::take(&mut catalog.requested_drops) {
        if turn.authority == Authority::Primary && catalog.versions.get(&item) == Some(version) {
            drop_index(catalog, item, Some(version.successor()), turn);
        }
    }
}

fn drop_index(catalog: &mut Catalog, item: Item, version: Option<Version>, turn: &mut Turn) {
    catalog.drop_index(item.name());
    turn.effects.push(match catalog.has_only_notes {
        true => Effect::Note(catalog.contents_note(&item)),
        false => Effect::Command(Edit::dropping(item.name()).command().into_iter().map(Vec::from).collect()),
    });
    if let Some(version) = version {
        catalog.versions.set(item.clone(), version);
        turn.effects.push(Effect::Note(Note::Version(item, version).encode()));
    }
}
