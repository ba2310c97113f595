//! What the rest of the engine calls: when keys change, when a batch ends, and when a note arrives.

use seawall_base::injected;
use seawall_base::time::{Monotonic, Now};
use seawall_data::types::stream::StreamId;
use tracing::warn;

use super::entry::{CHANGED, NAME};
use super::guards::drop_unable_replicas;
use super::queue::Subject;
use super::record::is_note;
use super::state::Feed;
use super::waking::Readers;
use super::writing::Writer;
use crate::changes::KeyChange;
use crate::roles::regions::state::is_primary;
use crate::{Class, Engine};

impl Feed {
    /// That of an engine.
    pub fn of(engine: &Engine) -> &Feed {
        &engine.feed
    }
}

/// The feed's row in the table of listeners.
#[inline(always)]
pub(crate) fn on_change(engine: &mut Engine, change: KeyChange<'_>) {
    match change {
        _ if !engine.feed.is_used => {}
        KeyChange::Written { db, key, .. } => queue(engine, db, CHANGED, Subject::Key(key.bytes)),
        KeyChange::Flushing { db, has_keys: true, .. } if !injected!("feed-skips-flush") => {
            queue(engine, db, "flushdb", Subject::Database);
        }
        KeyChange::Swapping { a, b, .. } if a != b => queue(engine, a, "swapdb", Subject::Databases(b)),
        // These have a keyspace event.
        KeyChange::FieldsExpired { .. } | KeyChange::Evicted { .. } => {}
        // These keys have not changed for the deployment as a whole, or have come with their feed.
        KeyChange::Loaded { .. } | KeyChange::Resynced { .. } => {}
        KeyChange::Trimmed { .. } | KeyChange::SlotsLeft(_) => {}
        KeyChange::Flushing { .. } | KeyChange::Swapping { .. } => {}
    }
}

/// Queues a keyspace event. `fields` are those that have expired, if the event is about that.
#[inline(always)]
pub(crate) fn on_event(
    engine: &mut Engine,
    (db, key): (usize, &[u8]),
    (class, event): (Class, &'static str),
    fields: &[&[u8]],
) {
    // The commands of consumer groups report their events for the feed too.
    if !engine.feed.is_used || !class.is_a_change() || class == Class::Stream && key == NAME {
        return;
    }
    if fields.is_empty() {
        queue(engine, db, event, Subject::Key(key));
    }
    fields.iter().for_each(|field| queue(engine, db, event, Subject::Field(key, field)));
}

/// Replicas, loads and imports get the entries with the data, so only a primary's own changes are queued.
#[inline(never)]
fn queue(engine: &mut Engine, db: usize, event: &'static str, subject: Subject<'_>) {
    if !engine.feed.is_on(&engine.config.feed) || !is_primary(engine) {
        return;
    }
    // Even without an entry, the rules that have left this change out may have to be stored.
    engine.effects.note_work_at_end();
    let is_wanted = match (engine.feed.rules(&engine.config.feed), subject) {
        (None, _) => false,
        (Some(rules), Subject::Key(key) | Subject::Field(key, _)) => {
            rules.wants_key(key) && !engine.is_key_hidden(key)
        }
        (Some(_), Subject::Database | Subject::Databases(_)) => true,
    };
    if is_wanted {
        engine.feed.queue.push((db, engine.stats.total_commands_processed), event, subject);
    }
}

/// Must be called last in the outermost batch, so that the writes of triggers have entries too.
#[inline]
pub(crate) fn end_batch(engine: &mut Engine, now: &Now) {
    if !engine.feed.is_used {
        return;
    }
    if is_primary(engine) {
        write(engine, *now, |writer| writer.add_queued());
    }
    if !engine.feed.queue.is_empty() {
        engine.feed.queue.clear();
    }
}

/// Brings a primary's feed up to date, lets `work` write to it, and wakes its readers. A batch must be open.
/// `None` if the feed cannot begin yet.
pub(super) fn write<T>(engine: &mut Engine, now: Now, work: impl FnOnce(&mut Writer<'_>) -> T) -> Option<T> {
    let stored_id = engine.feed.stored.as_ref().map(|stored| stored.last_id());
    if stored_id.is_none() && engine.group.as_ref().is_some_and(|it| it.group.has_member_without_feed()) {
        return None;
    }
    // In a region, the keys of a merge get their entries one by one, and a new primary may have updated some already.
    let has_all_writes = engine.has_group_log() && engine.regions.is_none();
    let group = engine.group.as_ref().filter(|_| has_all_writes).and_then(|it| it.group.id());
    let Engine { feed, config, effects, random, .. } = engine;
    feed.now_ms = if now.wall.0 > 0 { now.wall.millis() } else { feed.now_ms };
    let last_id = stored_id.unwrap_or_default();
    let mut writer = Writer { feed, settings: &config.feed, effects, random, group, last_id };
    writer.update();
    let result = work(&mut writer);
    writer.finish();
    tell_readers(engine, stored_id, Some(now.mono));
    Some(result)
}

/// Applies a note of an AOF or of the primary. False if it is not about the feed.
pub(crate) fn apply_note(engine: &mut Engine, note: &[u8]) -> bool {
    if !is_note(note) {
        return false;
    }
    let stored_id = engine.feed.stored.as_ref().map(|stored| stored.last_id());
    if engine.feed.apply(note).is_none() {
        warn!("A record of the change feed is skipped. It is damaged, or is that of a later version.");
    }
    tell_readers(engine, stored_id, None);
    true
}

/// Tells clients of a change of the feed, if its last ID is no longer `stored_id`. That is `None` without a feed.
/// Only a primary has to give the time.
fn tell_readers(engine: &mut Engine, stored_id: Option<StreamId>, now: Option<Monotonic>) {
    if engine.feed.stored.as_ref().map(|stored| stored.last_id()) == stored_id {
        return;
    }
    if stored_id.is_none() {
        drop_unable_replicas(engine);
    }
    if !engine.waiting.is_empty() {
        let Engine { feed, waiting, sessions, accounts, .. } = engine;
        Readers { waiting, sessions, accounts }.wake(feed, stored_id, now);
    }
    if engine.tracking.is_on() {
        engine.tracked_key_changed(NAME, None);
    }
}
