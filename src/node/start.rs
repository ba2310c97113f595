//! A running node: starts its tasks, loads its data, stops it.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::tuned;
use seawall_engine::shutdown::Safeguards;
use seawall_engine::{Engine, Shutdown, random_id, warn_of_small_memory};
use seawall_runtime::{Phase, Runtime};
use tracing::info;

use super::clients::accept_from;
use super::clock::{TICK_MAX, now};
use super::cluster::{self, Resources};
use super::flex::{self, opening::Opened};
use super::listeners::{self, Listeners};
use super::options::NodeOptions;
use super::shared::Shared;
use super::wire::Secured;
use super::{audit, cron, group, http, persistence, replication, sentinel, shutdown};

/// A load of less than this takes only a moment, unless the machine is busy or its disk is slow.
const LONG_LOAD_BYTES_MIN: u64 = 64 << 10;
/// Clients wait at most this long for a start that has little to load.
const SHORT_START_MAX: Duration = Duration::from_secs(5);

/// A running node.
pub struct Node<R: Runtime> {
    flex: Option<Rc<Opened>>,
    shared: Rc<Shared<R>>,
}

impl<R: Runtime> Node<R> {
    /// Opens the listeners and starts the tasks.
    ///
    /// Fails if it cannot listen on an address, which the message names.
    pub fn start(options: impl Into<NodeOptions>) -> io::Result<Node<R>> {
        let NodeOptions { mut config, table, host, mut identity, faults } = options.into();
        config.fit_for_sidecar();
        if config.sentinel.is_none() && !config.proxy.is_sidecar() {
            persistence::resume_aof::<R>(&mut config)?;
        }
        identity.started = now::<R>();
        identity.run_id = random_id(R::random);
        identity.startup_memory_bytes = R::process_memory().allocated as usize;
        let tls = Secured::new::<R>(&config)?;
        let listeners = listeners::open::<R>(&config)?;
        let proxy = super::proxy::open::<R>(&config)?;
        let http_listeners = http::open::<R>(&config)?;
        info!("Server initialized");
        let mut engine = Engine::new(config, table, identity, R::random());
        engine.stopwatch = R::stopwatch;
        engine.entropy = Some(R::random);
        engine.test_clock.is_movable = R::has_movable_clock();
        engine.io_threads.faults = faults.lanes;
        engine.accounts.faults = faults.access;
        engine.replication.faults = faults.replication;
        engine.scripts.is_simulated = faults.simulated_scripts;
        super::regions::state_file::load::<R>(&mut engine)?;
        let is_sentinel = engine.config.sentinel.is_some();
        let has_bus = engine.config.has_bus();
        let audit = audit::open::<R>(&mut engine)?;
        let flex = flex::opening::open::<R>(&mut engine)?;
        warn_of_small_memory(&engine);
        let bus = has_bus.then(|| cluster::load::<R>(&mut engine, faults.cluster)).transpose()?;
        // Modules ask for the ID of their node, and a member tells the others of its modules.
        if engine.config.may_have_modules() || !engine.config.loadable.lines.is_empty() {
            seawall_engine::host::start(&mut engine, persistence::write_in_child, now::<R>())
                .map_err(io::Error::other)?;
        }
        super::users::load::<R>(&mut engine)?;
        let member = group::load::<R>(&mut engine, faults.group)?;
        let found = if is_sentinel {
            sentinel::load::<R>(&mut engine, faults.sentinel)?;
            None
        } else if engine.config.proxy.is_sidecar() {
            None
        } else {
            if !engine.identity.config_file.is_empty() {
                crate::config_file::remove_leftovers::<R>(engine.identity.config_file.as_ref());
            }
            Some(persistence::find::<R>(&mut engine)?)
        };
        let shared = Rc::new(Shared::new(engine, host, faults, Rc::new(tls)));
        let found = found.and_then(|(found, owned)| {
            shared.aof.borrow_mut().owned = owned;
            found
        });
        if is_sentinel {
            R::spawn(sentinel::run(shared.clone()));
        } else {
            R::spawn(replication::following::link::run(shared.clone()));
        }
        member.into_iter().for_each(|member| group::start(&shared, member, accept_from));
        super::strong::start(&shared);
        super::host::start(&shared);
        proxy.into_iter().for_each(|proxy| super::proxy::start(&shared, proxy));
        http::start(&shared, http_listeners);
        flex.iter().for_each(|opened| R::spawn(flex::run(shared.clone(), opened.clone())));
        audit.into_iter().for_each(|writer| R::spawn(writer.run(shared.clone())));
        R::spawn(cron::run(shared.clone()));
        R::spawn(super::state::run(shared.clone()));
        if shared.engine.borrow().config.region.is_enabled() {
            R::spawn(super::regions::run(shared.clone()));
            R::spawn(super::regions::state_file::run(shared.clone()));
        }
        match found {
            Some(plan) => R::spawn(bring_up(shared.clone(), plan, listeners, bus)),
            None => begin_serving(&shared, Some(listeners), bus),
        }
        Ok(Node { flex, shared })
    }

    /// Waits until the node has stopped: by SHUTDOWN, by [`Node::stop`], or because of the returned error.
    pub async fn stopped(&self) -> io::Result<()> {
        let stopped = self.shared.stopped().await;
        // If it stays, the next start empties it.
        self.flex.iter().for_each(|opened| _ = R::remove(&opened.path));
        stopped
    }

    /// Lets another server use the AOF. The node must have stopped in order, and none of its tasks may run afterwards.
    #[doc(hidden)]
    pub fn unlock_aof(&self) {
        self.shared.aof.borrow_mut().owned.leave_aof();
    }

    /// Does the same as SHUTDOWN, and waits for it. Returns false if the node keeps running because it cannot
    /// save.
    pub async fn prepare_to_stop(&self, how: Shutdown) -> bool {
        shutdown::run(&self.shared, how, Safeguards::default()).await
    }

    /// Stops the node without saving.
    pub fn stop(&self) {
        self.shared.stop();
    }

    /// Handles SIGTERM, or SIGINT if `is_interrupt` is set: begins a shutdown like SHUTDOWN.
    /// [`Node::stopped`] reports its end. Returns false for a SIGINT that follows another signal. Then the
    /// caller must end the process at once.
    pub fn on_signal(&self, is_interrupt: bool, how: Shutdown) -> bool {
        let is_patient = self.shared.engine.borrow_mut().shutdown.on_signal(is_interrupt);
        if is_patient {
            let safeguards = Safeguards::on_signal(&self.shared.engine.borrow().config, is_interrupt);
            shutdown::begin(&self.shared, how, safeguards);
        } else {
            persistence::remove_temporary::<R>(&self.shared.engine.borrow().config);
        }
        is_patient
    }

    /// Gives read access to the engine, for tests and the simulator.
    pub fn inspect<T>(&self, look: impl FnOnce(&Engine) -> T) -> T {
        let was_inspected = self.flex.as_ref().is_some_and(|it| it.is_inspected.replace(true));
        let seen = look(&self.shared.engine.borrow());
        self.flex.iter().for_each(|it| it.is_inspected.set(was_inspected));
        seen
    }
}

/// Loads the data from disk. If that takes long, clients are accepted meanwhile and get `-LOADING`.
async fn bring_up<R: Runtime>(
    shared: Rc<Shared<R>>,
    plan: persistence::Plan<R>,
    listeners: Listeners<R>,
    bus: Option<Resources<R>>,
) {
    R::tell_phase(Phase::Loading);
    let mut listeners = Some(listeners);
    let mut is_long = std::pin::pin!(until_start_is_long(&shared));
    let mut work = std::pin::pin!(async {
        persistence::backup::recover(&shared).await;
        if !group::has_files(&shared.engine.borrow()) {
            persistence::bring_up(&shared, plan).await?;
        }
        group::bring_up(&shared).await
    });
    let ended = loop {
        tokio::select! {
            biased;
            () = &mut is_long, if listeners.is_some() => {
                listeners.take().into_iter().for_each(|listeners| accept_from(&shared, listeners));
            }
            ended = &mut work => break ended,
        }
    };
    match ended {
        Ok(()) => begin_serving(&shared, listeners, bus),
        Err(e) => shared.fail(e),
    }
}

/// Ends when clients should no longer wait for the start. Scripts send their first request as soon as the port is open,
/// and Redis refuses it only during a long load. So the syncs of a new AOF are no reason for `-LOADING`.
async fn until_start_is_long<R: Runtime>(shared: &Shared<R>) {
    let began = R::now();
    loop {
        R::sleep(TICK_MAX).await;
        if has_long_load(&shared.engine.borrow()) || R::now() - began >= SHORT_START_MAX {
            return;
        }
    }
}

fn has_long_load(engine: &Engine) -> bool {
    let bytes = engine.persistence.loading().map_or(0, |load| load.total_bytes);
    bytes >= tuned!(LONG_LOAD_BYTES_MIN, 1024..=4096) || engine.config.key_load_delay_us != 0
}

fn begin_serving<R: Runtime>(
    shared: &Rc<Shared<R>>,
    listeners: Option<Listeners<R>>,
    bus: Option<Resources<R>>,
) {
    if let Some(bus) = bus {
        cluster::start(shared, bus);
        crate::handoff::start(shared);
    }
    if shared.engine.borrow().is_in_cluster() {
        R::spawn(crate::handoff::requests::run(shared.clone()));
    }
    listeners.into_iter().for_each(|listeners| accept_from(shared, listeners));
    shared.engine.borrow_mut().observation.has_started = true;
    let as_region = seawall_engine::regions::check_start(&mut shared.engine.borrow_mut(), now::<R>());
    if let Err(why) = as_region {
        return shared.fail(io::Error::other(why));
    }
    // A region that has started waits for its peers, so it dials them at once.
    shared.region_news.notify_waiters();
    shared.engine.borrow().warn_of_large_load();
    R::tell_phase(Phase::Serving);
    info!("Ready to accept connections");
}
