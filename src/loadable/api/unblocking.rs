//! Ends the waits of blocked clients on the node's thread, with the callbacks of their modules.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::mem::{replace, take};
use std::sync::{Arc, Mutex};

use seawall_base::protocol::reply::Reply;
use seawall_base::time::Now;
use seawall_engine::host::{self, Situation, Ticket, WaitEnd};
use seawall_engine::session::{Closing, SessionHandle};
use seawall_engine::{Call, Engine, Failure};

use super::key_writes::{signal_if_served, with_refusal};
use crate::blocked::Blocked;
use crate::context::{Context, Purpose};
use crate::ffi::{OK, locked};
use crate::lock;
use crate::output::Output;
use crate::scope::{self, Scope};
use crate::text::Held;
use crate::wake::{is_child, wake};

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    Unblocked,
    TimedOut,
    Left,
}

static WAITING: Mutex<BTreeMap<Ticket, Arc<Blocked>>> = Mutex::new(BTreeMap::new());
static ENDED: Mutex<Vec<(Arc<Blocked>, Reason)>> = Mutex::new(Vec::new());

thread_local! {
    /// The ID of the client whose command is about to run again.
    static RETRIED: Cell<Option<u64>> = const { Cell::new(None) };
}

pub fn begin_wait(call: &mut Call<'_>, blocked: Arc<Blocked>) {
    let ticket =
        host::block(call, blocked.wait.keys.clone(), blocked.wait.wants_loss, blocked.wait.timeout());
    locked(&blocked.state).ticket = Some(ticket);
    locked(&WAITING).insert(ticket, blocked);
}

/// Leaves the rest to the next step.
pub fn post(blocked: &Blocked, reason: Reason) {
    if !is_child() {
        let mut state = locked(&blocked.state);
        state.is_unblocked |= reason == Reason::Unblocked;
        state.has_timed_out |= reason == Reason::TimedOut;
        let own = state.own.clone();
        drop(state);
        locked(&ENDED).extend(own.map(|blocked| (blocked, reason)));
        wake();
    }
}

/// Without a callback for timeouts, only the module ends a wait.
pub fn on_wait_end(ticket: Ticket, end: WaitEnd) -> bool {
    let blocked = locked(&WAITING)
        .get(&ticket)
        .cloned()
        .filter(|it| end == WaitEnd::Left || it.wait.on_timeout.is_some());
    blocked.map(|it| post(&it, if end == WaitEnd::Left { Reason::Left } else { Reason::TimedOut })).is_some()
}

/// A key has changed for which the client of this call waits.
pub fn try_again(call: &mut Call<'_>, output: Output) -> Output {
    let blocked =
        host::ticket_of(call.engine, call.client).and_then(|ticket| locked(&WAITING).get(&ticket).cloned());
    let Some(blocked) = blocked else { return output };
    if locked(&blocked.state).has_timed_out {
        begin_wait(call, blocked);
        return output;
    }
    let ready_key = Some(Held::new(call.engine.hosting.ready_key()));
    let waiting = (&blocked, call.client);
    let (is_served, output) =
        signal_if_served(call.engine, |engine| ask(engine, waiting, (Purpose::Reply, ready_key), output));
    if is_served {
        let mut state = locked(&blocked.state);
        (state.on_disconnect, state.is_served) = (None, true);
    } else {
        begin_wait(call, blocked)
    }
    output
}

/// The callback of a writing command may write, so it waits as threads do.
pub fn step(engine: &mut Engine, now: Now) {
    let ended = take(&mut *locked(&ENDED));
    for (blocked, reason) in ended {
        let may_write = reason == Reason::Unblocked && blocked.is_admitted && blocked.wait.on_reply.is_some();
        if may_write && !host::may_work(engine, now.mono) {
            locked(&ENDED).push((blocked, reason));
        } else {
            conclude(engine, blocked, reason, now);
        }
    }
}

/// Tells modules of timeouts and of clients that have left, before their other code runs. Where that is not possible, as
/// within other code of a module, the next step does it.
pub fn tell_of_ends(engine: &mut Engine) {
    if Scope::current().is_some() || !lock::is_node_thread() || is_child() || !host::may_answer(engine) {
        return;
    }
    // The client whose command is running again must not get a second reply.
    let is_due = |(blocked, reason): &mut (Arc<Blocked>, Reason)| {
        *reason != Reason::Unblocked && RETRIED.get() != Some(blocked.client_id)
    };
    let (ended, now) = (Vec::from_iter(locked(&ENDED).extract_if(.., is_due)), scope::now());
    ended.into_iter().for_each(|(blocked, reason)| conclude(engine, blocked, reason, now));
}

/// [`host::settle`] before a command runs again for a client that waits for keys.
pub fn settle_before_retry(call: &mut Call<'_>) {
    RETRIED.set(Some(call.session().id));
    host::settle(call.engine);
    RETRIED.set(None);
}

/// A module that has unblocked a client has handed over its reply, and may have freed its record of that client. So it
/// hears of no timeout afterwards.
fn conclude(engine: &mut Engine, blocked: Arc<Blocked>, reason: Reason, now: Now) {
    let state = locked(&blocked.state);
    let is_outdated = state.own.is_none() || state.is_unblocked && reason == Reason::TimedOut;
    drop(state);
    if !is_outdated {
        match login_of(engine, &blocked).filter(|_| reason == Reason::Unblocked) {
            Some(login) => resume_login(engine, blocked, login, now),
            None => end(engine, &blocked, reason, now),
        }
    }
}

/// Drops the waits that were finished outside a step. No step comes during a load, which would keep all their arguments.
pub fn forget_finished() {
    locked(&ENDED).retain(|(blocked, _)| locked(&blocked.state).own.is_some());
}

fn login_of(engine: &Engine, blocked: &Blocked) -> Option<(Ticket, SessionHandle)> {
    let state = locked(&blocked.state);
    let ticket = state.ticket.filter(|_| state.runs_again)?;
    Some((ticket, engine.hosting.client_of(ticket)?))
}

/// The client may wait on with its ticket: for a gate, for the next module, or for the delay after a wrong password.
fn resume_login(
    engine: &mut Engine,
    blocked: Arc<Blocked>,
    (ticket, client): (Ticket, SessionHandle),
    now: Now,
) {
    locked(&WAITING).remove(&ticket);
    host::requests::add_time(engine, client, take(&mut locked(&blocked.state).worked));
    host::retry(engine, ticket, now);
    if login_of(engine, &blocked).is_some() {
        return locked(&ENDED).push((blocked, Reason::Unblocked));
    } else if engine.hosting.client_of(ticket).is_none() {
        host::answer(engine, ticket, Default::default(), true, now);
    }
    host::in_own_batch(engine, now, |engine| free(engine, &blocked));
}

fn end(engine: &mut Engine, blocked: &Arc<Blocked>, reason: Reason, now: Now) {
    let (ticket, has_ended) =
        (locked(&blocked.state).ticket, reason == Reason::Unblocked || !blocked.wait.keys.is_empty());
    if let Some(ticket) = ticket {
        let reply = host::in_own_batch(engine, now, |engine| match engine.hosting.client_of(ticket) {
            Some(client) => reply(engine, blocked, client, reason),
            None => on_left(engine, blocked, reason),
        });
        let worked = locked(&blocked.state).worked;
        host::answer(engine, ticket, (reply, worked), has_ended, now);
    }
    if has_ended {
        ticket.and_then(|ticket| locked(&WAITING).remove(&ticket));
        host::in_own_batch(engine, now, |engine| free(engine, blocked));
    }
}

/// What the callback writes comes before what threads have written.
pub fn reply(engine: &mut Engine, blocked: &Arc<Blocked>, client: SessionHandle, reason: Reason) -> Vec<u8> {
    let (version, purpose) = (
        engine.sessions[client].version,
        if reason == Reason::Unblocked { Purpose::Reply } else { Purpose::Timeout },
    );
    let ((_, mut output), refusal) = with_refusal(|| {
        ask(
            engine,
            (blocked, client),
            (purpose, None),
            Output::new(Vec::new(), version, Situation::reply_bytes_max(engine)),
        )
    });
    let mut state = locked(&blocked.state);
    (state.on_disconnect, state.has_left) = (None, purpose == Purpose::Timeout);
    match replace(&mut state.output, Output::discarding()) {
        _ if purpose == Purpose::Timeout => {}
        of_threads if output.bytes.is_empty() => output = of_threads,
        of_threads => output.bytes.extend(of_threads.bytes),
    }
    let refusal = state.refusal.take().or(refusal);
    drop(state);
    let failure = refusal.or_else(|| output.is_full().then_some(Failure::OVER_BUDGET));
    failure.map_or(output.bytes, |failure| refuse(engine, blocked, client, &failure))
}

/// A writer gets no error, which would promise that nothing has changed.
fn refuse(engine: &mut Engine, blocked: &Blocked, client: SessionHandle, failure: &Failure) -> Vec<u8> {
    let mut error = Vec::new();
    match blocked.is_admitted {
        true => engine.close_session(client, Closing::Now),
        false => Reply::new(&mut error, engine.sessions[client].version).error(failure.text()),
    }
    error
}

/// False if the callback wants the client to go on waiting.
fn ask(
    engine: &mut Engine,
    (blocked, client): (&Arc<Blocked>, SessionHandle),
    (purpose, ready_key): (Purpose, Option<Held>),
    output: Output,
) -> (bool, Output) {
    let function = if purpose == Purpose::Reply { blocked.wait.on_reply } else { blocked.wait.on_timeout };
    let Some(function) = function.filter(|_| !locked(&blocked.state).is_aborted) else {
        return (true, output);
    };
    let scope = Scope {
        client: Some(client),
        ..Scope::of(blocked.module, blocked.is_admitted && purpose == Purpose::Reply)
    };
    scope.enter(engine, || {
        let mut context = context_of(blocked, purpose);
        (context.arguments, context.output, context.ready_key) =
            (blocked.arguments(), Some(output.into()), ready_key);
        (context.call(function) == OK, context.take_output())
    })
}

pub fn context_of<'a>(blocked: &Arc<Blocked>, purpose: Purpose) -> Context<'a> {
    let mut context = Context::new(blocked.module, purpose, blocked.db);
    (context.client_id, context.blocked) = (blocked.client_id, blocked.clone().into());
    context
}

fn on_left(engine: &mut Engine, blocked: &Arc<Blocked>, reason: Reason) -> Vec<u8> {
    let mut state = locked(&blocked.state);
    let function = state.on_disconnect.take().filter(|_| reason != Reason::Unblocked);
    (state.has_left, state.output) = (true, Output::discarding());
    state.is_served &= function.is_none();
    drop(state);
    if let Some(function) = function {
        Scope::of(blocked.module, false)
            .enter(engine, || function(&context_of(blocked, Purpose::Other), blocked));
    }
    Vec::new()
}

pub fn free(engine: &mut Engine, blocked: &Arc<Blocked>) {
    let data = locked(&blocked.state).data.present();
    if let Some((free, data)) = blocked.wait.free.zip(data) {
        Scope::of(blocked.module, false).enter(engine, || free(&context_of(blocked, Purpose::Other), data));
    }
    locked(&blocked.state).own = None;
}
