//! EXPLAINSCORE: the explanations of the hits of a page, as parts of the reply.

use std::collections::BTreeMap;

use seawall_search_index::{Explanation, Found, Hit};
use seawall_search_query::document::DocId;
use seawall_search_query::number;
use seawall_search_query::work::Work;

use super::report::Report;

const NEAREST_ONLY: &str = "Final KNN : 0 = no score, since the query has only a vector";
const UNEXPLAINED: &str = "The shard of this document runs a version without EXPLAINSCORE";
const ENCODED_BYTES_PER_UNIT: usize = 8;

#[derive(Default, Debug)]
pub struct Explanations {
    by_document: BTreeMap<DocId, Explanation>,
    /// What the scores of BM25STD.NORM were divided by, or 0.
    pub highest_score: f64,
    /// As they were when all were there.
    pub held_bytes: usize,
}

impl Explanations {
    pub fn keep(&mut self, found: Found, held_bytes: usize) {
        (self.by_document, self.held_bytes) = (found.explanations, held_bytes);
    }

    /// Only the hits of KNN without a filter were not scored.
    pub fn take(&mut self, hit: Hit, work: &mut Work) -> Report {
        let Some(explanation) = self.by_document.remove(&hit.doc) else { return Report::text(NEAREST_ONLY) };
        let report = report_of(&explanation);
        work.spend_step(report.0.len() / ENCODED_BYTES_PER_UNIT);
        normalized(report, explanation.value, self.highest_score)
    }
}

/// A line, or a line and then the array of its parts.
fn report_of(explanation: &Explanation) -> Report {
    let line = Report::text(&explanation.text);
    if explanation.parts.is_empty() {
        return line;
    }
    Report::array([line, Report::array(explanation.parts.iter().map(report_of))])
}

/// Puts the division of BM25STD.NORM around the explanation of a BM25STD score, unless the highest is 0.
pub fn normalized(report: Report, score: f64, highest: f64) -> Report {
    if highest <= 0.0 {
        return report;
    }
    let [quotient, score, highest] = [score / highest, score, highest].map(number::format);
    let line = format!("Final BM25STD.NORM : {quotient} = BM25STD {score} / highest {highest}");
    Report::array([Report::text(&line), Report::array([report])])
}

/// For a row of a shard that has sent none.
pub fn unexplained() -> Report {
    Report::text(UNEXPLAINED)
}
