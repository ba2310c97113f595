//! The world of one run: the shared state, network, disks, tasks and timers, hosted by an executor.
//!
//! The [`Host`] provides virtual time and polls futures. Everything else happens here. Each part is in a
//! `RefCell` of its own, which is borrowed for one step at a time. While one is borrowed, no foreign code may
//! run, so no future may be polled or dropped. Wakers may be called then, because they only queue a task.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use crate::clock::Nanos;
use crate::coverage::Counter;
use crate::cpu::Work;
use crate::disk::Disk;
use crate::environment::{Environment, Event, Life, NodeId, SCENARIO_IP, Status};
use crate::events::{self, FaultKind, faults};
use crate::network::{End, Ending, Network};
use crate::observers::Observers;
use crate::options::Options;
use crate::programs::Programs;
use crate::tasks::{LocalFuture, Place, Tasks};
use crate::timers::Timers;
use crate::trace::Kind;

/// What the world needs from an executor. Another executor only has to implement this.
pub trait Host {
    /// True time since the run began.
    fn now(&self) -> Nanos;
    /// Polls this future whenever it is woken. The seed decides the order among futures.
    fn run_shell(&self, shell: LocalFuture);
    /// Tells the host that the next event is now earlier than before. It has to call [`World::run_due`] at
    /// [`World::next_event_at`].
    fn kick(&self);
}

/// Creates the main future of a node's process. Called at every start.
pub type Start = Rc<dyn Fn() -> LocalFuture>;

/// The world of one run, which ties its parts together.
pub struct World {
    host: Rc<dyn Host>,
    options: Options,
    env: RefCell<Environment>,
    network: RefCell<Network>,
    disks: RefCell<Vec<Disk>>,
    tasks: RefCell<Tasks>,
    timers: RefCell<Timers>,
    starts: RefCell<BTreeMap<NodeId, Start>>,
    /// The programs that nodes can run.
    pub programs: Programs,
    #[doc(hidden)]
    pub observers: Observers,
    /// The process whose code runs now.
    current: Cell<Life>,
    /// Futures of a node that ended while its own code was running. They can be dropped only when that code
    /// has returned.
    dead: RefCell<Vec<(Life, LocalFuture)>>,
    /// The time of the next event that the host knows of.
    announced: Cell<Nanos>,
    /// Makes tasks finish at their next poll. Otherwise madsim would keep them for ever.
    ended: Cell<bool>,
    is_ending: Cell<bool>,
    /// The first panic while the world was torn down.
    late_panic: Cell<Option<Box<dyn Any + Send>>>,
}

thread_local!(static WORLD: RefCell<Option<Rc<World>>> = const { RefCell::new(None) });

impl World {
    /// A world that contains only the scenario's own node.
    pub fn new(seed: u64, options: Options, host: Rc<dyn Host>) -> Rc<World> {
        let env = Environment::new(seed);
        let network = Network::new(env.seeds, options.network.clone());
        let world = World {
            host,
            options,
            env: RefCell::new(env),
            network: RefCell::new(network),
            disks: RefCell::default(),
            tasks: RefCell::default(),
            timers: RefCell::default(),
            starts: RefCell::default(),
            programs: Programs::default(),
            observers: Observers::default(),
            current: Cell::new(Life { node: NodeId::SCENARIO, number: 0 }),
            dead: RefCell::default(),
            announced: Cell::new(Nanos::MAX),
            ended: Cell::new(false),
            is_ending: Cell::new(false),
            late_panic: Cell::new(None),
        };
        world.create_node("scenario", SCENARIO_IP);
        Rc::new(world)
    }

    /// The world of the current thread.
    ///
    /// # Panics Outside a simulation.
    pub fn current() -> Rc<World> {
        WORLD.with(|world| world.borrow().clone()).expect("SimRuntime works only inside Simulation::run")
    }

    /// The true time, and the name of the node whose code runs, for a line of the log.
    pub fn stamp() -> Option<String> {
        let world = WORLD.with(|world| world.borrow().clone())?;
        let env = world.env.try_borrow().ok()?;
        Some(format!("{:8.4} {}", env.now as f64 / 1e9, env.node(world.life().node).name))
    }

    /// The true time, and the node whose code runs. It may be called while parts of the world are borrowed.
    pub(crate) fn moment() -> Option<(Duration, NodeId)> {
        let world = WORLD.with(|world| world.borrow().clone())?;
        Some((Duration::from_nanos(world.host.now()), world.life().node))
    }

    /// The node whose code runs on the current thread, and whether its process is alive. `None` outside a simulation.
    pub(crate) fn running_node() -> Option<(NodeId, bool)> {
        let of = |world: &Rc<World>| (world.life().node, world.is_alive(world.life()));
        WORLD.try_with(|world| world.borrow().as_ref().map(of)).ok()?
    }

    /// Sets or clears the world of the current thread. Returns the one before.
    pub fn enter(world: Option<Rc<World>>) -> Option<Rc<World>> {
        WORLD.with(|place| place.replace(world))
    }

    /// Reads or changes the shared state, at the current time.
    pub fn on_env<T>(&self, action: impl FnOnce(&mut Environment) -> T) -> T {
        let mut env = self.env.borrow_mut();
        env.now = self.host.now();
        let result = action(&mut env);
        self.announce(&env);
        result
    }

    /// Reads or changes the network.
    pub fn on_network<T>(&self, action: impl FnOnce(&mut Network, &mut Environment) -> T) -> T {
        self.on_env(|env| action(&mut self.network.borrow_mut(), env))
    }

    /// Reads or changes a node's disk.
    pub fn on_disk<T>(&self, node: NodeId, action: impl FnOnce(&mut Disk, &mut Environment) -> T) -> T {
        self.on_env(|env| action(&mut self.disks.borrow_mut()[node.0 as usize], env))
    }

    /// Reads or changes the timers.
    pub fn on_timers<T>(&self, action: impl FnOnce(&mut Timers, &mut Environment) -> T) -> T {
        self.on_env(|env| action(&mut self.timers.borrow_mut(), env))
    }

    /// The process whose code runs now.
    pub fn life(&self) -> Life {
        self.current.get()
    }

    /// Whether this life of a node has not ended.
    pub fn is_alive(&self, life: Life) -> bool {
        self.env.borrow().is_alive(life)
    }

    /// Number of unfinished tasks, and of connections that are not forgotten yet.
    pub fn load(&self) -> (usize, usize) {
        (self.tasks.borrow().count(), self.network.borrow().connection_count())
    }

    /// The time of the next event. From now on the host is kicked only for an earlier one.
    pub fn next_event_at(&self) -> Option<Nanos> {
        let next = self.env.borrow().queue.next_at();
        self.announced.set(next.unwrap_or(Nanos::MAX));
        next
    }

    /// Runs all events that are due.
    pub fn run_due(&self) {
        loop {
            let event = self.on_env(|env| env.queue.pop_due(env.now));
            let Some(event) = event else { return };
            self.run_event(event);
        }
    }

    fn run_event(&self, event: Event) {
        let end = |connection, side| End { connection, side };
        match event {
            Event::Timer(slot) => self.on_timers(|timers, env| timers.on_due(env, slot)),
            Event::Deliver(connection, side) => {
                self.on_network(|network, env| network.on_deliver(env, end(connection, side)));
            }
            Event::Acknowledge(connection, side) => {
                self.on_network(|network, env| network.on_acknowledge(env, end(connection, side)));
            }
            Event::Connect(attempt) => {
                self.on_network(|network, env| network.on_connect(env, attempt));
            }
            Event::Keepalive(connection, side) => {
                self.on_network(|network, env| network.on_keepalive(env, end(connection, side)));
            }
            Event::StallOver(node) => self.on_stall_over(node),
        }
    }

    fn announce(&self, env: &Environment) {
        if let Some(next) = env.queue.next_at()
            && next < self.announced.get()
        {
            self.announced.set(next);
            self.host.kick();
        }
    }

    fn create_node(&self, name: &str, ip: IpAddr) -> NodeId {
        events::sink::add_machine(name, ip);
        self.on_env(|env| {
            let node = env.add_node(name, ip);
            let random = env.seeds.stream("disk", u64::from(node.0));
            self.disks.borrow_mut().push(Disk::new(self.options.disk.clone(), random, u64::from(node.0)));
            node
        })
    }
}

/// Tasks.
impl World {
    /// Starts a task of this life of a node. If that life is over, the future is dropped at once.
    pub fn spawn(self: &Rc<Self>, life: Life, future: LocalFuture) {
        if !self.is_alive(life) {
            return self.as_life(life, || drop(future));
        }
        let place = self.tasks.borrow_mut().spawn(life, future);
        if let Place::New(index) = place {
            let world = Rc::clone(self);
            let shell = std::future::poll_fn(move |cx| world.poll_task(index, cx));
            self.host.run_shell(Box::pin(shell));
        }
    }

    fn poll_task(&self, index: usize, cx: &mut Context<'_>) -> Poll<()> {
        if self.ended.get() {
            return Poll::Ready(());
        }
        let is_paused = |node| self.env.borrow().node(node).is_stopped();
        let taken = self.tasks.borrow_mut().begin_poll(index, cx.waker(), is_paused);
        let Some((mut future, life, number)) = taken else { return Poll::Pending };
        self.observers.before_poll(life.node, std::time::Duration::from_nanos(self.host.now()));
        self.on_env(|env| {
            env.record(Kind::Poll, number, u64::from(life.node.0));
            env.count(Counter::Polls);
            env.node_mut(life.node).polls += 1;
            env.charge(life, Work::Call(0));
        });
        let finished = self.as_life(life, || future.as_mut().poll(cx).is_ready());
        events::servers::after_poll(life.node);
        let dead = self.tasks.borrow_mut().end_poll(index, future, finished);
        self.as_life(life, || drop(dead));
        self.pay_debt(life.node);
        let buried = self.dead.take();
        buried.into_iter().for_each(|(life, future)| self.as_life(life, || drop(future)));
        Poll::Pending
    }

    /// Stops a node after a poll, if its code has taken more time than has passed.
    fn pay_debt(&self, node: NodeId) {
        let mut env = self.env.borrow_mut();
        let now = env.now;
        if let Some(until) = env.node_mut(node).cpu.end_poll(now) {
            env.coverage.add(Counter::DiskStalls, u64::from(until > now + crate::cpu::STALL_MAX));
            env.queue.schedule(until, Event::StallOver(node));
            self.announce(&env);
        }
    }

    fn as_life<T>(&self, life: Life, action: impl FnOnce() -> T) -> T {
        let before = self.current.replace(life);
        let result = action();
        self.current.set(before);
        result
    }
}

/// Lifecycle of nodes.
impl World {
    /// Adds a node and starts its process.
    pub fn add_node(self: &Rc<Self>, name: &str, ip: IpAddr, start: Start) -> NodeId {
        let node = self.create_node(name, ip);
        self.starts.borrow_mut().insert(node, start);
        self.start(node);
        node
    }

    /// Starts the process of a node again. A running process is crashed first. After a power loss the machine
    /// boots, which changes its monotonic clock.
    pub fn restart(self: &Rc<Self>, node: NodeId) {
        if self.is_alive(self.life_of(node)) {
            self.crash(node);
        }
        self.on_env(|env| {
            let now = env.now;
            let state = env.node_mut(node);
            if state.status == Status::Off {
                let booted = 5_000_000_000 + state.delays.below(60_000_000_000);
                state.clock.reboot(now, booted);
            }
            state.life.number += 1;
            state.status = Status::Running;
            state.stalled_until = None;
            state.cpu.reset();
            state.last_reading = Default::default();
        });
        self.start(node);
    }

    /// Ends a node's process as `kill -9` does: the kernel closes its sockets and keeps what was written to
    /// files.
    pub fn crash(&self, node: NodeId) {
        self.end_process(node, Status::Ended, Counter::NodeCrashes);
    }

    /// Takes a node's power away: it sends nothing more, and only synced data are sure to be left on its
    /// disk.
    pub fn lose_power(&self, node: NodeId) {
        self.end_process(node, Status::Off, Counter::NodePowerLosses);
    }

    /// Stops a node's process for this time because it waits for its disk. The time is added to any stall
    /// that is under way.
    pub fn stall(&self, node: NodeId, latency: Nanos) {
        self.change_status(node, Status::Running, Status::Paused);
        self.on_env(|env| {
            let until = env.node(node).stalled_until.unwrap_or(env.now).max(env.now) + latency;
            env.node_mut(node).stalled_until = Some(until);
            env.queue.schedule(until, Event::StallOver(node));
        });
    }

    fn on_stall_over(&self, node: NodeId) {
        let until = |env: &mut Environment| env.node(node).stalled_until.filter(|until| *until <= env.now);
        let is_last = self.on_env(|env| until(env).is_some());
        let has_caught_up = self.on_env(|env| {
            let now = env.now;
            env.node_mut(node).cpu.catch_up(now)
        });
        if is_last {
            self.resume(node);
        } else if has_caught_up {
            self.tasks.borrow_mut().resume(node);
        }
    }

    /// Stops a node's process as SIGSTOP does. Its kernel still works.
    pub fn pause(&self, node: NodeId) {
        self.on_env(|env| env.node_mut(node).stalled_until = None);
        self.change_status(node, Status::Running, Status::Paused);
        self.on_env(|env| env.count(Counter::NodePauses));
        faults::lasting(FaultKind::Pause, &[node], || {
            (self.status(node) == Status::Paused).then(String::new)
        });
    }

    /// Continues a paused process.
    pub fn resume(&self, node: NodeId) {
        self.on_env(|env| env.node_mut(node).stalled_until = None);
        self.change_status(node, Status::Paused, Status::Running);
        self.tasks.borrow_mut().resume(node);
        faults::lasting(FaultKind::Pause, &[node], || None);
    }

    /// Changes a node's clock, and adjusts the timers that depend on it.
    pub fn change_clock(
        &self,
        node: NodeId,
        counter: Counter,
        change: impl FnOnce(&mut crate::clock::Clock, Nanos),
    ) {
        self.on_timers(|timers, env| {
            let now = env.now;
            change(&mut env.node_mut(node).clock, now);
            env.record(Kind::Clock, u64::from(node.0), counter as u64);
            env.count(counter);
            timers.on_clock_change(env, node);
        });
    }

    /// The current status of a node.
    pub fn status(&self, node: NodeId) -> Status {
        self.env.borrow().node(node).status
    }

    /// The current life of a node, or the last one if it is down.
    pub fn life_of(&self, node: NodeId) -> Life {
        self.env.borrow().node(node).life
    }

    /// Ends all processes and drops all futures and wakers. A panic in that is kept for the verdict.
    pub fn end(&self) {
        self.is_ending.set(true);
        self.keeping_panic(|| self.tear_down());
    }

    pub(crate) fn take_late_panic(&self) -> Option<Box<dyn Any + Send>> {
        self.late_panic.take()
    }

    /// While the world ends, a panic must not pass other futures on its way up. A second one would abort the program.
    fn keeping_panic(&self, action: impl FnOnce()) {
        if !self.is_ending.get() {
            action();
        } else if let Err(panic) = catch_unwind(AssertUnwindSafe(action)) {
            self.late_panic.set(self.late_panic.take().or(Some(panic)));
        }
    }

    fn tear_down(&self) {
        events::sink::end();
        let nodes: Vec<NodeId> = self.env.borrow().node_ids().collect();
        for node in nodes {
            self.end_process(node, Status::Off, Counter::NodeExits);
        }
        self.ended.set(true);
        self.env.borrow_mut().queue.clear();
        self.timers.borrow_mut().forget_wakers();
        self.tasks.borrow_mut().dismiss_shells();
        self.starts.borrow_mut().clear();
        self.programs.clear();
        self.observers.clear();
    }

    fn start(self: &Rc<Self>, node: NodeId) {
        let start = self.starts.borrow().get(&node).cloned();
        let life = self.life_of(node);
        self.on_env(|env| {
            env.record(Kind::Fault, u64::from(node.0), Counter::NodeStarts as u64);
            env.count(Counter::NodeStarts);
            env.node_mut(node).error = None;
        });
        faults::process_started(node);
        let Some(start) = start else { return };
        let world = Rc::downgrade(self);
        let process = self.as_life(life, || start());
        let whole = async move {
            process.await;
            if let Some(world) = world.upgrade() {
                world.end_process(node, Status::Ended, Counter::NodeExits);
            }
        };
        self.spawn(life, Box::pin(whole));
    }

    fn end_process(&self, node: NodeId, status: Status, counter: Counter) {
        let ending = if status == Status::Off { Ending::Power } else { Ending::Process };
        let before = self.status(node);
        if before == Status::Off || before == status {
            return;
        }
        self.on_network(|network, env| {
            env.node_mut(node).status = status;
            env.record(Kind::Fault, u64::from(node.0), counter as u64);
            env.count(counter);
            let life = env.node(node).life;
            network.on_process_end(env, life, ending);
        });
        let before = self.unsynced_losses();
        self.on_disk(node, |disk, env| match ending {
            Ending::Process => disk.close_all(),
            Ending::Power => disk.lose_power(env),
        });
        faults::process_ended(node, counter, before, self.unsynced_losses());
        let dead = self.tasks.borrow_mut().kill(node);
        if self.life().node == node {
            return self.dead.borrow_mut().extend(dead);
        }
        dead.into_iter()
            .for_each(|(life, future)| self.as_life(life, || self.keeping_panic(|| drop(future))));
    }

    /// The sectors and the changes of names that power losses have taken so far.
    fn unsynced_losses(&self) -> [u64; 2] {
        [Counter::SectorsLost, Counter::NamesLost].map(|counter| self.env.borrow().coverage.of(counter))
    }

    fn change_status(&self, node: NodeId, from: Status, to: Status) {
        self.on_env(|env| {
            if env.node(node).status == from {
                env.node_mut(node).status = to;
                env.record(Kind::Fault, u64::from(node.0), 100 + u64::from(to == Status::Paused));
            }
        });
    }
}
