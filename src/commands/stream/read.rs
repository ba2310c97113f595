//! XREAD: returns the entries after given IDs from several streams, and can wait for new ones.
//!
//! A blocked client is served by running its request again. So the ID `$` is replaced first by the ID that it
//! stands for when the client begins to wait.

use std::time::Duration;

use seawall_base::protocol::reply::{Mark, Reply, Version};
use seawall_base::protocol::request::OwnedRequest;
use seawall_base::text::number::parse_i64;
use seawall_data::types::stream::{IdText, Log, StreamId};
use seawall_engine::command::{Begin, Category, Command, Find, Flag, KeySpec};
use seawall_engine::key_flags::{ACCESS, KeyFlags, RO};
use seawall_engine::{Call, Failure, Nothing, Wait};

use super::base::BASE;
use super::group::peek;
use super::{ids, write};
use crate::timeout;

/// The key specification for the keys after STREAMS. They are followed by as many IDs, so they are the first
/// half of the remaining arguments.
pub(super) const fn keys(from: i32) -> KeySpec {
    KeySpec {
        flags: KeyFlags::of(&[RO, ACCESS]),
        begin: Begin::Keyword("STREAMS", from),
        find: Find::Range { last: -1, step: 1, limit: 2 },
        notes: "",
    }
}

pub(super) const XREAD: Command = Command {
    name: "xread",
    arity: -4,
    flags: &[Flag::ReadOnly, Flag::Blocking, Flag::MovableKeys],
    keys: &[keys(1)],
    categories: &[Category::Stream],
    summary: "Returns the entries after the given IDs from one or more streams, optionally waiting for new ones.",
    complexity: "O(log S + N) for each stream, with S its size and N the entries returned",
    syntax: "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
    handler: xread,
    ..BASE
};

/// The options of XREAD and XREADGROUP.
#[derive(Clone, Copy, Debug)]
pub(super) struct Options {
    /// The maximum number of entries from each stream.
    pub(super) count: usize,
    /// Whether to block, and the timeout (`None` means no limit).
    block: Option<Option<Duration>>,
    /// The index of the argument with the group's name. The consumer's name follows it.
    pub(super) group: Option<usize>,
    pub(super) no_ack: bool,
    /// CLAIM: also return pending entries that have been idle for this many milliseconds.
    pub(super) claim_idle_ms: Option<i64>,
    /// The index of the argument with the first key.
    first: usize,
    /// The number of keys.
    pub(super) streams: usize,
}

impl Options {
    pub(super) fn parse(call: &Call<'_>, of_group: bool) -> Result<Options, Failure> {
        let mut options = Options {
            count: usize::MAX,
            block: None,
            group: None,
            no_ack: false,
            claim_idle_ms: None,
            first: 0,
            streams: 0,
        };
        let mut i = 1;
        while options.first == 0 {
            i += options.take(call, i, of_group)?;
        }
        if of_group && options.group.is_none() {
            return Err(Failure::fixed("ERR Missing GROUP option for XREADGROUP"));
        }
        Ok(options)
    }

    /// Parses the option at argument `i`. Returns the number of arguments that it takes.
    fn take(&mut self, call: &Call<'_>, i: usize, of_group: bool) -> Result<usize, Failure> {
        // A request that ends before STREAMS is invalid.
        let more = call.len().checked_sub(i + 1).ok_or(Failure::SYNTAX)?;
        if more > 0 && call.arg_is(i, "block") {
            self.block = Some(timeout::millis(call, i + 1)?);
            Ok(2)
        } else if more > 0 && call.arg_is(i, "count") {
            self.count = Some(ids::count(call, i + 1)?).filter(|count| *count > 0).unwrap_or(usize::MAX);
            Ok(2)
        } else if more > 0 && call.arg_is(i, "streams") {
            (self.first, self.streams) = (i + 1, more / 2);
            if more.is_multiple_of(2) { Ok(1) } else { Err(unbalanced(of_group)) }
        } else if more > 1 && call.arg_is(i, "group") {
            self.group = Some(i + 1);
            if of_group { Ok(3) } else { Err(only_of_group("GROUP")) }
        } else if more > 0 && call.arg_is(i, "claim") {
            self.claim_idle_ms = Some(idle_ms(call, i + 1)?);
            if of_group { Ok(2) } else { Err(only_of_group("CLAIM")) }
        } else if call.arg_is(i, "noack") {
            self.no_ack = true;
            if of_group { Ok(1) } else { Err(only_of_group("NOACK")) }
        } else {
            Err(Failure::SYNTAX)
        }
    }

    /// The index of the argument with the key of stream number `stream`.
    pub(super) fn key_at(&self, stream: usize) -> usize {
        self.first + stream
    }

    /// The index of the argument with the ID for stream number `stream`.
    pub(super) fn id_at(&self, stream: usize) -> usize {
        self.first + self.streams + stream
    }

    /// Handles a request for which there are no entries: blocks the client or replies with null. `request`
    /// replaces the request that is run again, if it is given.
    pub(super) fn nothing(&self, call: &mut Call<'_>, request: Option<OwnedRequest>, wants_loss: bool) {
        let Some(timeout) = self.block else { return call.reply.null_array() };
        let keys: Vec<_> = (0..self.streams).map(|stream| call.arg(self.key_at(stream)).to_vec()).collect();
        // The feed is no key, and only such a client is served without one.
        let wants_loss = wants_loss || keys.iter().any(|key| call.is_feed(key));
        call.block(Wait { keys, timeout, on_timeout: Nothing::NullArray, request, wants_loss });
    }
}

fn idle_ms(call: &Call<'_>, i: usize) -> Result<i64, Failure> {
    match parse_i64(call.arg(i)) {
        None => Err(Failure::fixed("ERR min-idle-time is not an integer or out of range")),
        Some(..0) => Err(Failure::fixed("ERR min-idle-time must be a positive integer")),
        Some(idle_ms) => Ok(idle_ms),
    }
}

fn unbalanced(of_group: bool) -> Failure {
    Failure::fixed(if of_group {
        "ERR Unbalanced 'xreadgroup' list of streams: for each stream key an ID or '>' must be specified."
    } else {
        "ERR Unbalanced 'xread' list of streams: for each stream key an ID, '+', or '$' must be specified."
    })
}

fn only_of_group(option: &str) -> Failure {
    Failure::new(format!(
        "ERR The {option} option is only supported by XREADGROUP. You called XREAD instead."
    ))
}

/// A reply with streams and their entries: a map in RESP3, an array of pairs in RESP2. Streams without
/// entries are left out.
pub(super) struct Answer {
    mark: Mark,
    streams: usize,
}

impl Answer {
    pub(super) fn open(reply: &mut Reply<'_>) -> Answer {
        let mark = match reply.version() {
            Version::Resp2 => reply.deferred_array(),
            Version::Resp3 => reply.deferred_map(),
        };
        Answer { mark, streams: 0 }
    }

    /// Writes what precedes the entries of a stream.
    pub(super) fn begin_stream(reply: &mut Reply<'_>, key: &[u8]) {
        if reply.version() == Version::Resp2 {
            reply.array(2);
        }
        reply.bulk(key);
    }

    /// Counts a stream whose entries were written.
    pub(super) fn count_stream(&mut self) {
        self.streams += 1;
    }

    /// Completes the reply. Returns `false`, and writes nothing, if no stream had entries.
    pub(super) fn close(self, reply: &mut Reply<'_>) -> bool {
        if self.streams > 0 {
            reply.close(self.mark, self.streams);
        }
        self.streams > 0
    }
}

fn xread(call: &mut Call<'_>) -> Result<(), Failure> {
    let options = Options::parse(call, false)?;
    // In a region, a request without BLOCK waits for entries that are held back, rather than deny that they exist.
    let is_held = options.block.is_none()
        && call.is_in_region()
        && (0..options.streams).any(|stream| last_settled(call, &options, stream).is_some());
    if is_held && call.has_unsettled_write() && call.wait_for_settling() {
        return Ok(());
    }
    let mut answer = Answer::open(&mut call.reply);
    // If a later stream leads to an error, the engine discards what was written before.
    for stream in 0..options.streams {
        if serve(call, &options, stream)? {
            answer.count_stream();
        }
    }
    if !answer.close(&mut call.reply) && !(is_held && call.wait_for_settling()) {
        let request = resolved(call, &options);
        options.nothing(call, request, false);
    }
    Ok(())
}

/// The last ID that may be returned of a stream, if a region holds entries back that the request asks for.
fn last_settled(call: &mut Call<'_>, options: &Options, stream: usize) -> Option<StreamId> {
    let (key, text) = (call.key(options.key_at(stream)), call.arg(options.id_at(stream)));
    let last = call.last_settled_entry(&key)?;
    let log = peek(call, &key).ok()??.log();
    (text != b"+" && after(text, Some(log)).ok()? < log.last_live_id()).then_some(last)
}

/// Writes the entries of one stream. Returns `false` if there are none.
fn serve(call: &mut Call<'_>, options: &Options, stream: usize) -> Result<bool, Failure> {
    let (key, text) = (call.key(options.key_at(stream)), call.arg(options.id_at(stream)));
    let (missing_max, end) =
        (call.missing_bytes_max(), last_settled(call, options, stream).unwrap_or(StreamId::MAX));
    let (found, reply) = call.read_stream(&key)?;
    let after = after(text, found.map(|(stream, _)| stream.log()))?;
    let Some((log, view)) = found.map(|(stream, view)| (stream.log(), view)) else { return Ok(false) };
    // A reader of the feed that is beyond its end is told of a gap.
    let has_more = |start: &StreamId| *start <= log.figures().last_id.min(end) || view.is_of_feed();
    let Some(start) = after.next().filter(has_more) else { return Ok(false) };
    let mut mark = None;
    let count = view.visit_while(log, start..=end, options.count, |entry| {
        mark.get_or_insert_with(|| {
            Answer::begin_stream(reply, key.bytes);
            reply.deferred_array()
        });
        write::entry_within(reply, entry, missing_max)
    });
    Ok(mark.map(|mark| reply.close(mark, count)).is_some())
}

/// Resolves the ID after which entries are requested.
fn after(text: &[u8], log: Option<&Log>) -> Result<StreamId, Failure> {
    match text {
        b"$" => Ok(log.map_or(StreamId::MIN, |log| log.figures().last_id)),
        // `+` requests the last entry itself, so the ID before it is returned.
        b"+" => Ok(log.and_then(|log| log.last_live_id().prev()).unwrap_or_default()),
        b">" => Err(Failure::fixed(
            "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.",
        )),
        _ => ids::id(text),
    }
}

/// The request with each `$` replaced by the stream's current last ID. `None` if there is no `$`.
fn resolved(call: &mut Call<'_>, options: &Options) -> Option<OwnedRequest> {
    let is_end = |call: &Call<'_>, i: usize| i >= options.id_at(0) && call.arg(i) == b"$";
    if !(0..call.len()).any(|i| is_end(call, i)) {
        return None;
    }
    let words = (0..call.len()).map(|i| {
        if !is_end(call, i) {
            return call.arg(i).to_vec();
        }
        let key = call.key(i - options.streams);
        // This cannot fail: the key was found to hold a stream, or nothing.
        let found = peek(call, &key).ok().flatten();
        let last = found.map_or(StreamId::MIN, |stream| stream.log().figures().last_id);
        last.text(&mut IdText::default()).to_vec()
    });
    Some(words.collect())
}
