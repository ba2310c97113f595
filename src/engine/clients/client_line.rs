//! The line that describes a client in CLIENT LIST and ACL LOG.

use std::io::Write;
use std::time::Duration;

use seawall_base::address::Address;
use seawall_base::protocol::reply::Version;
use seawall_base::time::Now;

use super::pubsub::Space;
use super::session::{ClientRole, Closing, REPLY_BUFFER_BYTES, Session, SessionHandle};
use crate::Engine;
use crate::observability::identity::address_text;

impl Engine {
    /// Describes a client, without a line end. `request_bytes` is the size of the request that it runs, if
    /// it is the client that asks.
    pub fn client_line(&self, client: SessionHandle, request_bytes: usize, now: Now) -> Vec<u8> {
        let (session, mut line) = (&self.sessions[client], Vec::new());
        let times = [session.connected, session.active].map(|it| self.test_clock.elapsed(it.mono, now.mono));
        write_line(&mut line, session, &self.accounts[session.shown_user()].name, request_bytes, times);
        line
    }
}

/// Writes the fields of Redis 8.8, in its order.
fn write_line(
    out: &mut Vec<u8>,
    session: &Session,
    user: &[u8],
    request_bytes: usize,
    [age, idle]: [Duration; 2],
) {
    let traffic = &session.traffic;
    let waiting = traffic.output_bytes + session.outbox.len();
    let mut line = Line { out };
    line.field("id", session.client_id());
    line.field("addr", address_text(&session.peer));
    line.field("laddr", address_text(&session.local));
    line.field("fd", session.descriptor);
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
    let (referenced, unshared) = session.shared_bytes();
    line.field("omem-shared", referenced);
    line.field("omem-unshared", unshared);
    // A replica's part of the shared replication buffer does not belong to its connection, but Redis adds it
    // here.
    let shared = if session.role == ClientRole::Replica { traffic.output_bytes } else { 0 };
    line.field("tot-mem", session.memory_bytes() + shared);
    line.field("events", if waiting > 0 { "rw" } else { "r" });
    line.field("cmd", session.last_command);
    line.text("user", user);
    line.field("redir", session.redirect_id());
    line.field("resp", if session.version == Version::Resp3 { 3 } else { 2 });
    line.text("lib-name", &session.library_name);
    line.text("lib-ver", &session.library_version);
    line.field("io-thread", if session.is_lent { usize::from(session.io_thread) + 1 } else { 0 });
    write_totals(&mut line, session, request_bytes);
    session.forwarded.iter().for_each(|link| line.field("proxy", address_text(&link.link)));
    line.end();
}

/// A read is counted after its requests have run, so that of the client that asks is added here. A command counts when
/// it has ended.
fn write_totals(line: &mut Line<'_>, session: &Session, request_bytes: usize) {
    let is_asking = request_bytes > 0;
    let (reads, commands) = (session.reads + u64::from(is_asking), session.counts.commands(session.commands));
    line.field("tot-net-in", session.traffic.received_bytes + request_bytes as u64);
    line.field("tot-net-out", session.traffic.sent_bytes);
    line.field("tot-cmds", commands.saturating_sub(u64::from(is_asking || session.blocked.is_some())));
    line.field("read-events", reads);
    line.field(
        "avg-pipeline-len-sum",
        if session.role == ClientRole::Primary { commands } else { session.commands },
    );
    line.field("avg-pipeline-len-cnt", session.counts.pipelines(reads));
}

/// The letters of the field `flags`.
pub fn flags(session: &Session) -> String {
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
    }
}
