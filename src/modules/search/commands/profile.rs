//! FT.PROFILE: the reply of a query, and what its clauses and steps have cost on each shard.

use std::collections::VecDeque;
use std::time::Duration;

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::time::Monotonic;
use seawall_engine::command::Command;
use seawall_engine::state::{Data, Rounds, StateRead};
use seawall_engine::{Call, Failure};
use seawall_search_query::work::Work;

use super::common::{READ, failure};
use super::{aggregate, hybrid, search};
use crate::aggregation::PART_NAMES;
use crate::arguments::keyword;
use crate::catalog::Catalog;
use crate::matching::{Detail, Entries, Report, ReportWriter, Rows, steps_entry};

const NO_CURSOR: Failure = Failure::fixed("FT.PROFILE does not support cursor");

pub const PROFILE: Command = Command {
    name: "ft.profile",
    arity: -5,
    since: "2.2.0",
    summary: "Runs a query, and returns its reply with the cost of each clause and step.",
    complexity: "That of the query",
    syntax: "index <SEARCH | AGGREGATE | HYBRID> [LIMITED] QUERY query [option ...]",
    tips: &["nondeterministic_output"],
    handler: profile,
    ..READ
};

fn profile(call: &mut Call<'_>) -> Result<(), Failure> {
    let detail = if call.arg_is(3, "limited") { Detail::Limited } else { Detail::Full };
    let (mut query, began) = (begin(call, detail)?, call.state::<Catalog>().1.monotonic());
    query.profile(detail);
    call.read_state(Profile { query, began, slices: 0, peak_bytes: 0, stage: Stage::Answering });
    Ok(())
}

fn begin(call: &mut Call<'_>, detail: Detail) -> Result<Query, Failure> {
    let at = 4 + usize::from(detail == Detail::Limited);
    if !call.arg_is(at - 1, "query") || at == call.len() {
        return Err(Failure::fixed("The QUERY keyword is expected"));
    }
    Ok(match &keyword(call.arg(2))[..] {
        b"SEARCH" => Query::Search(Box::new(search::begin(call, at)?)),
        b"AGGREGATE" => Query::Steps(Box::new(
            Some(aggregate::begin(call, at)?).filter(|it| !it.has_cursor()).ok_or(NO_CURSOR)?,
        )),
        b"HYBRID" => match hybrid::begin(call, at)? {
            hybrid::Begun::Fused(answer) => Query::Steps(answer),
            hybrid::Begun::Parts(..) => return Err(NO_CURSOR),
        },
        _ => return Err(Failure::fixed("No `SEARCH`, `AGGREGATE`, or `HYBRID` provided")),
    })
}

#[derive(Debug)]
enum Query {
    Search(Box<search::Answer>),
    /// FT.AGGREGATE or FT.HYBRID
    Steps(Box<aggregate::Answer>),
}

impl Query {
    fn answer(&mut self) -> &mut dyn StateRead<State = Catalog> {
        match self {
            Query::Search(answer) => &mut **answer,
            Query::Steps(answer) => &mut **answer,
        }
    }

    fn profile(&mut self, detail: Detail) {
        match self {
            Query::Search(answer) => answer.rows.profile(detail),
            Query::Steps(answer) => answer.aggregation().into_iter().for_each(|it| it.profile(detail)),
        }
    }

    /// The profiles of the shards in a cluster, and what the asked node adds.
    fn costs(&mut self) -> (Option<Vec<Report>>, Entries) {
        let (queries, steps) = match self {
            Query::Search(answer) => (vec![&answer.rows], &[][..]),
            Query::Steps(answer) => answer.aggregation().map(|it| it.costs()).unwrap_or_default(),
        };
        match (&queries[..], shard_profiles(&queries)) {
            (_, Some(shards)) => (Some(shards), vec![steps_entry(steps)]),
            ([only], None) => (None, only.own_profile(steps)),
            (parts, None) => {
                let parts = parts.iter().map(|it| Report::map(it.own_profile(&[])));
                (None, PART_NAMES.into_iter().zip(parts).chain([steps_entry(steps)]).collect())
            }
        }
    }

    fn held_bytes(&self) -> usize {
        match self {
            Query::Search(answer) => answer.held_bytes(),
            Query::Steps(answer) => answer.held_bytes(),
        }
    }
}

/// `None` if the queries have asked no other shards. Those of FT.HYBRID share an entry for each shard.
fn shard_profiles(queries: &[&Rows]) -> Option<Vec<Report>> {
    let all: Vec<_> = queries.iter().map(|it| it.shard_profiles()).collect::<Option<_>>()?;
    if let [only] = all[..] {
        return Some(only.to_vec());
    }
    let parts = |at: usize| {
        PART_NAMES.into_iter().zip(&all).filter_map(move |(name, it)| Some((name, it.get(at)?.clone())))
    };
    Some((0..all.iter().map(|it| it.len()).max()?).map(|at| Report::map(parts(at).collect())).collect())
}

#[derive(Debug)]
struct Profile {
    query: Query,
    began: Monotonic,
    slices: usize,
    peak_bytes: usize,
    stage: Stage,
}

#[derive(Debug)]
enum Stage {
    Answering,
    /// The clock moves only between steps, so the figures are taken in one more.
    Answered,
    /// What is left of the reply.
    Writing(VecDeque<Piece>),
}

#[derive(Debug)]
enum Piece {
    Name(&'static str),
    Array(usize),
    Map(usize),
    Time(Duration),
    Report(ReportWriter),
}

impl Piece {
    fn of(report: Report) -> Piece {
        Piece::Report(ReportWriter::new(report))
    }

    /// True if it is complete.
    fn write(&mut self, reply: &mut Reply<'_>, work: &mut Work) -> Result<bool, Failure> {
        match self {
            Piece::Name(name) => reply.simple(name),
            Piece::Array(length) => reply.array(*length),
            Piece::Map(length) => reply.map(*length),
            Piece::Time(elapsed) => reply.double(elapsed.as_micros() as f64 / 1000.0),
            Piece::Report(writer) => return writer.write(reply, work).map_err(failure),
        }
        Ok(true)
    }
}

impl Profile {
    /// The asked node is the only shard, or else the coordinator.
    fn pieces(&mut self, now: Monotonic, version: Version) -> VecDeque<Piece> {
        let (shards, entries) = self.query.costs();
        let own = self.own_map(now - self.began, entries);
        let (shard_count, shards, coordinator) = match shards {
            Some(shards) => (shards.len(), shards.into_iter().map(Piece::of).collect(), own),
            None => (1, own, vec![Piece::Map(0)]),
        };
        let name = (version == Version::Resp3).then_some(Piece::Name("Profile"));
        let head = name.into_iter().chain([Piece::Map(2), Piece::Name("Shards"), Piece::Array(shard_count)]);
        head.chain(shards).chain([Piece::Name("Coordinator")]).chain(coordinator).collect()
    }

    /// In a transaction or a script the clock stands still, and the time is left out.
    fn own_map(&self, elapsed: Duration, entries: Entries) -> Vec<Piece> {
        let time = (!elapsed.is_zero()).then_some(("Total profile time", Piece::Time(elapsed)));
        let counts = [("Slices", self.slices), ("Peak bytes between slices", self.peak_bytes)];
        let reports = counts.into_iter().map(|(name, count)| (name, Report::integer(count))).chain(entries);
        let all = Vec::from_iter(time.into_iter().chain(reports.map(|(name, it)| (name, Piece::of(it)))));
        let head = Piece::Map(all.len());
        [head].into_iter().chain(all.into_iter().flat_map(|(name, it)| [Piece::Name(name), it])).collect()
    }

    fn answer(
        &mut self,
        catalog: &mut Catalog,
        data: Data<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<(), Failure> {
        if self.slices == 0 {
            reply.raw(if reply.version() == Version::Resp3 { b"%2\r\n+Results\r\n" } else { b"*2\r\n" });
        }
        if self.query.answer().step(catalog, data, reply)? {
            self.stage = Stage::Answered;
        }
        (self.slices, self.peak_bytes) = (self.slices + 1, self.peak_bytes.max(self.held_bytes()));
        Ok(())
    }
}

/// True if no piece is left.
fn write_pieces(pieces: &mut VecDeque<Piece>, reply: &mut Reply<'_>) -> Result<bool, Failure> {
    let work = &mut Work::slice();
    while let Some(piece) = pieces.front_mut() {
        if !piece.write(reply, work)? {
            return Ok(false);
        }
        pieces.pop_front();
    }
    Ok(true)
}

impl StateRead for Profile {
    type State = Catalog;

    fn step(
        &mut self,
        catalog: &mut Catalog,
        data: Data<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<bool, Failure> {
        match &mut self.stage {
            Stage::Answering => self.answer(catalog, data, reply)?,
            Stage::Answered => self.stage = Stage::Writing(self.pieces(data.monotonic(), reply.version())),
            Stage::Writing(pieces) => return write_pieces(pieces, reply),
        }
        Ok(false)
    }

    fn rounds(&mut self) -> Option<&mut Rounds> {
        self.query.answer().rounds().filter(|_| matches!(self.stage, Stage::Answering))
    }

    fn held_bytes(&self) -> usize {
        let Stage::Writing(pieces) = &self.stage else { return self.query.held_bytes() };
        let bytes = |piece: &Piece| if let Piece::Report(it) = piece { it.held_bytes() } else { 0 };
        self.query.held_bytes() + pieces.iter().map(bytes).sum::<usize>()
    }

    fn dismantle(&mut self) -> bool {
        self.query.answer().dismantle()
    }
}
