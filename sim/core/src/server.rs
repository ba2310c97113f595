//! Runs Seawall's server in the simulated world.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};

use seawall_commands as commands;
use seawall_config::Config;
use seawall_engine::table::CommandTable;
use seawall_engine::{Engine, Identity, Shutdown};
use seawall_node::{Faults, Node, NodeOptions};

use crate::bugs::{self, AnyBug, Bug};
use crate::environment::{Life, NodeId};
use crate::events::{self, FaultKind, Finding, What, faults};
use crate::runtime::SimRuntime;
use crate::world::World;

thread_local!(static PROCESSES: RefCell<BTreeMap<NodeId, Process>> = RefCell::default());

/// Reads the engine of the server or sentinel that a machine has started last, if that runs.
pub(crate) fn inspect<T>(machine: NodeId, look: impl FnOnce(&Engine) -> T) -> Option<T> {
    PROCESSES.with_borrow(|all| all.get(&machine)?.inspect(look))
}

/// The machines that have started a server or a sentinel.
pub(crate) fn machines() -> Vec<NodeId> {
    PROCESSES.with_borrow(|all| all.keys().copied().collect())
}

/// Checks each server and sentinel after each of its polls. `then` gets the first machine that fails.
#[doc(hidden)]
pub fn watch(mut check: impl FnMut(Life, &Engine) -> Option<Finding> + 'static, then: fn(&World, NodeId)) {
    let mut has_failed = false;
    World::current().observers.add(move |moment| {
        let check = |engine: &Engine| check(World::current().life_of(moment.polled), engine);
        if !has_failed && let Some(finding) = inspect(moment.polled, check).flatten() {
            has_failed = true;
            crate::replies::accuse(moment.polled, finding);
            then(&World::current(), moment.polled);
        }
    });
}

/// Starts a node, with an injected bug or without. Protected mode is off, because clients come from other
/// machines and there is no password.
pub fn start(bug: Option<Bug>, config: Config) -> std::io::Result<Node<SimRuntime>> {
    start_with_file(bug, config, "")
}

/// Starts a node that has a configuration file with this path. It may be a sentinel.
pub fn start_with_file(
    bug: Option<Bug>,
    config: Config,
    config_file: &str,
) -> std::io::Result<Node<SimRuntime>> {
    crate::probe::add_server();
    let config = crate::compression::add_options(World::current().life().node, config);
    let mut config = crate::features::add_options(crate::flex::configure(config));
    events::traffic::note_config(&config, crate::probe::is_stressed());
    let injected = AnyBug::of_run(bug);
    if let Some(bug) = injected {
        bug.configure(&mut config);
        crate::probe::inject(bug);
    }
    let mut switches =
        injected.map_or(Faults { simulated_scripts: true, ..Faults::default() }, AnyBug::faults);
    add_options(&mut config, &mut switches);
    crate::resources::size_disk(World::current().life().node, &config);
    let memory_limit_bytes = crate::flex::machine_memory_bytes(&config);
    let table = crate::loadable::with_host(table(bug, &config), &config);
    let options = NodeOptions {
        table: crate::overrides::observe_batches(crate::regions::observe(table)),
        config,
        host: Box::new(|_, _| Ok(())),
        identity: Identity { config_file: config_file.to_owned(), memory_limit_bytes, ..Identity::default() },
        faults: switches,
    };
    Node::start(options)
}

fn table(bug: Option<Bug>, config: &Config) -> CommandTable {
    match config.sentinel {
        Some(_) => commands::table_for(config),
        None if config.group.is_enabled() => {
            commands::table_of(&[bugs::commands_with(bug), commands::group::COMMANDS])
        }
        None => bugs::table(bug),
    }
}

/// The configuration of a server whose file is empty.
pub(crate) fn initial_config() -> Config {
    let mut config = Config::default();
    add_options(&mut config, &mut Faults::default());
    config
}

/// Adds the options that the seed has for a machine, in the order in which `start_with_file` adds them.
pub(crate) fn add_drawn_options(node: NodeId, config: Config) -> Config {
    crate::features::add_options(crate::flex::add_options(
        node,
        crate::compression::add_options(node, config),
    ))
}

/// What each start adds to the file, as a command line would. Unless `io-threads` is set, the seed gives all nodes of a
/// run the same number of I/O threads, from none to three.
fn add_options(config: &mut Config, switches: &mut Faults) {
    config.protected_mode = false;
    switches.simulated_scripts &= !crate::overrides::has_fast_scripts();
    switches.cluster.ignores_lease |= crate::overrides::is_like_redis();
    let mut random = World::current().on_env(|env| env.seeds.stream("threads", 0)).fixed();
    switches.lanes.small_bursts_max = random.pick(&[None, None, Some(1), Some(2)]);
    switches.lanes.moves_by_chance = true;
    config.io_threads_always_active = true;
    if !config.has_line("io-threads") {
        config.io_threads = 1 + random.below(4) as usize;
    }
}

/// Adds the lines of the running machine's configuration file. If one is refused, notes why the server does not start.
pub(crate) fn configure(mut config: Config, text: &[u8]) -> Option<Config> {
    let loaded = config.load("a simulated node", text, &mut |_| Ok(Vec::new()));
    loaded
        .map_err(|error| note_error(format!("does not start: '{}': {}", error.place.text, error.reason)))
        .ok()?;
    Some(config)
}

/// Notes why the server of the running machine has ended.
fn note_error(error: String) -> String {
    let world = World::current();
    world.on_env(|env| env.node_mut(world.life().node).error = Some(error.clone()));
    events::note(|| What::Error(error.clone()));
    error
}

/// A node's current process, if there is one, seen from outside the simulated world. Cheap to clone.
#[derive(Clone, Default)]
pub struct Process(Rc<RefCell<Weak<Node<SimRuntime>>>>);

impl std::fmt::Debug for Process {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Process").finish_non_exhaustive()
    }
}

impl Process {
    /// Runs a node to its end, and then reads its engine. Returns `None` if the node did not start or has
    /// failed.
    pub async fn run<T>(
        &self,
        bug: Option<Bug>,
        config: Config,
        last_look: impl FnOnce(&Engine) -> T,
    ) -> Option<T> {
        self.run_with_file(bug, config, "", last_look).await
    }

    /// Does the same with a node that has a configuration file.
    pub async fn run_with_file<T>(
        &self,
        bug: Option<Bug>,
        config: Config,
        config_file: &str,
        last_look: impl FnOnce(&Engine) -> T,
    ) -> Option<T> {
        Some(self.serve(bug, config, config_file).await.ok()?.inspect(last_look))
    }

    /// Runs a node to its end. Returns why it did not start or could not go on, and notes that for verdicts.
    #[doc(hidden)]
    pub async fn serve(
        &self,
        bug: Option<Bug>,
        config: Config,
        config_file: &str,
    ) -> Result<Rc<Node<SimRuntime>>, String> {
        let node = start_with_file(bug, config, config_file);
        let node = Rc::new(node.map_err(|e| note_error(format!("does not start: {e}")))?);
        self.0.replace(Rc::downgrade(&node));
        PROCESSES.with_borrow_mut(|all| all.insert(World::current().life().node, self.clone()));
        crate::search::add_server(self);
        crate::flex::add_server(self);
        let weak = Rc::downgrade(&node);
        events::servers::observe(move |look| weak.upgrade().map(|node| node.inspect(look)).is_some());
        node.stopped().await.map_err(|e| note_error(format!("cannot go on: {e}")))?;
        Ok(node)
    }

    /// Reads the engine, if the process runs.
    pub fn inspect<T>(&self, look: impl FnOnce(&Engine) -> T) -> Option<T> {
        Some(self.0.borrow().upgrade()?.inspect(look))
    }

    /// Handles SIGTERM, as a task of the process. The node stops in order, or keeps running if it cannot.
    pub fn terminate(&self) -> impl Future<Output = ()> + use<> {
        let node = self.0.borrow().upgrade();
        async move {
            if let Some(node) = node {
                faults::instant(FaultKind::Terminate, &[World::current().life().node], String::new);
                node.on_signal(false, Shutdown::default());
            }
        }
    }
}
