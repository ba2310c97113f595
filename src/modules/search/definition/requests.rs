//! The commands that make an index or a dictionary again, here or in Redis.

use std::collections::BTreeMap;

use seawall_search_query::error::Error;
use seawall_search_query::schema::{Definition, FieldId, Hnsw, KeyType, Kind, Rule, Vamana, Vector};
use seawall_search_query::words::WordRules;

use super::create::{add_fields, parse_create};
use super::field::is_option;
use super::names::{
    ELEMENTS, FLAT, HNSW, KEY_TYPES, METRICS, SYSTEMS, VAMANA, kind_name, option_names, selected,
};
use super::saved::{Dictionaries, SavedIndex};
use super::serving::unserved;

/// A command with its arguments.
pub type Words = Vec<Vec<u8>>;

const TERMS_PER_COMMAND: usize = 1000;

/// FT.CREATE, and then FT.ALTER, FT.SYNUPDATE and FT.ALIASADD as far as they are needed. RediSearch knows all of it, so the
/// rules for words are left out.
pub fn to_commands(index: &SavedIndex) -> Vec<Words> {
    let name = &index.definition.name;
    let (create, additions) = schema_words(&index.definition);
    // Only the forms of the replication stream accept what cannot be served.
    let [creating, altering]: [&[u8]; 2] = match unserved(&index.definition).reasons().next() {
        None => [b"FT.CREATE", b"FT.ALTER"],
        Some(_) => [b"FT._CREATEIFNX", b"FT._ALTERIFNX"],
    };
    let mut commands = vec![command(&[creating], &create)];
    commands.extend(additions.iter().map(|fields| command(&[altering, name, b"SCHEMA", b"ADD"], fields)));
    commands.extend(synonym_commands(&index.definition));
    commands.extend(index.aliases.iter().map(|alias| command(&[b"FT.ALIASADD"], &[alias, name])));
    commands
}

/// [`to_commands`] for a server that knows WORDRULES.
pub fn to_commands_with_rules(index: &SavedIndex) -> Vec<Words> {
    let (mut commands, rules, mut options) =
        (to_commands(index), index.definition.index_rules(), Builder::default());
    options.pair("WORDRULES", rules.version().to_string());
    options.words((rules.base() == WordRules::Unaccented).then_some("IGNOREACCENTS"));
    commands[0].splice(2..2, options.0);
    commands
}

/// FT.DICTADD for all words.
pub fn dictionary_commands(dictionaries: &Dictionaries) -> Vec<Words> {
    dictionaries
        .iter()
        .flat_map(|(name, terms)| in_parts(&[b"FT.DICTADD", name], &Vec::from_iter(&**terms)))
        .collect()
}

/// What the commands for a definition make of it. So one from a file passes the checks of FT.CREATE.
pub fn validated(definition: Definition) -> Result<Definition, Error> {
    let (create, additions) = schema_words(&definition);
    let mut valid = parse_create(&Vec::from_iter(create.iter().map(Vec::as_slice)))?;
    for fields in additions {
        add_fields(&mut valid, &Vec::from_iter(fields.iter().map(Vec::as_slice)))?;
    }
    let rules = definition.index_rules();
    valid.synonyms = definition.synonyms;
    valid.set_index_rules(rules);
    Ok(valid)
}

fn command(head: &[&[u8]], rest: &[impl AsRef<[u8]>]) -> Words {
    head.iter().copied().chain(rest.iter().map(AsRef::as_ref)).map(<[u8]>::to_vec).collect()
}

fn in_parts(head: &[&[u8]], terms: &[&Vec<u8>]) -> Vec<Words> {
    terms.chunks(TERMS_PER_COMMAND).map(|terms| command(head, terms)).collect()
}

/// Each word gets its groups in the order in which it has them.
fn synonym_commands(definition: &Definition) -> Vec<Words> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for (term, ids) in definition.synonyms.words() {
        ids.iter().enumerate().for_each(|ranked_id| groups.entry(ranked_id).or_default().push(term));
    }
    let mut commands = Vec::new();
    for ((_, id), terms) in groups {
        let head: [&[u8]; 4] = [b"FT.SYNUPDATE", &definition.name, id, b"SKIPINITIALSCAN"];
        let is_ambiguous = terms.iter().any(|term| term.eq_ignore_ascii_case(head[3]));
        commands.extend(in_parts(&head[..3 + usize::from(is_ambiguous)], &terms));
    }
    commands
}

/// The arguments of FT.CREATE, and the fields of each FT.ALTER. A field such as `weight` must begin a command.
fn schema_words(definition: &Definition) -> (Words, Vec<Words>) {
    let (mut create, mut additions) = (Builder::default(), Vec::new());
    create.head(definition);
    for (id, field) in definition.fields.iter().enumerate() {
        if id > 0 && is_option(&field.identifier) {
            additions.push(Builder::default());
        }
        additions.last_mut().unwrap_or(&mut create).field(definition, id);
    }
    (create.0, additions.into_iter().map(|it| it.0).collect())
}

#[derive(Default)]
struct Builder(Words);

impl Builder {
    fn words(&mut self, words: impl IntoIterator<Item = impl AsRef<[u8]>>) {
        self.0.extend(words.into_iter().map(|word| word.as_ref().to_vec()));
    }

    fn pair(&mut self, name: &str, value: impl AsRef<[u8]>) {
        self.words([name.as_bytes(), value.as_ref()]);
    }

    fn optional(&mut self, name: &str, value: Option<impl AsRef<[u8]>>) {
        if let Some(value) = value {
            self.pair(name, value);
        }
    }

    /// In files, 0 stands for the default.
    fn positive(&mut self, name: &str, number: usize) {
        self.optional(name, (number > 0).then(|| number.to_string()));
    }

    fn double(&mut self, name: &str, number: f64) {
        self.pair(name, format!("{number:?}"));
    }

    fn list<'w>(&mut self, name: &str, words: impl ExactSizeIterator<Item = &'w Vec<u8>>) {
        self.pair(name, words.len().to_string());
        self.words(words);
    }

    fn head(&mut self, Definition { name, rule, options, stop_words, .. }: &Definition) {
        self.words([name]);
        self.rule(rule);
        self.words(option_names(options));
        self.optional("TEMPORARY", options.temporary_ms.map(|ms| ms.div_ceil(1000).to_string()));
        self.optional("INDEXALL", options.index_all.then_some("ENABLE"));
        if let Some(words) = stop_words {
            self.list("STOPWORDS", words.iter());
        }
        self.words(["SCHEMA"]);
    }

    fn rule(&mut self, rule: &Rule) {
        self.pair("ON", KEY_TYPES.name(rule.key_type));
        self.list("PREFIX", rule.prefixes.iter());
        self.optional("FILTER", rule.filter.as_ref());
        self.pair("LANGUAGE", rule.language.name());
        self.optional("LANGUAGE_FIELD", rule.language_field.as_ref());
        self.double("SCORE", rule.score);
        self.optional("SCORE_FIELD", rule.score_field.as_ref());
        self.optional("PAYLOAD_FIELD", rule.payload_field.as_ref());
    }

    fn field(&mut self, definition: &Definition, id: FieldId) {
        let field = &definition.fields[id];
        self.words([&field.identifier]);
        self.optional("AS", (field.name != field.identifier).then_some(&field.name));
        self.words([kind_name(&field.kind)]);
        self.type_options(definition, id);
        self.words(selected([
            ("WITHSUFFIXTRIE", field.flags.suffix_trie),
            ("INDEXEMPTY", field.flags.index_empty),
            ("INDEXMISSING", field.flags.index_missing),
            ("SORTABLE", field.flags.sortable),
            ("UNF", field.flags.sortable && field.flags.unnormalized),
            ("NOINDEX", field.flags.no_index),
        ]));
    }

    fn type_options(&mut self, definition: &Definition, id: FieldId) {
        match &definition.fields[id].kind {
            Kind::Text(text) => {
                self.double("WEIGHT", text.weight);
                self.words(text.no_stem.then_some("NOSTEM"));
                self.optional("PHONETIC", text.phonetic.then_some("dm:en"));
            }
            Kind::Tag(tag) => {
                let none = (definition.rule.key_type == KeyType::Hash).then_some(0);
                self.optional("SEPARATOR", tag.separator.or(none).map(|byte| [byte]));
                self.words(tag.case_sensitive.then_some("CASESENSITIVE"));
            }
            Kind::Vector(vector) => self.vector(vector, definition.options.vamana.get(&id)),
            Kind::Shape(system) => self.words([SYSTEMS.name(*system)]),
            Kind::Numeric | Kind::Geo => {}
        }
    }

    fn vector(&mut self, vector: &Vector, vamana: Option<&Vamana>) {
        let mut parameters = Builder::default();
        parameters.pair("TYPE", ELEMENTS.name(vector.element));
        parameters.positive("DIM", vector.dimensions);
        parameters.pair("DISTANCE_METRIC", METRICS.name(vector.metric));
        let algorithm = match (&vector.hnsw, vamana) {
            (None, _) => FLAT,
            (Some(graph), None) => parameters.hnsw(graph),
            (Some(graph), Some(vamana)) => parameters.vamana(graph, vamana),
        };
        self.list(algorithm, parameters.0.iter());
    }

    /// Returns the name of the algorithm.
    fn hnsw(&mut self, graph: &Hnsw) -> &'static str {
        self.positive("M", graph.m);
        self.positive("EF_CONSTRUCTION", graph.ef_construction);
        self.positive("EF_RUNTIME", graph.ef_runtime);
        self.double("EPSILON", graph.epsilon);
        HNSW
    }

    /// Returns the name of the algorithm.
    fn vamana(&mut self, graph: &Hnsw, vamana: &Vamana) -> &'static str {
        self.positive("GRAPH_MAX_DEGREE", vamana.graph_max_degree);
        self.positive("CONSTRUCTION_WINDOW_SIZE", graph.ef_construction);
        self.positive("SEARCH_WINDOW_SIZE", graph.ef_runtime);
        self.double("EPSILON", graph.epsilon);
        self.optional("COMPRESSION", vamana.compression);
        self.positive("REDUCE", vamana.reduced_dimensions);
        self.positive("TRAINING_THRESHOLD", vamana.training_threshold);
        VAMANA
    }
}
