//! A transaction runs only if the keys that its client watches are as they were. This compares the keys themselves.

use std::collections::BTreeMap;

use seawall_data::keyspace::digest::entry_checksum;
use seawall_data::keyspace::{ObjectRef, Value};
use seawall_data::types::stream::StreamId;
use seawall_engine::{Call, Engine};

use crate::bare_engine::stored;
use crate::events::{Finding, Rule, quoted};

const WATCHED: Rule = Rule::new("watched", "EXEC fails if a watched key has changed or expired.").of("P12");

/// The keys that one connection watches, by database and name.
#[derive(Default)]
pub(super) struct Watched {
    keys: BTreeMap<(usize, Vec<u8>), Option<u64>>,
    /// A transaction may have been open since the last request.
    has_begun: bool,
}

impl Watched {
    /// Call it before each request. Returns what is wrong if this is an EXEC that succeeds.
    pub fn before(&mut self, name: &str, call: &Call<'_>) -> Option<Finding> {
        let (session, now_ms) = (&call.engine.sessions[call.client], call.now.wall.millis());
        let is_in_transaction = session.transaction.is_some();
        // A gate may have refused EXEC, which ends the watch too.
        if std::mem::replace(&mut self.has_begun, name == "multi" || is_in_transaction) && !is_in_transaction
        {
            self.keys.clear();
        }
        match name {
            "watch" if !is_in_transaction => call.request.iter().skip(1).for_each(|key| {
                self.keys
                    .entry((call.db_index(), key.to_vec()))
                    .or_insert_with(|| state(call.engine, call.db_index(), key, now_ms));
            }),
            "unwatch" | "discard" | "reset" => self.keys.clear(),
            "exec" => {
                let mut all = std::mem::take(&mut self.keys).into_iter();
                let ((_, key), _) =
                    all.find(|((db, key), before)| state(call.engine, *db, key, now_ms) != *before)?;
                return Some(
                    WATCHED.broken(format!("EXEC runs although {} has changed", quoted(&key))).key(&key),
                );
            }
            _ => {}
        }
        None
    }
}

/// As in Redis, the groups of a stream and the rules of a time series change without a word to watchers.
pub(super) fn state(engine: &Engine, db: usize, key: &[u8], now_ms: i64) -> Option<u64> {
    let stored = stored(engine, db, key)?;
    let entry = Some(stored.entry()).filter(|it| it.expiry().is_none_or(|at| at >= now_ms))?;
    Some(crate::probe::unobserved(|| match entry.value() {
        Value::Object(ObjectRef::Stream(stream)) => {
            stream.log().visit(StreamId::MIN..=StreamId::MAX, usize::MAX, |_| ()) as u64
        }
        value => entry_checksum(entry, matches!(value, Value::Object(ObjectRef::Module(_)))),
    }))
}
