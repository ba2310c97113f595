//! Compares an answer with the evaluator's matches. An error says what is wrong with the answer.

use std::cmp::Ordering;

use super::answer::{Answer, Row};
use super::corpus::Corpus;
use super::evaluator::{Hit, matches};
use super::question::{ALL_ROWS, Order, Question};

/// The server has the constants of BM25 in single precision.
const SCORE_ERROR_MAX: f64 = 1e-6;

/// The answer must have the keys, total, order, scores and values that these documents give.
pub fn check_exact(question: &Question, answer: &Answer, corpus: &Corpus) -> Result<(), String> {
    let (total, hits) = expected(question, answer, corpus);
    let page = || hits.iter().skip(question.limit.0).take(question.limit.1);
    let len = total.saturating_sub(question.limit.0).min(question.limit.1);
    let is_right = answer.total.is_none_or(|it| it == total)
        && (answer.rows.len() == len || answer.cursor != 0)
        && answer.rows.len() <= page().count()
        && answer.rows.iter().zip(page()).all(|(row, hit)| may_stand_for(question, row, hit, &hits))
        && (question.order != Order::Score || answer.rows.is_sorted_by(|a, b| a.score >= b.score));
    if is_right {
        return check_once(answer.rows.iter());
    }
    let (got, right) = (shown(answer.rows.iter().cloned()), shown(page().map(|hit| row_of(question, hit))));
    Err(format!(
        "has {} matches:{got}\n  A scan has {total}:{right}",
        answer.total.unwrap_or(answer.rows.len())
    ))
}

/// The total and the hits in order. A graph may choose any neighbours, but not fewer.
fn expected<'a>(question: &Question, answer: &Answer, corpus: &'a Corpus) -> (usize, Vec<Hit<'a>>) {
    let mut hits = matches(question, corpus);
    let total = hits.len().min(question.knn.map_or(usize::MAX, |knn| knn.1));
    hits.retain(|hit| !question.is_approximate() || answer.rows.iter().any(|row| row.key == hit.key));
    hits.sort_by(|a, b| by_value(a.distance, b.distance, true).then(by_key(a, b)));
    hits.truncate(total);
    hits.sort_by(|a, b| match question.order {
        Order::Score => b.score.total_cmp(&a.score),
        Order::Price { is_ascending } => by_value(a.price, b.price, is_ascending).then(by_key(a, b)),
        Order::Key { .. } => by_key(a, b),
    });
    (total, hits)
}

/// Where only rounding decides the order, a row may take the place of another.
fn may_stand_for(question: &Question, row: &Row, hit: &Hit<'_>, all: &[Hit<'_>]) -> bool {
    let close = || all.iter().filter(|other| is_close(other.score, hit.score));
    let is_open = question.order == Order::Score && close().any(|other| other.inputs != hit.inputs);
    let is_its = |hit: &Hit<'_>| is_of(question, row, hit) && is_close(row.score, hit.score);
    is_its(hit) || is_open && close().any(is_its)
}

/// The data were in several states. Each row must match in one, and what matches in all must be there.
pub fn check_changing(
    question: &Question,
    answer: &Answer,
    states: &[Corpus],
    is_exempt: impl Fn(&str) -> bool,
) -> Result<(), String> {
    let all: Vec<_> = states.iter().map(|corpus| matches(question, corpus)).collect();
    let rows = || answer.rows.iter().filter(|row| !is_exempt(&row.key));
    if let Some(row) = rows().find(|row| !all.iter().flatten().any(|hit| is_of(question, row, hit))) {
        return Err(format!("has {row:?}, which has never matched"));
    }
    check_none_lacks(question, answer, &all, &is_exempt).and_then(|()| check_once(rows()))
}

/// While an index gets new fields, scores and bad values are those of either schema. But no document may be missing.
pub fn check_complete(
    question: &Question,
    answer: &Answer,
    states: &[Corpus],
    is_exempt: impl Fn(&str) -> bool,
) -> Result<(), String> {
    let all: Vec<_> = states.iter().map(|corpus| matches(question, corpus)).collect();
    let least =
        lasting(&all).filter(|key| !is_exempt(key)).count().min(question.knn.map_or(usize::MAX, |it| it.1));
    match answer.total.filter(|total| *total < least) {
        Some(total) => Err(format!("counts {total} of at least {least} documents")),
        None => check_none_lacks(question, answer, &all, &is_exempt),
    }
}

/// The keys that match in all states.
fn lasting<'a>(all: &'a [Vec<Hit<'_>>]) -> impl Iterator<Item = &'a str> {
    all[0].iter().map(|hit| hit.key).filter(|key| all.iter().all(|hits| hits.iter().any(|it| it.key == *key)))
}

fn check_none_lacks(
    question: &Question,
    answer: &Answer,
    all: &[Vec<Hit<'_>>],
    is_exempt: &impl Fn(&str) -> bool,
) -> Result<(), String> {
    let is_whole = question.knn.is_none() && question.limit.1 == ALL_ROWS && answer.cursor == 0;
    let lacks = |key: &&str| is_whole && !is_exempt(key) && answer.rows.iter().all(|row| row.key != *key);
    lasting(all).find(lacks).map_or(Ok(()), |key| Err(format!("lacks {key}, which has matched throughout")))
}

fn check_once<'a>(mut rows: impl Iterator<Item = &'a Row>) -> Result<(), String> {
    let mut keys = std::collections::BTreeSet::new();
    rows.find(|row| !keys.insert(&row.key)).map_or(Ok(()), |row| Err(format!("has {} twice", row.key)))
}

fn row_of(question: &Question, hit: &Hit<'_>) -> Row {
    Row {
        key: hit.key.into(),
        score: hit.score,
        value: hit.distance.or(hit.price.filter(|_| question.loads_price)),
    }
}

fn is_of(question: &Question, row: &Row, hit: &Hit<'_>) -> bool {
    row.key == hit.key && row.value == row_of(question, hit).value
}

fn is_close(one: f64, other: f64) -> bool {
    (one - other).abs() <= SCORE_ERROR_MAX * one.abs()
}

fn by_key(one: &Hit<'_>, other: &Hit<'_>) -> Ordering {
    (one.key.len(), one.key).cmp(&(other.key.len(), other.key))
}

/// A missing value comes last.
fn by_value(one: Option<f64>, other: Option<f64>, is_ascending: bool) -> Ordering {
    let rank =
        |value: Option<f64>| value.map_or(f64::INFINITY, |it| 0.0 + if is_ascending { it } else { -it });
    rank(one).total_cmp(&rank(other))
}

pub fn shown(rows: impl Iterator<Item = Row>) -> String {
    let value = |row: &Row| row.value.map(|it| format!(" = {it}")).unwrap_or_default();
    rows.map(|row| format!(" {} ({:.6}){};", row.key, row.score, value(&row))).collect()
}
