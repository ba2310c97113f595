//! Appends the records of the audit log to its file, on another thread.
//!
//! What cannot be written stays in memory and is tried again. So a full disk loses only what the buffer has no room for.
//! The engine may call the writer on the thread of a module, so nothing here starts a task.

use std::cell::Cell;
use std::io;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_engine::audit::{Audit, Need};
use seawall_runtime::{Appended, Appending, File, Monotonic, Runtime};
use tracing::{info, warn};

const RETRY_INTERVAL: Duration = Duration::from_millis(200);
const SYNC_INTERVAL: Duration = Duration::from_secs(1);
/// The node waits at most this long for the file. After that the file counts as stalled.
const STALL_TIMEOUT: Duration = Duration::from_millis(500);
/// A write ends with the line that reaches this size.
const WRITE_BYTES: usize = 1 << 20;

/// A write that is under way.
struct Write {
    appending: Appending,
    began: Monotonic,
    /// Where it ends in [`Writer::unwritten`].
    end: usize,
}

pub(super) struct Writer<R: Runtime> {
    pub file: R::File,
    /// The earlier files that still need a sync.
    pub renamed: Vec<R::File>,
    /// Whether the file's directory needs a sync.
    pub is_name_new: bool,
    /// `None` while nothing has been written since the last sync began.
    pub sync_at: Option<Monotonic>,
    /// Whether the last sync has failed. A sync under way has a clone.
    pub has_sync_failed: Rc<Cell<bool>>,
    path: PathBuf,
    /// Whole lines that have been taken from the engine.
    unwritten: Vec<u8>,
    /// The part of the first of these that the file has already, because it could not be cut off.
    begun_bytes: usize,
    /// The file has just been opened, and a crash may have left a part of a line.
    may_be_torn: bool,
    write: Option<Write>,
    /// Why the last write has failed, and when the next may begin.
    failure: Option<(io::Error, Monotonic)>,
    /// The node waits for no write, until the file has quickly taken the end of what it was given.
    is_stalled: bool,
}

impl<R: Runtime> Writer<R> {
    pub fn new(path: PathBuf, file: R::File) -> Writer<R> {
        Writer {
            file,
            renamed: Vec::new(),
            is_name_new: true,
            sync_at: None,
            has_sync_failed: Rc::default(),
            path,
            unwritten: Vec::new(),
            begun_bytes: 0,
            may_be_torn: true,
            write: None,
            failure: None,
            is_stalled: false,
        }
    }

    pub fn is_writing(&self) -> bool {
        self.write.is_some()
    }

    pub fn is_sync_due(&self) -> bool {
        self.sync_at.is_some_and(|at| R::now() >= at) && Rc::strong_count(&self.has_sync_failed) == 1
    }

    pub fn retry_now(&mut self) {
        self.failure.iter_mut().for_each(|(_, retry_at)| *retry_at = R::now());
    }

    /// Ends and begins writes, until one is under way for which the engine need not wait.
    pub fn write(&mut self, audit: &mut Audit, need: Need) {
        let deadline = R::now() + STALL_TIMEOUT;
        while self.write.is_some() || self.begin_write(audit) {
            let waits = !audit.is_met(need) && !self.is_stalled;
            if !self.end_write(waits.then_some(deadline)) {
                break;
            }
            audit.taken_bytes = self.unwritten.len();
        }
        if need == Need::Written {
            self.sync_at = self.sync_at.map(|_| R::now());
        }
        self.report(audit);
    }

    fn report(&mut self, audit: &mut Audit) {
        let is_overdue = self.write.as_ref().is_some_and(|it| R::now() >= it.began + STALL_TIMEOUT);
        self.is_stalled |= is_overdue;
        let has_failed = is_overdue || self.failure.is_some() || self.has_sync_failed.get();
        let (path, rest) = (self.path.display(), "Records wait in memory, as far as they fit.");
        match (std::mem::replace(&mut audit.has_failed, has_failed), &self.failure) {
            (false, Some((e, _))) => warn!("Can't write the audit log {path}: {e}. {rest}"),
            (false, None) if is_overdue => warn!("A write to the audit log {path} does not end. {rest}"),
            (true, _) if !has_failed => info!("The audit log {path} is written again."),
            _ => {}
        }
    }

    /// False if there is nothing to write, or the file has just failed.
    fn begin_write(&mut self, audit: &mut Audit) -> bool {
        if self.unwritten.is_empty() {
            self.unwritten.shrink_to(2 * WRITE_BYTES);
            audit.take_lines(&mut self.unwritten, R::wall_clock());
        }
        if self.unwritten.is_empty()
            || self.failure.as_ref().is_some_and(|(_, retry_at)| R::now() < *retry_at)
        {
            return false;
        }
        match self.reopen_if_moved().and_then(|()| self.end_torn_line()) {
            Ok(()) => self.write = Some(self.next_write()),
            Err(e) => self.fail(e),
        }
        audit.taken_bytes = self.unwritten.len();
        self.write.is_some()
    }

    fn next_write(&self) -> Write {
        let beyond = self.unwritten.iter().skip(WRITE_BYTES).position(|byte| *byte == b'\n');
        let end = beyond.map_or(self.unwritten.len(), |at| WRITE_BYTES + at + 1);
        let appending = self.file.begin_append(self.unwritten[self.begun_bytes..end].to_vec());
        Write { appending, began: R::now(), end }
    }

    /// Blocks until the deadline, if there is one. False if the write goes on.
    fn end_write(&mut self, deadline: Option<Monotonic>) -> bool {
        let Some(write) = &mut self.write else { return true };
        let (now, began, end) = (R::now(), write.began, write.end);
        let timeout = deadline.filter(|it| *it > now).map_or(Duration::ZERO, |it| it - now);
        let Some(appended) = (write.appending)(timeout) else {
            self.is_stalled |= deadline.is_some();
            return false;
        };
        self.on_appended(appended, end);
        self.is_stalled &= !(self.unwritten.is_empty() && R::now() < began + STALL_TIMEOUT);
        true
    }

    fn on_appended(&mut self, appended: Appended, end: usize) {
        let begun_bytes = std::mem::take(&mut self.begun_bytes);
        (self.write, self.failure) = (None, None);
        self.sync_at.get_or_insert(R::now() + SYNC_INTERVAL);
        let whole_bytes =
            appended.as_ref().map_or_else(|(bytes, _)| self.cut_torn_line(begun_bytes + bytes), |()| end);
        self.unwritten.drain(..whole_bytes);
        if let Err((_, e)) = appended {
            self.fail(e);
        }
    }

    fn fail(&mut self, error: io::Error) {
        sometimes!("audit: a write fails");
        self.failure = Some((error, R::now() + RETRY_INTERVAL));
    }

    /// Call it after a write that has ended early. Returns the bytes of the whole lines among those that it has written.
    fn cut_torn_line(&mut self, written_bytes: usize) -> usize {
        let torn_bytes =
            self.unwritten[..written_bytes].iter().rev().take_while(|byte| **byte != b'\n').count();
        let cut = || self.file.set_length(self.file.length()?.saturating_sub(torn_bytes as u64));
        self.begun_bytes = if torn_bytes > 0 && cut().is_err() { torn_bytes } else { 0 };
        written_bytes - torn_bytes
    }

    /// Otherwise the next record would be unreadable too.
    fn end_torn_line(&mut self) -> io::Result<()> {
        let mut last = *b"\n";
        if self.may_be_torn
            && let Some(at) = self.file.length()?.checked_sub(1)
        {
            self.file.read_at(&mut last, at)?;
        }
        if last != *b"\n" {
            self.unwritten.insert(0, b'\n');
        }
        self.may_be_torn = false;
        Ok(())
    }

    /// logrotate renames the file, and expects a new one.
    fn reopen_if_moved(&mut self) -> io::Result<()> {
        if !self.file.is_at(&self.path) {
            self.renamed.push(std::mem::replace(&mut self.file, R::open_private(&self.path)?));
            (self.begun_bytes, self.may_be_torn, self.is_name_new) = (0, true, true);
            // The end of a torn line belongs to the earlier file.
            self.unwritten.drain(..usize::from(self.unwritten.starts_with(b"\n")));
        }
        Ok(())
    }
}
