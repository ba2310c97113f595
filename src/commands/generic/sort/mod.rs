//! SORT: returns the elements of a list, set or sorted set in order. The order can come from the elements or
//! from the values of other keys, and GET returns values of other keys in place of the elements.
//!
//! [`options`] parses the request, [`load`] reads the elements, [`order`] sorts them, and [`lookup`] reads
//! other keys. Source: <https://redis.io/docs/latest/commands/sort/>, and the answers of real servers.

mod load;
mod lookup;
mod options;
mod order;

use options::Options;
use seawall_data::keyspace::List;
use seawall_data::types::list::{End, Limits};
use seawall_engine::command::{Begin, Category, Command, Find, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, KeyFlags, OW, RO, UPDATE};
use seawall_engine::{Call, Class, Failure};

use crate::newer::propagate_blessing;

/// The keys that BY, GET and STORE refer to. Their names are known only when the command runs.
const HIDDEN: KeySpec =
    KeySpec { flags: KeyFlags::of(&[RO, ACCESS]), begin: Begin::Unknown, find: Find::Unknown, notes: "" };

/// The maximum number of elements in one propagated RPUSH.
const PUSHED_MAX: usize = 1000;

const BASE: Command = Command {
    arity: -2,
    group: Group::Generic,
    categories: &[Category::Set, Category::SortedSet, Category::List, Category::Dangerous],
    complexity: "O(N+M*log(M)) with N elements of which M are returned; O(N) if they are not sorted",
    ..Command::DEFAULT
};

pub(super) const SORT: Command = Command {
    name: "sort",
    flags: &[Flag::Write, Flag::DenyOom, Flag::MovableKeys],
    keys: &[
        KeySpec::one(1, &[RO, ACCESS]),
        HIDDEN.noted("the keys for BY and GET, whose names depend on the elements"),
        KeySpec { flags: KeyFlags::of(&[OW, UPDATE]), ..HIDDEN }
            .noted("the key after STORE, which can be at any position"),
    ],
    summary: "Sorts the elements of a list, set or sorted set, and returns or stores them.",
    syntax: "key [BY by-pattern:pattern] [LIMIT offset count] [GET get-pattern:pattern [GET get-pattern:pattern ...]] [ASC | DESC] [ALPHA] \
             [STORE destination]",
    handler: |call| sort(call, true),
    ..BASE
};

pub(super) const SORT_RO: Command = Command {
    name: "sort_ro",
    flags: &[Flag::ReadOnly, Flag::MovableKeys],
    keys: &[
        KeySpec::one(1, &[RO, ACCESS]),
        HIDDEN.noted("the keys for BY and GET, whose names depend on the elements"),
    ],
    since: "7.0.0",
    summary: "Sorts the elements of a list, set or sorted set, and returns them.",
    syntax: "key [BY by-pattern:pattern] [LIMIT offset count] [GET get-pattern:pattern [GET get-pattern:pattern ...]] [ASC | DESC] [ALPHA]",
    handler: |call| sort(call, false),
    ..BASE
};

fn sort(call: &mut Call<'_>, may_store: bool) -> Result<(), Failure> {
    let mut options = Options::parse(call, may_store)?;
    let loaded = load::load(call, &mut options)?;
    // Elements whose texts are equal keep the order in which they were read.
    let is_repeatable =
        !(loaded.has_expiries || loaded.is_unordered && options.alpha && options.by.is_some());
    let sorted = order::sorted(call, loaded, &options)?;
    if options.store.is_some() {
        store(call, &sorted, &options, is_repeatable)
    } else {
        answer(call, &sorted, &options)
    }
}

fn answer(call: &mut Call<'_>, sorted: &[Vec<u8>], options: &Options<'_>) -> Result<(), Failure> {
    let each = options.get.len().max(1);
    call.check_budget(sorted.len() * each * b"_\r\n".len())?;
    let end = call.reply.position().saturating_add(call.budget_bytes());
    call.reply.array(sorted.len() * each);
    for element in sorted {
        if options.get.is_empty() {
            call.reply.bulk(element);
        }
        for pattern in &options.get {
            match lookup::by_pattern(call, pattern, element, options) {
                Some(text) => call.reply.bulk(&text),
                None => call.reply.null(),
            }
            if call.reply.missing_bytes() > 0 || call.reply.position() > end {
                return Err(Failure::OVER_BUDGET);
            }
        }
    }
    Ok(())
}

fn store(
    call: &mut Call<'_>,
    sorted: &[Vec<u8>],
    options: &Options<'_>,
    is_repeatable: bool,
) -> Result<(), Failure> {
    let Some(at) = options.store else { return Ok(()) };
    let mut bytes = sorted.len() * options.get.len() * size_of::<Vec<u8>>();
    call.check_budget(bytes)?;
    let mut texts: Vec<Vec<u8>> = Vec::with_capacity(sorted.len() * options.get.len().max(1));
    for element in sorted {
        if options.get.is_empty() {
            texts.push(element.clone());
        }
        for pattern in &options.get {
            // A missing value is stored as an empty string, because a list cannot hold a null.
            let text = lookup::by_pattern(call, pattern, element, options).unwrap_or_default();
            // The list is a second copy.
            bytes += 2 * text.len();
            call.check_budget(bytes)?;
            texts.push(text);
        }
    }
    let config = &call.engine.config;
    let limits = Limits::new(config.list_max_listpack_size, config.list_compress_depth);
    let mut list = List::default();
    list.push(End::Back, texts.iter().map(Vec::as_slice), limits);
    let key = call.key(at);
    let existed = call.put(&key, list);
    if !texts.is_empty() {
        call.changed(Class::List, "sortstore", &key);
        call.count_elements(texts.len());
    } else if existed {
        call.changed(Class::Generic, "del", &key);
    }
    if !is_repeatable && (existed || !texts.is_empty()) {
        propagate_list(call, key.bytes, &texts);
    }
    call.reply.integer(texts.len() as i64);
    Ok(())
}

/// Propagates the stored list instead of the request.
fn propagate_list(call: &mut Call<'_>, key: &[u8], texts: &[Vec<u8>]) {
    if !call.has_followers() {
        return;
    }
    call.propagate(&[b"DEL", key]);
    for texts in texts.chunks(PUSHED_MAX) {
        let words: Vec<&[u8]> = [b"RPUSH", key].into_iter().chain(texts.iter().map(Vec::as_slice)).collect();
        call.propagate(&words);
    }
    propagate_blessing(call, &call.key_named(key));
}
