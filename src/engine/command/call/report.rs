//! Reporting changes: to other clients, and to the AOF and the replicas.

use seawall_data::keyspace::Key;

use crate::Call;
use crate::durability::effects::Audience;
use crate::keys::notify::Class;

impl<'a> Call<'a> {
    /// Reports that the command has changed a key. The AOF, replicas, WATCH, client tracking and keyspace
    /// notifications depend on it.
    #[inline(always)]
    pub fn changed(&mut self, class: Class, event: &'static str, key: &Key<'_>) {
        self.changed_in(self.db, class, event, key);
    }

    /// Like [`Call::changed`] for a command that may have created the key. In that case the event `new` is
    /// reported first.
    #[inline(always)]
    pub fn written(&mut self, created: bool, class: Class, event: &'static str, key: &Key<'_>) {
        if created {
            self.event(Class::New, "new", key);
        }
        self.changed(class, event, key);
    }

    /// Reports that the value of a key in this database was replaced as a whole.
    #[inline(always)]
    pub fn overwritten(&mut self, db: usize, key: &Key<'_>, changes_type: bool) {
        self.event_in(db, Class::Overwritten, "overwritten", key);
        if changes_type {
            self.event_in(db, Class::TypeChanged, "type_changed", key);
        }
    }

    /// Counts a lookup by a writing command that also reads.
    #[inline]
    pub fn looked_up(&mut self, key: &Key<'_>, found: bool) {
        self.engine.stats.count_lookup(found);
        if !found {
            self.event(Class::KeyMiss, "keymiss", key);
        }
    }

    /// Like [`Call::changed`] for a change without an event, such as the cached count that PFCOUNT stores.
    #[inline(always)]
    pub fn changed_quietly(&mut self, key: &Key<'_>) {
        self.engine.changes += 1;
        self.engine.key_changed(self.db, key, Some(self.client));
    }

    /// The key just reported has changed through another, and the request names only that one.
    #[doc(hidden)]
    pub fn changed_through(&mut self, named: &Key<'_>, changed: &Key<'_>) {
        self.engine.note_write_across_slots(named.slot, changed.slot);
    }

    /// Sets how many elements the change just reported consists of. Save points and
    /// `rdb_changes_since_last_save` count each of them.
    #[inline]
    pub fn count_elements(&mut self, elements: usize) {
        self.engine.changes += elements.saturating_sub(1) as u64;
    }

    /// [`Call::changed`] in another database.
    #[inline(always)]
    pub fn changed_in(&mut self, db: usize, class: Class, event: &'static str, key: &Key<'_>) {
        self.engine.changes += 1;
        self.engine.key_changed(db, key, Some(self.client));
        self.event_in(db, class, event, key);
    }

    /// Lets clients that are blocked on a key try again, although the key has not changed for WATCH and
    /// client tracking.
    pub fn ready(&mut self, key: &Key<'_>) {
        if !self.engine.waiting.is_empty() {
            self.engine.waiting.touch(self.db, key.bytes);
        }
    }

    /// Reports a key as changed to WATCH and client tracking, although its value is the same. Redis does so
    /// for some commands.
    pub fn touched(&mut self, key: &Key<'_>) {
        self.engine.key_changed(self.db, key, Some(self.client));
    }

    /// Reports one more event of a change that [`Call::changed`] has counted.
    #[inline]
    pub fn event(&mut self, class: Class, event: &'static str, key: &Key<'_>) {
        self.event_in(self.db, class, event, key);
    }

    /// [`Call::event`] in another database.
    #[inline]
    pub fn event_in(&mut self, db: usize, class: Class, event: &'static str, key: &Key<'_>) {
        self.engine.key_event(db, class, event, key);
    }

    /// Propagates this command to the AOF and the replicas instead of the request as it came. Several calls
    /// propagate several commands.
    #[inline]
    pub fn propagate(&mut self, arguments: &[&[u8]]) {
        self.is_propagated = true;
        self.engine.effects.push(self.db, arguments);
    }

    /// [`Call::propagate`] for a command whose last argument is a number, such as a time.
    #[inline]
    pub fn propagate_with_number(&mut self, arguments: &[&[u8]], number: i64) {
        self.is_propagated = true;
        self.engine.effects.push_with_number(self.db, arguments, number);
    }

    /// [`Call::propagate`] for the AOF only, if replicas get another form of the command.
    pub fn propagate_to_log(&mut self, arguments: &[&[u8]]) {
        self.is_propagated = true;
        self.engine.effects.push_for(Audience::LOG, self.db, arguments);
    }

    /// [`Call::propagate`] for replicas only, if nothing has changed that the AOF would have to restore.
    pub fn propagate_to_replicas(&mut self, arguments: &[&[u8]]) {
        self.is_propagated = true;
        self.engine.effects.push_for(Audience::REPLICAS, self.db, arguments);
    }

    /// Propagates nothing, although something has changed: other effects contain the change already.
    pub fn propagate_nothing(&mut self) {
        self.is_propagated = true;
    }
}
