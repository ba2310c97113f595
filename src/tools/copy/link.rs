//! The connection to one primary, and what has happened there since it was opened.

use std::collections::BTreeSet;
use std::io;
use std::time::Instant;

use seawall_base::protocol::client::{Value, encode};

use super::endpoint::Endpoint;
use super::error::{Error, Result};
use super::status::Status;
use super::values::{Format, Stored};
use crate::connection::Connection;
use crate::deployment::history::{continues, shares};
use crate::deployment::{Node, parse_cluster_nodes};
use crate::replies::{Fields, printable};

pub struct Link {
    /// As in `The source HOST:PORT`.
    pub title: String,
    pub node: Node,
    pub connection: Connection,
    /// Its last INFO as a primary that had all earlier writes.
    pub status: Status,
    pub format: Format,
    /// Whether another client has written here.
    pub has_other_writers: bool,
    pub evicted_keys: u64,
    /// The commands that the server has turned out to lack: those for the TTLs of fields and members, and DEBUG.
    pub unknown_commands: BTreeSet<&'static str>,
    /// By how much this copy has raised [`Status::other_write_calls`] since the last INFO.
    plain_calls: u64,
    /// The most that [`Status::copy_calls`] can be by this copy's requests.
    copy_calls: u64,
    /// The server's Unix time in milliseconds, and when it was read.
    clock: (i64, Instant),
    has_expiretime: bool,
    db: u64,
    requests: Vec<u8>,
}

impl Link {
    pub fn open(endpoint: &Endpoint, node: &Node) -> Result<Link> {
        let title = format!("The {} {}", endpoint.name, node.address);
        let mut connection = node
            .connect_for_keys(&endpoint.search.login, endpoint.timeout)
            .map_err(|e| broken(&title, &e))?;
        let status = connection.send(&status_requests()).and_then(|()| receive_status(&mut connection));
        let status = status.map_err(|e| broken(&title, &e))?;
        // Any node may be asked for this key: a redirection shows that the command is allowed.
        let probe = connection.ask(&["PEXPIRETIME", "seawall"]).map_err(|e| broken(&title, &e))?;
        Ok(Link {
            title,
            node: node.clone(),
            connection,
            format: Format::of(&status),
            has_other_writers: false,
            evicted_keys: 0,
            unknown_commands: BTreeSet::new(),
            plain_calls: 0,
            copy_calls: status.copy_calls(),
            clock: clock_of(&status),
            status,
            has_expiretime: probe
                .as_error()
                .is_none_or(|it| matches!(Error::of_reply("", it), Error::Interrupted(_))),
            db: 0,
            requests: Vec::new(),
        })
    }

    /// Takes over from a connection that has broken, so that writes of others in between are noticed.
    pub fn resume(&mut self, earlier: &Link) {
        self.has_other_writers |= earlier.has_other_writers;
        if ["run_id", "master_replid"].iter().all(|id| shares(&self.status.0, &earlier.status.0, id)) {
            (self.copy_calls, self.evicted_keys) = (earlier.copy_calls, earlier.evicted_keys);
            self.plain_calls = earlier.plain_calls;
            self.count_since(&earlier.status);
        }
    }

    pub fn now_ms(&self) -> i64 {
        self.clock.0 + self.clock.1.elapsed().as_millis() as i64
    }

    /// When its last INFO has come.
    pub fn answered_at(&self) -> Instant {
        self.clock.1
    }

    pub fn refresh(&mut self) -> Result<()> {
        self.request_status().and_then(|()| self.check_status())
    }

    pub fn request_status(&mut self) -> Result<()> {
        self.requests.extend(status_requests());
        if self.node.myself().is_some() {
            self.queue(&if self.node.is_member() { ["SHARD", "INFO"] } else { ["CLUSTER", "NODES"] });
        }
        self.flush()
    }

    /// The replies to [`Link::request_status`]. Fails if keys may have come or gone in a way that a scan would miss.
    pub fn check_status(&mut self) -> Result<()> {
        let now = receive_status(&mut self.connection).map_err(|e| broken(&self.title, &e))?;
        if !now.is_primary() || !continues(&self.status.0, &now.0) {
            return Err(self.interrupted("has changed its role, or is loading data"));
        }
        self.clock = clock_of(&now);
        let before = std::mem::replace(&mut self.status, now);
        self.count_since(&before);
        if self.status.has_replaced_database_since(&before) {
            return Err(self.interrupted("has run FLUSHALL, FLUSHDB or SWAPDB"));
        }
        self.check_slots()
    }

    fn count_since(&mut self, before: &Status) {
        self.evicted_keys += self.status.count("evicted_keys").saturating_sub(before.count("evicted_keys"));
        let own_calls = std::mem::take(&mut self.plain_calls);
        self.has_other_writers |= self.status.other_write_calls() > before.other_write_calls() + own_calls
            || self.status.copy_calls() > self.copy_calls
            || self.status.has_peer_writes_since(before);
    }

    /// The epoch, or the revision of a strong shard, shows a slot that has left and come back.
    fn check_slots(&mut self) -> Result<()> {
        let Some(before) = self.node.myself().cloned() else { return Ok(()) };
        let is_unchanged = if self.node.is_member() {
            let now = Fields::of_lines(&self.receive(|| "SHARD INFO".into())?);
            ["shard_id", "shard_revision"].iter().all(|field| now.get(field) == self.node.shard.get(field))
        } else {
            let lines = parse_cluster_nodes(&self.receive(|| "CLUSTER NODES".into())?, &self.node.address);
            let own = lines.iter().find(|line| line.has("myself"));
            own.is_some_and(|now| {
                now.slots == before.slots && now.epoch == before.epoch && now.open_slots.is_empty()
            })
        };
        if is_unchanged { Ok(()) } else { Err(self.interrupted("takes part in a slot migration")) }
    }

    fn interrupted(&self, what: &str) -> Error {
        Error::Interrupted(format!("{} {what}.", self.title))
    }

    /// The reply, which may be an error.
    pub fn try_ask<A: AsRef<[u8]>>(&mut self, words: &[A]) -> Result<Value> {
        self.connection.ask(words).map_err(|e| broken(&self.title, &e))
    }

    pub fn ask<A: AsRef<[u8]>>(&mut self, words: &[A]) -> Result<Value> {
        self.queue(words);
        self.flush()?;
        self.receive(|| words.iter().take(1).map(|word| String::from_utf8_lossy(word.as_ref())).collect())
    }

    /// Returns whether the server has this database. No request is sent before the reply, since it could run in the
    /// wrong one.
    pub fn select(&mut self, db: u64) -> Result<bool> {
        if self.db != db {
            match self.try_ask(&["SELECT", &db.to_string()])?.as_error() {
                Some(text) if text.starts_with(b"ERR") && !self.status.databases().contains_key(&db) => {}
                Some(text) => {
                    return Err(Error::of_reply(&format!("{} refuses SELECT {db}", self.title), text));
                }
                None => self.db = db,
            }
        }
        Ok(self.db == db)
    }

    pub fn queue<A: AsRef<[u8]>>(&mut self, words: &[A]) {
        encode(&mut self.requests, words);
    }

    pub fn queue_write(&mut self, words: &[&[u8]]) {
        self.copy_calls += 1;
        self.queue(words);
    }

    /// For a writing command other than RESTORE and UNLINK. Its reply must be read before the next INFO.
    pub fn queue_plain_write(&mut self, words: &[Vec<u8>]) {
        self.plain_calls += 1;
        self.queue(words);
    }

    pub fn queue_read(&mut self, key: &[u8]) {
        self.queue(&[b"DUMP", key]);
        self.queue_expiry(key);
    }

    pub fn queue_expiry(&mut self, key: &[u8]) {
        self.queue(&[if self.has_expiretime { b"PEXPIRETIME".as_slice() } else { b"PTTL" }, key]);
    }

    /// A server that closes the connection may have said why, so that failure is left to [`Link::receive`].
    pub fn flush(&mut self) -> Result<()> {
        match self.connection.send(&std::mem::take(&mut self.requests)) {
            Err(e) if matches!(e.kind(), io::ErrorKind::BrokenPipe | io::ErrorKind::ConnectionReset) => {
                Ok(())
            }
            sent => sent.map_err(|e| broken(&self.title, &e)),
        }
    }

    /// The next reply. `request` describes its request for an error.
    pub fn receive(&mut self, request: impl Fn() -> String) -> Result<Value> {
        match self.receive_any(&request)? {
            Value::Error(text) => Err(self.refusal(&request(), &text)),
            reply => Ok(reply),
        }
    }

    pub fn refusal(&self, request: &str, reply: &[u8]) -> Error {
        Error::of_reply(&format!("{} refuses {request}", self.title), reply)
    }

    /// The next reply, which may be an error.
    pub fn receive_any(&mut self, request: impl FnOnce() -> String) -> Result<Value> {
        match self.connection.receive() {
            Ok(reply) => Ok(reply),
            Err(e) if e.kind() == io::ErrorKind::Other => Err(Error::Fatal(format!(
                "{}, at {}: {e}. A value may have at most 512 MB.",
                self.title,
                request()
            ))),
            Err(e) => Err(broken(&format!("{}, at {}", self.title, request()), &e)),
        }
    }

    /// The replies to [`Link::queue_read`]. If either finds no key, there was a moment without it.
    pub fn receive_stored(&mut self, key: impl Fn() -> String) -> Result<Option<Stored>> {
        let (payload, time) = (self.receive(|| format!("DUMP of {}", key()))?, self.receive_expiry(&key)?);
        let (is_estimated, base_ms) = if self.has_expiretime { (false, 0) } else { (true, self.now_ms()) };
        match (payload, time) {
            (Value::Null, _) | (_, None) => Ok(None),
            (Value::Bulk(payload), Some(time)) => Ok(Some(Stored {
                payload,
                expiry_ms: (time >= 0).then(|| time.saturating_add(base_ms)),
                is_estimated,
            })),
            _ => Err(self.unexpected("DUMP")),
        }
    }

    /// The reply to [`Link::queue_expiry`]. `None` if there is no such key.
    pub fn receive_expiry(&mut self, key: impl Fn() -> String) -> Result<Option<i64>> {
        let time = self.receive(|| format!("the request for the TTL of {}", key()))?.as_integer();
        time.map(|time| (time != -2).then_some(time)).ok_or_else(|| self.unexpected("the request for a TTL"))
    }

    pub fn unexpected(&self, request: &str) -> Error {
        Error::Fatal(format!("{} answers {request} in a form that Redis does not use.", self.title))
    }
}

pub fn broken(title: &str, error: &io::Error) -> Error {
    Error::Interrupted(format!("{title}: {}.", error.to_string().trim_end_matches('.')))
}

/// The counts of calls are read first, so that a write between the two shows in the keys or in later counts.
fn status_requests() -> Vec<u8> {
    let mut requests = Vec::new();
    encode(&mut requests, &["INFO", "commandstats"]);
    encode(&mut requests, &["INFO"]);
    requests
}

fn receive_status(connection: &mut Connection) -> io::Result<Status> {
    let (mut fields, info) = (Fields::of_lines(&connection.receive()?), connection.receive()?);
    fields.0.append(&mut Fields::of_lines(&info).0);
    info.as_error().map_or(Ok(Status(fields)), |text| Err(io::Error::other(printable(text))))
}

fn clock_of(status: &Status) -> (i64, Instant) {
    let micros = status.0.number("server_time_usec").unwrap_or_else(|| chrono::Utc::now().timestamp_micros());
    (micros / 1000, Instant::now())
}
