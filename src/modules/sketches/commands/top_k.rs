//! The commands of top-k sketches.

use seawall_base::protocol::reply::Reply;
use seawall_base::text::{parse_f64, parse_i64};
use seawall_base::work::Work;
use seawall_engine::command::{Category, Command};
use seawall_engine::{Call, Failure, LongRead};

use super::budget::{change_in_time, check_time, work};
use super::common::{
    FREED_PAGES, READS, WRITES, check_arity, check_depth, check_limit, create, integer_in, is_key_taken,
    no_room, propagate_until, read, room,
};
use super::lookups::{Query, answer_each};
use crate::top_k::{Dimensions, Heap, Ranking, TopK};
use crate::work::slices;

const TOPK: Category = Category::Named("topk");
const MISSING: Failure = Failure::fixed("TopK: key does not exist");
const INCREMENT_MAX: u32 = 100_000;
/// Redis's text has these blanks.
const BAD_INCREMENT: &str = "TopK: increment must be an integer greater or equal to 0                            and smaller or equal to 100,000";
const K_MAX: u64 = 1_000_000;

const WRITE: Command = Command { categories: &[TOPK], since: "2.0.0", ..WRITES };
const READ: Command = Command { categories: &[TOPK], since: "2.0.0", ..READS };

pub const RESERVE: Command = Command {
    name: "topk.reserve",
    arity: -3,
    categories: &[TOPK, Category::Fast],
    summary: "Creates a sketch that finds the k most frequent items.",
    complexity: "O(K)",
    syntax: "key topk [width depth decay]",
    handler: reserve,
    ..WRITE
};

pub const ADD: Command = Command {
    name: "topk.add",
    arity: -3,
    summary: "Counts items in a top-k sketch. Returns the items that leave the top for them.",
    complexity: "O(N*(log(K)+D)) for N items and the depth D",
    syntax: "key item [item ...]",
    handler: |call| add(call, &call.request.iter_from(2).map(|item| (item, 1)).collect::<Vec<_>>(), 0),
    ..WRITE
};

pub const INCRBY: Command = Command {
    name: "topk.incrby",
    arity: -4,
    summary: "Raises the counts of items in a top-k sketch. Returns the items that leave the top for them.",
    syntax: "key item increment [item increment ...]",
    handler: increase,
    ..ADD
};

pub const QUERY: Command = Command {
    name: "topk.query",
    arity: -3,
    summary: "Tells for each item whether it is among the top of a sketch.",
    complexity: "O(N) for N items",
    syntax: "key item [item ...]",
    handler: |call| answer_each(call, Query::boolean(TopK::search_top), MISSING),
    ..READ
};

pub const COUNT: Command = Command {
    name: "topk.count",
    summary: "Estimates the counts of items in a top-k sketch. An estimate may be too low.",
    complexity: "O(N*D) for N items and the depth D",
    handler: |call| answer_each(call, Query::number(TopK::search_count), MISSING),
    ..QUERY
};

pub const LIST: Command = Command {
    name: "topk.list",
    arity: -2,
    summary: "Returns the top items of a sketch, the most frequent first.",
    complexity: "O(K*log(K))",
    syntax: "key [WITHCOUNT]",
    handler: list,
    ..READ
};

pub const INFO: Command = Command {
    name: "topk.info",
    arity: 2,
    categories: &[TOPK, Category::Fast],
    summary: "Returns the settings of a top-k sketch.",
    syntax: "key",
    tips: &["dont_cache"],
    handler: info,
    ..READ
};

fn reserve(call: &mut Call<'_>) -> Result<(), Failure> {
    check_arity(call, matches!(call.len(), 3 | 6))?;
    if is_key_taken(call) {
        return Err(Failure::fixed("TopK: key already exists"));
    }
    let dimensions = dimensions(call)?;
    check_limit(call, "k", dimensions.k.into(), K_MAX)?;
    check_depth(call, dimensions.depth.into())?;
    let secret = call.key(1).hash;
    create(call, TopK::new(dimensions, secret, &mut room(call)).map_err(no_room)?);
    Ok(())
}

fn dimensions(call: &Call<'_>) -> Result<Dimensions, Failure> {
    let positive = |at, error| integer_in(call.arg(at), 1..=u32::MAX.into(), error).map(|it| it as u32);
    let k = positive(2, "TopK: invalid k")?;
    if call.len() == 3 {
        return Ok(Dimensions { k, width: 8, depth: 7, decay: 0.9 });
    }
    let (width, depth) = (positive(3, "TopK: invalid width")?, positive(4, "TopK: invalid depth")?);
    let dimensions = parse_f64(call.arg(5)).map(|decay| Dimensions { k, width, depth, decay });
    dimensions
        .filter(Dimensions::are_valid)
        .ok_or(Failure::fixed("TopK: invalid decay value. must be '<= 1' & '> 0'"))
}

/// As in Redis, the items before a wrong increment are counted. That item and those after it get an error each.
fn increase(call: &mut Call<'_>) -> Result<(), Failure> {
    check_arity(call, call.len().is_multiple_of(2))?;
    let increment = |at| u32::try_from(parse_i64(call.arg(at))?).ok().filter(|it| *it <= INCREMENT_MAX);
    let pairs: Vec<_> =
        (2..call.len()).step_by(2).map_while(|at| Some((call.arg(at), increment(at + 1)?))).collect();
    let refused = call.len() / 2 - 1 - pairs.len();
    add(call, &pairs, refused)?;
    if refused > 0 && !pairs.is_empty() {
        propagate_until(call, 2 + 2 * pairs.len());
    }
    Ok(())
}

fn add(call: &mut Call<'_>, pairs: &[(&[u8], u32)], refused: usize) -> Result<(), Failure> {
    let (key, work) = (call.key(1), work(call));
    call.reply.array(pairs.len() + refused);
    call.edit(&key, |sketch, around| add_in_time(sketch, pairs, work, around.reply))?
        .ok_or(MISSING)?
        .result?;
    (0..refused).for_each(|_| call.reply.error(BAD_INCREMENT));
    if !pairs.is_empty() {
        call.changed_quietly(&key);
    }
    Ok(())
}

fn add_in_time(
    sketch: &mut TopK,
    pairs: &[(&[u8], u32)],
    mut work: Work,
    reply: &mut Reply<'_>,
) -> Result<(), Failure> {
    let costs = pairs.iter().map(|(item, increment)| sketch.adding_units(item, *increment));
    let [least_units, most_units] =
        costs.fold([0; 2], |sums, costs| [0, 1].map(|at| costs[at].saturating_add(sums[at])));
    check_time(&work, least_units)?;
    work.spend(least_units);
    change_in_time(sketch, work, most_units - least_units, |sketch, work| {
        add_each(sketch, pairs, work, reply)
    })
}

fn add_each(sketch: &mut TopK, pairs: &[(&[u8], u32)], work: &mut Work, reply: &mut Reply<'_>) {
    for (item, increment) in pairs {
        match sketch.add_counted(item, *increment, work) {
            _ if work.is_spent() => break,
            Some(expelled) => reply.bulk(&expelled),
            None => reply.null(),
        }
    }
}

fn list(call: &mut Call<'_>) -> Result<(), Failure> {
    let has_counts = wants_counts(call)?;
    let heap = read::<TopK>(call, MISSING)?.0.heap.clone();
    call.read_in_slices(Listing { heap, ranking: Ranking::default(), has_counts, has_length: false });
    Ok(())
}

#[derive(Debug)]
struct Listing {
    heap: Heap,
    ranking: Ranking,
    has_counts: bool,
    has_length: bool,
}

impl LongRead for Listing {
    fn step(&mut self, reply: &mut Reply<'_>) -> bool {
        let mut work = slices(1);
        let Some(items) = self.ranking.collect(&self.heap, &mut work) else { return false };
        if !std::mem::replace(&mut self.has_length, true) {
            reply.array(items * if self.has_counts { 2 } else { 1 });
        }
        while let Some((item, count)) = self.ranking.next(&self.heap, &mut work) {
            reply.bulk(item);
            if self.has_counts {
                reply.integer(count.into());
            }
        }
        self.ranking.is_empty()
    }

    fn held_bytes(&self) -> usize {
        self.ranking.memory_bytes()
    }

    fn dismantle(&mut self) -> bool {
        self.heap.dismantle(FREED_PAGES)
    }
}

/// Redis takes any beginning of the word.
fn wants_counts(call: &Call<'_>) -> Result<bool, Failure> {
    check_arity(call, call.len() <= 3)?;
    let Some(word) = call.request.get(2) else { return Ok(false) };
    let is_known = b"withcount".get(..word.len()).is_some_and(|known| known.eq_ignore_ascii_case(word));
    is_known.then_some(true).ok_or(Failure::fixed("WITHCOUNT keyword expected"))
}

fn info(call: &mut Call<'_>) -> Result<(), Failure> {
    let (sketch, reply) = read::<TopK>(call, MISSING)?;
    let Dimensions { k, width, depth, decay } = sketch.dimensions;
    reply.map(4);
    for (name, number) in [("k", k), ("width", width), ("depth", depth)] {
        reply.simple(name);
        reply.integer(number.into());
    }
    reply.simple("decay");
    reply.double(decay);
    Ok(())
}
