//! Active defragmentation (`activedefrag`): when a pass begins, and how much time it gets.
//!
//! Deleted keys leave holes in pages that other keys keep in use. A pass moves every small allocation of the keyspace once.
//! Without its thread cache, jemalloc fills the oldest page that has a hole, so the newest pages become free. That needs
//! no hint from the allocator about single allocations, and runs in the simulator too.

use std::time::Duration;

use seawall_base::process::ProcessMemory;
use seawall_base::time::Monotonic;
use seawall_base::{buggify, sometimes};
use seawall_config::DefragSettings;
use seawall_data::keyspace::DefragCursor;

use crate::Engine;

/// The wait after a pass that has not helped, unless the fragmentation changes. Its cause may be memory that cannot move.
const RETRY: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub(crate) struct Defrag {
    pass: Option<Pass>,
    /// The fragmented bytes with which the last pass began.
    last_bytes: u64,
    retry_at: Monotonic,
}

#[derive(Debug, Default)]
struct Pass {
    began_at: Monotonic,
    /// The most fragmentation since then. A pass that slowed down as it helps would take very long to end.
    fragmented_percent: u64,
    database: usize,
    cursor: DefragCursor,
}

impl Defrag {
    fn is_due(&self, settings: &DefragSettings, memory: &ProcessMemory, now: Monotonic) -> bool {
        let bytes = fragmented_bytes(memory);
        bytes >= settings.ignore_bytes
            && fragmented_percent(memory) >= settings.threshold_lower_percent.into()
            && (now >= self.retry_at || bytes.abs_diff(self.last_bytes) > self.last_bytes / 8)
    }

    /// How long the present pass has run.
    pub fn running_for(&self, now: Monotonic) -> Duration {
        self.pass.as_ref().map_or(Duration::ZERO, |pass| now.max(pass.began_at) - pass.began_at)
    }
}

#[doc(hidden)]
impl Engine {
    /// Begins a pass if one is due. If it returns true, call [`Engine::defrag_step`] until that returns false.
    pub fn begin_defrag(&mut self, now: Monotonic) -> bool {
        let (defrag, settings, memory) = (&mut self.defrag, &self.config.defrag, &self.process_memory);
        let begins = settings.enabled
            && defrag.pass.is_none()
            && (defrag.is_due(settings, memory, now) || buggify!("defrag: pass begins without need"));
        if begins {
            defrag.pass = Some(Pass { began_at: now, ..Pass::default() });
            defrag.last_bytes = fragmented_bytes(memory);
        }
        if let Some(pass) = &mut defrag.pass {
            pass.fragmented_percent = pass.fragmented_percent.max(fragmented_percent(memory));
        }
        begins
    }

    /// Moves a few allocations. False when the pass has ended.
    pub fn defrag_step(&mut self, now: Monotonic) -> bool {
        let goes_on =
            |pass: &&mut Pass| self.config.defrag.enabled && pass.database < self.keyspace.databases.len();
        let Some(pass) = self.defrag.pass.as_mut().filter(goes_on) else {
            self.end_defrag(now);
            return false;
        };
        match self.keyspace.databases[pass.database]
            .defrag_step(&mut pass.cursor, &mut self.stats.reallocations)
        {
            Some(keys) => self.stats.defragmented_keys += keys,
            None => (pass.database, pass.cursor) = (pass.database + 1, DefragCursor::default()),
        }
        true
    }

    fn end_defrag(&mut self, now: Monotonic) {
        sometimes!("defrag: pass ends");
        self.stats.defrag_time += self.defrag.running_for(now);
        self.defrag.pass = None;
        self.defrag.retry_at = if self.config.defrag.enabled { now + RETRY } else { now };
    }

    /// The share of the main thread's time for the present pass; 0 without one.
    pub fn defrag_cpu_percent(&self) -> u32 {
        self.defrag.pass.as_ref().map_or(0, |pass| cpu_percent(&self.config.defrag, pass.fragmented_percent))
    }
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
