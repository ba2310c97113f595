//! The suggestions for one word, from the index and the dictionaries.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Bound;

use seawall_search_query::error::Error;
use seawall_search_query::pattern::Matcher;
use seawall_search_query::query::Pattern;
use seawall_search_query::words::Folding;
use seawall_search_query::work::Work;

use super::request::Request;
use crate::catalog::Catalog;
use crate::definition::Dictionary;
use crate::vocabulary::{Counts, Record, Usage};

const DICTIONARY_UNITS: usize = 30;
const WORD_UNITS: usize = 4;

/// The word in most documents comes first, and among those the least.
pub type Ranking = BinaryHeap<(u64, Reverse<Vec<u8>>)>;

#[derive(Debug)]
pub struct Correction {
    pub word: Vec<u8>,
    /// Whether a document or an excluded dictionary has the word.
    pub is_needless: bool,
    list: usize,
    folding: Folding,
    matcher: Matcher,
    read_dictionaries: usize,
    /// Where the next dictionary's unread words begin.
    unread: Bound<Vec<u8>>,
}

impl Correction {
    /// For the request's word of this number, if it has one.
    pub fn new(request: &Request, list: usize, counts: &Counts) -> Option<Correction> {
        let word = request.words.get(list)?.bytes.clone();
        let (is_needless, matcher) =
            (counts.contains(list, &word), Matcher::new(&Pattern::Fuzzy(word.clone(), request.edits)));
        Some(Correction {
            word,
            is_needless,
            list,
            folding: request.folding,
            matcher,
            read_dictionaries: 0,
            unread: Bound::Unbounded,
        })
    }

    /// Adds the similar words of the dictionaries to the counts. True if all have been read.
    pub fn read_dictionaries(
        &mut self,
        request: &Request,
        catalog: &Catalog,
        counts: &mut Counts,
        work: &mut Work,
    ) -> Result<bool, Error> {
        let Some(next) = request.dictionaries.get(self.read_dictionaries).filter(|_| !self.is_needless)
        else {
            return Ok(true);
        };
        work.spend(DICTIONARY_UNITS + next.name.len() / 16);
        let last = self.read(next.find(catalog)?, next.is_included, counts, work);
        self.read_dictionaries += usize::from(last.is_none());
        self.unread = last.map_or(Bound::Unbounded, Bound::Excluded);
        Ok(false)
    }

    /// Returns the word with which the slice has ended.
    fn read(
        &mut self,
        words: &Dictionary,
        is_included: bool,
        counts: &mut Counts,
        work: &mut Work,
    ) -> Option<Vec<u8>> {
        for term in words.range((self.unread.clone(), Bound::Unbounded)) {
            if !is_included {
                self.is_needless |= self.folding.dictionary_word(term) == &self.word[..];
            } else if self.matcher.matches(&self.folding.dictionary_word(term), work) {
                let usage = Usage { documents: 0, is_wanted: true };
                counts.add(Record::Term { list: self.list, term, usage }, work);
            }
            work.spend(WORD_UNITS + term.len() / 8);
            if work.is_spent() {
                return Some(term.clone());
            }
        }
        None
    }

    /// Moves one suggestion from the counts to the ranking. False if none was left.
    pub fn rank_one(&self, counts: &mut Counts, ranking: &mut Ranking, work: &mut Work) -> bool {
        let Some((term, usage)) = counts.take_first(self.list, work) else { return false };
        if usage.is_wanted && !self.is_needless {
            ranking.push((usage.documents, Reverse(term)));
        }
        true
    }
}
