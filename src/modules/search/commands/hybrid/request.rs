//! The arguments of FT.HYBRID, and the aggregations that they ask for.

use std::mem;

use seawall_config::Config;
use seawall_search_aggregate::{Arrangement, Plan, Step};
use seawall_search_query::error::Error;
use seawall_search_query::schema::Definition;

use super::combine::Combine;
use super::similarity::{Similarity, unknown};
use crate::aggregation::{self, Aggregation, Documents, Feed, Fusion, Given, KEY, Property, SCORE};
use crate::arguments::{Arguments, keyword};
use crate::commands::aggregate::{Steps, cursor_options};
use crate::cursors::CursorOptions;
use crate::index::Index;
use crate::matching::{Order, QueryOptions, Selection};

#[derive(Debug)]
pub struct Request<'a> {
    pub cursor: Option<CursorOptions>,
    text: &'a [u8],
    text_score_name: Option<&'a [u8]>,
    similarity: Similarity<'a>,
    combine: Combine<'a>,
    options: QueryOptions,
    steps: Steps,
}

impl<'a> Request<'a> {
    pub fn parse(
        mut rest: Arguments<'a>,
        definition: &Definition,
        config: &Config,
    ) -> Result<Request<'a>, Error> {
        let mut options = QueryOptions::new(config);
        (options.parsing.dialect, options.scores_tags) = (options.parsing.dialect.max(2), false);
        let text = search_text(&mut rest)?;
        let text_score_name = read_search_options(&mut rest, &mut options, definition)?;
        let (similarity, steps) = (Similarity::parse(&mut rest, definition)?, Steps::new(config));
        let mut request = Request {
            cursor: None,
            text,
            text_score_name,
            similarity,
            combine: Combine::DEFAULT,
            options,
            steps,
        };
        while let Some(word) = rest.next() {
            if !request.accept(&keyword(word), &mut rest, definition, config)? {
                return Err(unknown(word, "FT.HYBRID"));
            }
        }
        request.score_names().try_for_each(|(_, name)| request.steps.counted(name).map(drop))?;
        Ok(request)
    }

    fn accept(
        &mut self,
        name: &[u8],
        rest: &mut Arguments<'a>,
        definition: &Definition,
        config: &Config,
    ) -> Result<bool, Error> {
        match name {
            b"COMBINE" => self.combine = Combine::parse(rest)?,
            b"WITHCURSOR" => self.cursor = Some(cursor_options(rest, config)?),
            // It allows any order, so also that of the scores.
            b"NOSORT" => {}
            b"PARAMS" | b"TIMEOUT" | b"FORMAT" => return self.options.accept(name, rest, definition),
            b"DIALECT" => return Err("DIALECT is not supported in FT.HYBRID".into()),
            b"EXPLAINSCORE" => return Err("EXPLAINSCORE is not supported".into()),
            _ => return self.steps.accept(name, rest),
        }
        Ok(true)
    }

    /// Both queries merged, and then the steps.
    pub fn fused(mut self, index: &Index, budget_bytes: usize) -> Result<Aggregation, Error> {
        if self.steps.arrangement().is_none() {
            self.steps.list.push(Step::Arrange(Arrangement::default()));
        }
        let (given, hidden) = (properties(self.score_names()), [KEY, SCORE].map(|name| self.hides(name)));
        let mut plan = aggregation::plan(mem::take(&mut self.steps.list), index.definition(), &given, true)?;
        plan.names.iter_mut().zip(hidden).filter(|it| it.1).for_each(|(name, _)| *name = None);
        let feed = |part| self.feed(part, index, (&plan, &given), budget_bytes);
        let fusion = Fusion::new([feed(0)?, feed(1)?], self.combine.combination);
        Ok(Aggregation::new(Documents::Fused(Box::new(fusion)), plan))
    }

    /// One of the two queries by itself, for a cursor. Of the steps only LOAD applies.
    pub fn part(&self, part: usize, index: &Index, budget_bytes: usize) -> Result<Aggregation, Error> {
        let own_name = self.score_names().filter(|it| it.0 == Given::PartScore(part));
        let given = properties(own_name.map(|(_, name)| (Given::Score, name)));
        let plan = aggregation::plan(self.loads().cloned().collect(), index.definition(), &given, false)?;
        let feed = self.feed(part, index, (&plan, &given), budget_bytes)?;
        Ok(Aggregation::new(Documents::Matches(Box::new(feed)), plan))
    }

    fn feed(
        &self,
        part: usize,
        index: &Index,
        plan: (&Plan, &[Property]),
        budget_bytes: usize,
    ) -> Result<Feed, Error> {
        let (options, most, definition) = (self.options.clone(), self.combine.window, index.definition());
        let (selection, metric) = match part {
            0 => (
                Selection {
                    order: Order::Score,
                    wants_scores: true,
                    most,
                    ..Selection::new(self.text, options)
                },
                None,
            ),
            _ => (
                self.similarity.selection(options, most, definition)?,
                Some(self.similarity.field_options.metric),
            ),
        };
        let query = selection.options.query(&selection.text, definition)?;
        if metric.is_none() && (query.knn.is_some() || !query.ranges.is_empty()) {
            return Err("Vector expressions are not allowed in FT.HYBRID SEARCH".into());
        }
        Feed::new(index, (selection, query), plan, metric, budget_bytes)
    }

    /// What the three YIELD_SCORE_AS have said.
    fn score_names(&self) -> impl Iterator<Item = (Given, &'a [u8])> + use<'a> {
        let names = [self.text_score_name, self.similarity.score_name, self.combine.score_name];
        let scores = [Given::PartScore(0), Given::PartScore(1), Given::Score];
        scores.into_iter().zip(names).filter_map(|(given, name)| Some((given, name?)))
    }

    fn loads(&self) -> impl Iterator<Item = &Step> {
        self.steps.list.iter().filter(|step| matches!(step, Step::Load(_) | Step::LoadAll))
    }

    /// Steps can always read `__key` and `__score`. The reply has them by default, or if a step names them.
    fn hides(&self, name: &[u8]) -> bool {
        let keeps = |step: &Step| match step {
            Step::Load(fields) => fields.iter().any(|it| it.1 == name),
            Step::Apply(_, target) => target == name,
            other => matches!(other, Step::Group(..)),
        };
        let renamed = self.combine.score_name.filter(|_| name == SCORE).map(|it| it != SCORE);
        renamed.unwrap_or(self.loads().next().is_some()) && !self.steps.list.iter().any(keeps)
    }
}

/// `__key`, `__score`, and then the named scores.
fn properties<'a>(named: impl Iterator<Item = (Given, &'a [u8])>) -> Vec<Property> {
    let reserved = [(Given::Key, KEY), (Given::Score, SCORE)];
    let all = reserved.into_iter().chain(named.filter(|it| !reserved.contains(it)));
    all.map(|(given, name)| (given, name.to_vec())).collect()
}

/// The number of queries may stand before SEARCH.
fn search_text<'a>(rest: &mut Arguments<'a>) -> Result<&'a [u8], Error> {
    rest.accept("2");
    if rest.accept("SEARCH") { rest.word("SEARCH") } else { Err("SEARCH argument is required".into()) }
}

/// Reads up to and including VSIM, and returns the name of the score.
fn read_search_options<'a>(
    rest: &mut Arguments<'a>,
    options: &mut QueryOptions,
    definition: &Definition,
) -> Result<Option<&'a [u8]>, Error> {
    let mut score_name = None;
    loop {
        let word = rest.next().ok_or("VSIM argument is required")?;
        match &keyword(word)[..] {
            b"VSIM" => return Ok(score_name),
            b"YIELD_SCORE_AS" => score_name = Some(rest.word("YIELD_SCORE_AS")?),
            name @ b"SCORER" => _ = options.accept(name, rest, definition)?,
            _ => return Err(unknown(word, "SEARCH")),
        }
    }
}
