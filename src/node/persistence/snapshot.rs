//! The bytes of a snapshot, whether the node makes them in slices or a child does. [`Sliced`] describes the methods.

use std::io;

use seawall_data::keyspace::SnapshotStep;
use seawall_data::persistence::aof::BaseForm;
use seawall_engine::persistence::SaveHead;
use seawall_engine::{Engine, host};
use seawall_ha::replication::{Needs, Parts};
use seawall_runtime::Runtime;

use super::forked::Forked;
use super::form::Streamed;
use super::sliced::{Sliced, WAITING_BYTES_MAX};
use crate::options::Faults;

pub(crate) enum Snapshot {
    Sliced(Box<Sliced>),
    Forked(Forked),
}

impl Snapshot {
    /// A child has got its `parts` when the save began, from [`host::order_snapshot`].
    pub fn begin(
        form: BaseForm,
        engine: &mut Engine,
        head: SaveHead,
        parts: Parts,
        streamed: Option<Streamed>,
        faults: Faults,
    ) -> Self {
        match engine.hosting.take_child() {
            Some(child) => Snapshot::Forked(Forked::new(child)),
            None => Snapshot::Sliced(Box::new(Sliced::begin(form, engine, head, parts, streamed, faults))),
        }
    }

    pub fn slice<R: Runtime>(&mut self, engine: &mut Engine) -> SnapshotStep {
        match self {
            Snapshot::Sliced(sliced) => sliced.slice::<R>(engine),
            Snapshot::Forked(forked) => {
                host::note_progress(engine, forked.report.keys);
                if forked.is_done() { SnapshotStep::Done } else { SnapshotStep::More }
            }
        }
    }

    /// Whether a further slice is of use while its bytes cannot be taken.
    pub fn has_room(&self) -> bool {
        matches!(self, Snapshot::Sliced(sliced) if sliced.buffered() < WAITING_BYTES_MAX)
    }

    /// Whether clients leave the event loop time to spare.
    pub fn has_short_slices(&self) -> bool {
        matches!(self, Snapshot::Sliced(sliced) if sliced.last_slice.is_short())
    }

    pub async fn take<R: Runtime>(&mut self, bytes_min: usize) -> io::Result<Vec<u8>> {
        match self {
            Snapshot::Sliced(sliced) => sliced.take::<R>(bytes_min).await,
            Snapshot::Forked(forked) => forked.take::<R>().await,
        }
    }

    pub async fn end<R: Runtime>(&mut self) -> io::Result<(Vec<u8>, Option<[u8; 9]>)> {
        match self {
            Snapshot::Sliced(sliced) => sliced.end::<R>().await,
            Snapshot::Forked(forked) => Ok((Vec::new(), forked.report.final_header)),
        }
    }

    pub fn needs(&self) -> Option<Needs> {
        match self {
            Snapshot::Sliced(sliced) => sliced.needs(),
            Snapshot::Forked(forked) => forked.report.needs.clone(),
        }
    }

    pub fn exceeds_header(&self) -> Option<Needs> {
        match self {
            Snapshot::Sliced(sliced) => sliced.exceeds_header(),
            Snapshot::Forked(forked) => forked.report.exceeds_header.clone(),
        }
    }
}
