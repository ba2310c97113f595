//! Writes the node's place in the replication stream into the AOF, for a partial resync after a crash.
//! [`seawall_data::persistence::aof::log`] has the format.

use seawall_data::persistence::aof::Place;
use seawall_engine::Engine;
use seawall_engine::persistence::Position;
use seawall_runtime::Runtime;

use super::aof_writer::AofWriter;

/// `aof-checksum no` is for programs that cannot read such lines. A group's log has its own positions.
#[inline]
fn position(engine: &Engine) -> Option<Position> {
    let is_wanted = || engine.config.aof_checksum && !engine.config.group.is_enabled();
    engine.exact_position().filter(|_| is_wanted())
}

fn place(position: &Position) -> Place<'_> {
    Place { id: position.id.as_bytes(), offset: position.offset, db: position.db }
}

/// Adds the place after effects that were just taken from the engine. Returns its length.
#[inline]
pub(super) fn add<R: Runtime>(engine: &Engine, log: &mut AofWriter<R>) -> usize {
    let Some(position) = position(engine) else { return 0 };
    let AofWriter { held, places, sums, .. } = log;
    held.extend(|chunk| places.write(place(&position), sums, chunk))
}

/// Adds the place as a write of its own. All earlier actions must have been executed.
pub(super) fn append<R: Runtime>(engine: &mut Engine, log: &mut AofWriter<R>) {
    // Before its first manifest, an increment that is not empty would look like the rest of a lost AOF.
    let bytes = if engine.aof.policy.is_in_force() { add(engine, log) as u64 } else { 0 };
    if bytes > 0 {
        log.held.end_batch();
        engine.aof.decide(|policy, out| policy.on_annotation(R::now(), bytes, out));
    }
}

/// [`append`], if the replication stream has moved far without changing the data, or has another ID. The mark of an orderly
/// end must stay the last place.
pub(super) fn append_if_due<R: Runtime>(engine: &mut Engine, log: &mut AofWriter<R>) {
    if !log.is_ending && position(engine).is_some_and(|position| log.places.is_due(place(&position))) {
        append(engine, log);
    }
}

/// Notes the place that was loaded at the start, so that it is not written again.
pub(super) fn resume<R: Runtime>(engine: &Engine, log: &mut AofWriter<R>) {
    if let Some(position) = position(engine) {
        log.places.resume(place(&position));
    }
}
