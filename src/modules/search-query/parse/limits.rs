//! How large a query may be.

use crate::error::Error;
use crate::query::Node;

/// The text, with each use of a parameter or a synonym. Vectors do not count.
pub const QUERY_BYTES_MAX: usize = 1 << 20;
/// Words, synonyms, names of fields, attributes, `-` and `~`.
pub const PARTS_MAX: usize = 8192;
/// Tags in all braces.
pub const TAGS_MAX: usize = 32_768;
/// Prefixes, suffixes, infixes, wildcards and fuzzy words.
pub const PATTERNS_MAX: usize = 1024;
/// VECTOR_RANGE clauses.
pub const VECTOR_RANGES_MAX: usize = 64;
/// The texts of all shapes. Each is validated while the query is parsed.
pub const SHAPE_BYTES_MAX: usize = 256 << 10;
/// All words and punctuation.
pub const TOKENS_MAX: usize = 131_072;
/// Brackets and operators around a word. Clients put a pair of brackets around each further condition.
pub const NESTING_MAX: usize = 256;
/// Levels of the parsed tree, which others walk by recursion. `((a b) c) d` has two.
pub const DEPTH_MAX: usize = 128;

/// Counts something up to its limit.
pub(super) struct Counter {
    count: usize,
    limit: usize,
    name: &'static str,
}

impl Counter {
    pub(super) fn add(&mut self, count: usize) -> Result<(), Error> {
        self.count += count;
        if self.count > self.limit {
            return Err(format!("Query is too large: it has more than {} {}", self.limit, self.name).into());
        }
        Ok(())
    }
}

pub(super) struct Counters {
    pub(super) bytes: Counter,
    pub(super) tokens: Counter,
    pub(super) parts: Counter,
    pub(super) tags: Counter,
    pub(super) patterns: Counter,
    pub(super) vector_ranges: Counter,
    pub(super) shape_bytes: Counter,
}

impl Counters {
    pub(super) fn new() -> Counters {
        let counter = |limit, name| Counter { count: 0, limit, name };
        Counters {
            bytes: counter(QUERY_BYTES_MAX, "bytes"),
            tokens: counter(TOKENS_MAX, "tokens"),
            parts: counter(PARTS_MAX, "words, fields and operators"),
            tags: counter(TAGS_MAX, "tags"),
            patterns: counter(PATTERNS_MAX, "patterns"),
            vector_ranges: counter(VECTOR_RANGES_MAX, "vector ranges"),
            shape_bytes: counter(SHAPE_BYTES_MAX, "bytes of shapes"),
        }
    }
}

pub(super) fn too_deep(limit: usize) -> Error {
    format!("Query is nested too deeply: it has more than {limit} levels").into()
}

pub(super) fn check_depth(root: &Node) -> Result<(), Error> {
    fn fits(node: &Node, levels: usize) -> bool {
        levels > 0 && node.children().iter().all(|child| fits(child, levels - 1))
    }
    if fits(root, DEPTH_MAX) { Ok(()) } else { Err(too_deep(DEPTH_MAX)) }
}
