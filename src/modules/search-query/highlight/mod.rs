//! HIGHLIGHT and SUMMARIZE. The text is tokenized again, so the index stores no byte offsets.

mod fragments;

use std::collections::BTreeMap;
use std::ops::Range;

use self::fragments::Match;
pub use self::fragments::Summary;
use crate::language::Language;
use crate::pattern::Matcher;
use crate::query::{Node, Query};
use crate::schema::{Definition, FieldId, Kind, Text};
use crate::words::{Phonetic, StemCache, Tokenizer, is_stop_word};
use crate::work::Work;

/// Tokenizing, stemming and looking up one word.
const WORD_UNITS: usize = 30;

/// What HIGHLIGHT puts around a word.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Tags {
    /// Before it.
    pub open: Vec<u8>,
    /// After it.
    pub close: Vec<u8>,
}

impl Default for Tags {
    fn default() -> Tags {
        Tags { open: b"<b>".to_vec(), close: b"</b>".to_vec() }
    }
}

/// Finds the words of a query in texts: all that are not negated. As in RediSearch, `@field:` does not narrow them.
#[derive(Default, Debug)]
pub struct Highlighter {
    /// With the number of the query's part.
    terms: BTreeMap<Vec<u8>, usize>,
    patterns: Vec<(Matcher, usize)>,
    stems: StemCache,
}

impl Highlighter {
    /// One serves all hits of a query.
    pub fn new(query: &Query) -> Highlighter {
        let mut highlighter = Highlighter::default();
        highlighter.collect(&query.root);
        highlighter
    }

    fn collect(&mut self, node: &Node) {
        let part = self.terms.len() + self.patterns.len();
        match node {
            Node::Word(terms) => {
                terms.iter().for_each(|term| _ = self.terms.entry(term.bytes.clone()).or_insert(part))
            }
            Node::Pattern(_, pattern) => self.patterns.push((Matcher::new(pattern), part)),
            Node::Not(_) => {}
            _ => node.children().iter().for_each(|child| self.collect(child)),
        }
    }

    /// The text of a field with tags around its matches, or its summary, or both.
    #[expect(clippy::too_many_arguments, reason = "each differs from one call to the next")]
    pub fn apply(
        &mut self,
        definition: &Definition,
        language: Language,
        field: FieldId,
        text: &[u8],
        tags: Option<&Tags>,
        summary: Option<&Summary>,
        work: &mut Work,
    ) -> Vec<u8> {
        let field = &definition.fields[field];
        let matches = match &field.kind {
            Kind::Text(options) if !field.flags.no_index => {
                self.find(definition, language, options, text, work)
            }
            _ => Vec::new(),
        };
        let out = match summary {
            Some(summary) if !matches.is_empty() => summarize(text, &matches, tags, summary),
            Some(summary) if tags.is_none() => {
                fragments::with_single_spaces(summary.beginning(text).to_vec())
            }
            _ => with_tags(text, 0..text.len(), &matches, tags),
        };
        work.spend((text.len() + out.len()) / 8);
        out
    }

    fn find(
        &mut self,
        definition: &Definition,
        language: Language,
        options: &Text,
        text: &[u8],
        work: &mut Work,
    ) -> Vec<Match> {
        let (mut matches, mut position) = (Vec::new(), 0);
        Tokenizer::default().each_word(text, |word, bytes| {
            if !is_stop_word(definition, word) {
                position += 1;
                matches.extend(self.part_for(word, language, options, work).map(|part| Match {
                    bytes,
                    position,
                    part,
                }));
            }
        });
        matches
    }

    fn part_for(
        &mut self,
        word: &[u8],
        language: Language,
        options: &Text,
        work: &mut Work,
    ) -> Option<usize> {
        work.spend(WORD_UNITS);
        let stem = if options.no_stem { &[] } else { self.stems.term(language, word) };
        let code = if options.phonetic { Phonetic::in_document(word) } else { None };
        let terms = [word, stem, code.as_ref().map_or(&[], Phonetic::term)];
        let found =
            terms.into_iter().filter(|term| !term.is_empty()).find_map(|term| self.terms.get(term).copied());
        found.or_else(|| {
            self.patterns.iter_mut().find_map(|(it, part)| it.matches(word, work).then_some(*part))
        })
    }
}

fn summarize(text: &[u8], matches: &[Match], tags: Option<&Tags>, summary: &Summary) -> Vec<u8> {
    let mut out = Vec::new();
    for (bytes, matches) in summary.choose(text, matches) {
        out.extend(fragments::with_single_spaces(with_tags(text, bytes, matches, tags)));
        out.extend_from_slice(&summary.separator);
    }
    out
}

fn with_tags(text: &[u8], mut rest: Range<usize>, matches: &[Match], tags: Option<&Tags>) -> Vec<u8> {
    let mut out = Vec::with_capacity(rest.len());
    if let Some(Tags { open, close }) = tags {
        for Match { bytes, .. } in matches {
            for piece in [&text[rest.start..bytes.start], open, &text[bytes.clone()], close] {
                out.extend_from_slice(piece);
            }
            rest.start = bytes.end;
        }
    }
    out.extend_from_slice(&text[rest]);
    out
}
