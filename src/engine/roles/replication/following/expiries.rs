//! Keys to which clients of a writable replica gave a TTL. The primary does not know about them, so the
//! replica removes them itself.

use seawall_base::protocol::request::Request;
use seawall_base::time::Now;
use seawall_base::tuned;

use crate::Engine;
use crate::changes::batch::{Origin, in_batch};
use crate::clients::session::SessionHandle;
use crate::command::Flag;
use crate::command::table::CommandId;

/// How many keys one step checks.
const STEP: usize = 64;

impl super::Following {
    /// The number of keys to which clients of this replica gave a TTL.
    pub fn own_expiries(&self) -> usize {
        self.own_expiries.len()
    }

    /// Whether clients of this replica have given a key a TTL.
    pub(crate) fn has_own_expiries(&self) -> bool {
        !self.own_expiries.is_empty()
    }

    /// The keys for one step. Each step goes on where the last one has ended.
    fn next_own_expiries(&mut self) -> Vec<(usize, Vec<u8>)> {
        let mut rest = self.own_expiries.range(std::mem::take(&mut self.own_expiries_cursor)..).cloned();
        let some = rest.by_ref().take(tuned!(STEP, 1..=3)).collect();
        self.own_expiries_cursor = rest.next().unwrap_or_default();
        some
    }
}

impl Engine {
    /// Called after a client of a writable replica has written. Notes which of the keys have a TTL.
    #[cold]
    pub(crate) fn note_own_expiries(&mut self, client: SessionHandle, request: Request<'_>, id: CommandId) {
        let db = self.sessions[client].db;
        let row = self.table.row(id);
        if !row.has(Flag::Write) {
            return;
        }
        let keys: Vec<Vec<u8>> = row.command.keys_of(request).map(|(key, _)| key.to_vec()).collect();
        for key in keys {
            let hashed = self.keyspace.hasher().key(&key);
            let expiry = self.keyspace.databases[db].get(&hashed).and_then(|entry| entry.expiry());
            match expiry {
                Some(_) => self.following.own_expiries.insert((db, key)),
                None => self.following.own_expiries.remove(&(db, key)),
            };
        }
    }

    /// Removes expired keys to which clients of this replica gave a TTL. Returns how many.
    pub(crate) fn expire_own_step(&mut self, now: Now) -> usize {
        let some = self.following.next_own_expiries();
        let mut removed = 0;
        in_batch(self, Origin::Expiry, now, |engine| {
            for place in some {
                let (db, key) = (place.0, engine.keyspace.hasher().key(&place.1));
                let expiry = engine.keyspace.databases[db].get(&key).and_then(|entry| entry.expiry());
                match expiry {
                    Some(at_ms) if at_ms >= now.wall.millis() => continue,
                    Some(_) => {
                        engine.remove_expired(db, &key);
                        removed += 1;
                    }
                    None => {}
                }
                engine.following.own_expiries.remove(&place);
            }
        });
        removed
    }
}
