//! The audit log's file: its task, and the records of the start and the stop.
//!
//! The task hands the records to the [`Writer`] and syncs the file. The engine also calls the writer itself: within a long
//! batch, and before the output that follows an administrative command.

mod writer;

use std::cell::{Cell, RefCell};
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use seawall_engine::Engine;
use seawall_engine::audit::{self, Audit, Need, Sink};
use seawall_runtime::{File, Runtime};
use tracing::warn;

use super::clock::now;
use super::shared::Shared;
use writer::Writer;

/// The time between looks at the buffer: after one that has found records, and after one that has found none.
const BUSY_INTERVAL: Duration = Duration::from_millis(5);
const IDLE_INTERVAL: Duration = Duration::from_millis(40);
/// A disk that hangs must not hold up a shutdown for longer.
const LAST_SYNC_TIMEOUT: Duration = Duration::from_secs(2);
/// The record of the last stop is looked for in this much of the file's end.
const TAIL_BYTES: u64 = 256 << 10;

/// The writer, which the task and the engine share.
pub(super) struct Log<R: Runtime> {
    path: PathBuf,
    writer: Rc<RefCell<Writer<R>>>,
}

impl<R: Runtime> std::fmt::Debug for Log<R> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.path.fmt(f)
    }
}

impl<R: Runtime> Sink for Log<R> {
    fn write(&self, audit: &mut Audit, need: Need) {
        self.writer.borrow_mut().write(audit, need);
    }
}

/// Opens the file if there is to be one, and lets the engine make records.
pub(super) fn open<R: Runtime>(engine: &mut Engine) -> io::Result<Option<Log<R>>> {
    let Some(path) = engine.config.audit_path() else { return Ok(None) };
    let about =
        |e: io::Error| io::Error::new(e.kind(), format!("Can't open the audit log {}: {e}", path.display()));
    let file = R::open_private(&path).map_err(about)?;
    let tail = read_tail(&file).unwrap_or_default();
    let writer = Rc::new(RefCell::new(Writer::new(path.clone(), file)));
    audit::start(engine);
    if let Some(audit) = Audit::of_mut(engine) {
        audit.record_start(&tail, R::wall_clock());
        audit.sink = Some(Box::new(Log { path: path.clone(), writer: writer.clone() }));
    }
    Ok(Some(Log { path, writer }))
}

fn read_tail(file: &impl File) -> io::Result<Vec<u8>> {
    let length = file.length()?;
    let (mut tail, mut filled) = (vec![0; length.min(TAIL_BYTES) as usize], 0);
    while filled < tail.len() {
        match file.read_at(&mut tail[filled..], length.saturating_sub(TAIL_BYTES) + filled as u64)? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            bytes => filled += bytes,
        }
    }
    Ok(tail)
}

/// Lets a file that works have the records of administrative commands. Call it before output or effects leave.
#[inline]
pub(super) fn write_urgent<R: Runtime>(shared: &Shared<R>) {
    if Audit::of(&shared.engine.borrow()).is_some_and(Audit::is_urgent) {
        with_audit(shared, Audit::write_urgent);
    }
}

/// Waits until the file has all records, or cannot get them. Call it when the node ends.
pub(super) async fn finish<R: Runtime>(shared: &Shared<R>) {
    with_audit(shared, |audit| {
        audit.awaits_last_sync = true;
        audit.tick(now::<R>());
        audit.record_stop(R::wall_clock());
    });
    let deadline = R::now() + LAST_SYNC_TIMEOUT;
    while with_audit(shared, |audit| audit.awaits_last_sync) && R::now() < deadline {
        R::sleep(BUSY_INTERVAL).await;
    }
    with_audit(shared, |audit| audit.hand_over(Need::Written));
    if let bytes @ 1.. = with_audit(shared, |audit| audit.unwritten_bytes()) {
        warn!("{bytes} bytes of the audit log could not be written, and are lost.");
    }
}

fn with_audit<R: Runtime, T: Default>(shared: &Shared<R>, work: impl FnOnce(&mut Audit) -> T) -> T {
    Audit::of_mut(&mut shared.engine.borrow_mut()).map(work).unwrap_or_default()
}

impl<R: Runtime> Log<R> {
    pub async fn run(self, shared: Rc<Shared<R>>) {
        loop {
            let is_idle = self.round(&shared);
            if with_audit(&shared, |audit| audit.awaits_last_sync) {
                self.sync_at_end(&shared).await;
            } else if self.writer.borrow().is_sync_due() {
                R::spawn(self.sync());
            }
            R::sleep(if is_idle { IDLE_INTERVAL } else { BUSY_INTERVAL }).await;
        }
    }

    /// Returns whether there was nothing that could be written.
    fn round(&self, shared: &Shared<R>) -> bool {
        let is_idle = with_audit(shared, |audit| {
            audit.tick(now::<R>());
            let is_idle = audit.unwritten_bytes() == 0 || audit.has_failed;
            audit.hand_over(Need::Nothing);
            is_idle
        });
        self.sync_rotation();
        is_idle
    }

    async fn sync_at_end(&self, shared: &Shared<R>) {
        self.writer.borrow_mut().retry_now();
        self.round(shared);
        while self.writer.borrow().is_writing() {
            R::sleep(BUSY_INTERVAL).await;
            self.round(shared);
        }
        self.sync().await;
        // Clients are still served during the sync, so one more round follows it.
        self.round(shared);
        with_audit(shared, |audit| audit.awaits_last_sync = false);
    }

    /// A power loss could otherwise take the last records of a renamed file away, or a new file with all its records.
    fn sync_rotation(&self) {
        let mut writer = self.writer.borrow_mut();
        for file in std::mem::take(&mut writer.renamed) {
            R::spawn(report_sync(file.sync(), writer.has_sync_failed.clone()));
        }
        if std::mem::take(&mut writer.is_name_new) {
            let directory = self.path.parent().filter(|it| !it.as_os_str().is_empty());
            let synced = R::sync_directory(directory.unwrap_or(Path::new(".")));
            R::spawn(async { _ = synced.await });
        }
    }

    fn sync(&self) -> std::pin::Pin<Box<dyn Future<Output = ()>>> {
        let mut writer = self.writer.borrow_mut();
        writer.sync_at = None;
        Box::pin(report_sync(writer.file.sync(), writer.has_sync_failed.clone()))
    }
}

async fn report_sync(synced: impl Future<Output = io::Result<u64>>, has_failed: Rc<Cell<bool>>) {
    // A pipe, a socket or a terminal has nothing to sync.
    let error = synced.await.err().filter(|e| e.kind() != io::ErrorKind::InvalidInput);
    if let (false, Some(e)) = (has_failed.replace(error.is_some()), error) {
        warn!("Can't sync the audit log: {e}. Its last records may be lost.");
    }
}
