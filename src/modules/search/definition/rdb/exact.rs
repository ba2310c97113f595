//! One index as bytes that lose nothing, for other Seawall nodes: a version, and the items of that version.

use seawall_data::dump::{Reader, Writer};
use seawall_data::types::module::{Fields, Piece};
use seawall_search_query::schema::{Definition, Kind, Vector};

use super::format::VAMANA_VERSION;
use super::load::load_index;
use super::save::save_index;
use crate::definition::saved::SavedIndex;
use crate::definition::vector::DEFAULT_GRAPH;

/// Whether [`save_indexes`](super::save_indexes) loses a part of the definition.
pub fn needs_encoding(Definition { fields, options, .. }: &Definition) -> bool {
    let has_epsilon = |kind: &Kind| matches!(kind, Kind::Vector(Vector { hnsw: Some(graph), .. }) if graph.epsilon != DEFAULT_GRAPH.epsilon);
    options.index_all || !options.vamana.is_empty() || fields.iter().any(|field| has_epsilon(&field.kind))
}

/// Equal indexes give equal bytes.
pub fn encode(index: &SavedIndex) -> Vec<u8> {
    let mut writer = Writer::new(Vec::new(), false);
    writer.length(VAMANA_VERSION.into());
    let mut write = |piece: Piece<'_>| match piece {
        Piece::Length(number) => writer.length(number),
        Piece::Text(text) => writer.text(text),
        Piece::Raw(bytes) => writer.raw(bytes),
        Piece::End => {}
    };
    save_index(VAMANA_VERSION, index, &mut Fields::new(&mut write));
    writer.out
}

/// Reads what [`encode`] has written. `None` for anything else.
pub fn decode(bytes: &[u8]) -> Option<SavedIndex> {
    let mut from = Reader::new(bytes);
    let version = from.length()?.try_into().ok()?;
    load_index(version, &mut from)?.ok().filter(|_| from.is_at_end())
}
