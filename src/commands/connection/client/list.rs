//! CLIENT LIST and CLIENT INFO: one line of text for each connection.

use std::io::Write;

use super::filter::Filter;
use super::subcommand::{ADMINISTRATIVE, SUBCOMMAND};
use crate::config::ClientClass;
use crate::engine::command::{Command, Flag};
use crate::engine::pubsub::Space;
use crate::engine::session::{ClientRole, Closing, REPLY_BUFFER_BYTES, Session, SessionHandle};
use crate::engine::{Call, Failure, address_text};
use crate::protocol::reply::Version;
use crate::runtime::{Address, Now};
use crate::text::number;

pub(super) const LIST: Command = Command {
    name: "client|list",
    arity: -2,
    summary: "Returns one line of details for each client connection.",
    complexity: "O(N) where N is the number of connections",
    syntax: "[TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [ID client-id [client-id ...]]",
    tips: &["nondeterministic_output"],
    since: "2.4.0",
    handler: list,
    ..ADMINISTRATIVE
};

fn list(call: &mut Call<'_>) -> Result<(), Failure> {
    let clients = match call.len() {
        3 => return Err(Failure::SYNTAX),
        4.. if call.arg_is(2, "id") => listed(call)?,
        _ => Filter::parse(call, 2)?.select(call, false),
    };
    let mut text = Vec::new();
    for client in clients {
        write_line(&mut text, &call.engine.sessions[client], 0, call.now);
    }
    call.reply.verbatim("txt", &text);
    Ok(())
}

/// The connections that CLIENT LIST ID names, in the order of the request. If more options follow the IDs,
/// all of them are parsed as a filter.
fn listed(call: &Call<'_>) -> Result<Vec<SessionHandle>, Failure> {
    const NOT_AN_ID: Failure = Failure::fixed("ERR Invalid client ID");
    if number::parse_i64(call.arg(3)).is_none() {
        return Err(NOT_AN_ID);
    }
    let ids: Option<Vec<i64>> = call.request.iter_from(3).map(number::parse_i64).collect();
    match ids {
        Some(ids) => Ok(ids.into_iter().filter_map(|id| call.engine.sessions.find(id as u64)).collect()),
        None => Ok(Filter::parse(call, 2).map_err(|_| NOT_AN_ID)?.select(call, false)),
    }
}

pub(super) const INFO: Command = Command {
    name: "client|info",
    arity: 2,
    flags: &[Flag::NoScript, Flag::Loading, Flag::Stale],
    since: "6.2.0",
    summary: "Returns the CLIENT LIST line of this connection.",
    tips: &["nondeterministic_output"],
    handler: info,
    ..SUBCOMMAND
};

fn info(call: &mut Call<'_>) -> Result<(), Failure> {
    let mut text = Vec::new();
    let request_bytes = call.request.bytes();
    write_line(&mut text, &call.engine.sessions[call.client], request_bytes, call.now);
    call.reply.verbatim("txt", &text);
    Ok(())
}

/// The client types that the option TYPE distinguishes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Normal,
    Primary,
    Replica,
    PubSub,
}

impl Kind {
    pub(super) fn of(session: &Session) -> Kind {
        if session.role == ClientRole::Primary {
            return Kind::Primary;
        }
        match session.class() {
            ClientClass::Normal => Kind::Normal,
            ClientClass::Replica => Kind::Replica,
            ClientClass::PubSub => Kind::PubSub,
        }
    }

    pub(super) fn parse(word: &[u8]) -> Result<Kind, Failure> {
        match word.to_ascii_lowercase().as_slice() {
            b"normal" => Ok(Kind::Normal),
            b"master" => Ok(Kind::Primary),
            b"slave" | b"replica" => Ok(Kind::Replica),
            b"pubsub" => Ok(Kind::PubSub),
            _ => Err(Failure::new(format!("ERR Unknown client type '{}'", String::from_utf8_lossy(word)))),
        }
    }
}

/// Writes the fields of Redis 7.0 in its order, then those that 7.2 added. `fd` is always -1, because only
/// the runtime knows file descriptors.
fn write_line(out: &mut Vec<u8>, session: &Session, request_bytes: usize, now: Now) {
    let traffic = &session.traffic;
    let (age, idle) = (now.mono - session.connected.mono, now.mono - session.active.mono);
    let waiting = traffic.output_bytes + session.outbox.len();
    let mut line = Line { out };
    line.field("id", session.id);
    line.field("addr", address_text(&session.peer));
    line.field("laddr", address_text(&session.local));
    line.field("fd", -1);
    line.text("name", &session.name);
    line.field("age", age.as_secs());
    line.field("idle", idle.as_secs());
    line.field("flags", flags(session));
    line.field("db", session.db);
    for (name, space) in [("sub", Space::Channels), ("psub", Space::Patterns), ("ssub", Space::Shards)] {
        line.field(name, session.subscriptions.as_ref().map_or(0, |subscriptions| subscriptions.len(space)));
    }
    let transaction = session.transaction.as_deref();
    line.field("multi", transaction.map_or(-1, |transaction| transaction.len() as i64));
    line.field("watch", session.watch.len());
    line.field("qbuf", traffic.query_bytes);
    line.field("qbuf-free", traffic.query_free_bytes);
    line.field("argv-mem", request_bytes);
    line.field("multi-mem", transaction.map_or(0, |transaction| transaction.memory_bytes()));
    let (buffered, listed) = session.unsent_bytes();
    line.field("rbs", buffered);
    line.field("rbp", buffered);
    line.field("obl", buffered);
    line.field("oll", listed.div_ceil(REPLY_BUFFER_BYTES));
    line.field("omem", listed);
    // A replica's part of the shared replication buffer does not belong to its connection, but Redis adds it
    // here.
    let shared = if session.role == ClientRole::Replica { traffic.output_bytes } else { 0 };
    line.field("tot-mem", session.memory_bytes() + shared);
    line.field("events", if waiting > 0 { "rw" } else { "r" });
    line.field("cmd", session.last_command);
    line.field("user", session.shown_user().name());
    line.field("redir", session.redirect_id());
    line.field("resp", if session.version == Version::Resp3 { 3 } else { 2 });
    line.text("lib-name", &session.library_name);
    line.text("lib-ver", &session.library_version);
    line.end();
}

pub(super) fn flags(session: &Session) -> String {
    let flags = [
        ('O', session.monitor),
        ('S', session.role == ClientRole::Replica),
        ('M', session.role == ClientRole::Primary),
        ('x', session.transaction.is_some()),
        ('P', session.subscriptions.is_some()),
        ('b', session.waiting || session.blocked.is_some()),
        ('d', session.watch.changed),
        ('c', session.closing == Some(Closing::AfterReply)),
        ('A', session.closing == Some(Closing::Now)),
        ('t', session.tracking.is_some()),
        ('R', session.tracking.as_ref().is_some_and(|tracking| tracking.broken)),
        ('B', session.tracking.as_ref().is_some_and(|tracking| tracking.broadcast)),
        ('U', matches!(session.peer, Address::Unix(_))),
        ('r', session.accepts_replica),
        ('e', session.no_evict),
        ('T', session.no_touch),
    ];
    let set: String = flags.into_iter().filter(|(_, set)| *set).map(|(flag, _)| flag).collect();
    if set.is_empty() { "N".to_owned() } else { set }
}

/// Writes a line of `name=value` pairs.
struct Line<'a> {
    out: &'a mut Vec<u8>,
}

impl Line<'_> {
    fn field(&mut self, name: &str, value: impl std::fmt::Display) {
        // Writing to a vector cannot fail.
        let _ = write!(self.out, "{name}={value} ");
    }

    fn text(&mut self, name: &str, value: &[u8]) {
        for part in [name.as_bytes(), b"=", value, b" "] {
            self.out.extend_from_slice(part);
        }
    }

    fn end(self) {
        self.out.pop();
        self.out.push(b'\n');
    }
}
