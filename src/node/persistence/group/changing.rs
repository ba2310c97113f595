//! Truncates the log, or replaces it with a snapshot. The AOF is closed meanwhile.
//!
//! A crash at any point leaves the old log, a part of it that contains all up to the truncation, or the new one.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_data::persistence::aof::{BaseForm, Sums};
use seawall_engine::persistence::Purpose;
use seawall_ha::group::Header;
use seawall_runtime::{File, OpenMode, Runtime, append_all};

use super::reading::{Cursor, Found};
use super::segments::{LogFiles, Point, Segment};
use super::writing::end_write;
use super::{dropped, synced};
use crate::effects::hand_over_effects;
use crate::persistence::aof::execute;
use crate::persistence::files::aof_directory;
use crate::persistence::rewrite::{collect, manifest};
use crate::persistence::save::save_base;
use crate::persistence::steps::{Files, perform};
use crate::persistence::switching::leave_log;
use crate::persistence::triggers::begin_when_free;
use crate::shared::Shared;

/// How often it is checked whether the AOF is closed.
const POLL: Duration = Duration::from_millis(1);

/// Makes all entries durable, ends a rewrite, and turns the AOF off.
async fn close<R: Runtime>(shared: &Rc<Shared<R>>) {
    hand_over_effects(shared);
    // A rewrite that has just begun must have switched to its increment, or its header would go to the old one.
    while shared.engine.borrow().aof.policy.has_unsynced() {
        R::sleep(POLL).await;
    }
    leave_log(shared);
    while !shared.engine.borrow().aof.policy.is_off() || shared.aof.borrow().has_rewriter {
        R::sleep(POLL).await;
    }
    shared.aof.borrow_mut().is_abandoned = false;
}

/// Turns the AOF on, and continues in the last of these files.
pub(super) fn open_last<R: Runtime>(shared: &Rc<Shared<R>>, files: LogFiles) -> io::Result<()> {
    let last = files.segments.last().ok_or(io::ErrorKind::NotFound)?;
    let mut cursor =
        Cursor::<R>::open(&last.path, OpenMode::ReadWrite, last.points.last().map_or(0, |it| it.position))?;
    while let Found::Batch(()) = cursor.next(|_| ())? {}
    let base_bytes = R::open(&files.base, OpenMode::Read)?.length()?;
    let (mut engine, mut log) = (shared.engine.borrow_mut(), shared.aof.borrow_mut());
    engine.begin_log(
        base_bytes,
        base_bytes + files.segments.iter().map(|it| it.bytes).sum::<u64>(),
        R::now(),
    );
    (log.sums, log.file, log.group) = (cursor.reader.take_sums(), Some(Rc::new(cursor.file)), Some(files));
    // The last timestamp may have been cut off.
    (log.annotator, log.gaps.changed_seconds) = (Default::default(), R::wall_clock().seconds());
    if !log.sums.is_empty() {
        end_write(&mut engine, &mut log, 0, 0);
        execute(shared, &mut engine, &mut log);
    }
    Ok(())
}

/// Drops all after an offset, durably. An error of the kind `InvalidData` means damage.
pub(crate) async fn truncate<R: Runtime>(shared: &Rc<Shared<R>>, offset: u64) -> io::Result<()> {
    close(shared).await;
    dropped::keep_entries(shared, offset).await?;
    synced::clear(shared).await?;
    let mut files = shared.aof.borrow_mut().group.take().ok_or(io::ErrorKind::NotFound)?;
    let kept = files.find(offset).ok_or(io::ErrorKind::NotFound)? + 1;
    // The last file goes first, so that no crash leaves a gap.
    for segment in files.segments.split_off(kept).iter().rev() {
        shorten::<R>(&segment.path, 0).await?;
    }
    let segment = &mut files.segments[kept - 1];
    segment.bytes = position_of::<R>(segment, offset)?;
    segment.points.retain(|point| point.position <= segment.bytes);
    match shared.faults.group.skips_sync_of_truncation {
        true => R::open(&segment.path, OpenMode::ReadWrite)?.set_length(segment.bytes)?,
        false => shorten::<R>(&segment.path, segment.bytes).await?,
    }
    open_last(shared, LogFiles { end: offset, unsynced: Default::default(), ..files })
}

async fn shorten<R: Runtime>(path: &Path, length: u64) -> io::Result<()> {
    let file = R::open(path, OpenMode::ReadWrite)?;
    file.set_length(length)?;
    sometimes!("group: file is shortened, and not synced yet");
    file.sync().await.map(drop)
}

/// Where the entry at an offset begins. The checksum of what stays is compared, since it will get a new one.
fn position_of<R: Runtime>(segment: &Segment, wanted: u64) -> io::Result<u64> {
    let Point { mut offset, position } = segment.point_before(wanted).ok_or(io::ErrorKind::InvalidData)?;
    let (mut cursor, mut start) = (Cursor::<R>::open(&segment.path, OpenMode::Read, position)?, None);
    while start.is_none_or(|start| cursor.reader.sums_from() < start) {
        let Found::Batch((at, length)) = cursor.next(|batch| (batch.start, batch.bytes().len() as u64))?
        else {
            break;
        };
        start = start.or((offset == wanted).then_some(at));
        offset += length;
    }
    start.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "the AOF is shorter than it has been"))
}

/// Where a snapshot is written before it is installed. Its directory exists afterwards.
pub(crate) fn incoming_path<R: Runtime>(shared: &Shared<R>) -> io::Result<PathBuf> {
    let (config, log) = (&shared.engine.borrow().config, shared.aof.borrow());
    let directory = log.owned.aof_home().map_or_else(|| aof_directory(config), Path::to_owned);
    R::create_directory(&directory)?;
    Ok(directory.join(format!("temp-{}.group", config.appendfilename)))
}

/// Makes the present data the base of a new log.
pub(crate) async fn found<R: Runtime>(shared: &Rc<Shared<R>>, header: &Header) -> io::Result<()> {
    close(shared).await;
    let head = begin_when_free(shared, Purpose::Base).await;
    let path = incoming_path(shared)?;
    save_base(shared, &head, &path, BaseForm::Dump).await?;
    install(shared, &path, header, Kept::Nothing).await
}

/// What a snapshot may lack of the AOF that it replaces.
pub(crate) enum Kept {
    Nothing,
    EntriesFrom(u64),
    Files,
}

/// Makes a snapshot, which is on disk at [`incoming_path`], the base of a log without entries.
pub(crate) async fn install<R: Runtime>(
    shared: &Rc<Shared<R>>,
    path: &Path,
    header: &Header,
    kept: Kept,
) -> io::Result<()> {
    close(shared).await;
    let directory = path.parent().ok_or(io::ErrorKind::NotFound)?;
    let (mut files, old) = (Files::new(shared, directory), manifest(shared, directory)?);
    match kept {
        Kept::Nothing => {}
        Kept::EntriesFrom(offset) => dropped::keep_entries(shared, offset).await?,
        Kept::Files => dropped::keep_files(shared, directory, &old).await?,
    }
    synced::clear(shared).await?;
    shared.group.selected.take();
    perform(shared, &mut files, old.begin_fresh()).await?;
    R::rename(path, &files.path(&old.names.temporary_base()))?;
    let increment = files.get(&old.names.temporary_increment()).ok_or(io::ErrorKind::NotFound)?;
    let bytes = write_header(&*increment, header)?;
    let change = old.end_fresh(BaseForm::Dump);
    let paths: Vec<PathBuf> = change.after.live().map(|entry| files.path(&entry.name)).collect();
    let [base, path] = <[PathBuf; 2]>::try_from(paths).map_err(|_| io::ErrorKind::NotFound)?;
    perform(shared, &mut files, change).await?;
    shared.aof.borrow().owned.note_aof_begun();
    collect(shared).await;
    let end = header.base.position.offset;
    let segment =
        Segment { path, header: header.clone(), points: vec![Point { offset: end, position: bytes }], bytes };
    open_last(shared, LogFiles { base, segments: vec![segment], end, unsynced: Default::default() })
}

/// Returns the length of the file.
fn write_header(file: &impl File, header: &Header) -> io::Result<u64> {
    let (mut bytes, mut sums) = (header.commands(), Sums::default());
    sums.add(&bytes);
    sums.write(&mut bytes);
    append_all(file, &bytes).map(|()| bytes.len() as u64)
}
