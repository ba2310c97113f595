//! How a world that serves a user's program differs from that of a scenario. Each run has a thread of its own.

use std::cell::RefCell;
use std::rc::Rc;

use seawall_engine::command::Command;
use seawall_engine::regions::{Dot, Event};
use seawall_engine::table::CommandTable;
use seawall_engine::{Call, Engine};

/// Sees each command of a client after its handler, and whether it has changed data.
pub type CommandHook = Rc<dyn Fn(&'static Command, &mut Call<'_>, bool)>;

/// Sees the end of each atomic batch at the primary of a region, and its dot if it has one.
pub type BatchHook = Rc<dyn Fn(Option<Dot>)>;

/// The defaults are those of a scenario.
#[derive(Default)]
pub struct Overrides {
    /// The name under which sentinels know the primary.
    pub primary_name: Option<Rc<str>>,
    /// Servers have no lease, and do not wait after a stall. No parameter turns these off.
    pub is_like_redis: bool,
    /// Some invariants read all data several times a second, so their cost grows with the square of the traffic.
    pub skips_invariants: bool,
    /// Scenarios let a few instructions of a script take long, and a program would time out.
    pub has_fast_scripts: bool,
    pub on_command: Option<CommandHook>,
    pub on_batch: Option<BatchHook>,
}

thread_local!(static CURRENT: RefCell<Overrides> = RefCell::default());

/// Call it before the first server starts.
pub fn set(overrides: Overrides) {
    CURRENT.set(overrides);
}

pub(crate) fn primary_name() -> Option<Rc<str>> {
    CURRENT.with_borrow(|it| it.primary_name.clone())
}

pub(crate) fn is_like_redis() -> bool {
    CURRENT.with_borrow(|it| it.is_like_redis)
}

pub(crate) fn has_fast_scripts() -> bool {
    CURRENT.with_borrow(|it| it.has_fast_scripts)
}

pub(crate) fn skips_invariants() -> bool {
    CURRENT.with_borrow(|it| it.skips_invariants)
}

/// Lets a server with this table call the hook for batches, if there is one.
pub(crate) fn observe_batches(table: CommandTable) -> CommandTable {
    if CURRENT.with_borrow(|it| it.on_batch.is_some()) { table.with_region_observer(on_event) } else { table }
}

fn on_event(_: &Engine, event: Event<'_>) {
    if let (Event::Ended(dot), Some(hook)) = (event, CURRENT.with_borrow(|it| it.on_batch.clone())) {
        hook(dot);
    }
}

pub(crate) fn after_command(command: &'static Command, call: &mut Call<'_>, has_changed: bool) {
    if let Some(hook) = CURRENT.with_borrow(|it| it.on_command.clone())
        && !call.engine.is_applying()
    {
        hook(command, call, has_changed);
    }
}
