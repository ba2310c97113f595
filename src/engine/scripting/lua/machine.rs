//! The machine as its driver sees it.
//!
//! ```text
//! idle --order--> running --calls a command--> calling --reply | kill--> running
//!                 running --end of a time slice--> sliced --go on | kill--> running
//!                 running --> idle (an outcome)
//! ```
//!
//! The machine is created for the first script and stays. Its stack has 8 MB of virtual memory, of which only
//! the used pages cost memory. If it is dropped while a script runs, the script is killed first, because
//! Lua's stack frames cannot be unwound.
//!
//! A slice has 100,000 instructions, or fewer if they are slow. In the simulator, where clocks stand still while
//! code runs, it has 1000 instructions and takes 10 ms.

use std::collections::TryReserveError;
use std::rc::Rc;

use corosensei::stack::DefaultStack;
use corosensei::{Coroutine, CoroutineResult};
use seawall_base::protocol::reply::Version;
use seawall_base::protocol::request::OwnedRequest;
use seawall_base::time::Monotonic;

use super::exchange::{Errors, Exchange, KEPT_BYTES_MAX, LibraryTrigger, OldForm, Order, Pause};
use super::{CodeId, Limits, Outcome, Run, vm};

/// Why the machine has stopped.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// The script calls a command. Run it with [`Machine::with_call`], then resume with [`Machine::go_on`].
    Call,
    /// The script asks whether its user may run a command. Call [`Machine::answer`], then [`Machine::go_on`].
    Ask,
    /// The script has run for a time slice. Resume or kill it.
    Slice,
    /// The machine has finished and is idle.
    Done(Outcome),
}

/// A Lua state on a separate stack.
pub struct Machine {
    coroutine: Coroutine<Order, Pause, ()>,
    exchange: Rc<Exchange>,
    pause: Pause,
}

impl std::fmt::Debug for Machine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Machine").field("pause", &self.pause).finish_non_exhaustive()
    }
}

impl Machine {
    /// Makes a machine without scripts. Fails if there is no memory for its stack.
    pub fn new(limits: Limits) -> std::io::Result<Machine> {
        let exchange = Rc::new(Exchange::new(limits));
        let inside = exchange.clone();
        let coroutine =
            Coroutine::with_stack(DefaultStack::new(limits.stack_bytes)?, move |yielder, _: Order| {
                vm::live(yielder, &inside);
            });
        let mut machine = Machine { coroutine, exchange, pause: Pause::Idle };
        machine.resume(Order::Go);
        Ok(machine)
    }

    fn resume(&mut self, order: Order) {
        self.pause = match self.coroutine.resume(order) {
            CoroutineResult::Yield(pause) => pause,
            CoroutineResult::Return(()) => Pause::Idle,
        };
    }

    /// Sets the memory that each of the following orders may take. `usize::MAX` also lifts the limit on the time of
    /// compiling and loading.
    #[doc(hidden)]
    #[inline]
    pub fn set_budget(&mut self, bytes: usize) {
        self.exchange.heap.budget_bytes.set(bytes);
        self.exchange.heap.extension_bytes.set(0);
    }

    /// Lets the run keep this much beyond its budget, until the budget is set again.
    pub(crate) fn extend_budget(&mut self, bytes: usize) {
        self.exchange.heap.extension_bytes.set(bytes);
    }

    pub(crate) fn set_stopwatch(&mut self, stopwatch: fn() -> Monotonic) {
        self.exchange.pace.stopwatch.set(stopwatch);
    }

    /// Compiles a script.
    pub fn compile(&mut self, source: &[u8]) -> Outcome {
        self.order_with(source, Order::Compile)
    }

    /// Runs a library, which registers its functions. It may take at most [`Limits::load_slices`].
    pub fn load(&mut self, source: &[u8]) -> Outcome {
        self.order_with(source, Order::Load)
    }

    /// The triggers of the library that has just been loaded.
    pub(crate) fn take_triggers(&mut self) -> Vec<LibraryTrigger> {
        self.exchange.registered_triggers.take()
    }

    fn order_with(&mut self, source: &[u8], order: Order) -> Outcome {
        self.exchange.source.replace(source.to_vec());
        self.resume(order);
        self.exchange.source.take();
        match self.step_reached() {
            Step::Done(outcome) => outcome,
            // Compiling and loading call no commands and do not stop after a slice.
            _ => Outcome::NotCompiled(b"the Lua thread has stopped".to_vec()),
        }
    }

    /// Releases a script or function.
    pub fn forget(&mut self, code: CodeId) {
        self.resume(Order::Forget(code));
    }

    /// Runs a full garbage collection.
    pub fn collect(&mut self) {
        self.resume(Order::Collect);
    }

    /// Starts a script or function. `prepare` fills in what to run, and its keys and arguments.
    pub fn start(&mut self, prepare: impl FnOnce(&mut Run)) -> Step {
        prepare(&mut self.exchange.run.borrow_mut());
        self.resume(Order::Run);
        self.step_reached()
    }

    /// Starts a trigger. The words of its run are the key, the event, and those of the old value.
    pub(crate) fn start_trigger(
        &mut self,
        db: usize,
        old: Option<OldForm>,
        prepare: impl FnOnce(&mut Run),
    ) -> Step {
        self.exchange.trigger_run.set(Some((db, old)));
        let step = self.start(prepare);
        self.exchange.trigger_run.set(None);
        step
    }

    /// The instructions that one [`Step::Slice`] stands for.
    pub(crate) fn slice_instructions(&self) -> u64 {
        self.exchange.limits.slice_instructions.into()
    }

    /// Resumes the script after a [`Step`] other than `Done`.
    pub fn go_on(&mut self) -> Step {
        self.resume(Order::Go);
        self.step_reached()
    }

    /// [`Machine::go_on`] after other work. The time of that ends no slice.
    pub(crate) fn go_on_later(&mut self) -> Step {
        self.exchange.pace.restart_clock();
        self.go_on()
    }

    /// Ends a script that has stopped after a slice or for a command, by raising an error in it.
    pub fn kill(&mut self) -> Step {
        self.resume(Order::Kill);
        self.step_reached()
    }

    fn step_reached(&mut self) -> Step {
        match self.pause {
            Pause::Call => Step::Call,
            Pause::Ask => Step::Ask,
            Pause::Slice => Step::Slice,
            Pause::Idle => {
                let outcome = self.exchange.outcome.borrow_mut().take();
                Step::Done(outcome.unwrap_or_else(|| Outcome::Returned(Errors::default())))
            }
        }
    }

    /// Calls `run` with the command that the script has called, the buffer for its reply, and the protocol
    /// version of the reply.
    pub fn with_call<T>(&mut self, run: impl FnOnce(&OwnedRequest, &mut Vec<u8>, Version) -> T) -> T {
        let mut reply = self.exchange.reply.borrow_mut();
        reply.clear();
        run(&self.exchange.request.borrow(), &mut reply, self.exchange.version.get())
    }

    /// Answers [`Step::Ask`]. `None` means that there is no such command.
    pub fn answer(&mut self, allowed: Option<bool>) {
        self.exchange.answer.set(allowed);
    }

    /// Calls `take` with the result of the script that has returned, as a reply to the client.
    pub fn with_result<T>(&mut self, take: impl FnOnce(&[u8]) -> T) -> T {
        take(&self.exchange.result.borrow())
    }

    /// Appends the result to `out`, and releases it. A large result is not copied, since the memory may not hold it twice.
    #[inline]
    pub(crate) fn append_result(&mut self, out: &mut Vec<u8>) -> Result<(), TryReserveError> {
        let mut result = self.exchange.result.borrow_mut();
        let appended = if result.len() > KEPT_BYTES_MAX.max(out.len()) {
            result.try_reserve_exact(out.len()).map(|()| {
                result.splice(..0, out.iter().copied());
                *out = std::mem::take(&mut result);
            })
        } else {
            out.try_reserve(result.len()).map(|()| out.extend_from_slice(&result))
        };
        drop(result);
        self.release_result();
        appended
    }

    /// Frees the result if it is large.
    #[inline]
    pub(crate) fn release_result(&mut self) {
        let mut result = self.exchange.result.borrow_mut();
        if result.capacity() > KEPT_BYTES_MAX {
            *result = Vec::new();
        }
    }

    /// Whether the effects of the script's commands go to the AOF, and whether they go to replicas.
    pub fn replicates(&self) -> (bool, bool) {
        let chosen = self.exchange.replication.get();
        (chosen & 1 != 0, chosen & 2 != 0)
    }

    /// Memory that Lua uses, in bytes.
    pub fn memory_bytes(&self) -> usize {
        self.exchange.heap.used_bytes()
    }
}

impl Drop for Machine {
    /// Ends a script that is still running first, because Lua's stack frames cannot be unwound.
    fn drop(&mut self) {
        while self.pause != Pause::Idle && !self.coroutine.done() {
            self.resume(Order::Kill);
        }
        if !self.coroutine.done() {
            self.coroutine.resume(Order::End);
        }
    }
}
