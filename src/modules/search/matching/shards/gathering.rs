//! The rounds of a query, at the node that the client has asked.

use std::mem::take;
use std::rc::Rc;

use seawall_base::protocol::client::Value;
use seawall_engine::state::{Answer, Answers, Data, Rounds};
use seawall_search_index::Statistics;
use seawall_search_query::error::Error;
use seawall_search_query::query::Node;
use seawall_search_query::work::Work;

use super::merging::Merging;
use super::part::{Part, checked};
use super::question::Question;
use super::records::Summary;
use crate::index::Index;
use crate::matching::plan::Plan;
use crate::matching::selection::{Row, Step};
use crate::wire::MALFORMED;

#[derive(Debug)]
pub struct Gathering {
    pub rounds: Rounds,
    stage: Stage,
    /// Of all shards, after the first round.
    statistics: Option<Rc<Statistics>>,
    /// What this round has brought so far.
    summary: Summary,
    chunks: Vec<Vec<u8>>,
}

#[derive(Debug)]
enum Stage {
    Asking,
    OwnPart(Box<Part>),
    Waiting,
    Adding(Vec<Answer>),
    Merging(Box<Merging>),
}

impl Gathering {
    pub fn new(rounds: Rounds) -> Gathering {
        Gathering {
            rounds,
            stage: Stage::Asking,
            statistics: None,
            summary: Summary::default(),
            chunks: Vec::new(),
        }
    }

    /// Of all shards, once they have answered.
    pub fn summary(&self) -> Option<&Summary> {
        if let Stage::Merging(merging) = &self.stage { Some(&merging.summary) } else { None }
    }

    pub fn next(
        &mut self,
        plan: &Plan,
        index: &mut Index,
        data: Data<'_>,
        row: &mut Row,
        work: &mut Work,
    ) -> Result<Step, Error> {
        loop {
            let may_go_on = match &mut self.stage {
                // The request leaves only when the slice has ended.
                Stage::Asking => self.ask(plan, index, data).map(|()| false)?,
                Stage::OwnPart(part) => {
                    part.step(index, data, &mut self.chunks, work)? && self.end_own_part(plan, work)?
                }
                Stage::Waiting => self.take_answers()?,
                Stage::Adding(answers) => {
                    let answer = answers.pop();
                    self.add(answer, plan, work).map(|()| true)?
                }
                Stage::Merging(merging) => return merging.next(plan, row, work),
            };
            if !may_go_on || work.is_spent() {
                return Ok(Step::Pending);
            }
        }
    }

    fn lacks_statistics(&self, plan: &Plan) -> bool {
        let is_plain_knn = plan.query.knn.is_some() && plan.query.root == Node::All;
        self.statistics.is_none() && plan.selection.needs_scores() && !is_plain_knn
    }

    fn ask(&mut self, plan: &Plan, index: &Index, data: Data<'_>) -> Result<(), Error> {
        let (selection, statistics) = (plan.selection.clone(), self.statistics.clone());
        let question = Question {
            selection,
            statistics,
            is_for_statistics: self.lacks_statistics(plan),
            has_appendix: true,
        };
        self.rounds.ask(question.request(index.definition()));
        (self.summary, self.chunks) = Default::default();
        let own = data.has_own_part().then(|| Part::new(question, index, plan.row_bytes_max)).transpose()?;
        self.stage = own.map_or(Stage::Waiting, |part| Stage::OwnPart(Box::new(part)));
        Ok(())
    }

    fn end_own_part(&mut self, plan: &Plan, work: &mut Work) -> Result<bool, Error> {
        self.stage = Stage::Waiting;
        self.add_summary(plan, || "this node".into(), work).map(|()| true)
    }

    /// False if they have not come yet.
    fn take_answers(&mut self) -> Result<bool, Error> {
        match self.rounds.answers() {
            Answers::Pending => return Ok(false),
            Answers::Complete(answers) => self.stage = Stage::Adding(answers),
            Answers::Restart => (self.stage, self.statistics) = (Stage::Asking, None),
            Answers::Failed(failure) => return Err(String::from_utf8_lossy(failure.text()).into()),
        }
        Ok(true)
    }

    /// The round ends when no answer is left.
    fn add(&mut self, answer: Option<Answer>, plan: &Plan, work: &mut Work) -> Result<(), Error> {
        let Some(answer) = answer else {
            self.end_round(plan);
            return Ok(());
        };
        self.chunks.extend(chunks_of(answer.reply).ok_or(MALFORMED)?);
        let name =
            || answer.slots.iter().next().map_or("no slots".into(), |it| format!("owner of slot {it}"));
        self.add_summary(plan, name, work)
    }

    /// The last chunk of each shard is its summary. Only a profile needs the shard's name.
    fn add_summary(
        &mut self,
        plan: &Plan,
        name: impl FnOnce() -> String,
        work: &mut Work,
    ) -> Result<(), Error> {
        let encoded = self.chunks.pop().ok_or(MALFORMED)?;
        let shard = plan.selection.profile.map(|_| name());
        // A profile is only copied.
        work.spend(if shard.is_some() && !self.lacks_statistics(plan) {
            encoded.len() / 32
        } else {
            encoded.len()
        });
        self.summary.add(&encoded, shard.as_deref()).ok_or(MALFORMED)?;
        checked(take(&mut self.summary)).map(|it| self.summary = it)
    }

    fn end_round(&mut self, plan: &Plan) {
        let summary = take(&mut self.summary);
        if self.lacks_statistics(plan) {
            (self.stage, self.statistics) = (Stage::Asking, Some(Rc::new(summary.statistics)));
        } else {
            self.stage = Stage::Merging(Box::new(Merging::new(plan, summary, take(&mut self.chunks))));
        }
    }

    pub fn held_bytes(&self) -> usize {
        let of_stage = match &self.stage {
            Stage::OwnPart(part) => part.held_bytes(),
            Stage::Merging(merging) => merging.held_bytes(),
            Stage::Asking | Stage::Waiting | Stage::Adding(_) => 0,
        };
        of_stage + self.chunks.iter().map(Vec::capacity).sum::<usize>()
    }
}

fn chunks_of(reply: Value) -> Option<Vec<Vec<u8>>> {
    let Value::Array(all) = reply else { return None };
    all.last()?;
    all.into_iter().map(|it| if let Value::Bulk(chunk) = it { Some(chunk) } else { None }).collect()
}
