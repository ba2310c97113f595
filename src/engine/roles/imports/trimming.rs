//! Ends inherited imports, and deletes the keys of slots.

use seawall_base::sometimes;
use seawall_base::time::Now;
use seawall_data::keyspace::{EntryRef, hash_slot};
use seawall_ha::cluster::{Cluster, NodeId, SlotChange, SlotSet};

use crate::Engine;
use crate::activity::Activity;
use crate::roles::slot_jobs::JobState;

impl Engine {
    /// Deletes the keys of slots. That is propagated key by key, which all servers understand.
    pub fn delete_slots(&mut self, slots: &SlotSet) {
        self.fail_export_of(slots);
        for db in 0..self.keyspace.databases.len() {
            for key in self.keys_in_slots(db, slots) {
                if self.remove_departed(db, &key) {
                    self.effects.push(db, &[b"UNLINK", &key]);
                }
            }
        }
        self.imports.forget(slots);
    }

    pub(crate) fn keys_in_slots(&self, db: usize, slots: &SlotSet) -> Vec<Vec<u8>> {
        let (database, mut keys) = (&self.keyspace.databases[db], Vec::new());
        let mut add = |entry: EntryRef<'_>| {
            keys.extend(slots.contains(hash_slot(entry.key())).then(|| entry.key().to_vec()));
        };
        if database.slots_with_keys().next().is_some() {
            slots.iter().for_each(|slot| database.slot_keys(slot, usize::MAX, &mut add));
        } else {
            // A server outside a cluster may follow a node, or load its AOF. It has one table for all slots.
            let mut cursor = database.scan(0, &mut add);
            while cursor != 0 {
                cursor = database.scan(cursor, &mut add);
            }
        }
        keys
    }

    /// Notes which slots a replica's shard loses. A primary ends the jobs that it has inherited, and has the
    /// remaining keys deleted. Call it periodically, but not while data is loaded.
    pub fn tick_imports(&mut self, now: Now) {
        if self.slot_jobs.all().next().is_some() {
            self.slot_jobs.keep_at_most(self.config.slot_migration().log_len_max);
        }
        let Some(cluster) = &self.cluster else { return };
        self.slot_jobs.has_news |= self.imports.has_jobs();
        let (imports, head) = (&mut self.imports, cluster.my_head());
        let is_primary = cluster.myself().is_primary() && !self.replication.is_replica();
        imports.untrimmed = imports.untrimmed.or(&imports.slots_of_primary.without(&head.slots));
        imports.slots_of_primary = if is_primary { SlotSet::default() } else { head.slots.clone() };
        imports.primary_since = is_primary.then(|| imports.primary_since.unwrap_or(now.mono));
        let is_settled = |slot: &u16| {
            head.slots.contains(*slot)
                || cluster.open.contains_key(slot)
                || self.keyspace.slot_len(*slot) == 0
        };
        imports.forget(&imports.untrimmed.or(&imports.unconfirmed).iter().filter(is_settled).collect());
        // Only the end of a record lets its keys go.
        imports.forget(&imports.slots());
        if is_primary && self.may_run(Activity::Trimming, now.mono) {
            self.end_unlinked_imports(now);
            self.trim_inherited_slots(now);
        }
    }

    /// Ends the imports that have neither a connection nor READY, if this node is the primary.
    pub(crate) fn end_unlinked_imports(&mut self, now: Now) {
        let may_end = !self.replication.is_replica() && self.may_run(Activity::Trimming, now.mono);
        let Some(cluster) = self.cluster.as_ref().filter(|it| may_end && it.myself().is_primary()) else {
            return;
        };
        let unlinked = self
            .imports
            .copying()
            .filter(|(name, _)| NodeId::parse(name).is_none_or(|it| !cluster.is_linked(it)));
        for (name, slots) in unlinked.map(|(name, slots)| (name.clone(), slots.clone())).collect::<Vec<_>>() {
            self.end_import(&name, &slots, now);
        }
    }

    /// The keys go first, since they are hidden only until the end.
    fn end_import(&mut self, name: &[u8], slots: &SlotSet, now: Now) {
        let job = NodeId::parse(name).and_then(|name| self.slot_jobs.get(name));
        let is_own = job.is_some_and(|job| job.state != JobState::OnPrimary);
        let close = |cluster: &mut Cluster| (close_foreign(cluster, slots), elsewhere(cluster, slots));
        let Some((has_succeeded, foreign)) = self.with_cluster(now, close) else { return };
        if !self.discard_slots(if is_own { slots } else { &foreign }) {
            return;
        }
        sometimes!("migration: import succeeds", has_succeeded);
        sometimes!("migration: inherited import is trimmed", !has_succeeded && !is_own);
        let why =
            if is_own { "The source has kept the slots" } else { "A failover occurred during slot import" };
        self.imports.finish(name, has_succeeded);
        if has_succeeded {
            self.save_after_move();
        }
        self.propagate_finish(name, (!has_succeeded).then_some(why));
        NodeId::parse(name).into_iter().for_each(|name| self.finish_listed(name, has_succeeded, why, now));
    }

    /// Without an AOF, the last snapshot lacks the imported keys, although the source may have saved them long ago.
    fn save_after_move(&mut self) {
        if !self.config.appendonly && !self.config.save.0.is_empty() {
            self.persistence.schedule();
        }
    }

    /// Without this record, other replicas would hide the slots for ever, and the next start would end the job again.
    fn propagate_finish(&mut self, name: &[u8], failure: Option<&str>) {
        let state: &[u8] = if failure.is_none() { b"SUCCESS" } else { b"FAILED" };
        let message = failure.unwrap_or_default().as_bytes();
        self.propagate_record(&[b"FINISH", &b"STATE"[..], state, b"NAME", name, b"MESSAGE", message]);
    }

    fn trim_inherited_slots(&mut self, now: Now) {
        let (Some(cluster), imports) = (&mut self.cluster, &mut self.imports) else { return };
        // The shard may have claimed slots of which this node does not know. A majority gets time to report that.
        let has_waited = imports.primary_since.is_some_and(|since| now.mono - since > cluster.timeout());
        let is_certain = has_waited && !imports.unconfirmed.is_empty() && cluster.is_confirmed_primary();
        let due =
            if is_certain { imports.untrimmed.or(&imports.unconfirmed) } else { imports.untrimmed.clone() };
        let lost = elsewhere(cluster, &due);
        cluster.lost = cluster.lost.or(&lost);
        imports.forget(&lost);
    }
}

/// Those of the slots that another shard owns.
fn elsewhere(cluster: &Cluster, slots: &SlotSet) -> SlotSet {
    let is_elsewhere =
        |slot: &u16| cluster.owner(*slot).is_some_and(|owner| owner.shard != cluster.myself().shard);
    slots.iter().filter(is_elsewhere).collect()
}

/// Closes the slots of a job that this node does not own: a start may have opened them, because they have keys.
/// Returns whether it owns all.
fn close_foreign(cluster: &mut Cluster, slots: &SlotSet) -> bool {
    let foreign = slots.without(&cluster.myself().slots);
    for slot in foreign.and(&cluster.open.keys().copied().collect()).iter() {
        // STABLE is never refused.
        let _ = cluster.set_slot(slot, SlotChange::Stable, true);
    }
    foreign.is_empty()
}
