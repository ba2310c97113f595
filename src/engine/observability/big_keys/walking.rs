//! The steps of a walk, and its reply.

use std::cmp::Reverse;

use seawall_base::protocol::reply::Reply;
use seawall_base::time::Now;
use seawall_data::flex::{stored_bytes, type_name};
use seawall_data::keyspace::hash_slot;
use seawall_data::types::EntryRef;
use seawall_ha::cluster::SlotSet;

use super::{Histograms, KeySizes, Part, Search, Step, Walk};
use crate::activity::Activity;
use crate::clients::session::{Closing, SessionHandle};
use crate::{Engine, Failure};

/// A bucket has up to about seven keys.
const STEP_BUCKETS: usize = 16;

impl Engine {
    /// Does one step of a client's [search](super::BigKeys::enqueue). The last one appends the reply to `out`.
    pub fn find_big_keys(&mut self, client: SessionHandle, out: &mut Vec<u8>, now: Now) -> Step {
        if self.sessions[client].closing == Some(Closing::Now) {
            return self.end_search(client);
        }
        let is_turn = |(first, _): &&(_, _)| *first == client && self.may_run(Activity::KeyWalk, now.mono);
        let Some(&(_, search)) = self.big_keys.queue.front().filter(is_turn) else { return Step::Waiting };
        let mut walk = self.big_keys.walk.take().unwrap_or_else(|| self.begin_walk());
        let mut reply = Reply::new(out, search.version);
        if walk.is_outdated || self.hides_data() {
            reply.error(Failure::LOADING.text());
        } else if let Some(db) = walk.left.first().copied() {
            if self.walk_buckets(walk.parts.entry(db).or_default(), db, (client, search), now) {
                walk.left.remove(&db);
            }
            self.big_keys.walk = Some(walk);
            return Step::More;
        } else {
            write_keys(&mut reply, &self.largest_keys(&walk, (client, search), now));
            let databases = walk.parts.into_iter().map(|(db, part)| (db, part.histograms)).collect();
            self.big_keys.last = Some(KeySizes { ended: now.mono, databases });
        }
        self.end_search(client)
    }

    /// The histograms of all databases, in one step.
    pub(crate) fn count_key_sizes(&self, now: Now) -> KeySizes {
        let with_keys = self.keyspace.databases.iter().enumerate().filter(|(_, db)| !db.is_empty());
        KeySizes {
            ended: now.mono,
            databases: with_keys.map(|(db, _)| (db, self.histograms_of(db, now))).collect(),
        }
    }

    fn histograms_of(&self, db: usize, now: Now) -> Histograms {
        let (mut histograms, mut cursor, hidden) = (Histograms::default(), 0, self.hidden_slots());
        loop {
            cursor = self.keyspace.databases[db].scan(cursor, |entry| {
                if !is_hidden(entry, hidden.as_ref(), now) {
                    histograms.add(entry);
                }
            });
            if cursor == 0 {
                return histograms;
            }
        }
    }

    fn begin_walk(&self) -> Walk {
        let with_keys = self.keyspace.databases.iter().enumerate().filter(|(_, it)| !it.is_empty());
        let is_outdated = self.persistence.loading().is_some();
        Walk { left: with_keys.map(|(db, _)| db).collect(), parts: Default::default(), is_outdated }
    }

    fn end_search(&mut self, client: SessionHandle) -> Step {
        if self.big_keys.queue.front().is_some_and(|(first, _)| *first == client) {
            self.big_keys.walk = None;
        }
        self.big_keys.queue.retain(|(waiting, _)| *waiting != client);
        Step::Done
    }

    /// Continues in one database. True at its end.
    fn walk_buckets(&self, part: &mut Part, db: usize, asker: (SessionHandle, Search), now: Now) -> bool {
        let (client, Search { count, command, .. }) = asker;
        let (Part { cursor, histograms, largest }, hidden) = (part, self.hidden_slots());
        let mut visit = |entry: EntryRef<'_>| {
            let (key, bytes) = (entry.key(), stored_bytes(entry));
            if is_hidden(entry, hidden.as_ref(), now) {
                return;
            }
            histograms.add(entry);
            if largest.wants(bytes, count) && self.may_see_key(client, command, db..db + 1, Some(key)) {
                largest.add(key, bytes, count);
            }
        };
        (0..STEP_BUCKETS).any(|_| {
            *cursor = self.keyspace.databases[db].scan(*cursor, &mut visit);
            *cursor == 0
        })
    }

    /// The largest keys of all databases as they are now. Since a key was seen, it may have changed or gone, and
    /// so may the permission for it. A table that has shrunk may have shown it twice.
    fn largest_keys(
        &self,
        walk: &Walk,
        asker: (SessionHandle, Search),
        now: Now,
    ) -> Vec<(usize, EntryRef<'_>)> {
        let (client, Search { count, command, .. }) = asker;
        let parts = walk.parts.iter();
        let mut seen: Vec<_> = parts.flat_map(|(db, part)| part.largest.iter().map(|it| (*db, it))).collect();
        seen.sort_unstable_by_key(|(db, (bytes, key))| (Reverse(*bytes), *db, *key));
        let present = seen.into_iter().filter_map(|(db, (_, key))| {
            let entry = self.keyspace.databases[db].get(&self.keyspace.hasher().key(key))?;
            let is_shown = !is_due(entry, now) && self.may_see_key(client, command, db..db + 1, Some(key));
            is_shown.then_some((db, entry))
        });
        let mut found: Vec<_> = present.take(count).collect();
        found.sort_unstable_by_key(|(db, entry)| (Reverse(stored_bytes(*entry)), *db, entry.key()));
        found.dedup_by_key(|(db, entry)| (*db, entry.key()));
        found
    }
}

fn is_hidden(entry: EntryRef<'_>, hidden: Option<&SlotSet>, now: Now) -> bool {
    is_due(entry, now) || hidden.is_some_and(|slots| slots.contains(hash_slot(entry.key())))
}

fn is_due(entry: EntryRef<'_>, now: Now) -> bool {
    entry.expiry().is_some_and(|expiry_ms| expiry_ms < now.wall.millis())
}

fn write_keys(reply: &mut Reply<'_>, keys: &[(usize, EntryRef<'_>)]) {
    reply.array(keys.len());
    for (db, entry) in keys {
        reply.map(5);
        reply.text_field("key", entry.key());
        reply.integer_field("db", *db as i64);
        reply.text_field("type", type_name(*entry));
        reply.integer_field("memory-bytes", stored_bytes(*entry) as i64);
        reply.integer_field("length", entry.value_len() as i64);
    }
}
