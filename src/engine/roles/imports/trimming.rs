//! Ends inherited imports, and deletes the keys of slots.

use seawall_base::time::Now;
use seawall_data::keyspace::{EntryRef, hash_slot};
use seawall_ha::cluster::{Cluster, SlotChange, SlotSet};
use tracing::warn;

use crate::Engine;
use crate::activity::Activity;
use crate::durability::effects::Audience;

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
        let Some(cluster) = &self.cluster else { return };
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
        if is_primary && self.may_run(Activity::Trimming, now.mono) {
            self.end_inherited_jobs(now);
            self.trim_inherited_slots(now);
        }
    }

    fn end_inherited_jobs(&mut self, now: Now) {
        for (name, slots) in self.imports.jobs.clone() {
            warn!("Slot import {} ends, because this node is the primary now", name.escape_ascii());
            let has_succeeded =
                self.with_cluster(now, |cluster| close_foreign(cluster, &slots)) == Some(true);
            self.imports.finish(&name, has_succeeded);
            self.propagate_finish(&name, has_succeeded);
        }
    }

    /// Without this record, other replicas would hide the slots for ever, and the next start would end the job again.
    fn propagate_finish(&mut self, name: &[u8], has_succeeded: bool) {
        let state: &[u8] = if has_succeeded { b"SUCCESS" } else { b"FAILED" };
        let record: [&[u8]; 9] = [
            b"CLUSTER",
            b"SYNCSLOTS",
            b"FINISH",
            b"STATE",
            state,
            b"NAME",
            name,
            b"MESSAGE",
            b"Failover during import",
        ];
        self.effects.begin();
        self.effects.push_for(Audience::LOG, 0, &record);
        self.effects.end();
        if self.cluster.as_ref().is_some_and(|cluster| cluster.replicates_slots()) {
            self.tell_replicas(&record);
        }
    }

    fn trim_inherited_slots(&mut self, now: Now) {
        let (Some(cluster), imports) = (&mut self.cluster, &mut self.imports) else { return };
        // The former primary may have claimed a finished import. Other nodes get time to report that.
        let has_waited = imports.primary_since.is_some_and(|since| now.mono - since > cluster.timeout());
        let due =
            if has_waited { imports.untrimmed.or(&imports.unconfirmed) } else { imports.untrimmed.clone() };
        let is_elsewhere =
            |slot: &u16| cluster.owner(*slot).is_some_and(|owner| owner.shard != cluster.myself().shard);
        let lost: SlotSet = due.iter().filter(is_elsewhere).collect();
        cluster.lost = cluster.lost.or(&lost);
        imports.forget(&lost);
    }
}

/// Closes the slots of a job that this node does not own: its start has opened them, because they have keys.
/// Returns whether it owns all.
fn close_foreign(cluster: &mut Cluster, slots: &SlotSet) -> bool {
    let foreign = slots.without(&cluster.myself().slots);
    for slot in foreign.and(&cluster.open.keys().copied().collect()).iter() {
        // STABLE is never refused.
        let _ = cluster.set_slot(slot, SlotChange::Stable, true);
    }
    foreign.is_empty()
}
