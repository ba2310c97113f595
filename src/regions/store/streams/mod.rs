//! Streams. `format/stream.rs` has their elements.
//!
//! Entries are elements like the fields of a hash. The figures and the consumer groups of the real stream cannot tell
//! what their cells say, so those cells are always stored, with their payloads.
//!
//! What must hold: the real stream is this function of the cells, in whatever order they have come.
//!
//! - Its figures are the sum of the writers' shares, but never less than its entries need.
//! - A consumer exists while it has a cell or a pending entry, and a group while it has a cell or a consumer.
//! - Of concurrent positions of a group, the furthest is shown.

mod applying;
mod late;
mod recording;

pub(super) use applying::write_entry;
pub use recording::StreamEdit;
pub(super) use recording::create_cells;

use seawall_data::keyspace::{ObjectRef, Value};
use seawall_data::types::stream::{Log, Stream};

use super::stored::Stored;
use crate::format::cell::Cell;
use crate::format::stream::{Position, Share, Span, StreamElement};

pub(super) fn stream_of(value: Value<'_>) -> Option<&Stream> {
    if let Value::Object(ObjectRef::Stream(stream)) = value { Some(stream) } else { None }
}

impl Stored<'_> {
    fn has(self, element: StreamElement<'_>) -> bool {
        !self.bytes(&element.name()).is_empty()
    }

    /// The share of each writer in the figures.
    fn shares(self) -> Vec<(u64, Share)> {
        let cells = self.cells(&StreamElement::Figures.name());
        cells.filter_map(|cell| Some((cell.dot.writer, Share::parse(cell.payload()?.bytes)?))).collect()
    }

    /// One span for each share whose entries the stream may have.
    fn spans(self) -> Vec<Span> {
        spans_in(self.cells(&StreamElement::Figures.name()))
    }

    /// The positions of a group, the one that is shown last.
    fn positions(self, group: &[u8]) -> Vec<Position> {
        let cells = self.cells(&StreamElement::Group(group).name());
        let mut all =
            Vec::from_iter(cells.filter_map(|it| Some((Position::parse(it.payload()?.bytes)?, it.dot))));
        all.sort_unstable_by_key(|(position, dot)| (position.last_id, *dot));
        all.into_iter().map(|(position, _)| position).collect()
    }
}

/// One span for each share in these cells. A share that was replaced can go on at its own writer, and then has several.
fn spans_in<'a>(cells: impl Iterator<Item = Cell<'a>>) -> Vec<Span> {
    let all = cells.flat_map(|cell| Span::all_in(cell.payload().map_or(&[], |it| it.bytes), cell.dot));
    let mut spans = Vec::from_iter(all);
    spans.sort_unstable_by_key(|it| (it.name, it.first_id));
    spans.dedup_by(|later, kept| {
        let is_same = later.name == kept.name;
        if is_same {
            (kept.last_id, kept.until) = (kept.last_id.max(later.last_id), kept.until.max(later.until));
            kept.replaced_at = kept.replaced_at.max(later.replaced_at);
        }
        is_same
    });
    spans
}

fn sum_of(shares: &[(u64, Share)]) -> Share {
    shares.iter().fold(Share::NONE, |sum, (_, share)| sum.plus(*share))
}

/// The figures that a stream with these shares and these entries shows. The first ID does not count.
fn figures(shares: &[(u64, Share)], log: &Log) -> Share {
    let sum = sum_of(shares);
    Share {
        last_id: sum.last_id.max(sum.max_deleted_id).max(log.last_live_id()),
        entries_added: sum.entries_added.max(log.len() as u64),
        ..sum
    }
}
