//! Client-side caching (CLIENT TRACKING): tells clients that keys have changed which they may have cached.
//!
//! A client chooses one of two modes:
//!
//! - By default the node remembers which keys the client reads, and tells it once when such a key changes.
//!   With OPTIN it remembers only the keys of commands after CLIENT CACHING YES, with OPTOUT all but those
//!   after CLIENT CACHING NO.
//! - With BCAST nothing is remembered. The client is told of every change of a key that begins with one of
//!   its prefixes.
//!
//! An invalidation follows the reply of the command that the client is running. Broadcasts are collected
//! until the node looks at the woken clients, so many changes leave in one message. Key names do not depend
//! on the database.
//!
//! Guarantees:
//!
//! - While no client tracks, this costs one comparison for each command and each change.
//! - A tracking client is told of every change of a key that was remembered for it, whatever changed the key.
//!   As in Redis, SWAPDB is the exception.

mod invalidation;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::BuildHasher;

use indexmap::IndexMap;
use rand_core::Rng;
use siphasher::sip::SipHasher13;

use super::session::SessionHandle;

/// The memory of a remembered key beside its name and readers: its entry, its place in the hash table, and
/// two allocations.
const KEY_BYTES: usize = size_of::<(Box<[u8]>, Vec<Lasting>)>() + 2 * size_of::<usize>() + 16;
/// The memory of a BCAST prefix beside its name, including its first client.
const PREFIX_BYTES: usize = size_of::<(Vec<u8>, Prefix)>() + size_of::<Lasting>() * 11;

/// A reference to a session that may have ended. Its handle may belong to another session by now.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Lasting {
    /// The session's id, which is never used again.
    pub id: u64,
    /// The session's handle while it exists.
    pub handle: SessionHandle,
}

/// The options with which a client tracks.
#[derive(Clone, Debug, Default)]
pub struct ClientTracking {
    /// The client is told of all changes under its prefixes (BCAST).
    pub broadcast: bool,
    /// Only keys read after CLIENT CACHING YES are remembered (OPTIN).
    pub opt_in: bool,
    /// Keys read after CLIENT CACHING NO are not remembered (OPTOUT).
    pub opt_out: bool,
    /// The client is not told of its own changes (NOLOOP).
    pub no_loop: bool,
    /// CLIENT CACHING applies to the next command.
    pub caching: bool,
    /// The client that gets the invalidations instead (REDIRECT).
    pub redirect: Option<Lasting>,
    /// That client had disconnected when it was to get an invalidation.
    pub broken: bool,
    /// The prefixes for BCAST.
    pub prefixes: BTreeSet<Vec<u8>>,
}

/// The hasher for key names. It has a secret key, since clients choose the names.
#[derive(Clone, Copy, Debug, Default)]
struct TableHash(u64, u64);

impl BuildHasher for TableHash {
    type Hasher = SipHasher13;
    fn build_hasher(&self) -> SipHasher13 {
        SipHasher13::new_with_keys(self.0, self.1)
    }
}

/// The clients that listen to a prefix, and the keys under it that have changed since they were last told.
#[derive(Debug, Default)]
struct Prefix {
    clients: BTreeSet<Lasting>,
    /// The changed keys, each with the client that changed it.
    changed: BTreeMap<Vec<u8>, Option<SessionHandle>>,
}

/// What is remembered for all tracking clients.
#[derive(Debug, Default)]
pub struct Tracking {
    /// The number of clients that track.
    clients: usize,
    /// For each key, the clients that have read it, sorted by id. Some may have disconnected or stopped
    /// tracking since.
    readers: IndexMap<Box<[u8]>, Vec<Lasting>, TableHash>,
    /// The total number of clients in `readers`.
    items: usize,
    /// The total length of all remembered keys and prefixes.
    name_bytes: usize,
    prefixes: BTreeMap<Vec<u8>, Prefix>,
    /// Whether keys under any prefix have changed.
    changed: bool,
}

impl Tracking {
    pub(crate) fn new(random: &mut impl Rng) -> Self {
        let hash = TableHash(random.next_u64(), random.next_u64());
        Tracking { readers: IndexMap::with_hasher(hash), ..Tracking::default() }
    }

    /// Whether any client tracks.
    #[inline]
    pub fn is_on(&self) -> bool {
        self.clients > 0
    }

    /// The number of clients that track.
    pub fn clients(&self) -> usize {
        self.clients
    }

    /// The number of keys that are remembered.
    pub fn keys(&self) -> usize {
        self.readers.len()
    }

    /// The number of pairs of key and client that are remembered.
    pub fn items(&self) -> usize {
        self.items
    }

    /// The number of prefixes with clients.
    pub fn prefixes(&self) -> usize {
        self.prefixes.len()
    }

    /// The approximate memory in bytes.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.readers.len() * KEY_BYTES
            + self.items * size_of::<Lasting>()
            + self.prefixes.len() * PREFIX_BYTES
            + self.name_bytes
    }

    fn remember(&mut self, key: &[u8], reader: Lasting) {
        let readers = match self.readers.get_mut(key) {
            Some(readers) => readers,
            None => {
                self.name_bytes += key.len();
                self.readers.entry(key.into()).or_default()
            }
        };
        if let Err(place) = readers.binary_search(&reader) {
            readers.insert(place, reader);
            self.items += 1;
        }
    }

    fn forget(&mut self, key: &[u8]) -> Vec<Lasting> {
        let Some(readers) = self.readers.swap_remove(key) else { return Vec::new() };
        self.items -= readers.len();
        self.name_bytes -= key.len();
        readers
    }

    fn forget_all(&mut self) {
        self.readers = IndexMap::with_hasher(*self.readers.hasher());
        self.items = 0;
        self.name_bytes = self.prefixes.keys().map(Vec::len).sum();
    }

    fn note_change(&mut self, key: &[u8], by: Option<SessionHandle>) {
        for (prefix, state) in &mut self.prefixes {
            if key.starts_with(prefix) {
                state.changed.insert(key.to_vec(), by);
                self.changed = true;
            }
        }
    }
}
