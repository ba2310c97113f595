//! Compares the servers of active-active regions with the model in [`seawall_checker::regions`].
//!
//! | file | what it does |
//! |---|---|
//! | `shown` | reads keys, vectors and replies in the model's form |
//! | `writers` | follows each region's primaries: what they have had, and what a group must keep |
//! | `state` | what the checks share |
//! | `recording` | gives the model each write, and judges dots and expiries |
//! | `messages` | compares the messages of Pub/Sub with the writes before them |
//! | `values` | compares each server with the model, and with the others |

mod messages;
mod recording;
mod shown;
mod state;
mod values;
mod writers;

use std::cell::RefCell;
use std::ops::Range;
use std::rc::{Rc, Weak};

use seawall_checker::regions::Vector;
use seawall_engine::command::Command;
use seawall_engine::regions::Event;
use seawall_engine::table::CommandTable;
use seawall_engine::{Call, Engine};

use crate::bare_engine::apart;
use crate::environment::NodeId;
use crate::events::Finding;
use crate::world::World;
pub(crate) use shown::{is_id_counter, is_in_format_2};
pub use shown::{may_be_saturated, vector_of};
use state::State;
pub(crate) use state::epoch_of;
pub use writers::CONFIRMED;
use writers::Checked;

thread_local!(static CURRENT: RefCell<Weak<RefCell<State>>> = RefCell::default());

/// Checks the invariants of regions in the run of this thread. Cheap to clone.
#[derive(Clone)]
pub struct RegionChecker(Rc<RefCell<State>>);

impl RegionChecker {
    /// Call it before the servers run. Each region is a range of `servers`.
    pub fn new(servers: Vec<NodeId>, regions: impl Iterator<Item = Range<usize>>) -> RegionChecker {
        let state = Rc::new(RefCell::new(State::new(servers, regions)));
        CURRENT.set(Rc::downgrade(&state));
        RegionChecker(state)
    }

    /// Call it after each poll of a server.
    pub fn on_poll(&self, server: NodeId, engine: &Engine) -> Option<Finding> {
        self.check(server, |state, node| state.on_poll(node, engine))
    }

    /// A server with at least these batches has answered REGION WAIT with this number of peers.
    pub fn on_confirmed(&self, node: usize, vector: &Vector, peers: usize) -> Option<Finding> {
        self.0.borrow_mut().writers.on_confirmed(node, vector, peers).err().map(|it| it.servers([node]))
    }

    /// Says whether the others may have forgotten a region, and so no longer wait for it.
    pub fn set_forgotten(&self, region: usize, is_forgotten: bool) {
        self.0.borrow_mut().writers.set_forgotten(region, is_forgotten);
    }

    /// A subscriber has got a message from a server that has these batches.
    #[doc(hidden)]
    pub fn on_message(&self, node: usize, text: &[u8], vector: &Vector) -> Option<Finding> {
        self.0.borrow().check_message(node, text, vector).err().map(|finding| *finding)
    }

    /// The deployment exists, and this server brings data next. No other may get them.
    #[doc(hidden)]
    pub fn expect_import(&self, node: usize) {
        self.0.borrow_mut().importer = Some(node);
    }

    /// A server starts next, while peers with these vectors serve. It must have one of them before it uses its data.
    #[doc(hidden)]
    pub fn expect_catching_up(&self, node: usize, peers: Vec<Vector>) {
        self.0.borrow_mut().catching_up.insert(node, peers);
    }

    /// The number of commands that the model has got.
    pub fn writes(&self) -> u64 {
        self.0.borrow().writes
    }

    fn check(&self, server: NodeId, check: impl FnOnce(&mut State, usize) -> Checked) -> Option<Finding> {
        let state = &mut *self.0.borrow_mut();
        let node = state.number_of(server)?;
        apart(|| check(state, node)).err().map(|finding| *finding)
    }
}

/// Lets a server with this table report its writes, if the run has a checker.
pub(crate) fn observe(table: CommandTable) -> CommandTable {
    if CURRENT.with_borrow(Weak::strong_count) > 0 { table.with_region_observer(on_event) } else { table }
}

fn on_event(engine: &Engine, event: Event<'_>) {
    at_running_server(|state, node| state.on_event(node, engine, event));
}

/// Call it before the handler of a client's command.
pub(crate) fn before_command(command: &'static Command, call: &Call<'_>) {
    at_running_server(|state, node| {
        state.before_command(command, call);
        state.check_caught_up(node, command, call.engine)
    });
}

/// Call it after the handler of a client's command has succeeded.
pub(crate) fn after_command(command: &Command, call: &Call<'_>, has_changed: bool) {
    at_running_server(|state, node| {
        state
            .running
            .iter_mut()
            .for_each(|running| (running.has_changed, running.set_twice) = (has_changed, Vec::new()));
        match command.name {
            "publish" | "spublish" => state.on_publish(node, call),
            "xreadgroup" => state.after_group_read(node, call)?,
            _ => {}
        }
        state.check_read(node, command, call)
    });
}

fn at_running_server(check: impl FnOnce(&mut State, usize) -> Checked) {
    let Some(checker) = CURRENT.try_with(|it| it.borrow().upgrade()).ok().flatten().map(RegionChecker) else {
        return;
    };
    if let Some((server, true)) = World::running_node()
        && let Some(finding) = checker.check(server, check)
    {
        crate::replies::accuse(server, finding);
    }
}
