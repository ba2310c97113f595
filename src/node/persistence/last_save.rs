//! Tells the RDB file of this node's last save from one that an operator has put in its place.
//!
//! Replicas protect their later writes against the first, and accept the second as a restore. Only a server with
//! sentinels needs to know, so only that writes the record `dump.rdb.last`. Without a record, a file is a restore.

use std::io;
use std::path::Path;

use seawall_runtime::{File, OpenMode, Runtime, append_all};
use tracing::warn;

use super::files::{directory_of, rdb_path};
use super::fingerprint::Fingerprint;
use super::owned::LastSave;
use crate::shared::Shared;

impl LastSave {
    /// A copy of the same content has another time of change, also after `cp -p`.
    fn of<R: Runtime>(rdb: &Path) -> io::Result<LastSave> {
        let file = R::open(rdb, OpenMode::Read)?;
        let text =
            format!("{} {}\n", Fingerprint::of(&file)?.text(), file.changed_at().unwrap_or_default().0);
        Ok(LastSave { path: rdb.with_added_extension("last"), text })
    }

    fn write<R: Runtime>(&self) -> io::Result<()> {
        let file = R::open(&self.path, OpenMode::ReadWrite)?;
        file.set_length(0)?;
        append_all(&file, self.text.as_bytes())?;
        let (content, name) = (file.sync(), R::sync_directory(directory_of(&self.path)));
        R::spawn(async move { drop((content.await, name.await)) });
        Ok(())
    }
}

/// A save has written the file at this path. An earlier record must not outlast it.
pub(super) fn note<R: Runtime>(shared: &Shared<R>, rdb: &Path) {
    shared.aof.borrow_mut().owned.last_save = LastSave::of::<R>(rdb).ok();
    write_if(shared, |record| is_needed(shared) || R::open(&record.path, OpenMode::Read).is_ok());
}

/// Writes the record if it is needed. Call it regularly, since sentinels may come after the save.
pub(crate) fn record_last_save<R: Runtime>(shared: &Shared<R>) {
    write_if(shared, |_| is_needed(shared));
}

fn is_needed<R: Runtime>(shared: &Shared<R>) -> bool {
    let engine = shared.engine.borrow();
    engine.has_sentinel() && !engine.config.appendonly
}

fn write_if<R: Runtime>(shared: &Shared<R>, is_due: impl FnOnce(&mut LastSave) -> bool) {
    let due = shared.aof.borrow_mut().owned.last_save.take_if(is_due);
    if let Some(record) = due
        && let Err(e) = record.write::<R>()
    {
        warn!("Can't write {}: {e}", record.path.display());
    }
}

/// Whether the RDB file is that of the last save.
pub(super) fn is_own<R: Runtime>(shared: &Shared<R>) -> bool {
    let record = LastSave::of::<R>(&rdb_path(&shared.engine.borrow().config));
    record.is_ok_and(|record| R::read_file(&record.path).is_ok_and(|text| text == record.text.as_bytes()))
}
