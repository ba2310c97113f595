//! The record of the run on this thread. [`collect`] creates it, and a simulation hands it to its own thread.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tracing::dispatcher::DefaultGuard;

use super::faults::OpenFaults;
use super::{Event, Machine, Record, Request, What, log, servers};
use crate::environment::NodeId;

/// A `sometimes!` point of a node is noted at most once in this time.
const MET_PERIOD: Duration = Duration::from_millis(250);

/// Tells the true time, and the machine whose code runs. It must not borrow anything of the world.
type Clock = Box<dyn Fn() -> Option<(Duration, NodeId)>>;

thread_local! {
    static SINK: RefCell<Option<Handle>> = const { RefCell::new(None) };
    /// Set while the world on this thread runs, and is recorded.
    static CLOCK: RefCell<Option<Clock>> = const { RefCell::new(None) };
    static IS_DETAILED: Cell<bool> = const { Cell::new(false) };
}

/// A record that is being written.
#[derive(Default)]
pub(super) struct Sink {
    pub request: Request,
    pub record: Record,
    pub open: OpenFaults,
    /// The true time of the current call.
    pub now: Duration,
    /// The machine whose code has made the current call.
    pub running: Option<NodeId>,
    met: BTreeMap<(NodeId, &'static str), Duration>,
    /// The number of events that were echoed.
    echoed: usize,
}

impl Sink {
    pub fn push(&mut self, node: NodeId, what: What) {
        // The first event of a fault waits for the next one, since more links may join the fault.
        let may_grow = matches!(what, What::FaultBegins(_));
        self.record.events.push(Event { at: self.now, node, what });
        self.echo(self.record.events.len() - usize::from(may_grow));
    }

    pub fn push_here(&mut self, what: What) {
        self.push(self.running.unwrap_or(NodeId::SCENARIO), what);
    }

    pub fn meet(&mut self, name: &'static str) {
        let point = (self.running.unwrap_or(NodeId::SCENARIO), name);
        if self.met.get(&point).is_none_or(|last| self.now - *last >= MET_PERIOD) {
            self.met.insert(point, self.now);
            self.push_here(What::Met(name));
        }
    }

    fn echo(&mut self, end: usize) {
        let Some(print) = self.request.echo else { return };
        self.record.events[self.echoed..end].iter().for_each(|event| print(&self.record.line(event)));
        self.echoed = end;
    }
}

/// A sink that the thread of a simulation shares with the thread that waits for it.
#[derive(Clone)]
pub(crate) struct Handle(Arc<Mutex<Sink>>);

impl Handle {
    /// The sink of this thread, if a record is asked for.
    pub fn current() -> Option<Handle> {
        SINK.with_borrow(Clone::clone)
    }

    /// Begins a new record, of the world on this thread. Log lines are caught while the result lives.
    pub fn begin(self, clock: impl Fn() -> Option<(Duration, NodeId)> + 'static) -> Option<DefaultGuard> {
        let request = self.lock(|sink| std::mem::take(sink).request);
        let is_detailed = request.is_detailed;
        servers::begin(request.followed.clone(), request.copies.clone());
        self.lock(|sink| sink.request = request);
        SINK.set(Some(self));
        CLOCK.set(Some(Box::new(clock)));
        IS_DETAILED.set(is_detailed);
        is_detailed.then(log::catch)
    }

    fn lock<T>(&self, action: impl FnOnce(&mut Sink) -> T) -> T {
        action(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

pub(super) fn collect<T>(request: Request, run: impl FnOnce() -> T) -> (T, Record) {
    let handle = Handle(Arc::new(Mutex::new(Sink { request, ..Sink::default() })));
    let outer = SINK.replace(Some(handle.clone()));
    let result = run();
    SINK.set(outer);
    (result, handle.lock(|sink| std::mem::take(&mut sink.record)))
}

/// Ends the record before the world is torn down. Only findings are added afterwards.
pub(crate) fn end() {
    if CLOCK.with_borrow(Option::is_none) {
        return;
    }
    with(|sink| {
        sink.record.end = sink.now;
        sink.record.last_running = sink.running;
        sink.echo(sink.record.events.len());
    });
    CLOCK.set(None);
    IS_DETAILED.set(false);
    servers::forget_all();
}

/// Runs code that is no part of the run, such as a second world. Nothing of it is recorded.
pub(crate) fn unrecorded<T>(action: impl FnOnce() -> T) -> T {
    let (clock, is_detailed) = (CLOCK.take(), IS_DETAILED.replace(false));
    let result = action();
    CLOCK.set(clock);
    IS_DETAILED.set(is_detailed);
    result
}

/// Changes the record of the running world, if there is one.
pub(super) fn with(action: impl FnOnce(&mut Sink)) {
    let Some(moment) = CLOCK.with_borrow(|clock| clock.as_ref().map(|clock| clock())) else { return };
    with_any(|sink| {
        sink.now = moment.map_or(sink.now, |(now, _)| now);
        sink.running = moment.map(|(_, node)| node);
        action(sink);
    });
}

/// Changes the record, also after the end of its world.
pub(super) fn with_any(action: impl FnOnce(&mut Sink)) {
    SINK.with_borrow(|handle| handle.as_ref().map(|handle| handle.lock(action)));
}

pub(super) fn with_details(action: impl FnOnce(&mut Sink)) {
    if is_detailed() {
        with(action);
    }
}

pub(super) fn is_detailed() -> bool {
    IS_DETAILED.get()
}

/// The true time and the machine whose code runs, while a world is recorded.
pub(super) fn moment() -> Option<(Duration, NodeId)> {
    CLOCK.with_borrow(|clock| clock.as_ref()?())
}

/// Notes an event of the machine whose code runs.
pub(crate) fn note(what: impl FnOnce() -> What) {
    with(|sink| sink.push_here(what()));
}

/// Notes an event of this machine.
pub(crate) fn note_at_node(node: NodeId, what: impl FnOnce() -> What) {
    with(|sink| sink.push(node, what()));
}

/// Notes the next machine.
pub(crate) fn add_machine(name: &str, ip: IpAddr) {
    with(|sink| sink.record.machines.push(Machine { name: name.to_owned(), ip, is_server: false }));
}
