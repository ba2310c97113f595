//! The keywords of a definition, and their numbers in RDB files.

use seawall_search_query::schema::{Element, KeyType, Kind, Metric, Options, System};

/// The values of an option with their names. A value's position is its number.
pub struct Names<T: 'static>(&'static [(&'static str, T)]);

pub const KEY_TYPES: Names<KeyType> = Names(&[("HASH", KeyType::Hash), ("JSON", KeyType::Json)]);
pub const METRICS: Names<Metric> =
    Names(&[("L2", Metric::L2), ("IP", Metric::InnerProduct), ("COSINE", Metric::Cosine)]);
pub const SYSTEMS: Names<System> = Names(&[("FLAT", System::Flat), ("SPHERICAL", System::Spherical)]);
pub const ELEMENTS: Names<Element> = Names(&[
    ("FLOAT32", Element::Float32),
    ("FLOAT64", Element::Float64),
    ("BFLOAT16", Element::BFloat16),
    ("FLOAT16", Element::Float16),
    ("INT8", Element::Int8),
    ("UINT8", Element::Uint8),
]);
/// COMPRESSION of SVS-VAMANA. Here the values are the numbers.
pub const COMPRESSIONS: Names<u64> = Names(&[
    ("LVQ8", 8),
    ("LVQ4", 4),
    ("LVQ4x4", 0x404),
    ("LVQ4x8", 0x804),
    ("LeanVec4x8", 0x1_0804),
    ("LeanVec8x8", 0x1_0808),
]);

pub const FLAT: &str = "FLAT";
pub const HNSW: &str = "HNSW";
pub const VAMANA: &str = "SVS-VAMANA";

impl<T: Copy + PartialEq> Names<T> {
    pub fn named(&self, name: &[u8]) -> Option<T> {
        self.0.iter().find(|it| name.eq_ignore_ascii_case(it.0.as_bytes())).map(|it| it.1)
    }

    pub fn numbered(&self, number: u64) -> Option<T> {
        self.0.get(usize::try_from(number).ok()?).map(|it| it.1)
    }

    /// An unknown value counts as the first.
    pub fn number(&self, value: T) -> usize {
        self.0.iter().position(|it| it.1 == value).unwrap_or_default()
    }

    pub fn name(&self, value: T) -> &'static str {
        self.0[self.number(value)].0
    }
}

pub fn kind_name(kind: &Kind) -> &'static str {
    match kind {
        Kind::Text(_) => "TEXT",
        Kind::Tag(_) => "TAG",
        Kind::Numeric => "NUMERIC",
        Kind::Geo => "GEO",
        Kind::Shape(_) => "GEOSHAPE",
        Kind::Vector(_) => "VECTOR",
    }
}

/// The names or bits of the flags that are set.
pub fn selected<T, const N: usize>(flags: [(T, bool); N]) -> impl Iterator<Item = T> {
    flags.into_iter().filter_map(|(flag, is_set)| is_set.then_some(flag))
}

/// The options that FT.INFO shows, in its order.
pub fn option_names(options: &Options) -> impl Iterator<Item = &'static str> {
    selected([
        ("NOFREQS", options.no_frequencies),
        ("NOFIELDS", options.no_fields),
        ("NOOFFSETS", options.no_offsets),
        ("NOHL", options.no_highlights),
        ("MAXTEXTFIELDS", options.max_text_fields),
    ])
}
