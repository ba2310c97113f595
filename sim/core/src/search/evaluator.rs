//! Tests each document against a query, and scores it by BM25STD.

use std::collections::BTreeMap;

use super::corpus::{Corpus, Datum, Document};
use super::question::{Node, Question};
use super::schema::{Field, Kind};
use super::words::{is_phrase, stem};

/// Near the equator.
const KM_PER_DEGREE: f64 = 111.2;
/// The values of a JSON array are this far apart.
const VALUE_DISTANCE: usize = 100;

/// A document that matches.
#[derive(Debug)]
pub struct Hit<'a> {
    pub key: &'a str,
    pub score: f64,
    /// The addends of the score, and the document's length. If these are equal, no rounding can separate two scores.
    pub inputs: (Vec<f64>, u32),
    pub price: Option<f64>,
    pub distance: Option<f64>,
}

/// All matches, before KNN chooses among them.
pub fn matches<'a>(question: &Question, corpus: &'a Corpus) -> Vec<Hit<'a>> {
    let all: Vec<Terms> = corpus.values().map(Terms::of).collect();
    let hits = corpus.iter().zip(&all);
    hits.filter_map(|((key, document), own)| Evaluation { question, document, own, all: &all }.hit(key))
        .collect()
}

/// The terms of a document. A stem begins with `+`, and a tag with `#`.
#[derive(Default)]
struct Terms {
    occurrences: BTreeMap<String, Vec<Occurrence>>,
    length: u32,
    position: usize,
}

struct Occurrence {
    field: &'static Field,
    position: usize,
    frequency: u32,
}

impl Terms {
    fn of(document: &Document) -> Terms {
        let mut terms = Terms::default();
        for (field, datum, _) in &document.values {
            match datum {
                Datum::Texts(texts) => terms.add_texts(field, texts),
                Datum::Tags(tags) => tags.iter().for_each(|tag| terms.add(format!("#{tag}"), field, 0)),
                _ => {}
            }
        }
        terms
    }

    fn add_texts(&mut self, field: &'static Field, texts: &[Vec<String>]) {
        let Kind::Text { weight, has_stems } = field.kind else { return };
        for (at, words) in texts.iter().enumerate() {
            self.position += at.min(1) * VALUE_DISTANCE;
            for word in words {
                (self.position, self.length) = (self.position + 1, self.length + weight);
                self.add(word.clone(), field, weight);
                if let Some(stem) = stem(word).filter(|stem| has_stems && stem != word) {
                    self.add(format!("+{stem}"), field, 1);
                }
            }
        }
    }

    fn add(&mut self, term: String, field: &'static Field, frequency: u32) {
        self.occurrences.entry(term).or_default().push(Occurrence {
            field,
            position: self.position,
            frequency,
        });
    }
}

struct Evaluation<'a> {
    question: &'a Question,
    document: &'a Document,
    own: &'a Terms,
    all: &'a [Terms],
}

impl Evaluation<'_> {
    fn hit<'k>(&self, key: &'k str) -> Option<Hit<'k>> {
        let distance =
            if let Some((field, _)) = self.question.knn { Some(self.distance(field)?) } else { None };
        let addends = self.addends(&self.question.root)?;
        let length = if addends.is_empty() { 0 } else { self.own.length };
        let price = self.document.numbers("price").map(|it| it[0]);
        Some(Hit {
            key,
            score: addends.iter().fold(0.0, |a, b| a + b),
            inputs: (addends, length),
            price,
            distance,
        })
    }

    /// `None` if the document does not match.
    fn addends(&self, node: &Node) -> Option<Vec<f64>> {
        let filter = |holds: bool| holds.then(Vec::new);
        match node {
            Node::All => Some(Vec::from_iter(self.question.knn.is_none().then(|| self.saturated(1)))),
            Node::Word(scope, word) => self.word(*scope, word),
            Node::Pattern(pattern) => self.words(|word| fits(pattern, word)),
            Node::Fuzzy(near) => self.words(|word| {
                is_within_one_edit(&Vec::from_iter(word.chars()), &Vec::from_iter(near.chars()))
            }),
            Node::Phrase(words, _) => self.phrase(words),
            Node::Typed => self.typed(),
            Node::Area(relation) => {
                filter(is_related(self.document.numbers("area")?, relation, self.question.area))
            }
            Node::Colours(tags) => self.terms(|term, _| {
                term.strip_prefix('#').is_some_and(|it| tags.iter().any(|tag| fits(tag, it)))
            }),
            Node::NoColour => filter(self.document.get("colour").is_none()),
            Node::Range(field, low, high) => {
                filter((*low..*high).contains(&self.document.numbers(field)?[0]))
            }
            Node::Circle(km) => {
                filter(squared(self.document.numbers("place")?, &[1.0; 2]).sqrt() * KM_PER_DEGREE < *km)
            }
            Node::Near(radius) => filter(self.distance("flat")? <= *radius),
            Node::And(both) => Some([self.addends(&both[0])?, self.addends(&both[1])?].concat()),
            Node::Or(both) => both.iter().filter_map(|it| self.addends(it)).reduce(|a, b| [a, b].concat()),
            Node::Not(child) => filter(self.addends(child).is_none()),
            Node::Optional(both) => {
                Some([self.addends(&both[0])?, self.addends(&both[1]).unwrap_or_default()].concat())
            }
            Node::Doubled(child) => Some(self.addends(child)?.iter().map(|it| 2.0 * it).collect()),
        }
    }

    /// A word stands for itself, for `+stem` and for `stem`.
    fn word(&self, scope: Option<&str>, word: &str) -> Option<Vec<f64>> {
        let stem = stem(word)?;
        let forms = [word, &format!("+{stem}"), if stem == word { "" } else { stem }];
        let found = forms.into_iter().filter_map(|form| {
            self.terms(|term, field| {
                let has_stems = matches!(field.kind, Kind::Text { has_stems: true, .. });
                term == form && scope.is_none_or(|it| it == field.name) && (form == word || has_stems)
            })
        });
        found.reduce(|a, b| [a, b].concat())
    }

    /// A text without any word finds nothing.
    fn typed(&self) -> Option<Vec<f64>> {
        let mut addends = Vec::new();
        for piece in self.question.typed.split(' ') {
            match &self.document.rules.words(piece)[..] {
                [first, second] if is_phrase(piece) => {
                    addends.extend(self.phrase(&[first.clone(), second.clone()])?)
                }
                words => {
                    words.iter().try_for_each(|word| self.word(None, word).map(|it| addends.extend(it)))?
                }
            }
        }
        Some(addends).filter(|it| !it.is_empty())
    }

    fn phrase(&self, words: &[String; 2]) -> Option<Vec<f64>> {
        let (first, second) = (self.own.occurrences.get(&words[0])?, self.own.occurrences.get(&words[1])?);
        let is_found = first.iter().any(|one| second.iter().any(|other| other.position == one.position + 1));
        is_found.then(|| words.iter().map(|word| self.score(word)).collect())
    }

    fn words(&self, is_meant: impl Fn(&str) -> bool) -> Option<Vec<f64>> {
        self.terms(|term, _| !term.starts_with(['+', '#']) && is_meant(term))
    }

    fn terms(&self, is_meant: impl Fn(&str, &Field) -> bool) -> Option<Vec<f64>> {
        let meant =
            self.own.occurrences.iter().filter(|(term, all)| all.iter().any(|it| is_meant(term, it.field)));
        Some(meant.map(|(term, _)| self.score(term)).collect::<Vec<_>>()).filter(|it| !it.is_empty())
    }

    /// A tag counts once, however often a document has it.
    fn score(&self, term: &str) -> f64 {
        let having = self.all.iter().filter(|it| it.occurrences.contains_key(term)).count() as f64;
        let frequency: u32 = self.own.occurrences[term].iter().map(|it| it.frequency).sum();
        ((self.all.len() as f64 - having + 0.5) / (having + 0.5)).ln_1p() * self.saturated(frequency.max(1))
    }

    fn saturated(&self, frequency: u32) -> f64 {
        let mean = self.all.iter().map(|it| f64::from(it.length)).sum::<f64>() / self.all.len() as f64;
        let relative_length = if mean == 0.0 { 1.0 } else { f64::from(self.own.length) / mean };
        2.2 * f64::from(frequency) / (f64::from(frequency) + 1.2 * (0.25 + 0.75 * relative_length))
    }

    fn distance(&self, field: &str) -> Option<f64> {
        Some(squared(self.document.numbers(field)?, &self.question.vector))
    }
}

fn squared(one: &[f64], other: &[f64]) -> f64 {
    one.iter().zip(other).map(|(a, b)| (a - b) * (a - b)).sum()
}

/// No edge of the one rectangle lies on an edge of the other.
fn is_related(own: &[f64], relation: &str, asked: [f64; 4]) -> bool {
    let is_within = |inner: &[f64], outer: &[f64]| {
        (0..2).all(|it| outer[it] < inner[it] && inner[it + 2] < outer[it + 2])
    };
    let overlaps = (0..2).all(|it| own[it] < asked[it + 2] && asked[it] < own[it + 2]);
    match relation {
        "WITHIN" => is_within(own, &asked),
        "CONTAINS" => is_within(&asked, own),
        _ => overlaps == (relation == "INTERSECTS"),
    }
}

fn fits(pattern: &str, word: &str) -> bool {
    match (pattern.strip_prefix('*'), pattern.strip_suffix('*')) {
        (None, None) => word == pattern,
        (None, Some(prefix)) => word.starts_with(prefix),
        (Some(suffix), None) => word.ends_with(suffix),
        _ => word.contains(pattern.trim_matches('*')),
    }
}

fn is_within_one_edit(one: &[char], other: &[char]) -> bool {
    match (one, other) {
        ([a, rest @ ..], [b, others @ ..]) if a == b => is_within_one_edit(rest, others),
        ([_, rest @ ..], [_, others @ ..]) => rest == others || rest == other || one == others,
        _ => one.len() + other.len() <= 1,
    }
}
