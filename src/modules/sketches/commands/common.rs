//! What the commands of all sketches share: descriptions, arguments, errors and propagation.

use std::ops::RangeInclusive;

use seawall_base::protocol::reply::Reply;
use seawall_base::text::{parse_f64, parse_i64};
use seawall_data::types::module::ModuleValue;
use seawall_engine::command::{Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO, RW, UPDATE};
use seawall_engine::module::Module;
use seawall_engine::{Call, Failure};

use crate::room::{NoRoom, Room};
use crate::{bloom, count_min, cuckoo, t_digest, top_k};

/// The module `bf`, which has all five sketches.
pub static MODULE: Module = Module {
    name: Some("bf"),
    version: 81000,
    loaders: &[
        bloom::REDIS_LOADER,
        bloom::VALKEY_LOADER,
        cuckoo::LOADER,
        count_min::LOADER,
        top_k::LOADER,
        t_digest::LOADER,
    ],
    ..Module::DEFAULT
};

// Redis leaves out `access` and `update`, so that its ACL lets a user with `%R~*` write.
pub const WRITTEN_KEY: KeySpec = KeySpec::one(1, &[RW, UPDATE]);
pub const SOURCE_KEYS: KeySpec = KeySpec::counted(2, 1, &[RO, ACCESS]);

pub const READS: Command = Command {
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    group: Group::Module,
    module: Some(&MODULE),
    ..Command::DEFAULT
};

pub const WRITES: Command = Command { flags: &[Flag::Write, Flag::DenyOom], keys: &[WRITTEN_KEY], ..READS };

pub const NOT_FOUND: Failure = Failure::fixed("ERR not found");
pub const EXISTS: Failure = Failure::fixed("ERR item exists");

/// Each change of a count-min sketch or a top-k visits all its rows.
const DEPTH_MAX: u64 = 65_535;

pub fn no_room(reason: NoRoom) -> Failure {
    Failure::fixed(match reason {
        NoRoom::TooLarge => "ERR a sketch, or a layer of a filter, cannot be larger than 16 GB",
        NoRoom::OutOfMemory => "OOM the sketch, or its next layer, does not fit below 'maxmemory'",
    })
}

pub fn room(call: &Call<'_>) -> Room {
    Room(call.room_bytes())
}

/// Fails if a number is above one of our limits. These do not apply to the AOF and the primary.
pub fn check_limit(call: &Call<'_>, name: &str, number: u64, most: u64) -> Result<(), Failure> {
    if number > most && !call.is_applying() {
        return Err(Failure::new(format!("ERR {name} cannot be greater than {most}")));
    }
    Ok(())
}

pub fn check_depth(call: &Call<'_>, depth: u64) -> Result<(), Failure> {
    check_limit(call, "the depth of a sketch", depth, DEPTH_MAX)
}

/// The error for a number of arguments that the arity of the command cannot rule out.
pub fn wrong_arity(call: &Call<'_>) -> Failure {
    Failure::arity(&String::from_utf8_lossy(call.original_name()).to_ascii_lowercase())
}

pub fn check_arity(call: &Call<'_>, fits: bool) -> Result<(), Failure> {
    if fits { Ok(()) } else { Err(wrong_arity(call)) }
}

pub fn integer(text: &[u8], error: &'static str) -> Result<i64, Failure> {
    parse_i64(text).ok_or(Failure::fixed(error))
}

pub fn within(number: i64, range: RangeInclusive<u64>, error: &'static str) -> Result<u64, Failure> {
    u64::try_from(number).ok().filter(|number| range.contains(number)).ok_or(Failure::fixed(error))
}

pub fn integer_in(text: &[u8], range: RangeInclusive<u64>, error: &'static str) -> Result<u64, Failure> {
    within(integer(text, error)?, range, error)
}

/// A number that may be infinite, but not NaN.
pub fn double(text: &[u8], error: &'static str) -> Result<f64, Failure> {
    parse_f64(text).ok_or(Failure::fixed(error))
}

/// A number above 0 and below 1.
pub fn fraction(text: &[u8], error: &'static str) -> Result<f64, Failure> {
    parse_f64(text).filter(|it| 0.0 < *it && *it < 1.0).ok_or(Failure::fixed(error))
}

/// The position of a word among the arguments from `first` on. Redis finds many options so, and ignores other words.
pub fn find_word(call: &Call<'_>, first: usize, word: &str) -> Option<usize> {
    (first..call.len()).find(|at| call.arg_is(*at, word))
}

/// The value of the command's key for a read, and the reply.
pub fn read<'c, 'a, T: ModuleValue>(
    call: &'c mut Call<'a>,
    missing: Failure,
) -> Result<(&'c T, &'c mut Reply<'a>), Failure> {
    let (value, reply) = call.read_as::<T>(&call.key(1))?;
    Ok((value.ok_or(missing)?, reply))
}

/// The pages that a long read frees in one step.
pub const FREED_PAGES: usize = 1024;

/// Frees a slice of a long read's clone. True if the rest can be dropped at once.
pub fn free_step(sketch: &mut impl ModuleValue) -> bool {
    // A call frees one layer at most.
    const LAYERS: usize = 16;
    (0..LAYERS).any(|_| sketch.dismantle(FREED_PAGES / LAYERS))
}

/// Stores a new value under the command's key, and answers OK.
pub fn create(call: &mut Call<'_>, value: impl ModuleValue) {
    let key = call.key(1);
    call.create(&key, value);
    call.changed_quietly(&key);
    call.reply.ok();
}

/// Whether the command's key has a value of any type.
pub fn is_key_taken(call: &mut Call<'_>) -> bool {
    !matches!(call.peek_module(&call.key(1)), Ok(None))
}

/// Propagates only the arguments before `end`. A replica has no limits, and would add the items that were refused.
pub fn propagate_until(call: &mut Call<'_>, end: usize) {
    let mut words: Vec<&[u8]> = call.request.iter().take(end).collect();
    words[0] = call.original_name();
    call.propagate(&words);
}

/// Answers with a map whose names are simple strings.
pub fn reply_counts(reply: &mut Reply<'_>, fields: &[(&str, u64)]) {
    reply.map(fields.len());
    for (name, count) in fields {
        reply.simple(name);
        reply.integer(*count as i64);
    }
}
