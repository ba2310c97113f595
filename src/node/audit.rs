//! Appends the records of the audit log to its file, on other threads. No request waits for that.
//!
//! What cannot be written stays in memory and is tried again. So a full disk loses only what the buffer has no room for.

use std::cell::Cell;
use std::io;
use std::path::PathBuf;
use std::pin::Pin;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_engine::Engine;
use seawall_engine::audit::{self, Audit};
use seawall_runtime::{File, Monotonic, Runtime};
use tracing::{info, warn};

use super::clock::now;
use super::shared::Shared;

/// The time between looks at the buffer: after one that has found records, none, or a file that takes none.
const BUSY_INTERVAL: Duration = Duration::from_millis(5);
const IDLE_INTERVAL: Duration = Duration::from_millis(40);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
const SYNC_INTERVAL: Duration = Duration::from_secs(1);
/// A disk that hangs must not hold up a shutdown for longer.
const LAST_SYNC_TIMEOUT: Duration = Duration::from_secs(2);
/// A write ends with the line that reaches this size.
const WRITE_BYTES: usize = 4 << 20;

pub(super) struct Writer<R: Runtime> {
    path: PathBuf,
    file: R::File,
    /// Whole lines that have been taken from the engine.
    unwritten: Vec<u8>,
    /// The part of the first of these that the file has already, because it could not be cut off.
    begun_bytes: usize,
    /// The file has just been opened, and a crash may have left a part of a line.
    may_be_torn: bool,
    /// `None` while nothing has been written since the last sync began.
    sync_at: Option<Monotonic>,
    /// Whether the last sync has failed. A sync under way has a clone.
    has_sync_failed: Rc<Cell<bool>>,
}

/// Opens the file if there is to be one, and lets the engine make records.
pub(super) fn open<R: Runtime>(engine: &mut Engine) -> io::Result<Option<Writer<R>>> {
    let Some(path) = engine.config.audit_path() else { return Ok(None) };
    let about =
        |e: io::Error| io::Error::new(e.kind(), format!("Can't open the audit log {}: {e}", path.display()));
    let file = R::open_private(&path).map_err(about)?;
    audit::start(engine);
    let (unwritten, has_sync_failed) = Default::default();
    Ok(Some(Writer {
        path,
        file,
        unwritten,
        has_sync_failed,
        begun_bytes: 0,
        may_be_torn: true,
        sync_at: None,
    }))
}

/// Waits until the file has all records, or cannot get them. Call it when the node ends.
pub(super) async fn finish<R: Runtime>(shared: &Shared<R>) {
    with_audit(shared, |audit| audit.awaits_last_sync = true);
    let deadline = R::now() + LAST_SYNC_TIMEOUT;
    while with_audit(shared, |audit| audit.awaits_last_sync) && R::now() < deadline {
        R::sleep(BUSY_INTERVAL).await;
    }
    if let bytes @ 1.. = with_audit(shared, |audit| audit.unwritten_bytes()) {
        warn!("{bytes} bytes of the audit log could not be written, and are lost.");
    }
}

fn with_audit<R: Runtime, T: Default>(shared: &Shared<R>, work: impl FnOnce(&mut Audit) -> T) -> T {
    Audit::of_mut(&mut shared.engine.borrow_mut()).map(work).unwrap_or_default()
}

impl<R: Runtime> Writer<R> {
    pub async fn run(mut self, shared: Rc<Shared<R>>) {
        self.sync_name();
        loop {
            let is_last = with_audit(&shared, |audit| audit.awaits_last_sync);
            let interval = self.write_round(&shared).await;
            if is_last {
                // Clients are still served during the sync, so one more round follows it.
                self.sync().await;
                self.write_round(&shared).await;
                with_audit(&shared, |audit| audit.awaits_last_sync = false);
            } else if self.sync_at.is_some_and(|at| R::now() >= at)
                && Rc::strong_count(&self.has_sync_failed) == 1
            {
                R::spawn(self.sync());
            }
            R::sleep(interval).await;
        }
    }

    /// Returns the time until the next round.
    async fn write_round(&mut self, shared: &Shared<R>) -> Duration {
        with_audit(shared, |audit| audit.tick(now::<R>()));
        if self.unwritten.is_empty() {
            self.unwritten.shrink_to(WRITE_BYTES);
            with_audit(shared, |audit| audit.take_lines(&mut self.unwritten, R::wall_clock()));
        }
        let interval = if self.unwritten.is_empty() { IDLE_INTERVAL } else { BUSY_INTERVAL };
        let written = self.write_all().await;
        with_audit(shared, |audit| self.report(audit, written.as_ref().err()));
        if written.is_ok() { interval } else { RETRY_INTERVAL }
    }

    fn report(&self, audit: &mut Audit, error: Option<&io::Error>) {
        let (has_failed, path) = (error.is_some() || self.has_sync_failed.get(), self.path.display());
        sometimes!("audit: a write fails", error.is_some());
        audit.taken_bytes = self.unwritten.len();
        match (std::mem::replace(&mut audit.has_failed, has_failed), error) {
            (false, Some(e)) => {
                warn!("Can't write the audit log {path}: {e}. Records wait in memory, as far as they fit.")
            }
            (true, None) if !has_failed => info!("The audit log {path} is written again."),
            _ => {}
        }
    }

    async fn write_all(&mut self) -> io::Result<()> {
        while !self.unwritten.is_empty() {
            self.reopen_if_moved()?;
            self.end_torn_line().await?;
            self.write_some().await?;
        }
        Ok(())
    }

    async fn write_some(&mut self) -> io::Result<()> {
        let beyond = self.unwritten.iter().skip(WRITE_BYTES).position(|byte| *byte == b'\n');
        let end = beyond.map_or(self.unwritten.len(), |at| WRITE_BYTES + at + 1);
        let begun_bytes = std::mem::take(&mut self.begun_bytes);
        let appended = self.file.append_on_pool(self.unwritten[begun_bytes..end].to_vec()).await;
        self.sync_at.get_or_insert(R::now() + SYNC_INTERVAL);
        let whole_bytes =
            appended.as_ref().map_or_else(|(bytes, _)| self.cut_torn_line(begun_bytes + bytes), |()| end);
        self.unwritten.drain(..whole_bytes);
        appended.map_err(|(_, e)| e)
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
    async fn end_torn_line(&mut self) -> io::Result<()> {
        let mut last = *b"\n";
        if self.may_be_torn
            && let Some(at) = self.file.length()?.checked_sub(1)
        {
            self.file.read_at(&mut last, at)?;
        }
        if last != *b"\n" {
            self.file.append_on_pool(b"\n".to_vec()).await.map_err(|(_, e)| e)?;
        }
        self.may_be_torn = false;
        Ok(())
    }

    /// logrotate renames the file, and expects a new one.
    fn reopen_if_moved(&mut self) -> io::Result<()> {
        if !self.file.is_at(&self.path) {
            let file = R::open_private(&self.path)?;
            R::spawn(self.sync());
            (self.file, self.begun_bytes, self.may_be_torn) = (file, 0, true);
            self.sync_name();
        }
        Ok(())
    }

    /// A power loss could otherwise take a new file away with all its records.
    fn sync_name(&self) {
        let directory = self.path.parent().filter(|it| !it.as_os_str().is_empty());
        let synced = R::sync_directory(directory.unwrap_or(".".as_ref()));
        R::spawn(async { _ = synced.await });
    }

    fn sync(&mut self) -> Pin<Box<dyn Future<Output = ()>>> {
        let (synced, has_failed) = (self.file.sync(), self.has_sync_failed.clone());
        self.sync_at = None;
        Box::pin(async move {
            // A pipe or a terminal has nothing to sync.
            let error = synced.await.err().filter(|e| e.kind() != io::ErrorKind::InvalidInput);
            if let (false, Some(e)) = (has_failed.replace(error.is_some()), error) {
                warn!("Can't sync the audit log: {e}. Its last records may be lost.");
            }
        })
    }
}
