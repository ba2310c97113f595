//! Records for which seconds this node had all writes of its deployment, for `seawall restore --until`. It runs only
//! while the AOF gets timestamps. [`seawall_data::persistence::aof::gaps`] has the format.
//!
//! A second is a gap unless something shows otherwise. So a node that is stopped or paused needs to record nothing.
//!
//! | file | what it does |
//! |---|---|
//! | `rules` | decides what the evidence shows. Pure |
//! | `probing` | gets the evidence of a replica, and of a member of a group |
//! | `answer` | reads what a primary says of itself. Pure |
//! | `file` | writes the gap file |
//! | `state` | what is kept in memory, and read at the start |

mod answer;
mod file;
mod probing;
mod rules;
pub(super) mod state;

use std::rc::Rc;

use seawall_engine::Engine;
use seawall_ha::replication::Replica;
use seawall_runtime::{Now, Runtime};

use crate::clock::now;
use crate::shared::Shared;
use rules::{Heard, Tracker};
use state::GapFile;

/// Runs periodically.
pub(crate) fn record_gaps<R: Runtime>(shared: &Rc<Shared<R>>) {
    if !open_if_wanted(shared) {
        return;
    }
    note_role(shared);
    if needs_probes(shared) && !std::mem::replace(&mut shared.aof.borrow_mut().gaps.is_probing, true) {
        R::spawn(probing::run(shared.clone()));
    }
    file::save(shared);
}

/// Returns whether gaps are recorded.
fn open_if_wanted<R: Runtime>(shared: &Shared<R>) -> bool {
    let (engine, log) = (shared.engine.borrow(), &mut *shared.aof.borrow_mut());
    let home = log.owned.aof_home().filter(|_| engine.config.writes_aof_timestamps());
    log.gaps.open.take_if(|(_, file)| file.path.parent() != home);
    if let Some(home) = home.filter(|_| log.gaps.open.is_none() && engine.aof.policy.collects()) {
        let (file, at) = (GapFile::read::<R>(home, &engine.config.appendfilename), R::wall_clock());
        log.gaps.changed_seconds = at.seconds();
        log.gaps.open = Some((Tracker::new(file.saved.clone(), at.millis()), file));
    }
    log.gaps.open.is_some()
}

fn needs_probes<R: Runtime>(shared: &Shared<R>) -> bool {
    let engine = shared.engine.borrow();
    shared.aof.borrow().gaps.open.is_some() && (engine.replication.is_replica() || engine.group.is_some())
}

fn note_role<R: Runtime>(shared: &Shared<R>) {
    let (engine, mut log, at) = (shared.engine.borrow(), shared.aof.borrow_mut(), now::<R>());
    let Some((tracker, _)) = &mut log.gaps.open else { return };
    match &engine.replication.upstream {
        Some(primary) => tracker.on_following(&primary.place()),
        None if engine.group.is_some() => tracker.on_following(""),
        None => tracker.on_leading(heard_replicas(&engine, at), is_fenced(&engine, at), at.wall.millis()),
    }
}

/// Tools that read the stream have no port, and cannot be promoted.
fn heard_replicas(engine: &Engine, at: Now) -> Vec<Heard> {
    let heard = |it: &Replica| Heard {
        address: format!("{} {}", it.address(), it.port),
        at_ms: at.wall.millis() - it.silent_for(at.mono).as_millis() as i64,
    };
    engine.replication.replicas.values().filter(|it| it.port != 0 && it.is_online()).map(heard).collect()
}

/// Whether this primary refuses writes because another may have taken its place.
fn is_fenced(engine: &Engine, at: Now) -> bool {
    engine.good_replicas(at.mono) < engine.config.min_replicas_to_write as usize
        || engine.cluster.as_ref().is_some_and(|it| it.down().is_some())
}
