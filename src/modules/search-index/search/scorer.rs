//! The formulas of scores.

use std::mem::discriminant;

use crate::segment::Segment;

/// RediSearch has these two in single precision, and clients' tests compare all digits.
const K1: f64 = 1.2_f32 as f64;
const K1_PLUS_ONE: f64 = 2.2_f32 as f64;
const B: f64 = 0.75;
const TANH_FACTOR: u32 = 4;

/// SCORER
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Scorer {
    /// BM25STD
    #[default]
    Bm25Std,
    /// BM25STD.NORM: divided by the highest score.
    Bm25StdNorm,
    /// BM25STD.TANH, with its BM25STD_TANH_FACTOR.
    Bm25StdTanh(u32),
    /// BM25, which ignores the document's length.
    Bm25,
    /// TFIDF
    TfIdf,
    /// TFIDF.DOCNORM
    TfIdfDocNorm,
    /// DISMAX
    DisMax,
    /// DOCSCORE
    DocScore,
    /// HAMMING, which compares payloads. Documents have none, so all scores are 0.
    Hamming,
}

const NAMES: [(&str, Scorer); 9] = [
    ("BM25STD", Scorer::Bm25Std),
    ("BM25STD.NORM", Scorer::Bm25StdNorm),
    ("BM25STD.TANH", Scorer::Bm25StdTanh(TANH_FACTOR)),
    ("BM25", Scorer::Bm25),
    ("TFIDF", Scorer::TfIdf),
    ("TFIDF.DOCNORM", Scorer::TfIdfDocNorm),
    ("DISMAX", Scorer::DisMax),
    ("DOCSCORE", Scorer::DocScore),
    ("HAMMING", Scorer::Hamming),
];

impl Scorer {
    /// The scorer of this name, in any case.
    pub fn named(name: &[u8]) -> Option<Scorer> {
        NAMES.iter().find(|it| name.eq_ignore_ascii_case(it.0.as_bytes())).map(|it| it.1)
    }

    /// Its name, in upper case.
    pub fn name(self) -> &'static str {
        NAMES.iter().find(|it| discriminant(&it.1) == discriminant(&self)).map_or("", |it| it.0)
    }

    pub(crate) fn is_standard(self) -> bool {
        matches!(self, Scorer::Bm25Std | Scorer::Bm25StdNorm | Scorer::Bm25StdTanh(_))
    }

    /// Whether scores fall with the distance between the parts of the query.
    pub(crate) fn uses_spread(self) -> bool {
        matches!(self, Scorer::Bm25 | Scorer::TfIdf | Scorer::TfIdfDocNorm)
    }

    pub(crate) fn uses_idf(self) -> bool {
        self.is_standard() || self.uses_spread()
    }

    /// Whether a number or a place that matches counts as a term.
    pub(crate) fn counts_values(self) -> bool {
        self.uses_spread() || self == Scorer::DisMax
    }
}

/// A scorer for one set of documents.
#[derive(Clone, Copy, Debug)]
pub struct Formula {
    pub scorer: Scorer,
    documents: u64,
    pub mean_length: f64,
}

impl Formula {
    pub fn new(scorer: Scorer, documents: u64, length: u64) -> Formula {
        Formula { scorer, documents, mean_length: length as f64 / documents.max(1) as f64 }
    }

    /// The inverse document frequency of a term.
    pub fn idf(&self, with_term: u64) -> f64 {
        if self.scorer.is_standard() {
            let without_term = self.documents.saturating_sub(with_term) as f64;
            return libm::log(1.0 + (without_term + 0.5) / (with_term as f64 + 0.5));
        }
        (self.documents.saturating_add(1) / with_term.max(1)).saturating_add(1).ilog2().into()
    }

    /// What a term adds. `factor` is its weight in the query times its IDF.
    #[inline]
    pub fn term_score(&self, factor: f64, frequency: u32, length: u32) -> f64 {
        let (frequency, mean) = (f64::from(frequency), self.mean_length);
        if self.scorer.is_standard() {
            let relative_length = if mean == 0.0 { B } else { B * f64::from(length) / mean };
            factor * frequency * K1_PLUS_ONE / (frequency + K1 * (1.0 - B + relative_length))
        } else if self.scorer == Scorer::Bm25 {
            factor * frequency / (frequency + K1 * (0.5 + 0.5 * mean))
        } else {
            factor * frequency
        }
    }

    /// The score for the sum of a row's terms.
    #[inline]
    pub fn row_score(&self, sum: f64, spread: u32, segment: &Segment, row: u16) -> f64 {
        let (scaled, spread) = (sum * segment.score(row), f64::from(spread));
        canonical(match self.scorer {
            Scorer::Bm25Std | Scorer::Bm25StdNorm => scaled,
            Scorer::Bm25StdTanh(factor) => libm::tanh(scaled / f64::from(factor)),
            Scorer::Bm25 => scaled / spread,
            Scorer::TfIdf => scaled / f64::from(segment.row(row).top_frequency) / spread,
            Scorer::TfIdfDocNorm => scaled / f64::from(segment.length(row).max(1)) / spread,
            Scorer::DisMax => sum,
            Scorer::Hamming => 0.0,
            Scorer::DocScore => segment.score(row),
        })
    }
}

/// Turns NaN, whose bits differ between machines, and −0 into 0.
#[inline]
pub fn canonical(score: f64) -> f64 {
    if score.is_nan() { 0.0 } else { score + 0.0 }
}
