//! The interface for scenarios: [`Simulation`] runs a world from a seed, adds nodes to it and injects faults.

use std::any::Any;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::fmt;
use std::future::Future;
use std::io;
use std::net::IpAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Once;
use std::time::Duration;

use tokio::sync::oneshot;

use crate::coverage::{Counter, Coverage};
use crate::disk::{Strike, Trap, Trouble};
use crate::environment::{NodeId, Status};
use crate::events::sink::Handle;
use crate::events::{self, FaultKind, What, faults};
use crate::host::madsim;
use crate::options::{DiskSettings, LinkSettings, LookupSettings, Options};
use crate::random::Random;
use crate::trace::Kind;
use crate::variation::{CURRENT, Variation};
use crate::world::{Host, World};
use seawall_runtime::{Ended, Monotonic, UnixTime};

/// How a run ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome<T> {
    /// The scenario returned this value.
    Finished(T),
    /// Something panicked with this message: the scenario, a node, or the executor. The executor panics at
    /// the time limit, and when no event is left that could ever happen.
    Panicked(String),
}

/// The result of a run, and what happened in it.
#[derive(Clone, Debug)]
pub struct RunReport<T> {
    /// The seed of the run.
    pub seed: u64,
    /// Equal for runs that did the same things at the same virtual times. See [`crate::trace`].
    pub trace_hash: u64,
    /// Number of entries in the trace.
    pub trace_entries: u64,
    /// How the run ended.
    pub outcome: Outcome<T>,
    /// How often each event or fault occurred, by its name.
    pub coverage: BTreeMap<String, u64>,
    /// Virtual time that the run took.
    pub virtual_time: Duration,
}

impl<T> RunReport<T> {
    /// The value that the scenario returned.
    ///
    /// # Panics If the scenario did not finish. The message names the seed.
    pub fn finished(self) -> T {
        match self.outcome {
            Outcome::Finished(value) => value,
            Outcome::Panicked(message) => panic!("seed {}: {message}", self.seed),
        }
    }

    /// How often something occurred, by its name in [`crate::coverage`]. 0 for a name that was never counted.
    pub fn met(&self, name: &str) -> u64 {
        self.coverage.get(name).copied().unwrap_or(0)
    }
}

type Returned = Box<dyn Any + Send>;
type Scenario = Box<dyn FnOnce(Simulation) -> Pin<Box<dyn Future<Output = Returned>>> + Send>;

/// A handle on the simulated world, for scenarios. Cheap to clone.
#[derive(Clone)]
pub struct Simulation {
    world: Rc<World>,
}

impl fmt::Debug for Simulation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Simulation").field("load", &self.world.load()).finish_non_exhaustive()
    }
}

impl Simulation {
    /// Runs a scenario to its end on a new thread, and waits for it. The scenario's code is a task on node 0,
    /// whose clocks show true time.
    pub fn run<T, F>(
        seed: u64,
        options: Options,
        scenario: impl FnOnce(Simulation) -> F + Send + 'static,
    ) -> RunReport<T>
    where
        T: Send + 'static,
        F: Future<Output = T> + 'static,
    {
        let scenario: Scenario =
            Box::new(|sim| Box::pin(async { Box::new(scenario(sim).await) as Returned }));
        let RunReport { outcome, trace_hash, trace_entries, coverage, virtual_time, .. } =
            Simulation::run_boxed(seed, options, scenario);
        let outcome = match outcome {
            Outcome::Finished(value) => {
                Outcome::Finished(*value.downcast().expect("the scenario returns this type"))
            }
            Outcome::Panicked(message) => Outcome::Panicked(message),
        };
        RunReport { seed, outcome, trace_hash, trace_entries, coverage, virtual_time }
    }

    /// It has no type parameters, so the thread and the executor are compiled once for all scenarios.
    fn run_boxed(seed: u64, options: Options, scenario: Scenario) -> RunReport<Returned> {
        name_runs_in_panics();
        seawall_data::types::listpack::enable_lean_form();
        let (sink, varied) = (Handle::current(), Variation::current());
        // madsim makes std's hash maps repeatable only on a thread that has not used one before.
        #[allow(
            clippy::disallowed_methods,
            reason = "one thread hosts one run; nothing in the world can see it"
        )]
        let thread =
            std::thread::Builder::new().name(format!("seed {seed}")).stack_size(32 << 20).spawn(move || {
                let _lines = sink.map(|sink| sink.begin(World::moment));
                CURRENT.set(varied.map(|variation| (variation, Default::default())));
                (run_here(seed, options, scenario), CURRENT.take())
            });
        let joined = thread.map(std::thread::JoinHandle::join);
        match joined {
            Ok(Ok((report, varied))) => {
                CURRENT.set(varied);
                report
            }
            // `run_here` catches panics of the scenario, so this one is a bug of the simulator itself.
            Ok(Err(panic)) => std::panic::resume_unwind(panic),
            Err(error) => panic!("cannot start a thread: {error}"),
        }
    }
}

thread_local! {
    /// The seed of the run on this thread.
    static SEED: Cell<Option<u64>> = const { Cell::new(None) };
    /// Whether `shrink` only tries this run. Most such runs end in a panic at their time limit.
    static IS_CANDIDATE: Cell<bool> = const { Cell::new(false) };
}

/// Makes every panic in a run print its seed, also where the panic aborts the process and no report follows.
fn name_runs_in_panics() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            if IS_CANDIDATE.get() {
                return;
            }
            before(panic);
            if let Some(seed) = SEED.get() {
                eprintln!("the run of seed {seed} panicked; the same seed repeats it");
            }
        }));
    });
}

fn run_here(seed: u64, options: Options, scenario: Scenario) -> RunReport<Returned> {
    SEED.set(Some(seed));
    crate::probe::begin(seed);
    let given_up = Variation::current().and_then(|it| it.time_limit);
    IS_CANDIDATE.set(given_up.is_some());
    let time_limit = options.time_limit.min(given_up.unwrap_or(Duration::MAX));
    let ended = catch_unwind(AssertUnwindSafe(|| {
        madsim::run(seed, time_limit, |host| {
            let world = World::new(seed, options, host as Rc<dyn Host>);
            World::enter(Some(Rc::clone(&world)));
            Variation::current().into_iter().for_each(|variation| branch(&world, variation));
            (Rc::clone(&world), execute(world, scenario))
        })
    }));
    let world = World::current();
    let mut report = match ended {
        Ok((value, facts)) => facts.report(seed, Outcome::Finished(value)),
        Err(panic) => Facts::of(&world).report(seed, Outcome::Panicked(message_of(&*panic))),
    };
    world.end();
    if let (Some(panic), Outcome::Finished(_)) = (world.take_late_panic(), &report.outcome) {
        report.outcome = Outcome::Panicked(format!("while the world was torn down: {}", message_of(&*panic)));
    }
    World::enter(None);
    report.coverage.append(&mut crate::probe::end());
    report
}

fn branch(world: &World, variation: Variation) {
    let mut branches = variation.branches.into_iter().peekable();
    world.observers.add(move |moment| {
        branches
            .next_if(|(at, _)| *at <= moment.now)
            .into_iter()
            .for_each(|(_, salt)| crate::random::add_salt(salt))
    });
}

/// Runs the scenario as a task of node 0, and collects the facts for the report before the world is torn
/// down.
async fn execute(world: Rc<World>, scenario: Scenario) -> (Returned, Facts) {
    let (sender, receiver) = oneshot::channel();
    let simulation = Simulation { world: Rc::clone(&world) };
    let task = async move {
        let value = scenario(simulation).await;
        // The receiver waits until the run is over, so this cannot fail.
        drop(sender.send(value));
    };
    world.spawn(world.life_of(NodeId::SCENARIO), Box::pin(task));
    let value = receiver.await.expect("the scenario's node is never stopped");
    let facts = Facts::of(&world);
    world.end();
    (value, facts)
}

struct Facts {
    trace_hash: u64,
    trace_entries: u64,
    coverage: Coverage,
    virtual_time: Duration,
}

impl Facts {
    fn of(world: &World) -> Facts {
        world.on_env(|env| Facts {
            trace_hash: env.trace.hash(),
            trace_entries: env.trace.entries(),
            coverage: env.coverage.clone(),
            virtual_time: Duration::from_nanos(env.now),
        })
    }

    fn report<T>(self, seed: u64, outcome: Outcome<T>) -> RunReport<T> {
        let Facts { trace_hash, trace_entries, virtual_time, .. } = self;
        RunReport { seed, trace_hash, trace_entries, outcome, coverage: self.coverage.report(), virtual_time }
    }
}

fn message_of(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("a panic without a message").to_string()
}

/// Nodes.
impl Simulation {
    /// Adds a node and starts its process. `start` is called again at each restart. The process ends when its
    /// future does.
    ///
    /// # Panics If another node has that address.
    pub fn add_node<F: Future<Output = ()> + 'static>(
        &self,
        name: &str,
        ip: impl Into<IpAddr>,
        start: impl Fn() -> F + 'static,
    ) -> NodeId {
        self.world.add_node(name, ip.into(), Rc::new(move || Box::pin(start())))
    }

    /// Starts a node again after a crash or a power loss. A running process is crashed first.
    pub fn restart(&self, node: NodeId) {
        self.world.restart(node);
    }

    /// Ends the process as `kill -9` does: the kernel closes its sockets and keeps what was written to files.
    pub fn crash(&self, node: NodeId) {
        self.world.crash(node);
    }

    /// Ends the process as [`Simulation::crash`] does, right after this many further sends on any of its sockets.
    /// That is mostly in the middle of a poll.
    pub fn crash_after_sends(&self, node: NodeId, sends: u64) {
        let life = self.world.life_of(node);
        self.world.on_network(|network, _| network.limit_sends(life, sends));
    }

    /// Takes the machine's power away: peers hear nothing, and unsynced writes may be lost or torn.
    pub fn power_loss(&self, node: NodeId) {
        self.world.lose_power(node);
    }

    /// Stops the process as SIGSTOP does: no task runs, while the kernel still acknowledges and buffers.
    pub fn pause(&self, node: NodeId) {
        self.world.pause(node);
    }

    /// Continues a stopped process as SIGCONT does.
    pub fn resume(&self, node: NodeId) {
        self.world.resume(node);
    }

    /// Continues the process if it is stopped.
    pub fn resume_if_paused(&self, node: NodeId) {
        if self.status(node) == Status::Paused {
            self.resume(node);
        }
    }

    /// The current status of a node.
    pub fn status(&self, node: NodeId) -> Status {
        self.world.status(node)
    }

    /// Why the node's last server did not start, or could not go on.
    #[doc(hidden)]
    pub fn error_of(&self, node: NodeId) -> Option<String> {
        self.world.on_env(|env| env.node(node).error.clone())
    }

    /// How often a task of a node was polled so far. While this number stays the same, the state of its
    /// process does too.
    pub fn polls_of(&self, node: NodeId) -> u64 {
        self.world.on_env(|env| env.node(node).polls)
    }

    /// Runs a future as another task of a node's process. Returns `None` if the process ends before the
    /// future does.
    pub fn run_on<T: 'static, F: Future<Output = T> + 'static>(
        &self,
        node: NodeId,
        future: F,
    ) -> impl Future<Output = Option<T>> + use<T, F> {
        let (sender, receiver) = oneshot::channel();
        let task = async move { drop(sender.send(future.await)) };
        self.world.spawn(self.world.life_of(node), Box::pin(task));
        async move { receiver.await.ok() }
    }

    /// A random stream for one consumer in the scenario, such as a workload or a fault injector.
    pub fn random(&self, consumer: &str, number: u64) -> Random {
        self.world.on_env(|env| env.seeds.stream(&format!("scenario: {consumer}"), number))
    }

    /// Counts an event under this name, for the report's coverage.
    pub fn count(&self, name: &str) {
        tracing::info!(at = ?self.true_time(), "{name}");
        events::note(|| What::Counted(name.to_owned()));
        self.world.on_env(|env| env.coverage.count_named(name));
    }

    /// Adds an entry to the trace, so that runs which differ in it have different hashes.
    pub fn record(&self, first: u64, second: u64) {
        self.world.on_env(|env| env.record(Kind::Scenario, first, second));
    }

    /// Leaves the contents of segments and files out of the trace. The keys of TLS do not come from the seed, so only the
    /// lengths of encrypted bytes are the same in each run.
    pub fn trace_only_lengths(&self) {
        self.world.on_env(|env| env.trace.is_blind = true);
    }

    /// How often something was counted so far.
    pub fn counted(&self, counter: Counter) -> u64 {
        self.world.on_env(|env| env.coverage.of(counter))
    }

    /// How often something was counted so far, by its name in the report.
    pub fn counted_by_name(&self, name: &str) -> u64 {
        self.world.on_env(|env| env.coverage.report().get(name).copied().unwrap_or(0))
    }

    /// True time since the run began. No node can see it.
    pub fn true_time(&self) -> Duration {
        self.world.on_env(|env| Duration::from_nanos(env.now))
    }
}

/// Clocks.
impl Simulation {
    /// Steps a node's wall clock by this many microseconds.
    pub fn jump_wall_clock(&self, node: NodeId, micros: i64) {
        self.world.change_clock(node, Counter::ClockJumps, |clock, _| clock.jump_wall(micros));
        faults::instant(FaultKind::ClockJump, &[node], || format!("{:+.3} s", micros as f64 / 1e6));
    }

    /// From now on both clocks of the node run fast by this many parts per billion of true time.
    pub fn set_clock_drift(&self, node: NodeId, parts_per_billion: i64) {
        self.world
            .change_clock(node, Counter::ClockDrifts, |clock, now| clock.set_drift(now, parts_per_billion));
        let rate = || (parts_per_billion != 0).then(|| format!("{:+.3} %", parts_per_billion as f64 / 1e7));
        faults::lasting(FaultKind::ClockDrift, &[node], rate);
    }

    /// A node's monotonic clock, for invariants about its leases.
    pub fn monotonic_clock_of(&self, node: NodeId) -> Monotonic {
        self.world.on_env(|env| env.node(node).clock.monotonic(env.now))
    }

    /// A node's wall clock, for invariants that compare nodes.
    pub fn wall_clock_of(&self, node: NodeId) -> UnixTime {
        self.world.on_env(|env| env.node(node).clock.wall(env.now))
    }
}

/// The network.
impl Simulation {
    /// Changes one direction of one link.
    pub fn change_link(&self, from: NodeId, to: NodeId, change: impl FnOnce(&mut LinkSettings)) {
        self.world.on_network(|network, env| {
            network.links.change(from, to, change);
            faults::link_changed(from, to, network.links.settings(from, to));
            env.record(Kind::Fault, u64::from(from.0) << 32 | u64::from(to.0), Counter::LinkChanges as u64);
            env.count(Counter::LinkChanges);
        });
    }

    /// Changes the common settings, which hold for all links that were not changed individually.
    pub fn change_all_links(&self, change: impl FnOnce(&mut LinkSettings)) {
        self.world.on_network(|network, env| {
            network.links.change_common(|link| {
                change(link);
                faults::all_links_changed(link);
            });
            env.record(Kind::Fault, u64::MAX, Counter::LinkChanges as u64);
            env.count(Counter::LinkChanges);
        });
    }

    /// Cuts or restores one direction of a link.
    pub fn set_cut(&self, from: NodeId, to: NodeId, cut: bool) {
        self.change_link(from, to, |link| link.down = cut);
    }

    /// Cuts the links between the nodes of two groups, in both directions.
    pub fn partition(&self, group: &[NodeId], others: &[NodeId]) {
        faults::partition(group, others);
        self.set_cut_between(group, others, true);
    }

    /// Restores the links between the nodes of two groups, in both directions.
    pub fn join(&self, group: &[NodeId], others: &[NodeId]) {
        self.set_cut_between(group, others, false);
    }

    /// Gives every link the common settings again.
    pub fn heal(&self) {
        self.world.on_network(|network, env| {
            network.links.forget_changes();
            faults::links_healed();
            env.record(Kind::Fault, u64::MAX - 1, Counter::LinkChanges as u64);
            env.count(Counter::LinkChanges);
        });
    }

    /// Whether the link from one node to another is cut.
    pub fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.world.on_network(|network, _| network.links.settings(from, to).down)
    }

    /// How long a link that is or was throttled still needs for what it has been passed.
    #[doc(hidden)]
    pub fn link_backlog(&self, from: NodeId, to: NodeId) -> Duration {
        let nanos =
            self.world.on_network(|network, env| network.links.drained_at(from, to).saturating_sub(env.now));
        Duration::from_nanos(nanos)
    }

    /// Whether no single link is cut, slow or otherwise changed.
    pub fn is_network_sound(&self) -> bool {
        self.world.on_network(|network, _| network.links.are_equal())
    }

    /// Resets every connection between two nodes. Both ends learn of it at once. Returns the number of
    /// connections.
    pub fn reset_connections(&self, one: NodeId, other: NodeId) -> usize {
        faults::instant(FaultKind::Reset, &[one, other], String::new);
        self.world.on_network(|network, env| network.reset_between(env, one, other))
    }

    /// Sets the probability that a read or write on a stream transfers fewer bytes than it could.
    pub fn set_short_io(&self, probability: f64) {
        faults::lasting(FaultKind::ShortIo, &[], || (probability > 0.0).then(String::new));
        self.world.on_network(|network, _| network.set_short_io(probability));
    }

    fn set_cut_between(&self, group: &[NodeId], others: &[NodeId], cut: bool) {
        for (&one, &other) in group.iter().flat_map(|one| others.iter().map(move |other| (one, other))) {
            self.set_cut(one, other, cut);
            self.set_cut(other, one, cut);
        }
    }
}

/// Programs.
impl Simulation {
    /// Puts a program at this path on all machines. `run` gets the words with which it is called, its path
    /// first. It returns how long the program runs, and how it ends.
    pub fn add_program(&self, path: &str, run: impl Fn(&[String]) -> (Duration, Ended) + 'static) {
        self.world.programs.add(path, Rc::new(run));
    }
}

/// Host names.
impl Simulation {
    /// From now on this name leads to these nodes, in this order, as after a change in DNS. Without any it
    /// does not exist. Unless it is changed, the name of a node leads to that node.
    pub fn change_name(&self, name: &str, nodes: &[NodeId]) {
        faults::instant(FaultKind::NameChange, nodes, || name.to_owned());
        self.world.on_network(|network, env| {
            let addresses = nodes.iter().map(|node| env.node(*node).ip).collect();
            network.names.change(env, name, addresses);
        });
    }

    /// Changes how the lookups of host names behave.
    pub fn change_lookups(&self, change: impl FnOnce(&mut LookupSettings)) {
        self.world.on_network(|network, _| change(&mut network.names.settings));
    }
}

/// Disks.
impl Simulation {
    /// Changes the settings of a node's disk.
    pub fn change_disk(&self, node: NodeId, change: impl FnOnce(&mut DiskSettings)) {
        self.world.on_disk(node, |disk, env| {
            change(&mut disk.settings);
            faults::disk_changed(node, &disk.settings);
            env.record(Kind::Fault, u64::from(node.0), 200);
        });
    }

    /// Sets a trap on a node's disk. It may end the process: see [`Simulation::strikes`].
    pub fn set_trap(&self, node: NodeId, trap: Trap) {
        self.world.on_disk(node, |disk, env| {
            disk.set_trap(trap);
            env.record(Kind::Fault, u64::from(node.0), 201);
        });
    }

    /// Removes all traps from a node's disk.
    pub fn clear_traps(&self, node: NodeId) {
        self.world.on_disk(node, |disk, _| disk.clear_traps());
    }

    /// What the traps on a node's disk have done so far.
    pub fn strikes(&self, node: NodeId) -> Vec<Strike> {
        self.world.on_disk(node, |disk, _| disk.strikes().to_vec())
    }

    /// The times at which a node's disk failed or was slow, since the last call.
    pub fn take_disk_troubles(&self, node: NodeId) -> Vec<Trouble> {
        self.world.on_disk(node, |disk, _| disk.take_troubles())
    }

    /// Bytes in use on a node's disk.
    pub fn used_bytes(&self, node: NodeId) -> u64 {
        self.world.on_disk(node, |disk, _| disk.used_bytes())
    }

    /// Flips one bit of the byte at this position of a file.
    pub fn rot_at(&self, node: NodeId, path: &Path, position: u64) -> io::Result<()> {
        faults::instant(FaultKind::FlippedBit, &[node], || path.display().to_string());
        self.world.on_disk(node, |disk, env| disk.rot_at(env, path, position))
    }

    /// Flips one random bit of a file. Returns the position of its byte, or `None` for an empty file.
    pub fn rot(&self, node: NodeId, path: &Path) -> io::Result<Option<u64>> {
        faults::instant(FaultKind::FlippedBit, &[node], || path.display().to_string());
        self.world.on_disk(node, |disk, env| disk.rot(env, path))
    }

    /// Replaces a node's disk by an empty one. The node should be down.
    pub fn erase_disk(&self, node: NodeId) {
        faults::instant(FaultKind::ErasedDisk, &[node], String::new);
        self.world.on_disk(node, |disk, env| disk.erase(env));
    }

    /// A file's content as the node's kernel would show it, whether the node is up or down. Disk faults do
    /// not apply.
    pub fn read_file(&self, node: NodeId, path: &Path) -> io::Result<Vec<u8>> {
        self.world.on_disk(node, |disk, _| disk.peek(path))
    }

    /// Puts a durable file on a node's disk, as an operator might before a start.
    pub fn write_file(&self, node: NodeId, path: &Path, content: &[u8]) -> io::Result<()> {
        if self.read_file(node, path).is_ok() {
            faults::instant(FaultKind::ReplacedFile, &[node], || path.display().to_string());
        }
        self.world.on_disk(node, |disk, env| disk.place(env, path, content))
    }

    /// The names in a directory of a node's disk.
    pub fn list_files(&self, node: NodeId, directory: &Path) -> io::Result<Vec<String>> {
        self.world.on_disk(node, |disk, _| disk.list(directory))
    }
}
