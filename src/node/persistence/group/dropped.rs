//! Keeps what a member drops, in the directory `dropped` within the AOF's. A disk that has lost writes unnoticed can
//! make the group drop acknowledged ones at the other members. Then these files are the last copy.
//!
//! Each name begins with the Unix time in milliseconds.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use seawall_base::protocol::client::encode;
use seawall_data::persistence::aof::{BaseForm, Manifest};
use seawall_engine::group::last_selected;
use seawall_engine::persistence::Purpose;
use seawall_runtime::{File, Runtime};
use tracing::warn;

use super::fetching::create;
use super::{reading, room};
use crate::persistence::files::{aof_directory, directory_of};
use crate::persistence::save::save_base;
use crate::persistence::triggers::begin_when_free;
use crate::shared::Shared;

/// The ends of names, each with the number of such files that are kept. Most unplanned failovers drop some entries.
const ENTRIES: (&str, usize) = ("entries.aof", 16);
const DATA: (&str, usize) = ("data.rdb", 1);

/// A path that does not exist, in a directory that does.
fn new_path<R: Runtime>(shared: &Shared<R>, ending: &str) -> io::Result<PathBuf> {
    let home = shared.aof.borrow().owned.aof_home().map(Path::to_owned);
    let directory = home.unwrap_or_else(|| aof_directory(&shared.engine.borrow().config)).join("dropped");
    R::create_directory(&directory)?;
    let last = R::list(&directory)?.iter().filter_map(|name| number_of(name)).max().unwrap_or(0);
    Ok(directory.join(format!("{}-{ending}", R::wall_clock().millis().max(last.saturating_add(1)))))
}

fn number_of(name: &str) -> Option<i64> {
    name.split_once('-')?.0.parse().ok()
}

/// Makes the name of a new file durable, and removes the oldest of its kind.
async fn finish<R: Runtime>(path: &Path, (ending, count): (&str, usize)) -> io::Result<()> {
    let directory = directory_of(path);
    R::sync_directory(directory).await?;
    R::sync_directory(directory_of(directory)).await?;
    let mut names = R::list(directory)?;
    names.retain(|name| name.ends_with(ending) && number_of(name).is_some());
    names.sort_by_key(|name| number_of(name));
    names.iter().rev().skip(count).try_for_each(|name| R::remove(&directory.join(name)))
}

/// Copies the entries from an offset on, as commands that `redis-cli --pipe` can send. The AOF must be closed.
/// Without room for them it goes on, since the member could never follow its group again otherwise.
pub(super) async fn keep_entries<R: Runtime>(shared: &Shared<R>, from: u64) -> io::Result<()> {
    let Some(end) = shared.aof.borrow().group.as_ref().map(|files| files.end).filter(|end| *end > from)
    else {
        return Ok(());
    };
    let keeping = async {
        let path = new_path(shared, ENTRIES.0)?;
        copy_entries(shared, from, end, &path).await.inspect_err(|_| drop(R::remove(&path))).map(|()| path)
    };
    match keeping.await {
        Ok(path) => {
            warn!("The {} bytes of the log after offset {from} are kept in {}.", end - from, path.display())
        }
        Err(e) if room::is_lack_of_room(&e) => {
            warn!("Can't keep the {} bytes of the log after offset {from}: {e}", end - from)
        }
        Err(e) => return Err(e),
    }
    Ok(())
}

async fn copy_entries<R: Runtime>(
    shared: &Shared<R>,
    mut from: u64,
    end: u64,
    path: &Path,
) -> io::Result<()> {
    let mut select = Vec::new();
    encode(&mut select, &["SELECT", &selected_at(shared, from).await?.to_string()]);
    let mut file = create(shared, path)?;
    file.write(select).await?;
    while from < end {
        let bytes = read(shared, from, end)?;
        from += bytes.len() as u64;
        file.write(bytes).await?;
    }
    file.end().await?.sync().await?;
    finish::<R>(path, ENTRIES).await
}

fn read<R: Runtime>(shared: &Shared<R>, from: u64, until: u64) -> io::Result<Vec<u8>> {
    let entries = reading::read(&shared.aof.borrow(), from)?;
    let bytes = reading::limited(entries.into_iter(), &(from..until)).make_contiguous().concat();
    let short = || io::Error::new(io::ErrorKind::InvalidData, "the AOF is shorter than it has been");
    if bytes.is_empty() { Err(short()) } else { Ok(bytes) }
}

/// The database that the log has selected at an offset.
async fn selected_at<R: Runtime>(shared: &Shared<R>, offset: u64) -> io::Result<usize> {
    let header = |files: &super::segments::LogFiles| {
        files.segments.get(files.find(offset)?).map(|it| (it.start(), it.header.db))
    };
    let (mut at, mut db) =
        shared.aof.borrow().group.as_ref().and_then(header).ok_or(io::ErrorKind::NotFound)?;
    let known = shared.group.selected.get();
    if (at..=offset).contains(&known.0) {
        (at, db) = known;
    }
    while at < offset {
        let bytes = read(shared, at, offset)?;
        (at, db) = (at + bytes.len() as u64, last_selected(&bytes).unwrap_or(db));
        R::yield_now().await;
    }
    Ok(db)
}

/// Moves all files of an AOF that group.state no longer refers to. Only an operator removes these.
pub(super) async fn keep_files<R: Runtime>(
    shared: &Shared<R>,
    home: &Path,
    manifest: &Manifest,
) -> io::Result<()> {
    let names: Vec<String> = R::list(home)?.into_iter().filter(|name| manifest.is_live(name)).collect();
    if names.is_empty() {
        return Ok(());
    }
    let kept = new_path(shared, "aof")?;
    warn!("The earlier AOF of this server is kept in {}. Remove it if it is not needed.", kept.display());
    R::create_directory(&kept)?;
    let mut file = create(shared, &kept.join(manifest.names.manifest()))?;
    file.write(manifest.text()).await?;
    file.end().await?.sync().await?;
    finish::<R>(&kept, ENTRIES).await?;
    names.iter().try_for_each(|name| R::rename(&home.join(name), &kept.join(name)))?;
    R::sync_directory(&kept).await
}

/// Saves the data in memory, unless that takes the room of the base that is to replace them.
pub(crate) async fn keep_data<R: Runtime>(shared: &Rc<Shared<R>>) -> io::Result<()> {
    let path = new_path(shared, DATA.0)?;
    let head = begin_when_free(shared, Purpose::Base).await;
    let length = save_base(shared, &head, &path, BaseForm::Dump).await?.length()?;
    room::check::<R>(&path, length + length / 4).inspect_err(|_| drop(R::remove(&path)))?;
    warn!("The data of this server are kept in {}.", path.display());
    finish::<R>(&path, DATA).await
}
