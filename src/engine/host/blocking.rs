//! Clients that wait for a module.
//!
//! A client that waits for keys is served by running its command again. Any other waits until its module answers, usually
//! for a thread. If its command is a write, it is a *writer*: the thread may change the data until then, even if the
//! client has gone.

use std::time::Duration;

use seawall_base::time::Now;
use seawall_base::{injected, sometimes};

use super::contract::{Event, Ticket, WaitEnd};
use super::hosted::Hosting;
use super::propagation::propagate_deferred;
use super::waits::Waiting;
use crate::clients::client::{Closing, SessionHandle};
use crate::clients::wait::{Blocked, Nothing, Wait};
use crate::command::Flag;
use crate::observability::audit::Context;
use crate::observability::audit::commands::on_unhandled;
use crate::{Call, Engine, Failure};

/// Blocks the client of a command that is not nested, until one of `keys` is ready or its module answers. With
/// `wants_loss`, the deletion of such a key wakes it too. [`answer`] must follow, even if the client leaves.
pub fn block(call: &mut Call<'_>, keys: Vec<Vec<u8>>, wants_loss: bool, timeout: Option<Duration>) -> Ticket {
    let is_writer = keys.is_empty() && call.engine.table.row(call.command).has(Flag::Write);
    call.block(Wait { keys, timeout, on_timeout: Nothing::Null, request: None, wants_loss });
    let ticket = call.session().blocked.as_ref().expect("the command is not nested").ticket;
    let callback = &mut call.engine.hosting.state().unreplicated.running;
    callback.has_blocked |= is_writer;
    let waiting = Waiting {
        is_repeated: is_writer && callback.is_repeated,
        client: Some(call.client),
        is_writer,
        is_of_primary: !call.engine.replication.is_replica(),
        since: call.now.mono,
        is_awaited: false,
        keys: if is_writer { keys_of(call) } else { Vec::new() },
    };
    call.engine.hosting.state().waits.insert(ticket, waiting);
    ticket
}

/// The keys that the running command names, each with its database.
fn keys_of(call: &Call<'_>) -> Vec<(usize, Vec<u8>)> {
    let keys = call.engine.table.row(call.command).command.keys_of(call.request);
    keys.map(|(key, _)| (call.db, key.to_vec())).collect()
}

impl Hosting {
    /// Whether a thread may still write for a command that names one of these keys. MIGRATE waits for that, or the write
    /// would change a value that has been sent and is about to be deleted.
    pub fn is_being_written(&self, db: usize, keys: &[Vec<u8>]) -> bool {
        let Some(hosted) = &self.0 else { return false };
        let mut written = hosted.waits.writers().flat_map(|(_, writer)| &writer.keys);
        written.any(|(of, key)| *of == db && keys.contains(key))
    }

    /// The client of a blocked command. `None` if it does not wait any longer.
    pub fn client_of(&self, ticket: Ticket) -> Option<SessionHandle> {
        self.0.as_ref()?.waits.get(ticket)?.client
    }

    /// The key for which a blocked command is running again.
    pub fn ready_key(&mut self) -> &[u8] {
        &self.state().ready_key
    }

    /// Must be called before a blocked command runs again because this key has changed.
    pub(crate) fn note_ready(&mut self, key: &[u8]) {
        if let Some(hosted) = &mut self.0 {
            key.clone_into(&mut hosted.ready_key);
        }
    }

    /// Must be called when any client has stopped waiting. If it waited for a module and has got no answer from it, the
    /// module is told that it has left.
    pub(crate) fn on_left(&mut self, ticket: Ticket) {
        if let Some(hosted) = &mut self.0
            && hosted.waits.take_client(ticket).is_some()
        {
            hosted.host().on_wait_end(ticket, WaitEnd::Left);
            self.notify(Event::WaitEnded);
        }
    }
}

/// The ticket of a client that waits for a module. `None` if it is not blocked, or is blocked by a command such as BLPOP.
pub fn ticket_of(engine: &Engine, client: SessionHandle) -> Option<Ticket> {
    let ticket = engine.sessions[client].blocked.as_ref()?.ticket;
    engine.hosting.0.as_ref()?.waits.get(ticket)?;
    Some(ticket)
}

/// Lets the clients that wait for a key try again, after the running request.
pub fn signal_ready(engine: &mut Engine, db: usize, key: &[u8]) {
    engine.waiting.touch(db, key);
}

/// Runs the command of a blocked client again, if that client still waits.
pub fn retry(engine: &mut Engine, ticket: Ticket, now: Now) {
    if let Some(client) = engine.hosting.client_of(ticket) {
        engine.serve(client, now);
    }
}

/// Gives a blocked client its module's reply, if it still waits. `worked` is the time that a thread has spent on it.
/// After a timeout the thread may go on. Then `has_ended` is false, the command still counts as a writer, and another call
/// must follow when the thread is done.
pub fn answer(
    engine: &mut Engine,
    ticket: Ticket,
    (reply, worked): (Vec<u8>, Duration),
    has_ended: bool,
    now: Now,
) {
    let client = engine.hosting.state().waits.take_client(ticket);
    if has_ended {
        end(engine, ticket, now);
    }
    let Some(client) = client else { return };
    let Some(mut blocked) = engine.stop_waiting(client) else { return };
    blocked.ran += worked;
    conclude(engine, client, &blocked, &reply, now);
    send(engine, client, if blocked.silent { Vec::new() } else { reply });
}

/// Forgets a command for which its module will do no more. The keys that have waited for it are propagated while it
/// still counts as a writer, so that a handover includes them.
fn end(engine: &mut Engine, ticket: Ticket, now: Now) {
    if engine.hosting.state().waits.get(ticket).is_some_and(|it| it.is_writer) {
        propagate_deferred(engine, 1, now);
    }
    if engine.hosting.state().waits.remove(ticket).is_some_and(|it| it.is_awaited) {
        engine.wake_held_back();
    }
}

/// Does for a command that a module has answered what the end of a handler does for others: statistics, the audit log,
/// and the note of its write.
fn conclude(engine: &mut Engine, client: SessionHandle, blocked: &Blocked, reply: &[u8], now: Now) {
    let (request, failure) =
        (blocked.request.request(), reply.strip_prefix(b"-").map(|text| Failure::new(text.trim_ascii_end())));
    let prepared = engine.prepare(blocked.db, request);
    let id = prepared.command.unwrap_or_default();
    // The reply must not leave before what the thread has written is durable, and a later WAIT must cover that write.
    if !engine.table.row(id).has(Flag::ReadOnly) && !injected!("module-reply-skips-gate") {
        engine.note_write(client);
        engine.note_for_confirming(client, id, true);
    }
    engine.stats.total_commands_processed += 1;
    engine.stats.commands[id as usize].calls += 1;
    engine.stats.commands[id as usize].failed += u64::from(failure.is_some());
    if let Some(failure) = &failure {
        engine.count_failure(failure);
    }
    on_unhandled(engine, client, (request, prepared), (Context::Toplevel, now.wall), failure.as_ref());
    engine.count_answered(client, (request, prepared), reply.len(), blocked.ran, now);
}

/// Puts a reply into a client's outbox and wakes it, unless the reply exceeds its hard limit. A large reply is not
/// copied.
fn send(engine: &mut Engine, client: SessionHandle, reply: Vec<u8>) {
    if engine.close_if_over_hard_limit(client, reply.len()) {
        return;
    }
    let outbox = &mut engine.sessions[client].outbox;
    if outbox.is_empty() {
        *outbox = reply
    } else {
        outbox.extend(reply)
    }
    engine.sessions.recount(client);
    engine.wake(client);
}

/// Decides about a blocked client that the server wants to release: with an error if `has_failure`, and otherwise as by
/// its timeout. `None` if the caller releases it like any other. Otherwise it tells whether the client's wait will end.
pub(crate) fn on_release(engine: &mut Engine, client: SessionHandle, has_failure: bool) -> Option<bool> {
    let ticket = ticket_of(engine, client)?;
    let hosted = engine.hosting.state();
    if !has_failure {
        // The reply after a timeout is the module's to give.
        let will_end = hosted.host().on_wait_end(ticket, WaitEnd::TimedOut);
        if will_end {
            engine.hosting.notify(Event::WaitEnded);
        }
        return Some(will_end);
    }
    if !hosted.waits.get(ticket)?.is_writer {
        return None;
    }
    // An error would promise that the write has no effect, but its thread may still make it.
    sometimes!("module: connection of a writer is closed");
    engine.close_session(client, Closing::Now);
    Some(true)
}
