//! The snapshot of an export.
//!
//! A database has one iteration at a time. So the snapshot waits for a save, and saves wait for it. A shutdown ends it at
//! once, and so does a full resync if the snapshot is slow: until then the shard lacks a replica. In a group, a rewrite
//! ends it before the disk is too full for one.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::time::{Monotonic, Now};
use seawall_base::{injected, sometimes, tuned};
use seawall_data::dump::{VERSION_7_4, VERSION_MIN, VERSION_VALKEY_9};
use seawall_data::keyspace::{Keyspace, SLOT_COUNT, Shown, SnapshotStep};
use seawall_data::persistence::aof::SlotCommands;

use super::state::{Export, Peer, Scope, Stage, Walk};
use crate::Engine;
use crate::activity::Activity;
use crate::command::table::CommandTable;
use crate::durability::effects::ExportedChanges;
use crate::flex::blocks::stream_payload_bytes_max;

/// A slice ends after this many bytes or steps. The steps also limit the time in which the target applies it.
const SLICE_BYTES: usize = 128 << 10;
const SLICE_STEPS: usize = 32;
const STEP_BUCKETS: usize = 8;
/// The buckets that a step cleans after an export that has ended early.
const CLEANED_BUCKETS: usize = 256;
/// A snapshot that cannot begin tries again after this time.
const RETRY: Duration = Duration::from_millis(10);
const SLEEP_MAX: Duration = Duration::from_millis(100);
/// A full resync waits for a snapshot that is younger.
const GRACE_PERIOD: Duration = Duration::from_secs(5);

const NEEDS_REWRITE: &str = "The disk of the source needs a rewrite of the AOF before the snapshot can end. Enlarge it, raise \
    slot-migration-max-bytes-per-second, or move fewer slots";
const LONG_STREAM: &str = "A stream moves in one piece, and does not fit into the memory of the source. Trim it, or raise request-max-memory";

/// The result of a slice of the snapshot.
#[derive(PartialEq, Eq, Debug)]
pub enum Exported {
    /// Whole commands, or none yet.
    Bytes(Vec<u8>),
    /// Ask again after this time.
    Wait(Duration),
    /// All has been taken.
    End,
}

#[doc(hidden)]
impl Engine {
    /// Makes a slice of the snapshot.
    pub fn export_snapshot(&mut self, now: Now) -> Result<Exported, &'static str> {
        self.check_export()?;
        match self.transfer.export.as_ref().map(|export| &export.stage) {
            Some(Stage::Waiting) => Ok(self.try_snapshot(now)),
            Some(Stage::Snapshot(walk))
                if walk.due > now.mono
                    && walk.bytes_per_second == self.config.slot_migration().bytes_per_second_max =>
            {
                Ok(Exported::Wait(SLEEP_MAX.min(walk.due - now.mono)))
            }
            Some(Stage::Snapshot(_)) => self.walk(now.mono).inspect_err(|reason| self.fail_export(reason)),
            _ => Ok(Exported::End),
        }
    }

    fn try_snapshot(&mut self, now: Now) -> Exported {
        if self.may_run(Activity::Export, now.mono) {
            sometimes!("transfer: snapshot begins");
            crate::feed::moving::before_export(self, now);
            self.begin_snapshot(now.mono);
            return Exported::Bytes(self.first_definitions());
        }
        if !self.clean_export() {
            sometimes!("transfer: snapshot waits for a save or script");
            return Exported::Wait(RETRY);
        }
        Exported::Bytes(Vec::new())
    }

    fn begin_snapshot(&mut self, now: Monotonic) {
        let Some(mut export) = self.transfer.export.take() else { return };
        self.begin_iterations(&export.scope);
        self.begin_changes(&export);
        export.throttle.expected_bytes = self.size_of_slots(&export.scope.slots).bytes;
        export.throttle.near_bytes = self.config.slot_migration().handoff_lag_bytes_max as usize;
        let commands = self.commands_for(export.scope.target);
        export.stage =
            Stage::Snapshot(Box::new(Walk { commands, since: now, due: now, bytes_per_second: 0 }));
        self.transfer.export = Some(export);
    }

    fn begin_iterations(&mut self, scope: &Scope) {
        let mut slots = vec![false; SLOT_COUNT.into()];
        scope.slots.iter().for_each(|slot| slots[usize::from(slot)] = true);
        let slots: Rc<[bool]> = slots.into();
        for (number, database) in self.keyspace.databases.iter_mut().enumerate() {
            let has_begun = database.is_empty() || database.snapshot_begin_slots(number, slots.clone());
            debug_assert!(has_begun, "one snapshot at a time");
        }
        self.transfer.has_snapshot = true;
    }

    fn begin_changes(&mut self, export: &Export) {
        let (scope, table) = (export.scope.clone(), self.table.clone());
        let mut changes = ExportedChanges::new(Box::new(move |db, words| scope.filter(&table, db, words)));
        changes.is_frozen = export.freeze.is_some();
        self.effects.subscribe(changes);
    }

    /// With the bus, the target's replicas may be any servers. It passes payloads on unchanged only in the oldest form.
    fn commands_for(&self, target: Peer) -> SlotCommands {
        match target {
            Peer::Seawall if self.config.is_strong_cluster() => SlotCommands::new(VERSION_7_4, true),
            Peer::Seawall => SlotCommands::new(VERSION_MIN, false),
            Peer::Valkey => SlotCommands::new(VERSION_VALKEY_9, false),
            Peer::Redis => SlotCommands::new(VERSION_7_4, false),
        }
    }

    fn walk(&mut self, now: Monotonic) -> Result<Exported, &'static str> {
        let (written, rate) = (self.written_in_export(), self.config.slot_migration().bytes_per_second_max);
        let payload_bytes_max = stream_payload_bytes_max(self);
        let Some(Export { scope, stage, throttle, .. }) = self.transfer.export.as_deref_mut() else {
            return Ok(Exported::End);
        };
        let Stage::Snapshot(walk) = stage else { return Ok(Exported::End) };
        let is_done = walk.slice(&mut self.keyspace, (scope, &self.table), slice_bytes(rate))?;
        let bytes = walk.take(rate, now);
        if payload_bytes_max.is_some_and(|most| walk.commands.stream_payload_bytes() > most) {
            return Err(LONG_STREAM);
        }
        throttle.snapshot_bytes += bytes.len();
        if is_done {
            sometimes!("transfer: snapshot ends");
            throttle.on_snapshot_end(written);
            (*stage, self.transfer.has_snapshot) = (Stage::Changes, false);
        }
        self.release_throttled();
        Ok(Exported::Bytes(bytes))
    }

    fn walk_since(&self) -> Option<Monotonic> {
        if let Stage::Snapshot(walk) = &self.transfer.export.as_ref()?.stage {
            Some(walk.since)
        } else {
            None
        }
    }

    /// Ends a slow snapshot for which a full resync waits, or a rewrite that the disk needs now. Call it periodically.
    pub fn tick_export(&mut self, now: Monotonic) {
        let is_slow = self.walk_since().is_some_and(|since| now - since > GRACE_PERIOD);
        let waits =
            |activity| self.walk_since().is_some() && self.waiters.activities().any(|it| it == activity);
        let is_urgent = || self.group.as_ref().is_some_and(|state| state.group.space.is_rewrite_urgent());
        if is_slow && waits(Activity::ReplicaSnapshot) {
            self.fail_export("A replica needs a full resync");
        } else if waits(Activity::Rewrite) && is_urgent() && !injected!("export-holds-up-rewrite") {
            sometimes!("transfer: snapshot ends for a rewrite");
            self.fail_export(NEEDS_REWRITE);
        }
    }

    /// Whether saves have to wait for the snapshot of an export.
    pub fn has_export_snapshot(&self) -> bool {
        self.transfer.has_snapshot
    }

    /// A step of cleaning up after a snapshot that has ended early. False if there was nothing to do.
    pub(crate) fn clean_export(&mut self) -> bool {
        let has_work = self.transfer.has_snapshot && self.walk_since().is_none();
        if has_work {
            let step = self.keyspace.snapshot_step(tuned!(CLEANED_BUCKETS, 1..=4), |_, _| ());
            self.transfer.has_snapshot = step != SnapshotStep::Done;
        }
        has_work
    }
}

/// With a low rate, slices are small, so that the target hears of the source often.
fn slice_bytes(bytes_per_second: u64) -> usize {
    let most = if bytes_per_second == 0 { usize::MAX } else { (bytes_per_second / 10) as usize };
    tuned!(SLICE_BYTES, 1..=512).min(most)
}

impl Walk {
    /// True if it was the last.
    fn slice(
        &mut self,
        keyspace: &mut Keyspace,
        (scope, table): (&Scope, &CommandTable),
        bytes: usize,
    ) -> Result<bool, &'static str> {
        let (end, mut checked) = (self.commands.buffered() + bytes, Ok(()));
        self.commands.reserve(2 * bytes);
        for _ in 0..tuned!(SLICE_STEPS, 1..=4) {
            let step = keyspace.snapshot_step_with_blessings(
                tuned!(STEP_BUCKETS, 1..=2),
                |db, shown, is_blessed| {
                    checked = checked.and(scope.check_shown(table, db, shown, is_blessed));
                    if is_blessed {
                        self.commands.bless_next();
                    }
                    self.show(db, shown);
                },
            );
            if step == SnapshotStep::Done || self.commands.buffered() > end || keyspace.snapshot_waits() {
                return checked.map(|()| step == SnapshotStep::Done);
            }
        }
        checked.map(|()| false)
    }

    fn show(&mut self, db: usize, shown: Shown<'_>) {
        self.commands.database(db);
        match shown {
            Shown::Whole(entry) => self.commands.entry(entry),
            Shown::Begin(begun) => self.commands.begin(begun.key, begun.head, begun.expiry),
            Shown::Part(part) => self.commands.part(part),
        }
    }

    fn take(&mut self, bytes_per_second: u64, now: Monotonic) -> Vec<u8> {
        let bytes = self.commands.take();
        let micros = (bytes.len() as u64 * 1_000_000).checked_div(bytes_per_second).unwrap_or(0);
        // A timer that is a little late does not lower the rate.
        let start = if now - self.due > RETRY { now } else { self.due.min(now) };
        self.bytes_per_second = bytes_per_second;
        self.due = start + Duration::from_micros(micros);
        bytes
    }
}
