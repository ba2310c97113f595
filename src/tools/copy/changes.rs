//! Collects the names of the keys that change at the source.
//!
//! A thread reads them all the time, so that they do not pile up in the source's memory. They only make the copy
//! prompt. What they miss, such as XACK, the comparison finds.

use std::collections::BTreeSet;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use seawall_base::protocol::client::Value;

use super::error::{Error, Result};
use super::link::{Link, broken};
use super::plan::Patterns;
use super::side::Side;
use super::values::Key;
use crate::connection::Connection;
use crate::replies::printable;

/// The most memory for names that wait.
const PENDING_BYTES_MAX: usize = 32 << 20;
/// What a name takes beside its bytes.
const OVERHEAD_BYTES: usize = 64;
const POLL: Duration = Duration::from_millis(20);
/// One round may be under way. A server answers the next PING before it sends the names of that turn of its loop.
const ROUNDS_TO_CATCH_UP: u64 = 3;

/// The names that wait. Tracking does not tell their databases.
#[derive(Default)]
pub struct Pending {
    pub keys: BTreeSet<Key>,
    bytes: usize,
    patterns: Patterns,
    /// Names were dropped, or a database was flushed.
    pub is_incomplete: bool,
}

impl Pending {
    fn add(&mut self, key: &[u8]) {
        if !self.patterns.select(key) {
            return;
        }
        if self.bytes + key.len() > PENDING_BYTES_MAX {
            self.is_incomplete = true;
        } else if self.keys.insert(key.to_vec()) {
            self.bytes += key.len() + OVERHEAD_BYTES;
        }
    }

    /// Returns false if this is no report of a change.
    pub fn on_message(&mut self, message: &Value) -> bool {
        let Some([kind, rest @ ..]) = message.as_values() else { return false };
        match (kind.as_bytes().unwrap_or_default(), rest) {
            (b"invalidate", [Value::Array(keys)]) => {
                keys.iter().filter_map(Value::as_bytes).for_each(|it| self.add(it))
            }
            (b"invalidate", _) => self.is_incomplete = true,
            (b"pmessage", [_, Value::Bulk(channel), Value::Bulk(key)])
                if channel.starts_with(b"__keyevent@") =>
            {
                self.add(key);
            }
            (b"pmessage", [_, Value::Bulk(channel), _]) => {
                channel.splitn(2, |byte| *byte == b':').skip(1).for_each(|key| self.add(key));
            }
            _ => return false,
        }
        true
    }
}

#[derive(Default)]
struct Shared {
    pending: Pending,
    rounds: u64,
    /// How many primaries have no tracking, and have sent no notification so far.
    silent: usize,
    error: Option<Error>,
}

/// The default reports nothing.
#[derive(Default)]
pub struct Changes {
    shared: Arc<Mutex<Shared>>,
    /// The error with which a primary has refused tracking.
    pub refusal: Option<String>,
}

impl Changes {
    pub fn subscribe(source: &Side) -> Result<Changes> {
        let open = |link: &Link| Subscription::open(source, link).map_err(|e| broken(&link.title, &e));
        let all: Vec<Subscription> = source.links.iter().map(open).collect::<Result<_>>()?;
        let changes = Changes { refusal: all.iter().find_map(|it| it.refusal.clone()), ..Changes::default() };
        lock(&changes.shared).silent = all.iter().filter(|it| it.refusal.is_some()).count();
        lock(&changes.shared).pending.patterns = source.patterns.clone();
        let shared = changes.shared.clone();
        let started = std::thread::Builder::new().spawn(move || listen(all, &shared));
        started.map(|_| changes).map_err(|e| Error::Fatal(format!("Cannot start a thread: {e}")))
    }

    /// Whether all primaries are known to report changes. Without CONFIG, only a notification shows that they are on.
    pub fn are_reported(&self) -> bool {
        lock(&self.shared).silent == 0
    }

    pub fn is_half_full(&self) -> bool {
        lock(&self.shared).pending.bytes > PENDING_BYTES_MAX / 2
    }

    /// Waits for the reports of all writes that were acknowledged before this call, and removes them.
    pub fn take(&self) -> Result<Pending> {
        let goal = lock(&self.shared).rounds + ROUNDS_TO_CATCH_UP;
        while Arc::strong_count(&self.shared) > 1 && lock(&self.shared).rounds < goal {
            std::thread::sleep(POLL);
        }
        let mut shared = lock(&self.shared);
        let next = Pending { patterns: shared.pending.patterns.clone(), ..Pending::default() };
        shared.error.clone().map_or_else(|| Ok(std::mem::replace(&mut shared.pending, next)), Err)
    }
}

fn lock(shared: &Mutex<Shared>) -> MutexGuard<'_, Shared> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Ends at an error, or when the [`Changes`] are dropped.
fn listen(mut all: Vec<Subscription>, shared: &Arc<Mutex<Shared>>) {
    while Arc::strong_count(shared) > 1 {
        if let Err(error) =
            all.iter_mut().try_for_each(|it| it.read(shared).map_err(|e| broken(&it.title, &e)))
        {
            lock(shared).error = Some(error);
            return;
        }
        lock(shared).rounds += 1;
        std::thread::sleep(POLL);
    }
}

struct Subscription {
    title: String,
    connection: Connection,
    /// Why it has no tracking, until a notification arrives.
    refusal: Option<String>,
}

impl Subscription {
    fn open(source: &Side, link: &Link) -> io::Result<Subscription> {
        let mut connection = link.node.connect(&source.endpoint.search.login, source.endpoint.timeout)?;
        let mut refusal = connection.ask(&["HELLO", "3"])?.as_error().map(printable);
        if refusal.is_none() {
            refusal = connection.ask(&["CLIENT", "TRACKING", "ON", "BCAST"])?.as_error().map(printable);
        }
        if refusal.is_some() {
            // One pattern for `keyspace` and `keyevent`. A refusal has the effect of notifications that are off.
            connection.ask(&["PSUBSCRIBE", "__key*@*__:*"])?;
        }
        Ok(Subscription { title: link.title.clone(), connection, refusal })
    }

    /// Reads up to the reply to a PING. An error does as well as PONG.
    fn read(&mut self, shared: &Mutex<Shared>) -> io::Result<()> {
        let mut message = self.connection.ask(&["PING"])?;
        while lock(shared).pending.on_message(&message) {
            if self.refusal.take().is_some() {
                lock(shared).silent -= 1;
            }
            message = self.connection.receive()?;
        }
        Ok(())
    }
}
