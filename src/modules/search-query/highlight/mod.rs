//! HIGHLIGHT and SUMMARIZE. The text is tokenized again, so the index stores no byte offsets.

mod fragments;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;

use self::fragments::Match;
pub use self::fragments::Summary;
use crate::language::Language;
use crate::pattern::Matcher;
use crate::query::{Node, Proximity, Query};
use crate::schema::{Definition, FieldId, Kind, Text};
use crate::words::{
    Phonetic, Places, StemCache, Tokenizer, WordRules, begins_with_single, is_left_out, second_stem,
    with_accents,
};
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
    /// Neighbours in a phrase of single characters. One of them alone means something else, and is not marked.
    pairs: BTreeMap<[Vec<u8>; 2], usize>,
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
        let part = self.terms.len() + self.patterns.len() + self.pairs.len();
        match node {
            Node::Word(terms) => {
                terms.iter().for_each(|term| _ = self.terms.entry(term.bytes.clone()).or_insert(part))
            }
            Node::Pattern(_, pattern) => self.patterns.push((Matcher::new(pattern), part)),
            Node::And(words, Proximity::PHRASE) if let Some(all) = single_characters(words) => {
                self.pairs.extend(all.windows(2).map(|pair| ([pair[0].to_vec(), pair[1].to_vec()], part)))
            }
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
        let (field, rules) = (&definition.fields[field], definition.word_rules());
        let matches = match &field.kind {
            Kind::Text(options) if !field.flags.no_index => match definition.folding().apply(text) {
                Cow::Borrowed(_) => self.find(definition, language, options, text, work),
                Cow::Owned(folded) => {
                    let matches = self.find(definition, language, options, &folded, work);
                    at_written_places(matches, &definition.folding().places(text))
                }
            },
            _ => Vec::new(),
        };
        let out = match summary {
            Some(summary) if !matches.is_empty() => summarize(rules, text, &matches, tags, summary),
            Some(summary) if tags.is_none() => {
                fragments::with_single_spaces(summary.beginning(rules, text).to_vec())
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
        let (mut matches, mut position, mut latest) = (Vec::<Match>::new(), 0, LatestWords::default());
        Tokenizer::default().each_word_by(definition.word_rules(), text, |word, bytes| {
            let accented = with_accents(definition.word_rules(), &text[bytes.clone()], word);
            if is_left_out(definition, word, accented.is_some()) {
                return;
            }
            position += 1;
            let pair = latest.add(word, bytes.clone(), &self.pairs);
            if let Some((bytes, part)) =
                pair.clone().filter(|_| matches.last().is_none_or(|it| it.position + 1 < position))
            {
                matches.push(Match { bytes, position: position - 1, part });
            }
            let part =
                pair.map(|it| it.1).or_else(|| self.part_for(word, language, options, work)).or_else(|| {
                    let stem = second_stem(
                        &mut self.stems,
                        language,
                        word,
                        &accented.filter(|_| !options.no_stem)?,
                    )?;
                    self.terms.get(&stem).copied()
                });
            matches.extend(part.map(|part| Match { bytes, position, part }));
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

/// Moves matches from a folded text to the written one. Those within one written character become one match.
fn at_written_places(mut matches: Vec<Match>, places: &Places) -> Vec<Match> {
    matches.iter_mut().for_each(|it| it.bytes = places.written(it.bytes.clone()));
    matches.dedup_by(|next, earlier| {
        let overlaps = next.bytes.start < earlier.bytes.end;
        if overlaps {
            earlier.bytes.end = next.bytes.end;
        }
        overlaps
    });
    matches
}

/// The last two words of a text, and the place of the later one.
#[derive(Default)]
struct LatestWords([Vec<u8>; 2], Range<usize>);

impl LatestWords {
    /// If the word completes one of the pairs: the place of the word before it, and the part of the query.
    fn add(
        &mut self,
        word: &[u8],
        bytes: Range<usize>,
        pairs: &BTreeMap<[Vec<u8>; 2], usize>,
    ) -> Option<(Range<usize>, usize)> {
        pairs.first_key_value()?;
        self.0.swap(0, 1);
        word.clone_into(&mut self.0[1]);
        Some(std::mem::replace(&mut self.1, bytes)).zip(pairs.get(&self.0).copied())
    }
}

fn single_characters(words: &[Node]) -> Option<Vec<&[u8]>> {
    let all = words.iter().map(|word| match word {
        Node::Word(terms) => terms.first().map(|it| &it.bytes[..]).filter(|it| begins_with_single(it)),
        _ => None,
    });
    all.collect()
}

fn summarize(
    rules: WordRules,
    text: &[u8],
    matches: &[Match],
    tags: Option<&Tags>,
    summary: &Summary,
) -> Vec<u8> {
    let mut out = Vec::new();
    for (bytes, matches) in summary.choose(rules, text, matches) {
        out.extend(fragments::with_single_spaces(with_tags(text, bytes, matches, tags)));
        out.extend_from_slice(&summary.separator);
    }
    out
}

fn with_tags(text: &[u8], mut rest: Range<usize>, matches: &[Match], tags: Option<&Tags>) -> Vec<u8> {
    let mut out = Vec::with_capacity(rest.len());
    if let Some(Tags { open, close }) = tags {
        for touching in matches.chunk_by(|one, next| one.bytes.end == next.bytes.start) {
            let bytes = fragments::span(touching);
            for piece in [&text[rest.start..bytes.start], open, &text[bytes.clone()], close] {
                out.extend_from_slice(piece);
            }
            rest.start = bytes.end;
        }
    }
    out.extend_from_slice(&text[rest]);
    out
}
