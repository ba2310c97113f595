//! The lines of EXPLAINSCORE. Each is an equation, whose value comes from the formula that makes the scores.

use seawall_search_query::number::format as spelled;

use super::scorer::{Formula, Scorer};
use crate::segment::Segment;

/// A score, or a part of one.
#[derive(Clone, Debug)]
pub struct Explanation {
    /// What it contributes. That of a whole BM25STD.NORM score is not yet divided by the highest.
    pub value: f64,
    /// One line, without control characters.
    pub text: String,
    /// What its value is made of, in the order of the query.
    pub parts: Vec<Explanation>,
}

/// A leaf of the query, as far as it is the same for all rows.
#[derive(Default, Debug)]
pub struct Leaf {
    pub name: String,
    pub weight: f64,
    /// The weight times the IDF.
    pub factor: f64,
}

impl Explanation {
    pub(super) fn of_leaf(formula: &Formula, leaf: &Leaf, frequency: u32, length: u32) -> Explanation {
        let value = formula.term_score(leaf.factor, frequency, length);
        let factors =
            if leaf.weight == 0.0 { String::new() } else { factors(formula, leaf, frequency, length) };
        let text = format!("{}: ({} = Weight {}{factors})", leaf.name, spelled(value), spelled(leaf.weight));
        Explanation { value, text, parts: Vec::new() }
    }

    /// A single part stands for its group.
    pub(super) fn of_group(mut parts: Vec<Explanation>, takes_maximum: bool) -> Explanation {
        if parts.len() == 1 {
            return parts.swap_remove(0);
        }
        let (name, value) = match takes_maximum {
            true => ("highest", parts.iter().map(|it| it.value).fold(0.0, f64::max)),
            false => ("sum", sum(&parts)),
        };
        Explanation { value, text: format!("({} = {name} of children)", spelled(value)), parts }
    }

    pub(super) fn of_row(
        formula: &Formula,
        parts: Vec<Explanation>,
        spread: u32,
        (segment, row): (&Segment, u16),
    ) -> Explanation {
        let (scorer, words) = (formula.scorer, sum(&parts));
        let value = formula.row_score(words, spread, segment, row);
        let name = if scorer == Scorer::Bm25StdNorm { Scorer::Bm25Std } else { scorer }.name();
        let text = format!(
            "Final {name} : {} = {}",
            spelled(value),
            row_formula(scorer, words, spread, (segment, row))
        );
        Explanation { value, text, parts }
    }

    /// Without its parts.
    pub(super) fn own_bytes(&self) -> usize {
        2 * size_of::<Explanation>() + self.text.capacity()
    }
}

fn sum(parts: &[Explanation]) -> f64 {
    parts.iter().fold(0.0, |sum, it| sum + it.value)
}

/// What [`Formula::term_score`] multiplies the weight by.
fn factors(formula: &Formula, leaf: &Leaf, frequency: u32, length: u32) -> String {
    let (idf, mean) = (spelled(leaf.factor / leaf.weight), spelled(formula.mean_length));
    match formula.scorer {
        scorer if scorer.is_standard() => format!(
            " * IDF {idf} * (F {frequency} * (k1 1.2 + 1)) / \
             (F {frequency} + k1 1.2 * (1 - b 0.75 + b 0.75 * Doc Len {length} / Average Doc Len {mean}))"
        ),
        Scorer::Bm25 => format!(
            " * IDF {idf} * F {frequency} / (F {frequency} + k1 1.2 * (1 - b 0.5 + b 0.5 * Average Len {mean}))"
        ),
        Scorer::DisMax => format!(" * Frequency {frequency}"),
        _ => format!(" * TF {frequency} * IDF {idf}"),
    }
}

/// What [`Formula::row_score`] computes.
fn row_formula(scorer: Scorer, words: f64, spread: u32, (segment, row): (&Segment, u16)) -> String {
    let (words, own) =
        (format!("words {}", spelled(words)), format!("document score {}", spelled(segment.score(row))));
    match scorer {
        Scorer::Bm25Std | Scorer::Bm25StdNorm => format!("{words} * {own}"),
        Scorer::Bm25StdTanh(factor) => format!("tanh({words} * {own} / factor {factor})"),
        Scorer::Bm25 => format!("{words} * {own} / slop {spread}"),
        Scorer::TfIdf => format!("{words} * {own} / norm {} / slop {spread}", segment.row(row).top_frequency),
        Scorer::TfIdfDocNorm => {
            format!("{words} * {own} / norm {} / slop {spread}", segment.length(row).max(1))
        }
        Scorer::DisMax => words,
        Scorer::DocScore => own,
        Scorer::Hamming => "no payload 0".into(),
    }
}
