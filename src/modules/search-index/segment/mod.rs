//! Up to 65,536 documents, in the order of their writes. Open and sealed segments are read by the same code.

pub mod column;
mod copies;
pub mod dictionary;
pub mod postings;
mod tokens;
pub mod writer;

use seawall_search_query::document::DocId;
use seawall_search_query::schema::FieldId;

use self::column::Column;
use self::dictionary::{Dictionary, TermKind};
use crate::collections::bytes_of;
use crate::collections::strings::Strings;

/// What is seldom read of a document.
#[derive(Clone, Copy, Default, Debug)]
pub struct Row {
    pub fingerprint: u128,
    pub doc: DocId,
    /// The highest frequency of its terms, at least 1.
    pub top_frequency: u32,
    /// An estimate of its share of the segment, by which merges are planned.
    pub size_bytes: u32,
    /// How many fields the schema had when it was written.
    pub field_count: u16,
}

#[derive(Clone, Default, Debug)]
pub struct Segment {
    pub is_sealed: bool,
    pub rows: Vec<Row>,
    pub keys: Strings,
    pub lengths: Vec<u32>,
    /// Rows beyond its end have the last score, so it mostly has one item.
    pub scores: Vec<f64>,
    pub texts: Dictionary,
    pub tags: Dictionary,
    /// By ascending field.
    pub columns: Vec<Column>,
    /// The sum of their `memory_bytes`.
    pub column_bytes: usize,
    /// Of both dictionaries, without the free space in open ones.
    pub posting_count: usize,
}

impl Segment {
    pub fn push_row(&mut self, key: &[u8], row: Row, length: u32, score: f64) {
        let last = self.scores.last().copied();
        if last.map(f64::to_bits) != Some(score.to_bits()) {
            self.scores.resize(self.rows.len(), last.unwrap_or(score));
            self.scores.push(score);
        }
        self.rows.push(row);
        self.keys.push(key);
        self.lengths.push(length);
    }

    #[inline]
    pub fn row(&self, row: u16) -> &Row {
        &self.rows[usize::from(row)]
    }

    #[inline]
    pub fn key(&self, row: u16) -> &[u8] {
        self.keys.get(row.into())
    }

    #[inline]
    pub fn length(&self, row: u16) -> u32 {
        self.lengths[usize::from(row)]
    }

    #[inline]
    pub fn score(&self, row: u16) -> f64 {
        self.scores[usize::from(row).min(self.scores.len() - 1)]
    }

    #[inline]
    pub fn dictionary(&self, kind: TermKind) -> &Dictionary {
        match kind {
            TermKind::Text => &self.texts,
            TermKind::Tag => &self.tags,
        }
    }

    #[inline]
    pub fn column(&self, field: FieldId) -> Option<&Column> {
        self.columns.binary_search_by_key(&field, |it| it.field).ok().map(|at| &self.columns[at])
    }

    pub fn row_bytes(&self) -> usize {
        bytes_of(&self.rows) + self.keys.memory_bytes() + bytes_of(&self.lengths) + bytes_of(&self.scores)
    }

    pub fn memory_bytes(&self) -> usize {
        let term_bytes = self.texts.memory_bytes() + self.tags.memory_bytes();
        size_of::<Segment>() + self.row_bytes() + term_bytes + bytes_of(&self.columns) + self.column_bytes
    }

    pub fn recount_bytes(&self) -> usize {
        self.memory_bytes() - self.column_bytes + self.columns.iter().map(Column::memory_bytes).sum::<usize>()
    }
}
