//! Reads definitions. An index that is not valid is read to its end, so that those after it are not lost.

use std::rc::Rc;

use seawall_data::dump::Reader;
use seawall_search_query::error::Error;
use seawall_search_query::language::Language;
use seawall_search_query::schema::{
    Definition, Field, Flags, Hnsw, Kind, Options, Rule, System, Tag, Text, Vamana, Vector,
};

use super::format::{
    INDEX_ALL_VERSION, INDEXES_VERSION, OLDEST_VERSION, PATH_VERSION, RERANK_VERSION,
    SEVERAL_VECTORS_VERSION, VAMANA_VERSION, VECTOR_SIZE_VERSION, algorithm, index, kind, load_list,
    load_name, option,
};
use crate::definition::names::{COMPRESSIONS, ELEMENTS, KEY_TYPES, METRICS, SYSTEMS};
use crate::definition::requests::validated;
use crate::definition::saved::{SavedIndex, Skipped};
use crate::definition::vector::DEFAULT_GRAPH;

/// Reads all indexes. `None` if there are some in an unknown version, or the items are malformed.
pub fn load_indexes(version: u16, from: &mut Reader<'_>) -> Option<Vec<Result<SavedIndex, Skipped>>> {
    load_list(from, |from| load_index(version, from))
}

/// Reads one index as RediSearch serializes it for a slot migration: its items, and no mark for their end. All versions
/// begin with the name. `None` if not even that can be read.
pub fn load_single_index(version: u16, bytes: &[u8]) -> Option<Result<SavedIndex, Skipped>> {
    let (name, from) = (load_name(&mut Reader::new(bytes))?, &mut Reader::new(bytes));
    let unreadable =
        || Skipped { name, reason: format!("Its definition in version {version} cannot be read").into() };
    Some(load_index(version, from).filter(|_| from.is_at_end()).unwrap_or_else(|| Err(unreadable())))
}

pub fn load_index(version: u16, from: &mut Reader<'_>) -> Option<Result<SavedIndex, Skipped>> {
    if !(OLDEST_VERSION..=RERANK_VERSION).contains(&version) {
        return None;
    }
    let name = load_name(from)?;
    let definition = Definition { name: name.clone(), ..Definition::default() };
    let mut loading = Loading { version, from, definition, refusal: None };
    loading.index()?;
    let aliases = load_list(loading.from, load_name)?;
    Some(match loading.refusal.map_or_else(|| validated(loading.definition), Err) {
        Ok(definition) => Ok(SavedIndex { definition: Rc::new(definition), aliases }),
        Err(reason) => Err(Skipped { name, reason }),
    })
}

fn index_options(bits: u64) -> Options {
    Options {
        no_offsets: bits & index::OFFSETS == 0,
        no_highlights: bits & index::HIGHLIGHTS == 0,
        no_fields: bits & index::FIELDS == 0,
        no_frequencies: bits & index::FREQUENCIES == 0,
        max_text_fields: bits & index::MAX_TEXT_FIELDS != 0,

        ..Options::default()
    }
}

fn field_flags(bits: u64) -> Flags {
    Flags {
        sortable: bits & option::SORTABLE != 0,
        unnormalized: bits & option::UNNORMALIZED != 0,
        no_index: bits & option::NO_INDEX != 0,
        index_missing: bits & option::INDEX_MISSING != 0,
        index_empty: bits & option::INDEX_EMPTY != 0,
        suffix_trie: bits & option::SUFFIX_TRIE != 0,
    }
}

struct Loading<'r, 'a> {
    version: u16,
    from: &'r mut Reader<'a>,
    /// It is not valid yet: its numbers may be anything.
    definition: Definition,
    /// Set by what a definition cannot express.
    refusal: Option<Error>,
}

impl Loading<'_, '_> {
    fn index(&mut self) -> Option<()> {
        let bits = self.from.unsigned()?;
        self.definition.options = index_options(bits);
        (0..self.from.unsigned_count()?).try_for_each(|_| self.field())?;
        self.definition.rule = self.rule()?;
        self.definition.options.index_all = self.version >= INDEX_ALL_VERSION && self.from.unsigned()? != 0;
        self.word_lists(bits)?;
        let lifetime_ms = self.from.unsigned()?;
        self.definition.options.temporary_ms = (bits & index::TEMPORARY != 0).then_some(lifetime_ms);
        Some(())
    }

    fn number(&mut self) -> Option<usize> {
        self.from.unsigned().map(|number| number.try_into().unwrap_or(usize::MAX))
    }

    fn optional_name(&mut self) -> Option<Option<Vec<u8>>> {
        if self.from.unsigned()? == 0 { Some(None) } else { load_name(self.from).map(Some) }
    }

    fn rule(&mut self) -> Option<Rule> {
        Some(Rule {
            key_type: KEY_TYPES.named(&load_name(self.from)?)?,
            prefixes: load_list(self.from, load_name)?,
            filter: self.optional_name()?,
            language_field: self.optional_name()?,
            score_field: self.optional_name()?,
            payload_field: self.optional_name()?,
            score: self.from.double()?,
            language: self.language()?,
        })
    }

    fn language(&mut self) -> Option<Language> {
        let language = Language::numbered(self.from.unsigned()?);
        if language.is_none() {
            self.refusal = Some("Its LANGUAGE is not supported".into());
        }
        Some(language.unwrap_or_default())
    }

    fn word_lists(&mut self, bits: u64) -> Option<()> {
        if bits & index::STOP_WORDS != 0 {
            self.definition.stop_words =
                Some(load_list(self.from, |from| Some(from.string()?.into_owned()))?);
        }
        if bits & index::SYNONYMS != 0 {
            for _ in 0..self.from.unsigned_count()? {
                let (word, groups): (_, Vec<_>) = (load_name(self.from)?, load_list(self.from, load_name)?);
                groups.iter().for_each(|group| self.definition.synonyms.add(group, &word));
            }
        }
        Some(())
    }

    fn field(&mut self) -> Option<()> {
        let name = load_name(self.from)?;
        let path = if self.version >= PATH_VERSION { self.optional_name()? } else { None };
        let identifier = path.unwrap_or_else(|| name.clone());
        let (number, bits, _column) = (self.from.unsigned()?, self.from.unsigned()?, self.number()?);
        let kind = match number {
            kind::TEXT => Kind::Text(self.text(bits)?),
            kind::TAG => Kind::Tag(self.tag()?),
            kind::NUMERIC => Kind::Numeric,
            kind::GEO => Kind::Geo,
            kind::VECTOR => Kind::Vector(self.vector()?),
            kind::SHAPE => Kind::Shape(self.coordinate_system()?),
            _ => return None,
        };
        self.definition.fields.push(Field { name, identifier, kind, flags: field_flags(bits) });
        Some(())
    }

    fn coordinate_system(&mut self) -> Option<System> {
        if self.version >= INDEXES_VERSION {
            SYSTEMS.numbered(self.from.unsigned()?)
        } else {
            Some(System::Flat)
        }
    }

    /// Passes over a number that only some versions have.
    fn skip_number(&mut self, is_there: bool) -> Option<()> {
        if is_there { self.number().map(drop) } else { Some(()) }
    }

    fn text(&mut self, bits: u64) -> Option<Text> {
        let (_number, weight) = (self.number()?, self.from.double()?);
        Some(Text {
            number: 0,
            weight,
            no_stem: bits & option::NO_STEM != 0,
            phonetic: bits & option::PHONETIC != 0,
        })
    }

    fn tag(&mut self) -> Option<Tag> {
        let (bits, separator) = (self.from.unsigned()?, *self.from.string()?.first()?);
        Some(Tag { separator: (separator != 0).then_some(separator), case_sensitive: bits & 1 != 0 })
    }

    fn vector(&mut self) -> Option<Vector> {
        self.skip_number(self.version >= VECTOR_SIZE_VERSION)?;
        match self.number()? {
            algorithm::FLAT => self.flat(),
            algorithm::HNSW => {
                self.space().zip(self.hnsw()).map(|(it, graph)| Vector { hnsw: Some(graph), ..it })
            }
            algorithm::TIERED => self.graph(),
            _ => None,
        }
    }

    /// What all algorithms have. Whether there are several values follows from the path, and a capacity is not needed.
    fn space(&mut self) -> Option<Vector> {
        let (element, dimensions) = (ELEMENTS.numbered(self.from.unsigned()?)?, self.number()?);
        let metric = METRICS.numbered(self.from.unsigned()?)?;
        self.skip_number(self.version >= SEVERAL_VECTORS_VERSION)?;
        self.skip_number(self.version < VAMANA_VERSION)?;
        Some(Vector { element, dimensions, metric, hnsw: None })
    }

    /// Some versions end it with a block size.
    fn flat(&mut self) -> Option<Vector> {
        let vector = self.space()?;
        self.skip_number(self.version < VAMANA_VERSION).map(|()| vector)
    }

    fn graph(&mut self) -> Option<Vector> {
        let (number, threshold, space) = (self.number()?, self.number()?, self.space()?);
        let graph = match number {
            algorithm::HNSW => self.hnsw()?,
            algorithm::VAMANA => self.vamana(threshold)?,
            _ => return None,
        };
        Some(Vector { hnsw: Some(graph), ..space })
    }

    fn hnsw(&mut self) -> Option<Hnsw> {
        let (m, ef_construction, ef_runtime) = (self.number()?, self.number()?, self.number()?);
        let epsilon =
            if self.version >= VAMANA_VERSION { self.from.double()? } else { DEFAULT_GRAPH.epsilon };
        self.skip_number(self.version >= RERANK_VERSION)?;
        Some(Hnsw { m, ef_construction, ef_runtime, epsilon })
    }

    fn vamana(&mut self, threshold: usize) -> Option<Hnsw> {
        let compression = Some(self.from.unsigned()?).filter(|it| *it != 0).map(|it| COMPRESSIONS.name(it));
        let (graph_max_degree, ef_construction) = (self.number()?, self.number()?);
        let (reduced_dimensions, ef_runtime) = (self.number()?, self.number()?);
        let training_threshold = compression.map_or(0, |_| threshold);
        let vamana = Vamana { graph_max_degree, compression, reduced_dimensions, training_threshold };
        self.definition.options.vamana.insert(self.definition.fields.len(), vamana);
        Some(Hnsw { ef_construction, ef_runtime, epsilon: self.from.double()?, ..DEFAULT_GRAPH })
    }
}
