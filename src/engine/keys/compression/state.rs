//! What the engine keeps for compressed values.

use seawall_base::process::ProcessMemory;
use seawall_base::time::Monotonic;
use seawall_data::flex::compressed::{Compressor, Figures, Samples, Trained};
use seawall_data::keyspace::Keyspace;
use tracing::debug;

use super::pass::Pass;
use super::schedule::Schedule;

/// Holes in pages are worth a pass of defragmentation when they take these bytes, and this part of the allocated memory.
const HOLE_BYTES_MIN: u64 = 4 << 20;
const HOLES_DIVISOR: u64 = 8;

/// The state of `value-compression`.
#[derive(Debug, Default)]
pub struct Compression {
    /// Present once the parameter has been on.
    pub(super) compressor: Option<Box<Compressor>>,
    pub(super) pass: Option<Pass>,
    pub(super) schedule: Schedule,
    /// See [`Rules`](super::pass::Rules).
    pub(super) tried_until_ms: Option<i64>,
    /// What the limit of memory leaves for the data, as it was last measured.
    pub(super) data_bytes_max: Option<usize>,
    /// The memory of the data when the last pass began, or when a load last added to them if that was later.
    pub(super) first_data_bytes: usize,
    /// The memory of the data after the last write or step.
    pub(super) data_bytes_seen: usize,
    /// The count of decompressions at the end of the last pass. An edit that changes nothing leaves its value plain too.
    pub(super) decompressions_seen: u64,
    /// Whether the present write has found its value compressed. What it adds to the data may then be no new value.
    pub(super) may_have_expanded: bool,
    /// What compression has freed since the last pass of defragmentation began.
    pub(super) freed_bytes: u64,
    /// Both clocks at the last tick or step. The wall clock is in milliseconds.
    pub(super) now: (Monotonic, i64),
}

impl Compression {
    /// What INFO shows.
    pub fn figures(&self) -> Figures {
        self.compressor.as_ref().map(|it| it.figures()).unwrap_or_default()
    }

    /// The memory of dictionaries and buffers.
    #[inline]
    pub(crate) fn overhead_bytes(&self) -> usize {
        self.compressor.as_ref().map_or(0, |it| it.overhead_bytes())
    }

    pub(super) fn has_urgent_pass(&self) -> bool {
        self.pass.as_ref().is_some_and(|pass| pass.is_urgent)
    }

    /// Whether an urgent pass or a training is under way, and may still free memory.
    #[inline]
    pub(crate) fn is_making_room(&self) -> bool {
        let is_training = || self.compressor.as_ref().is_some_and(|it| it.is_training());
        !self.schedule.is_futile() && (self.has_urgent_pass() || is_training())
    }

    /// False if nothing would help a writer at the limit, so that the room for data need not be measured.
    #[inline]
    pub(crate) fn may_make_room(&self) -> bool {
        self.schedule.admits_urgent_pass() || self.is_making_room()
    }

    /// Whether pages have holes that compression may have left. The values in use would keep those pages resident.
    pub(crate) fn has_left_holes(&self, memory: &ProcessMemory) -> bool {
        let bytes = memory.active.saturating_sub(memory.allocated).min(self.freed_bytes);
        bytes >= HOLE_BYTES_MIN.max(memory.allocated / HOLES_DIVISOR)
    }

    pub(crate) fn on_defrag(&mut self) {
        self.freed_bytes = 0;
    }

    /// Whether any value is compressed.
    #[inline]
    pub fn has_values(&self) -> bool {
        self.compressor.as_ref().is_some_and(|it| it.figures().usage.values > 0)
    }

    /// Bounds the memory of the plain copies that readers have left. Work that reads many keys calls it between them.
    #[inline]
    pub(crate) fn close_if_many(&self, keyspace: &mut Keyspace) {
        if let Some(compressor) = self.compressor.as_ref().filter(|it| it.has_many_open()) {
            keyspace.close_opened(compressor);
        }
    }

    /// The samples for a new dictionary. Train them on another thread, and call [`Compression::on_trained`].
    pub fn take_samples(&mut self) -> Option<Samples> {
        self.compressor.as_mut()?.take_samples()
    }

    /// Values that have not shrunk get another attempt with a new dictionary.
    pub fn on_trained(&mut self, trained: Trained) {
        if self.compressor.as_mut().is_some_and(|it| it.on_trained(trained)) {
            debug!("Values are compressed with a new dictionary from now on.");
            self.reconsider();
        }
    }

    /// Lets a pass begin soon that tries all values. Call it when the parameters or all data have changed.
    pub(crate) fn reconsider(&mut self) {
        self.forget_attempts();
        self.schedule.reset();
    }

    /// A value with an old access clock may not have been tried.
    pub(crate) fn forget_attempts(&mut self) {
        (self.tried_until_ms, self.schedule.has_news) = (None, true);
        self.pass.iter_mut().for_each(|pass| pass.tries_until_ms = None);
    }

    /// The state for an engine whose data this one will take over.
    pub(crate) fn twin(&self) -> Compression {
        let compressor = self.compressor.as_ref().map(|it| Box::new(it.twin()));
        Compression {
            compressor,
            data_bytes_max: self.data_bytes_max,
            now: self.now,
            ..Compression::default()
        }
    }

    /// CONFIG RESETSTAT
    pub fn reset_statistics(&mut self) {
        self.compressor.iter_mut().for_each(|it| it.reset_statistics());
    }
}
