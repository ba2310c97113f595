//! Tells modules what happens.
//!
//! A module's callback may call any command. So an event waits in a queue until no handler is in the middle of a change,
//! and until then the values that the engine has dropped are not freed either.

use std::borrow::Cow;
use std::mem::{replace, take};

use seawall_base::address::Address;
use seawall_base::time::Now;

use super::contract::{Client, Event, Load, Stage};
use super::hosted::Hosting;
use super::propagation;
use super::state::has_types;
use super::unreplicated::Change;
use crate::Engine;
use crate::clients::client::SessionHandle;
use crate::clients::session::Session;
use crate::keys::event_class::Class;
use crate::roles::replication::Replication;

impl Hosting {
    /// Asks for the keyspace events of a class. Without a class, it asks for an event for each key that is loaded.
    pub fn listen(&mut self, class: Option<Class>) {
        let events = &mut self.state().events;
        match class {
            Some(class) => events.classes |= 1 << class as u8,
            None => events.wants_loaded = true,
        }
    }

    /// Queues an event, and asks for a step that delivers it. It is delivered before any other code of a module runs.
    pub fn notify(&mut self, event: Event) {
        if let Some(hosted) = &mut self.0 {
            hosted.events.queue.push(event);
            hosted.host().wake();
        }
    }

    /// Queues the event that a load begins, unless one has begun already. The files of an AOF are one load for modules.
    fn begin_load(&mut self, source: Load) {
        let Some(hosted) = &mut self.0 else { return };
        if hosted.events.load.replace(source).is_none() {
            self.notify(Event::Load(Stage::Begun, source));
        }
    }

    /// Queues the event that a load has ended or failed. Only the first call after its beginning does so.
    pub(crate) fn end_load(&mut self, stage: Stage) {
        if let Some(source) = self.0.as_mut().and_then(|hosted| hosted.events.load.take()) {
            self.notify(Event::Load(stage, source));
        }
    }

    /// Must be called when a replica may have begun or ceased to get the replication stream. It queues an event for each
    /// replica by which their number has changed.
    pub(crate) fn on_replicas(&mut self, replication: &Replication) {
        let Some(hosted) = &mut self.0 else { return };
        let online = replication.replicas.values().filter(|replica| replica.is_streaming()).count();
        let before = replace(&mut hosted.events.replicas_online, online);
        for _ in 0..online.abs_diff(before) {
            self.notify(Event::Replica { is_online: online > before });
        }
    }

    /// Must be called when the link to a primary may have come up or gone down, also with a change of role.
    pub(crate) fn on_primary_link(&mut self, replication: &Replication) {
        let Some(hosted) = &mut self.0 else { return };
        let is_up = replication.upstream.as_ref().is_some_and(|upstream| upstream.is_connected());
        if replace(&mut hosted.events.is_primary_link_up, is_up) != is_up {
            self.notify(Event::PrimaryLink { is_up });
        }
    }

    /// Queues the event that a client has come or gone. The server's own sessions have the ID 0, and cause none.
    pub(crate) fn on_client(&mut self, session: &Session, is_connected: bool) {
        if self.is_on() && session.id != 0 {
            self.notify(Event::Client { client: Client::from(session), is_connected });
        }
    }
}

/// Delivers an event at once, after those that are queued. No handler may be in the middle of a change.
pub(super) fn fire(engine: &mut Engine, event: Event) {
    if let Some(hosted) = &mut engine.hosting.0 {
        hosted.events.queue.push(event);
        deliver(engine);
    }
}

/// Delivers the queued events, and frees dropped values. Call it before other code of a module runs, so that the module
/// never sees a state of which it has not been told.
#[inline]
pub fn settle(engine: &mut Engine) {
    if engine.hosting.is_on() {
        deliver(engine);
    }
}

/// Frees the values that the engine has dropped, and then gives the queued events to the modules. The queue is emptied
/// first. So the events that a callback causes are delivered within it, and its module can tell that they are its own.
#[inline(never)]
fn deliver(engine: &mut Engine) {
    let hosted = engine.hosting.state();
    let host = hosted.host().clone();
    if hosted.events.queue.is_empty() {
        return host.free_values(engine);
    }
    let queue = take(&mut hosted.events.queue);
    host.free_values(engine);
    queue.iter().for_each(|event| host.on_event(engine, event));
}

/// Asks for a call of `end_batch` at the end of the running atomic batch. Most batches end without one.
pub fn at_end_of_batch(engine: &mut Engine) {
    engine.effects.note_work_at_end();
}

/// Delivers the events of an atomic batch, runs the jobs that modules have left for its end, and propagates what they have
/// not. The batch is still open, so what they write is replicated together with its cause.
#[inline]
pub(crate) fn end_batch(engine: &mut Engine, now: &Now) {
    if let Some(host) = engine.hosting.host() {
        let outer = engine.hosting.replace_time(Some(*now));
        deliver(engine);
        host.end_batch(engine);
        propagation::end_callback(engine);
        engine.hosting.replace_time(outer);
    }
}

/// Queues a keyspace event for the modules that want it. False if neither they nor clients and triggers may hear of it.
#[inline(never)]
pub(crate) fn on_key_event(
    engine: &mut Engine,
    db: usize,
    class: Class,
    name: &'static str,
    key: &[u8],
) -> bool {
    engine.hosting.state().unreplicated.follow(db, key, name);
    propagation::note(engine, db, key, || Change::of_event(class, name));
    // In Redis, an operation on an open key has no event of its own. Only the expiry and the creation of the key have one,
    // and a key that gets another value is created again.
    let calls = &engine.hosting.state().calls;
    if (calls.is_quiet || calls.is_direct) && !matches!(class, Class::Expired | Class::New) {
        if class == Class::Overwritten {
            queue_if_wanted(engine, (db, key), Class::New, || "new".into());
            at_end_of_batch(engine);
        }
        return false;
    }
    queue_if_wanted(engine, (db, key), class, || name.into());
    // Even without an event, a value of a module may have been dropped, and has to be freed.
    at_end_of_batch(engine);
    true
}

/// Queues a keyspace event if a module has subscribed to its class. The keys of a slot that is being imported or trimmed
/// cause none, since they do not exist for clients.
fn queue_if_wanted(
    engine: &mut Engine,
    (db, key): (usize, &[u8]),
    class: Class,
    name: impl Fn() -> Cow<'static, str>,
) {
    let is_wanted = engine.hosting.state().events.classes & 1 << class as u8 != 0;
    if is_wanted && !engine.is_key_hidden(key) {
        let event = Event::Key { db, class: Some(class), name: name(), key: key.to_vec() };
        engine.hosting.state().events.queue.push(event);
    }
}

/// Passes on a keyspace event that a module reports itself: at once to modules, and then to subscribed clients.
pub fn notify_of_key(engine: &mut Engine, (db, key): (usize, &[u8]), class: Class, name: &str) {
    queue_if_wanted(engine, (db, key), class, || name.to_owned().into());
    settle(engine);
    if engine.config.notify_keyspace_events.has(class as u8) {
        engine.publish_event(db, name, key);
    }
}

/// Must be called before and after one database is emptied, or without `db` all. `is_lazy` says that the client has asked
/// for ASYNC.
pub fn announce_flush(engine: &mut Engine, stage: Stage, db: Option<usize>, is_lazy: bool) {
    // Modules keep state by the names of keys. If an old value were freed after a new one of its name had come, it would
    // take the state of the new one with it.
    if stage == Stage::Ended && !is_lazy && has_types(&engine.config) {
        while engine.garbage_bytes() > 0 && engine.free_garbage() {}
    }
    let Some(hosted) = &mut engine.hosting.0 else { return };
    // The end comes before what was queued during the flush, such as the beginning of a load.
    let place = if stage == Stage::Ended { 0 } else { hosted.events.queue.len() };
    hosted.events.queue.insert(place, Event::Flush { stage, db, is_lazy });
    deliver(engine);
}

/// Tells modules that a load begins, and from where. After the start, a replica loads what its primary sends, and any
/// other server an RDB file, as in DEBUG RELOAD.
pub(crate) fn begin_load(engine: &mut Engine) {
    let has_started = engine.observation.has_started;
    let source = if has_started && engine.replication.is_replica() {
        Load::Primary
    } else if !has_started && engine.config.appendonly {
        Load::Aof
    } else {
        Load::Rdb
    };
    engine.hosting.begin_load(source);
}

/// Must be called when a client has connected.
pub fn on_connect(engine: &mut Engine, client: SessionHandle) {
    engine.hosting.on_client(&engine.sessions[client], true);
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
