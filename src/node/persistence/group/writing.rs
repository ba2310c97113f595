//! Appends entries to the AOF, and tells how far they are on disk. The caller executes the policy's actions.

use std::path::PathBuf;

use seawall_base::tuned;
use seawall_engine::Engine;
use seawall_engine::effects::Piece;
use seawall_ha::group::Header;
use seawall_runtime::{Now, Runtime};

use super::segments::{Point, Segment};
use crate::persistence::aof_writer::AofWriter;

/// A large entry is held in parts of this size, so that its memory is freed as it is written.
const PART_BYTES: usize = 1 << 20;

/// Adds the engine's effects to the log, and passes on all new entries.
pub(in crate::persistence) fn hand_in<R: Runtime>(engine: &mut Engine, log: &mut AofWriter<R>, at: Now) {
    engine.propose_effects(at);
    let entries = engine.group.as_mut().map(|state| state.group.take_unwritten()).unwrap_or_default();
    if entries.is_empty() {
        return;
    }
    debug_assert!(engine.aof.policy.is_in_force(), "entries are written only while the log is open");
    let stamp = if engine.config.writes_aof_timestamps() { stamp(log, at) } else { 0 };
    let length: usize = entries.iter().map(|entry| push(log, entry)).sum();
    end_write(engine, log, stamp + length, length as u64);
}

fn stamp<R: Runtime>(log: &mut AofWriter<R>, at: Now) -> usize {
    let mut line = Vec::new();
    log.gaps.changed_seconds = at.wall.seconds();
    log.annotator.annotate(at.wall.seconds(), &mut line);
    push(log, &line)
}

fn push<R: Runtime>(log: &mut AofWriter<R>, bytes: &[u8]) -> usize {
    log.sums.add(bytes);
    bytes.chunks(tuned!(PART_BYTES, 64..=512)).map(|part| log.held.push(Piece::Bytes(part))).sum()
}

/// Ends a write of `bytes` with a checksum. `counted` of them belong to the log.
pub(super) fn end_write<R: Runtime>(engine: &mut Engine, log: &mut AofWriter<R>, bytes: usize, counted: u64) {
    let bytes = (bytes + log.held.extend(|chunk| log.sums.write(chunk))) as u64;
    log.held.end_batch();
    engine.aof.decide(|policy, out| policy.on_effects(R::now(), bytes, out));
    let Some(files) = &mut log.group else { return };
    files.end += counted;
    files.unsynced.push_back((engine.aof.policy.accepted(), files.end));
    if let Some(segment) = files.segments.last_mut() {
        segment.bytes += bytes;
        segment.note_point(Point { offset: files.end, position: segment.bytes });
    }
}

/// Begins an increment. The policy must have switched to it.
pub(super) fn begin_segment<R: Runtime>(
    engine: &mut Engine,
    log: &mut AofWriter<R>,
    path: PathBuf,
    header: Header,
) {
    let bytes = push(log, &header.commands());
    if let Some(files) = &mut log.group {
        debug_assert!(files.end == header.base.position.offset, "an increment begins where the log ends");
        files.segments.push(Segment::new(path, header));
    }
    end_write(engine, log, bytes, 0);
}

/// The offset up to which the log is on disk, if that has risen since the last call.
pub(crate) fn take_synced<R: Runtime>(engine: &Engine, log: &mut AofWriter<R>) -> Option<u64> {
    let (unsynced, synced) = (&mut log.group.as_mut()?.unsynced, engine.aof.policy.synced());
    std::iter::from_fn(|| unsynced.pop_front_if(|(position, _)| *position <= synced))
        .last()
        .map(|(_, offset)| offset)
}
