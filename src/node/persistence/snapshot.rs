//! Converts a snapshot of the data to bytes, in slices. They go to a file or to replicas.

use std::time::Duration;

use seawall_base::tuned;

use super::form::Form;
use crate::dump::Version;
use crate::engine::Engine;
use crate::engine::persistence::SaveHead;
use crate::keyspace::SnapshotStep;
use crate::node::options::Faults;
use crate::persistence::aof::BaseForm;
use crate::replication::{Needs, Parts};
use crate::runtime::Runtime;

/// Number of hash table buckets in one step. The clock is read after each step.
const BUCKETS: usize = 16;
/// Maximum duration of a slice, during which clients wait.
const SLICE: Duration = Duration::from_micros(300);
/// Maximum number of steps in a slice. Needed in simulations in which code takes no time.
pub(super) const STEPS_MAX: usize = 64;
/// A slice ends when this many bytes have collected.
pub(super) const WAITING_BYTES_MAX: usize = 1 << 20;

/// A snapshot that is being converted.
pub(in crate::node) struct Snapshot {
    form: Form,
    head: SaveHead,
    parts: Parts,
    faults: Faults,
}

impl Snapshot {
    /// Starts converting a save that the engine has begun. `header` is the RDB version in the header, if that
    /// cannot be changed later.
    pub fn begin(
        form: BaseForm,
        engine: &Engine,
        mut head: SaveHead,
        parts: Parts,
        header: Option<Version>,
        faults: Faults,
    ) -> Self {
        if !parts.functions {
            head.libraries.clear();
        }
        Snapshot { form: Form::begin(form, engine, &head, parts.reads, header), head, parts, faults }
    }

    /// Does one slice of the work.
    pub fn slice<R: Runtime>(&mut self, engine: &mut Engine) -> SnapshotStep {
        let started = R::now();
        let access = engine.saves_use().then(|| engine.access());
        for _ in 0..tuned!(STEPS_MAX, 1..=4) {
            let step = engine.save_step(tuned!(BUCKETS, 1..=4), |database, shown| {
                if self.parts.data {
                    self.form.show(&self.head, database, shown, access, self.faults.forget_expiry);
                }
            });
            if step == SnapshotStep::Done
                || self.form.buffered() >= WAITING_BYTES_MAX
                || R::now() - started > SLICE
            {
                return step;
            }
        }
        SnapshotStep::More
    }

    /// Number of bytes that can be [taken](Self::take).
    pub fn buffered(&self) -> usize {
        self.form.buffered()
    }

    /// Takes the bytes that were written since the last call.
    pub fn take(&mut self) -> Vec<u8> {
        self.form.take()
    }

    /// Writes the end. Returns the header that must replace the one at the beginning, if it must be replaced.
    pub fn end(&mut self) -> Option<[u8; 9]> {
        self.form.end();
        self.form.final_header()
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
    engine.save_step(BUCKETS * STEPS_MAX, |_, _| ())
}
