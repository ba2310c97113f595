//! Modules check the passwords of AUTH and HELLO before the server does, the latest callback first.
//!
//! A callback may block the client. The command then runs again, and goes on with the module's second callback.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::ffi::c_int;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::time::{Monotonic, Now};
use seawall_engine::host::{self, Login, Ticket};
use seawall_engine::{Call, Engine, Failure};

use super::logins::LOGGED_IN;
use crate::api::replies::reply;
use crate::api::{blocking, unblocking};
use crate::blocked::{Blocked, FreeFunction, Wait};
use crate::context::{Context, Owner, Purpose};
use crate::ffi::{Data, functions, locked};
use crate::module::Module;
use crate::output::Output;
use crate::scope::Scope;
use crate::text::{Held, Text};

functions! {
    RegisterAuthCallback => register,
    BlockClientOnAuth => block,
}

const NOT_HANDLED: c_int = 1;
/// Only an error is of use in what a callback replies.
const REPLY_BYTES_MAX: usize = 1024;

type Check = extern "C" fn(&Context, &Text, &Text, &mut Option<Held>) -> c_int;

/// A login that waits for a module.
struct Pending {
    blocked: Arc<Blocked>,
    check: Option<Check>,
    /// The number of callbacks that have not been asked yet.
    remaining: usize,
}

static CHECKS: Mutex<Vec<(&Module, Check)>> = Mutex::new(Vec::new());
/// By the IDs of clients.
static PENDING: Mutex<BTreeMap<u64, Pending>> = Mutex::new(BTreeMap::new());
/// The errors that wait for `auth-failure-delay`.
pub static REFUSALS: Mutex<Vec<(Monotonic, Ticket, Failure)>> = Mutex::new(Vec::new());

thread_local! {
    /// While a registered callback runs: its position.
    static ASKED: Cell<Option<usize>> = const { Cell::new(None) };
}

extern "C" fn register(context: &Context, check: Option<Check>) {
    locked(&CHECKS).extend(context.module.zip(check));
}

extern "C" fn block(context: &Context, check: Option<Check>, free: Option<FreeFunction>) -> *const Blocked {
    let Some(remaining) = ASKED.take() else {
        reply(context, |it| it.error("ERR A module can wait for a login only while it checks a password"));
        return std::ptr::null();
    };
    let handle = blocking::begin(context, Wait { free, ..Wait::default() }, Data::default());
    if let Some(blocked) = context.blocked.get().cloned() {
        locked(&blocked.state).runs_again = true;
        locked(&PENDING).insert(context.client_id, Pending { blocked, check, remaining });
    }
    handle
}

pub fn forget(id: u64) {
    locked(&PENDING).remove(&id);
}

pub fn check(call: &mut Call<'_>, credentials: [&[u8]; 2]) -> Option<Login> {
    let (mut checks, id) = (locked(&CHECKS).clone(), call.session().id);
    let pending = locked(&PENDING).remove(&id).filter(|_| call.is_retried());
    pending.iter().for_each(|it| checks.truncate(it.remaining));
    let mut others = checks.into_iter().enumerate().rev().filter(|(_, (module, _))| !module.has_failed());
    pending
        .and_then(|it| resume(call, it, credentials))
        .or_else(|| others.find_map(|it| begin(call, it, credentials)))
}

fn begin(
    call: &mut Call<'_>,
    (position, (module, check)): (usize, (&'static Module, Check)),
    credentials: [&[u8]; 2],
) -> Option<Login> {
    let (outer, context) =
        (ASKED.replace(Some(position)), Context::new(Some(module), Purpose::Command, call.db_index()));
    let (login, blocked) = ask(call, context, check, credentials);
    ASKED.set(outer);
    let Some(blocked) = blocked else { return login };
    unblocking::begin_wait(call, blocked);
    Some(Login::Blocked)
}

/// After AbortBlock, the next callback decides.
fn resume(
    call: &mut Call<'_>,
    Pending { blocked, check, .. }: Pending,
    credentials: [&[u8]; 2],
) -> Option<Login> {
    locked(&blocked.state).runs_again = false;
    let check = check.filter(|_| !locked(&blocked.state).is_aborted)?;
    ask(call, unblocking::context_of(&blocked, Purpose::Reply), check, credentials).0
}

fn ask(
    call: &mut Call<'_>,
    mut context: Context,
    check: Check,
    credentials: [&[u8]; 2],
) -> (Option<Login>, Option<Arc<Blocked>>) {
    let scope =
        Scope { now: call.now, module: context.module, client: Some(call.client), is_admitted: false };
    context.client_id = call.session().id;
    context.output = Some(Output::new(Vec::new(), call.reply.version(), REPLY_BYTES_MAX).into());
    scope.enter(call.engine, move || {
        (decision(&context, check, credentials.map(Held::new)), context.blocked.take())
    })
}

/// A callback that has handled the login without giving the client a user has refused it.
fn decision(context: &Context, check: Check, [user, password]: [Held; 2]) -> Option<Login> {
    let mut error = None;
    LOGGED_IN.set(None);
    let is_handled = check(context, &user, &password, &mut error) != NOT_HANDLED;
    error.iter().for_each(|it| _ = Owner::of(context).take_back::<Text>(it));
    let replied = context.with_output(|it| Some(it.bytes.strip_prefix(b"-")?.trim_ascii_end().to_vec()));
    let failure = replied.or(error.map(|it| error_text(it.bytes()))).map(Failure::new);
    is_handled.then(|| {
        if LOGGED_IN.get() == Some(context.client_id) { Login::Accepted } else { Login::Refused(failure) }
    })
}

/// A text that begins with a dash has a code of its own.
fn error_text(text: &[u8]) -> Vec<u8> {
    text.strip_prefix(b"-").map_or_else(|| [b"ERR ", text].concat(), Vec::from)
}

/// Sends the errors that are due, and returns the time of the next.
pub fn step(engine: &mut Engine, now: Now) -> Option<Monotonic> {
    let due = Vec::from_iter(locked(&REFUSALS).extract_if(.., |(at, ..)| *at <= now.mono));
    for (_, ticket, failure) in due {
        let mut error = Vec::new();
        Reply::new(&mut error, Version::Resp2).error(failure.text());
        host::answer(engine, ticket, (error, Duration::ZERO), true, now);
    }
    locked(&REFUSALS).iter().map(|(at, ..)| *at).min()
}
