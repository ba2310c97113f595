//! One index as bytes that lose nothing, for other Seawall nodes: a version, the items of that version, and the
//! rules for words. Version 1 of those is left out, so nodes that know no other can read such an index.

use std::rc::Rc;

use seawall_data::dump::{Reader, Writer};
use seawall_data::types::module::{Fields, Piece};
use seawall_search_query::schema::{Definition, Kind, Vector};
use seawall_search_query::words::IndexRules;

use super::format::VAMANA_VERSION;
use super::load::load_index;
use super::save::save_index;
use crate::definition::saved::SavedIndex;
use crate::definition::vector::DEFAULT_GRAPH;

/// Whether [`save_indexes`](super::save_indexes) loses a part of the definition, other than the rules for words.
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
    let rules = index.definition.index_rules();
    if rules.version() > 1 {
        writer.length(rules.number() as u64);
    }
    writer.out
}

/// Reads what [`encode`] has written. `None` for anything else.
pub fn decode(bytes: &[u8]) -> Option<SavedIndex> {
    let mut from = Reader::new(bytes);
    let version = from.length()?.try_into().ok()?;
    let mut index = load_index(version, &mut from)?.ok()?;
    if !from.is_at_end() {
        let rules = IndexRules::numbered(usize::try_from(from.length()?).ok()?)?;
        Rc::make_mut(&mut index.definition).set_index_rules(rules);
    }
    from.is_at_end().then_some(index)
}
