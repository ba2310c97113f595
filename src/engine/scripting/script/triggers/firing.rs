//! Which events are queued for triggers.

use seawall_base::injected;
use seawall_data::keyspace::Key;

use super::queue::OldValue;
use crate::Engine;
use crate::durability::effects::Origin;
use seawall_config::key_events;

const EXPIRED: &str = "expired";

/// Queues an event if a trigger wants it.
#[inline(always)]
pub(crate) fn on_event(engine: &mut Engine, db: usize, event: &'static str, key: &Key<'_>) {
    if !engine.triggers.is_empty() {
        queue_if_wanted(engine, db, event, *key, None);
    }
}

/// Call it before an expired key is removed, while its value can still be read.
pub(crate) fn before_expiry(engine: &mut Engine, db: usize, key: &Key<'_>) {
    if engine.triggers.is_empty() || injected!("trigger-skips-expiry") {
        return;
    }
    let database = &engine.keyspace.databases[db];
    let Some(entry) = database.get(key) else { return };
    let is_wanted = engine
        .triggers
        .loaded
        .iter()
        .any(|it| it.wants_old_value() && it.filter.wants(db, EXPIRED, key.bytes))
        && matches!(seawall_data::flex::type_name(entry), "string" | "hash");
    let read = || database.with_value(entry, |hot| OldValue::of(hot.value(), entry.expiry().unwrap_or(0)));
    let old = is_wanted.then(read).flatten();
    as_expiry(engine, |engine| queue_if_wanted(engine, db, EXPIRED, *key, old));
}

/// The events of `report` are not those of the command that has met the expiry. So they count within a trigger, too.
pub(crate) fn as_expiry(engine: &mut Engine, report: impl FnOnce(&mut Engine)) {
    engine.triggers.is_expiring = true;
    report(engine);
    (engine.triggers.is_expiring, engine.triggers.expired_fields) = (false, None);
}

#[inline(never)]
fn queue_if_wanted(
    engine: &mut Engine,
    db: usize,
    event: &'static str,
    key: Key<'_>,
    old: Option<Box<OldValue>>,
) {
    debug_assert!(
        !engine.scripts.is_simulated || key_events().any(|it| it == event),
        "{event} is not listed"
    );
    let (old, triggers) = (old.or_else(|| engine.triggers.expired_fields.take()), &engine.triggers);
    let is_wanted = (!triggers.is_running() || triggers.is_expiring)
        && triggers.loaded.iter().any(|it| it.filter.wants(db, event, key.bytes));
    if is_wanted && happens_here_first(engine, key.slot) {
        engine.triggers.queue.push(db, event, &key, old);
        engine.effects.note_work_at_end();
    }
}

/// Whether the change of the open batch is new to the whole deployment. Others bring the effects of their triggers.
fn happens_here_first(engine: &Engine, slot: u16) -> bool {
    match engine.effects.origin() {
        Origin::Client | Origin::Expiry | Origin::Module => {
            !engine.replication.is_replica() && engine.routes().is_none_or(|routes| routes.serves(slot))
        }
        Origin::Primary => injected!("trigger-at-replica"),
        Origin::Import => injected!("trigger-at-import"),
        Origin::Load | Origin::Eviction | Origin::Node => false,
    }
}
