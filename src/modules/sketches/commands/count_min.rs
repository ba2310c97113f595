//! The commands of count-min sketches.

use std::collections::BTreeMap;

use seawall_base::protocol::reply::Reply;
use seawall_data::types::module::ModuleValue;
use seawall_engine::command::{Category, Command, Flag};
use seawall_engine::{Call, Failure};

use super::budget::{check_bytes, check_time, rows_units, work};
use super::common::{
    READS, SOURCE_KEYS, WRITES, WRITTEN_KEY, check_arity, check_depth, create, find_word, fraction, integer,
    integer_in, is_key_taken, no_room, read, reply_counts, room, within,
};
use super::lookups::{Query, answer_each};
use crate::count_min::CountMinSketch;

const CMS: Category = Category::Named("cms");
const MISSING: Failure = Failure::fixed("CMS: key does not exist");

const WRITE: Command = Command { categories: &[CMS], since: "2.0.0", ..WRITES };
const READ: Command = Command { categories: &[CMS], since: "2.0.0", ..READS };

pub const INITBYDIM: Command = Command {
    name: "cms.initbydim",
    arity: 4,
    categories: &[CMS, Category::Fast],
    summary: "Creates a count-min sketch with a number of counters in a row, and of rows.",
    syntax: "key width depth",
    handler: |call| init(call, given_dimensions(call)),
    ..WRITE
};

pub const INITBYPROB: Command = Command {
    name: "cms.initbyprob",
    summary: "Creates a count-min sketch whose estimates exceed an error only with a probability.",
    syntax: "key error probability",
    handler: |call| init(call, needed_dimensions(call)),
    ..INITBYDIM
};

pub const INCRBY: Command = Command {
    name: "cms.incrby",
    arity: -4,
    summary: "Raises the counts of items in a count-min sketch.",
    complexity: "O(N*D) for N items and the depth D",
    syntax: "key item increment [item increment ...]",
    handler: increase,
    ..WRITE
};

pub const MERGE: Command = Command {
    name: "cms.merge",
    arity: -4,
    keys: &[WRITTEN_KEY, SOURCE_KEYS],
    flags: &[Flag::Write, Flag::DenyOom, Flag::MovableKeys],
    summary: "Replaces the counts of a count-min sketch by the weighted sum of sketches.",
    complexity: "O(N*C) for N sketches of C counters",
    syntax: "destination numkeys source [source ...] [WEIGHTS weight [weight ...]]",
    handler: merge,
    ..WRITE
};

pub const QUERY: Command = Command {
    name: "cms.query",
    arity: -3,
    summary: "Estimates the counts of items in a count-min sketch. No estimate is too low.",
    complexity: "O(N*D) for N items and the depth D",
    syntax: "key item [item ...]",
    handler: |call| answer_each(call, Query::number(CountMinSketch::search), MISSING),
    ..READ
};

pub const INFO: Command = Command {
    name: "cms.info",
    arity: 2,
    categories: &[CMS, Category::Fast],
    summary: "Returns the dimensions of a count-min sketch, and the sum of its increments.",
    syntax: "key",
    tips: &["dont_cache"],
    handler: info,
    ..READ
};

fn given_dimensions(call: &Call<'_>) -> Result<(u64, u64), Failure> {
    let width = integer_in(call.arg(2), 1..=u64::MAX, "CMS: invalid width")?;
    Ok((width, integer_in(call.arg(3), 1..=u64::MAX, "CMS: invalid depth")?))
}

fn needed_dimensions(call: &Call<'_>) -> Result<(u64, u64), Failure> {
    let error = fraction(call.arg(2), "CMS: invalid overestimation value")?;
    Ok(CountMinSketch::dimensions_for(error, fraction(call.arg(3), "CMS: invalid prob value")?))
}

fn init(call: &mut Call<'_>, dimensions: Result<(u64, u64), Failure>) -> Result<(), Failure> {
    if is_key_taken(call) {
        return Err(Failure::fixed("CMS: key already exists"));
    }
    let (width, depth) = dimensions?;
    CountMinSketch::bytes_for(width, depth).ok_or(Failure::fixed("CMS: invalid init arguments"))?;
    check_depth(call, depth)?;
    create(call, CountMinSketch::new(width, depth, &mut room(call)).map_err(no_room)?);
    Ok(())
}

fn increase(call: &mut Call<'_>) -> Result<(), Failure> {
    check_arity(call, call.len().is_multiple_of(2))?;
    let key = call.key(1);
    let pairs = (2..call.len()).step_by(2).map(|at| Ok((call.arg(at), increment(call.arg(at + 1))?)));
    let pairs: Result<Vec<_>, Failure> = pairs.collect();
    let work = work(call);
    let edited = call.edit(&key, |sketch: &mut CountMinSketch, around| {
        let pairs = pairs?;
        check_time(&work, rows_units(&pairs, sketch.depth))
            .map(|()| increase_each(sketch, &pairs, around.reply))
    })?;
    if edited.ok_or(MISSING)?.result? {
        call.changed_quietly(&key);
    }
    Ok(())
}

fn increment(text: &[u8]) -> Result<u64, Failure> {
    within(integer(text, "CMS: Cannot parse number")?, 0..=u64::MAX, "CMS: Number cannot be negative")
}

/// True if the sketch has changed.
fn increase_each(sketch: &mut CountMinSketch, pairs: &[(&[u8], u64)], reply: &mut Reply<'_>) -> bool {
    reply.array(pairs.len());
    for (item, increment) in pairs {
        match sketch.increase(item, *increment) {
            u32::MAX => reply.error("CMS: INCRBY overflow"),
            estimate => reply.integer(estimate.into()),
        }
    }
    pairs.iter().any(|(_, increment)| *increment > 0)
}

fn merge(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    let old = call.peek_as::<CountMinSketch>(&key)?.ok_or(MISSING)?.clone();
    let sources = sources(call, &old)?;
    check_time(&work(call), old.sum_units(sources.len()))?;
    check_bytes(call, old.memory_bytes())?;
    let sum = old.sum_of(&sources).ok_or(Failure::fixed("CMS: MERGE overflow"))?;
    call.edit(&key, |sketch, _| *sketch = sum)?;
    // The clone is the last owner of the old counters.
    drop(sources);
    call.discard(old);
    call.changed_quietly(&key);
    call.reply.ok();
    Ok(())
}

/// The sources of CMS.MERGE with their weights. A key that is named several times comes once.
fn sources(
    call: &mut Call<'_>,
    destination: &CountMinSketch,
) -> Result<Vec<(CountMinSketch, i128)>, Failure> {
    let (count, mut sources) = (source_count(call)?, BTreeMap::new());
    for at in 3..3 + count {
        let weight =
            call.request.get(at + count + 1).map_or(Ok(1), |it| integer(it, "CMS: invalid weight value"))?;
        let key = call.key(at);
        let source = call.read_as::<CountMinSketch>(&key)?.0.ok_or(MISSING)?;
        if (source.width, source.depth) != (destination.width, destination.depth) {
            return Err(Failure::fixed("CMS: width/depth is not equal"));
        }
        sources.entry(key.bytes).or_insert_with(|| (source.clone(), 0)).1 += i128::from(weight);
    }
    Ok(sources.into_values().collect())
}

fn source_count(call: &Call<'_>) -> Result<usize, Failure> {
    let count = integer(call.arg(2), "CMS: invalid numkeys")?;
    let count =
        within(count, 1..=u64::MAX, "CMS: Number of keys must be positive")?.min(call.len() as u64) as usize;
    match find_word(call, 3, "weights") {
        None if call.len() != 3 + count => Err(Failure::fixed("CMS: wrong number of keys")),
        Some(at) if at != 3 + count || call.len() != 4 + 2 * count => {
            Err(Failure::fixed("CMS: wrong number of keys/weights"))
        }
        _ => Ok(count),
    }
}

fn info(call: &mut Call<'_>) -> Result<(), Failure> {
    let (sketch, reply) = read::<CountMinSketch>(call, MISSING)?;
    reply_counts(
        reply,
        &[("width", sketch.width as u64), ("depth", sketch.depth as u64), ("count", sketch.total)],
    );
    Ok(())
}
