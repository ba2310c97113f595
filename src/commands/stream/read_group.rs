//! XREADGROUP: returns entries to a consumer of a group, either new ones or its own pending ones.
//!
//! A new entry is delivered to one consumer. It is then pending until it is acknowledged, unless NOACK was
//! given. All arguments are checked before the first stream is read, so a request runs completely or not at
//! all.

use std::time::Duration;

use seawall_data::types::stream::{ConsumerId, Entry, Group, Log, Pending, StreamId};
use seawall_engine::command::{Command, Flag};
use seawall_engine::feed::{GroupUse, View};
use seawall_engine::regions::StreamEdit;
use seawall_engine::{Around, Call, Class, Failure};

use super::allowance::Allowance;
use super::base::BASE;
use super::effects::{Delivery, Party};
use super::group::peek;
use super::read::{Answer, Options, keys};
use super::{ids, write};

pub(super) const XREADGROUP: Command = Command {
    name: "xreadgroup",
    arity: -7,
    flags: &[Flag::Write, Flag::Blocking, Flag::MovableKeys],
    keys: &[keys(4)],
    summary: "Returns new or pending entries to a consumer of a group, optionally waiting for new ones.",
    complexity: "O(log S + N log P) for each stream, with S its size, N the entries returned and P those pending",
    syntax: "GROUP group consumer [COUNT count] [BLOCK milliseconds] [CLAIM min-idle-time] [NOACK] STREAMS key [key ...] id [id ...]",
    handler: xreadgroup,
    ..BASE
};

fn xreadgroup(call: &mut Call<'_>) -> Result<(), Failure> {
    let options = Options::parse(call, true)?;
    // Parsing has already refused a request without a group.
    let Some(group) = options.group.map(|at| call.arg(at)) else { return Err(Failure::SYNTAX) };
    let mut allowance = Allowance::of(call);
    if (0..options.streams).any(|stream| call.is_feed(call.arg(options.key_at(stream)))) {
        allowance.limit(call.feed_deliveries_max());
    }
    for stream in 0..options.streams {
        check(call, &options, (group, stream), allowance)?;
    }
    call.propagate_nothing();
    let mut answer = Answer::open(&mut call.reply);
    for stream in 0..options.streams {
        if serve(call, &options, (group, stream), &mut allowance)? {
            answer.count_stream();
        }
    }
    if !answer.close(&mut call.reply) {
        options.nothing(call, None, true);
        if let Some(wait) = claimable_after(call, &options, group) {
            call.retry_after(wait);
        }
    }
    Ok(())
}

/// The time until the next pending entry can be claimed, if the request has the option CLAIM.
fn claimable_after(call: &mut Call<'_>, options: &Options, group: &[u8]) -> Option<Duration> {
    let (idle_ms, now_ms) = (options.claim_idle_ms?, call.now.wall.millis());
    let oldest = (0..options.streams).filter_map(|stream| {
        let key = call.key(options.key_at(stream));
        peek(call, &key).ok()??.groups().get(group)?.oldest_delivery()
    });
    let wait_ms = oldest.min()?.saturating_add(idle_ms).saturating_sub(now_ms);
    // An entry that could be claimed already, but was not returned, has been deleted from the stream. It
    // needs no quick retry.
    Some(Duration::from_millis(if wait_ms > 0 { wait_ms as u64 } else { DELETED_RETRY_MS }))
}

/// The delay in milliseconds before the request is retried if the oldest pending entry has been deleted.
const DELETED_RETRY_MS: u64 = 1000;

fn check(
    call: &mut Call<'_>,
    options: &Options,
    (group, stream): (&[u8], usize),
    allowance: Allowance,
) -> Result<(), Failure> {
    let (key, text) = (call.key(options.key_at(stream)), call.arg(options.id_at(stream)));
    let consumer = call.arg(options.group.unwrap_or_default() + 1);
    call.check_group_use(&key, group, group_use(consumer, text))?;
    let (found, _) = call.read_stream(&key)?;
    let found =
        found.and_then(|(stream, _)| stream.groups().get(group)).ok_or_else(|| no_group(key.bytes, group))?;
    match text {
        b">" if !options.no_ack => allowance.check(found),
        b">" => Ok(()),
        b"$" | b"+" => Err(meaningless(char::from(text[0]))),
        _ => ids::id(text).map(drop),
    }
}

fn group_use<'w>(consumer: &'w [u8], id_text: &[u8]) -> GroupUse<'w> {
    if history(id_text).is_some() { GroupUse::Consume(consumer) } else { GroupUse::ReadNew(consumer) }
}

fn no_group(key: &[u8], group: &[u8]) -> Failure {
    let failure = ids::no_group(key, group);
    Failure::new([failure.text(), b" in XREADGROUP with GROUP option"].concat())
}

fn meaningless(symbol: char) -> Failure {
    Failure::new(format!(
        "ERR The {symbol} ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by \
         specifying a proper ID, or use the > ID to get new messages. The {symbol} ID would just return an empty result set."
    ))
}

/// The result of reading one stream.
#[derive(Default)]
struct Served {
    /// Whether a reply was written.
    answered: bool,
    /// Whether the consumer was created.
    created: bool,
    /// The number of entries that were delivered, including repeated deliveries.
    delivered: usize,
    /// The deliveries. They are listed only if the effects are collected.
    deliveries: Vec<Delivery>,
    /// The group's new position, if it has moved.
    progress: Option<(StreamId, Option<i64>)>,
    last_id: StreamId,
    /// If a region had late entries for the group: the ID up to which it has got them all.
    late_until: Option<StreamId>,
}

/// Serves the consumer from one stream. Returns `false` if there are no entries for it.
fn serve(
    call: &mut Call<'_>,
    options: &Options,
    (group_name, stream): (&[u8], usize),
    allowance: &mut Allowance,
) -> Result<bool, Failure> {
    let (key, text) = (call.key(options.key_at(stream)), call.arg(options.id_at(stream)));
    let consumer = call.arg(options.group.unwrap_or_default() + 1);
    let wanted = call.has_followers() || call.is_in_region();
    let late = history(text).is_none().then(|| call.late_entries(&key, group_name, options.count)).flatten();
    let edited = call.edit_group(&key, (group_name, group_use(consumer, text)), |stream, view, around| {
        let now_ms = around.now.wall.millis();
        let mut served = Served::default();
        let Some((mut group, log)) = stream.group_with_log(group_name) else { return served };
        let (id, created) = group.consumer_or_new(consumer, now_ms);
        group.consumer_mut(id).seen_ms = now_ms;
        served.created = created;
        let mut reader = Reader { group: &mut group, log, view, consumer: id, options, wanted, allowance };
        match history(text) {
            Some(after) => reader.read_again(after, key.bytes, around, &mut served),
            None => reader.read_new(key.bytes, late.as_deref(), around, &mut served),
        }
        served.last_id = group.last_id;
        served
    })?;
    let served = edited.unwrap_or_default();
    propagate(call, Party { key, group: group_name, consumer }, &served);
    Ok(served.answered)
}

/// The ID after which the consumer's pending entries are requested, or `None` if new entries are requested.
/// As in Redis, the greatest ID means the same as `>`.
fn history(text: &[u8]) -> Option<StreamId> {
    StreamId::parse(text, 0).filter(|id| *id != StreamId::MAX)
}

/// A consumer that reads from one stream.
struct Reader<'r> {
    group: &'r mut Group,
    log: &'r Log,
    view: View<'r>,
    consumer: ConsumerId,
    options: &'r Options,
    wanted: bool,
    allowance: &'r mut Allowance,
}

impl Reader<'_> {
    /// Delivers entries that no consumer has received, and with CLAIM also idle pending ones. Those that are `late` have come
    /// from another region when the group had passed their IDs.
    fn read_new(
        &mut self,
        key: &[u8],
        late: Option<&[StreamId]>,
        around: &mut Around<'_, '_>,
        served: &mut Served,
    ) {
        let now_ms = around.now.wall.millis();
        let idle = self.idle(now_ms);
        let begin = |around: &mut Around<'_, '_>| {
            Answer::begin_stream(around.reply, key);
            around.reply.deferred_array()
        };
        let mut mark = (!idle.is_empty() || late.is_some_and(|it| !it.is_empty())).then(|| begin(around));
        self.claim(&idle, around, served);
        let of_late =
            late.map_or(0, |late| self.read_late(late, self.options.count - idle.len(), around, served));
        let (view, count) = (self.view, self.options.count - idle.len() - of_late);
        let has_late_left = served.late_until.is_some_and(|id| id < StreamId::MAX);
        let new = of_late
            + self.group.last_id.next().filter(|_| !has_late_left).map_or(0, |start| {
                view.pass_while(self.log, start..=StreamId::MAX, count, |id, entry| {
                    self.advance(id, served);
                    let Some(entry) = entry else { return true };
                    mark.get_or_insert_with(|| begin(around));
                    self.deliver_new(entry, now_ms, around, served);
                    self.allowance.allows_more(around.reply)
                })
            });
        let Some(mark) = mark else { return };
        served.answered = true;
        around.reply.close(mark, idle.len() + new);
        // With NOACK the consumer does not count as active.
        if new > 0 && !self.options.no_ack {
            self.group.consumer_mut(self.consumer).active_ms = Some(now_ms);
        }
    }

    /// Delivers up to `count` of the first late entries, and returns their number.
    #[cold]
    fn read_late(
        &mut self,
        late: &[StreamId],
        count: usize,
        around: &mut Around<'_, '_>,
        served: &mut Served,
    ) -> usize {
        let (log, now_ms, mut done) = (self.log, around.now.wall.millis(), 0);
        while done < late.len().min(count) && (done == 0 || self.allowance.allows_more(around.reply)) {
            log.with_entry(late[done], |entry| self.deliver_new(entry, now_ms, around, served));
            done += 1;
        }
        self.group.entries_read = self.group.entries_read.map(|read| read.saturating_add(done as i64));
        // The list was cut at the request's count, so a full one may not be all.
        let has_all = done == late.len() && done < self.options.count;
        served.late_until =
            Some(if has_all { StreamId::MAX } else { late[..done].last().copied().unwrap_or_default() });
        done
    }

    fn deliver_new(
        &mut self,
        entry: &Entry<'_>,
        now_ms: i64,
        around: &mut Around<'_, '_>,
        served: &mut Served,
    ) {
        match self.options.claim_idle_ms {
            None => write::entry(around.reply, entry),
            Some(_) => write::delivered_entry(around.reply, entry, 0, 0),
        }
        if !self.options.no_ack {
            self.deliver(entry.id, now_ms, 1, served);
        }
    }

    /// The pending entries that the option CLAIM selects, longest idle first.
    fn idle(&mut self, now_ms: i64) -> Vec<StreamId> {
        let Some(idle_ms) = self.options.claim_idle_ms else { return Vec::new() };
        self.group.index_by_time();
        let idle = self.group.delivered_until(now_ms.saturating_sub(idle_ms));
        idle.filter(|id| self.view.contains(self.log, *id)).take(self.options.count).collect()
    }

    /// Delivers pending entries to the consumer. Each of them must still be in the stream.
    fn claim(&mut self, ids: &[StreamId], around: &mut Around<'_, '_>, served: &mut Served) {
        let now_ms = around.now.wall.millis();
        for id in ids {
            let Some(before) = self.group.pending(*id).copied() else {
                continue;
            };
            let idle_ms = now_ms.saturating_sub(before.delivered_ms);
            self.view.with_entry(self.log, *id, |it| {
                write::delivered_entry(around.reply, it, idle_ms, before.deliveries)
            });
            self.deliver(*id, now_ms, before.deliveries.saturating_add(1), served);
        }
        if !ids.is_empty() {
            self.group.consumer_mut(self.consumer).active_ms = Some(now_ms);
        }
    }

    /// Moves the group's position to an entry.
    fn advance(&mut self, id: StreamId, served: &mut Served) {
        let group = &mut *self.group;
        group.entries_read = self.log.entries_read_at(group.last_id, group.entries_read, id);
        group.last_id = id;
        served.progress = Some((id, group.entries_read));
    }

    fn deliver(&mut self, id: StreamId, now_ms: i64, deliveries: i64, served: &mut Served) {
        let pending = Pending { consumer: self.consumer, delivered_ms: now_ms, deliveries };
        self.group.assign(id, pending);
        self.allowance.spend();
        served.delivered += 1;
        if self.wanted {
            served.deliveries.push((id, now_ms, deliveries));
        }
    }

    /// Delivers the consumer's pending entries again. Those that have been deleted are returned without
    /// fields.
    fn read_again(&mut self, after: StreamId, key: &[u8], around: &mut Around<'_, '_>, served: &mut Served) {
        served.answered = true;
        let Some(start) = after.next() else { return };
        let pending = self.group.consumer(self.consumer).pending_from(start);
        let found: Vec<StreamId> = pending.take(self.options.count).collect();
        Answer::begin_stream(around.reply, key);
        let mark = around.reply.deferred_array();
        let last = found.iter().position(|id| {
            self.deliver_again(*id, around, served);
            !self.allowance.allows_more(around.reply)
        });
        around.reply.close(mark, last.map_or(found.len(), |last| last + 1));
    }

    fn deliver_again(&mut self, id: StreamId, around: &mut Around<'_, '_>, served: &mut Served) {
        let pending = self.group.pending(id).copied();
        match pending
            .filter(|_| self.view.with_entry(self.log, id, |it| write::entry(around.reply, it)).is_some())
        {
            Some(before) => {
                self.deliver(id, around.now.wall.millis(), before.deliveries.saturating_add(1), served)
            }
            None => {
                around.reply.array(2);
                write::id(around.reply, id);
                around.reply.null_array();
            }
        }
    }
}

/// Reports what was done. Clients that watch or wait for the key are not notified, because the entries are
/// unchanged.
fn propagate(call: &mut Call<'_>, party: Party<'_>, served: &Served) {
    if served.created {
        call.engine.changes += 1;
        call.event(Class::Stream, "xgroup-createconsumer", &party.key);
        party.propagate_created(call);
    }
    if served.progress.is_some() || served.late_until.is_some() {
        call.record_stream(
            &party.key,
            StreamEdit::Read(party.group, served.late_until.unwrap_or(StreamId::MAX)),
        );
    }
    if served.delivered == 0 && served.progress.is_none() {
        return;
    }
    call.engine.changes += 1;
    party.propagate_delivered(call, &served.deliveries, served.last_id);
    if let Some((last_id, entries_read)) = served.progress {
        party.propagate_progress(call, last_id, entries_read);
    }
}
