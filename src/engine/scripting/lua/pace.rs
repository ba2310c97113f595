//! When a script has run for a time slice, and the time that it sees.
//!
//! Lua's hook and our libraries report their work in instructions. A slice ends by their count, or by the stopwatch
//! if they are slow ones. In the simulator the stopwatch stands still while code runs, so only the count decides.

use std::cell::Cell;
use std::time::Duration;

use seawall_base::time::Monotonic;

/// A script is suspended when it has been seen to run for this time.
pub(crate) const UNSUSPENDED_MAX: Duration = Duration::from_millis(10);
/// Lua calls the hook after this many instructions.
const HOOK_INSTRUCTIONS: u32 = 1000;

pub(super) struct Pace {
    pub stopwatch: Cell<fn() -> Monotonic>,
    slice_instructions: u32,
    /// The work of the present order.
    instructions: Cell<u64>,
    /// Work and time at the first report of the present slice. Short scripts read no clock.
    slice_start: Cell<Option<(u64, Monotonic)>>,
    /// When the script first asked for the time.
    clock_start: Cell<Option<Monotonic>>,
}

impl Pace {
    pub fn new(slice_instructions: u32) -> Pace {
        Pace {
            stopwatch: Cell::new(Monotonic::default),
            slice_instructions,
            instructions: Cell::default(),
            slice_start: Cell::default(),
            clock_start: Cell::default(),
        }
    }

    #[inline]
    pub fn begin(&self) {
        self.instructions.set(0);
        self.slice_start.set(None);
        self.clock_start.set(None);
    }

    pub fn hook_instructions(&self) -> u32 {
        self.slice_instructions.min(HOOK_INSTRUCTIONS)
    }

    /// Adds work. Returns the work and the time of the present slice. The hook's count continues from script to
    /// script, so the first report only begins a slice.
    pub fn report(&self, instructions: u32) -> (u64, Duration) {
        let (total, now) = (self.instructions.get() + u64::from(instructions), self.stopwatch.get()());
        self.instructions.set(total);
        let start = self.slice_start.get().unwrap_or((total, now));
        self.slice_start.set(Some(start));
        (total - start.0, Duration::from_nanos(now.0.saturating_sub(start.1.0)))
    }

    pub fn begin_slice(&self) {
        self.slice_start.set(Some((self.instructions.get(), self.stopwatch.get()())));
    }

    /// Leaves out the time for which the script was suspended, and keeps the work of the present slice.
    pub fn restart_clock(&self) {
        self.slice_start.set(self.slice_start.get().map(|(work, _)| (work, self.stopwatch.get()())));
    }

    /// The time since the first call in this run. An instruction takes at least a nanosecond, so the time also
    /// advances where the stopwatch does not.
    pub fn elapsed(&self) -> Duration {
        let now = self.stopwatch.get()();
        let start =
            self.clock_start.get().unwrap_or(Monotonic(now.0.saturating_sub(self.instructions.get())));
        self.clock_start.set(Some(start));
        Duration::from_nanos(now.0.saturating_sub(start.0).max(self.instructions.get()))
    }
}
