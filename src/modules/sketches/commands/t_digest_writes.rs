//! The commands that make and change t-digests.

use seawall_base::work::Work;
use seawall_engine::command::{Category, Command, Flag};
use seawall_engine::{Call, Failure};

use super::budget::{check_bytes, check_time, work};
use super::common::{
    SOURCE_KEYS, WRITES, WRITTEN_KEY, check_arity, check_limit, create, double, find_word, integer, within,
    wrong_arity,
};
use crate::t_digest::{Overflow, TDigest};

pub const TDIGEST: Category = Category::Named("tdigest");
pub const MISSING: Failure = Failure::fixed("ERR T-Digest: key does not exist");
const WRONG_KEYWORD: Failure = Failure::fixed("ERR T-Digest: wrong keyword");
const COMPRESSION: u64 = 100;
/// Six times as many points are sorted at once.
const COMPRESSION_MAX: u64 = 1_000_000;

const BASE: Command = Command { categories: &[TDIGEST], since: "2.4.0", ..WRITES };

pub const CREATE: Command = Command {
    name: "tdigest.create",
    arity: -2,
    categories: &[TDIGEST, Category::Fast],
    summary: "Creates an empty t-digest.",
    syntax: "key [COMPRESSION compression]",
    handler: create_digest,
    ..BASE
};

pub const RESET: Command = Command {
    name: "tdigest.reset",
    arity: 2,
    summary: "Empties a t-digest.",
    syntax: "key",
    handler: reset,
    ..CREATE
};

pub const ADD: Command = Command {
    name: "tdigest.add",
    arity: -3,
    summary: "Adds numbers to a t-digest.",
    complexity: "O(N*log(C)) amortized for N numbers and the compression C",
    syntax: "key value [value ...]",
    handler: add,
    ..BASE
};

pub const MERGE: Command = Command {
    name: "tdigest.merge",
    arity: -4,
    flags: &[Flag::Write, Flag::DenyOom, Flag::MovableKeys],
    keys: &[WRITTEN_KEY, SOURCE_KEYS],
    summary: "Adds t-digests to another, which is created if it is missing.",
    complexity: "O(N*C*log(C)) for N digests with the compression C",
    syntax: "destination numkeys source [source ...] [COMPRESSION compression] [OVERRIDE]",
    handler: merge,
    ..BASE
};

fn overflow(_: Overflow) -> Failure {
    Failure::fixed("ERR T-Digest: overflow detected")
}

fn compression(call: &Call<'_>, at: usize) -> Result<u64, Failure> {
    let text = call.request.get(at).ok_or_else(|| wrong_arity(call))?;
    let number = integer(text, "ERR T-Digest: error parsing compression parameter")?;
    let number =
        within(number, 1..=u64::MAX, "ERR T-Digest: compression parameter needs to be a positive integer")?;
    check_limit(call, "the compression of a t-digest", number, COMPRESSION_MAX)?;
    Ok(number)
}

fn create_digest(call: &mut Call<'_>) -> Result<(), Failure> {
    check_arity(call, matches!(call.len(), 2 | 4))?;
    if call.peek_as::<TDigest>(&call.key(1))?.is_some() {
        return Err(Failure::fixed("ERR T-Digest: key already exists"));
    }
    let compression = match call.len() {
        2 => COMPRESSION,
        _ => find_word(call, 2, "compression").ok_or(WRONG_KEYWORD).and_then(|_| compression(call, 3))?,
    };
    create(call, TDigest::new(compression));
    Ok(())
}

/// Changes a digest with `change`, which says whether it has, and answers OK.
fn edit(
    call: &mut Call<'_>,
    change: impl FnOnce(&mut TDigest) -> Result<bool, Failure>,
) -> Result<(), Failure> {
    let key = call.key(1);
    if call.edit(&key, |digest, _| change(digest))?.ok_or(MISSING)?.result? {
        call.changed_quietly(&key);
    }
    call.reply.ok();
    Ok(())
}

fn reset(call: &mut Call<'_>) -> Result<(), Failure> {
    edit(call, |digest| {
        let is_changed = digest.observations() > 0;
        if is_changed {
            *digest = TDigest::new(digest.compression);
        }
        Ok(is_changed)
    })
}

fn add(call: &mut Call<'_>) -> Result<(), Failure> {
    let values: Result<Vec<f64>, Failure> = call.request.iter_from(2).map(value).collect();
    let work = work(call);
    edit(call, |digest| {
        let values = values?;
        check_time(&work, digest.adding_units(values.len()))?;
        digest.add(&values).map(|()| true).map_err(overflow)
    })
}

fn value(text: &[u8]) -> Result<f64, Failure> {
    let value = Some(double(text, "ERR T-Digest: error parsing val parameter")?).filter(|it| it.is_finite());
    value.ok_or(Failure::fixed("ERR T-Digest: val parameter needs to be a finite number"))
}

/// The arguments of TDIGEST.MERGE.
struct Merging {
    sources: usize,
    compression: Option<u64>,
    is_override: bool,
}

impl Merging {
    fn parse(call: &Call<'_>) -> Result<Merging, Failure> {
        let count = integer(call.arg(2), "ERR T-Digest: error parsing numkeys")?;
        let count = within(count, 1..=u64::MAX, "ERR T-Digest: numkeys needs to be a positive integer")?;
        check_arity(call, count <= call.len() as u64 - 3)?;
        let (sources, first) = (count as usize, 3 + count as usize);
        let compression =
            find_word(call, first, "compression").map(|at| compression(call, at + 1)).transpose()?;
        let is_override = find_word(call, first, "override").is_some();
        let is_understood = first == call.len() || compression.is_some() || is_override;
        is_understood.then_some(Merging { sources, compression, is_override }).ok_or(WRONG_KEYWORD)
    }
}

fn merge(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    let old = call.peek_as::<TDigest>(&key)?.cloned();
    let merging = Merging::parse(call)?;
    let (old, sources) = (old.filter(|_| !merging.is_override), sources(call, merging.sources)?);
    let largest = sources.iter().map(|source| source.compression).fold(1, u64::max);
    let mut merged =
        TDigest::new(merging.compression.or(old.as_ref().map(|it| it.compression)).unwrap_or(largest));
    let mut work = work(call);
    old.into_iter()
        .chain(sources)
        .try_for_each(|source| add_source(call, &mut merged, &source, &mut work))?;
    // As in Redis, the destination loses its TTL.
    call.put(&key, merged);
    call.changed_quietly(&key);
    call.reply.ok();
    Ok(())
}

fn add_source(
    call: &Call<'_>,
    merged: &mut TDigest,
    source: &TDigest,
    work: &mut Work,
) -> Result<(), Failure> {
    let sorting_units = source.centroids_units();
    check_time(work, sorting_units)?;
    let (merging_units, bytes) = merged.merging_units_and_bytes(source);
    check_time(work, sorting_units + merging_units)?;
    // Sorting and growing need as much again.
    check_bytes(call, 2 * bytes)?;
    work.spend(sorting_units + merging_units);
    merged.add_digest(source).map_err(overflow)
}

fn sources(call: &mut Call<'_>, count: usize) -> Result<Vec<TDigest>, Failure> {
    (3..3 + count)
        .map(|at| call.read_as::<TDigest>(&call.key(at))?.0.map(TDigest::sharing_centroids).ok_or(MISSING))
        .collect()
}
