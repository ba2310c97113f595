//! The memory of the process, as against the sum that the engine counts.
//!
//! Spills free parts of pages, so the process can grow while the sum stays the same. What it takes beyond the sum and an
//! allowance counts as used: more values are spilled for it, and writers wait. Defragmentation gives those pages back.

use seawall_base::process::ProcessMemory;
use seawall_data::types::table::Slabs;

use super::state::Reading;
use crate::Engine;

/// The allowance is this part of `maxmemory`, and these bytes for buffers that nothing counts.
const ALLOWANCE_DIVISOR: usize = 16;
const ALLOWANCE_BYTES: usize = 12 << 20;
/// The program's code, its stacks and the allocator's own data take this part of the usable memory, and these bytes.
const OVERHEAD_DIVISOR: u64 = 32;
const OVERHEAD_BYTES: u64 = 16 << 20;
/// The allocator is asked again when this part of `maxmemory` was spilled, but at least these bytes.
const READING_DIVISOR: u64 = 64;
const READING_BYTES_MIN: u64 = 1 << 20;
/// Up to this percentage of `maxmemory`, uncounted memory displaces no value.
const THRESHOLD_PERCENT_MAX: usize = 93;

fn allowance_bytes(engine: &Engine) -> usize {
    engine.config.maxmemory_bytes as usize / ALLOWANCE_DIVISOR + ALLOWANCE_BYTES
}

/// Whether so much was spilled since the last reading that the next one should not wait for a tick.
pub fn wants_process_memory(engine: &Engine) -> bool {
    engine.flex.as_ref().is_some_and(|flex| {
        let spilled = flex.tiering.store.counters.borrow().spilled_bytes.abs_diff(flex.reading.spilled_bytes);
        spilled > (engine.config.maxmemory_bytes / READING_DIVISOR).max(READING_BYTES_MIN)
    })
}

/// Takes a reading of the allocator's figures. The slabs that compaction can free count as its holes.
pub fn note_process_memory(engine: &mut Engine, mut memory: ProcessMemory) {
    memory.allocated = memory.allocated.saturating_sub(Slabs::default().surplus_bytes() as u64);
    engine.process_memory = memory;
    // Pages that were never touched are active, and take no memory.
    let uncounted_bytes = (memory.active.min(memory.rss) as usize).saturating_sub(engine.used_memory());
    let excess_bytes = uncounted_bytes.saturating_sub(allowance_bytes(engine));
    let highest = engine.config.maxmemory_bytes as usize / 100 * THRESHOLD_PERCENT_MAX;
    let Some(flex) = &mut engine.flex else { return };
    flex.reading = Reading {
        uncounted_bytes,
        excess_bytes,
        harmless_bytes: excess_bytes.min(highest.saturating_sub(flex.threshold_bytes)),
        spilled_bytes: flex.tiering.store.counters.borrow().spilled_bytes,
    };
}

/// Whether holes in pages take so much that they would soon displace values.
pub(crate) fn needs_defrag(engine: &Engine) -> bool {
    let ProcessMemory { allocated, active, .. } = engine.process_memory;
    let holes_bytes = active.saturating_sub(allocated) as usize;
    engine.flex.as_ref().is_some_and(|flex| {
        holes_bytes.min(flex.reading.uncounted_bytes) > allowance_bytes(engine) / 4 * 3
            && active as usize > flex.threshold_bytes
    })
}

/// The most that all allocations may take.
fn allocated_bytes_max(engine: &Engine) -> u64 {
    let usable = engine.usable_memory_bytes();
    (usable - usable / OVERHEAD_DIVISOR).saturating_sub(OVERHEAD_BYTES)
}

/// What the data leave of the usable memory for requests. `None` without cold values: only with them does the manual
/// promise that a machine little larger than `maxmemory` is enough.
pub(crate) fn free_bytes(engine: &Engine) -> Option<u64> {
    let uncounted_bytes = engine.flex.as_ref()?.reading.uncounted_bytes;
    let data_bytes = engine.used_memory().saturating_sub(engine.clients_memory()) + uncounted_bytes;
    Some(allocated_bytes_max(engine).saturating_sub(data_bytes as u64))
}

/// Lets the values of a request take half of the memory above `maxmemory`, and at most half of its budget. The other half
/// is for its reply.
pub(crate) fn update_ceiling(engine: &mut Engine, budget_bytes: u64) {
    let limit = engine.config.maxmemory_bytes;
    let ceiling = limit.saturating_add(bytes_above_limit(engine).min(budget_bytes) / 2) as usize;
    engine.flex.iter_mut().for_each(|flex| flex.ceiling_bytes = ceiling);
}

fn bytes_above_limit(engine: &Engine) -> u64 {
    allocated_bytes_max(engine)
        .saturating_sub(engine.config.maxmemory_bytes.saturating_add(allowance_bytes(engine) as u64))
}

/// By how much commands that `maxmemory` does not refuse may let the data grow that cannot be cold. `None` without cold values.
#[doc(hidden)]
pub fn hot_room_bytes(engine: &Engine) -> Option<usize> {
    let passing_bytes =
        engine.flex.as_ref()?.tiering.transient_bytes() + engine.clients_memory() + engine.unfreed_bytes();
    let spillable_bytes = if engine.can_spill() { engine.spillable_bytes() } else { 0 };
    let staying_bytes = engine.used_memory().saturating_sub(passing_bytes + spillable_bytes);
    let most = engine.config.maxmemory_bytes.saturating_add(bytes_above_limit(engine) / 2);
    Some((most as usize).saturating_sub(staying_bytes))
}
