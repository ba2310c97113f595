//! Splits a piece of a query by the rules of the index, so that it finds the documents which have that text. Nothing in
//! such a piece is syntax.

use std::ops::Range;

use super::lexer::{Form, unescape};
use super::parser::Parser;
use super::word::{Expansion, Word, is_plain};
use crate::error::Error;
use crate::query::{Group, Node, Pattern, Proximity, SplitText};
use crate::words::{Tokenizer, WordRules, begins_stop_word, begins_with_ideograph, begins_with_single};

/// One of these between two words makes them a phrase: hyphens, the decimal point, and apostrophes.
const JOINERS: [&str; 7] = ["-", "\u{2010}", "\u{2011}", ".", "'", "’", "ʼ"];

/// Where a text may be a part of a longer word.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Stars {
    pub(super) before: bool,
    pub(super) behind: bool,
}

/// Which words of a document fit those of a text.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Matching {
    Words(Expansion),
    Affix(Stars),
    Fuzzy(u8),
}

/// A text that is being typed.
const PREFIX: Matching = Matching::Affix(Stars { before: false, behind: true });

/// A word at its place in a text.
struct Placed {
    word: Word,
    place: Range<usize>,
    /// Whether it is one character of a script without spaces, or an emoji.
    is_single: bool,
}

impl Placed {
    fn is_joined_to(&self, earlier: &Placed, text: &[u8]) -> bool {
        match &text[earlier.place.end..self.place.start] {
            [] => self.is_single == earlier.is_single,
            gap => JOINERS.iter().any(|it| it.as_bytes() == gap),
        }
    }
}

impl Parser<'_> {
    /// Whether the text is taken as it stands. With version 1 of the rules, only parameters are split.
    pub(super) fn is_one_word(&self, text: &[u8], form: Form) -> bool {
        is_plain(text)
            || self.rules == WordRules::Ascii && form != Form::Parameter
            || Tokenizer::default().word_at(self.rules, text, 0).0 == self.rules.as_word(&unescape(text))
    }

    /// `None` if a word of the query has only stop words and punctuation. Such a parameter finds nothing instead: if it
    /// were dropped, the rest of the query would find too much.
    pub(super) fn split(
        &mut self,
        text: &[u8],
        form: Form,
        matching: Matching,
    ) -> Result<Option<Node>, Error> {
        let (groups, whole) = (self.groups(text, matching)?, self.whole(text, form, matching)?);
        if groups.is_empty() {
            return Ok(whole);
        }
        let is_substring = matches!(matching, Matching::Affix(Stars { before: true, .. }));
        let proximity = if is_substring { Proximity::PHRASE } else { self.options.proximity };
        self.has_split_text = true;
        Ok(Some(Node::Split(Box::new(SplitText { groups, whole, proximity }))))
    }

    /// The text as one word. Punctuation that needs no escape in this form of the query may have one in a document.
    fn whole(&mut self, text: &[u8], form: Form, matching: Matching) -> Result<Option<Node>, Error> {
        let word = Word::whole(self.rules, text);
        match form {
            Form::Word if !self.has_synonyms(&word, matching) => Ok(None),
            _ if self.has_control_separator(text) || word.bytes.is_empty() => Ok(Some(Node::Nothing)),
            _ => self.matching_word(word, matching),
        }
    }

    fn has_synonyms(&self, word: &Word, matching: Matching) -> bool {
        matches!(matching, Matching::Words(Expansion::Synonyms | Expansion::All))
            && !self.definition.synonyms.groups_of(&word.bytes).is_empty()
    }

    /// No escape makes a line break a part of a word.
    fn has_control_separator(&self, text: &[u8]) -> bool {
        self.rules != WordRules::Ascii && text.iter().any(u8::is_ascii_control)
    }

    fn groups(&mut self, text: &[u8], matching: Matching) -> Result<Vec<Group>, Error> {
        let (words, mut groups) = (self.words_of(text)?, Vec::new());
        let Some(bounds) = words.first().zip(words.last()).map(|it| it.0.place.start..it.1.place.end) else {
            return Ok(groups);
        };
        for run in words.chunk_by(|earlier, word| word.is_joined_to(earlier, text)) {
            let mut nodes = Vec::new();
            for it in run {
                let has_others = !groups.is_empty() || !nodes.is_empty();
                let Some(matching) = self.matching_of(it, matching, (text, &bounds), has_others) else {
                    continue;
                };
                nodes.extend(self.node_of(it, matching)?);
            }
            if !nodes.is_empty() {
                let is_ideographic =
                    run.iter().all(|it| it.is_single && begins_with_ideograph(&it.word.bytes));
                groups.push(Group {
                    words: nodes,
                    is_ideographic,
                    synonyms: self.synonyms_of(run, text, matching)?,
                });
            }
        }
        Ok(groups)
    }

    /// The stars of a text belong to its first and its last word, which span `bounds`. While a text is typed, its last word
    /// is whole once something follows it. It is left out if it may become a stop word, which no document has.
    fn matching_of(
        &self,
        it: &Placed,
        matching: Matching,
        (text, bounds): (&[u8], &Range<usize>),
        has_others: bool,
    ) -> Option<Matching> {
        let Matching::Affix(stars) = matching else { return Some(matching) };
        let (before, behind) =
            (stars.before && it.place.start == bounds.start, stars.behind && it.place.end == bounds.end);
        match matching {
            PREFIX if it.place.end < text.len() => Some(self.whole_words()),
            PREFIX if has_others && begins_stop_word(self.definition, &it.word.bytes) => None,
            _ if before || behind => Some(Matching::Affix(Stars { before, behind })),
            _ => Some(Matching::Words(Expansion::None)),
        }
    }

    fn whole_words(&self) -> Matching {
        Matching::Words(if self.options.verbatim { Expansion::None } else { Expansion::All })
    }

    /// Those of joined words such as `wi-fi`, within a longer text.
    fn synonyms_of(
        &mut self,
        run: &[Placed],
        text: &[u8],
        matching: Matching,
    ) -> Result<Option<Node>, Error> {
        let [first, .., last] = run else { return Ok(None) };
        let matching = if matching == PREFIX { self.whole_words() } else { matching };
        let word = Word::whole(self.rules, &text[first.place.start..last.place.end]);
        let is_part = last.place.end - first.place.start < text.len();
        if is_part && self.has_synonyms(&word, matching) {
            self.matching_word(word, matching)
        } else {
            Ok(None)
        }
    }

    fn words_of(&mut self, text: &[u8]) -> Result<Vec<Placed>, Error> {
        let (mut words, mut start, mut tokenizer) = (Vec::new(), 0, Tokenizer::default());
        while start < text.len() {
            let (bytes, end, next) = tokenizer.word_at(self.rules, text, start);
            if !bytes.is_empty() {
                self.counters.tokens.add(1)?;
                let is_single = self.rules != WordRules::Ascii && begins_with_single(&text[start..]);
                let word = Word::new(self.rules, &text[start..end], bytes.to_vec());
                words.push(Placed { word, place: start..end, is_single });
            }
            start = next;
        }
        Ok(words)
    }

    /// `None` for a stop word, and for an affix that is too short.
    fn node_of(
        &mut self,
        Placed { word, is_single, .. }: &Placed,
        matching: Matching,
    ) -> Result<Option<Node>, Error> {
        match matching {
            Matching::Words(_) | Matching::Fuzzy(_) if self.is_dropped(word) => Ok(None),
            _ if *is_single => self.expanded(word.clone(), Expansion::None).map(Some),
            _ => self.matching_word(word.clone(), matching),
        }
    }

    /// `None` for an affix that is too short.
    pub(super) fn matching_word(&mut self, word: Word, matching: Matching) -> Result<Option<Node>, Error> {
        let pattern = match matching {
            Matching::Words(expansion) => return self.expanded(word, expansion).map(Some),
            Matching::Fuzzy(_) if !self.rules.can_be_misspelt(&word.bytes) => {
                return self.expanded(word, Expansion::None).map(Some);
            }
            Matching::Affix(stars) => self.affix(word.bytes, stars)?,
            Matching::Fuzzy(edits) => {
                self.counters.patterns.add(1).map(|()| Some(Pattern::Fuzzy(word.bytes, edits)))?
            }
        };
        Ok(pattern.map(|it| Node::Pattern(self.fields(), it)))
    }
}
