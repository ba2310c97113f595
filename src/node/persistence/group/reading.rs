//! Reads entries from the log's files: for a follower that is behind, and to apply them after a load.

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use seawall_base::tuned;
use seawall_data::persistence::aof::{AtomicBatch, Next, Reader, Torn};
use seawall_ha::group::{Entry, Header, Note};
use seawall_runtime::{File, OpenMode, Runtime};

use super::segments::Point;
use crate::persistence::aof_writer::AofWriter;

/// The size of one read from a file. An entry is read whole, so a simulation's size must not be tiny: it has entries of 1 MB.
const CHUNK_BYTES: usize = 64 << 10;
/// A read of entries ends at the first checksum after this many bytes.
const ENTRIES_BYTES: u64 = 256 << 10;

/// What a [`Cursor`] has found.
pub(super) enum Found<T> {
    Batch(T),
    /// The file ends, perhaps with an incomplete write.
    End(Option<Torn>),
}

/// Reads the batches of a file, from a point on.
pub(super) struct Cursor<R: Runtime> {
    pub file: R::File,
    pub reader: Reader,
    buffer: Vec<u8>,
}

impl<R: Runtime> Cursor<R> {
    pub fn open(path: &Path, mode: OpenMode, position: u64) -> io::Result<Cursor<R>> {
        let file = R::open(path, mode)?;
        let reader = Reader::new(position, file.length()?);
        Ok(Cursor { file, reader, buffer: vec![0; tuned!(CHUNK_BYTES, 256..=4096)] })
    }

    /// Damage is an error of the kind `InvalidData`.
    pub fn next<T>(&mut self, look: impl FnOnce(AtomicBatch<'_>) -> T) -> io::Result<Found<T>> {
        loop {
            match self.reader.next().map_err(|corrupt| io::Error::new(io::ErrorKind::InvalidData, corrupt))? {
                Next::Batch(batch) => return Ok(Found::Batch(look(batch))),
                Next::Torn(torn) => return Ok(Found::End(Some(torn))),
                Next::End | Next::Later { .. } => return Ok(Found::End(None)),
                Next::More => self.fill()?,
            }
        }
    }

    fn fill(&mut self) -> io::Result<()> {
        match self.file.read_at(&mut self.buffer, self.reader.fed())? {
            0 => self.reader.end(),
            length => self.reader.feed(&self.buffer[..length]),
        }
        Ok(())
    }
}

/// The text of a batch that is a PING.
pub(super) fn ping_text<'a>(batch: &AtomicBatch<'a>) -> Option<&'a [u8]> {
    let command =
        batch.commands().next().filter(|command| command.name() == b"PING" && !batch.is_transaction)?;
    command.get(1)
}

pub(super) fn note_in(batch: &AtomicBatch<'_>) -> Option<Note> {
    Note::parse(ping_text(batch)?)
}

/// The base of the log, and the header that says what it contains.
pub(crate) fn base<R: Runtime>(log: &AofWriter<R>) -> Option<(PathBuf, Header)> {
    let files = log.group.as_ref()?;
    Some((files.base.clone(), files.segments.first()?.header.clone()))
}

/// Some entries from an offset on, which their checksums have confirmed. None if they are not written yet.
/// `NotFound` means that a rewrite has replaced them.
pub(crate) fn read<R: Runtime>(log: &AofWriter<R>, from: u64) -> io::Result<Vec<Entry>> {
    let segment = log.group.as_ref().and_then(|files| files.segments.get(files.find(from)?));
    let segment = segment.ok_or(io::ErrorKind::NotFound)?;
    let Some(point) = segment.point_before(from) else { return Ok(Vec::new()) };
    let cursor = Cursor::<R>::open(&segment.path, OpenMode::Read, point.position)?;
    Collection { from, offset: point.offset, bytes: Vec::new(), notes: Vec::new(), confirmed: 0 }
        .fill(cursor, point)
}

/// The bytes of the entries that begin a range, up to its end.
pub(crate) fn limited(entries: impl Iterator<Item = Entry>, range: &Range<u64>) -> VecDeque<Bytes> {
    let mut left = range.end - range.start;
    let within = |entry: Entry| {
        let length = entry.length().min(left);
        left -= length;
        (length > 0).then(|| entry.bytes.slice(..length as usize))
    };
    entries.map_while(within).collect()
}

/// Batches that are being read.
struct Collection {
    from: u64,
    /// The offset of the next batch.
    offset: u64,
    bytes: Vec<u8>,
    /// The notes among the bytes, each with where it begins and ends.
    notes: Vec<(usize, usize, Note)>,
    /// The number of bytes that a checksum has confirmed.
    confirmed: usize,
}

impl Collection {
    fn fill<R: Runtime>(mut self, mut cursor: Cursor<R>, point: Point) -> io::Result<Vec<Entry>> {
        let mut summed = point.position;
        while (self.confirmed as u64) < tuned!(ENTRIES_BYTES, 1..=2048) {
            let before = self.bytes.len();
            let found = cursor.next(|batch| self.add(&batch))?;
            if cursor.reader.sums_from() > summed {
                (summed, self.confirmed) = (cursor.reader.sums_from(), before);
            }
            if matches!(found, Found::End(_)) {
                break;
            }
        }
        Ok(self.into_entries())
    }

    fn add(&mut self, batch: &AtomicBatch<'_>) {
        if self.offset >= self.from {
            debug_assert!(
                self.offset == self.from || !self.bytes.is_empty(),
                "reading begins between batches"
            );
            let start = self.bytes.len();
            self.bytes.extend_from_slice(batch.bytes());
            self.notes.extend(note_in(batch).map(|note| (start, self.bytes.len(), note)));
        }
        self.offset += batch.bytes().len() as u64;
    }

    fn into_entries(self) -> Vec<Entry> {
        let (bytes, mut entries, mut done) = (Bytes::from(self.bytes), Vec::new(), 0);
        for (start, end, note) in self.notes.into_iter().filter(|(_, end, _)| *end <= self.confirmed) {
            entries.push(Entry::of_effects(bytes.slice(done..start)));
            entries.push(Entry { bytes: bytes.slice(start..end), note: Some(note) });
            done = end;
        }
        entries.push(Entry::of_effects(bytes.slice(done..self.confirmed)));
        entries.retain(|entry| entry.length() > 0);
        entries
    }
}
