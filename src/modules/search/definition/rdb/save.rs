//! Writes definitions.

use std::ops::BitOr;

use seawall_data::types::module::Fields;
use seawall_jsonpath::{Dialect, Path};
use seawall_search_query::schema::{
    Definition, Field, FieldId, Hnsw, KeyType, Kind, Rule, Tag, Text, Vamana, Vector,
};

use super::format::{
    INDEX_ALL_VERSION, INDEXES_VERSION, TAG_FLAGS, VAMANA_VERSION, algorithm, index, kind, option, save_list,
    save_name,
};
use crate::definition::names::{COMPRESSIONS, ELEMENTS, KEY_TYPES, METRICS, SYSTEMS, selected};
use crate::definition::saved::SavedIndex;

/// RediSearch's default for INITIAL_CAP and BLOCK_SIZE.
const BLOCK_VECTORS: usize = 1024;
const NO_LIFETIME_MS: i64 = -1000;

/// Writes all indexes in [`INDEXES_VERSION`].
pub fn save_indexes(indexes: &[SavedIndex], out: &mut Fields<'_>) {
    save_list(out, indexes.iter(), |out, saved| save_index(INDEXES_VERSION, saved, out));
}

pub fn save_index(version: u16, SavedIndex { definition, aliases }: &SavedIndex, out: &mut Fields<'_>) {
    save_name(out, &definition.name);
    out.unsigned(definition.fields.iter().map(implied_flags).fold(index_flags(definition), u64::bitor));
    let mut schema = Schema { version, definition, columns: 0, texts: 0 };
    save_list(out, 0..definition.fields.len(), |out, id| schema.field(out, id));
    rule(out, &definition.rule);
    if version >= INDEX_ALL_VERSION {
        out.unsigned(definition.options.index_all.into());
    }
    word_lists(out, definition);
    out.unsigned(definition.options.temporary_ms.unwrap_or(NO_LIFETIME_MS as u64));
    names(out, aliases);
}

/// An optional name is a list of at most one.
fn names(out: &mut Fields<'_>, names: &[impl AsRef<[u8]>]) {
    save_list(out, names.iter(), |out, name| save_name(out, name.as_ref()));
}

fn numbers(out: &mut Fields<'_>, numbers: &[usize]) {
    numbers.iter().for_each(|number| out.unsigned(*number as u64));
}

fn index_flags(Definition { options, stop_words, synonyms, .. }: &Definition) -> u64 {
    selected([
        (index::OFFSETS, !options.no_offsets),
        (index::FIELDS, !options.no_fields),
        (index::STOP_WORDS, stop_words.is_some()),
        (index::FREQUENCIES, !options.no_frequencies),
        (index::HIGHLIGHTS, !options.no_highlights),
        (index::MAX_TEXT_FIELDS, options.max_text_fields),
        (index::SYNONYMS, !synonyms.is_empty()),
        (index::TEMPORARY, options.temporary_ms.is_some()),
    ])
    .sum()
}

/// The flags that an index has because of this field.
fn implied_flags(Field { name, identifier, kind, flags }: &Field) -> u64 {
    selected([
        (index::PHONETIC, matches!(kind, Kind::Text(Text { phonetic: true, .. }))),
        (index::RENAMED, name != identifier),
        (index::VECTORS, matches!(kind, Kind::Vector(_))),
        (index::SUFFIX_TRIE, matches!(kind, Kind::Text(_)) && flags.suffix_trie),
        (index::SHAPES, matches!(kind, Kind::Shape(_))),
        (index::SKIPS_EMPTY, matches!(kind, Kind::Text(_) | Kind::Tag(_)) && !flags.index_empty),
    ])
    .sum()
}

fn field_flags(Field { kind, flags, .. }: &Field) -> u64 {
    selected([
        (option::SORTABLE, flags.sortable),
        (option::NO_STEM, matches!(kind, Kind::Text(Text { no_stem: true, .. }))),
        (option::NO_INDEX, flags.no_index),
        (option::PHONETIC, matches!(kind, Kind::Text(Text { phonetic: true, .. }))),
        (option::UNNORMALIZED, flags.unnormalized),
        (option::SUFFIX_TRIE, flags.suffix_trie),
        (option::INDEX_EMPTY, flags.index_empty),
        (option::INDEX_MISSING, flags.index_missing),
    ])
    .sum()
}

fn kind_number(field: &Field) -> u64 {
    match field.kind {
        Kind::Text(_) => kind::TEXT,
        Kind::Tag(_) => kind::TAG,
        Kind::Numeric => kind::NUMERIC,
        Kind::Geo => kind::GEO,
        Kind::Shape(_) => kind::SHAPE,
        Kind::Vector(_) => kind::VECTOR,
    }
}

fn rule(out: &mut Fields<'_>, rule: &Rule) {
    save_name(out, KEY_TYPES.name(rule.key_type).as_bytes());
    names(out, &rule.prefixes);
    for name in [&rule.filter, &rule.language_field, &rule.score_field, &rule.payload_field] {
        names(out, name.as_slice());
    }
    out.double(rule.score);
    out.unsigned(rule.language.number());
}

fn word_lists(out: &mut Fields<'_>, Definition { stop_words, synonyms, .. }: &Definition) {
    if let Some(words) = stop_words {
        save_list(out, words.iter(), |out, word| out.string(word));
    }
    if !synonyms.is_empty() {
        save_list(out, synonyms.words(), |out, (word, groups)| {
            save_name(out, word);
            names(out, groups);
        });
    }
}

struct Schema<'a> {
    version: u16,
    definition: &'a Definition,
    /// The SORTABLE fields so far.
    columns: u64,
    /// The TEXT fields so far that are indexed.
    texts: u64,
}

impl Schema<'_> {
    fn field(&mut self, out: &mut Fields<'_>, id: FieldId) {
        let field = &self.definition.fields[id];
        save_name(out, &field.name);
        names(out, (field.name != field.identifier).then_some(&field.identifier).as_slice());
        out.unsigned(kind_number(field));
        out.unsigned(field_flags(field));
        out.unsigned(if field.flags.sortable { self.columns } else { u64::MAX });
        self.columns += u64::from(field.flags.sortable);
        match &field.kind {
            Kind::Text(text) => self.text(out, text, !field.flags.no_index),
            Kind::Tag(options) => tag(out, *options),
            Kind::Vector(vector) => self.vector(out, id, vector),
            Kind::Shape(system) => numbers(out, &[SYSTEMS.number(*system)]),
            Kind::Numeric | Kind::Geo => {}
        }
    }

    fn text(&mut self, out: &mut Fields<'_>, text: &Text, is_indexed: bool) {
        out.unsigned(if is_indexed { self.texts } else { u16::MAX.into() });
        self.texts += u64::from(is_indexed);
        out.double(text.weight);
    }

    fn vector(&self, out: &mut Fields<'_>, id: FieldId, vector: &Vector) {
        out.unsigned(vector.size_bytes() as u64);
        let (element, metric) = (ELEMENTS.number(vector.element), METRICS.number(vector.metric));
        let space = [element, vector.dimensions, metric, self.may_have_several_values(id).into()];
        match (&vector.hnsw, self.definition.options.vamana.get(&id)) {
            (Some(graph), Some(options)) if self.version >= VAMANA_VERSION => {
                vamana(out, &space, graph, options)
            }
            (Some(graph), _) => self.hnsw(out, &space, graph),
            (None, _) => self.flat(out, &space),
        }
    }

    fn may_have_several_values(&self, id: FieldId) -> bool {
        self.definition.rule.key_type == KeyType::Json
            && Path::parse(&self.definition.fields[id].identifier, Dialect::Standard)
                .is_ok_and(|it| !it.is_plain())
    }

    fn flat(&self, out: &mut Fields<'_>, space: &[usize]) {
        numbers(out, &[algorithm::FLAT]);
        numbers(out, space);
        if self.version < VAMANA_VERSION {
            numbers(out, &[BLOCK_VECTORS; 2]);
        }
    }

    fn hnsw(&self, out: &mut Fields<'_>, space: &[usize], graph: &Hnsw) {
        numbers(out, &[algorithm::TIERED, algorithm::HNSW, 0]);
        numbers(out, space);
        if self.version < VAMANA_VERSION {
            numbers(out, &[BLOCK_VECTORS]);
        }
        numbers(out, &[graph.m, graph.ef_construction, graph.ef_runtime]);
        if self.version >= VAMANA_VERSION {
            out.double(graph.epsilon);
        }
    }
}

fn tag(out: &mut Fields<'_>, tag: Tag) {
    out.unsigned(TAG_FLAGS | u64::from(tag.case_sensitive));
    out.string(&[tag.separator.unwrap_or(0)]);
}

fn vamana(out: &mut Fields<'_>, space: &[usize], graph: &Hnsw, vamana: &Vamana) {
    numbers(out, &[algorithm::TIERED, algorithm::VAMANA, vamana.training_threshold]);
    numbers(out, space);
    out.unsigned(vamana.compression.and_then(|name| COMPRESSIONS.named(name.as_bytes())).unwrap_or(0));
    numbers(
        out,
        &[vamana.graph_max_degree, graph.ef_construction, vamana.reduced_dimensions, graph.ef_runtime],
    );
    out.double(graph.epsilon);
}
