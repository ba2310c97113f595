//! The points at which a script is suspended or stopped: Lua's hook, and the reports of our libraries.
//!
//! A stopped script cannot go on by catching the error, since `prelude.lua` raises it again.
#![allow(unsafe_code)]

use std::ffi::c_int;
use std::time::Duration;

use mlua::ffi::{self, lua_Debug, lua_State};

use super::exchange::{Order, Pause, Task};
use super::frame::Frame;
use super::pace::UNSUSPENDED_MAX;

/// A library reports after this many steps. A step takes about as long as looking at one value or a few bytes.
const REPORT_STEPS: usize = 1024;
/// What such a report counts for.
const REPORT_INSTRUCTIONS: u32 = 64;
/// Compiling and loading cannot be suspended, so they end after this time.
const LOAD_TIMEOUT: Duration = Duration::from_secs(5);

/// As in Redis, FUNCTION KILL causes the same text.
const KILLED: &str = "ERR Script killed by user with SCRIPT KILL...";

impl Frame<'_> {
    /// Has Lua call the hook at its usual interval, in this thread and in those that it makes.
    pub fn set_hook(self) {
        let interval = self.exchange.pace.hook_instructions() as c_int;
        // SAFETY: the thread is alive.
        unsafe { ffi::lua_sethook(self.state(), Some(hook), ffi::LUA_MASKCOUNT, interval) };
    }

    /// Counts work of a library. The script may be suspended here. Raises if it has to stop.
    #[inline]
    pub fn spend(self, steps: usize) {
        if !self.try_spend(steps) {
            self.stop();
        }
    }

    /// [`Frame::spend`] where nothing may be raised. False if the script has to stop.
    #[inline]
    pub fn try_spend(self, steps: usize) -> bool {
        let unreported = self.exchange.unreported_steps.get() + steps;
        self.exchange.unreported_steps.set(unreported);
        unreported < REPORT_STEPS || self.report(REPORT_INSTRUCTIONS)
    }

    /// Counts work that may take any time.
    pub fn spend_much(self) {
        self.spend(REPORT_STEPS);
    }

    /// Counts a buffer outside Lua until it is released or the run ends. False if the script has to stop.
    #[cold]
    pub fn try_hold(self, bytes: usize) -> bool {
        self.exchange.heap.hold(bytes);
        self.exchange.heap.verify(|| self.collect());
        self.exchange.stop_text().is_none()
    }

    /// Runs one cycle of the collector.
    pub fn collect(self) {
        // SAFETY: the thread is the running one, and all values in use are on a stack.
        unsafe { ffi::lua_gc(self.state(), ffi::LUA_GCCOLLECT, 0) };
    }

    #[cold]
    fn report(self, instructions: u32) -> bool {
        self.exchange.unreported_steps.set(0);
        self.exchange.heap.verify(|| self.collect());
        self.report_time(instructions)
    }

    /// Ends the slice if it is over, without any use of Lua. False if the script has to stop.
    pub fn report_time(self, instructions: u32) -> bool {
        let exchange = self.exchange;
        let (work, time) = exchange.pace.report(instructions);
        let slice = u64::from(exchange.limits.slice_instructions);
        let is_late = time > LOAD_TIMEOUT && exchange.heap.budget_bytes.get() != usize::MAX;
        match exchange.task.get() {
            _ if exchange.stop_text().is_some() => {}
            Task::Run if work >= slice || time > UNSUSPENDED_MAX => {
                self.suspend(Pause::Slice);
                exchange.pace.begin_slice();
            }
            Task::Load if is_late || work > slice * (u64::from(exchange.limits.load_slices) + 1) => {
                exchange.stop("ERR FUNCTION LOAD timeout");
            }
            Task::Compile if is_late => exchange.stop("ERR Compiling the script takes too long"),
            _ => {}
        }
        exchange.stop_text().is_none()
    }

    /// Switches to the driver. False if that has killed the script.
    #[inline]
    pub fn suspend(self, pause: Pause) -> bool {
        // SAFETY: `live` has stored the address, and the way outlives the Lua state.
        let is_killed = unsafe { &*self.exchange.way.get() }.suspend(pause) == Order::Kill;
        if is_killed {
            self.exchange.stop(KILLED);
        }
        !is_killed
    }

    /// Raises the error of a stopped script. Its text is in the exchange, so the value needs no memory.
    #[cold]
    pub fn stop(self) -> ! {
        self.raise(|slot| slot.boolean(false))
    }
}

unsafe extern "C-unwind" fn hook(state: *mut lua_State, _: *mut lua_Debug) {
    // SAFETY: Lua calls the hook in the running thread, and gives it the room of a C function.
    let (frame, instructions) = unsafe { (Frame::of(state), ffi::lua_gethookcount(state)) };
    if instructions == 1 {
        // The allocator has asked for this call.
        frame.set_hook();
    }
    if frame.exchange.task.get() != Task::None && !frame.report(instructions as u32) {
        frame.stop();
    }
}
