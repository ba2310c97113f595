//! The table of listeners: the parts of the engine that must hear of each change of keys.
//!
//! No `match` here has a wildcard arm. So a new kind of change does not compile until each listener has decided about it.

use seawall_data::keyspace::{Key, hash_slot};

use super::key_change::KeyChange::{self, *};
use crate::Engine;
use crate::clients::client::SessionHandle;
use crate::feed::hooks::on_change as feed;
use crate::keys::compression::Compressing;
use crate::keys::names;
use crate::roles::regions::files::drop_metadata;
use crate::roles::regions::state::Source;
use crate::state::Change;

/// Makes the functions that tell the listeners. All are inlined, so a caller keeps only the arms of its own change.
macro_rules! listeners {
    ($engine:ident: $($listener:ident if $hears_writes:expr;)*) => {
        /// Whether a listener wants to hear of [`KeyChange::Written`].
        #[inline(always)]
        pub(crate) fn hear_writes($engine: &Engine) -> bool {
            $($hears_writes)||*
        }

        /// Tells all listeners of a change, in the order of the table.
        #[inline(always)]
        pub(crate) fn announce($engine: &mut Engine, change: KeyChange<'_>) {
            let is_write = matches!(change, Written { .. } | FieldsExpired { .. });
            $(if !is_write || $hears_writes { $listener($engine, change); })*
        }
    };
}

listeners! { engine:
    // listener         when it hears of writes to single keys
    slot_migrations  if false;
    big_keys         if false;
    name_sweep       if engine.background.names.is_marking();
    migrate          if !engine.migrations.is_empty();
    tracking         if engine.tracking.is_on();
    blocked_clients  if !engine.waiting.is_empty();
    watchers         if !engine.watchers.is_empty();
    module_states    if engine.states.is_active;
    region           if engine.regions.is_some();
    feed             if engine.feed.is_used;
    compression      if engine.config.value_compression.enabled;
}

/// It comes last, so that the others find a value plain that has just been written.
#[inline(never)]
fn compression(engine: &mut Engine, change: KeyChange<'_>) {
    let (is_enabled, is_imported) = (engine.config.value_compression.enabled, engine.transfer.is_importing);
    match change {
        Written { db, key, .. } => {
            Compressing::of(engine).into_iter().for_each(|it| it.after_write(db, key, is_imported))
        }
        Loaded { db, key } if is_enabled => {
            Compressing::of(engine).into_iter().for_each(|it| it.after_load(db, key))
        }
        Flushing { .. } | Resynced { .. } => engine.background.compression.reconsider(),
        Swapping { .. } => engine.background.compression.forget_attempts(),
        Loaded { .. } | FieldsExpired { .. } | Evicted { .. } | Trimmed { .. } | SlotsLeft(_) => {}
    }
}

/// Collects the keys that a handler changes. A change that no record has would leave the metadata wrong, so it drops them.
#[inline(always)]
fn region(engine: &mut Engine, change: KeyChange<'_>) {
    let Some(regions) = engine.regions.as_mut().filter(|it| it.store.is_some()) else { return };
    match (change, regions.source) {
        (Written { db, key, by: Some(_) }, Source::Handler) => regions.changed.push(db, key),
        (Written { .. }, Source::Other) if engine.persistence.replaying().is_some() => drop_metadata(engine),
        (Flushing { .. } | Swapping { .. }, _) => drop_metadata(engine),
        (Written { .. } | FieldsExpired { .. } | Evicted { .. } | Loaded { .. }, _) => {}
        (Trimmed { .. } | SlotsLeft(_) | Resynced { .. }, _) => {}
    }
}

/// An export gets writes as a subscriber of the effects. A flush names no key, so the target would miss it.
#[inline(always)]
fn slot_migrations(engine: &mut Engine, change: KeyChange<'_>) {
    match change {
        Flushing { .. } => {
            engine.fail_export("Data was flushed");
            engine.imports.note_deletion(None);
        }
        Written { .. } | FieldsExpired { .. } | Evicted { .. } | Loaded { .. } => {}
        Swapping { .. } | Trimmed { .. } | SlotsLeft(_) | Resynced { .. } => {}
    }
}

#[inline(always)]
fn big_keys(engine: &mut Engine, change: KeyChange<'_>) {
    match change {
        Flushing { db, .. } => engine.big_keys.on_clear(db),
        Swapping { a, b, .. } => engine.big_keys.on_swap(a, b),
        Written { .. } | FieldsExpired { .. } | Evicted { .. } | Loaded { .. } => {}
        Trimmed { .. } | SlotsLeft(_) | Resynced { .. } => {}
    }
}

#[inline(always)]
fn name_sweep(engine: &mut Engine, change: KeyChange<'_>) {
    match change {
        Written { db, key, .. } => names::mark_key(engine, db, key),
        Swapping { .. } => engine.background.names.walk_again(),
        // No sweep begins during a load, so these hashes were marked when they were made.
        Resynced { .. } | Loaded { .. } => {}
        FieldsExpired { .. } | Evicted { .. } | Flushing { .. } | Trimmed { .. } | SlotsLeft(_) => {}
    }
}

/// MIGRATE sends a key again if it has changed. Expired fields need not be sent: they expire at the target, too.
#[inline(always)]
fn migrate(engine: &mut Engine, change: KeyChange<'_>) {
    match change {
        Written { db, key, .. } => engine.migrations.note_change(db, key.bytes),
        Flushing { db, has_keys: true, .. } | Trimmed { db, .. } => engine.migrations.note_replacement(db),
        Swapping { a, b, .. } => [a, b].into_iter().for_each(|db| engine.migrations.note_replacement(db)),
        FieldsExpired { .. } | Evicted { .. } | Loaded { .. } => {}
        Flushing { has_keys: false, .. } | SlotsLeft(_) | Resynced { .. } => {}
    }
}

/// Tracking knows no databases. So a flush of several sends one message, by [`Engine::tracked_keys_flushed`].
#[inline(always)]
fn tracking(engine: &mut Engine, change: KeyChange<'_>) {
    match change {
        Written { key, .. } | FieldsExpired { key, .. } if engine.is_slot_hidden(key.slot) => {}
        Written { key, by, .. } => engine.tracked_key_changed(key.bytes, by),
        FieldsExpired { key, .. } => engine.tracked_key_changed(key.bytes, None),
        SlotsLeft(slots) => engine.invalidate_tracked(|key| slots.contains(hash_slot(key))),
        Swapping { a, b, .. } if a != b => engine.tracked_keys_flushed(),
        Evicted { .. } | Loaded { .. } => {}
        Flushing { .. } | Swapping { .. } | Trimmed { .. } | Resynced { .. } => {}
    }
}

#[inline(always)]
fn blocked_clients(engine: &mut Engine, change: KeyChange<'_>) {
    match change {
        Written { db, key, .. } | FieldsExpired { db, key } => engine.waiting.touch(db, key.bytes),
        Flushing { db, has_keys: true, .. } | Resynced { db, .. } => engine.waiting.touch_all(db),
        Swapping { a, b, .. } => [a, b].into_iter().for_each(|db| engine.waiting.touch_all(db)),
        Evicted { .. } | Loaded { .. } => {}
        Flushing { has_keys: false, .. } | Trimmed { .. } | SlotsLeft(_) => {}
    }
}

#[inline(always)]
fn watchers(engine: &mut Engine, change: KeyChange<'_>) {
    match change {
        Written { db, key, .. } | FieldsExpired { db, key } => engine.touch_watched(db, key),
        Flushing { db, has_keys: true, now } => engine.touch_watched_database(db, None, now),
        Swapping { a, b, now } if a != b => {
            engine.touch_watched_database(a, Some(b), now);
            engine.touch_watched_database(b, Some(a), now);
        }
        // The flush before it has dealt only with the keys that existed then.
        Resynced { db, now } => engine.touch_watched_database(db, Some(db), now),
        SlotsLeft(slots) => engine.break_watches(|key| slots.contains(hash_slot(key))),
        Evicted { .. } | Loaded { .. } => {}
        Flushing { has_keys: false, .. } | Swapping { .. } | Trimmed { .. } => {}
    }
}

#[inline(always)]
fn module_states(engine: &mut Engine, change: KeyChange<'_>) {
    match change {
        Written { db, key, by } => tell_states_of_key(engine, db, key, by),
        FieldsExpired { db, key } => tell_states_of_key(engine, db, key, None),
        Evicted { db, key } => _ = engine.states.tell(db, Change::Evicted(key.bytes)),
        Loaded { db, key } => engine.states.tell_loading(db, Change::Key(key.bytes)),
        Flushing { db, .. } => {
            let has_slots = engine.routes().is_some_and(|routes| routes.owns_slots());
            engine.states.tell(db, Change::Flushed { is_of_shard: has_slots && !engine.is_applying() });
        }
        Swapping { a, b, .. } if a != b => _ = [a, b].map(|db| engine.states.tell(db, Change::Swapped)),
        Trimmed { db, tables } => _ = engine.states.tell(db, Change::Trimmed(tables)),
        Swapping { .. } | SlotsLeft(_) | Resynced { .. } => {}
    }
}

#[inline(always)]
fn tell_states_of_key(engine: &mut Engine, db: usize, key: &Key<'_>, by: Option<SessionHandle>) {
    if engine.states.tell(db, Change::Key(key.bytes)) {
        engine.pin_changed(db, key);
        engine.states.was_written |= by.is_some() && !engine.is_applying();
    }
}
