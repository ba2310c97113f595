//! Tells the state machine whether a base has fitted on the disk.

use std::io;
use std::path::Path;

use seawall_ha::group::space::Space;
use seawall_runtime::Runtime;

use crate::persistence::files::directory_of;
use crate::shared::Shared;

/// The size of the log's files, without the base.
pub(crate) fn increment_bytes<R: Runtime>(shared: &Shared<R>) -> u64 {
    shared.aof.borrow().group.iter().flat_map(|files| &files.segments).map(|it| it.bytes).sum()
}

pub(super) fn is_lack_of_room(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

/// Runs work that writes or copies a base.
pub(crate) async fn attempt<R: Runtime, T>(
    shared: &Shared<R>,
    work: impl Future<Output = io::Result<T>>,
) -> io::Result<T> {
    let tell = |input: fn(&mut Space)| {
        shared.engine.borrow_mut().group.iter_mut().for_each(|it| input(&mut it.group.space))
    };
    tell(Space::on_base_begun);
    let result = work.await;
    match &result {
        Ok(_) => tell(Space::on_base_written),
        Err(e) if is_lack_of_room(e) => tell(Space::on_lack_of_room),
        Err(_) => {}
    }
    result
}

/// Fails if a base of this length would not fit beside this path.
pub(super) fn check<R: Runtime>(path: &Path, length: u64) -> io::Result<()> {
    let Some(free) = R::free_bytes(directory_of(path)).filter(|free| *free < length) else { return Ok(()) };
    Err(io::Error::new(
        io::ErrorKind::StorageFull,
        format!("a base needs {length} bytes, and the disk has {free} left"),
    ))
}
