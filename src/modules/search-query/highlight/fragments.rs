//! Which parts of a text a summary shows.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::Range;

use crate::words::{WordRules, begins_with_single, is_separator_by};

/// Matches whose positions differ by more belong to different fragments.
const DISTANCE_MAX: usize = 8;
/// LEN counts words of this size, not those of the text.
const WORD_BYTES: usize = 6;

/// The options of SUMMARIZE.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Summary {
    /// FRAGS
    pub fragments: usize,
    /// LEN
    pub words: usize,
    /// SEPARATOR, which follows each fragment.
    pub separator: Vec<u8>,
}

impl Default for Summary {
    fn default() -> Summary {
        Summary { fragments: 3, words: 20, separator: b"... ".to_vec() }
    }
}

/// A word of a text that a part of the query matches.
#[derive(Debug)]
pub(super) struct Match {
    pub(super) bytes: Range<usize>,
    pub(super) position: usize,
    pub(super) part: usize,
}

impl Summary {
    /// The fragments with the most different parts of the query, in the order of the text: their bytes and matches.
    pub(super) fn choose<'a>(
        &self,
        rules: WordRules,
        text: &[u8],
        matches: &'a [Match],
    ) -> Vec<(Range<usize>, &'a [Match])> {
        let mut best: Vec<_> =
            matches.chunk_by(|one, next| next.position - one.position <= DISTANCE_MAX).collect();
        best.sort_by_cached_key(|fragment| {
            Reverse(fragment.iter().map(|it| it.part).collect::<BTreeSet<_>>().len())
        });
        best.truncate(self.fragments);
        best.sort_by_key(|fragment| fragment[0].position);
        let with_context = |at: usize| {
            let start = at.checked_sub(1).map_or(0, |before| span(best[before]).end);
            let end = best.get(at + 1).map_or(text.len() - 1, |next| span(next).start);
            (self.with_context(rules, text, best[at], start..end), best[at])
        };
        (0..best.len()).map(with_context).collect()
    }

    /// What stands for a text without a match: its first words.
    pub(super) fn beginning<'a>(&self, rules: WordRules, text: &'a [u8]) -> &'a [u8] {
        let bytes = self.words.saturating_mul(self.fragments).saturating_add(1).saturating_mul(WORD_BYTES);
        if text.len() <= bytes {
            return text;
        }
        &text[..last_end(rules, text, 0..bytes).unwrap_or(text.len())]
    }

    /// The outermost word on each side may be cut, so it is always left out.
    fn with_context(
        &self,
        rules: WordRules,
        text: &[u8],
        fragment: &[Match],
        limits: Range<usize>,
    ) -> Range<usize> {
        let core = span(fragment);
        let between = fragment[fragment.len() - 1].position + 1 - fragment[0].position - fragment.len();
        if self.words <= between {
            return core;
        }
        let side_bytes = ((self.words - between) / 2).saturating_mul(WORD_BYTES);
        let before = core.start.saturating_sub(side_bytes).max(limits.start)..core.start;
        let after = core.end..core.end.saturating_add(side_bytes).min(limits.end) + 1;
        // Without a whole word behind the match, RediSearch shows the separator that ends it.
        let separator_bytes = text.get(core.end).map_or(0, |byte| usize::from(is_separator_by(rules, *byte)));
        first_start(rules, text, before).unwrap_or(core.start)
            ..last_end(rules, text, after).unwrap_or(core.end + separator_bytes)
    }
}

pub(super) fn span(fragment: &[Match]) -> Range<usize> {
    fragment[0].bytes.start..fragment[fragment.len() - 1].bytes.end
}

/// The first of these offsets at which a word certainly begins.
fn first_start(rules: WordRules, text: &[u8], offsets: Range<usize>) -> Option<usize> {
    let follows_separator = |at: usize| at > offsets.start && is_separator_by(rules, text[at - 1]);
    offsets.clone().find(|at| {
        is_single_at(rules, text, *at) || follows_separator(*at) && !is_separator_by(rules, text[*at])
    })
}

/// The last of these offsets at which a word certainly ends.
fn last_end(rules: WordRules, text: &[u8], offsets: Range<usize>) -> Option<usize> {
    let ends_word = |at: &usize| is_separator_by(rules, text[*at]) || is_single_at(rules, text, *at);
    offsets.skip(1).rev().find(|at| ends_word(at) && !is_separator_by(rules, text[at - 1]))
}

fn is_single_at(rules: WordRules, text: &[u8], at: usize) -> bool {
    rules != WordRules::Ascii && !text[at].is_ascii() && begins_with_single(&text[at..])
}

pub(super) fn with_single_spaces(mut text: Vec<u8>) -> Vec<u8> {
    text.iter_mut().filter(|byte| byte.is_ascii_whitespace()).for_each(|byte| *byte = b' ');
    text.dedup_by(|one, other| *one == b' ' && *other == b' ');
    text
}
