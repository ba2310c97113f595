//! Each vote and each acknowledgement is a claim about a disk. A second node starts on what the worst power loss would
//! leave of it, and must know all that the member has told others.

use seawall_engine::Engine;
use seawall_engine::group::Data;
use seawall_ha::group::Position;
use seawall_ha::group::raft::Raft;

use crate::environment::NodeId;
use crate::invariant::durable::twin;
use crate::world::World;

/// `keeps_names` chooses between the two worst power losses. The error says what the second node lacks. Otherwise
/// `look` gets it, with the position of its data if it has any.
pub(super) fn check<T>(
    machine: NodeId,
    (engine, raft): (&Engine, &Raft),
    keeps_names: bool,
    look: impl FnOnce(&Engine, Position) -> T,
) -> Result<Option<T>, String> {
    let files = World::current().on_disk(machine, |disk, _| disk.remains(keeps_names));
    twin::load(&files, twin::config_like(&engine.config, true), |second| {
        compare(raft, second).map(|()| position_of(second).map(|at| look(second, at)))
    })?
}

fn position_of(engine: &Engine) -> Option<Position> {
    let state = engine.group.as_ref().filter(|state| state.follows_log() && !state.is_serving())?;
    state.group.raft()?.log().position(engine.replication.stream.offset())
}

fn compare(told: &Raft, second: &Engine) -> Result<(), String> {
    let state = second.group.as_ref().ok_or("it is no member")?;
    let found = state.group.raft().filter(|it| it.log().exists() && state.group.state_word() != "damaged");
    let log = found.ok_or_else(|| state.group.problem().unwrap_or_default())?.log();
    // A snapshot may be replacing the log.
    let synced = told
        .log()
        .position(told.log().synced())
        .filter(|it| it.offset > log.base() && !told.is_changing_files());
    match (&state.data, synced) {
        (Data::Failed(why), _) => Err(why.clone()),
        (_, Some(synced)) if !log.contains(synced) => {
            Err(format!("its log ends at {:?}, and it has synced {synced:?}", log.end()))
        }
        _ => Ok(()),
    }
}
