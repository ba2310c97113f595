//! The commands that make and change Bloom filters.

use seawall_base::protocol::reply::Reply;
use seawall_base::protocol::request::Arguments;
use seawall_base::work::Work;
use seawall_data::types::module::ModuleValue;
use seawall_engine::command::{Category, Command, Flag};
use seawall_engine::{Call, Failure};

use super::bloom_options::{Options, creating_words, reserved_plan};
use super::budget::change_in_time;
use super::common::{
    EXISTS, NOT_FOUND, WRITES, check_limit, create, integer, no_room, propagate_until, room,
};
use crate::bloom::{BloomFilter, LAYERS_MAX, Plan, Refusal};
use crate::chunks::{HEADER_CURSOR, Misfit};
use crate::fields::BadHeader;
use crate::room::Room;

pub const BLOOM: Category = Category::Named("bloom");
pub const NO_CHUNKS: Failure =
    Failure::fixed("ERR a Bloom filter in Valkey's format has no chunks; use DUMP and RESTORE");
const BAD_DATA: Failure = Failure::fixed("ERR received bad data");
const LAYERS: &str = "the number of layers of a Bloom filter";

const BASE: Command = Command { categories: &[BLOOM], ..WRITES };

pub const RESERVE: Command = Command {
    name: "bf.reserve",
    arity: -4,
    categories: &[BLOOM, Category::Fast],
    summary: "Creates an empty Bloom filter for a number of items and a rate of false positives.",
    syntax: "key error_rate capacity [EXPANSION expansion] [NONSCALING]",
    handler: reserve,
    ..BASE
};

pub const ADD: Command = Command {
    name: "bf.add",
    arity: 3,
    flags: &[Flag::Write, Flag::DenyOom, Flag::FailsInStream],
    summary: "Adds an item to a Bloom filter, which is created if it is missing.",
    complexity: "O(K) for K hash functions in all layers",
    syntax: "key item",
    handler: |call| add(call, &Options::default(), 2, false),
    ..BASE
};

pub const MADD: Command = Command {
    name: "bf.madd",
    arity: -3,
    summary: "Adds items to a Bloom filter, which is created if it is missing.",
    complexity: "O(N*K) for N items and K hash functions in all layers",
    syntax: "key item [item ...]",
    handler: |call| add(call, &Options::default(), 2, true),
    ..BASE
};

pub const INSERT: Command = Command {
    name: "bf.insert",
    arity: -4,
    summary: "Adds items to a Bloom filter, which is created with the options if it is missing.",
    syntax: "key [CAPACITY capacity] [ERROR error] [EXPANSION expansion] [NOCREATE] [NONSCALING] [SEED seed] \
             [TIGHTENING ratio] [VALIDATESCALETO total] ITEMS item [item ...]",
    handler: |call| Options::parse(call).and_then(|(options, first)| add(call, &options, first, true)),
    ..MADD
};

pub const LOADCHUNK: Command = Command {
    name: "bf.loadchunk",
    arity: 4,
    summary: "Restores a part of a Bloom filter that BF.SCANDUMP has returned.",
    complexity: "O(N) for N bytes",
    syntax: "key iterator data",
    handler: load_chunk,
    ..BASE
};

pub const LOAD: Command = Command {
    name: "bf.load",
    arity: 3,
    summary: "Restores a Bloom filter from the form that it has in Valkey's AOF.",
    complexity: "O(N) for N bytes",
    syntax: "key dump",
    handler: load,
    ..BASE
};

fn refused(refusal: Refusal) -> Failure {
    match refusal {
        Refusal::Full => Failure::fixed("ERR non scaling filter is full"),
        Refusal::TooPrecise => Failure::fixed("ERR the error rate of the filter's next layer would be 0"),
        Refusal::TooManyLayers => Failure::new(format!("ERR {LAYERS} cannot be greater than {LAYERS_MAX}")),
        Refusal::NoRoom(reason) => no_room(reason),
    }
}

fn reserve(call: &mut Call<'_>) -> Result<(), Failure> {
    let plan = reserved_plan(call)?;
    if call.peek_as::<BloomFilter>(&call.key(1))?.is_some() {
        return Err(EXISTS);
    }
    create(call, BloomFilter::new(&plan, &mut room(call)).map_err(refused)?);
    propagate_creation(call, &plan, &[]);
    Ok(())
}

/// What has become of the items of a command. It ends at the first item that is refused.
#[derive(Default)]
struct Added {
    /// The items that have an answer.
    answered: usize,
    is_changed: bool,
    refusal: Option<Refusal>,
}

/// What limits one command.
#[derive(Clone, Copy)]
struct Limits {
    layers: usize,
    room: Room,
    slices: u64,
}

impl Limits {
    fn of(call: &Call<'_>) -> Limits {
        let layers = if call.is_applying() { usize::MAX } else { LAYERS_MAX };
        Limits { layers, room: room(call), slices: call.budget_slices() }
    }
}

fn add_each(
    filter: &mut BloomFilter,
    items: Arguments<'_>,
    limits: Limits,
    reply: &mut Reply<'_>,
) -> Result<Added, Failure> {
    let worst_units = filter.adding_units_max(items.len());
    change_in_time(filter, Work::of_slices(limits.slices), worst_units, |filter, work| {
        add_until_refused(filter, items, limits, work, reply)
    })
}

fn add_until_refused(
    filter: &mut BloomFilter,
    items: Arguments<'_>,
    mut limits: Limits,
    work: &mut Work,
    reply: &mut Reply<'_>,
) -> Added {
    let mut added = Added::default();
    for item in items {
        match filter.add_counted(item, limits.layers, &mut limits.room, work) {
            _ if work.is_spent() => break,
            Ok(is_new) => {
                reply.boolean(is_new);
                (added.answered, added.is_changed) = (added.answered + 1, added.is_changed || is_new);
            }
            Err(refusal) => return Added { refusal: Some(refusal), ..added },
        }
    }
    added
}

/// Adds the arguments from `first` on.
fn add(call: &mut Call<'_>, options: &Options, first: usize, is_array: bool) -> Result<(), Failure> {
    let mark = is_array.then(|| call.reply.deferred_array());
    let added = match add_to_existing(call, first)? {
        Some(added) => added,
        None => add_to_new(call, options, first)?,
    };
    let failure = added.refusal.map(refused);
    let Some(mark) = mark else { return failure.map_or(Ok(()), Err) };
    failure.iter().for_each(|failure| call.reply.error(failure.text()));
    call.reply.close(mark, added.answered + usize::from(failure.is_some()));
    Ok(())
}

fn add_to_existing(call: &mut Call<'_>, first: usize) -> Result<Option<Added>, Failure> {
    let (key, items, limits) = (call.key(1), call.request.iter_from(first), Limits::of(call));
    let edited = call.edit(&key, |filter, around| add_each(filter, items, limits, around.reply))?;
    let Some(added) = edited.map(|edited| edited.result).transpose()? else { return Ok(None) };
    if added.is_changed {
        call.changed_quietly(&key);
        if added.refusal.is_some() {
            propagate_until(call, first + added.answered);
        }
    }
    Ok(Some(added))
}

fn add_to_new(call: &mut Call<'_>, options: &Options, first: usize) -> Result<Added, Failure> {
    if options.must_exist {
        return Err(NOT_FOUND);
    }
    let (key, plan, mut limits) = (call.key(1), options.plan(call), Limits::of(call));
    options.scale_to.map_or(Ok(()), |capacity| check_growth(&plan, capacity, limits.room))?;
    let mut filter = BloomFilter::new(&plan, &mut limits.room).map_err(refused)?;
    let added = add_each(&mut filter, call.request.iter_from(first), limits, &mut call.reply)?;
    call.create(&key, filter);
    call.changed_quietly(&key);
    if call.has_followers() {
        let items: Vec<&[u8]> = call.request.iter_from(first).take(added.answered).collect();
        propagate_creation(call, &plan, &items);
    }
    Ok(added)
}

fn check_growth(plan: &Plan, capacity: u64, room: Room) -> Result<(), Failure> {
    plan.check_growth_to(capacity, room).map_err(|refusal| match refusal {
        Refusal::Full | Refusal::TooManyLayers => refused(refusal),
        Refusal::TooPrecise => {
            Failure::fixed("ERR provided VALIDATESCALETO causes false positive to degrade to 0")
        }
        Refusal::NoRoom(_) => {
            Failure::fixed("ERR provided VALIDATESCALETO causes bloom object to exceed memory limit")
        }
    })
}

/// Names all options, since a replica may have other parameters.
fn propagate_creation(call: &mut Call<'_>, plan: &Plan, items: &[&[u8]]) {
    let (name, options) = creating_words(plan, !items.is_empty());
    let mut words = vec![name.as_bytes(), call.arg(1)];
    words.extend(options.iter().map(Vec::as_slice).chain(items.iter().copied()));
    call.propagate(&words);
}

fn load_chunk(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, chunk) = (call.key(1), call.arg(3));
    let cursor = integer(call.arg(2), "ERR Second argument must be numeric")?;
    match call.edit(&key, |filter, _| write_chunk(filter, cursor, chunk))? {
        Some(edited) => edited.result?,
        None if cursor == HEADER_CURSOR => return load_header(call, chunk),
        None => return Err(NOT_FOUND),
    }
    call.changed_quietly(&key);
    call.reply.ok();
    Ok(())
}

fn load_header(call: &mut Call<'_>, header: &[u8]) -> Result<(), Failure> {
    match BloomFilter::of_header(header, &mut room(call)) {
        Ok(filter) => create_loaded(call, filter),
        Err(BadHeader::Malformed) => Err(BAD_DATA),
        Err(BadHeader::NoRoom(reason)) => Err(no_room(reason)),
    }
}

fn create_loaded(call: &mut Call<'_>, filter: BloomFilter) -> Result<(), Failure> {
    check_limit(call, LAYERS, filter.layers.len() as u64, LAYERS_MAX as u64)?;
    create(call, filter);
    Ok(())
}

fn write_chunk(filter: &mut BloomFilter, cursor: i64, chunk: &[u8]) -> Result<(), Failure> {
    if filter.is_valkeys() {
        return Err(NO_CHUNKS);
    }
    filter.load_chunk(cursor, chunk).map_err(|misfit| match misfit {
        Misfit::Cursor => BAD_DATA,
        Misfit::Outside => Failure::fixed("ERR invalid offset - no link found"),
        Misfit::TooLong => Failure::fixed("ERR invalid chunk - Too big for current filter"),
    })
}

fn load(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.peek_as::<BloomFilter>(&call.key(1))?.is_some() {
        return Err(Failure::fixed("BUSYKEY Target key name already exists."));
    }
    let filter =
        BloomFilter::of_valkey_dump(call.arg(2)).ok_or(Failure::fixed("ERR bloom object decoding failed"))?;
    room(call).reserve(filter.memory_bytes() as u64).map_err(no_room)?;
    create_loaded(call, filter)
}
