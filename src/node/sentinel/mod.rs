//! This node as a sentinel: does what the state machine in `seawall_ha::sentinel` asks for, and decides nothing.
//!
//! | file | what it does |
//! |---|---|
//! | `links` | the protocol of links to servers and other sentinels |
//! | `tasks` | what these tasks share |
//! | `scripts` | runs scripts |
//! | `saving` | writes the state to the configuration file |

mod links;
mod saving;
mod scripts;
pub(crate) mod tasks;

use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::saves::{Change, Saves};
use seawall_engine::{Engine, random_id};
use seawall_ha::sentinel::{Effect, Sentinel, SentinelFaults};
use seawall_runtime::{Monotonic, Runtime};
use tracing::{info, warn};

use super::clock::now;
use super::config_file::remove_leftovers;
use super::peer::link::Destination;
use super::saver::{self, StateFile};
use super::shared::Shared;

/// Reads the sentinel's directives. It cannot start without a file that it can write, because it must
/// remember its votes.
pub(super) fn load<R: Runtime>(engine: &mut Engine, faults: SentinelFaults) -> io::Result<()> {
    let invalid = |e: String| io::Error::new(io::ErrorKind::InvalidInput, e);
    let id = random_id(R::random);
    let at = now::<R>();
    let mut sentinel =
        Sentinel::load(&engine.config, id, R::random(), at.mono).map_err(|e| invalid(e.to_string()))?;
    sentinel.set_faults(faults);
    sentinel.set_executable_check(R::is_executable);
    info!("Sentinel ID is {}", sentinel.id());
    sentinel.groups().for_each(|group| info!("{}", group.fence_notice()));
    engine.sentinel = Some(Box::new(sentinel));
    remove_leftovers::<R>(&saving::file(engine));
    Ok(())
}

/// Ticks until the node ends.
pub(super) async fn run<R: Runtime>(shared: Rc<Shared<R>>) {
    R::spawn(watch_disk(shared.clone()));
    loop {
        with(&shared, |sentinel, now| sentinel.tick(now));
        let at = next_tick(&shared);
        tokio::select! {
            biased;
            () = wait_for_earlier_tick(&shared, at) => {}
            () = R::sleep_until(at) => {}
        }
    }
}

/// Tries a save when the disk begins to look unfit for one. Otherwise the first vote would show it, which is too late.
async fn watch_disk<R: Runtime>(shared: Rc<Shared<R>>) {
    let mut seemed_writable = true;
    loop {
        R::sleep(Duration::from_secs(1)).await;
        let seems_writable = saving::seems_writable::<R>(&saving::file(&shared.engine.borrow()));
        if std::mem::replace(&mut seemed_writable, seems_writable) && !seems_writable {
            with(&shared, |sentinel, _| _ = sentinel.request_save());
        }
    }
}

/// Waits until the sentinel asks for a tick before `at`.
async fn wait_for_earlier_tick<R: Runtime>(shared: &Shared<R>, at: Monotonic) {
    while next_tick(shared) >= at {
        shared.sentinel.had_input.notified().await;
    }
}

fn next_tick<R: Runtime>(shared: &Shared<R>) -> Monotonic {
    shared.engine.borrow().sentinel.as_ref().map_or(Monotonic(u64::MAX), |sentinel| sentinel.next_tick())
}

/// A save of sentinel.conf, with the state that the sentinel has when the file is written.
struct SentinelConf;

impl StateFile for SentinelConf {
    fn saves(engine: &Engine) -> Option<&Saves> {
        engine.sentinel.as_ref().map(|sentinel| sentinel.saves())
    }

    async fn write<R: Runtime>(self, shared: &Shared<R>) -> Result<(), String> {
        saving::save(shared).await
    }

    fn on_saved<R: Runtime>(shared: &Rc<Shared<R>>, result: Result<(), String>) {
        with(shared, |sentinel, now| sentinel.saved(result, now));
    }
}

/// Does what a command has asked for, and waits until its change is on disk. False if it cannot be saved.
pub(super) async fn wait_until_saved<R: Runtime>(shared: &Rc<Shared<R>>, change: Change) -> bool {
    flush_sentinel_effects(shared);
    saver::wait_until_saved::<R, SentinelConf>(shared, change).await.is_ok()
}

/// Gives the sentinel an input, and does what it asks for.
fn with<R: Runtime>(shared: &Rc<Shared<R>>, input: impl FnOnce(&mut Sentinel, Monotonic)) {
    if let Some(sentinel) = &mut shared.engine.borrow_mut().sentinel {
        sentinel.set_wall_clock(R::wall_clock());
        input(sentinel, R::now());
    }
    flush_sentinel_effects(shared);
}

/// Does what the sentinel has asked for. Call it after anything that may have changed its state.
fn flush_sentinel_effects<R: Runtime>(shared: &Rc<Shared<R>>) {
    let effects = shared.engine.borrow_mut().take_sentinel_effects();
    for effect in effects {
        match effect {
            Effect::Open { connection, host, port, known } => {
                let uses_tls = shared.engine.borrow().config.tls.replication;
                links::open(shared, connection, Destination { host, port, known, uses_tls });
            }
            Effect::Send(connection, bytes) => shared.sentinel.send(connection, &bytes),
            Effect::Close(connection) => shared.sentinel.close(connection),
            Effect::Save => saver::begin(shared, SentinelConf),
            Effect::Run(script) => R::spawn(scripts::run(shared.clone(), script)),
            Effect::Kill(number) => scripts::kill(shared, number),
            Effect::Crash => {
                warn!("Sentinel ends now because of SENTINEL SIMULATE-FAILURE");
                return R::exit(99);
            }
            // The engine has published it.
            Effect::Tell(_) | Effect::Report { .. } => {}
        }
    }
    shared.deliver();
    shared.sentinel.had_input.notify_one();
}
