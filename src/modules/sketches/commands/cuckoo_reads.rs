//! The commands that read cuckoo filters.

use seawall_engine::command::{Category, Command, Flag};
use seawall_engine::{Call, Failure};

use super::common::{NOT_FOUND, READS, integer_in, read, reply_counts};
use super::cuckoo_writes::CUCKOO;
use super::lookups::{Query, look_up};
use super::scan_dump::{reply_bytes, reply_chunk};
use crate::chunks::{HEADER_CURSOR, chunk_after};
use crate::cuckoo::{CuckooFilter, Settings};

const BASE: Command = Command { flags: &[Flag::ReadOnly, Flag::Fast], categories: &[CUCKOO], ..READS };

pub const EXISTS: Command = Command {
    name: "cf.exists",
    arity: 3,
    summary: "Tells whether a cuckoo filter may have an item.",
    complexity: "O(L) for L layers",
    syntax: "key item",
    handler: |call| look_up(call, Query::boolean(CuckooFilter::search_any), false),
    ..BASE
};

pub const MEXISTS: Command = Command {
    name: "cf.mexists",
    arity: -3,
    summary: "Tells for each item whether a cuckoo filter may have it.",
    complexity: "O(N*L) for N items and L layers",
    syntax: "key item [item ...]",
    handler: |call| look_up(call, Query::boolean(CuckooFilter::search_any), true),
    ..BASE
};

pub const COUNT: Command = Command {
    name: "cf.count",
    summary: "Estimates how often a cuckoo filter has an item. The estimate is never too low.",
    handler: |call| look_up(call, Query::number(CuckooFilter::search_all), false),
    ..EXISTS
};

pub const INFO: Command = Command {
    name: "cf.info",
    arity: 2,
    categories: &[CUCKOO, Category::Fast],
    summary: "Returns the size and the settings of a cuckoo filter.",
    syntax: "key",
    tips: &["dont_cache"],
    handler: info,
    ..BASE
};

pub const DEBUG: Command = Command {
    name: "cf.debug",
    categories: &[CUCKOO],
    summary: "Describes a cuckoo filter in one line.",
    handler: debug,
    ..INFO
};

pub const SCANDUMP: Command = Command {
    name: "cf.scandump",
    arity: 3,
    summary: "Returns the next part of a cuckoo filter, for CF.LOADCHUNK.",
    complexity: "O(N) for N bytes, at most 16 MB",
    syntax: "key iterator",
    tips: &["dont_cache"],
    handler: scan_dump,
    ..BASE
};

fn info(call: &mut Call<'_>) -> Result<(), Failure> {
    let (filter, reply) = read::<CuckooFilter>(call, NOT_FOUND)?;
    let fields = [
        // The size is Redis's: the places, 16 bytes for each layer, and 40 for the filter.
        ("Size", 40 + filter.pages().map(|places| 16 + places.len() as u64).sum::<u64>()),
        ("Number of buckets", filter.settings.buckets),
        ("Number of filters", filter.pages().len() as u64),
        ("Number of items inserted", filter.items),
        ("Number of items deleted", filter.deletions),
        ("Bucket size", filter.settings.bucket_size.into()),
        ("Expansion rate", filter.settings.expansion.into()),
        ("Max iterations", filter.settings.iterations.into()),
    ];
    reply_counts(reply, &fields);
    Ok(())
}

fn debug(call: &mut Call<'_>) -> Result<(), Failure> {
    let (filter, reply) = read::<CuckooFilter>(call, NOT_FOUND)?;
    let Settings { buckets, bucket_size, iterations, expansion } = filter.settings;
    let (items, deletions, layers) = (filter.items, filter.deletions, filter.pages().len());
    let text = format!(
        "bktsize:{bucket_size} buckets:{buckets} items:{items} deletes:{deletions} filters:{layers} \
         max_iterations:{iterations} expansion:{expansion}"
    );
    reply.bulk(text.as_bytes());
    Ok(())
}

fn scan_dump(call: &mut Call<'_>) -> Result<(), Failure> {
    let cursor = integer_in(call.arg(2), 0..=u64::MAX, "Invalid position")? as i64;
    let (filter, reply) = read::<CuckooFilter>(call, NOT_FOUND)?;
    match chunk_after(filter.pages(), cursor) {
        Some(chunk) if filter.items > 0 => reply_chunk(call, chunk),
        None if filter.items > 0 && cursor == 0 => reply_bytes(reply, HEADER_CURSOR, &filter.header()),
        _ => {
            reply.array(2);
            reply.integer(0);
            reply.null();
        }
    }
    Ok(())
}
