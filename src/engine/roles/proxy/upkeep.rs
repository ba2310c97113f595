//! Keeps the table bounded, and equal at all members.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use seawall_ha::proxy::{Acknowledgements, LinkName, Note, Registration, is_note};
use tracing::info;

use super::forwarded::Stage;
use super::forwarding::has_old_position;
use super::registering::{end_connection, serving};
use super::state::parse;
use crate::Engine;
use crate::activity::Activity;
use crate::changes::batch::in_own_batch;
use crate::clients::client::SessionHandle;

/// Above this the proxy is dropped that has been silent longest.
const TABLE_BYTES_MAX: usize = 256 << 20;

/// Whether the log may get a note that belongs to no write.
pub(super) fn may_log(engine: &Engine, now: Monotonic) -> bool {
    engine.is_serving_group() && engine.may_run(Activity::ActiveExpiry, now)
}

/// Adds a note to the open batch or to one of its own, and applies it.
pub(super) fn log(engine: &mut Engine, note: Note<'_>) {
    in_own_batch(engine, |engine| engine.propagate_note(&note.text()));
    engine.proxies.table.apply(note);
}

/// Logs acknowledgements of a proxy. False if that is not possible now.
pub(super) fn release(engine: &mut Engine, proxy: u64, list: &[u8], now: Monotonic) -> bool {
    let (is_possible, was_full) = (may_log(engine, now), engine.proxies.is_full_for(proxy));
    if is_possible {
        log(engine, Note::Release { proxy, list: Acknowledgements(list) });
    }
    if was_full && !engine.proxies.is_full_for(proxy) {
        engine.wake_held_back();
    }
    is_possible
}

/// Applies a note of the log. False if it is not about proxies. A server outside a group has no use for it.
pub(crate) fn apply_note(engine: &mut Engine, text: &[u8]) -> bool {
    if is_note(text)
        && engine.group.is_some()
        && let Some(note) = parse(text)
    {
        if note == Note::FlushScripts {
            engine.flush_scripts();
        }
        engine.proxies.table.apply(note);
    }
    is_note(text)
}

/// Must be called when a session ends. If this primary has closed it on purpose, its connection cannot go on.
pub(crate) fn on_disconnect(engine: &mut Engine, client: SessionHandle) {
    let session = &mut engine.sessions[client];
    let Some(link) = session.forwarded.take() else { return };
    let is_closed = session.closing.is_some() && !matches!(link.stage, Stage::Replaced | Stage::Left);
    if is_closed && serving(engine).is_ok_and(|(epoch, _)| epoch == link.epoch) {
        engine
            .proxies
            .closed
            .entry(link.name)
            .or_insert("the primary has closed it, as for CLIENT KILL or a limit");
    }
    if engine.proxies.links.get(&link.name) == Some(&client) {
        engine.proxies.links.remove(&link.name);
    }
}

/// Call it with each tick. Returns whether there are new effects.
pub fn tick(engine: &mut Engine, now: Monotonic) -> bool {
    let writes = engine.effects.writes();
    look_after_proxies(engine, now);
    engine.effects.writes() != writes
}

fn look_after_proxies(engine: &mut Engine, now: Monotonic) {
    let Some((_, group)) = (!engine.proxies.table.is_empty()).then(|| serving(engine).ok()).flatten() else {
        // Each primary counts a proxy's silence from its own beginning.
        engine.proxies.heard.clear();
        return engine.proxies.closed.clear();
    };
    if may_log(engine, now) {
        drop_obsolete(engine, &group, now);
    }
    if now >= engine.proxies.positions_due {
        engine.proxies.positions_due = now + Duration::from_millis(engine.config.group.timeout_ms / 2);
        let behind =
            Vec::from_iter(engine.proxies.links.values().copied().filter(|it| has_old_position(engine, *it)));
        behind.into_iter().for_each(|client| engine.wake(client));
    }
}

fn drop_obsolete(engine: &mut Engine, group: &[u8], now: Monotonic) {
    let (table, heard) = (&engine.proxies.table, &mut engine.proxies.heard);
    let reason = |(proxy, known): (u64, &Registration)| match now - *heard.entry(proxy).or_insert(now) {
        _ if known.group != group => Some((proxy, "the group has another ID")),
        silence => (silence > 2 * Duration::from_millis(known.timeout_ms)).then_some((proxy, "it is silent")),
    };
    for (proxy, reason) in Vec::from_iter(table.proxies().filter_map(reason)) {
        drop_proxy(engine, proxy, reason);
    }
    if engine.proxies.table.reply_bytes() > TABLE_BYTES_MAX {
        drop_longest_silent(engine, "the remembered replies take too much memory");
    }
}

pub(super) fn drop_longest_silent(engine: &mut Engine, reason: &str) {
    let proxies = engine.proxies.table.proxies().map(|(proxy, _)| proxy);
    if let Some(proxy) = proxies.min_by_key(|proxy| engine.proxies.heard.get(proxy).copied()) {
        drop_proxy(engine, proxy, reason);
    }
}

fn drop_proxy(engine: &mut Engine, proxy: u64, reason: &str) {
    sometimes!("proxy: is dropped");
    info!("Proxy {proxy} is dropped, since {reason}.");
    log(engine, Note::Drop { proxy });
    let all = LinkName { proxy, connection: 0 }..=LinkName { proxy, connection: u64::MAX };
    let open = Vec::from_iter(engine.proxies.links.range(all).map(|(name, _)| *name));
    open.into_iter().for_each(|name| end_connection(engine, name));
    engine.proxies.closed.retain(|name, _| name.proxy != proxy);
    engine.proxies.heard.remove(&proxy);
}
