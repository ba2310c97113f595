//! The commands that read Bloom filters.

use seawall_base::protocol::reply::{Reply, Version};
use seawall_data::types::module::ModuleValue;
use seawall_engine::command::{Category, Command, Flag};
use seawall_engine::{Call, Failure, LongRead};

use super::bloom_writes::{BLOOM, NO_CHUNKS};
use super::common::{NOT_FOUND, READS, check_arity, free_step, integer, read};
use super::lookups::{Query, look_up};
use super::scan_dump::{reply_bytes, reply_chunk};
use crate::bloom::{BloomFilter, Format, Layer};
use crate::chunks::{HEADER_CURSOR, chunk_after};
use crate::work::slices;

/// The cost of one line of BF.DEBUG.
const DESCRIPTION_UNITS: usize = 200;

const BASE: Command = Command { flags: &[Flag::ReadOnly, Flag::Fast], categories: &[BLOOM], ..READS };

pub const EXISTS: Command = Command {
    name: "bf.exists",
    arity: 3,
    summary: "Tells whether an item may have been added to a Bloom filter.",
    complexity: "O(K) for K hash functions in all layers",
    syntax: "key item",
    handler: |call| look_up(call, Query::boolean(BloomFilter::search), false),
    ..BASE
};

pub const MEXISTS: Command = Command {
    name: "bf.mexists",
    arity: -3,
    summary: "Tells for each item whether it may have been added to a Bloom filter.",
    complexity: "O(N*K) for N items and K hash functions in all layers",
    syntax: "key item [item ...]",
    handler: |call| look_up(call, Query::boolean(BloomFilter::search), true),
    ..BASE
};

pub const CARD: Command = Command {
    name: "bf.card",
    arity: 2,
    categories: &[BLOOM, Category::Fast],
    since: "2.4.4",
    summary: "Returns the number of items that a Bloom filter has taken as new.",
    syntax: "key",
    handler: card,
    ..BASE
};

pub const INFO: Command = Command {
    name: "bf.info",
    arity: -2,
    categories: &[BLOOM, Category::Fast],
    summary: "Returns the size and the settings of a Bloom filter.",
    syntax: "key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]",
    tips: &["dont_cache"],
    handler: info,
    ..BASE
};

pub const DEBUG: Command = Command {
    name: "bf.debug",
    arity: 2,
    summary: "Describes each layer of a Bloom filter.",
    complexity: "O(N) for N layers",
    syntax: "key",
    tips: &["dont_cache"],
    handler: debug,
    ..BASE
};

pub const SCANDUMP: Command = Command {
    name: "bf.scandump",
    arity: 3,
    summary: "Returns the next part of a Bloom filter, for BF.LOADCHUNK.",
    complexity: "O(N) for N bytes, at most 16 MB",
    syntax: "key iterator",
    tips: &["dont_cache"],
    handler: scan_dump,
    ..BASE
};

fn card(call: &mut Call<'_>) -> Result<(), Failure> {
    let (filter, reply) = call.read_as::<BloomFilter>(&call.key(1))?;
    reply.integer(filter.map_or(0, BloomFilter::items) as i64);
    Ok(())
}

/// The fields of BF.INFO: the word that selects one, its name, and its value.
fn info_fields(filter: &BloomFilter) -> [(&'static str, &'static str, Option<u64>); 5] {
    // The size is Redis's: the bits, 64 bytes for each layer, and 32 for the filter.
    let size = 32 + filter.pages().map(|bits| 64 + bits.len() as u64).sum::<u64>();
    [
        ("capacity", "Capacity", Some(filter.capacity())),
        ("size", "Size", Some(size)),
        ("filters", "Number of filters", Some(filter.layers.len() as u64)),
        ("items", "Number of items inserted", Some(filter.items())),
        ("expansion", "Expansion rate", filter.growth.is_scaling.then_some(filter.growth.expansion.into())),
    ]
}

fn info(call: &mut Call<'_>) -> Result<(), Failure> {
    check_arity(call, call.len() <= 3)?;
    let wanted = call.request.get(2);
    let (filter, reply) = read(call, NOT_FOUND)?;
    let fields = info_fields(filter);
    let Some(wanted) = wanted else {
        reply.map(fields.len());
        fields.into_iter().for_each(|(_, name, value)| reply_field(reply, Some(name), value));
        return Ok(());
    };
    let field = fields.into_iter().find(|(word, ..)| wanted.eq_ignore_ascii_case(word.as_bytes()));
    let (_, name, value) = field.ok_or(Failure::fixed("Invalid information value"))?;
    reply_one_field(reply, name, value);
    Ok(())
}

/// In RESP2 a single field has no name.
fn reply_one_field(reply: &mut Reply<'_>, name: &str, value: Option<u64>) {
    let has_name = reply.version() == Version::Resp3;
    if has_name {
        reply.map(1)
    } else {
        reply.array(1)
    }
    reply_field(reply, has_name.then_some(name), value);
}

fn reply_field(reply: &mut Reply<'_>, name: Option<&str>, value: Option<u64>) {
    name.into_iter().for_each(|name| reply.simple(name));
    match value {
        Some(number) => reply.integer(number as i64),
        None => reply.null(),
    }
}

fn debug(call: &mut Call<'_>) -> Result<(), Failure> {
    let filter = read::<BloomFilter>(call, NOT_FOUND)?.0.clone();
    call.read_in_slices(Describing { tables_bytes: filter.unshared_bytes(), filter, next_layer: 0 });
    Ok(())
}

#[derive(Debug)]
struct Describing {
    filter: BloomFilter,
    /// What the clone has not shared from the start.
    tables_bytes: usize,
    next_layer: usize,
}

impl LongRead for Describing {
    fn step(&mut self, reply: &mut Reply<'_>) -> bool {
        let (filter, mut work) = (&self.filter, slices(1));
        if self.next_layer == 0 {
            reply.array(1 + filter.layers.len());
            reply.bulk(format!("size:{}", filter.items()).as_bytes());
        }
        while let Some(layer) = work.begin_step(DESCRIPTION_UNITS).and(filter.layers.get(self.next_layer)) {
            reply.bulk(describe(layer, self.next_layer, &filter.format).as_bytes());
            self.next_layer += 1;
        }
        self.next_layer == filter.layers.len()
    }

    fn held_bytes(&self) -> usize {
        self.tables_bytes
    }

    fn dismantle(&mut self) -> bool {
        free_step(&mut self.filter)
    }
}

fn describe(Layer { shape, bytes }: &Layer, number: usize, format: &Format) -> String {
    let (width, rate) = match format {
        Format::Redis { has_short_hashes, .. } => (if *has_short_hashes { 32 } else { 64 }, shape.error_rate),
        Format::Valkey(format) => (64, format.layer_error_rate(number)),
    };
    let (bytes, bits, hashes, ratio) = (bytes.len(), shape.modulus(), shape.hashes, six_digits(rate));
    let (capacity, size) = (shape.capacity, shape.items);
    format!(
        "bytes:{bytes} bits:{bits} hashes:{hashes} hashwidth:{width} capacity:{capacity} size:{size} ratio:{ratio}"
    )
}

/// A number below 1 as C's `%g` prints it.
fn six_digits(number: f64) -> String {
    let trimmed = |digits: &str| digits.trim_end_matches('0').trim_end_matches('.').to_owned();
    let text = format!("{number:.5e}");
    match text.split_once("e-").map(|(digits, places)| (digits, places.parse().unwrap_or(0_usize))) {
        Some((digits, places @ 5..)) => format!("{}e-{places:02}", trimmed(digits)),
        Some((_, places)) => trimmed(&format!("{number:.*}", places + 5)),
        None => format!("{number:.0}"),
    }
}

fn scan_dump(call: &mut Call<'_>) -> Result<(), Failure> {
    let cursor = integer(call.arg(2), "Second argument must be numeric");
    let (filter, reply) = read::<BloomFilter>(call, NOT_FOUND)?;
    match cursor? {
        _ if filter.is_valkeys() => return Err(NO_CHUNKS),
        0 => reply_bytes(reply, HEADER_CURSOR, &filter.header()),
        cursor => match chunk_after(filter.pages(), cursor) {
            Some(chunk) => reply_chunk(call, chunk),
            None => reply_bytes(reply, 0, b""),
        },
    }
    Ok(())
}
