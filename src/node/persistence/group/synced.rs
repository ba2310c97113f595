//! The file group.synced, which says how far the log is on disk.

use std::io;
use std::rc::Rc;

use seawall_ha::group::SYNCED_FILE;
use seawall_runtime::{File, OpenMode, Runtime};

use crate::shared::Shared;

/// Opens the file, and returns what it has.
pub(crate) fn open<R: Runtime>(shared: &Shared<R>) -> io::Result<Vec<u8>> {
    let path = shared.engine.borrow().config.in_directory(SYNCED_FILE);
    shared.aof.borrow_mut().synced_file = Some(Rc::new(R::open(&path, OpenMode::ReadWrite)?));
    R::read_file(&path)
}

/// Call it after a sync of the log, and before the acknowledgement leaves.
pub(crate) fn write<R: Runtime>(shared: &Shared<R>) {
    let record = shared.engine.borrow().group.as_ref().and_then(|state| state.group.synced_record());
    if let Some((file, record)) = shared.aof.borrow().synced_file.as_ref().zip(record) {
        // A record that is old or torn only claims less.
        let _ = file.write_at(record.as_flattened(), 0);
    }
}

/// Must be done before the log becomes shorter.
pub(super) async fn clear<R: Runtime>(shared: &Shared<R>) -> io::Result<()> {
    let Some(file) = shared.aof.borrow().synced_file.clone() else { return Ok(()) };
    file.set_length(0)?;
    file.sync().await.map(drop)
}
