//! Connections as the state machine sees them: requests go out, and each reply is matched to its request.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::net::IpAddr;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::encode;
use seawall_base::time::Monotonic;

use super::address::Address;
use super::effects::Effect;

/// The number of a connection. It is never used again, so what a closed connection still reports is ignored.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Hash)]
pub struct ConnectionId(pub u64);

/// The number of a server within its sentinel. It is never used again.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Hash)]
pub struct ServerId(pub u64);

/// The other end of a connection, and what the connection is for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Owner {
    /// Commands to a server of a group.
    Server(Rc<str>, ServerId),
    /// Hello messages that arrive through a server of a group.
    Hellos(Rc<str>, ServerId),
    /// Commands to another sentinel, by its id.
    Peer(String),
}

/// A request that waits for its reply.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Question {
    /// The reply does not matter.
    Anything,
    /// AUTH
    Login,
    /// PING, and when it was sent.
    Ping(Monotonic),
    /// PUBLISH of a hello message. At a server it waits while writes are paused.
    Hello,
    /// SENTINEL MYID
    Id,
    /// INFO
    Info,
    /// SENTINEL IS-MASTER-DOWN-BY-ADDR for a primary of this group.
    IsDown(Rc<str>),
    /// A step of telling a server which primary to follow.
    Follow(Step),
    /// EXEC of the transaction that tells a primary to hand its role over.
    Handover,
    /// CLIENT PAUSE, by which a fence delays writes.
    Pause,
    /// SENTINEL GET-MASTER-ADDR-BY-NAME for this group, and when it was sent.
    Primary(Rc<str>, Monotonic),
}

/// A step of telling a server which primary to follow.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Step {
    /// MULTI, or a command that it queues. An error shows up in the reply to EXEC, too.
    Queued,
    /// EXEC
    Exec,
    /// SLAVEOF outside of a transaction, after a transaction was refused.
    Alone,
}

/// What the state machine wants done, and which connections it has.
#[derive(Debug, Default)]
pub struct Outbox {
    /// In the order in which it must be done.
    pub(super) effects: Vec<Effect>,
    owners: BTreeMap<ConnectionId, Owner>,
    last: u64,
}

impl Outbox {
    /// The owner of a connection; `None` if it was closed.
    pub(super) fn owner(&self, connection: ConnectionId) -> Option<Owner> {
        self.owners.get(&connection).cloned()
    }

    /// A number that was never used before, for a connection or a server.
    pub(super) fn number(&mut self) -> u64 {
        self.last += 1;
        self.last
    }
}

/// A connection to another server. It is opened again when it breaks.
#[derive(Debug, Default)]
pub struct Link {
    connection: Option<ConnectionId>,
    /// When it was opened. `None` while there is no connection, or it is still being opened.
    opened_at: Option<Monotonic>,
    tried_at: Option<Monotonic>,
    /// This end's IP address, which the other end may be able to reach.
    pub(super) local_ip: Option<IpAddr>,
    questions: VecDeque<Question>,
    /// Whether the last attempt was refused by the other machine. So it is up, and its server is not.
    pub(super) is_refused: bool,
    /// Why the other end does not answer, as far as that is known: an error of the network, or one about a
    /// password. Empty while all is well.
    pub(super) trouble: String,
}

impl Link {
    /// Whether requests can be sent.
    pub(super) fn is_open(&self) -> bool {
        self.opened_at.is_some()
    }

    /// Whether there is no connection, and the last attempt began at least this long ago.
    pub(super) fn has_rested(&self, pause: Duration, now: Monotonic) -> bool {
        self.connection.is_none() && self.tried_at.is_some_and(|tried| now - tried >= pause)
    }

    /// The request whose reply comes next.
    pub(super) fn next_question(&self) -> Option<&Question> {
        self.questions.front()
    }

    /// How long the connection has been open.
    pub(super) fn age(&self, now: Monotonic) -> Option<Duration> {
        self.opened_at.map(|opened| now - opened)
    }

    /// The number of requests without a reply.
    pub(super) fn pending(&self) -> usize {
        self.questions.len()
    }

    /// Opens the connection if there is none, unless the last attempt was less than `pause` ago.
    pub(super) fn keep(
        &mut self,
        out: &mut Outbox,
        address: &Address,
        owner: Owner,
        pause: Duration,
        now: Monotonic,
    ) {
        if self.connection.is_some() || self.tried_at.is_some_and(|tried| now - tried < pause) {
            return;
        }
        debug_assert!(self.questions.is_empty(), "replies would be matched to requests of an old connection");
        let connection = ConnectionId(out.number());
        self.connection = Some(connection);
        self.tried_at = Some(now);
        out.owners.insert(connection, owner);
        let Address { host, port, ip: known, .. } = address.clone();
        out.effects.push(Effect::Open { connection, host, port, known });
    }

    /// The connection is open.
    pub(super) fn opened(&mut self, local_ip: Option<IpAddr>, now: Monotonic) {
        debug_assert!(self.connection.is_some(), "only a connection that was asked for is opened");
        self.opened_at = Some(now);
        self.local_ip = local_ip;
        self.is_refused = false;
        self.trouble.clear();
    }

    /// The connection has ended by itself, or could not be opened.
    pub(super) fn ended(&mut self, out: &mut Outbox, reason: &io::Error) {
        self.forget(out);
        self.is_refused = reason.kind() == io::ErrorKind::ConnectionRefused;
        let reason = reason.to_string();
        // The number behind it says nothing more.
        self.trouble = reason.split(" (os error").next().unwrap_or_default().to_owned();
    }

    fn forget(&mut self, out: &mut Outbox) {
        if let Some(connection) = self.connection.take() {
            out.owners.remove(&connection);
        }
        self.opened_at = None;
        self.is_refused = false;
        self.questions.clear();
    }

    /// Closes the connection.
    pub(super) fn close(&mut self, out: &mut Outbox) {
        if let Some(connection) = self.connection {
            out.effects.push(Effect::Close(connection));
        }
        self.forget(out);
    }

    /// Closes the connection. The next one may be opened at once.
    pub(super) fn restart(&mut self, out: &mut Outbox) {
        self.close(out);
        self.tried_at = None;
    }

    /// Sends a request, if the connection is open.
    pub(super) fn ask<W: AsRef<[u8]>>(&mut self, out: &mut Outbox, words: &[W], question: Question) -> bool {
        let Some(connection) = self.connection.filter(|_| self.is_open()) else { return false };
        self.questions.push_back(question);
        let mut request = Vec::new();
        encode(&mut request, words);
        match out.effects.last_mut() {
            // Requests to one connection leave together.
            Some(Effect::Send(last, bytes)) if *last == connection => bytes.extend_from_slice(&request),
            _ => out.effects.push(Effect::Send(connection, request)),
        }
        true
    }

    /// The request to which the next reply belongs.
    pub(super) fn answered(&mut self) -> Option<Question> {
        self.questions.pop_front()
    }
}
