//! The definition in FT.INFO. redisvl reads it by position, so the order is RediSearch's.

use seawall_search_query::language::Language;
use seawall_search_query::schema::{Definition, Field, Hnsw, Kind, Tag, Text, Vamana, Vector};
use seawall_search_query::words::WordRules;

use super::tree::Tree::{self, Array, Double, Flagged, Integer, Map};
use super::tree::{Pairs, name};
use crate::definition::names::{
    ELEMENTS, FLAT, HNSW, KEY_TYPES, METRICS, SYSTEMS, VAMANA, kind_name, option_names, selected,
};

pub fn pairs(definition: &Definition) -> Pairs {
    let fields = definition.fields.iter().enumerate();
    vec![
        ("index_name", name(&definition.name)),
        ("index_options", Array(option_names(&definition.options).map(name).collect())),
        ("index_definition", rule(definition)),
        (
            "attributes",
            Array(fields.map(|(id, it)| attribute(it, definition.options.vamana.get(&id))).collect()),
        ),
    ]
}

/// What RediSearch does not have. It comes last, since some clients read the rest by position.
pub fn own_pairs(definition @ Definition { options, unserved, .. }: &Definition) -> Pairs {
    let mut pairs = vec![
        ("word_rules", Integer(definition.index_rules().version())),
        ("ignores_accents", Integer((options.word_rules == WordRules::Unaccented).into())),
    ];
    let reasons = Vec::from_iter(unserved.reasons().map(name));
    pairs.extend((!reasons.is_empty()).then_some(("unserved", Array(reasons))));
    pairs
}

fn rule(Definition { rule, options, .. }: &Definition) -> Tree {
    let pairs = [
        ("key_type", Some(name(KEY_TYPES.name(rule.key_type)))),
        ("prefixes", Some(Array(rule.prefixes.iter().map(name).collect()))),
        ("filter", rule.filter.as_ref().map(name)),
        ("default_language", (rule.language != Language::default()).then(|| name(rule.language.name()))),
        ("language_field", rule.language_field.as_ref().map(name)),
        ("default_score", Some(Double(rule.score))),
        ("score_field", rule.score_field.as_ref().map(name)),
        ("payload_field", rule.payload_field.as_ref().map(name)),
        ("indexes_all", Some(name(options.index_all.to_string()))),
    ];
    Map(pairs.into_iter().filter_map(|(key, value)| Some((key, value?))).collect())
}

pub fn names(field: &Field) -> Pairs {
    vec![("identifier", name(&field.identifier)), ("attribute", name(&field.name))]
}

fn attribute(field: &Field, vamana: Option<&Vamana>) -> Tree {
    let of_type = match &field.kind {
        Kind::Text(text) => vec![("WEIGHT", Double(text.weight))],
        Kind::Tag(tag) => vec![("SEPARATOR", name(tag.separator.as_slice()))],
        Kind::Vector(options) => vector(options, vamana),
        Kind::Shape(system) => vec![("coord_system", name(SYSTEMS.name(*system)))],
        Kind::Numeric | Kind::Geo => Vec::new(),
    };
    Flagged([names(field), vec![("type", name(kind_name(&field.kind)))], of_type].concat(), flags(field))
}

fn flags(Field { kind, flags, .. }: &Field) -> Vec<Tree> {
    let all = [
        ("CASESENSITIVE", matches!(kind, Kind::Tag(Tag { case_sensitive: true, .. }))),
        ("SORTABLE", flags.sortable),
        ("UNF", flags.unnormalized),
        ("NOSTEM", matches!(kind, Kind::Text(Text { no_stem: true, .. }))),
        ("NOINDEX", flags.no_index),
        ("WITHSUFFIXTRIE", flags.suffix_trie),
        ("INDEXEMPTY", flags.index_empty),
        ("INDEXMISSING", flags.index_missing),
    ];
    selected(all).map(name).collect()
}

fn vector(vector: &Vector, vamana: Option<&Vamana>) -> Pairs {
    let (algorithm, of_graph) = match (&vector.hnsw, vamana) {
        (None, _) => (FLAT, Vec::new()),
        (Some(it), None) => {
            (HNSW, vec![("M", Integer(it.m)), ("ef_construction", Integer(it.ef_construction))])
        }
        (Some(graph), Some(vamana)) => (VAMANA, of_vamana(graph, vamana)),
    };
    let common = vec![
        ("algorithm", name(algorithm)),
        ("data_type", name(ELEMENTS.name(vector.element))),
        ("dim", Integer(vector.dimensions)),
        ("distance_metric", name(METRICS.name(vector.metric))),
    ];
    [common, of_graph].concat()
}

fn of_vamana(graph: &Hnsw, vamana: &Vamana) -> Pairs {
    Vec::from_iter(selected([
        (("graph_max_degree", Integer(vamana.graph_max_degree)), true),
        (("construction_window_size", Integer(graph.ef_construction)), true),
        (("compression", name(vamana.compression.unwrap_or("NO_COMPRESSION"))), true),
        (("training_threshold", Integer(vamana.training_threshold)), vamana.compression.is_some()),
        (("reduced_dim", Integer(vamana.reduced_dimensions)), vamana.reduced_dimensions > 0),
    ]))
}
