//! A model of one connection's cache under CLIENT TRACKING. It compares the keys themselves, whatever has changed them.

use std::collections::BTreeSet;

use seawall_base::protocol::client::Value;
use seawall_base::protocol::reply::Version;
use seawall_engine::Call;
use seawall_engine::command::{Command, Flag};

use super::watched::state;
use crate::events::{Finding, Rule, quoted};

const INVALIDATED: Rule = Rule::new(
    "invalidated",
    "A tracking client is told when a key changes that it has read, and of no other key.",
);

const ENTRIES_MAX: usize = 8;
/// Broadcasts leave after a pipeline, and the listener's have at most this number of requests.
const BROADCAST_DELAY: u64 = 4;

struct Entry {
    db: usize,
    key: Vec<u8>,
    state: Option<u64>,
    /// The number of the request that has read it.
    read_by: u64,
    /// Once it has changed: the first request whose reply must follow the invalidation.
    stale_from: Option<u64>,
}

#[derive(Default)]
pub(super) struct Tracked {
    entries: Vec<Entry>,
    /// All keys that it has read, and its prefixes.
    named: BTreeSet<Vec<u8>>,
}

/// The prefixes of a client that gets all its invalidations itself. There are none without BCAST.
fn prefixes<'a>(call: &'a Call<'_>) -> Option<&'a BTreeSet<Vec<u8>>> {
    let session = &call.engine.sessions[call.client];
    let it = session.tracking.as_deref().filter(|_| session.version == Version::Resp3)?;
    (!it.opt_in && !it.opt_out && !it.no_loop && it.redirect.is_none()).then_some(&it.prefixes)
}

impl Tracked {
    pub fn before_request(&mut self, call: &Call<'_>, request: u64) {
        let Some(prefixes) = prefixes(call) else { return self.forget() };
        for entry in self.entries.iter_mut().filter(|it| it.stale_from.is_none()) {
            let has_changed = state(call.engine, entry.db, &entry.key, i64::MIN) != entry.state;
            entry.stale_from =
                has_changed.then_some(request + if prefixes.is_empty() { 0 } else { BROADCAST_DELAY });
        }
    }

    pub fn after_command(&mut self, command: &Command, call: &Call<'_>, request: u64, has_replied: bool) {
        let Some(tracking) = &call.engine.sessions[call.client].tracking else { return };
        self.named.extend(tracking.prefixes.iter().cloned());
        let is_read = command.has(Flag::ReadOnly) && !command.has(Flag::RunsScript);
        for (key, _) in command.keys_of(call.request).filter(|_| is_read) {
            self.named.insert(key.into());
            let is_covered =
                prefixes(call).is_some_and(|all| all.is_empty() || all.iter().any(|it| key.starts_with(it)));
            if is_covered && has_replied {
                let (db, state) = (call.db_index(), state(call.engine, call.db_index(), key, i64::MIN));
                self.entries.push(Entry { db, key: key.into(), state, read_by: request, stale_from: None });
            }
        }
        self.entries.drain(..self.entries.len().saturating_sub(ENTRIES_MAX));
    }

    /// As in Redis, SWAPDB tells no client.
    pub fn forget(&mut self) {
        self.entries.clear();
    }

    /// An invalidation counts only for the replies that came before it.
    pub fn on_push(&mut self, push: &Value, replies: u64) -> Option<Finding> {
        let [kind, keys] = push.as_values()? else { return None };
        kind.as_bytes().filter(|kind| *kind == b"invalidate" && !self.named.is_empty())?;
        let keys = keys.as_values().map(|all| Vec::from_iter(all.iter().filter_map(Value::as_bytes)));
        self.entries
            .retain(|it| it.read_by > replies || keys.as_ref().is_some_and(|all| !all.contains(&&*it.key)));
        let key = keys?.into_iter().find(|key| !self.named.iter().any(|it| key.starts_with(it)))?;
        Some(
            INVALIDATED
                .broken(format!("a client is told of {}, which it has not read", quoted(key)))
                .key(key),
        )
    }

    /// The reply to the request with this number has arrived.
    pub fn missed(&self, request: u64) -> Option<Finding> {
        let Entry { key, .. } =
            self.entries.iter().find(|it| it.stale_from.is_some_and(|from| from <= request))?;
        Some(
            INVALIDATED
                .broken(format!("{} has changed, and stays in the cache of a client", quoted(key)))
                .key(key),
        )
    }
}
