//! The commands that make and change cuckoo filters.

use std::ops::RangeInclusive;

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::protocol::request::Arguments;
use seawall_base::text::parse_i64;
use seawall_base::work::Work;
use seawall_engine::command::{Category, Command, Flag};
use seawall_engine::{Call, Failure};

use super::budget::{change_in_time, work};
use super::common::{
    EXISTS, NOT_FOUND, WRITES, check_arity, create, find_word, integer, no_room, propagate_until, room,
    within, wrong_arity,
};
use crate::chunks::HEADER_CURSOR;
use crate::cuckoo::{Addition, CuckooFilter, GrowthLimits, Refusal, Settings};
use crate::fields::BadHeader;

pub const CUCKOO: Category = Category::Named("cuckoo");
const CAPACITY_MAX: u64 = 1 << 30;
/// Redis looks at `cf-max-expansions` only before a command. Within one we stop here, or at the parameter if it is higher.
const LAYERS_WITHIN_COMMAND_MAX: usize = 1024;

const BASE: Command = Command { categories: &[CUCKOO], ..WRITES };

pub const RESERVE: Command = Command {
    name: "cf.reserve",
    arity: -3,
    categories: &[CUCKOO, Category::Fast],
    summary: "Creates an empty cuckoo filter for a number of items.",
    syntax: "key capacity [BUCKETSIZE bucketsize] [MAXITERATIONS maxiterations] [EXPANSION expansion]",
    handler: reserve,
    ..BASE
};

pub const ADD: Command = Command {
    name: "cf.add",
    arity: 3,
    flags: &[Flag::Write, Flag::DenyOom, Flag::FailsInStream],
    summary: "Adds an item to a cuckoo filter, which is created if it is missing.",
    complexity: "O(L+I) for L layers and at most I iterations",
    syntax: "key item",
    handler: |call| add(call, Adding::ONE),
    ..BASE
};

pub const ADDNX: Command = Command {
    name: "cf.addnx",
    summary: "Adds an item to a cuckoo filter unless that seems to have it.",
    handler: |call| add(call, Adding { is_only_new: true, ..Adding::ONE }),
    ..ADD
};

pub const INSERT: Command = Command {
    name: "cf.insert",
    arity: -4,
    summary: "Adds items to a cuckoo filter, which is created if it is missing.",
    complexity: "O(N*(L+I)) for N items, L layers and at most I iterations",
    syntax: "key [CAPACITY capacity] [NOCREATE] ITEMS item [item ...]",
    handler: |call| Adding::parse(call, false).and_then(|adding| add(call, adding)),
    ..BASE
};

pub const INSERTNX: Command = Command {
    name: "cf.insertnx",
    summary: "Adds those items to a cuckoo filter that it does not seem to have.",
    handler: |call| Adding::parse(call, true).and_then(|adding| add(call, adding)),
    ..INSERT
};

pub const DEL: Command = Command {
    name: "cf.del",
    arity: 3,
    flags: &[Flag::Write, Flag::Fast],
    summary: "Deletes an item from a cuckoo filter once.",
    complexity: "O(L) for L layers. If there are several, it compacts the filter now and then",
    syntax: "key item",
    handler: delete,
    ..BASE
};

pub const COMPACT: Command = Command {
    name: "cf.compact",
    arity: 2,
    flags: &[Flag::Write],
    summary: "Moves the items of a cuckoo filter to older layers, and frees the newest if they become empty.",
    complexity: "O(N*L) for N places in L layers",
    syntax: "key",
    handler: compact,
    ..BASE
};

pub const LOADCHUNK: Command = Command {
    name: "cf.loadchunk",
    arity: 4,
    summary: "Restores a part of a cuckoo filter that CF.SCANDUMP has returned.",
    complexity: "O(N) for N bytes",
    syntax: "key iterator data",
    handler: load_chunk,
    ..BASE
};

fn refused(refusal: Refusal) -> Failure {
    match refusal {
        Refusal::TooManyLayers => Failure::fixed("Maximum expansions reached"),
        Refusal::Repeated => Failure::fixed(
            "ERR an item was added so often that the almost empty filter would grow beyond 'request-max-memory'; use CF.ADDNX",
        ),
        Refusal::NoRoom(reason) => no_room(reason),
    }
}

fn reserve(call: &mut Call<'_>) -> Result<(), Failure> {
    let settings = reserved_settings(call)?;
    if call.peek_as::<CuckooFilter>(&call.key(1))?.is_some() {
        return Err(EXISTS);
    }
    create(call, CuckooFilter::new(settings, &mut room(call)).map_err(no_room)?);
    propagate_creation(call, &settings);
    Ok(())
}

fn reserved_settings(call: &Call<'_>) -> Result<Settings, Failure> {
    check_arity(call, call.len() % 2 == 1)?;
    let (usual, capacity) = (&call.config().modules, integer(call.arg(2), "Bad capacity")?);
    let iterations = option(call, "MAXITERATIONS", 1..=65_535)?.unwrap_or(usual.cf_max_iterations);
    let bucket_size = option(call, "BUCKETSIZE", 1..=255)?.unwrap_or(usual.cf_bucket_size);
    let expansion = option(call, "EXPANSION", 0..=32_768)?.unwrap_or(usual.cf_expansion_factor);
    let range = 2 * u64::from(bucket_size)..=CAPACITY_MAX;
    let capacity = within(capacity, range, "Capacity must be in the range [2 * BUCKETSIZE, 1073741824]")?;
    Ok(Settings::new(capacity, bucket_size as u8, iterations as u16, expansion as u16))
}

fn option(call: &Call<'_>, name: &str, range: RangeInclusive<u32>) -> Result<Option<u32>, Failure> {
    let Some(at) = find_word(call, 3, name) else { return Ok(None) };
    let number = call.request.get(at + 1).and_then(parse_i64);
    let number = number.ok_or_else(|| Failure::new(format!("Couldn't parse {name}")))?;
    let (min, max) = (range.start(), range.end());
    let number = u32::try_from(number).ok().filter(|number| range.contains(number));
    number.map(Some).ok_or_else(|| Failure::new(format!("{name}: value must be in the range [{min}, {max}]")))
}

/// Names all options, since a replica may have other parameters.
fn propagate_creation(call: &mut Call<'_>, settings: &Settings) {
    // Rounding may have raised the capacity beyond what can be asked for. The limit is rounded to the same buckets.
    let capacity = settings.bytes_of(0).min(CAPACITY_MAX).to_string();
    let numbers =
        [settings.bucket_size.into(), settings.iterations, settings.expansion].map(|it| it.to_string());
    let mut words = vec![b"CF.RESERVE", call.arg(1), capacity.as_bytes()];
    for (name, number) in ["BUCKETSIZE", "MAXITERATIONS", "EXPANSION"].into_iter().zip(&numbers) {
        words.extend([name.as_bytes(), number.as_bytes()]);
    }
    call.propagate(&words);
}

/// What CF.ADD, CF.ADDNX, CF.INSERT and CF.INSERTNX differ in.
#[derive(Clone, Copy)]
struct Adding {
    /// The position of the first item.
    first: usize,
    capacity: Option<u64>,
    must_exist: bool,
    is_only_new: bool,
    is_array: bool,
}

impl Adding {
    const ONE: Adding =
        Adding { first: 2, capacity: None, must_exist: false, is_only_new: false, is_array: false };

    /// Redis knows the options by their first letters.
    fn parse(call: &Call<'_>, is_only_new: bool) -> Result<Adding, Failure> {
        let mut adding = Adding { is_only_new, is_array: true, ..Adding::ONE };
        let mut words = call.request.iter().enumerate().skip(2);
        let mut next = || words.next().ok_or_else(|| wrong_arity(call));
        loop {
            match next()?.1.first().map(u8::to_ascii_lowercase) {
                Some(b'i') => return Ok(Adding { first: next()?.0, ..adding }),
                Some(b'n') => adding.must_exist = true,
                Some(b'c') => adding.capacity = Some(capacity(call, next()?.1)?),
                _ => return Err(Failure::fixed("Unknown argument received")),
            }
        }
    }

    fn settings(&self, call: &Call<'_>) -> Settings {
        let usual = &call.config().modules;
        let capacity =
            self.capacity.unwrap_or(usual.cf_initial_size).max(2 * u64::from(usual.cf_bucket_size));
        let (iterations, expansion) = (usual.cf_max_iterations as u16, usual.cf_expansion_factor as u16);
        Settings::new(capacity, usual.cf_bucket_size as u8, iterations, expansion)
    }

    fn answer(&self, addition: Addition, reply: &mut Reply<'_>) {
        let has_integers = self.is_array && (self.is_only_new || reply.version() == Version::Resp2);
        match addition {
            Addition::Full if has_integers => reply.integer(-1),
            _ if has_integers => reply.integer((addition == Addition::Added).into()),
            _ => reply.boolean(addition == Addition::Added),
        }
    }
}

fn capacity(call: &Call<'_>, text: &[u8]) -> Result<u64, Failure> {
    let least = if call.is_applying() { 1 } else { 2 * u64::from(call.config().modules.cf_bucket_size) };
    let error = "Capacity must be in the range [cf-bucket-size * 2, 1073741824]";
    within(integer(text, "Bad capacity")?, least..=CAPACITY_MAX, error)
}

/// What limits one command.
#[derive(Clone, Copy)]
struct Limits {
    /// A filter with this many layers takes no further command.
    layers: usize,
    growth: GrowthLimits,
    slices: u64,
}

impl Limits {
    fn of(call: &Call<'_>) -> Limits {
        let layers =
            if call.is_applying() { usize::MAX } else { call.config().modules.cf_max_expansions as usize };
        let growth = GrowthLimits {
            layers: layers.max(LAYERS_WITHIN_COMMAND_MAX),
            room: room(call),
            sparse_bytes: call.budget_bytes() as u64,
        };
        Limits { layers, growth, slices: call.budget_slices() }
    }
}

/// What has become of the items of a command. It ends at the first item for which a limit refuses a layer.
#[derive(Default)]
struct Added {
    /// The items before the one that was refused.
    answered: usize,
    is_changed: bool,
    refusal: Option<Refusal>,
}

fn add_each(
    filter: &mut CuckooFilter,
    items: Arguments<'_>,
    (adding, limits): (Adding, Limits),
    reply: &mut Reply<'_>,
) -> Result<Added, Failure> {
    if filter.pages().len() >= limits.layers {
        return Err(refused(Refusal::TooManyLayers));
    }
    let worst_units = filter.adding_units_max(items.len(), limits.growth.layers);
    let added = change_in_time(filter, Work::of_slices(limits.slices), worst_units, |filter, work| {
        add_until_refused(filter, items, (adding, limits.growth), work, reply)
    })?;
    if filter.pages().len() >= limits.layers {
        tracing::warn!(
            "A cuckoo filter has reached cf-max-expansions ({} layers), and takes no more items. Make such filters with \
             CF.RESERVE and a greater capacity, or with EXPANSION 2 if items are not repeated: each layer holds an item \
             only twice its bucket size times. CF.ADDNX adds an item once.",
            limits.layers
        );
    }
    added
}

fn add_until_refused(
    filter: &mut CuckooFilter,
    items: Arguments<'_>,
    (adding, mut limits): (Adding, GrowthLimits),
    work: &mut Work,
    reply: &mut Reply<'_>,
) -> Result<Added, Failure> {
    let mut added = Added::default();
    for item in items {
        let addition = filter.add_counted(item, adding.is_only_new, &mut limits, work);
        match addition {
            _ if work.is_spent() => break,
            Ok(Addition::Full) if !adding.is_array => return Err(Failure::fixed("Filter is full")),
            Ok(addition) => adding.answer(addition, reply),
            Err(refusal) => return Ok(Added { refusal: Some(refusal), ..added }),
        }
        (added.answered, added.is_changed) =
            (added.answered + 1, added.is_changed || addition == Ok(Addition::Added));
    }
    Ok(added)
}

fn add(call: &mut Call<'_>, adding: Adding) -> Result<(), Failure> {
    let count = call.len() - adding.first;
    if adding.is_array {
        call.reply.array(count);
    }
    let added = match add_to_existing(call, adding)? {
        Some(added) => added,
        None => add_to_new(call, adding)?,
    };
    match added.refusal.map(refused) {
        Some(failure) if !adding.is_array => return Err(failure),
        Some(failure) => (added.answered..count).for_each(|_| call.reply.error(failure.text())),
        None => {}
    }
    Ok(())
}

fn add_to_existing(call: &mut Call<'_>, adding: Adding) -> Result<Option<Added>, Failure> {
    let (key, items, limits) = (call.key(1), call.request.iter_from(adding.first), Limits::of(call));
    let edited = call.edit(&key, |filter, around| add_each(filter, items, (adding, limits), around.reply))?;
    let Some(added) = edited.map(|edited| edited.result).transpose()? else { return Ok(None) };
    if added.is_changed {
        call.changed_quietly(&key);
        if added.refusal.is_some() {
            propagate_until(call, adding.first + added.answered);
        }
    }
    Ok(Some(added))
}

fn add_to_new(call: &mut Call<'_>, adding: Adding) -> Result<Added, Failure> {
    if adding.must_exist {
        return Err(NOT_FOUND);
    }
    let (key, settings, mut limits) = (call.key(1), adding.settings(call), Limits::of(call));
    let mut filter = CuckooFilter::new(settings, &mut limits.growth.room).map_err(no_room)?;
    let added =
        add_each(&mut filter, call.request.iter_from(adding.first), (adding, limits), &mut call.reply)?;
    call.create(&key, filter);
    call.changed_quietly(&key);
    propagate_creation(call, &settings);
    // An empty filter always has a place for the first item.
    propagate_until(call, adding.first + added.answered);
    Ok(added)
}

/// Changes a filter with `change`, which says whether it has. A key of another type counts as missing.
fn edit(
    call: &mut Call<'_>,
    missing: &'static str,
    worst_units: fn(&CuckooFilter) -> usize,
    change: impl FnOnce(&mut CuckooFilter, &mut Work) -> bool,
) -> Result<bool, Failure> {
    let (key, work) = (call.key(1), work(call));
    let edited = call
        .edit(&key, |filter: &mut CuckooFilter, _| change_in_time(filter, work, worst_units(filter), change));
    let is_changed = edited.ok().flatten().ok_or(Failure::fixed(missing))?.result?;
    if is_changed {
        call.changed_quietly(&key);
    }
    Ok(is_changed)
}

fn delete(call: &mut Call<'_>) -> Result<(), Failure> {
    let item = call.arg(2);
    let is_deleted = edit(call, "Not found", CuckooFilter::deleting_units_max, |filter, work| {
        filter.delete_counted(item, work)
    })?;
    call.reply.boolean(is_deleted);
    Ok(())
}

fn compact(call: &mut Call<'_>) -> Result<(), Failure> {
    edit(call, "Cuckoo filter was not found", CuckooFilter::compacting_units_max, |filter, work| {
        filter.compact_within(true, work)
    })?;
    call.reply.ok();
    Ok(())
}

fn load_chunk(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, chunk) = (call.key(1), call.arg(3));
    let cursor = parse_i64(call.arg(2)).filter(|it| *it != 0).ok_or(Failure::fixed("Invalid position"))?;
    if cursor == HEADER_CURSOR {
        return load_header(call, chunk);
    }
    let edited =
        call.edit(&key, |filter: &mut CuckooFilter, _| filter.load_chunk(cursor, chunk))?.ok_or(NOT_FOUND)?;
    edited.result.map_err(|_| Failure::fixed("Couldn't load chunk!"))?;
    call.changed_quietly(&key);
    call.reply.ok();
    Ok(())
}

fn load_header(call: &mut Call<'_>, header: &[u8]) -> Result<(), Failure> {
    if call.peek_as::<CuckooFilter>(&call.key(1))?.is_some() {
        return Err(EXISTS);
    }
    let filter = CuckooFilter::of_header(header, &mut room(call)).map_err(|reason| match reason {
        BadHeader::Malformed if header.len() != CuckooFilter::HEADER_BYTES => {
            Failure::fixed("Invalid header")
        }
        BadHeader::Malformed => Failure::fixed("Couldn't create filter!"),
        BadHeader::NoRoom(reason) => no_room(reason),
    })?;
    create(call, filter);
    Ok(())
}
