//! Active defragmentation: with `activedefrag`, and when cold or compressed values need it.
//!
//! Deleted keys leave holes in pages that other keys keep in use. A pass moves every small allocation of the keyspace once.
//! Without its thread cache, jemalloc fills the oldest page that has a hole, so the newest pages become free. That needs
//! no hint from the allocator about single allocations, and runs in the simulator too. Entries in slabs move as in
//! [`compaction`].

pub mod compaction;
pub(crate) mod state;

use seawall_base::time::Monotonic;
use seawall_data::types::Reallocations;

use crate::Engine;
use crate::flex::process::needs_defrag;

impl Engine {
    /// Begins a pass if one is due. If it returns true, call [`Engine::defrag_step`] until that returns false.
    #[doc(hidden)]
    pub fn begin_defrag(&mut self, now: Monotonic) -> bool {
        let is_needed = needs_defrag(self)
            || self.background.compression.has_left_holes(&self.process_memory)
                && !compaction::must_wait(self);
        let has_begun = self.defrag.on_tick(&self.config.defrag, (&self.process_memory, is_needed), now);
        if has_begun {
            self.background.compression.on_defrag();
        }
        has_begun
    }

    /// Moves a few allocations. False when the pass has ended.
    #[doc(hidden)]
    pub fn defrag_step(&mut self, now: Monotonic) -> bool {
        let mut counts = Reallocations::default();
        let metadata = self.regions.as_mut().and_then(|it| it.store.as_mut()).map(|it| it.tables_mut());
        if self.defrag.goes_on(&self.config.defrag)
            && let Some(keys) = self.defrag.step(&mut self.keyspace, metadata, &mut counts)
        {
            self.stats.private.active_defrag_key_hits += keys;
            self.stats.private.active_defrag_hits += counts.moved;
            self.stats.private.active_defrag_misses += counts.skipped;
            return true;
        }
        self.stats.private.defrag_time += self.defrag.running_for(now);
        self.defrag.end(&self.config.defrag, now);
        false
    }

    /// The share of the main thread's time for the present pass; 0 without one.
    #[doc(hidden)]
    pub fn defrag_cpu_percent(&self) -> u32 {
        self.defrag.cpu_percent(&self.config.defrag)
    }
}
