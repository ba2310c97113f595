//! ACL LOG: the latest requests and logins that were denied.

use std::collections::VecDeque;

/// A denial that equals one of this many latest entries only raises its count.
const GROUPED_ENTRIES: usize = 10;
/// That entry must not be older than this.
const GROUPED_MS: i64 = 60_000;
/// Longer names are cut. Otherwise a client without permissions could fill the memory.
const NAME_BYTES_MAX: usize = 1024;

/// Why something was denied. If selectors have different reasons, the last in this order is reported.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Reason {
    /// A database is not allowed.
    Database,
    /// The command is not allowed.
    Command,
    /// A key is not allowed.
    Key,
    /// A channel is not allowed.
    Channel,
    /// The name or password is wrong, or the user is disabled.
    Auth,
    /// A client's certificate names no user that is enabled.
    Certificate,
}

impl Reason {
    /// Its name in ACL LOG.
    pub fn name(self) -> &'static str {
        ["database", "command", "key", "channel", "auth", "tls-cert"][self as usize]
    }
}

/// What was denied.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Event {
    /// Why it was denied.
    pub reason: Reason,
    /// `toplevel`, `multi` or `lua`.
    pub context: &'static str,
    /// The command, key, channel or database.
    pub object: Vec<u8>,
    /// The client's user, or the one that it wanted to be.
    pub username: Vec<u8>,
}

impl Event {
    /// Describes a denial.
    pub fn new(reason: Reason, context: &'static str, object: &[u8], username: &[u8]) -> Event {
        let [object, username] =
            [object, username].map(|name| name[..name.len().min(NAME_BYTES_MAX)].to_vec());
        Event { reason, context, object, username }
    }
}

/// Equal denials.
#[derive(Debug)]
pub struct Entry {
    /// What was denied.
    pub event: Event,
    /// The number of entries that were made before it.
    pub id: u64,
    /// How often it was denied.
    pub count: u64,
    /// The Unix time of the first denial.
    pub created_ms: i64,
    /// The Unix time of the last denial.
    pub updated_ms: i64,
    /// The last client's line of CLIENT LIST.
    pub client: Vec<u8>,
}

/// The log.
#[derive(Debug, Default)]
pub struct Log {
    /// The entries, the latest first.
    pub entries: VecDeque<Entry>,
    next_id: u64,
}

impl Log {
    /// Notes a denial, and keeps at most `length_max` entries.
    pub fn add(&mut self, event: Event, client: Vec<u8>, now_ms: i64, length_max: usize) {
        let is_same = |entry: &Entry| entry.event == event && (now_ms - entry.updated_ms).abs() <= GROUPED_MS;
        let place = self.entries.iter().take(GROUPED_ENTRIES).position(is_same);
        let same = place.and_then(|place| self.entries.remove(place));
        let (id, count, created_ms) =
            same.map_or((self.next_id, 1, now_ms), |same| (same.id, same.count + 1, same.created_ms));
        self.next_id += u64::from(count == 1);
        self.entries.push_front(Entry { event, id, count, created_ms, updated_ms: now_ms, client });
        self.entries.truncate(length_max);
    }
}
