//! The numbers of the format, and its names and lists.

use seawall_data::dump::Reader;
use seawall_data::types::module::Fields;

/// The module type of definitions. They stand before the keys.
pub const INDEXES_TYPE: &str = "ft_index0";
/// RediSearch 2.0. Before it, an index was a key that had its documents.
pub const OLDEST_VERSION: u16 = 17;
/// RediSearch 2.2 has a path for a field.
pub const PATH_VERSION: u16 = 18;
/// RediSearch 2.4 begins a vector field with its size.
pub const VECTOR_SIZE_VERSION: u16 = 20;
/// RediSearch 2.6 says whether a vector field has several values.
pub const SEVERAL_VECTORS_VERSION: u16 = 21;
/// The version that is written. RediSearch reads it since 2.8. It has the coordinate system of a shape.
pub const INDEXES_VERSION: u16 = 23;
/// Redis 8.0 ends the rule with INDEXALL.
pub const INDEX_ALL_VERSION: u16 = 24;
/// Redis 8.2 has SVS-VAMANA and EPSILON, and no capacity or block size.
pub const VAMANA_VERSION: u16 = 25;
/// Redis 8.10 ends HNSW with RERANK.
pub const RERANK_VERSION: u16 = 27;

/// Flags of an index. Those from `PHONETIC` on say what its fields have.
pub mod index {
    pub const OFFSETS: u64 = 0x1;
    pub const FIELDS: u64 = 0x2;
    pub const STOP_WORDS: u64 = 0x8;
    pub const FREQUENCIES: u64 = 0x10;
    pub const HIGHLIGHTS: u64 = 0x40;
    pub const MAX_TEXT_FIELDS: u64 = 0x80;
    pub const SYNONYMS: u64 = 0x100;
    pub const TEMPORARY: u64 = 0x200;
    pub const PHONETIC: u64 = 0x400;
    pub const RENAMED: u64 = 0x4000;
    pub const VECTORS: u64 = 0x8000;
    pub const SUFFIX_TRIE: u64 = 0x1_0000;
    pub const SHAPES: u64 = 0x4_0000;
    pub const SKIPS_EMPTY: u64 = 0x8_0000;
}

/// Types of fields.
pub mod kind {
    pub const TEXT: u64 = 1;
    pub const NUMERIC: u64 = 2;
    pub const GEO: u64 = 4;
    pub const TAG: u64 = 8;
    pub const VECTOR: u64 = 16;
    pub const SHAPE: u64 = 32;
}

/// Flags of a field.
pub mod option {
    pub const SORTABLE: u64 = 0x1;
    pub const NO_STEM: u64 = 0x2;
    pub const NO_INDEX: u64 = 0x4;
    pub const PHONETIC: u64 = 0x8;
    pub const UNNORMALIZED: u64 = 0x20;
    pub const SUFFIX_TRIE: u64 = 0x40;
    pub const INDEX_EMPTY: u64 = 0x100;
    pub const INDEX_MISSING: u64 = 0x200;
}

/// Algorithms of vector fields. `TIERED` stands before that of a graph.
pub mod algorithm {
    pub const FLAT: usize = 0;
    pub const HNSW: usize = 1;
    pub const TIERED: usize = 2;
    pub const VAMANA: usize = 3;
}

/// The flags of a TAG field. The lowest bit is added for CASESENSITIVE.
pub const TAG_FLAGS: u64 = 6;

/// Names end with a NUL.
pub fn save_name(out: &mut Fields<'_>, name: &[u8]) {
    out.string(&[name, b"\0"].concat());
}

pub fn load_name(from: &mut Reader<'_>) -> Option<Vec<u8>> {
    from.string()?.strip_suffix(b"\0").map(<[u8]>::to_vec)
}

pub fn save_list<'a, T>(
    out: &mut Fields<'a>,
    items: impl ExactSizeIterator<Item = T>,
    mut save: impl FnMut(&mut Fields<'a>, T),
) {
    out.unsigned(items.len() as u64);
    items.for_each(|item| save(out, item));
}

pub fn load_list<'a, T, C: FromIterator<T>>(
    from: &mut Reader<'a>,
    mut load: impl FnMut(&mut Reader<'a>) -> Option<T>,
) -> Option<C> {
    (0..from.unsigned_count()?).map(|_| load(from)).collect()
}
