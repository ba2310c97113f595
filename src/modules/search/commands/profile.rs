//! FT.PROFILE: the reply of a query, and what it has cost on the node that was asked.

use std::time::Duration;

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::time::Monotonic;
use seawall_engine::command::Command;
use seawall_engine::state::{Data, Rounds, StateRead};
use seawall_engine::{Call, Failure};

use super::common::READ;
use super::{aggregate, hybrid, search};
use crate::arguments::keyword;
use crate::catalog::Catalog;

const NO_CURSOR: Failure = Failure::fixed("FT.PROFILE does not support cursor");

pub const PROFILE: Command = Command {
    name: "ft.profile",
    arity: -5,
    since: "2.2.0",
    summary: "Runs a query, and returns its reply with its time, slices and memory.",
    complexity: "That of the query",
    syntax: "index <SEARCH | AGGREGATE | HYBRID> [LIMITED] QUERY query [option ...]",
    tips: &["nondeterministic_output"],
    handler: profile,
    ..READ
};

type Query = Box<dyn StateRead<State = Catalog>>;

fn profile(call: &mut Call<'_>) -> Result<(), Failure> {
    let (query, began) = (begin(call)?, call.state::<Catalog>().1.monotonic());
    call.read_state(Profile { query, began, slices: 0, peak_bytes: 0, is_answered: false });
    Ok(())
}

fn begin(call: &mut Call<'_>) -> Result<Query, Failure> {
    let at = 4 + usize::from(call.arg_is(3, "limited"));
    if !call.arg_is(at - 1, "query") || at == call.len() {
        return Err(Failure::fixed("The QUERY keyword is expected"));
    }
    Ok(match &keyword(call.arg(2))[..] {
        b"SEARCH" => Box::new(search::begin(call, at)?),
        b"AGGREGATE" => {
            Box::new(Some(aggregate::begin(call, at)?).filter(|it| !it.has_cursor()).ok_or(NO_CURSOR)?)
        }
        b"HYBRID" => match hybrid::begin(call, at)? {
            hybrid::Begun::Fused(answer) => answer,
            hybrid::Begun::Parts(..) => return Err(NO_CURSOR),
        },
        _ => return Err(Failure::fixed("No `SEARCH`, `AGGREGATE`, or `HYBRID` provided")),
    })
}

#[derive(Debug)]
struct Profile {
    query: Query,
    began: Monotonic,
    slices: usize,
    peak_bytes: usize,
    /// The clock moves only between steps, so the figures are written in one more.
    is_answered: bool,
}

impl Profile {
    /// In a transaction or a script the clock stands still, and the time is left out.
    fn write_figures(&self, elapsed: Duration, reply: &mut Reply<'_>) {
        reply.map(2 + usize::from(!elapsed.is_zero()));
        if !elapsed.is_zero() {
            reply.simple("Total profile time");
            reply.double(elapsed.as_micros() as f64 / 1000.0);
        }
        for (name, count) in [("Slices", self.slices), ("Peak bytes between slices", self.peak_bytes)] {
            reply.simple(name);
            reply.integer(count as i64);
        }
    }

    fn write_profile(&self, now: Monotonic, reply: &mut Reply<'_>) {
        if reply.version() == Version::Resp3 {
            reply.simple("Profile");
        }
        reply.map(2);
        reply.simple("Shards");
        reply.array(1);
        self.write_figures(now - self.began, reply);
        reply.simple("Coordinator");
        reply.map(0);
    }
}

impl StateRead for Profile {
    type State = Catalog;

    fn step(
        &mut self,
        catalog: &mut Catalog,
        data: Data<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<bool, Failure> {
        if self.is_answered {
            self.write_profile(data.monotonic(), reply);
            return Ok(true);
        }
        if self.slices == 0 {
            reply.raw(if reply.version() == Version::Resp3 { b"%2\r\n+Results\r\n" } else { b"*2\r\n" });
        }
        self.is_answered = self.query.step(catalog, data, reply)?;
        (self.slices, self.peak_bytes) = (self.slices + 1, self.peak_bytes.max(self.held_bytes()));
        Ok(false)
    }

    fn rounds(&mut self) -> Option<&mut Rounds> {
        self.query.rounds().filter(|_| !self.is_answered)
    }

    fn held_bytes(&self) -> usize {
        self.query.held_bytes()
    }

    fn dismantle(&mut self) -> bool {
        self.query.dismantle()
    }
}
