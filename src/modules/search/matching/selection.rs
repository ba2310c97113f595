//! What a command asks of an index, and what it gets.

use seawall_search_aggregate::Value;

use super::options::QueryOptions;
use super::report::Report;

/// Which rows are wanted, in which order, and with which fields.
#[derive(Clone, Debug)]
pub struct Selection {
    pub text: Vec<u8>,
    pub options: QueryOptions,
    pub wants_scores: bool,
    pub order: Order,
    pub skip: usize,
    /// How many rows after those that are skipped.
    pub most: usize,
    pub fields: Vec<Wanted>,
    /// Whether a row has the whole key too.
    pub whole: bool,
    /// EXPLAINSCORE. It needs `wants_scores`.
    pub explains: bool,
    /// Set by FT.PROFILE.
    pub profile: Option<Detail>,
}

/// How much a profile tells.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Detail {
    /// The terms that fit a pattern are only counted.
    Limited,
    Full,
}

impl Selection {
    /// The keys of all matches, in their order.
    pub fn new(text: &[u8], options: QueryOptions) -> Selection {
        let (text, order) = (text.to_vec(), Order::Key);
        Selection {
            text,
            options,
            wants_scores: false,
            order,
            skip: 0,
            most: usize::MAX,
            fields: Vec::new(),
            whole: false,
            explains: false,
            profile: None,
        }
    }

    pub(super) fn needs_scores(&self) -> bool {
        self.most > 0 && (self.wants_scores || self.order == Order::Score)
    }

    pub(super) fn end(&self) -> usize {
        if self.most == 0 { 0 } else { self.skip.saturating_add(self.most) }
    }
}

/// Ties are ordered by key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Order {
    /// The highest first. With KNN, the nearest among equal scores.
    Score,
    Key,
    /// Differs between nodes. Only for results that do not depend on it.
    Any,
    /// By a field of the schema or a distance. Missing values come last.
    By {
        name: Vec<u8>,
        is_ascending: bool,
    },
}

/// A field of the schema, a distance, another field of a hash, a path, or `__key`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Wanted {
    pub name: Vec<u8>,
    /// Whether the value may come from a column. It is then the first one, and a text is in lower case unless it is UNF.
    pub is_column_enough: bool,
    /// Whether a path gives all its matches as a JSON array, as dialect 3 has it.
    pub is_array: bool,
    /// Whether it is the [`Value::items`] of all values. `is_array` is then false.
    pub is_items: bool,
}

impl Wanted {
    /// The value by which a field is sorted.
    pub fn sort_key(name: &[u8]) -> Wanted {
        Wanted { is_column_enough: true, ..Wanted::stored(name) }
    }

    /// The first value as the key has it.
    pub fn stored(name: &[u8]) -> Wanted {
        Wanted { name: name.to_vec(), is_column_enough: false, is_array: false, is_items: false }
    }
}

#[derive(Default, Debug)]
pub struct Row {
    pub key: Vec<u8>,
    pub score: f64,
    /// One for each of [`Selection::fields`].
    pub values: Vec<Option<Value>>,
    pub whole: Vec<(Vec<u8>, Value)>,
    /// With [`Selection::explains`], unless the row is from a shard of the first release.
    pub explanation: Option<Report>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Step {
    /// The next row is there.
    Row,
    /// The slice is over.
    Pending,
    End,
}
