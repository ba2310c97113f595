//! Records each second that the AOF has all writes so far, for `seawall restore --until`.
//!
//! By its timestamps, the AOF of an idle server looks like one that was copied or turned off. The record is a file
//! of its own, so that an idle AOF neither grows nor is synced. The server never reads it.

use seawall_engine::Engine;
use seawall_runtime::{File, OpenMode, Runtime};

use super::aof_writer::AofWriter;

/// Runs periodically. A failure only keeps the tool from restoring a time after the last write.
pub(super) fn update<R: Runtime>(engine: &Engine, log: &mut AofWriter<R>) {
    if engine.config.writes_aof_timestamps() && is_complete(engine, log) {
        let seconds = R::wall_clock().seconds();
        if std::mem::replace(&mut log.recorded_seconds, seconds) != seconds {
            write(log, seconds);
        }
    }
}

/// During a sync the write could block. During a rewrite the open file may not be the manifest's last.
fn is_complete<R: Runtime>(engine: &Engine, log: &AofWriter<R>) -> bool {
    let policy = &engine.aof.policy;
    let is_written = engine.effects.is_empty() && policy.held() == 0 && !policy.is_syncing();
    let is_current = engine.replication.upstream.as_ref().is_none_or(|primary| primary.is_connected());
    policy.is_in_force() && is_written && is_current && !log.has_rewriter && !engine.aof.is_lost
}

/// The line has a fixed length, so it replaces all of the previous one.
fn write<R: Runtime>(log: &AofWriter<R>, seconds: i64) -> Option<()> {
    let manifest = log.manifest.as_ref()?;
    let (sequence, bytes) = (manifest.increments.last()?.sequence, log.file.as_ref()?.length().ok()?);
    let path = log.owned.aof_home()?.join(format!("{}.time", manifest.names.file));
    let line = format!("{seconds:20} {sequence:20} {bytes:20}\n");
    R::open(&path, OpenMode::ReadWrite).ok()?.write_at(line.as_bytes(), 0).ok().map(drop)
}
