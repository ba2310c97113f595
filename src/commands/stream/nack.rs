//! XNACK: a consumer gives pending entries back to its group, so that any consumer can claim them at once.

use seawall_base::protocol::request::Request;
use seawall_base::text::number::parse_i64;
use seawall_data::types::stream::{Group, Log, StreamId};
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::feed::GroupUse;
use seawall_engine::key_flags::{RW, UPDATE};
use seawall_engine::{Call, Failure};

use super::base::BASE;
use super::effects::propagate_nacked;
use super::ids;

pub(super) const XNACK: Command = Command {
    name: "xnack",
    arity: -7,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, UPDATE])],
    since: "8.8.0",
    summary: "Gives pending entries back to their group without acknowledging them.",
    complexity: "O(log P) for each ID, with P pending entries",
    syntax: "key group <SILENT | FAIL | FATAL> IDS numids:integer id [id ...] [RETRYCOUNT count] [FORCE]",
    handler: xnack,
    ..BASE
};

fn xnack(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    let no_group = || ids::no_group(request.arg(1), request.arg(2));
    let edited = call.edit_group(&key, (request.arg(2), GroupUse::Acknowledge), |stream, _, _| {
        let (mut group, log) = stream.group_with_log(request.arg(2)).ok_or_else(no_group)?;
        Options::parse(request).map(|options| options.apply(&mut group, log))
    })?;
    let nacked = edited.ok_or_else(no_group)??;
    call.engine.changes += nacked.len() as u64;
    call.propagate_nothing();
    propagate_nacked(call, &key, request.arg(2), &nacked);
    if !nacked.is_empty() {
        // XREADGROUP with CLAIM may be waiting for such entries.
        call.ready(&key);
    }
    call.reply.integer(nacked.len() as i64);
    Ok(())
}

/// What becomes of an entry's delivery count.
#[derive(Clone, Copy)]
enum Count {
    /// SILENT: the last delivery does not count.
    Lowered,
    /// FAIL.
    Kept,
    /// FATAL or RETRYCOUNT.
    Set(i64),
}

impl Count {
    fn of_mode(mode: &[u8]) -> Result<Count, Failure> {
        let modes = [("silent", Count::Lowered), ("fail", Count::Kept), ("fatal", Count::Set(i64::MAX))];
        let found = modes.into_iter().find(|(name, _)| mode.eq_ignore_ascii_case(name.as_bytes()));
        found.map(|(_, count)| count).ok_or(Failure::fixed("ERR mode must be SILENT, FAIL, or FATAL"))
    }

    fn of_number(text: &[u8]) -> Result<Count, Failure> {
        match parse_i64(text).ok_or(Failure::NOT_INTEGER)? {
            ..0 => Err(Failure::fixed("ERR Invalid RETRYCOUNT value, must be >= 0")),
            count => Ok(Count::Set(count)),
        }
    }

    /// The new count. It is never negative, since RETRYCOUNT must be able to carry it to replicas.
    fn after(self, before: i64) -> i64 {
        match self {
            Count::Lowered => before.max(1) - 1,
            Count::Kept => before.max(0),
            Count::Set(count) => count,
        }
    }
}

struct Options {
    count: Count,
    /// FORCE: an entry of the stream that is not pending becomes so.
    force: bool,
    ids: Vec<StreamId>,
}

impl Options {
    fn parse(request: Request<'_>) -> Result<Options, Failure> {
        let (mut count, mut force, mut places, mut i) = (Count::of_mode(request.arg(3))?, false, None, 4);
        while i < request.len() {
            let word = request.arg(i);
            let is = |name: &str| word.eq_ignore_ascii_case(name.as_bytes());
            match request.get(i + 1) {
                _ if is("force") => (force, i) = (true, i + 1),
                Some(number) if is("retrycount") => (count, i) = (Count::of_number(number)?, i + 2),
                Some(number) if is("ids") => {
                    let end = i + 2 + id_count(number, request.len() - i - 2)?;
                    (places, i) = (Some(i + 2..end), end);
                }
                _ => return Err(Failure::new([b"ERR Unrecognized XNACK option '", word, b"'"].concat())),
            }
        }
        let places = places.ok_or(Failure::fixed("ERR syntax error, expected IDS keyword"))?;
        let ids = places.map(|i| ids::id(request.arg(i))).collect::<Result<_, _>>()?;
        Ok(Options { count, force, ids })
    }

    /// Gives the entries back, and returns them with their new delivery counts.
    fn apply(&self, group: &mut Group, log: &Log) -> Vec<(StreamId, i64)> {
        let nack = |id: &StreamId| {
            let before = group.pending(*id).map(|pending| pending.deliveries);
            let before = before.or_else(|| (self.force && log.contains(*id)).then_some(0))?;
            let deliveries = self.count.after(before);
            group.nack(*id, deliveries);
            Some((*id, deliveries))
        };
        self.ids.iter().filter_map(nack).collect()
    }
}

/// Parses the number after IDS. `left` is the number of arguments after it.
fn id_count(text: &[u8], left: usize) -> Result<usize, Failure> {
    match parse_i64(text) {
        None | Some(..=0) => Err(Failure::fixed("ERR numids must be a positive integer")),
        Some(count) if count > left as i64 => Err(Failure::fixed("ERR number of IDs doesn't match numids")),
        Some(count) => Ok(count as usize),
    }
}
