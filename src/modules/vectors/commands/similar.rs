//! VSIM.

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::text::float::parse_f64;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};

use super::arguments::{Arguments, EF_RANGE, POSITIVE, check_finite, dimension_mismatch, number, project};
use super::common::{Answer, READ, answer_in_slices, attribute_or_null, read, slice, write_items};
use crate::filter::{self, Filter, Invalid};
use crate::hnsw::{Near, Space};
use crate::set::{Contents, Query, Querying};

pub const VSIM: Command = Command {
    name: "vsim",
    arity: -4,
    summary: "Returns the elements of a vector set that are most similar to a vector or an element.",
    complexity: "O(log N) with the size of the set; O(N) with TRUTH",
    syntax: "key <ELE | FP32 | VALUES> vector-or-element [WITHSCORES] [WITHATTRIBS] [COUNT count] \
             [EPSILON max-distance] [EF search-exploration-factor] [FILTER expression] \
             [FILTER-EF max-filtering-effort] [TRUTH] [NOTHREAD]",
    handler: vsim,
    ..READ
};

const COUNT_DEFAULT: usize = 10;
const EF_DEFAULT: usize = 100;
/// The default of FILTER-EF, for each element that is asked for.
const EFFORT_PER_HIT: usize = 100;

fn vsim(call: &mut Call<'_>) -> Result<(), Failure> {
    let mut rest = Arguments::after_key(call.request);
    let Some(set) = read(call)?.0 else {
        call.reply.array(0);
        return Ok(());
    };
    let vector = query_vector(set.contents(), &mut rest)?;
    let (query, shown) = Options::parse(&mut rest)?.into_query(vector);
    let mut querying = Querying::new(set.contents(), query);
    let ends_turn = set.ends_turn(querying.step(set.contents(), &mut slice()));
    let set = set.clone();
    answer_in_slices(call, set, Hits { querying, shown, has_begun: false }, ends_turn);
    Ok(())
}

/// An element's vector is decoded and encoded again, as in Redis. That changes the last digits of scores.
fn query_vector(set: &Contents, rest: &mut Arguments<'_>) -> Result<Vec<u8>, Failure> {
    let encoding = set.encoding();
    if let Some(name) = rest.option("ele") {
        let node = set.elements.find(name).ok_or(Failure::fixed("ERR element not found in set"))?;
        return Ok(encoding.encode(encoding.decode(set.vectors.vector(node))));
    }
    let encoded = encoding.encode(match (rest.vector()?, &set.projection) {
        (vector, _) if vector.len() == encoding.dimensions => vector,
        (vector, Some(projection)) => project(projection, &vector)?,
        (vector, None) => return Err(dimension_mismatch(vector.len(), encoding.dimensions)),
    });
    check_finite(&encoded).map(|()| encoded)
}

/// What the reply shows.
#[derive(Clone, Copy, Debug, Default)]
struct Shown {
    scores: bool,
    attributes: bool,
}

#[derive(Default)]
struct Options {
    shown: Shown,
    epsilon: Option<f32>,
    count: Option<usize>,
    ef: Option<usize>,
    filter: Option<Filter>,
    /// The last filter counts, but each is compiled. So they share the limit.
    filters_bytes: usize,
    effort: Option<usize>,
    is_exact: bool,
}

impl Options {
    fn parse(rest: &mut Arguments<'_>) -> Result<Options, Failure> {
        let mut options = Options::default();
        while !rest.is_at_end() {
            if rest.word("withscores") {
                options.shown.scores = true;
            } else if rest.word("withattribs") {
                options.shown.attributes = true;
            } else if rest.word("truth") {
                options.is_exact = true;
            } else if !rest.word("nothread") {
                options.parse_value(rest)?;
            }
        }
        Ok(options)
    }

    fn parse_value(&mut self, rest: &mut Arguments<'_>) -> Result<(), Failure> {
        if let Some(count) = rest.option("count") {
            self.count = Some(number(count, POSITIVE, "COUNT")?);
        } else if let Some(ef) = rest.option("ef") {
            self.ef = Some(number(ef, EF_RANGE, "EF")?);
        } else if let Some(effort) = rest.option("filter-ef") {
            self.effort = Some(number(effort, POSITIVE, "FILTER-EF")?);
        } else if let Some(epsilon) = rest.option("epsilon") {
            let epsilon =
                parse_f64(epsilon).filter(|it| *it > 0.0).ok_or(Failure::fixed("ERR invalid EPSILON"))?;
            self.epsilon = Some(epsilon as f32);
        } else {
            let text = rest.option("filter").ok_or(Failure::fixed("ERR syntax error in VSIM command"))?;
            self.filters_bytes += text.len();
            let compiled = if self.filters_bytes > filter::BYTES_MAX {
                Err(Invalid::TooLong)
            } else {
                Filter::new(text)
            };
            self.filter = Some(compiled.map_err(|why| refuse_filter(text, why))?);
        }
        Ok(())
    }

    fn into_query(self, vector: Vec<u8>) -> (Query, Shown) {
        let count = self.count.unwrap_or(COUNT_DEFAULT);
        let ef = self.ef.unwrap_or(EF_DEFAULT).max(count);
        let effort = self.effort.unwrap_or(count.saturating_mul(EFFORT_PER_HIT).max(ef));
        let is_effort_given = self.effort.is_some();
        let Options { filter, is_exact, epsilon, .. } = self;
        (Query { vector, count, ef, filter, effort, is_effort_given, is_exact, epsilon }, self.shown)
    }
}

fn refuse_filter(text: &[u8], why: Invalid) -> Failure {
    match why {
        Invalid::Syntax(at) => {
            Failure::new([b"ERR syntax error in FILTER expression near: ", &text[at..]].concat())
        }
        Invalid::TooLong => Failure::new(format!(
            "ERR FILTER expression is too long: at most {} bytes and {} tokens",
            filter::BYTES_MAX,
            filter::TOKENS_MAX
        )),
    }
}

/// The rest of the search, and then its reply.
#[derive(Debug)]
struct Hits {
    querying: Querying,
    shown: Shown,
    has_begun: bool,
}

impl Answer for Hits {
    fn step(&mut self, set: &Contents, reply: &mut Reply<'_>) -> bool {
        if !self.querying.has_ended() {
            self.querying.step(set, &mut slice());
            return false;
        }
        if !std::mem::replace(&mut self.has_begun, true) {
            self.shown.begin(self.querying.hits_left(), reply);
        }
        write_items(reply, |reply| {
            self.shown.write(set, self.querying.next_hit()?, reply);
            Some(0)
        })
    }

    fn held_bytes(&self, set: &Contents) -> usize {
        self.querying.memory_bytes(set)
    }
}

impl Shown {
    /// How many values follow each name.
    fn values(self) -> usize {
        usize::from(self.scores) + usize::from(self.attributes)
    }

    fn is_map(self, reply: &Reply<'_>) -> bool {
        reply.version() == Version::Resp3 && self.values() > 0
    }

    fn begin(self, hits: usize, reply: &mut Reply<'_>) {
        if self.is_map(reply) { reply.map(hits) } else { reply.array(hits * (1 + self.values())) }
    }

    fn write(self, set: &Contents, hit: Near, reply: &mut Reply<'_>) {
        reply.bulk(set.elements.name(hit.node()));
        if self.is_map(reply) && self.values() == 2 {
            reply.array(2);
        }
        if self.scores {
            reply.double(1.0 - f64::from(hit.distance()) / 2.0);
        }
        if self.attributes {
            attribute_or_null(reply, set.elements.attribute(hit.node()));
        }
    }
}
