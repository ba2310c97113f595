//! Tells modules what happens. An event waits in a queue until no handler is in the middle of a change.

use std::mem::{replace, take};

use seawall_base::address::Address;

use super::contract::{Client, Event, Load, Stage};
use super::state::{Hosted, has_types, host};
use crate::Engine;
use crate::clients::client::SessionHandle;
use crate::clients::session::Session;
use crate::keys::event_class::Class;

/// Asks for the keyspace events of a class, or without one for loaded keys.
pub fn listen(engine: &mut Engine, class: Option<Class>) {
    let events = &mut Hosted::of(engine).events;
    match class {
        Some(class) => events.classes |= 1 << class as u8,
        None => events.wants_loaded = true,
    }
}

/// Queues an event. It is delivered before any other code of a module runs.
pub fn notify(engine: &mut Engine, event: Event) {
    if let Some(hosted) = &mut engine.hosted {
        hosted.events.queue.push(event);
        hosted.host().wake();
    }
}

/// Delivers an event at once. No handler may be in the middle of a change.
pub(super) fn fire(engine: &mut Engine, event: Event) {
    engine.hosted.iter_mut().zip([event]).for_each(|(hosted, event)| hosted.events.queue.push(event));
    settle(engine);
}

/// Delivers the queued events, and frees dropped values.
#[inline]
pub fn settle(engine: &mut Engine) {
    if engine.hosted.is_some() {
        deliver(engine);
    }
}

/// The events that a callback causes are delivered within it, so its module can tell that they are its own.
#[inline(never)]
fn deliver(engine: &mut Engine) {
    let hosted = Hosted::of(engine);
    let host = hosted.host().clone();
    if hosted.events.queue.is_empty() {
        return host.free_values(engine);
    }
    let queue = take(&mut hosted.events.queue);
    host.free_values(engine);
    queue.iter().for_each(|event| host.on_event(engine, event));
}

/// Asks for a call of [`Host::end_batch`](super::contract::Host::end_batch).
pub fn at_end_of_batch(engine: &mut Engine) {
    engine.effects.note_work_at_end();
}

#[inline]
pub(crate) fn end_batch(engine: &mut Engine) {
    if let Some(host) = host(engine) {
        deliver(engine);
        host.end_batch(engine);
    }
}

/// False if nobody may hear of the event.
#[inline(never)]
pub(crate) fn on_key_event(
    engine: &mut Engine,
    db: usize,
    class: Class,
    name: &'static str,
    key: &[u8],
) -> bool {
    let hosted = Hosted::of(engine);
    if hosted.calls.is_quiet && !matches!(class, Class::Expired | Class::New) {
        return false;
    }
    queue_if_wanted(engine, (db, key), class, || name.into());
    // A value may have been dropped.
    at_end_of_batch(engine);
    true
}

fn queue_if_wanted(
    engine: &mut Engine,
    (db, key): (usize, &[u8]),
    class: Class,
    name: impl Fn() -> std::borrow::Cow<'static, str>,
) {
    if Hosted::of(engine).events.classes & 1 << class as u8 != 0 && !engine.is_key_hidden(key) {
        Hosted::of(engine).events.queue.push(Event::Key {
            db,
            class: Some(class),
            name: name(),
            key: key.to_vec(),
        });
    }
}

/// A module reports an event, to other modules and to subscribed clients.
pub fn notify_of_key(engine: &mut Engine, (db, key): (usize, &[u8]), class: Class, name: &str) {
    queue_if_wanted(engine, (db, key), class, || name.to_owned().into());
    settle(engine);
    if engine.config.notify_keyspace_events.has(class as u8) {
        engine.publish_event(db, name, key);
    }
}

/// Must be called before and after databases are emptied. Modules keep state by the names of keys, so the old values
/// are freed before new ones can come, unless the client has asked otherwise.
pub fn announce_flush(engine: &mut Engine, stage: Stage, db: Option<usize>, is_lazy: bool) {
    while stage == Stage::Ended
        && !is_lazy
        && has_types(engine)
        && engine.garbage_bytes() > 0
        && engine.free_garbage()
    {}
    fire(engine, Event::Flush { stage, db, is_lazy });
}

pub(crate) fn begin_load(engine: &mut Engine) {
    let source = match engine.observation.has_started {
        true if engine.replication.is_replica() => Load::Primary,
        false if engine.config.appendonly => Load::Aof,
        _ => Load::Rdb,
    };
    if engine.hosted.as_mut().is_some_and(|hosted| hosted.events.load.replace(source).is_none()) {
        notify(engine, Event::Load(Stage::Begun, source));
    }
}

pub(crate) fn end_load(engine: &mut Engine, stage: Stage) {
    if let Some(source) = engine.hosted.as_mut().and_then(|hosted| hosted.events.load.take()) {
        notify(engine, Event::Load(stage, source));
    }
}

/// Must be called when a replica may have begun or ceased to get the replication stream.
pub(crate) fn on_replicas(engine: &mut Engine) {
    let Some(hosted) = &mut engine.hosted else { return };
    let online = engine.replication.replicas.values().filter(|replica| replica.is_streaming()).count();
    let before = replace(&mut hosted.events.replicas_online, online);
    (0..online.abs_diff(before)).for_each(|_| notify(engine, Event::Replica { is_online: online > before }));
}

/// Must be called when a client has connected.
pub fn on_connect(engine: &mut Engine, client: SessionHandle) {
    on_client(engine, client, true);
}

pub(crate) fn on_client(engine: &mut Engine, client: SessionHandle, is_connected: bool) {
    if engine.hosted.is_some() && engine.sessions[client].id != 0 {
        notify(engine, Event::Client { client: Client::from(&engine.sessions[client]), is_connected });
    }
}

impl From<&Session> for Client {
    fn from(session: &Session) -> Client {
        Client {
            id: session.id,
            db: session.db,
            address: if let Address::Ip(address) = session.peer { Some(address) } else { None },
            is_encrypted: session.is_encrypted,
            is_subscribed: session.subscriptions.is_some(),
            is_blocked: session.blocked.is_some(),
            is_tracking: session.tracking.is_some(),
            is_in_transaction: session.transaction.is_some(),
        }
    }
}
