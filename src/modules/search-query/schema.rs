//! The definition of an index: what FT.CREATE, FT.ALTER and FT.SYNUPDATE have said.

use std::collections::{BTreeMap, BTreeSet};

pub use seawall_search_shapes::System;

use crate::error::{Error, shown};
use crate::language::Language;
use crate::synonyms::Synonyms;
use crate::words::{Folding, IndexRules, WordRules};

/// The most fields of a schema.
pub const FIELDS_MAX: usize = 1024;
/// The most TEXT fields of a schema.
pub const TEXT_FIELDS_MAX: usize = TextFields::BITS as usize;

/// The position of a field in [`Definition::fields`]. Fields are only appended, so it stays.
pub type FieldId = usize;
/// A set of TEXT fields: a bit for each [`Text::number`].
pub type TextFields = u128;

/// All that decides the answers of an index, beside the data.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Definition {
    /// The name of the index.
    pub name: Vec<u8>,
    /// Which keys are its documents.
    pub rule: Rule,
    /// The schema.
    pub fields: Vec<Field>,
    /// STOPWORDS, in lower case. `None` stands for the default list.
    pub stop_words: Option<BTreeSet<Vec<u8>>>,
    /// What FT.SYNUPDATE has added.
    pub synonyms: Synonyms,
    /// Options of the whole index.
    pub options: Options,
    /// What of it this server cannot serve. It follows from the rest, and is empty until an index is made.
    pub unserved: Unserved,
}

/// The parts of another server's definition that are only kept and saved again, each with the reason.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Unserved {
    /// Its FILTER. No key is a document then, and all queries are refused.
    pub filter: Option<String>,
    /// Clauses on these fields are refused.
    pub fields: BTreeMap<FieldId, String>,
}

impl Unserved {
    /// All reasons.
    pub fn reasons(&self) -> impl Iterator<Item = &String> {
        self.filter.iter().chain(self.fields.values())
    }
}

impl Definition {
    /// The field that queries know by this name.
    pub fn field(&self, name: &[u8]) -> Option<(FieldId, &Field)> {
        self.fields.iter().enumerate().find(|(_, field)| field.name == name)
    }

    /// The rules that split its texts. RediSearch splits Chinese with a dictionary, which version 1 does not have.
    #[inline]
    pub fn word_rules(&self) -> WordRules {
        match self.options.word_rules {
            WordRules::Ascii if self.rule.language == Language::CHINESE => WordRules::Unicode,
            rules => rules,
        }
    }

    /// Sets the rules, and brings stop words and synonyms into the form that words have by them.
    pub fn set_word_rules(&mut self, rules: WordRules) {
        self.set_index_rules(rules.into());
    }

    /// WORDRULES of any version, and IGNOREACCENTS.
    #[doc(hidden)]
    pub fn index_rules(&self) -> IndexRules {
        IndexRules::new(self.options.word_rules, self.synonyms.is_folded)
    }

    /// [`Definition::set_word_rules`] for any version.
    #[doc(hidden)]
    pub fn set_index_rules(&mut self, rules: IndexRules) {
        let (stop_words, synonyms) = (self.stop_words.take(), std::mem::take(&mut self.synonyms));
        (self.options.word_rules, self.synonyms.is_folded) = (rules.base(), rules.folds());
        self.stop_words = stop_words.map(|words| words.iter().map(|word| self.normalized(word)).collect());
        for (word, groups) in synonyms.words() {
            let word = self.normalized(word);
            groups.iter().for_each(|group| self.synonyms.add(group, &word));
        }
    }

    /// A stop word or a synonym as the definition keeps it.
    #[doc(hidden)]
    pub fn normalized(&self, word: &[u8]) -> Vec<u8> {
        self.word_rules().normalized(&self.folding().apply(word)).into_owned()
    }

    /// Only the language of the index counts, since a query must be folded as all documents are.
    #[doc(hidden)]
    #[inline]
    pub fn folding(&self) -> Folding {
        match self.index_rules().folds() {
            false => Folding::None,
            true if self.rule.language == Language::TURKISH => Folding::Turkish,
            true => Folding::Default,
        }
    }

    /// Fails if a query may not use the field.
    pub fn check_served(&self, field: FieldId) -> Result<(), Error> {
        let Some(reason) = self.unserved.fields.get(&field) else { return Ok(()) };
        Err(format!("The field `{}` cannot be searched: {reason}", shown(&self.fields[field].name)).into())
    }

    /// The words that share a synonym group with this one, which is among them. A word may come more than once.
    pub fn synonyms_of<'a>(&'a self, word: &[u8]) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        self.synonyms.groups_of(word).iter().flat_map(|group| self.synonyms.members_of(group))
    }
}

/// Options of FT.CREATE.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Options {
    /// WORDRULES and IGNOREACCENTS. [`Definition::word_rules`] has those in force.
    pub word_rules: WordRules,
    /// NOOFFSETS
    pub no_offsets: bool,
    /// NOHL
    pub no_highlights: bool,
    /// NOFIELDS
    pub no_fields: bool,
    /// NOFREQS
    pub no_frequencies: bool,
    /// MAXTEXTFIELDS
    pub max_text_fields: bool,
    /// TEMPORARY: after how long without use the index is dropped.
    pub temporary_ms: Option<u64>,
    /// SKIPINITIALSCAN. It holds only for the FT.CREATE that has it, and no index keeps it.
    pub skip_initial_scan: bool,
    /// INDEXALL ENABLE, which is only remembered.
    pub index_all: bool,
    /// The fields that were declared as SVS-VAMANA. HNSW serves them.
    pub vamana: BTreeMap<FieldId, Vamana>,
}

/// The options of SVS-VAMANA that HNSW does not have. They are only remembered.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Vamana {
    /// GRAPH_MAX_DEGREE, which is twice [`Hnsw::m`] within that one's range.
    pub graph_max_degree: usize,
    /// COMPRESSION
    pub compression: Option<&'static str>,
    /// REDUCE; 0 if it was not given.
    pub reduced_dimensions: usize,
    /// TRAINING_THRESHOLD; 0 without compression.
    pub training_threshold: usize,
}

/// Which keys are documents, and what holds for a whole document.
#[derive(Clone, PartialEq, Debug)]
pub struct Rule {
    /// ON
    pub key_type: KeyType,
    /// PREFIX. An index of all keys has the empty one.
    pub prefixes: Vec<Vec<u8>>,
    /// FILTER
    pub filter: Option<Vec<u8>>,
    /// LANGUAGE
    pub language: Language,
    /// LANGUAGE_FIELD
    pub language_field: Option<Vec<u8>>,
    /// SCORE
    pub score: f64,
    /// SCORE_FIELD
    pub score_field: Option<Vec<u8>>,
    /// PAYLOAD_FIELD
    pub payload_field: Option<Vec<u8>>,
}

impl Default for Rule {
    fn default() -> Rule {
        Rule {
            key_type: KeyType::Hash,
            prefixes: vec![Vec::new()],
            filter: None,
            language: Language::default(),
            language_field: None,
            score: 1.0,
            score_field: None,
            payload_field: None,
        }
    }
}

/// The type of an index's keys.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum KeyType {
    /// HASH
    Hash,
    /// JSON
    Json,
}

/// A field of a schema.
#[derive(Clone, PartialEq, Debug)]
pub struct Field {
    /// Its name in queries.
    pub name: Vec<u8>,
    /// The field of the hash, or the path in the JSON document.
    pub identifier: Vec<u8>,
    /// Its type.
    pub kind: Kind,
    /// The options that several types have.
    pub flags: Flags,
}

impl Field {
    /// Whether segments keep a [`ColumnValue`](crate::document::ColumnValue) for it.
    pub fn has_column(&self) -> bool {
        match self.kind {
            Kind::Numeric => true,
            Kind::Text(_) | Kind::Tag(_) => self.flags.sortable,
            Kind::Geo | Kind::Shape(_) | Kind::Vector(_) => false,
        }
    }
}

/// Options of a field.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Flags {
    /// SORTABLE
    pub sortable: bool,
    /// UNF: the column keeps the case.
    pub unnormalized: bool,
    /// NOINDEX
    pub no_index: bool,
    /// INDEXMISSING
    pub index_missing: bool,
    /// INDEXEMPTY
    pub index_empty: bool,
    /// WITHSUFFIXTRIE, which is only remembered.
    pub suffix_trie: bool,
}

/// The type of a field.
#[derive(Clone, PartialEq, Debug)]
pub enum Kind {
    /// TEXT
    Text(Text),
    /// TAG
    Tag(Tag),
    /// NUMERIC
    Numeric,
    /// GEO
    Geo,
    /// GEOSHAPE
    Shape(System),
    /// VECTOR
    Vector(Vector),
}

/// Options of a TEXT field.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Text {
    /// Its position among the TEXT fields.
    pub number: u8,
    /// WEIGHT
    pub weight: f64,
    /// NOSTEM
    pub no_stem: bool,
    /// PHONETIC
    pub phonetic: bool,
}

/// Options of a TAG field.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Tag {
    /// SEPARATOR. Without one a value is one tag.
    pub separator: Option<u8>,
    /// CASESENSITIVE
    pub case_sensitive: bool,
}

/// Options of a VECTOR field.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Vector {
    /// TYPE
    pub element: Element,
    /// DIM
    pub dimensions: usize,
    /// DISTANCE_METRIC
    pub metric: Metric,
    /// `None` for FLAT.
    pub hnsw: Option<Hnsw>,
}

impl Vector {
    /// The size of one vector in a hash or a query.
    pub fn size_bytes(&self) -> usize {
        self.dimensions * self.element.size_bytes()
    }
}

/// Options of a graph.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Hnsw {
    /// M
    pub m: usize,
    /// EF_CONSTRUCTION
    pub ef_construction: usize,
    /// EF_RUNTIME
    pub ef_runtime: usize,
    /// EPSILON
    pub epsilon: f64,
}

/// The type of a vector's elements, which are little-endian.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the names of TYPE")]
pub enum Element {
    Float32,
    Float64,
    BFloat16,
    Float16,
    Int8,
    Uint8,
}

impl Element {
    /// The size of one element.
    pub fn size_bytes(self) -> usize {
        match self {
            Element::Float64 => 8,
            Element::Float32 => 4,
            Element::BFloat16 | Element::Float16 => 2,
            Element::Int8 | Element::Uint8 => 1,
        }
    }
}

/// How vectors are compared.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Metric {
    /// The squared distance.
    L2,
    /// 1 − the dot product.
    InnerProduct,
    /// 1 − the cosine.
    Cosine,
}
