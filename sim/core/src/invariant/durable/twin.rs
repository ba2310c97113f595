//! A twin: a second node that starts on a copy of a disk. It runs the code of a real start, in a world of its own
//! that shares no clock, random stream or trace with the run.

use std::cell::{Cell, RefCell};
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Wake, Waker};

use seawall_commands as commands;
use seawall_config::Config;
use seawall_engine::group::Data;
use seawall_engine::{Engine, Identity};
use seawall_node::{Faults, Node, NodeOptions};

pub(super) use crate::bare_engine::apart;
use crate::clock::Nanos;
use crate::coverage::Counter;
use crate::options::Options;
use crate::runtime::SimRuntime;
use crate::tasks::LocalFuture;
use crate::world::{Host, World};

/// The twin's wall clock is ten years behind, so that no key expires while it is compared.
const BEHIND_MICROS: i64 = 10 * 365 * 86_400 * 1_000_000;
/// A start that takes longer hangs.
const START_MAX: Nanos = 3_600_000_000_000;

/// The files of a disk, with their paths.
pub(super) type Remains = Vec<(PathBuf, Vec<u8>)>;

/// The twin once it has started, or why it has ended.
type Started = Rc<RefCell<Option<Result<Rc<Node<SimRuntime>>, String>>>>;

/// The configuration of a node, without all that its twin does not need to load the data.
pub(in crate::invariant) fn config_like(original: &Config, has_aof: bool) -> Config {
    let (mut config, usual) = (original.clone(), Config::default());
    (config.port, config.bind, config.tls) = (usual.port, usual.bind.clone(), usual.tls.clone());
    config.http = usual.http.clone();
    config.unixsocket.clear();
    config.aclfile.clear();
    config.cluster = usual.cluster.clone();
    config.cluster.enabled = original.cluster.enabled && original.group.is_enabled() && has_aof;
    (config.io_threads, config.maxmemory_bytes) = (1, 0);
    (config.appendonly, config.aof_load_truncated) = (has_aof, true);
    // A member starts only from its AOF. Its RDB file is for a single server.
    if !has_aof {
        config.group = usual.group.clone();
    }
    if config.flex().is_some() { crate::deployment::config_of(config, b"enable-flex no\n") } else { config }
}

/// Starts a twin, and reads its engine as soon as it has loaded these files. Returns why it does not start.
pub(in crate::invariant) fn load<T>(
    files: &Remains,
    config: Config,
    look: impl FnOnce(&Engine) -> T,
) -> Result<T, String> {
    apart(|| {
        let executor = Rc::new(Executor::default());
        let world = World::new(0, Options::default(), executor.clone());
        let outer = World::enter(Some(world.clone()));
        let started = start(&world, files, config);
        executor.run_until(&world, || has_loaded(&started));
        let is_loaded = has_loaded(&started);
        let outcome = started.take().filter(|_| is_loaded).unwrap_or_else(|| Err("its start hangs".into()));
        let seen = outcome.map(|node| node.inspect(look));
        world.end();
        drop(executor.shells.take());
        World::enter(outer);
        seen
    })
}

fn start(world: &Rc<World>, files: &Remains, config: Config) -> Started {
    let started = Started::default();
    let result = started.clone();
    let process = move || -> LocalFuture { Box::pin(serve(config.clone(), result.clone())) };
    let node = world.add_node("twin", [10, 254, 0, 1].into(), Rc::new(process));
    world.change_clock(node, Counter::ClockJumps, |clock, _| clock.jump_wall(-BEHIND_MICROS));
    for (path, bytes) in files {
        world.on_disk(node, |disk, env| disk.place(env, path, bytes)).expect("an empty disk takes any file");
    }
    started
}

async fn serve(config: Config, started: Started) {
    let faults = Faults { simulated_scripts: true, ..Faults::default() };
    let (table, identity) = (crate::loadable::with_host(commands::table(), &config), Identity::default());
    let options = NodeOptions { table, config, host: Box::new(|_, _| Ok(())), identity, faults };
    let node = Node::start(options).map(Rc::new).map_err(|error| error.to_string());
    started.replace(Some(node.clone()));
    if let Ok(node) = node
        && let Err(error) = node.stopped().await
    {
        started.replace(Some(Err(error.to_string())));
    }
}

fn has_loaded(started: &Started) -> bool {
    match &*started.borrow() {
        Some(Ok(node)) => node.inspect(|engine| match &engine.group {
            Some(state) if state.group.has_stopped() => true,
            Some(state) if state.group.has_log() => state.data != Data::Invalid,
            // Until its group is formed, a member loads its files as a single server does.
            _ => engine.persistence.loading().is_none(),
        }),
        Some(Err(_)) => true,
        None => false,
    }
}

/// Polls tasks in turn. madsim cannot do that here, since it is in the middle of the run.
#[derive(Default)]
struct Executor {
    now: Cell<Nanos>,
    shells: RefCell<Vec<(Arc<Woken>, LocalFuture)>>,
}

struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl Host for Executor {
    fn now(&self) -> Nanos {
        self.now.get()
    }

    fn run_shell(&self, shell: LocalFuture) {
        self.shells.borrow_mut().push((Arc::new(Woken(AtomicBool::new(true))), shell));
    }

    fn kick(&self) {}
}

impl Executor {
    fn run_until(&self, world: &World, is_done: impl Fn() -> bool) {
        while !is_done() {
            if self.poll_next() {
                continue;
            }
            let Some(next) = world.next_event_at().filter(|next| *next < START_MAX) else { return };
            self.now.set(next.max(self.now.get()));
            world.run_due();
        }
    }

    /// Returns whether a task was ready.
    fn poll_next(&self) -> bool {
        let is_ready = |(woken, _): &(Arc<Woken>, _)| woken.0.swap(false, Ordering::Relaxed);
        let Some(index) = self.shells.borrow().iter().position(is_ready) else { return false };
        let (woken, mut shell) = self.shells.borrow_mut().remove(index);
        if shell.as_mut().poll(&mut Context::from_waker(&Waker::from(woken.clone()))).is_pending() {
            self.shells.borrow_mut().push((woken, shell));
        }
        true
    }
}
