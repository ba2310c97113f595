//! AUTH and HELLO: authentication and the choice of the protocol version.

use std::time::Duration;

use seawall_base::protocol::reply::Version;
use seawall_base::text::number;
use seawall_config::acl::DEFAULT;
use seawall_engine::command::{Category, Command, Flag, Group};
use seawall_engine::host::{self, Login};
use seawall_engine::slot_jobs::INTERNAL_USER;
use seawall_engine::{Call, Failure, Flow};

use crate::server::module::{may_list_modules, write_modules};

use super::client::settings::{NAME_REFUSED, is_plain};

const WRONG_PASSWORD: Failure =
    Failure::fixed("WRONGPASS invalid username-password pair or user is disabled.");
const NO_PASSWORD: Failure = Failure::fixed(
    "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is \
     correct?",
);
const HELLO_UNAUTHENTICATED: Failure = Failure::fixed(
    "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option can \
     be used to authenticate the client and select the RESP protocol version at the same time",
);

pub(super) const AUTH: Command = Command {
    name: "auth",
    arity: -2,
    flags: &[Flag::NoScript, Flag::Loading, Flag::Stale, Flag::Fast, Flag::NoAuth, Flag::AllowBusy],
    categories: &[Category::Connection],
    group: Group::Connection,
    summary: "Logs the connection in, with a password and optionally a username.",
    complexity: "O(N) where N is the length of the password",
    syntax: "[username] password",
    handler: auth,
    ..Command::DEFAULT
};

fn auth(call: &mut Call<'_>) -> Result<(), Failure> {
    let (user, password) = match call.len() {
        2 if call.engine.accounts.is_open() => return Err(NO_PASSWORD),
        2 => (DEFAULT, call.arg(1)),
        3 if call.arg(1) == INTERNAL_USER && call.engine.cluster.is_some() => {
            return call
                .authenticate_internal(call.arg(2))
                .or_else(|why| refuse_with(call, INTERNAL_USER, why));
        }
        3 => (call.arg(1), call.arg(2)),
        _ => return Err(Failure::SYNTAX),
    };
    if log_in(call, user, password)? {
        call.reply.ok();
    }
    Ok(())
}

/// False if the reply comes later.
fn log_in(call: &mut Call<'_>, user: &[u8], password: &[u8]) -> Result<bool, Failure> {
    match call.log_in_by_module(user, password) {
        Some(Login::Accepted) => return Ok(true),
        Some(Login::Blocked) => {}
        Some(Login::Refused(why)) => {
            let delay = call.note_refusal_by_module(user);
            fail_after(call, delay, why.unwrap_or(WRONG_PASSWORD))?;
        }
        None if call.log_in(user, password)? => return Ok(true),
        None => refuse_with(call, user, WRONG_PASSWORD)?,
    }
    Ok(false)
}

fn refuse_with(call: &mut Call<'_>, user: &[u8], why: Failure) -> Result<(), Failure> {
    let delay = call.engine.note_wrong_password(call.client, call.arg(0), user, call.now);
    fail_after(call, delay, why)
}

/// A command that a module has blocked can leave no job, so its client stays blocked for the delay.
fn fail_after(call: &mut Call<'_>, delay: Duration, why: Failure) -> Result<(), Failure> {
    let ticket = host::ticket_of(call.engine, call.client).filter(|_| !delay.is_zero());
    let Some((ticket, host)) = ticket.zip(call.engine.hosting.host()) else {
        return call.fail_after(delay, why);
    };
    host.refuse_at(ticket, call.now.mono + delay, why);
    call.then(Flow::Blocked);
    Ok(())
}

pub(super) const HELLO: Command = Command {
    name: "hello",
    arity: -1,
    flags: &[Flag::NoScript, Flag::Loading, Flag::Stale, Flag::Fast, Flag::NoAuth, Flag::AllowBusy],
    categories: &[Category::Connection],
    group: Group::Connection,
    since: "6.0.0",
    summary: "Selects the RESP version, and optionally authenticates and names the connection.",
    syntax: "[protover [AUTH username password] [SETNAME clientname]]",
    handler: hello,
    ..Command::DEFAULT
};

/// The options of HELLO.
#[derive(Default)]
struct Greeting<'a> {
    version: Option<Version>,
    credentials: Option<(&'a [u8], &'a [u8])>,
    name: Option<&'a [u8]>,
}

fn hello(call: &mut Call<'_>) -> Result<(), Failure> {
    let greeting = greeting(call)?;
    if let Some((user, password)) = greeting.credentials
        && !log_in(call, user, password)?
    {
        return Ok(());
    }
    if call.engine.must_authenticate(&call.engine.sessions[call.client]) {
        return Err(HELLO_UNAUTHENTICATED);
    }
    if let Some(name) = greeting.name {
        call.session().name = name.to_vec();
    }
    if let Some(version) = greeting.version {
        call.session().version = version;
        call.reply.set_version(version);
    }
    introduce(call);
    Ok(())
}

fn greeting<'a>(call: &Call<'a>) -> Result<Greeting<'a>, Failure> {
    let mut greeting = Greeting::default();
    if call.len() == 1 {
        return Ok(greeting);
    }
    greeting.version = Some(match number::parse_i64(call.arg(1)) {
        Some(2) => Version::Resp2,
        Some(3) => Version::Resp3,
        Some(_) => return Err(Failure::fixed("NOPROTO unsupported protocol version")),
        None => return Err(Failure::fixed("ERR Protocol version is not an integer or out of range")),
    });
    let mut at = 2;
    while at < call.len() {
        let more = call.len() - at - 1;
        if call.arg_is(at, "auth") && more >= 2 {
            greeting.credentials = Some((call.arg(at + 1), call.arg(at + 2)));
            at += 3;
        } else if call.arg_is(at, "setname") && more >= 1 {
            let name = call.arg(at + 1);
            greeting.name = Some(name).filter(|name| is_plain(name));
            greeting.name.ok_or(NAME_REFUSED)?;
            at += 2;
        } else {
            let option = String::from_utf8_lossy(call.arg(at));
            return Err(Failure::new(format!("ERR Syntax error in HELLO option '{option}'")));
        }
    }
    Ok(greeting)
}

fn introduce(call: &mut Call<'_>) {
    let (id, is_sentinel) = (call.session().client_id(), call.engine.sentinel.is_some());
    let mode = if call.session().is_forwarded() { "standalone" } else { call.engine.mode() };
    let role = if call.engine.replication.is_replica() { "replica" } else { "master" };
    let reply = &mut call.reply;
    let protocol = match reply.version() {
        Version::Resp2 => 2,
        Version::Resp3 => 3,
    };
    reply.map(if is_sentinel { 6 } else { 7 });
    for (field, value) in [("server", "redis"), ("version", &call.engine.config.redis_version)] {
        reply.bulk(field.as_bytes());
        reply.bulk(value.as_bytes());
    }
    for (field, value) in [("proto", protocol), ("id", id as i64)] {
        reply.bulk(field.as_bytes());
        reply.integer(value);
    }
    // A sentinel has no role.
    let fields = [("mode", mode), ("role", role)];
    for (field, value) in &fields[..if is_sentinel { 1 } else { 2 }] {
        reply.bulk(field.as_bytes());
        reply.bulk(value.as_bytes());
    }
    reply.bulk(b"modules");
    // Every user may send HELLO, and the arguments of a module may have passwords.
    write_modules(call, may_list_modules(call));
}
