//! Memory and CPU time of this process, and how the allocator returns memory to the operating system.
#![allow(clippy::disallowed_methods, reason = "src/runtime is where the operating system may be used")]

use super::super::{ProcessCpu, ProcessMemory};
use super::allocator::{replace_decay_ms, replace_thread_cache};
use super::memory_limit::{MAPPED, RESIDENT, process_bytes};

use std::time::Duration;

use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeVal;
use tikv_jemalloc_ctl::{epoch, stats};

pub(super) fn memory() -> ProcessMemory {
    // jemalloc has no background thread on macOS, so an idle server would keep what it has freed. A node calls this each second.
    #[cfg(portable)]
    super::allocator::return_decayed_pages();
    // jemalloc updates its figures only when the epoch advances. If another allocator is in use, they stay
    // near zero.
    let _ = epoch::advance();
    let figure = |result: Result<usize, _>| result.map_or(0, |bytes: usize| bytes as u64);
    let resident = figure(stats::resident::read().map_err(drop));
    ProcessMemory {
        allocated: figure(stats::allocated::read().map_err(drop)),
        active: figure(stats::active::read().map_err(drop)),
        resident,
        // Without /proc, the allocator's figure is the closest one.
        rss: process_bytes(RESIDENT).unwrap_or(resident),
    }
}

pub(super) fn cpu() -> ProcessCpu {
    let (user, system) = used_by(UsageWho::RUSAGE_SELF);
    let (thread_user, thread_system) = used_by_thread();
    ProcessCpu { user, system, thread_user, thread_system }
}

#[cfg(not(portable))]
fn used_by_thread() -> (Duration, Duration) {
    used_by(UsageWho::RUSAGE_THREAD)
}

/// POSIX has only the sum, which counts as time in user mode.
#[cfg(portable)]
fn used_by_thread() -> (Duration, Duration) {
    let sum = nix::time::clock_gettime(nix::time::ClockId::CLOCK_THREAD_CPUTIME_ID);
    (sum.map_or(Duration::ZERO, Duration::from), Duration::ZERO)
}

/// CPU time in user mode and in the kernel.
fn used_by(who: UsageWho) -> (Duration, Duration) {
    let duration = |t: TimeVal| Duration::new(t.tv_sec() as u64, t.tv_usec() as u32 * 1000);
    getrusage(who).map_or_else(
        |_| Default::default(),
        |usage| (duration(usage.user_time()), duration(usage.system_time())),
    )
}

/// Unused pages return to the operating system within this time. jemalloc's default is ten seconds.
const DECAY_MS: isize = 500;

/// Makes jemalloc return freed memory soon. Must be called before other threads start.
pub(super) fn give_memory_back_soon() {
    // The first arena exists already. The others use the setting when they are created.
    if let Err(e) = replace_decay_ms(None, DECAY_MS).and_then(|_| replace_decay_ms(Some(0), DECAY_MS)) {
        tracing::debug!("Can't set the decay time of jemalloc: {e}");
    }
    // jemalloc would start further threads when they are needed, and try without a pause if it cannot.
    if let Err(e) = tikv_jemalloc_ctl::max_background_threads::write(1) {
        tracing::debug!("Can't limit the background threads of jemalloc: {e}");
    }
    // Only a build for Linux has them, and with the feature `portable` it must do without.
    #[cfg(portable)]
    let _ = tikv_jemalloc_ctl::background_thread::write(false);
    if let Some((limit, mapped)) = super::memory_limit::address_limit_bytes().zip(process_bytes(MAPPED)) {
        super::allocator::reserve_addresses(limit.saturating_sub(mapped) as usize);
    }
}

/// Starts jemalloc's background threads again, which return unused memory. They do not survive a fork.
pub(super) fn restart_allocator_threads() {
    if let Err(e) = tikv_jemalloc_ctl::background_thread::write(!cfg!(portable)) {
        tracing::debug!("Can't start the background threads of jemalloc: {e}");
    }
}

/// Makes jemalloc return unused pages now: it does so when an arena's decay time is set to zero.
pub(super) fn purge() {
    let arenas = tikv_jemalloc_ctl::arenas::narenas::read().unwrap_or(0);
    for arena in 0..arenas {
        // An error means that the arena does not exist, and then there is nothing to purge.
        let _ = replace_decay_ms(Some(arena), 0).and_then(|usual| replace_decay_ms(Some(arena), usual));
    }
}

pub(super) fn without_thread_cache<T>(work: impl FnOnce() -> T) -> T {
    // After an error the work is only less useful.
    let was_enabled = replace_thread_cache(false).unwrap_or(true);
    let result = work();
    let _ = replace_thread_cache(was_enabled);
    result
}
