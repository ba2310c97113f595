//! Writes a set in the encoding of Redis.
//!
//! | part | fields |
//! |---|---|
//! | head | dimensions; elements; quantisation + 256 × M; flags |
//! | with [`HAS_PROJECTION`] | input dimensions; the matrix |
//! | each element | name; with [`HAS_ATTRIBUTES`] its attribute; components; how many numbers follow |
//! | these numbers | ID; level + 2^24 × format; for each level from 0: count, capacity, IDs; range and norm |
//!
//! We write format 0. Format 1 has one more number after the IDs of a level, about the longest link.

use seawall_data::types::module::Fields;

use super::contents::Contents;
use crate::hnsw::{Node, Space};
use crate::projection::Projection;
use crate::vectors::Parts;

pub const HAS_PROJECTION: u64 = 1;
pub const HAS_ATTRIBUTES: u64 = 2;

/// What is written next.
#[derive(Clone, Copy, Debug, Default)]
pub enum Progress {
    #[default]
    Head,
    MatrixRow(usize),
    Element(Node),
}

impl Progress {
    /// Writes one part. True if it was the last.
    pub fn save(&mut self, set: &Contents, out: &mut Fields<'_>) -> bool {
        *self = match (*self, &set.projection) {
            (Progress::Head, _) => {
                head(set, out);
                Progress::MatrixRow(0)
            }
            (Progress::MatrixRow(row), Some(projection)) if row < set.encoding().dimensions => {
                out.bytes(&projection.saved_row(row));
                Progress::MatrixRow(row + 1)
            }
            (Progress::MatrixRow(_), _) => Progress::Element(0),
            (Progress::Element(node), _) => {
                element(set, node, out);
                Progress::Element(node + 1)
            }
        };
        matches!(*self, Progress::Element(node) if node as usize == set.len())
    }
}

fn head(set: &Contents, out: &mut Fields<'_>) {
    let (encoding, inputs) = (set.encoding(), set.projection.as_ref().map(Projection::inputs));
    out.unsigned(encoding.dimensions as u64);
    out.unsigned(set.len() as u64);
    out.unsigned(encoding.quantization as u64 | (set.graph.m() as u64) << 8);
    let attributes = if set.elements.attributes() > 0 { HAS_ATTRIBUTES } else { 0 };
    out.unsigned(attributes | inputs.map_or(0, |_| HAS_PROJECTION));
    if let Some(inputs) = inputs {
        out.unsigned(inputs as u64);
        out.begin_string(inputs * encoding.dimensions * size_of::<f32>());
    }
}

fn element(set: &Contents, node: Node, out: &mut Fields<'_>) {
    out.string(set.elements.name(node));
    if set.elements.attributes() > 0 {
        out.string(set.elements.attribute(node));
    }
    // Components hardly compress, so that is not tried.
    let vector = Parts::of(set.vectors.vector(node));
    out.uncompressed_string(vector.components);
    links(set, node, out);
    out.unsigned(vector.scales());
}

/// IDs count up in the saved order, and end at the set's last ID.
fn links(set: &Contents, node: Node, out: &mut Fields<'_>) {
    let id = |node: Node| set.last_id - (set.len() as u64 - 1 - u64::from(node));
    let top = set.graph.level_of(node);
    let levels = (0..=top).map(|level| (set.graph.links(node, level), set.graph.capacity(level)));
    out.unsigned(3 + levels.clone().map(|(links, _)| 2 + links.len() as u64).sum::<u64>());
    out.unsigned(id(node));
    out.unsigned(top as u64);
    for (links, capacity) in levels {
        out.unsigned(links.len() as u64);
        out.unsigned(capacity.max(links.len()) as u64);
        links.iter().for_each(|link| out.unsigned(id(*link)));
    }
}
