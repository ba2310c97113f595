//! XADD: appends an entry to a stream.

use seawall_base::protocol::request::Request;
use seawall_data::keyspace::Key;
use seawall_data::types::stream::{
    ENTRY_BYTES_MAX, IdError, IdText, Keep, NodeLimits, ProducerLimits, Stream, StreamId, WantedId,
};
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{RW, UPDATE};
use seawall_engine::regions::{OwnSequence, StreamEdit};
use seawall_engine::{Around, Call, Class, Failure};

use super::base::BASE;
use super::effects::propagate_removed;
use super::producer::{self, Identity};
use super::trim::{self, InRegion, Options, ThresholdText, Trimmed};
use super::write;

pub(super) const XADD: Command = Command {
    name: "xadd",
    arity: -5,
    flags: &[Flag::Write, Flag::DenyOom, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, UPDATE])],
    summary: "Adds an entry to a stream and optionally trims the stream.",
    complexity: "O(1) when adding a new entry, O(N) when trimming where N being the number of entries evicted",
    syntax: "key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [IDMPAUTO pid | IDMP pid iid] \
             [<MAXLEN | MINID> [= | ~] threshold [LIMIT count]] <* | id> field value [field value ...]",
    tips: &["nondeterministic_output"],
    handler: xadd,
    ..BASE
};

/// The result of XADD.
#[derive(Debug)]
enum Added {
    Entry {
        id: StreamId,
        trimmed: Trimmed,
        /// The limits for idempotent IDs, if the stream got them with this entry and they must be propagated.
        limits: Option<ProducerLimits>,
    },
    /// The producer has added this entry before, so nothing was added.
    Duplicate,
}

fn xadd(call: &mut Call<'_>) -> Result<(), Failure> {
    let options = Options::parse(call, true)?;
    let words = options.end + 1;
    let Some(wanted) =
        options.id.filter(|_| call.len() >= words + 2 && (call.len() - words).is_multiple_of(2))
    else {
        return Err(Failure::arity("xadd"));
    };
    if wanted == WantedId::Exactly(StreamId::MIN) && options.producer.is_none() {
        return Err(Failure::fixed("ERR The ID specified in XADD must be greater than 0-0"));
    }
    check_size(call, words)?;
    let (key, request, now_ms) = (call.key(1), call.request, call.stamp_ms());
    call.check_not_feed(&key)?;
    let identity = options.producer.map(|option| Identity::of(request, option, words));
    if identity.is_some() {
        call.check_not_in_region("XADD with IDMP or IDMPAUTO")?;
    }
    // From a plain primary or AOF, a region takes only the entry. It could not load its own files with the producer.
    let identity = identity.filter(|_| !call.engine.config.region.is_enabled());
    let (sequence, is_in_region) = (call.own_sequence(), call.is_in_region());
    let is_replaying = call.engine.persistence.replaying().is_some();
    let addition = Addition {
        request,
        wanted,
        options: &options,
        identity: identity.as_ref(),
        now_ms,
        is_replaying,
        sequence,
        region: options.trim.and_then(|trim| trim.in_region(call, &key)),
    };
    let run = |stream: &mut Stream, around: &mut Around<'_, '_>| addition.run(stream, around);
    let added = match options.no_make || addition.repeats_duplicate() {
        true => call.edit(&key, run)?.map(|edited| edited.result),
        false => Some(call.edit_or_create(&key, run)?.result),
    };
    let Some(added) = added else {
        call.reply.null();
        return Ok(());
    };
    let Added::Entry { id, trimmed, limits } = added? else {
        // The entry may have come over another connection just before, so that replicas lack it: WAIT has to count it.
        call.engine.note_write(call.client);
        return Ok(());
    };
    if is_in_region {
        call.record_stream(&key, StreamEdit::Added(id));
        trimmed.record(call, &key);
    }
    call.changed(Class::Stream, "xadd", &key);
    if trimmed.count > 0 {
        call.event(Class::Stream, "xtrim", &key);
    }
    if identity.is_some() {
        call.db().note_fields(&key);
    }
    if !call.has_followers() {
        return Ok(());
    }
    let Some(identity) = &identity else {
        propagate(call, &key, &options, id, trimmed.left);
        propagate_removed(call, &key, &trimmed.removed);
        return Ok(());
    };
    // Redis accepts an idempotent ID only for an entry that exists, and this entry may have been trimmed
    // already. So the trimming is propagated last.
    propagate(call, &key, &options, id, None);
    limits.into_iter().for_each(|limits| producer::propagate_limits(call, &key, limits));
    producer::propagate_recorded(call, &key, identity, id);
    trim::propagate(call, &key, &trimmed);
    Ok(())
}

/// Refuses an entry that is too large. This comes first, so that no stream is created for it.
fn check_size(call: &Call<'_>, words: usize) -> Result<(), Failure> {
    let bytes = || call.request.iter_from(words).map(<[u8]>::len).sum::<usize>();
    if call.request.bytes() > ENTRY_BYTES_MAX && bytes() > ENTRY_BYTES_MAX {
        return Err(Failure::fixed("ERR Elements are too large to be stored"));
    }
    Ok(())
}

/// An entry that is being added.
struct Addition<'r> {
    request: Request<'r>,
    wanted: WantedId,
    options: &'r Options,
    identity: Option<&'r Identity<'r>>,
    now_ms: i64,
    /// Whether the request comes from a primary or an AOF.
    is_replaying: bool,
    sequence: Option<OwnSequence>,
    region: Option<InRegion>,
}

impl Addition<'_> {
    /// Whether the primary found this entry to be a duplicate. Redis propagates duplicates with `*` as the
    /// entry ID, and added entries with the ID that they got.
    fn repeats_duplicate(&self) -> bool {
        self.is_replaying && self.identity.is_some() && self.wanted == WantedId::Any
    }

    /// Adds the entry, replies with its ID and trims the stream.
    #[inline]
    fn run(&self, stream: &mut Stream, around: &mut Around<'_, '_>) -> Result<Added, Failure> {
        if let Some(identity) = self.identity {
            let known = stream.producers().find(identity.producer, &identity.id, self.now_ms);
            if known.is_some() || self.repeats_duplicate() {
                stream.producers_mut().count_duplicate();
                write::id(around.reply, known.unwrap_or_default());
                return Ok(Added::Duplicate);
            }
        }
        let mut log = stream.log_mut();
        // The clock of an applied command is at 0, but a module's call in it may leave the ID open.
        let clock_ms = Some(around.now.wall.millis()).filter(|ms| *ms != 0).unwrap_or(self.now_ms);
        let mut id = log.next_id(self.wanted, clock_ms).map_err(refusal)?;
        if let Some(sequence) = self.sequence.filter(|_| !matches!(self.wanted, WantedId::Exactly(_))) {
            id.seq = sequence.from(id.seq);
        }
        let limits = NodeLimits {
            bytes_max: around.config.stream_node_max_bytes,
            entries_max: around.config.stream_node_max_entries,
        };
        log.append(id, self.request.iter_from(self.options.end + 1), limits);
        drop(log);
        write::id(around.reply, id);
        let mut limits = None;
        if let Some(identity) = self.identity {
            let mut producers = stream.producers_mut();
            limits = producer::choose_limits(&mut producers, around.config).filter(|_| !self.is_replaying);
            identity.record(&mut producers, id, self.now_ms);
        }
        let trimmed = self.options.trim.map(|trim| trim.run(stream, self.region)).unwrap_or_default();
        Ok(Added::Entry { id, trimmed, limits })
    }
}

fn refusal(error: IdError) -> Failure {
    match error {
        IdError::Exhausted => {
            Failure::fixed("ERR The stream has exhausted the last possible ID, unable to add more items")
        }
        IdError::NotAbove => {
            Failure::fixed("ERR The ID specified in XADD is equal or smaller than the target stream top item")
        }
    }
}

/// Propagates the XADD with the ID that the entry got. `left` is the exact trimming to add to it, if any.
fn propagate(call: &mut Call<'_>, key: &Key<'_>, options: &Options, id: StreamId, left: Option<Keep>) {
    let (mut text, mut threshold) = (IdText::default(), ThresholdText::default());
    let mut words: Vec<&[u8]> = vec![b"XADD", key.bytes];
    words.extend(options.no_make.then_some(&b"NOMKSTREAM"[..]));
    if let Some(left) = left {
        words.extend(threshold.words(left));
    }
    words.push(id.text(&mut text));
    words.extend(call.request.iter_from(options.end + 1));
    call.propagate(&words);
}
