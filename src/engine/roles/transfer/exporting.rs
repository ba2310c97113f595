//! The life of an export: its start, its changes, the freeze and its end.

use seawall_base::{injected, sometimes};
use seawall_data::keyspace::Database;
use seawall_ha::cluster::SlotSet;

use super::state::{Export, Freeze, Peer, Scope, Stage};
use super::throttle::{Throttle, Written};
use crate::Engine;
use crate::activity::Activity;
use crate::durability::effects::{ExportedChanges, Subscriber as _};

#[doc(hidden)]
impl Engine {
    /// Begins an export. Its snapshot begins with [`Engine::export_snapshot`]. [`Engine::end_export`] must follow.
    pub fn begin_export(&mut self, slots: SlotSet, target: Peer) -> Result<(), &'static str> {
        if self.transfer.is_exporting() {
            return Err("Other slots are being exported");
        }
        if crate::host::state::has_types(&self.config) {
            return Err("The source has a module with a data type, so slots move only key by key");
        }
        if target != Peer::Seawall && !self.triggers.is_empty() {
            return Err("The source has triggers, which the target cannot run");
        }
        let has_feed = self.feed.is_on(&self.config.feed);
        if target != Peer::Seawall && has_feed {
            return Err("The source has a change feed, which the target cannot keep");
        }
        let (scope, throttle) = (Scope { slots, target, modules: Vec::new(), has_feed }, Throttle::default());
        let export = Export {
            scope,
            stage: Stage::Waiting,
            freeze: None,
            throttle,
            holds_writers: false,
            sent_definitions: Vec::new(),
            needs_commit: false,
            feed: Default::default(),
        };
        self.transfer.export = Some(Box::new(export));
        Ok(())
    }

    /// Names the modules of a target that is Redis, before the snapshot. `array` stands for arrays, and `8.12.0` for
    /// all that has come with that release.
    pub fn set_export_modules(&mut self, names: Vec<String>) {
        if let Some(export) = &mut self.transfer.export {
            export.scope.modules = names;
        }
    }

    /// The slots of the export.
    pub fn exported_slots(&self) -> Option<&SlotSet> {
        self.transfer.export.as_ref().map(|export| &export.scope.slots)
    }

    /// Why the target cannot get an exact copy any more.
    pub fn export_failure(&self) -> Option<&'static str> {
        match self.transfer.export.as_ref()?.stage {
            Stage::Failed(reason) => Some(reason),
            _ => self.effects.subscriber::<ExportedChanges>()?.failure,
        }
    }

    pub(super) fn check_export(&self) -> Result<(), &'static str> {
        self.exported_slots().ok_or("The export has ended")?;
        self.export_failure().map_or(Ok(()), Err)
    }

    /// Takes the next changes, as whole commands. They apply after the snapshot.
    pub fn export_changes(&mut self) -> Result<Vec<u8>, &'static str> {
        self.check_export()?;
        self.add_feed_entries();
        let chunk = self
            .effects
            .subscriber_mut::<ExportedChanges>()
            .map(|changes| changes.take())
            .unwrap_or_default();
        sometimes!("transfer: changes are sent", !chunk.is_empty());
        self.release_throttled();
        Ok(chunk)
    }

    /// Adds a command without keys to the changes, if the snapshot has begun.
    pub fn add_to_export(&mut self, words: &[&[u8]]) {
        if let Some(changes) = self.effects.subscriber_mut::<ExportedChanges>() {
            changes.push(0, words);
        }
    }

    /// The size of the changes that have not been taken.
    pub fn export_buffered_bytes(&self) -> usize {
        self.effects.subscriber::<ExportedChanges>().map_or(0, |changes| changes.buffered_bytes)
    }

    /// Notes how many of the bytes that were taken the target has not acknowledged.
    pub fn note_export_unacknowledged(&mut self, bytes: usize) {
        if let Some(export) = &mut self.transfer.export {
            export.throttle.unacknowledged_bytes = bytes;
        }
        self.effects
            .subscriber_mut::<ExportedChanges>()
            .into_iter()
            .for_each(|changes| changes.on_acknowledged(bytes));
        self.release_throttled();
    }

    /// Whether the target lacks so little that the slots can be frozen.
    pub fn is_export_near(&self) -> bool {
        self.transfer.export.as_ref().is_some_and(|export| {
            export.throttle.is_near(self.written_in_export()) && export.feed.is_near(&self.feed)
        })
    }

    pub(super) fn written_in_export(&self) -> Written {
        let Some(changes) = self.effects.subscriber::<ExportedChanges>() else { return Written::default() };
        let databases = self.keyspace.databases.iter().take_while(|_| self.transfer.has_snapshot);
        let copies_bytes = databases.map(Database::snapshot_copies_bytes).sum();
        let (buffered_bytes, work_bytes) = (changes.buffered_bytes, changes.work_bytes);
        Written {
            total_bytes: changes.total_bytes + changes.total_work_bytes,
            buffered_bytes,
            is_buffer_full: changes.is_beyond_bound(),
            work_bytes,
            copies_bytes,
        }
    }

    pub(super) fn release_throttled(&mut self) {
        let written = self.written_in_export();
        let Some(export) = &mut self.transfer.export else { return };
        if export.holds_writers && !export.throttle.holds_writers(written) {
            export.holds_writers = false;
            self.wake_held_back();
        }
    }

    /// From now on the slots do not change. False if that has to be tried again, since a script or MIGRATE is under way.
    pub fn freeze_export(&mut self, freeze: Freeze) -> bool {
        let may_freeze = self.may_run_since_tick(Activity::SlotHandover);
        sometimes!("transfer: freeze waits for a script or MIGRATE", !may_freeze);
        let Some(export) = self.transfer.export.as_mut().filter(|_| may_freeze) else { return false };
        sometimes!("transfer: slots are frozen");
        export.freeze = (!injected!("no-freeze")).then_some(freeze);
        if let Some(changes) = self.effects.subscriber_mut::<ExportedChanges>() {
            changes.is_frozen = export.freeze.is_some();
        }
        self.add_changed_definitions();
        self.add_feed_entries();
        true
    }

    /// Whether writes to a slot wait for the end of the export.
    pub fn is_slot_frozen(&self, slot: u16) -> bool {
        self.transfer.frozen().is_some_and(|slots| slots.contains(slot))
    }

    /// Ends the export, if there is one. Requests that have waited for it try again.
    pub fn end_export(&mut self) {
        if self.transfer.export.take().is_some() {
            self.stop_collecting();
        }
    }

    /// Notes that the data have changed in a way that the target cannot follow. Frozen slots stay frozen.
    pub fn fail_export(&mut self, reason: &'static str) {
        let reason = self.export_failure().unwrap_or(reason);
        if let Some(export) = &mut self.transfer.export {
            sometimes!("transfer: export fails");
            (export.stage, export.throttle) = (Stage::Failed(reason), Throttle::default());
            self.stop_collecting();
        }
    }

    /// A command that names a key of one slot has changed a key of another. The target would not get that command.
    pub fn note_write_across_slots(&mut self, named: u16, changed: u16) {
        if self.exported_slots().is_some_and(|slots| slots.contains(changed) && !slots.contains(named)) {
            self.fail_export(
                "A compaction rule writes to these slots from another. Delete it, or move both together",
            );
        }
    }

    /// The keys of these slots are about to be deleted.
    pub(crate) fn fail_export_of(&mut self, slots: &SlotSet) {
        self.imports.note_deletion(Some(slots));
        if self.exported_slots().is_some_and(|exported| exported.overlaps(slots)) {
            self.fail_export("The keys of a slot were deleted");
        }
    }

    fn stop_collecting(&mut self) {
        self.effects.unsubscribe::<ExportedChanges>();
        if self.transfer.has_snapshot {
            self.keyspace.databases.iter_mut().for_each(Database::snapshot_abort);
        }
        self.wake_held_back();
    }
}
