//! Clients that wait for a module. One that waits for keys is served by running its command again.

use std::time::Duration;

use seawall_base::time::Now;
use seawall_base::{injected, sometimes};

use super::contract::{Ticket, WaitEnd};
use super::hosted::{Hosted, Waiting};
use crate::clients::client::{Closing, SessionHandle};
use crate::clients::wait::{Blocked, Nothing, Wait};
use crate::command::Flag;
use crate::observability::audit::Context;
use crate::observability::audit::commands::on_unhandled;
use crate::{Call, Engine, Failure};

/// Blocks the client of a command that is not nested. [`answer`] must follow, even if the client leaves.
pub fn block(call: &mut Call<'_>, keys: Vec<Vec<u8>>, wants_loss: bool, timeout: Option<Duration>) -> Ticket {
    let is_writer = keys.is_empty() && call.engine.table.row(call.command).has(Flag::Write);
    call.block(Wait { keys, timeout, on_timeout: Nothing::Null, request: None, wants_loss });
    let ticket = call.session().blocked.as_ref().expect("the command is not nested").ticket;
    let waiting = Waiting {
        client: Some(call.client),
        is_writer,
        is_of_primary: !call.engine.replication.is_replica(),
        since: call.now.mono,
        is_awaited: false,
        keys: if is_writer { keys_of(call) } else { Vec::new() },
    };
    let hosted = Hosted::of(call.engine);
    if hosted.waiting.insert(ticket, waiting).is_none() {
        hosted.writers += usize::from(is_writer);
    }
    ticket
}

fn keys_of(call: &Call<'_>) -> Vec<(usize, Vec<u8>)> {
    let keys = call.engine.table.row(call.command).command.keys_of(call.request);
    keys.map(|(key, _)| (call.db, key.to_vec())).collect()
}

/// Whether a thread may still write for a command that names one of these keys.
pub fn is_being_written(engine: &Engine, db: usize, keys: &[Vec<u8>]) -> bool {
    let waiting = engine.hosted.iter().flat_map(|hosted| hosted.waiting.values());
    waiting.flat_map(|it| &it.keys).any(|(of, key)| *of == db && keys.contains(key))
}

/// Present if the client waits for a module.
pub fn ticket_of(engine: &Engine, client: SessionHandle) -> Option<Ticket> {
    let (hosted, ticket) = (engine.hosted.as_ref()?, engine.sessions[client].blocked.as_ref()?.ticket);
    hosted.waiting.contains_key(&ticket).then_some(ticket)
}

/// `None` if it does not wait any longer.
pub fn client_of(engine: &Engine, ticket: Ticket) -> Option<SessionHandle> {
    engine.hosted.as_ref()?.waiting.get(&ticket)?.client
}

/// The key for which a blocked command is running again.
pub fn ready_key(engine: &mut Engine) -> &[u8] {
    &Hosted::of(engine).ready_key
}

pub(crate) fn note_ready(engine: &mut Engine, key: &[u8]) {
    engine.hosted.iter_mut().for_each(|hosted| key.clone_into(&mut hosted.ready_key));
}

/// Lets the clients that wait for a key try again.
pub fn signal_ready(engine: &mut Engine, db: usize, key: &[u8]) {
    engine.waiting.touch(db, key);
}

/// Runs the command of a blocked client again.
pub fn retry(engine: &mut Engine, ticket: Ticket, now: Now) {
    client_of(engine, ticket).into_iter().for_each(|client| engine.serve(client, now));
}

/// Gives the client its reply, if it still waits. Unless the work `has_ended`, another call must follow when it has.
pub fn answer(
    engine: &mut Engine,
    ticket: Ticket,
    (reply, worked): (Vec<u8>, Duration),
    has_ended: bool,
    now: Now,
) {
    let hosted = Hosted::of(engine);
    let Some(waiting) = hosted.waiting.get_mut(&ticket) else { return };
    let (client, is_writer) = (waiting.client.take(), waiting.is_writer);
    if has_ended {
        hosted.writers -= usize::from(is_writer);
        if hosted.waiting.remove(&ticket).is_some_and(|it| it.is_awaited) {
            engine.wake_held_back();
        }
    }
    if let Some((client, mut blocked)) =
        client.and_then(|client| Some((client, engine.stop_waiting(client)?)))
    {
        blocked.ran += worked;
        conclude(engine, client, &blocked, &reply, now);
        send(engine, client, if blocked.silent { Vec::new() } else { reply });
    }
}

/// WAIT and the output gate must cover what a thread has written.
fn conclude(engine: &mut Engine, client: SessionHandle, blocked: &Blocked, reply: &[u8], now: Now) {
    let (request, failure) =
        (blocked.request.request(), reply.strip_prefix(b"-").map(|text| Failure::new(text.trim_ascii_end())));
    let prepared = engine.prepare(blocked.db, request);
    let id = prepared.command.unwrap_or_default();
    if !engine.table.row(id).has(Flag::ReadOnly) && !injected!("module-reply-skips-gate") {
        engine.note_write(client);
        engine.note_for_confirming(client, id, true);
    }
    engine.stats.total_commands_processed += 1;
    engine.stats.commands[id as usize].calls += 1;
    engine.stats.commands[id as usize].failed += u64::from(failure.is_some());
    failure.iter().for_each(|failure| engine.count_failure(failure));
    on_unhandled(engine, client, (request, prepared), (Context::Toplevel, now.wall), failure.as_ref());
    (engine.reply_bytes, engine.uncounted) = (reply.len(), false);
    engine.count_time(client, request, prepared, blocked.ran, now);
}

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

/// Decides about a client that should be released with an error, or without one as by its timeout. `None` if it is
/// released like any other. Otherwise it tells whether its wait will end.
pub(crate) fn on_release(engine: &mut Engine, client: SessionHandle, has_failure: bool) -> Option<bool> {
    let (ticket, hosted) = (ticket_of(engine, client)?, Hosted::of(engine));
    if !has_failure {
        return Some(hosted.host().on_wait_end(ticket, WaitEnd::TimedOut));
    }
    // An error would promise that the write has no effect.
    hosted.waiting[&ticket].is_writer.then(|| {
        sometimes!("module: connection of a writer is closed");
        engine.close_session(client, Closing::Now);
        true
    })
}

/// Must be called when any client has stopped waiting.
pub(crate) fn on_left(engine: &mut Engine, ticket: Ticket) {
    if let Some(hosted) = &mut engine.hosted
        && hosted.waiting.get_mut(&ticket).and_then(|it| it.client.take()).is_some()
    {
        hosted.host().on_wait_end(ticket, WaitEnd::Left);
    }
}
