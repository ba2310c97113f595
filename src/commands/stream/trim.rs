//! XTRIM, and the trimming options that XADD shares with it.
//!
//! What a trimming with `~` removes depends on how entries are distributed over nodes. With DELREF or ACKED
//! it depends on the groups, and servers before Redis 8.2 do not know these options. So the result is
//! propagated: an exact trimming to the length or first ID that is left, then the other removed entries.

use seawall_data::keyspace::Key;
use seawall_data::types::stream::{
    IdText, Keep, Log, References, Removed, Stream, StreamId, Trimming, WantedId,
};
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{DELETE, RW};
use seawall_engine::regions::StreamEdit;
use seawall_engine::{Call, Class, Failure};

use super::base::BASE;
use super::effects::{propagate_removed, record_removed};
use super::ids;

/// The default maximum number of entries that a trimming with `~` removes: those of a hundred full nodes,
/// within bounds.
const LIMIT_NODES: u64 = 100;
const LIMIT_UNKNOWN: u64 = 10_000;
const LIMIT_MAX: u64 = 1_000_000;

pub(super) const XTRIM: Command = Command {
    name: "xtrim",
    arity: -4,
    flags: &[Flag::Write],
    keys: &[KeySpec::one(1, &[RW, DELETE])],
    summary: "Removes the oldest entries of a stream, by length or minimum ID.",
    complexity: "O(N), with N being the number of evicted entries",
    syntax: "key <<MAXLEN | MINID> [= | ~] threshold [LIMIT count]> [KEEPREF | DELREF | ACKED]",
    tips: &["nondeterministic_output"],
    handler: xtrim,
    ..BASE
};

fn xtrim(call: &mut Call<'_>) -> Result<(), Failure> {
    let options = Options::parse(call, false)?;
    // Parsing has already refused a request without a trimming.
    let Some(trim) = options.trim else { return Err(Failure::SYNTAX) };
    let key = call.key(1);
    if call.opens_feed(&key)? {
        return trim_feed(call, trim);
    }
    let region = trim.in_region(call, &key);
    let edited = call.edit(&key, |stream: &mut Stream, _| trim.run(stream, region))?;
    let trimmed = edited.map(|edited| edited.result).unwrap_or_default();
    if trimmed.count > 0 {
        trimmed.record(call, &key);
        call.changed(Class::Stream, "xtrim", &key);
        call.engine.changes += trimmed.count as u64 - 1;
        if !trim.is_exact() || options.references.is_some() {
            propagate(call, &key, &trimmed);
        }
    }
    call.reply.integer(trimmed.count as i64);
    Ok(())
}

/// The feed is trimmed exactly, and keeps its pending entries, which then read as a gap.
fn trim_feed(call: &mut Call<'_>, Trim(trimming): Trim) -> Result<(), Failure> {
    if trimming.references != References::Keep {
        return Err(Failure::fixed("ERR DELREF and ACKED are not supported for the change feed"));
    }
    let count = call.trim_feed(trimming.keep);
    call.reply.integer(count as i64);
    Ok(())
}

/// Propagates the result of a trimming.
pub(super) fn propagate(call: &mut Call<'_>, key: &Key<'_>, trimmed: &Trimmed) {
    if let Some(left) = trimmed.left {
        let mut text = ThresholdText::default();
        let words = text.words(left);
        call.propagate(&[b"XTRIM", key.bytes, words[0], words[1], words[2]]);
    }
    propagate_removed(call, key, &trimmed.removed);
}

/// The trimming that a request asks for.
#[derive(Clone, Copy, Debug)]
pub(super) struct Trim(Trimming);

/// The result of a trimming.
#[derive(Debug, Default)]
pub(super) struct Trimmed {
    /// The number of removed entries.
    pub(super) count: usize,
    /// The exact trimming that removes the same oldest entries, if any were removed in that way.
    pub(super) left: Option<Keep>,
    /// The other removed entries and references.
    pub(super) removed: Removed,
    /// The IDs of the oldest entries that were removed. Only a region gets them.
    oldest: Vec<StreamId>,
}

impl Trimmed {
    /// Tells a region what was removed.
    pub(super) fn record(&self, call: &mut Call<'_>, key: &Key<'_>) {
        call.record_stream(key, StreamEdit::Removed(&self.oldest));
        record_removed(call, key, &self.removed);
    }
}

#[derive(Clone, Copy)]
pub(super) struct InRegion {
    first_late: Option<StreamId>,
}

/// With ACKED, the entry from which on a region removes none, because a group has still to get it although it has passed
/// its ID.
pub(super) fn first_spared(call: &Call<'_>, key: &Key<'_>, references: References) -> Option<StreamId> {
    (references == References::Respect).then(|| call.first_late_entry(key))?
}

impl Trim {
    /// Whether the trimming is exact (`=`), so that its result depends only on the threshold.
    fn is_exact(&self) -> bool {
        !self.0.whole_nodes
    }

    /// What a trimming needs to know of the server's region. `None` on a plain server.
    pub(super) fn in_region(&self, call: &Call<'_>, key: &Key<'_>) -> Option<InRegion> {
        call.is_in_region().then(|| InRegion { first_late: first_spared(call, key, self.0.references) })
    }

    /// Trims a stream.
    pub(super) fn run(&self, stream: &mut Stream, region: Option<InRegion>) -> Trimmed {
        match region.and_then(|it| it.first_late) {
            Some(late) => self.ending_before(late, stream.log()).remove(stream, true),
            None => self.remove(stream, region.is_some()),
        }
    }

    #[cold]
    fn ending_before(&self, id: StreamId, log: &Log) -> Trim {
        let end = self.candidates(log).last().map_or(StreamId::MIN, |last| last.next().unwrap_or(*last));
        Trim(Trimming { keep: Keep::From(end.min(id)), ..self.0 })
    }

    fn remove(&self, stream: &mut Stream, is_in_region: bool) -> Trimmed {
        let mut removed = Removed::default();
        let mut oldest = if is_in_region { self.candidates(stream.log()) } else { Vec::new() };
        let count = stream.trim(&self.0, &mut removed);
        oldest.truncate(count - removed.entries.len());
        let left = (count > removed.entries.len()).then(|| self.result(stream.log()));
        Trimmed { count, left, removed, oldest }
    }

    /// The IDs of the oldest entries, as far as the trimming may reach.
    #[cold]
    fn candidates(&self, log: &Log) -> Vec<StreamId> {
        let (end, count) = match self.0.keep {
            Keep::Newest(kept) => (Some(StreamId::MAX), (log.len() as u64).saturating_sub(kept)),
            Keep::From(first) => (first.prev(), u64::MAX),
        };
        let is_limited = self.0.limit > 0 && self.0.references == References::Keep;
        let (count, mut ids) = (if is_limited { count.min(self.0.limit) } else { count }, Vec::new());
        end.into_iter()
            .for_each(|end| _ = log.visit(StreamId::MIN..=end, count as usize, |entry| ids.push(entry.id)));
        ids
    }

    /// The exact trimming that removes the same oldest entries elsewhere.
    fn result(&self, log: &Log) -> Keep {
        let Trimming { keep, whole_nodes, references, .. } = self.0;
        match keep {
            Keep::Newest(_) if references != References::Respect => Keep::Newest(log.len() as u64),
            // Whole nodes were removed. Entries that are marked as deleted in the remaining nodes must stay
            // there elsewhere too.
            _ if whole_nodes && references == References::Keep || log.is_empty() => {
                Keep::From(log.first_kept_id())
            }
            _ => Keep::From(log.figures().first_id),
        }
    }
}

/// Parses argument `i` as KEEPREF, DELREF or ACKED. `None` if it is another word.
pub(super) fn references(call: &Call<'_>, i: usize) -> Option<References> {
    const WORDS: [(&str, References); 3] =
        [("keepref", References::Keep), ("delref", References::Delete), ("acked", References::Respect)];
    WORDS.iter().find(|(word, _)| call.arg_is(i, word)).map(|(_, references)| *references)
}

/// Buffers for the text of an exact trimming.
#[derive(Default)]
pub(super) struct ThresholdText {
    number: itoa::Buffer,
    id: IdText,
}

impl ThresholdText {
    /// The words `MAXLEN = count` or `MINID = id`.
    pub(super) fn words(&mut self, keep: Keep) -> [&[u8]; 3] {
        match keep {
            Keep::Newest(count) => [b"MAXLEN", b"=", self.number.format(count).as_bytes()],
            Keep::From(id) => [b"MINID", b"=", id.text(&mut self.id)],
        }
    }
}

/// The options of XADD and XTRIM.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Options {
    pub(super) trim: Option<Trim>,
    pub(super) no_make: bool,
    /// The ID in an XADD, and the index of its argument (`end`). `None` if the request ends before it.
    pub(super) id: Option<WantedId>,
    pub(super) end: usize,
    limit: Option<u64>,
    references: Option<References>,
    /// IDMP or IDMPAUTO, for XADD only.
    pub(super) producer: Option<ProducerOption>,
}

/// The indexes of the arguments with the producer and the idempotent ID. IDMPAUTO has no such ID.
#[derive(Clone, Copy, Debug)]
pub(super) struct ProducerOption {
    pub(super) producer: usize,
    pub(super) id: Option<usize>,
}

impl Options {
    /// Parses the options from argument 2 on. For XADD they end at the ID.
    pub(super) fn parse(call: &Call<'_>, adds: bool) -> Result<Options, Failure> {
        let mut options = Options { end: 2, ..Options::default() };
        while options.end < call.len() && options.id.is_none() {
            options.take(call, adds)?;
        }
        options.check_producer(call)?;
        options.settle_limit(call, adds)?;
        if let (Some(trim), Some(references)) = (&mut options.trim, options.references) {
            trim.0.references = references;
        }
        Ok(options)
    }

    fn take(&mut self, call: &Call<'_>, adds: bool) -> Result<(), Failure> {
        let (i, more) = (self.end, self.end + 1 < call.len());
        if adds && call.arg(i) == b"*" {
            self.id = Some(WantedId::Any);
            return Ok(());
        } else if more && (call.arg_is(i, "maxlen") || call.arg_is(i, "minid")) {
            return self.take_strategy(call);
        } else if more && call.arg_is(i, "limit") {
            let limit = u64::try_from(call.integer(i + 1)?);
            self.limit = Some(limit.map_err(|_| Failure::fixed("ERR The LIMIT argument must be >= 0."))?);
            self.end += 2;
        } else if self.references.is_none() && references(call, i).is_some() {
            self.references = references(call, i);
            self.end += 1;
        } else if adds && call.arg_is(i, "nomkstream") {
            self.no_make = true;
            self.end += 1;
        } else if adds && more && (call.arg_is(i, "idmp") || call.arg_is(i, "idmpauto")) {
            self.take_producer(call)?;
        } else if adds {
            self.id = Some(WantedId::parse(call.arg(i)).ok_or(ids::INVALID)?);
        } else {
            return Err(Failure::SYNTAX);
        }
        Ok(())
    }

    fn take_producer(&mut self, call: &Call<'_>) -> Result<(), Failure> {
        let (i, is_auto) = (self.end, call.arg_is(self.end, "idmpauto"));
        if self.producer.is_some() {
            return Err(Failure::fixed("ERR syntax error, IDMP/IDMPAUTO specified multiple times"));
        }
        if call.arg(i + 1).is_empty() {
            return Err(Failure::fixed(match is_auto {
                true => "ERR syntax error, IDMPAUTO requires a non-empty producer ID",
                false => "ERR syntax error, IDMP requires a non-empty producer ID",
            }));
        }
        let id = (!is_auto).then_some(i + 2);
        if let Some(id) = id {
            match call.request.get(id) {
                None => return Err(ids::INVALID),
                Some(b"") => {
                    return Err(Failure::fixed("ERR syntax error, IDMP requires a non-empty idempotent ID"));
                }
                Some(_) => {}
            }
        }
        self.producer = Some(ProducerOption { producer: i + 1, id });
        self.end = id.unwrap_or(i + 1) + 1;
        Ok(())
    }

    /// Clients may give either an idempotent ID or an entry ID. A primary sends both.
    fn check_producer(&self, call: &Call<'_>) -> Result<(), Failure> {
        if self.producer.is_none()
            || call.engine.persistence.replaying().is_some()
            || self.id.is_none_or(|id| id == WantedId::Any)
        {
            return Ok(());
        }
        Err(Failure::fixed("ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs"))
    }

    fn take_strategy(&mut self, call: &Call<'_>) -> Result<(), Failure> {
        if self.trim.is_some() {
            return Err(Failure::fixed(
                "ERR syntax error, MAXLEN and MINID options at the same time are not compatible",
            ));
        }
        let mut at = self.end + 1;
        let approximate = at + 1 < call.len() && call.arg(at) == b"~";
        at += usize::from(approximate || at + 1 < call.len() && call.arg(at) == b"=");
        let keep = if call.arg_is(self.end, "maxlen") {
            let count = u64::try_from(call.integer(at)?);
            Keep::Newest(count.map_err(|_| Failure::fixed("ERR The MAXLEN argument must be >= 0."))?)
        } else {
            Keep::From(ids::id(call.arg(at))?)
        };
        let references = References::Keep;
        self.trim = Some(Trim(Trimming { keep, whole_nodes: approximate, limit: 0, references }));
        self.end = at + 1;
        Ok(())
    }

    fn settle_limit(&mut self, call: &Call<'_>, adds: bool) -> Result<(), Failure> {
        let Some(Trim(trim)) = &mut self.trim else {
            return match (self.limit, adds) {
                (Some(1..), _) => Err(Failure::fixed(
                    "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy",
                )),
                (_, false) => {
                    Err(Failure::fixed("ERR syntax error, XTRIM must be called with a trimming strategy"))
                }
                (Some(0), true) => Err(LIMIT_EXACT),
                (None, true) => Ok(()),
            };
        };
        if call.engine.persistence.replaying().is_some() {
            // In propagated commands Redis replaces `~` by `=` but leaves the LIMIT, which would otherwise be
            // an error.
            return Ok(());
        }
        if self.limit.is_some() && !trim.whole_nodes {
            return Err(LIMIT_EXACT);
        }
        if trim.whole_nodes {
            trim.limit = self.limit.unwrap_or(match call.engine.config.stream_node_max_entries {
                0 => LIMIT_UNKNOWN,
                entries => entries.saturating_mul(LIMIT_NODES).min(LIMIT_MAX),
            });
        }
        Ok(())
    }
}

const LIMIT_EXACT: Failure =
    Failure::fixed("ERR syntax error, LIMIT cannot be used without the special ~ option");
