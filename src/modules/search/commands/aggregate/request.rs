//! The arguments of FT.AGGREGATE, and the aggregation that they ask for.

use std::time::Duration;

use seawall_config::Config;
use seawall_search_aggregate::Demand;
use seawall_search_query::error::{Error, shown};
use seawall_search_query::query::Query;
use seawall_search_query::schema::{Definition, KeyType};

use super::steps::Steps;
use crate::aggregation::{self, Aggregation, Documents, Feed, Given, SCORE, column_of};
use crate::arguments::{Arguments, keyword};
use crate::cursors::CursorOptions;
use crate::index::Index;
use crate::matching::{Order, QueryOptions, Selection, distance_names};

const DEFAULT_CURSOR_ROWS: usize = 1000;

#[derive(Debug)]
pub struct Request {
    pub cursor: Option<CursorOptions>,
    selection: Selection,
    steps: Steps,
    counts_all: bool,
}

impl Request {
    pub fn parse(
        text: &[u8],
        options: &[&[u8]],
        definition: &Definition,
        config: &Config,
    ) -> Result<Request, Error> {
        let (selection, mut rest) =
            (Selection::new(text, QueryOptions::new(config)), Arguments::new(options));
        let mut request = Request { cursor: None, selection, steps: Steps::new(config), counts_all: false };
        while let Some(word) = rest.next() {
            if !request.accept(&keyword(word), &mut rest, definition, config)? {
                return Err(format!(
                    "Unknown argument `{}` at position {} for <main>",
                    shown(word),
                    rest.taken()
                )
                .into());
            }
        }
        Ok(request)
    }

    fn accept(
        &mut self,
        name: &[u8],
        rest: &mut Arguments<'_>,
        definition: &Definition,
        config: &Config,
    ) -> Result<bool, Error> {
        match name {
            b"ADDSCORES" => self.selection.wants_scores = true,
            b"WITHCOUNT" => self.counts_all = true,
            b"WITHCURSOR" => self.cursor = Some(cursor_options(rest, config)?),
            b"RETURN" | b"HIGHLIGHT" | b"SUMMARIZE" | b"NOCONTENT" | b"WITHSCORES" | b"WITHSORTKEYS"
            | b"WITHPAYLOADS" => {
                return Err(format!("{} is not supported on FT.AGGREGATE", shown(name)).into());
            }
            _ => {
                return Ok(self.steps.accept(name, rest)?
                    || self.selection.options.accept(name, rest, definition)?);
            }
        }
        Ok(true)
    }

    pub fn begin(self, index: &Index, budget_bytes: usize) -> Result<Aggregation, Error> {
        let (mut selection, definition) = (self.selection, index.definition());
        let query = selection.options.query(&selection.text, definition)?;
        let distances = distance_names(&query).map(|name| (Given::Distance, name.to_vec()));
        let given: Vec<_> =
            distances.chain(selection.wants_scores.then(|| (Given::Score, SCORE.to_vec()))).collect();
        let plan = aggregation::plan(self.steps.list, definition, &given, self.counts_all)?;
        narrow(&mut selection, &plan.demand, &query, definition);
        let feed = Feed::new(index, (selection, query), (&plan, &given), None, budget_bytes)?;
        Ok(Aggregation::new(Documents::Matches(Box::new(feed)), plan))
    }
}

/// Rows come in the order of their keys, or with KNN the nearest first. The index may do less if the result is the same.
fn narrow(selection: &mut Selection, demand: &Demand, query: &Query, definition: &Definition) {
    if let Some(name) = query.knn.as_ref().and_then(|knn| knn.distance_name.clone()) {
        selection.order = Order::By { name, is_ascending: true };
    }
    // Values that differ only after their first match are equal, and a group shows those of its first row.
    let has_matches = definition.rule.key_type == KeyType::Json && selection.options.parsing.dialect >= 3;
    match demand {
        Demand::First(most) => selection.most = *most,
        Demand::Unordered if !has_matches => selection.order = Order::Any,
        Demand::Best { by, ascending, most } if query.knn.is_none() => {
            if let Some(name) = column_of(by, definition) {
                (selection.order, selection.most) =
                    (Order::By { name: name.to_vec(), is_ascending: *ascending }, *most);
            }
        }
        _ => {}
    }
}

/// What follows WITHCURSOR. MAXIDLE cannot exceed the server's setting.
pub fn cursor_options(rest: &mut Arguments<'_>, config: &Config) -> Result<CursorOptions, Error> {
    let (mut count, mut idle_ms) = (DEFAULT_CURSOR_ROWS, config.search().cursor_max_idle_ms());
    loop {
        if rest.accept("COUNT") {
            count = rest.positive("COUNT")?;
        } else if rest.accept("MAXIDLE") {
            idle_ms = idle_ms.min(rest.positive("MAXIDLE")? as u64);
        } else {
            return Ok(CursorOptions { count, max_idle: Duration::from_millis(idle_ms) });
        }
    }
}
