//! Reads the log at the start, without applying it. So a member votes and acknowledges while it loads its data.
//!
//! An incomplete end of the last file is what a crash leaves. It is cut off, and the state machine checks that nothing
//! acknowledged is missing. All else is damage, and nothing is changed then.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use seawall_base::sometimes;
use seawall_data::dump::Limits;
use seawall_data::persistence::aof::Torn;
use seawall_data::persistence::rdb::{Loader, Part};
use seawall_ha::group::{Header, Log};
use seawall_runtime::{File, OpenMode, Runtime};
use tracing::warn;

use super::changing::open_last;
use super::reading::{Cursor, Found, note_in, ping_text};
use super::segments::{LogFiles, Point, Segment};
use crate::persistence::files::{aof_directory, directory_of};
use crate::persistence::found_files;
use crate::persistence::load::SLICE;
use crate::persistence::rewrite::manifest;
use crate::shared::Shared;

/// The position of an RDB file stands within its first bytes.
const BASE_HEAD_BYTES: usize = 1024;

/// Reads the log and opens it. An error of the kind `InvalidData` or `NotFound` means damage.
pub(crate) async fn open<R: Runtime>(shared: &Rc<Shared<R>>) -> io::Result<(Header, Log)> {
    let directory = aof_directory(&shared.engine.borrow().config);
    let manifest = manifest(shared, &directory)?;
    let base = directory.join(&manifest.base.as_ref().ok_or_else(|| damaged("the AOF is missing"))?.name);
    let paths: Vec<PathBuf> = manifest.increments.iter().map(|entry| directory.join(&entry.name)).collect();
    let (segments, log) = scan::<R>(&paths).await?;
    let header = segments.first().map(|first| first.header.clone());
    let (header, log) = header.zip(log).ok_or_else(|| damaged("the AOF has no log of a group"))?;
    let limits = shared.engine.borrow().load_limits();
    check_base::<R>(&base, &header, limits).map_err(|e| about(&base, &e))?;
    // After a crash of the process, names may be only in the page cache.
    R::sync_directory(&directory).await?;
    R::sync_directory(directory_of(&directory)).await?;
    open_last(shared, LogFiles { base, segments, end: log.end().offset, unsynced: Default::default() })?;
    Ok((header, log))
}

/// A base that was put back from a backup would leave a gap before the first increment, or overlap it. A base that
/// cannot be read at all is found when it is loaded.
fn check_base<R: Runtime>(path: &Path, header: &Header, limits: Limits) -> io::Result<()> {
    let (file, mut head) = (R::open(path, OpenMode::Read)?, vec![0; BASE_HEAD_BYTES]);
    let (mut loader, mut fields) = (Loader::new(limits, file.length()?, false), BTreeMap::new());
    let mut position = 0;
    while let length @ 1.. = file.read_at(&mut head[position..], position as u64)? {
        position += length;
    }
    loader.feed(&head[..position]);
    while let Ok(Some(Part::Aux { name, value })) = loader.next() {
        fields.insert(name.into_owned(), String::from_utf8_lossy(&value).into_owned());
    }
    let field = |name: &str| fields.get(name.as_bytes()).map(String::as_str);
    let fits = header.fits_base(field("repl-id"), field("repl-offset").and_then(|text| text.parse().ok()));
    if fits || fields.is_empty() {
        Ok(())
    } else {
        Err(damaged("it does not end where the first increment begins"))
    }
}

fn damaged(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
}

async fn scan<R: Runtime>(paths: &[PathBuf]) -> io::Result<(Vec<Segment>, Option<Log>)> {
    let mut filled = Vec::new();
    for path in paths {
        let length = length_of::<R>(path).await.map_err(|e| about(path, &e))?;
        filled.extend((length > 0).then_some(path));
    }
    let (mut segments, mut log) = (Vec::new(), None);
    for (index, path) in filled.iter().enumerate() {
        let is_last = index + 1 == filled.len();
        segments.extend(scan_file::<R>(path, &mut log, is_last).await.map_err(|e| about(path, &e))?);
    }
    Ok((segments, log))
}

/// Syncs an empty file. A process may have emptied it just before its crash, and a power loss would bring the content back.
async fn length_of<R: Runtime>(path: &Path) -> io::Result<u64> {
    let length = R::open(path, OpenMode::Read)?.length()?;
    if length == 0 {
        R::open(path, OpenMode::ReadWrite)?.sync().await?;
    }
    Ok(length)
}

fn about(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.file_name().unwrap_or_default().display()))
}

/// `None` if the file has no complete header with its checksum.
async fn scan_file<R: Runtime>(
    path: &Path,
    log: &mut Option<Log>,
    is_last: bool,
) -> io::Result<Option<Segment>> {
    let mut cursor = Cursor::<R>::open(path, OpenMode::ReadWrite, 0)?;
    let Some(header) = read_header(&mut cursor)? else {
        return cut::<R>(&cursor.file, 0, is_last && log.is_some()).await.map(|()| None);
    };
    let may_be_dropped = is_last && log.is_some();
    let log = log.get_or_insert_with(|| Log::new(header.base.clone()));
    if log.end() != header.base.position {
        return Err(damaged("it does not begin where the file before it ends"));
    }
    let (mut segment, header_end) = (Segment::new(path.to_owned(), header), cursor.reader.position());
    let torn = scan_entries(&mut cursor, &mut segment, log, header_end).await?;
    if segment.points.is_empty() {
        return cut::<R>(&cursor.file, 0, may_be_dropped).await.map(|()| None);
    }
    match torn {
        Some(torn) => cut::<R>(&cursor.file, torn.cut_at, is_last).await?,
        None => found_files::sync(&cursor.file).await?,
    }
    segment.bytes = cursor.file.length()?;
    Ok(Some(segment))
}

fn read_header<R: Runtime>(cursor: &mut Cursor<R>) -> io::Result<Option<Header>> {
    let Found::Batch(()) = cursor.next(|_| ())? else { return Ok(None) };
    match cursor.next(|batch| ping_text(&batch).and_then(Header::parse))? {
        Found::Batch(header) => header.map(Some).ok_or_else(|| damaged("it is no part of a group's log")),
        Found::End(_) => Ok(None),
    }
}

async fn scan_entries<R: Runtime>(
    cursor: &mut Cursor<R>,
    segment: &mut Segment,
    log: &mut Log,
    header_end: u64,
) -> io::Result<Option<Torn>> {
    let (mut summed, mut slice) = (header_end, R::now());
    loop {
        let found = cursor.next(|batch| (batch.bytes().len() as u64, note_in(&batch)))?;
        if cursor.reader.sums_from() > summed {
            summed = cursor.reader.sums_from();
            segment.note_point(Point { offset: log.end().offset, position: summed });
            if R::now() - slice > SLICE {
                R::yield_now().await;
                slice = R::now();
            }
        }
        match found {
            Found::Batch((_, Some(note))) if note.epoch < log.end().epoch => {
                return Err(damaged("its epochs fall"));
            }
            Found::Batch(_) if segment.points.is_empty() => {
                return Err(damaged("its checksums have been removed"));
            }
            Found::Batch((length, note)) => log.add_stored(length, note),
            Found::End(torn) => return Ok(torn),
        }
    }
}

async fn cut<R: Runtime>(file: &R::File, length: u64, is_last: bool) -> io::Result<()> {
    if !is_last {
        return Err(damaged("it is incomplete, and no crash can have caused that"));
    }
    warn!("The last write to the AOF is incomplete, and is cut off.");
    sometimes!("group: incomplete end of the log is cut off");
    file.set_length(length)?;
    found_files::sync(file).await
}
