//! Injected bugs in the types of modules. Most are ways in which the replicas of Redis come to hold other data.

use seawall_base::protocol::request::OwnedRequest;
use seawall_data::dump::{self, footer};
use seawall_data::keyspace::{ObjectRef, Value};
use seawall_data::types::View;
use seawall_data::types::module::Piece;
use seawall_engine::command::Handler;
use seawall_engine::effects::Audience;
use seawall_engine::{Call, Failure};

use super::sound;

type Handlers = &'static [(&'static str, Handler)];

pub(super) const RANDOM_DECAY: Handlers =
    &[("topk.add", count_by_own_numbers), ("topk.incrby", count_by_own_numbers)];
pub(super) const MERGING_READ: Handlers = &[
    ("tdigest.quantile", merge_and_read),
    ("tdigest.cdf", merge_and_read),
    ("tdigest.rank", merge_and_read),
    ("tdigest.revrank", merge_and_read),
    ("tdigest.byrank", merge_and_read),
    ("tdigest.byrevrank", merge_and_read),
    ("tdigest.trimmed_mean", merge_and_read),
];
pub(super) const VERBATIM_BLOOM: Handlers =
    &[("bf.add", create_verbatim), ("bf.madd", create_verbatim), ("bf.insert", create_verbatim)];
pub(super) const VERBATIM_CUCKOO: Handlers =
    &[("cf.add", create_verbatim), ("cf.insert", create_verbatim), ("cf.insertnx", create_verbatim)];
pub(super) const VERBATIM_SERIES: Handlers = &[("ts.add", create_series_verbatim)];
pub(super) const OWN_CLOCK: Handlers = &[("ts.incrby", step_without_time), ("ts.decrby", step_without_time)];
pub(super) const TIMESTAMP_AS_LABEL: Handlers =
    &[("ts.incrby", step_and_label), ("ts.decrby", step_and_label)];
pub(super) const HEADER_ONLY: Handlers = &[("cf.loadchunk", load_and_propagate_header)];
pub(super) const HALF_JSON_WRITE: Handlers = &[("json.nummultby", multiply_until_failure)];
pub(super) const RANDOM_LEVELS: Handlers = &[("vadd", add_at_random_level)];
pub(super) const SILENT_REPLACEMENT: Handlers = &[("vadd", add_and_propagate_new)];
pub(super) const SHARD_LEFT_OUT: Handlers = &[("ts.queryindex", query_own_shard)];

/// Where the first entry of a saved top-k has the state of the sketch's random numbers.
const GENERATOR: std::ops::Range<usize> = 8..16;

/// Runs the correct handler of the request.
fn run(call: &mut Call<'_>) -> Result<(), Failure> {
    sound(&String::from_utf8_lossy(call.arg(0)).to_ascii_lowercase())(call)
}

/// [`run`] without effects for the AOF and the replicas. True if it has changed something.
fn run_unsent(call: &mut Call<'_>) -> Result<bool, Failure> {
    let before = call.engine.changes;
    call.engine.effects.set_audience(Audience::NONE);
    let result = run(call);
    call.engine.effects.set_audience(Audience::ALL);
    call.propagate_nothing();
    result.map(|()| call.engine.changes != before)
}

/// [`run_unsent`] for another request with the same key. The client does not get its reply.
fn run_hidden(call: &mut Call<'_>, words: &[&[u8]]) -> Result<Vec<u8>, Failure> {
    // The call needs a request that lives as long as it does. A run with such a bug leaks a few hundred.
    let request: &OwnedRequest = Box::leak(Box::new(words.iter().copied().collect()));
    let (own, position) = (std::mem::replace(&mut call.request, request.request()), call.reply.position());
    let result = run_unsent(call).map(|_| call.reply.out()[position..].to_vec());
    call.request = own;
    call.reply.rewind(position);
    result
}

fn words<'a>(call: &Call<'a>) -> Vec<&'a [u8]> {
    call.request.iter().collect()
}

fn position(call: &Call<'_>, word: &str) -> Option<usize> {
    (2..call.len()).find(|at| call.arg_is(*at, word))
}

/// Runs the request, and propagates it as it came.
fn run_verbatim(call: &mut Call<'_>) -> Result<(), Failure> {
    if run_unsent(call)? {
        call.propagate(&words(call));
    }
    Ok(())
}

fn is_missing(call: &mut Call<'_>) -> bool {
    let key = call.key(1);
    call.db().get(&key).is_none()
}

/// Whether the key exists, and has no TTL that a hidden request might drop.
fn is_lasting(call: &mut Call<'_>) -> bool {
    let key = call.key(1);
    call.db().get(&key).is_some_and(|entry| entry.expiry().is_none())
}

/// Replaces the last occurrence of some bytes in the saved form of the key's value, and loads the result.
fn rewrite_saved(call: &mut Call<'_>, old: &[u8], new: &[u8]) {
    let key = call.key(1);
    let mut payload = dump::payload(call.db().get(&key).expect("a value").value(), dump::VERSION_MIN, false);
    payload.truncate(payload.len() - footer::FOOTER_BYTES);
    let at = memchr::memmem::rfind(&payload, old).expect("the saved form has these bytes");
    payload.splice(at..at + old.len(), new.iter().copied());
    footer::seal(&mut payload, dump::VERSION_MIN);
    run_hidden(call, &[b"restore", key.bytes, b"0", &payload, b"REPLACE"]).expect("the payload is valid");
}

/// The first entry in the saved heap of a top-k. Each entry is one piece, after the length of them all.
fn first_entry(call: &mut Call<'_>) -> Option<Vec<u8>> {
    let (key, mut found, mut follows_length) = (call.key(1), None, false);
    let Value::Object(ObjectRef::Module(sketch)) = call.db().get(&key)?.value() else { return None };
    sketch.save(&mut |piece| {
        if let (Piece::Raw(entry), true) = (piece, follows_length) {
            found = Some(entry.to_vec());
        }
        follows_length = matches!(piece, Piece::Length(_));
    });
    // Zeros alone could be found in other places too.
    found.filter(|entry| sketch.value_type().name == "TopK-TYPE" && entry.iter().any(|byte| *byte != 0))
}

/// The sketch's own generator is put back afterwards, so only counts can differ.
fn count_by_own_numbers(call: &mut Call<'_>) -> Result<(), Failure> {
    if !is_lasting(call) {
        return run(call);
    }
    let drawn = call.random().to_le_bytes().to_vec();
    let Some(own) = swap_generator(call, drawn) else { return run(call) };
    let result = run_verbatim(call);
    swap_generator(call, own);
    result
}

fn swap_generator(call: &mut Call<'_>, state: Vec<u8>) -> Option<Vec<u8>> {
    let old = first_entry(call)?;
    rewrite_saved(call, &old, &[&old[..GENERATOR.start], &state, &old[GENERATOR.end..]].concat());
    Some(old[GENERATOR].to_vec())
}

fn merge_and_read(call: &mut Call<'_>) -> Result<(), Failure> {
    if is_lasting(call) {
        _ = run_hidden(call, &[b"tdigest.merge", call.arg(1), b"1", call.arg(1), b"OVERRIDE"]);
    }
    run(call)
}

fn create_verbatim(call: &mut Call<'_>) -> Result<(), Failure> {
    if is_missing(call) { run_verbatim(call) } else { run(call) }
}

fn create_series_verbatim(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.arg(2) == b"*" { run(call) } else { create_verbatim(call) }
}

fn step_without_time(call: &mut Call<'_>) -> Result<(), Failure> {
    if is_lasting(call) && position(call, "TIMESTAMP").is_none() { run_verbatim(call) } else { run(call) }
}

/// The replica gets the labels that it would read from the request with TIMESTAMP at its end.
fn step_and_label(call: &mut Call<'_>) -> Result<(), Failure> {
    let is_wrong = is_missing(call) && position(call, "TIMESTAMP").is_none();
    run(call)?;
    if let Some(at) = position(call, "LABELS").filter(|_| is_wrong) {
        let (words, now) = (words(call), call.stamp_ms().to_string());
        call.propagate(&[&[b"TS.ALTER", words[1]], &words[at..], &[b"TIMESTAMP", now.as_bytes()]].concat());
    }
    Ok(())
}

fn load_and_propagate_header(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.arg(2) == b"1" { run(call) } else { run_unsent(call).map(drop) }
}

/// The first match of `$..name` is `$.name`.
fn multiply_until_failure(call: &mut Call<'_>) -> Result<(), Failure> {
    let result = run(call);
    if let Some(name) = call.arg(2).strip_prefix(b"$..").filter(|_| result.is_err()) {
        _ = run_hidden(call, &[call.arg(0), call.arg(1), &[b"$.", name].concat(), call.arg(3)]);
    }
    result
}

/// A level follows from the element's name. So a new element is added under a random name, and renamed afterwards.
fn add_at_random_level(call: &mut Call<'_>) -> Result<(), Failure> {
    let Some(at) = position(call, "FP32").map(|at| at + 2).filter(|at| *at < call.len()) else {
        return run(call);
    };
    let (name, drawn) = (call.arg(at), format!("{:016x}", call.random()));
    if !is_lasting(call) || has_element(call, name) {
        return run(call);
    }
    let mut request: Vec<&[u8]> = words(call);
    request[at] = drawn.as_bytes();
    let reply = run_hidden(call, &request)?;
    let [old, new] = [drawn.as_bytes(), name].map(|name| [&[name.len() as u8], name].concat());
    rewrite_saved(call, &old, &new);
    call.propagate(&words(call));
    call.reply.raw(&reply);
    Ok(())
}

fn has_element(call: &mut Call<'_>, name: &[u8]) -> bool {
    run_hidden(call, &[b"vismember", call.arg(1), name]).is_ok_and(|reply| matches!(reply[1], b'1' | b't'))
}

fn add_and_propagate_new(call: &mut Call<'_>) -> Result<(), Failure> {
    let before = elements(call);
    if run_unsent(call)? && elements(call) != before {
        call.propagate(&words(call));
    }
    Ok(())
}

fn elements(call: &mut Call<'_>) -> Option<usize> {
    call.peek_module(&call.key(1)).ok()?.map(|set| set.len())
}

/// The node takes the request for that of another shard.
fn query_own_shard(call: &mut Call<'_>) -> Result<(), Failure> {
    call.session().commands -= 1;
    _ = call.begin_shard_query();
    call.session().commands += 1;
    run(call)
}
