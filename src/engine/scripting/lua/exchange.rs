//! What passes between the machine's two stacks: orders and replies to Lua, calls and results back.
//!
//! Each side stores here what the other needs, then switches stacks. Across a switch, neither may borrow what the other
//! uses meanwhile.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use corosensei::Yielder;
use seawall_base::protocol::reply::Version;
use seawall_base::protocol::request::OwnedRequest;

use super::CodeId;
use super::heap::Heap;
use super::pace::Pace;

/// Up to this size a buffer of the exchange is kept for the next use, and does not count against the budget.
pub(super) const KEPT_BYTES_MAX: usize = 1 << 20;

/// The means to switch from the Lua side to the driver.
pub(super) type Way = Yielder<Order, Pause>;

/// What Lua is doing for the driver.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Task {
    /// Only the machine's own code runs, which is not interrupted.
    None,
    Compile,
    Load,
    Run,
}

/// What the Lua side must do next.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Order {
    /// Compile [`Exchange::source`].
    Compile,
    /// Run [`Exchange::run`].
    Run,
    /// Run [`Exchange::source`] as a library.
    Load,
    /// Release a script or function.
    Forget(CodeId),
    /// Run a full garbage collection.
    Collect,
    /// Continue the script where it stopped.
    Go,
    /// Continue the script by raising an error in it.
    Kill,
    /// Leave the loop that waits for orders.
    End,
}

/// Why the Lua side has switched back.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Pause {
    /// The machine waits for an order.
    Idle,
    /// The script has called a command.
    Call,
    /// The script asks whether it may run a command.
    Ask,
    /// The script has run for a time slice.
    Slice,
}

/// One call of a script or function.
#[derive(Debug, Default)]
pub struct Run {
    /// The script or function to run.
    pub code: CodeId,
    /// Whether it is a function. A function gets keys and arguments as parameters, a script as KEYS and ARGV.
    pub is_function: bool,
    /// The keys, followed by the arguments.
    pub words: OwnedRequest,
    /// How many of `words` are keys.
    pub keys: usize,
    /// The client's protocol version, in which the result is written.
    pub version: Version,
    /// The time at which `os.clock` starts, in microseconds since 1970.
    pub time_us: i64,
}

/// The error that has ended a script.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Thrown {
    /// The error message, with its error code.
    pub text: Vec<u8>,
    /// Where it was raised: name of the chunk, and line.
    pub place: Option<(Vec<u8>, i64)>,
    /// Whether a failed command has caused it. INFO's errorstats has counted it already then.
    pub counted: bool,
}

/// The errors in a script's result.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Errors {
    /// Whether the result contains an error.
    pub any: bool,
    /// The messages of errors that the script has made. Those from commands are counted already.
    pub uncounted: Vec<Vec<u8>>,
}

/// A function that a library has registered.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LibraryFunction {
    /// The function's name.
    pub name: Vec<u8>,
    /// The function's description, if the library gives one.
    pub description: Option<Vec<u8>>,
    /// The names of its flags.
    pub flags: Vec<Vec<u8>>,
    /// The machine's number for it.
    pub code: CodeId,
}

/// A trigger that a library has registered.
#[derive(Clone, Debug)]
pub(crate) struct LibraryTrigger {
    pub callback: LibraryFunction,
    /// The pattern of its events. The machine does not read it.
    pub event: Vec<u8>,
}

/// What a trigger's words after the key and the event become.
#[derive(Clone, Copy, Debug)]
pub(crate) enum OldForm {
    String,
    /// A table, from names and values in turn.
    Hash,
    /// The argument after the old value: an array of the fields or members that have expired.
    Fields,
}

/// How an order ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// The script is compiled.
    Compiled(CodeId),
    /// The source is not valid Lua; with Lua's message.
    NotCompiled(Vec<u8>),
    /// The script has returned. Its result is written as a reply, which contains these errors.
    Returned(Errors),
    /// The script has raised an error.
    Thrown(Thrown),
    /// The library has registered these functions.
    Loaded(Vec<LibraryFunction>),
}

/// Limits on the stack and running time of scripts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// Size of the machine's stack in virtual memory. Pages that are never touched cost nothing.
    pub stack_bytes: usize,
    /// After this many Lua instructions a script checks whether it must stop.
    pub slice_instructions: u32,
    /// Maximum number of slices for loading a library.
    pub load_slices: u32,
}

impl Default for Limits {
    fn default() -> Limits {
        // 8 MB is the usual stack of a process.
        Limits { stack_bytes: 8 << 20, slice_instructions: 100_000, load_slices: 300 }
    }
}

impl Limits {
    /// Limits for simulations. There the simulated clock decides how long a slice lasts, so few instructions
    /// are enough.
    pub fn simulated() -> Limits {
        Limits { slice_instructions: 1_000, ..Limits::default() }
    }
}

/// The state that both stacks share.
#[repr(C)]
pub(super) struct Exchange {
    /// It comes first, so that the address which Lua keeps for its allocator is also that of the exchange.
    pub heap: Heap,
    pub pace: Pace,
    pub way: Cell<*const Way>,
    pub limits: Limits,
    pub source: RefCell<Vec<u8>>,
    pub run: RefCell<Run>,
    /// The command that the script has called.
    pub request: RefCell<OwnedRequest>,
    /// The reply to this command.
    pub reply: RefCell<Vec<u8>>,
    /// The answer to [`Pause::Ask`]; `None`: there is no such command.
    pub answer: Cell<Option<bool>>,
    /// The protocol version that the script has chosen for the replies that it gets.
    pub version: Cell<Version>,
    /// Where the effects of the script's commands go, as set by `redis.set_repl`: bit 0 is the AOF, bit 1 the
    /// replicas.
    pub replication: Cell<u8>,
    /// The result, as a reply to the client.
    pub result: RefCell<Vec<u8>>,
    pub outcome: RefCell<Option<Outcome>>,
    pub task: Cell<Task>,
    /// The work of libraries that [`Pace`] has not been told of.
    pub unreported_steps: Cell<usize>,
    /// The error of a script that was killed or has timed out.
    pub stopped: Cell<Option<&'static str>>,
    /// The state of `math.random` for scripts, once it has been used.
    pub random_of_scripts: Cell<Option<u64>>,
    /// The same for the libraries that have not seeded it. They share it, so that their sequences differ.
    pub random_of_libraries: Cell<Option<u64>>,
    /// For each [`CodeId`] of a function or trigger: the state of its library, once that has called `math.randomseed`.
    pub seeded_of_codes: RefCell<Vec<Rc<Cell<Option<u64>>>>>,
    /// What the library being loaded has registered so far. The numbers are given afterwards.
    pub registered: RefCell<Vec<LibraryFunction>>,
    pub registered_triggers: RefCell<Vec<LibraryTrigger>>,
    /// If the next run is that of a trigger: its database, and the form of the old value.
    pub trigger_run: Cell<Option<(usize, Option<OldForm>)>>,
}

/// The value of `redis.REPL_ALL`.
pub(super) const REPLICATE_ALL: u8 = 3;

impl Exchange {
    pub fn new(limits: Limits) -> Exchange {
        Exchange {
            heap: Heap::default(),
            pace: Pace::new(limits.slice_instructions),
            way: Cell::default(),
            limits,
            source: RefCell::default(),
            run: RefCell::default(),
            request: RefCell::default(),
            reply: RefCell::default(),
            answer: Cell::default(),
            version: Cell::default(),
            replication: Cell::new(REPLICATE_ALL),
            result: RefCell::default(),
            outcome: RefCell::default(),
            task: Cell::new(Task::None),
            unreported_steps: Cell::default(),
            stopped: Cell::default(),
            random_of_scripts: Cell::default(),
            random_of_libraries: Cell::default(),
            seeded_of_codes: RefCell::default(),
            registered: RefCell::default(),
            registered_triggers: RefCell::default(),
            trigger_run: Cell::default(),
        }
    }

    /// Ends the present order with an error that no script can catch.
    pub fn stop(&self, text: &'static str) {
        self.stopped.set(Some(text));
        self.heap.needs_reset.set(true);
    }

    /// The error with which the present order has to end.
    #[inline]
    pub fn stop_text(&self) -> Option<&'static str> {
        self.stopped.get().or(self.heap.failure.get())
    }
}
