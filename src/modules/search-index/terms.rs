//! Lists terms, for FT.TAGVALS and FT.SPELLCHECK.

use std::collections::BTreeMap;
use std::mem;

use seawall_search_query::query::Pattern;
use seawall_search_query::schema::FieldId;
use seawall_search_query::work::Work;

use crate::collections::table::TREE_ENTRY_BYTES;
use crate::expansion::{Expansion, Selector};
use crate::segment::dictionary::tag_prefix;
use crate::slices::copy_units;
use crate::snapshot::Snapshot;

/// The terms of live documents that fit a pattern, each with its number of documents.
#[derive(Debug)]
pub struct Terms {
    snapshot: Snapshot,
    selector: Selector,
    field_bytes: usize,
    expansion: Expansion,
    found: BTreeMap<Vec<u8>, u64>,
    found_bytes: usize,
}

impl Terms {
    /// For the tags of a field, or else for words.
    pub fn new(snapshot: Snapshot, field: Option<FieldId>, pattern: Pattern) -> Terms {
        let selector = Selector::Fitting(field, vec![pattern]);
        let field_bytes = field.map_or(0, |field| tag_prefix(field).len());
        let expansion = Expansion::default();
        Terms { snapshot, selector, field_bytes, expansion, found: BTreeMap::new(), found_bytes: 0 }
    }

    /// Goes on, and returns all terms at the end.
    pub fn step(&mut self, work: &mut Work) -> Option<BTreeMap<Vec<u8>, u64>> {
        let (mut found, mut found_bytes) = (mem::take(&mut self.found), self.found_bytes);
        let is_done = self.visit(work, |term, documents| {
            found_bytes += term.len() + TREE_ENTRY_BYTES;
            found.insert(term.to_vec(), documents);
        });
        (self.found, self.found_bytes) = (found, found_bytes);
        is_done.then(|| mem::take(&mut self.found))
    }

    /// Instead of [`Terms::step`]: visits the next terms in byte order, and keeps none. Returns whether it is done.
    pub fn visit(&mut self, work: &mut Work, mut visit: impl FnMut(&[u8], u64)) -> bool {
        self.expansion.step(&self.snapshot.0, (&self.selector, true), work, |term, _, documents, work| {
            if documents > 0 {
                work.spend(20 + copy_units(term.len()));
                visit(&term[self.field_bytes..], documents);
            }
        })
    }

    /// Bytes that it has allocated.
    pub fn held_bytes(&self) -> usize {
        self.expansion.held_bytes() + self.found_bytes
    }
}
