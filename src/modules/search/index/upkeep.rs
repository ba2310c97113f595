//! Brings the keys that have changed into the index.

use seawall_base::injected;
use seawall_data::keyspace::EntryRef;
use seawall_engine::state::{ColdCopy, Data, Room, Status};
use seawall_search_query::document::{DocId, Values};
use seawall_search_query::error::Error;
use seawall_search_query::schema::{FieldId, Rule};
use seawall_search_query::work::Work;

use super::backfill::Needs;
use super::expiries::Validity;
use super::parts::Index;
use crate::source::{Stored, fingerprint};

const KEY_UNITS: usize = 60;

pub(super) fn has_prefix(rule: &Rule, key: &[u8]) -> bool {
    rule.prefixes.iter().any(|prefix| key.starts_with(prefix))
}

impl Index {
    /// The key has one of its prefixes. A write counts as a use.
    pub fn key_changed(&mut self, key: &[u8]) {
        self.dirty.insert(key);
        self.note_use();
    }

    pub fn key_evicted(&mut self, key: &[u8]) {
        self.evicted += usize::from(self.store.find(key).is_some());
        self.dirty.remove(key);
        if !injected!("unheard-eviction") {
            self.forget(key);
        }
    }

    pub fn status(&self) -> Status {
        let share = |bytes: usize| bytes / (self.store.len() + self.evicted) * self.evicted;
        let transient_bytes = self.store.transient_bytes();
        let held_bytes = || {
            (self.store.memory_bytes() + self.vector_bytes())
                .saturating_sub(self.store.retired_bytes() + transient_bytes)
        };
        let surplus_bytes = self.build.as_ref().map_or(0, |it| it.surplus_bytes.min(held_bytes()));
        let evicted_bytes = if self.evicted == 0 { 0 } else { share(held_bytes() - surplus_bytes) };
        Status {
            memory_bytes: self.memory_bytes(),
            garbage_bytes: transient_bytes + surplus_bytes + evicted_bytes,
            surplus_bytes,
            is_behind: self.is_behind(),
            has_work: self.has_work() || self.needs_mark() || self.owes_end_mark() || self.has_expired,
        }
    }

    /// Whether the vector fields have all that is in the keyspace.
    pub fn is_current(&self) -> bool {
        self.dirty.is_empty() && self.backfill.is_none() && !self.slots.has_scans()
    }

    pub fn dirty_len(&self) -> usize {
        self.dirty.len()
    }

    pub fn has_work(&self) -> bool {
        let waits_for_room = self.is_paused() && self.dirty.is_empty() && !self.slots.has_scans();
        !self.is_current() && !waits_for_room
            || self.store.has_work()
            || self.evicted > 0
            || self.may_end_build()
    }

    /// Whether a writer has to [help](Self::work_off) before it goes on.
    pub fn is_behind(&self) -> bool {
        !self.dirty.is_empty() || self.store.is_behind() || self.owed_differences > 0
    }

    /// The work that writers owe: no backfill, and no merge that can wait. True if none is left.
    pub fn work_off(&mut self, data: Data<'_>, work: &mut Work) -> bool {
        while self.step_of_writer(data, work) && !work.is_spent() {}
        self.measure_surplus(data);
        self.dirty.is_empty() && !self.store.is_behind()
    }

    /// Works until the index [is current](Self::is_current). False if the slice has ended before.
    pub fn complete(&mut self, data: Data<'_>, work: &mut Work) -> bool {
        self.follow_room(Room::Free);
        self.advance(data, work);
        self.measure_surplus(data);
        self.is_current()
    }

    /// Works until the index is current, or only a paused backfill is left.
    fn advance(&mut self, data: Data<'_>, work: &mut Work) {
        self.store.fit_merges_into(data.config().maxmemory_bytes as usize);
        while !self.is_current()
            && (self.step_of_writer(data, work)
                || (!self.is_paused() || self.slots.has_scans()) && self.scan(data, work))
            && !work.is_spent()
        {}
    }

    /// A slice of all background work.
    pub fn step(&mut self, data: Data<'_>, work: &mut Work) {
        self.end_build_if_done(data.room());
        if self.make_room(data, work) {
            self.advance(data, work);
            if (self.is_current() || self.is_paused()) && self.store.has_work() {
                self.store.step(work);
            }
        }
        self.measure_surplus(data);
        if self.evicted > 0 {
            let dead_rows =
                if self.store.has_work() { self.store.figures().rows - self.store.len() } else { 0 };
            self.evicted = self.evicted.min(dead_rows);
        }
    }

    /// Does what has to come before any command that reads the index. True if nothing of that is left.
    pub fn catch_up(&mut self, data: Data<'_>, work: &mut Work) -> bool {
        self.catch_up_for(None, data, work)
    }

    /// Does what has to come before a query takes its snapshot. True if nothing of that is left.
    pub fn prepare_query(
        &mut self,
        needs: Needs<'_>,
        data: Data<'_>,
        work: &mut Work,
    ) -> Result<bool, Error> {
        if self.catch_up_for(Some(needs), data, work) {
            self.check_documents(needs).map(|()| true)
        } else {
            Ok(false)
        }
    }

    fn catch_up_for(&mut self, query: Option<Needs<'_>>, data: Data<'_>, work: &mut Work) -> bool {
        self.slots.compare(data);
        let needs_backfill = self.awaits_backfill(query) || self.is_paused();
        let is_ready = (!needs_backfill || self.make_room(data, work)) && self.get_ready(query, data, work);
        self.measure_surplus(data);
        is_ready
    }

    fn get_ready(&mut self, query: Option<Needs<'_>>, data: Data<'_>, work: &mut Work) -> bool {
        while !self.is_ready(query, data) {
            if !self.step_of_writer(data, work) && !self.follow_clock(data, work) {
                self.scan_for_reader(data, work);
            }
            if work.is_spent() {
                return self.is_ready(query, data);
            }
        }
        true
    }

    /// Beyond the first keys, a backfill waits for spills even if a query waits for it.
    fn scan_for_reader(&mut self, data: Data<'_>, work: &mut Work) {
        if self.is_paused() && data.may_fetch() && self.is_ready(None, data) {
            return work.spend(work.left_units());
        }
        self.scan(data, work);
    }

    fn is_ready(&self, query: Option<Needs<'_>>, data: Data<'_>) -> bool {
        self.dirty.is_empty()
            && !self.slots.has_scans()
            && self.expiries.outdated(data.now_ms()).is_none()
            && !self.awaits_backfill(query)
    }

    fn awaits_backfill(&self, query: Option<Needs<'_>>) -> bool {
        self.backfill
            .as_ref()
            .is_some_and(|it| it.is_awaited() || query.is_some_and(|needs| it.is_awaited_by(needs)))
    }

    /// False if there was nothing to do.
    fn step_of_writer(&mut self, data: Data<'_>, work: &mut Work) -> bool {
        if self.store.is_behind() {
            self.store.step(work);
            return true;
        }
        data.may_fetch() && self.waits_for(self.dirty.iter(), data, work)
            || self.dirty.pop().map(|key| self.index_key(&key, data, work)).is_some()
    }

    fn follow_clock(&mut self, data: Data<'_>, work: &mut Work) -> bool {
        let Some(key) = self.expiries.outdated(data.now_ms()) else { return false };
        if !self.waits_for([&*key].into_iter().chain(self.expiries.outdated_soon(data.now_ms())), data, work)
        {
            self.index_key(&key, data, work);
        }
        true
    }

    fn scan(&mut self, data: Data<'_>, work: &mut Work) -> bool {
        if data.may_fetch() && self.scan_waits(data, work) {
            return true;
        }
        let each = |key: &[u8]| {
            if has_prefix(&self.extractor.definition.rule, key) {
                self.dirty.insert(key);
            }
        };
        let Some(backfill) = self.backfill.as_mut().filter(|_| !self.slots.has_scans()) else {
            return self.slots.step(data, work, each);
        };
        if backfill.step(data, work, each) {
            self.backfill = None;
        }
        true
    }

    /// The value of a key, if it has the index's type. It may have expired.
    pub fn stored<'a>(
        &self,
        entry: EntryRef<'a>,
        data: Data<'_>,
        copy: &'a mut ColdCopy,
    ) -> Option<Stored<'a>> {
        if (entry.is_cold() || entry.is_compressed()) && !self.has_type_of(entry) {
            return None;
        }
        Stored::of(data.value(entry, copy), self.definition().rule.key_type, data.now_ms())
    }

    fn index_key(&mut self, key: &[u8], data: Data<'_>, work: &mut Work) {
        work.spend(KEY_UNITS + key.len() / 16);
        self.version += 1;
        let copy = &mut ColdCopy::default();
        let found = data.get(key).and_then(|entry| Some((self.stored(entry, data, copy)?, entry.expiry())));
        let Some((stored, expiry_ms)) = found else { return self.forget(key) };
        let expiry_ms = expiry_ms.into_iter().chain(stored.lives_until_ms()).min();
        let is_due = expiry_ms.is_some_and(|at_ms| at_ms < data.now_ms());
        if injected!("unheard-field-expiry")
            && !is_due
            && self.expiries.outdated(data.now_ms()).as_deref() == Some(key)
        {
            return self.expiries.set(key, Validity::ALWAYS);
        }
        self.expiries.set(key, self.validity(stored, expiry_ms, data.now_ms()));
        let is_hidden = data.is_hidden(key);
        self.slots.on_indexed(key, is_hidden);
        self.index_value(key, stored, !is_due && !is_hidden, work);
    }

    fn forget(&mut self, key: &[u8]) {
        self.version += 1;
        self.store.remove(key);
        self.expiries.set(key, Validity::ALWAYS);
        self.vectors.values_mut().for_each(|it| it.remove(key));
    }

    fn validity(&self, stored: Stored<'_>, expiry_ms: Option<i64>, now_ms: i64) -> Validity {
        if let Some(at_ms) = expiry_ms.filter(|at_ms| *at_ms < now_ms) {
            return Validity { from_ms: Some(at_ms + 1), until_ms: None };
        }
        let until_ms = expiry_ms.into_iter().chain(self.extractor.field_expiry_ms(stored)).min();
        Validity { from_ms: stored.has_due_field().then_some(now_ms), until_ms }
    }

    fn index_value(&mut self, key: &[u8], stored: Stored<'_>, is_visible: bool, work: &mut Work) {
        let extractor = self.extractor.clone();
        let document = extractor.document(key, stored, work).map_err(|bad| self.failures.note(key, bad));
        let document = document.ok().flatten();
        let visible = document.as_ref().filter(|_| is_visible);
        let visible = visible.map(|it| (self.store.put(key, it, fingerprint(it, work), work), it));
        if visible.is_none() {
            self.store.remove(key);
        }
        let doc = |id: FieldId| visible.filter(|it| it.1.fields[id] != Values::Missing).map(|it| it.0);
        if extractor.field_expiry_ms(stored.with_due_fields()).is_some() {
            return self.set_all_vectors(key, stored.with_due_fields(), doc, work);
        }
        for (id, vectors) in &mut self.vectors {
            match document.as_ref().map(|it| &it.fields[*id]) {
                Some(Values::Vectors(bytes)) => vectors.set(key, bytes, doc(*id), work),
                _ => vectors.remove(key),
            }
        }
    }

    /// With fields that expire, the time decides whether a key is a document. So its vectors count even while it is none.
    fn set_all_vectors(
        &mut self,
        key: &[u8],
        stored: Stored<'_>,
        doc: impl Fn(FieldId) -> Option<DocId>,
        work: &mut Work,
    ) {
        for (id, vectors) in &mut self.vectors {
            let mut bytes = Vec::new();
            match self.extractor.vectors(*id, stored, &mut bytes, work) {
                true => vectors.set(key, &bytes, doc(*id), work),
                false => vectors.remove(key),
            }
        }
    }
}
