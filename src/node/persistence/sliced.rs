//! Converts a snapshot of the data to bytes, in slices. They go to a file or to replicas.

use std::io;

use seawall_base::{tuned, worked};
use seawall_data::keyspace::SnapshotStep;
use seawall_data::persistence::aof::BaseForm;
use seawall_engine::Engine;
use seawall_engine::background::{Kind, Slice};
use seawall_engine::persistence::SaveHead;
use seawall_ha::replication::{Needs, Parts};
use seawall_runtime::Runtime;

use super::form::{Form, Streamed};
use crate::options::Faults;

/// Maximum number of hash table buckets in one step. The clock is read after each step.
const BUCKETS: usize = 16;
/// Steps have fewer buckets while they give more bytes than this.
const STEP_BYTES: usize = 8 * 1024;
/// In simulations, so many bytes take as long as one element.
const ELEMENT_BYTES: usize = 32;
/// The number of buckets in a slice of cleaning up.
const CLEARED_BUCKETS: usize = 1024;
/// An ordinary slice ends when this many bytes have collected.
pub(super) const WAITING_BYTES_MAX: usize = 1 << 20;
/// A long slice may collect this much for each ordinary one that it stands for, and at most [`LONG_SLICE_BYTES_MAX`].
const SCALED_BYTES: usize = 256 << 10;
const LONG_SLICE_BYTES_MAX: usize = 16 << 20;

/// A snapshot that is being converted.
pub(crate) struct Sliced {
    form: Form,
    head: SaveHead,
    parts: Parts,
    faults: Faults,
    /// The number of buckets in the next step.
    buckets: usize,
    pub(super) last_slice: Slice,
}

impl Sliced {
    /// Starts converting a save that the engine has begun.
    pub fn begin(
        form: BaseForm,
        engine: &Engine,
        mut head: SaveHead,
        parts: Parts,
        streamed: Option<Streamed>,
        faults: Faults,
    ) -> Self {
        if !parts.functions {
            head.libraries.clear();
        }
        let form = Form::begin(form, engine, &head, parts, streamed);
        Sliced { form, head, parts, faults, buckets: 1, last_slice: Slice::default() }
    }

    /// Does one slice of the work.
    pub fn slice<R: Runtime>(&mut self, engine: &mut Engine) -> SnapshotStep {
        let terms = (Kind::Snapshot.row().terms)(engine);
        self.last_slice = engine.background.scheduler.begin(Kind::Snapshot, terms, R::stopwatch());
        let step = self.take_steps::<R>(engine);
        let has_more = step != SnapshotStep::Done;
        engine.background.scheduler.end(Kind::Snapshot, terms, (self.last_slice, has_more), R::stopwatch());
        step
    }

    fn take_steps<R: Runtime>(&mut self, engine: &mut Engine) -> SnapshotStep {
        let scale = self.last_slice.scale();
        // With cold values the process has no memory to spare.
        let bytes_max = match engine.flex {
            Some(_) => WAITING_BYTES_MAX,
            None => (scale * SCALED_BYTES).min(tuned!(LONG_SLICE_BYTES_MAX, 1..=4096)).max(WAITING_BYTES_MAX),
        };
        for _ in 0..scale * (Kind::Snapshot.row().steps_max)() {
            let step = self.step(engine);
            if self.last_slice.is_over(R::stopwatch())
                || step == SnapshotStep::Done
                || self.form.buffered() >= bytes_max
                || engine.keyspace.snapshot_waits()
            {
                return step;
            }
        }
        SnapshotStep::More
    }

    fn step(&mut self, engine: &mut Engine) -> SnapshotStep {
        if self.parts.data && self.form.add_state(engine, &self.head) {
            return SnapshotStep::More;
        }
        let (access, before) = (engine.saves_use().then(|| engine.access()), self.form.buffered());
        let step = engine.save_step_with_blessings(self.buckets, |database, shown, is_blessed| {
            if self.parts.data {
                self.form.show(&self.head, database, (shown, is_blessed), access, self.faults.forget_expiry);
            }
        });
        let bytes = self.form.buffered().saturating_sub(before);
        worked!(bytes / ELEMENT_BYTES);
        let fitting = self.buckets * STEP_BYTES / bytes.max(1);
        self.buckets = fitting.clamp(1, tuned!(BUCKETS, 1..=4).min(2 * self.buckets));
        step
    }

    /// Number of bytes that have collected, before compression.
    pub fn buffered(&self) -> usize {
        self.form.buffered()
    }

    /// Passes these on if there are enough, and returns the next bytes of the result, perhaps none. It waits only if too many have collected.
    pub async fn take<R: Runtime>(&mut self, bytes_min: usize) -> io::Result<Vec<u8>> {
        self.form.take::<R>(bytes_min..tuned!(WAITING_BYTES_MAX, 1..=8192)).await
    }

    /// Returns the rest, and the header that must replace the one at the beginning, if it must be replaced.
    pub async fn end<R: Runtime>(&mut self) -> io::Result<(Vec<u8>, Option<[u8; 9]>)> {
        Ok((self.form.end::<R>().await?, self.form.final_header()))
    }

    /// What the data needs from its readers, if that is more than they are known to support.
    pub fn needs(&self) -> Option<Needs> {
        self.form.needs()
    }

    /// Like [`Self::needs`], but compared with the version in the header. For headers that cannot be changed
    /// later.
    pub fn exceeds_header(&self) -> Option<Needs> {
        self.form.exceeds_header()
    }
}

/// Does one slice of cleaning up after a failed save.
pub(super) fn clear_slice(engine: &mut Engine) -> SnapshotStep {
    engine.save_step(CLEARED_BUCKETS, |_, _| ())
}
