//! When a pass of active defragmentation begins, and how much time it gets.

use std::time::Duration;

use seawall_base::process::ProcessMemory;
use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use seawall_config::DefragSettings;
use seawall_data::keyspace::{Database, DefragCursor, Keyspace};
use seawall_data::types::Reallocations;

/// The wait after a pass that has not helped, unless the fragmentation changes. Its cause may be memory that cannot move.
const RETRY: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub(crate) struct Defrag {
    pub(super) compaction: Compaction,
    pass: Option<Pass>,
    /// The fragmented bytes with which the last pass began.
    last_bytes: u64,
    retry_at: Monotonic,
}

#[derive(Debug, Default)]
pub(super) struct Compaction {
    /// The database that a pass has reached, and the place in it.
    pub pass: Option<(usize, DefragCursor)>,
    /// The surplus with which the last pass began.
    pub last_bytes: usize,
    pub retry_at: Monotonic,
}

#[derive(Debug, Default)]
struct Pass {
    began_at: Monotonic,
    /// The most fragmentation since then. A pass that slowed down as it helps would take very long to end.
    fragmented_percent: u64,
    /// Cold or compressed values have needed it. It runs to its end with the highest share of time, also without `activedefrag`.
    is_needed: bool,
    database: usize,
    cursor: DefragCursor,
}

impl Defrag {
    /// Returns whether a pass has begun. `is_needed` says that the holes would displace hot values, or undo compression.
    pub fn on_tick(
        &mut self,
        settings: &DefragSettings,
        (memory, is_needed): (&ProcessMemory, bool),
        now: Monotonic,
    ) -> bool {
        let is_wanted = is_needed || settings.enabled && exceeds_thresholds(settings, memory);
        let begins = is_wanted && self.pass.is_none() && self.may_help(memory, now);
        if begins {
            self.pass = Some(Pass { began_at: now, ..Pass::default() });
            self.last_bytes = fragmented_bytes(memory);
        }
        if let Some(pass) = &mut self.pass {
            pass.fragmented_percent = pass.fragmented_percent.max(fragmented_percent(memory));
            pass.is_needed |= is_needed;
        }
        begins
    }

    fn may_help(&self, memory: &ProcessMemory, now: Monotonic) -> bool {
        let has_changed = fragmented_bytes(memory).abs_diff(self.last_bytes) > self.last_bytes / 8;
        cfg!(sanitized) || now >= self.retry_at || has_changed
    }

    pub fn is_running(&self) -> bool {
        self.pass.is_some()
    }

    /// False if the present pass has to end early.
    pub fn goes_on(&self, settings: &DefragSettings) -> bool {
        settings.enabled || self.pass.as_ref().is_some_and(|pass| pass.is_needed)
    }

    /// How long the present pass has run.
    pub fn running_for(&self, now: Monotonic) -> Duration {
        self.pass.as_ref().map_or(Duration::ZERO, |pass| now.max(pass.began_at) - pass.began_at)
    }

    /// Returns the number of keys that have moved, or `None` after the last database.
    pub fn step(
        &mut self,
        keyspace: &mut Keyspace,
        metadata: Option<&mut Keyspace>,
        counts: &mut Reallocations,
    ) -> Option<u64> {
        let pass = self.pass.as_mut()?;
        let keys = database_at(keyspace, metadata, pass.database)?.defrag_step(&mut pass.cursor, counts);
        if keys.is_none() {
            (pass.database, pass.cursor) = (pass.database + 1, DefragCursor::default());
        }
        keys.or(Some(0))
    }

    pub fn end(&mut self, settings: &DefragSettings, now: Monotonic) {
        sometimes!("defrag: pass ends");
        self.retry_at = if self.goes_on(settings) { now + RETRY } else { now };
        self.pass = None;
    }

    pub fn cpu_percent(&self, settings: &DefragSettings) -> u32 {
        let percent = |pass: &Pass| if pass.is_needed { u64::MAX } else { pass.fragmented_percent };
        self.pass.as_ref().map_or(0, |pass| cpu_percent(settings, percent(pass)))
    }
}

/// The tables with a region's metadata follow the databases.
pub(super) fn database_at<'a>(
    keyspace: &'a mut Keyspace,
    metadata: Option<&'a mut Keyspace>,
    number: usize,
) -> Option<&'a mut Database> {
    match number.checked_sub(keyspace.databases.len()) {
        None => Some(&mut keyspace.databases[number]),
        Some(table) => metadata?.databases.get_mut(table),
    }
}

fn exceeds_thresholds(settings: &DefragSettings, memory: &ProcessMemory) -> bool {
    // The sanitizer's allocator reports no fragmentation, and is to see as many moves as possible.
    cfg!(sanitized)
        || fragmented_bytes(memory) >= settings.ignore_bytes
            && fragmented_percent(memory) >= settings.threshold_lower_percent.into()
}

/// It rises evenly between the two thresholds. Where the limits contradict each other, the upper one holds.
fn cpu_percent(settings: &DefragSettings, fragmented_percent: u64) -> u32 {
    let (lower, upper) = (settings.threshold_lower_percent, settings.threshold_upper_percent);
    if fragmented_percent >= upper.into() {
        return settings.cycle_max_percent;
    }
    let range = settings.cycle_max_percent.saturating_sub(settings.cycle_min_percent);
    let below_upper = upper - fragmented_percent as u32;
    settings.cycle_max_percent - range * below_upper / upper.saturating_sub(lower).max(below_upper)
}

/// `allocator_frag_bytes` of INFO.
fn fragmented_bytes(memory: &ProcessMemory) -> u64 {
    memory.active.saturating_sub(memory.allocated)
}

fn fragmented_percent(memory: &ProcessMemory) -> u64 {
    fragmented_bytes(memory) * 100 / memory.allocated.max(1)
}
