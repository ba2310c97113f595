//! The node's state of the AOF: pending effects and open files.
//!
//! [`seawall_data::persistence::aof::AofPolicy`] decides what happens with them, and [`super::aof`] does it.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::{sometimes, tuned};
use seawall_data::persistence::aof::{Annotator, Manifest, PlaceWriter, Rewrite, Sums, Written};
use seawall_runtime::{Appended, File, Monotonic, Runtime, append_counted};
use tracing::warn;

use super::files::error_text;
use super::gaps::state::Gaps;
use super::group::segments::LogFiles;
use super::held::Held;
use super::owned::Owned;
use super::portion::Arrivals;
use super::watch::Watch;

/// Maximum size of one write to the file.
const PIECE_BYTES: usize = 1024 * 1024;

/// A rewrite to do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Task {
    /// A rewrite that the policy has requested or allowed.
    Log(Rewrite),
    /// A rewrite while the AOF is off. It only makes a base.
    WhileOff,
}

/// The state of the AOF.
pub(crate) struct AofWriter<R: Runtime> {
    /// The files of the AOF; `None` until the manifest is read.
    pub(super) manifest: Option<Manifest>,
    /// The file that is written to.
    pub(super) file: Option<Rc<R::File>>,
    /// The file that a rewrite has opened, to which later effects will go.
    pub(super) next: Option<Rc<R::File>>,
    /// Effects that are not written yet.
    pub(super) held: Held,
    /// During a write in portions: how much has arrived since it began.
    pub(super) arrivals: Option<Arrivals>,
    /// The next write is delayed until this time (DEBUG AOF-FLUSH-SLEEP).
    pub(super) delayed_until: Option<Monotonic>,
    pub(super) annotator: Annotator,
    /// The Unix time that was last written to the time file.
    pub(super) recorded_seconds: i64,
    /// The value of `aof-history-seconds` that was last recorded for the next start.
    pub(super) recorded_history_seconds: Option<u32>,
    pub(super) gaps: Gaps,
    pub(super) watch: Watch,
    pub(super) places: PlaceWriter,
    /// Checksum of everything since the last checksum line, and when the last periodic one was due.
    pub(super) sums: Sums,
    pub(super) sealed_at: Monotonic,
    /// The files that belong to this node.
    pub(crate) owned: Owned<R>,
    /// In a group: where the entries of its log are.
    pub(super) group: Option<LogFiles>,
    /// In a group: the file group.synced.
    pub(super) synced_file: Option<Rc<R::File>>,
    /// The last write has failed for lack of space.
    is_disk_full: bool,
    /// The next rewrite.
    pub(super) wanted: Option<Task>,
    /// Whether a task is doing rewrites.
    pub(super) has_rewriter: bool,
    /// Before this time no old history is removed, because the last attempt has failed.
    pub(super) history_retry: Monotonic,
    /// Whether the running rewrite was aborted.
    pub(super) is_abandoned: bool,
    /// Whether the node is shutting down. Then no rewrite begins.
    pub(super) is_ending: bool,
}

impl<R: Runtime> Default for AofWriter<R> {
    fn default() -> Self {
        AofWriter {
            manifest: None,
            file: None,
            next: None,
            held: Held::default(),
            arrivals: None,
            delayed_until: None,
            annotator: Annotator::default(),
            recorded_seconds: 0,
            recorded_history_seconds: None,
            gaps: Gaps::default(),
            watch: Watch::default(),
            places: PlaceWriter::default(),
            sums: Sums::default(),
            sealed_at: Monotonic::default(),
            owned: Owned::default(),
            group: None,
            synced_file: None,
            is_disk_full: false,
            wanted: None,
            has_rewriter: false,
            history_retry: Monotonic::default(),
            is_abandoned: false,
            is_ending: false,
        }
    }
}

impl<R: Runtime> AofWriter<R> {
    /// Whether the next write must still wait, if each write is delayed by `delay`. Further portions of one
    /// write are not delayed.
    pub(super) fn delays_write(&mut self, delay: Duration, now: Monotonic) -> bool {
        if delay.is_zero() || self.arrivals.is_some() {
            self.delayed_until = None;
            return false;
        }
        let until = *self.delayed_until.get_or_insert(now + delay);
        if until <= now {
            self.delayed_until = None;
        }
        until > now
    }

    /// Writes the first `bytes` of the pending effects. If that is much more than has just arrived, writes
    /// only a portion.
    pub(super) fn write(&mut self, bytes: u64) -> Written {
        let (bytes, mut done) = (bytes as usize, 0);
        let mut arrivals = self.arrivals.take().unwrap_or_default();
        let portion = arrivals.next_portion();
        // Small pieces of a large write would be more work than a poll may do.
        let piece_bytes = if bytes > PIECE_BYTES { PIECE_BYTES } else { tuned!(PIECE_BYTES, 32..=1024) };
        while done < bytes {
            let piece = self.held.first(piece_bytes.min(bytes - done));
            let length = piece.len();
            let appended = match &self.file {
                Some(file) => append_counted(piece, |rest| file.append(rest)),
                None => Err((0, io::ErrorKind::NotFound.into())),
            };
            if let Written::Part { bytes, error } = self.note_appended(length, appended) {
                return Written::Part { bytes: done as u64 + bytes, error };
            }
            done += length;
            if done < bytes && portion.may_end(done, &self.held) {
                self.arrivals = Some(arrivals);
                return Written::Portion { bytes: done as u64 };
            }
        }
        Written::All
    }

    /// A group's log is written again when there is space. All members would end at once otherwise.
    pub(super) fn waits_for_space(&self) -> bool {
        self.is_disk_full && self.group.is_some()
    }

    /// Drops as many of the pending effects as were appended.
    pub(super) fn note_appended(&mut self, wanted: usize, appended: Appended) -> Written {
        self.held.forget(appended.as_ref().map_or_else(|(bytes, _)| *bytes, |()| wanted));
        let is_full = |kind| matches!(kind, io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded);
        self.is_disk_full = appended.as_ref().is_err_and(|(_, e)| is_full(e.kind()));
        appended.map_or_else(
            |(bytes, e)| Written::Part { bytes: bytes as u64, error: error_text(&e) },
            |()| Written::All,
        )
    }

    /// Truncates the file by `bytes`.
    pub(super) fn cut_back(&mut self, bytes: u64) {
        self.watch.increment = None;
        sometimes!("aof: is truncated after a failed sync");
        let Some(file) = &self.file else { return };
        let cut = file.length().and_then(|length| file.set_length(length.saturating_sub(bytes)));
        if let Err(e) = cut {
            warn!("Can't truncate the AOF after a failed fsync: {e}");
        }
    }

    /// Continues in the file that a rewrite has opened.
    pub(super) fn go_on_in_next(&mut self) {
        self.watch.increment = None;
        if let Some(next) = self.next.take() {
            self.file = Some(next);
            sometimes!("aof: next increment is in use");
        }
    }
}
