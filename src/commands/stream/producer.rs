//! Idempotent producers: the options IDMP and IDMPAUTO of XADD, and the commands XCFGSET and XIDMPRECORD.
//!
//! An entry that was added with an idempotent ID is propagated as an ordinary XADD. Its idempotent ID follows
//! in a command of its own, which only newer servers know. The module [`newer`](crate::newer)
//! describes how older ones skip it.

use seawall_base::protocol::request::Request;
use seawall_config::Config;
use seawall_data::keyspace::Key;
use seawall_data::types::stream::{IdText, ProducerLimits, Producers, Stream, StreamId};
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{RW, UPDATE};
use seawall_engine::{Call, Failure};
use xxhash_rust::xxh3::Xxh3;

use super::group::peek;
use super::ids;
use super::trim::ProducerOption;
use crate::newer::propagate_if_known;

const BASE: Command = Command { keys: &[KeySpec::one(1, &[RW, UPDATE])], ..super::base::BASE };

/// How many producers each XADD checks for expired idempotent IDs.
const EXPIRED_EACH: usize = 8;

/// The idempotent ID of an entry, and its producer.
pub(super) struct Identity<'a> {
    pub(super) producer: &'a [u8],
    pub(super) id: Vec<u8>,
}

impl<'a> Identity<'a> {
    /// The identity that an XADD gives its entry. The fields and values begin at argument `words`.
    pub(super) fn of(request: Request<'a>, option: ProducerOption, words: usize) -> Identity<'a> {
        let id = match option.id {
            Some(id) => request.arg(id).to_vec(),
            None => content_id(request, words).to_vec(),
        };
        Identity { producer: request.arg(option.producer), id }
    }

    /// Remembers that the entry was added with this ID.
    pub(super) fn record(&self, producers: &mut Producers, entry: StreamId, now_ms: i64) {
        producers.expire(now_ms, EXPIRED_EACH);
        producers.expire_of(self.producer, now_ms);
        producers.record(self.producer, &self.id, entry);
    }
}

/// Gives a stream the configured limits, unless it has limits already. Returns them if they must be
/// propagated, because another server may be configured differently.
pub(super) fn choose_limits(producers: &mut Producers, config: &Config) -> Option<ProducerLimits> {
    if producers.has_own_limits() || producers.is_used() {
        return None;
    }
    let limits = default_limits(config);
    producers.set_limits(limits);
    Some(limits).filter(|limits| *limits != ProducerLimits::default())
}

pub(super) fn default_limits(config: &Config) -> ProducerLimits {
    // This cannot fail: the parameters have the same bounds as the limits.
    ProducerLimits::new(config.stream_idmp_duration_s, config.stream_idmp_max_ids).unwrap_or_default()
}

/// Computes an idempotent ID from the fields and values. Their order does not matter.
fn content_id(request: Request<'_>, words: usize) -> [u8; 16] {
    let mut sum = 0_u128;
    for i in (words..request.len()).step_by(2) {
        let mut hasher = Xxh3::new();
        hasher.update(&(request.arg(i).len() as u64).to_le_bytes());
        hasher.update(request.arg(i));
        hasher.update(request.arg(i + 1));
        sum = sum.wrapping_add(hasher.digest128());
    }
    sum.to_be_bytes()
}

/// Propagates that an entry was added with this idempotent ID.
pub(super) fn propagate_recorded(
    call: &mut Call<'_>,
    key: &Key<'_>,
    identity: &Identity<'_>,
    entry: StreamId,
) {
    let mut text = IdText::default();
    let entry = entry.text(&mut text);
    propagate_if_known(call, key, &[b"XIDMPRECORD", key.bytes, identity.producer, &identity.id, entry]);
}

/// Propagates the stream's limits.
pub(super) fn propagate_limits(call: &mut Call<'_>, key: &Key<'_>, limits: ProducerLimits) {
    let (mut duration, mut ids) = (itoa::Buffer::new(), itoa::Buffer::new());
    let duration = duration.format(limits.duration_s()).as_bytes();
    let ids = ids.format(limits.ids_max()).as_bytes();
    propagate_if_known(call, key, &[b"XCFGSET", key.bytes, b"IDMP-DURATION", duration, b"IDMP-MAXSIZE", ids]);
}

pub(super) const XCFGSET: Command = Command {
    name: "xcfgset",
    arity: -2,
    flags: &[Flag::Write, Flag::Fast],
    since: "8.6.0",
    summary: "Sets how long, and for how many entries per producer, a stream remembers idempotent IDs.",
    syntax: "key [IDMP-DURATION duration] [IDMP-MAXSIZE maxsize]",
    handler: xcfgset,
    ..BASE
};

/// The options of XCFGSET.
#[derive(Default)]
struct Wanted {
    duration_s: Option<u64>,
    ids_max: Option<u64>,
}

impl Wanted {
    fn parse(call: &Call<'_>) -> Result<Wanted, Failure> {
        let mut wanted = Wanted::default();
        if call.len() == 2 {
            return Err(Failure::fixed("ERR At least one parameter must be specified"));
        }
        for i in (2..call.len()).step_by(2) {
            let is_duration = call.arg_is(i, "idmp-duration");
            if i + 1 == call.len() || !is_duration && !call.arg_is(i, "idmp-maxsize") {
                return Err(Failure::SYNTAX);
            }
            let (place, most, again, range) = match is_duration {
                true => {
                    (&mut wanted.duration_s, ProducerLimits::DURATION_S_MAX, DURATION_AGAIN, DURATION_RANGE)
                }
                false => (&mut wanted.ids_max, ProducerLimits::IDS_MAX, IDS_AGAIN, IDS_RANGE),
            };
            let number =
                u64::try_from(call.integer(i + 1)?).ok().filter(|number| (1..=most).contains(number));
            if place.replace(number.ok_or(Failure::fixed(range))?).is_some() {
                return Err(Failure::fixed(again));
            }
        }
        Ok(wanted)
    }
}

const DURATION_AGAIN: &str = "ERR IDMP-DURATION specified multiple times";
const DURATION_RANGE: &str = "ERR IDMP-DURATION must be between 1 and 86400 seconds";
const IDS_AGAIN: &str = "ERR IDMP-MAXSIZE specified multiple times";
const IDS_RANGE: &str = "ERR IDMP-MAXSIZE must be between 1 and 10000 entries";

fn xcfgset(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    call.check_not_feed(&key)?;
    if peek(call, &key)?.is_none() {
        return Err(Failure::NO_SUCH_KEY);
    }
    let wanted = Wanted::parse(call)?;
    let edited = call.edit(&key, |stream: &mut Stream, around| {
        let mut producers = stream.producers_mut();
        let before = match producers.has_own_limits() || producers.is_used() {
            true => producers.figures().limits,
            false => default_limits(around.config),
        };
        let duration_s = wanted.duration_s.unwrap_or(before.duration_s());
        // This cannot fail: both limits are in range.
        let limits = ProducerLimits::new(duration_s, wanted.ids_max.unwrap_or(before.ids_max()));
        producers.set_limits(limits.unwrap_or(before));
        producers.figures().limits
    })?;
    let limits = edited.ok_or(Failure::NO_SUCH_KEY)?.result;
    call.engine.changes += 1;
    propagate_limits(call, &key, limits);
    call.reply.ok();
    Ok(())
}

pub(super) const XIDMPRECORD: Command = Command {
    name: "xidmprecord",
    arity: 5,
    flags: &[Flag::Write, Flag::DenyOom, Flag::Fast],
    since: "8.6.2",
    summary: "Records the idempotent ID of an entry, in the AOF and on replicas (internal command).",
    syntax: "key pid iid stream-id",
    handler: xidmprecord,
    ..BASE
};

fn xidmprecord(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, entry) = (call.key(1), ids::id(call.arg(4))?);
    let identity = Identity { producer: call.arg(2), id: call.arg(3).to_vec() };
    if identity.producer.is_empty() {
        return Err(Failure::fixed("ERR producer ID must be non-empty"));
    }
    if identity.id.is_empty() {
        return Err(Failure::fixed("ERR idempotent ID must be non-empty"));
    }
    call.check_not_feed(&key)?;
    // In an AOF or from a primary the entry may be missing, because it may have been trimmed as soon as it
    // was added.
    let (is_replaying, now_ms) = (call.engine.persistence.replaying().is_some(), call.stamp_ms());
    let edited = call.edit(&key, |stream: &mut Stream, _| {
        if !is_replaying && !stream.log().contains(entry) {
            return Err(Failure::fixed("ERR No such message in stream"));
        }
        let mut producers = stream.producers_mut();
        if producers.find(identity.producer, &identity.id, now_ms).is_some_and(|known| known != entry) {
            return Err(Failure::fixed(
                "ERR IID already exists for this producer with a different stream ID",
            ));
        }
        identity.record(&mut producers, entry, now_ms);
        Ok(())
    })?;
    edited.ok_or(Failure::NO_SUCH_KEY)?.result?;
    call.db().note_fields(&key);
    call.engine.changes += 1;
    propagate_recorded(call, &key, &identity, entry);
    call.reply.ok();
    Ok(())
}
