//! XCLAIM and XAUTOCLAIM: a consumer takes over pending entries of others.

use seawall_base::protocol::request::Request;
use seawall_base::text::number::parse_i64;
use seawall_data::types::stream::{ConsumerId, Entry, Group, Log, Pending, StreamId};
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::feed::{GroupUse, View};
use seawall_engine::key_flags::{DELETE, RW, UPDATE};
use seawall_engine::regions::StreamEdit;
use seawall_engine::{Around, Call, Class, Failure};

use super::base::BASE;
use super::effects::{Delivery, Party};
use super::{ids, write};

/// XAUTOCLAIM looks at most at this many pending entries for each entry of its COUNT.
const LOOKS_EACH: usize = 10;
const AUTO_COUNT: i64 = 100;

pub(super) const XCLAIM: Command = Command {
    name: "xclaim",
    arity: -6,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, UPDATE])],
    summary: "Assigns pending entries to a consumer if they have been idle long enough.",
    complexity: "O(log N) for each ID, with N pending entries in the group",
    syntax: "key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds] [RETRYCOUNT count] [FORCE] \
             [JUSTID] [LASTID lastid]",
    tips: &["nondeterministic_output"],
    handler: xclaim,
    ..BASE
};

fn xclaim(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    let (wanted, now_ms) = (call.has_followers() || call.is_in_region(), call.stamp_ms());
    let is_loading = call.engine.persistence.replaying().is_some();
    let edited = call.edit_group(
        &key,
        (request.arg(2), GroupUse::Consume(request.arg(3))),
        |stream, view, around| {
            let (mut group, log) = stream.group_with_log(request.arg(2)).ok_or_else(|| no_group(request))?;
            let options = Options::parse(request, now_ms, is_loading)?;
            Ok(claim(&mut group, (log, view), request, &options, around, (wanted, now_ms)))
        },
    )?;
    call.looked_up(&key, edited.is_some());
    let claimed = edited.ok_or_else(|| no_group(request))??;
    let party = Party { key, group: call.arg(2), consumer: call.arg(3) };
    propagate(call, party, &claimed);
    Ok(())
}

fn no_group(request: Request<'_>) -> Failure {
    ids::no_group(request.arg(1), request.arg(2))
}

/// The options of XCLAIM.
#[derive(Clone, Copy, Debug)]
struct Options {
    idle_ms_min: i64,
    /// The index of the first argument after the IDs.
    ids_end: usize,
    delivered_ms: i64,
    deliveries: Option<i64>,
    force: bool,
    just_id: bool,
    last_id: StreamId,
}

impl Options {
    fn parse(request: Request<'_>, now_ms: i64, is_loading: bool) -> Result<Options, Failure> {
        let idle_ms_min = number(request.arg(4), "min-idle-time")?;
        let ids = request.iter_from(5).take_while(|text| ids::id(text).is_ok()).count();
        let mut options = Options {
            idle_ms_min,
            ids_end: 5 + ids,
            delivered_ms: -1,
            deliveries: None,
            force: false,
            just_id: false,
            last_id: StreamId::MIN,
        };
        let (mut i, mut is_effect) = (options.ids_end, is_loading);
        while i < request.len() {
            is_effect |= request.arg(i).eq_ignore_ascii_case(b"lastid");
            i += options.take(request, i, now_ms)?;
        }
        // As in Redis, an invalid delivery time is replaced by the current time. A time in the future counts
        // as invalid only if a client sent it. In an AOF, or together with LASTID (which only replicated
        // commands have), it may come from a server whose clock is ahead of ours.
        if options.delivered_ms < 0 || options.delivered_ms > now_ms && !is_effect {
            options.delivered_ms = now_ms;
        }
        Ok(options)
    }

    /// Parses the option at argument `i`. Returns the number of arguments that it takes.
    fn take(&mut self, request: Request<'_>, i: usize, now_ms: i64) -> Result<usize, Failure> {
        let is = |word: &str| request.arg(i).eq_ignore_ascii_case(word.as_bytes());
        match request.get(i + 1) {
            _ if is("force") => self.force = true,
            _ if is("justid") => self.just_id = true,
            Some(next) if is("idle") => {
                self.delivered_ms = now_ms.wrapping_sub(number(next, "IDLE option")?);
                return Ok(2);
            }
            Some(next) if is("time") => {
                self.delivered_ms = number(next, "TIME option")?;
                return Ok(2);
            }
            Some(next) if is("retrycount") => {
                self.deliveries = Some(number(next, "RETRYCOUNT option")?).filter(|count| *count >= 0);
                return Ok(2);
            }
            Some(next) if is("lastid") => {
                self.last_id = ids::id(next)?;
                return Ok(2);
            }
            _ => {
                let text = [b"ERR Unrecognized XCLAIM option '", request.arg(i), b"'"].concat();
                return Err(Failure::new(text));
            }
        }
        Ok(1)
    }
}

fn number(text: &[u8], what: &str) -> Result<i64, Failure> {
    parse_i64(text).ok_or_else(|| Failure::new(format!("ERR Invalid {what} argument for XCLAIM")))
}

/// The result of claiming.
#[derive(Debug, Default)]
struct Claimed {
    /// Whether the consumer was created.
    created: bool,
    /// The number of claimed entries. `deliveries` lists them, but only if the effects are collected.
    given: usize,
    deliveries: Vec<Delivery>,
    /// Pending entries that are no longer in the stream, and so were removed from the pending list.
    forgotten: Vec<StreamId>,
    /// Whether the group's last ID was changed.
    moved: bool,
    last_id: StreamId,
    entries_read: Option<i64>,
}

fn claim(
    group: &mut Group,
    (log, view): (&Log, View<'_>),
    request: Request<'_>,
    options: &Options,
    around: &mut Around<'_, '_>,
    (wanted, now_ms): (bool, i64),
) -> Claimed {
    let (id, created) = group.consumer_or_new(request.arg(3), now_ms);
    group.consumer_mut(id).seen_ms = now_ms;
    let moved = options.last_id > group.last_id;
    group.last_id = group.last_id.max(options.last_id);
    let mut claimed = Claimed {
        created,
        moved,
        last_id: group.last_id,
        entries_read: group.entries_read,
        ..Claimed::default()
    };
    let mut taker = Taker { group, log, view, consumer: id, options: *options, now_ms, wanted };
    let mark = around.reply.deferred_array();
    for text in request.iter_from(5).take(options.ids_end - 5) {
        // This cannot fail: the arguments before `ids_end` are valid IDs.
        let Ok(id) = ids::id(text) else { break };
        taker.take(id, around, &mut claimed);
    }
    around.reply.close(mark, claimed.given);
    claimed
}

/// A consumer that takes over entries.
struct Taker<'r> {
    group: &'r mut Group,
    log: &'r Log,
    view: View<'r>,
    consumer: ConsumerId,
    options: Options,
    now_ms: i64,
    wanted: bool,
}

impl Taker<'_> {
    /// Claims an entry, if it has been idle for long enough, and writes it. If it is no longer in the stream,
    /// it is removed from the pending list.
    fn take(&mut self, id: StreamId, around: &mut Around<'_, '_>, claimed: &mut Claimed) {
        let view = self.view;
        let exists = view.with_entry(self.log, id, |entry| self.take_entry(entry, around, claimed)).is_some();
        if !exists && self.group.acknowledge(id) {
            claimed.forgotten.push(id);
        }
    }

    fn take_entry(&mut self, entry: &Entry<'_>, around: &mut Around<'_, '_>, claimed: &mut Claimed) {
        let (id, pending) = (entry.id, self.group.pending(entry.id).copied());
        let Some(before) =
            pending.map_or(self.options.force.then_some(1), |pending| self.deliveries(&pending))
        else {
            return;
        };
        let again = i64::from(!self.options.just_id);
        let deliveries = self.options.deliveries.unwrap_or(before.saturating_add(again));
        let delivered_ms = self.options.delivered_ms;
        self.group.assign(id, Pending { consumer: self.consumer, delivered_ms, deliveries });
        self.group.consumer_mut(self.consumer).active_ms = Some(self.now_ms);
        match self.options.just_id {
            true => write::id(around.reply, id),
            false => write::entry(around.reply, entry),
        }
        claimed.given += 1;
        if self.wanted {
            claimed.deliveries.push((id, delivered_ms, deliveries));
        }
    }

    /// The delivery count of a pending entry, or `None` if it has not been idle for long enough.
    fn deliveries(&self, pending: &Pending) -> Option<i64> {
        let least = self.options.idle_ms_min;
        (least <= 0 || pending.is_idle_for(least, self.now_ms)).then_some(pending.deliveries)
    }
}

/// Reports what was done. Clients that watch the key are not notified, because the entries are unchanged.
fn propagate(call: &mut Call<'_>, party: Party<'_>, claimed: &Claimed) {
    call.propagate_nothing();
    if claimed.created {
        call.engine.changes += 1;
        call.event(Class::Stream, "xgroup-createconsumer", &party.key);
        party.propagate_created(call);
    }
    call.engine.changes += (claimed.given + claimed.forgotten.len()) as u64;
    party.propagate_delivered(call, &claimed.deliveries, claimed.last_id);
    party.propagate_forgotten(call, &claimed.forgotten);
    if claimed.moved {
        call.record_stream(&party.key, StreamEdit::Group(party.group));
    }
    if claimed.moved && claimed.given == 0 {
        call.engine.changes += 1;
        party.propagate_progress(call, claimed.last_id, claimed.entries_read);
    }
}

pub(super) const XAUTOCLAIM: Command = Command {
    name: "xautoclaim",
    arity: -6,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, DELETE])],
    since: "6.2.0",
    summary: "Finds pending entries that have been idle long enough and assigns them to a consumer.",
    complexity: "O(1) if COUNT is small",
    syntax: "key group consumer min-idle-time start:string [COUNT count] [JUSTID]",
    tips: &["nondeterministic_output"],
    handler: xautoclaim,
    ..BASE
};

fn xautoclaim(call: &mut Call<'_>) -> Result<(), Failure> {
    let auto = Auto::parse(call)?;
    let (key, request) = (call.key(1), call.request);
    let wanted = call.has_followers() || call.is_in_region();
    let edited = call.edit_group(
        &key,
        (request.arg(2), GroupUse::Consume(request.arg(3))),
        |stream, view, around| {
            let (mut group, log) = stream.group_with_log(request.arg(2))?;
            Some(auto.claim(&mut group, (log, view), request.arg(3), around, wanted))
        },
    )?;
    call.looked_up(&key, edited.is_some());
    let claimed = edited.flatten().ok_or_else(|| no_group(request))?;
    let party = Party { key, group: call.arg(2), consumer: call.arg(3) };
    propagate(call, party, &claimed);
    Ok(())
}

/// The options of XAUTOCLAIM.
struct Auto {
    start: StreamId,
    count: usize,
    options: Options,
}

impl Auto {
    fn parse(call: &Call<'_>) -> Result<Auto, Failure> {
        const BAD_COUNT: Failure = Failure::fixed("ERR COUNT must be > 0");
        let idle = parse_i64(call.arg(4));
        let idle_ms_min = idle.ok_or(Failure::fixed("ERR Invalid min-idle-time argument for XAUTOCLAIM"))?;
        let start = ids::start(call.arg(5))?;
        let (mut count, mut just_id, mut i) = (AUTO_COUNT, false, 6);
        while i < call.len() {
            if call.arg_is(i, "count") && i + 1 < call.len() {
                // The maximum is that of Redis: it allocates 16 bytes for each ID.
                let found = parse_i64(call.arg(i + 1)).filter(|count| (1..=i64::MAX / 16).contains(count));
                count = found.ok_or(BAD_COUNT)?;
                i += 2;
            } else if call.arg_is(i, "justid") {
                just_id = true;
                i += 1;
            } else {
                return Err(Failure::SYNTAX);
            }
        }
        let delivered_ms = call.stamp_ms();
        let options = Options {
            idle_ms_min,
            ids_end: 0,
            delivered_ms,
            deliveries: None,
            force: false,
            just_id,
            last_id: StreamId::MIN,
        };
        Ok(Auto { start, count: count as usize, options })
    }

    /// Claims entries. Replies with the ID at which to continue, the claimed entries, and the IDs of those
    /// that are no longer in the stream.
    fn claim(
        &self,
        group: &mut Group,
        (log, view): (&Log, View<'_>),
        consumer: &[u8],
        around: &mut Around<'_, '_>,
        wanted: bool,
    ) -> Claimed {
        let now_ms = around.now.wall.millis();
        let (id, created) = group.consumer_or_new(consumer, now_ms);
        group.consumer_mut(id).seen_ms = now_ms;
        let (found, next) = self.choose(group, (log, view), now_ms);
        let mut claimed = Claimed { created, last_id: group.last_id, ..Claimed::default() };
        let mut taker = Taker { group, log, view, consumer: id, options: self.options, now_ms, wanted };
        around.reply.array(3);
        write::id(around.reply, next);
        let mark = around.reply.deferred_array();
        found.into_iter().for_each(|id| taker.take(id, around, &mut claimed));
        around.reply.close(mark, claimed.given);
        around.reply.array(claimed.forgotten.len());
        claimed.forgotten.iter().for_each(|id| write::id(around.reply, *id));
        claimed
    }

    /// Chooses the entries to claim, or to remove from the pending list. Also returns the first pending entry
    /// that was not looked at, or 0-0 if there is none.
    fn choose(&self, group: &Group, (log, view): (&Log, View<'_>), now_ms: i64) -> (Vec<StreamId>, StreamId) {
        let mut pending = group.pending_from(self.start);
        let mut looks = self.count.saturating_mul(LOOKS_EACH);
        let mut found = Vec::new();
        while looks > 0 && found.len() < self.count {
            let Some((id, entry)) = pending.next() else { break };
            let least = self.options.idle_ms_min;
            if least <= 0 || entry.is_idle_for(least, now_ms) || !view.contains(log, id) {
                found.push(id);
            }
            looks -= 1;
        }
        (found, pending.next().map_or(StreamId::MIN, |(id, _)| id))
    }
}
