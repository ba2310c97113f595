//! This node in a cluster: does what the state machine in `seawall_ha::cluster` asks for, and decides nothing.
//!
//! | file | what it does |
//! |---|---|
//! | `start` | locks and reads nodes.conf, and opens the bus port |
//! | `links` | the protocol of the bus, and how its links are accepted |
//! | `tasks` | what these tasks share |

mod links;
mod start;
pub(crate) mod tasks;

use std::rc::Rc;

use crate::replication::following::link::change_role;
use seawall_base::saves::{Change, Saves};

pub(super) use start::{Resources, dry_run, load};

use super::clock::now;
use super::config_file;
use super::effects::flush_effects;
use super::saver::{self, StateFile};
use super::shared::Shared;
use seawall_engine::Engine;
use seawall_ha::cluster::{Cluster, Effect, TICK};
use seawall_runtime::Runtime;

/// Joins the bus. The data must have been loaded: until then, the other nodes take this one for dead.
pub(super) fn start<R: Runtime>(shared: &Rc<Shared<R>>, Resources { listeners, lock }: Resources<R>) {
    shared.engine.borrow_mut().start_cluster(now::<R>());
    listeners.into_iter().for_each(|listener| R::spawn(links::accept_all(shared.clone(), listener)));
    R::spawn(run(shared.clone(), lock));
}

/// Ticks until the node ends, and holds the lock for as long.
async fn run<R: Runtime>(shared: Rc<Shared<R>>, _lock: R::File) {
    let mut next_tick = R::now();
    loop {
        shared.wait_while_frozen().await;
        if R::now() >= next_tick {
            next_tick = R::now() + TICK;
            shared.engine.borrow_mut().tick_cluster(now::<R>());
            shared.wake_following();
        }
        let is_busy = shared.engine.borrow_mut().drop_lost_keys(now::<R>());
        flush_effects(&shared);
        flush_cluster_effects(&shared);
        if is_busy {
            R::yield_now().await;
        } else {
            let _ = R::timeout(next_tick - R::now(), shared.bus.work.notified()).await;
        }
    }
}

/// Gives the state machine an input, and does what it asks for.
fn with<R: Runtime, T>(shared: &Rc<Shared<R>>, input: impl FnOnce(&mut Cluster) -> T) -> Option<T> {
    let result = shared.engine.borrow_mut().with_cluster(now::<R>(), input);
    flush_cluster_effects(shared);
    result
}

/// Does what the state machine has asked for.
pub(super) fn flush_cluster_effects<R: Runtime>(shared: &Rc<Shared<R>>) {
    // Blocked clients must get their redirections before a change of role would disconnect them.
    shared.engine.borrow_mut().obey_cluster(now::<R>());
    if shared.engine.borrow().has_outdated_role() {
        change_role(shared, Engine::adopt_cluster_role);
    }
    let effects = shared.engine.borrow_mut().cluster.as_mut().map(|cluster| cluster.take_effects());
    for effect in effects.into_iter().flatten() {
        match effect {
            Effect::Open(link, host, port) => links::open(shared, link, host, port),
            Effect::Attend(link) => shared.bus.wake_ups.wake(link),
            Effect::Save(text) => saver::begin(shared, NodesConf(text)),
        }
    }
    shared.deliver();
}

/// A save of nodes.conf, with the text that the state machine had when it asked for it.
struct NodesConf(String);

impl StateFile for NodesConf {
    fn saves(engine: &Engine) -> Option<&Saves> {
        engine.cluster.as_ref().map(|cluster| &cluster.saves)
    }

    async fn write<R: Runtime>(self, shared: &Shared<R>) -> Result<(), String> {
        let path = start::file(&shared.engine.borrow().config);
        config_file::replace::<R>(&path, |_| self.0.into_bytes()).await.map_err(|e| e.to_string())
    }

    fn on_saved<R: Runtime>(shared: &Rc<Shared<R>>, result: Result<(), String>) {
        with(shared, |cluster| cluster.saved(result));
    }
}

/// Does what a command has asked for, and waits until its change is on disk. The error says why it is not.
pub(super) async fn wait_until_saved<R: Runtime>(
    shared: &Rc<Shared<R>>,
    change: Change,
) -> Result<(), String> {
    flush_cluster_effects(shared);
    saver::wait_until_saved::<R, NodesConf>(shared, change).await
}
