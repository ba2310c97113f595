//! Tells the state machine what the files take, and whether a base has fitted on the disk.

use std::io;
use std::path::Path;

use seawall_base::injected;
use seawall_data::persistence::aof::{BaseForm, Names};
use seawall_engine::Engine;
use seawall_ha::group::space::Space;
use seawall_runtime::{File, OpenMode, Runtime};

use crate::persistence::files::directory_of;
use crate::shared::Shared;

/// The size of the log's files, without the base.
pub(crate) fn increment_bytes<R: Runtime>(shared: &Shared<R>) -> u64 {
    shared.aof.borrow().group.iter().flat_map(|files| &files.segments).map(|it| it.bytes).sum()
}

/// A snapshot that is being written does not make the disk count as full. It replaces a file, or is removed.
pub(crate) fn unfinished_bytes<R: Runtime>(shared: &Shared<R>, engine: &Engine) -> u64 {
    let (log, config) = (shared.aof.borrow(), &engine.config);
    let names = Names { file: config.appendfilename.clone() };
    let home = log.owned.aof_home().filter(|_| engine.aof.rewriting().is_some());
    // A base has its final name for three syncs before the old files can go.
    let renamed = home.and(log.manifest.as_ref()).and_then(|it| it.end_rewrite(BaseForm::Dump).after.base);
    let renamed = renamed.filter(|_| !injected!("renamed-base-fills-disk")).map(|base| base.name);
    let bases = std::iter::once(names.temporary_base()).chain(renamed);
    let rdb = engine.persistence.is_saving().then(|| config.temporary_path(&config.dbfilename));
    let paths = bases.filter_map(|name| Some(home?.join(name))).chain(rdb);
    paths.filter_map(|path| R::open(&path, OpenMode::Read).and_then(|file| file.length()).ok()).sum()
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
