//! Creating, changing and removing keys.

use rand_chacha::ChaCha8Rng;
use rand_core::Rng;
use seawall_base::protocol::reply::Reply;
use seawall_base::time::Now;
use seawall_config::Config;
use seawall_data::keyspace::{Entry, HashKey, Key, Kind, NewValue, Removed, Value};

use super::finding::{self, Found};
use crate::Call;
use crate::command::failure::Failure;
use crate::keys::notify::Class;
use crate::roles::regions::aside::delete_aside;

/// What an edit may need beside the value that it changes.
pub struct Around<'e, 'a> {
    /// The reply to the client.
    pub reply: &'e mut Reply<'a>,
    /// The parameters in force.
    pub config: &'e Config,
    /// The time at which the command runs.
    pub now: Now,
    /// The secret hash key for tables within large values.
    pub hash_key: HashKey,
    /// The engine's random number generator.
    pub random: &'e mut ChaCha8Rng,
}

impl Around<'_, '_> {
    /// A random 64-bit number.
    pub fn random(&mut self) -> u64 {
        self.random.next_u64()
    }
}

/// The outcome of changing a value in place.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Edited<R> {
    /// What the edit returned.
    pub result: R,
    /// The key did not exist before.
    pub created: bool,
    /// The key does not exist any more.
    pub removed: bool,
}

impl<'a> Call<'a> {
    /// Looks up a key for a writing command. One lookup serves to read, change, remove or insert. An expired
    /// key does not exist, and the access clock is set.
    #[inline(always)]
    pub fn entry<'k>(&'k mut self, key: &Key<'k>) -> Entry<'k> {
        self.write(key).0
    }

    /// Like [`Call::entry`], but also returns the reply, so that a handler can answer with the value that it
    /// overwrites.
    #[inline(always)]
    pub fn write<'k>(&'k mut self, key: &Key<'k>) -> (Entry<'k>, &'k mut Reply<'a>) {
        let (entry, around) = self.around(key);
        (entry, around.reply)
    }

    /// Changes a value of this type in place, with one lookup. `None` if the key does not exist; fails if it
    /// has another type.
    ///
    /// If the value is empty afterwards ([`Kind::is_gone`]), the key is removed and [`Edited::removed`] is
    /// true. The handler then has to report the event `del` after its own event.
    #[inline]
    pub fn edit<K: Kind, R>(
        &mut self,
        key: &Key<'_>,
        edit: impl FnOnce(&mut K, &mut Around<'_, 'a>) -> R,
    ) -> Result<Option<Edited<R>>, Failure> {
        let (entry, mut around) = self.around(key);
        let Entry::Occupied(mut occupied) = entry else { return Ok(None) };
        let changed = occupied.edit(|value: &mut K| (edit(value, &mut around), value.is_gone()));
        let Some((result, removed)) = changed else { return Err(Failure::WRONG_TYPE) };
        if removed {
            // An empty value is small, so it can be freed at once.
            drop(occupied.remove());
        }
        Ok(Some(Edited { result, created: false, removed }))
    }

    /// Like [`Call::edit`], but a missing key starts as `K::default()`. It is only created if the value is
    /// not empty afterwards. The event `new` is then reported here.
    #[inline]
    pub fn edit_or_create<K: Kind + Default, R>(
        &mut self,
        key: &Key<'_>,
        edit: impl FnOnce(&mut K, &mut Around<'_, 'a>) -> R,
    ) -> Result<Edited<R>, Failure> {
        let clock = self.new_clock();
        let (entry, mut around) = self.around(key);
        match entry {
            Entry::Occupied(mut occupied) => {
                let changed = occupied.edit(|value: &mut K| (edit(value, &mut around), value.is_gone()));
                let Some((result, removed)) = changed else { return Err(Failure::WRONG_TYPE) };
                if removed {
                    drop(occupied.remove());
                }
                Ok(Edited { result, created: false, removed })
            }
            Entry::Vacant(vacant) => {
                let mut value = K::default();
                let result = edit(&mut value, &mut around);
                let created = !value.is_gone();
                if created {
                    vacant.insert(NewValue::Object(value.into_object()), None, clock);
                    self.event(Class::New, "new", key);
                }
                Ok(Edited { result, created, removed: false })
            }
        }
    }

    /// [`Call::write`] with all that an edit may need beside the value.
    #[inline(always)]
    fn around<'k>(&'k mut self, key: &Key<'k>) -> (Entry<'k>, Around<'k, 'a>) {
        let (hash_key, now) = (self.engine.keyspace.hasher().hash_key(), self.clock());
        let Found { entry, config, access, random } = finding::to_write(
            self.engine,
            (self.db, key),
            (&self.now, (&self.command, &self.request)),
            self.times.now_ms,
        );
        if let (Entry::Occupied(occupied), true) = (&entry, self.touch) {
            self.times.touch(occupied.entry(), access, random);
        }
        (entry, Around { reply: &mut self.reply, config, now, hash_key, random })
    }

    /// Sets a key to a value of this type without a TTL, whatever it held before. A large old value is freed
    /// later. An empty new value only removes the key. A blessing stays. True if the key existed.
    pub fn put<K: Kind>(&mut self, key: &Key<'_>, value: K) -> bool {
        let (clock, gone) = (self.new_clock(), value.is_gone());
        let (old, is_blessed) = self.remove_to_replace(key);
        let existed = old.is_some();
        let has_type =
            |old: &Removed| matches!(old.entry().value(), Value::Object(object) if K::of(object).is_some());
        let keeps_type = old.as_ref().is_some_and(has_type);
        if let Some(old) = old {
            self.engine.discard(old);
        }
        if !gone && let Entry::Vacant(vacant) = self.entry(key) {
            vacant.insert(NewValue::Object(value.into_object()), None, clock);
            self.keep_blessing(self.db, key, is_blessed);
            if existed {
                self.overwritten(self.db, key, !keeps_type);
            } else {
                self.event(Class::New, "new", key);
            }
        }
        existed
    }

    /// [`Call::remove`] for a key that gets another value. Also returns whether it was blessed.
    #[doc(hidden)]
    pub fn remove_to_replace(&mut self, key: &Key<'_>) -> (Option<Removed>, bool) {
        let is_blessed = self.database().is_blessed(key.bytes);
        let old = self.remove(key);
        let was_there = old.is_some();
        (old, is_blessed && was_there)
    }

    /// Protects a key that has just been stored, if it takes the place of a blessed one.
    #[doc(hidden)]
    #[inline]
    pub fn keep_blessing(&mut self, db: usize, key: &Key<'_>, was_blessed: bool) {
        if was_blessed {
            self.engine.keyspace.databases[db].set_blessed(key, true);
        }
    }

    /// A random key of the selected database. It may have expired.
    pub fn random_key(&mut self) -> Option<Vec<u8>> {
        let random = &mut self.engine.random;
        let entry = self.engine.keyspace.databases[self.db].random(|| random.next_u64())?;
        Some(entry.key().to_vec())
    }

    /// Removes a key. `None` if it does not exist or has expired.
    pub fn remove(&mut self, key: &Key<'_>) -> Option<Removed> {
        let has_expired = self.engine.expire_before_write(self.db, key, self.now);
        // The client wants the key gone, also where a peer has kept it alive.
        delete_aside(self.engine, self.db, key);
        if has_expired {
            return None;
        }
        finding::fetch_if_needed(self.engine, (self.db, key), &self.now, (&self.command, &self.request));
        self.engine.keyspace.databases[self.db].remove(key)
    }

    /// The access clock for an entry that is created or overwritten now.
    #[inline]
    pub fn new_clock(&self) -> u32 {
        self.times.new_clock
    }
}
