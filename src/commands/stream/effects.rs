//! What consumer group commands propagate. As in Redis, it is not the request but its result: which consumer
//! has which entries.
//!
//! XREADGROUP, XCLAIM and XAUTOCLAIM depend on the clock and on earlier deliveries. So they propagate these
//! commands instead:
//!
//! - XCLAIM, with the delivery time and count, for entries that a consumer got
//! - XACK for pending entries that are no longer in the stream
//! - XGROUP SETID for the group's new position
//! - XGROUP CREATECONSUMER for a new consumer

use seawall_data::keyspace::Key;
use seawall_data::types::stream::{IdText, Removed, StreamId};
use seawall_engine::Call;
use seawall_engine::regions::StreamEdit;

/// A delivery: the entry, its time in Unix milliseconds, and the delivery count.
pub(super) type Delivery = (StreamId, i64, i64);

/// The consumer that the propagated commands are about.
#[derive(Clone, Copy)]
pub(super) struct Party<'a> {
    pub(super) key: Key<'a>,
    pub(super) group: &'a [u8],
    pub(super) consumer: &'a [u8],
}

impl Party<'_> {
    /// Propagates that the consumer was created.
    pub(super) fn propagate_created(&self, call: &mut Call<'_>) {
        call.record_stream(&self.key, StreamEdit::Consumer(self.group, self.consumer));
        call.propagate(&[b"XGROUP", b"CREATECONSUMER", self.key.bytes, self.group, self.consumer]);
    }

    /// Propagates that entries were delivered to the consumer. `last_id` is the group's last ID after that.
    pub(super) fn propagate_delivered(
        &self,
        call: &mut Call<'_>,
        deliveries: &[Delivery],
        last_id: StreamId,
    ) {
        if call.is_in_region() {
            let ids = Vec::from_iter(deliveries.iter().map(|(id, ..)| *id));
            call.record_stream(&self.key, StreamEdit::Pending(self.group, &ids));
        }
        for alike in deliveries.chunk_by(|a, b| (a.1, a.2) == (b.1, b.2)) {
            self.propagate_group(call, alike, last_id);
        }
    }

    /// Propagates one XCLAIM for entries with the same delivery time and count.
    fn propagate_group(&self, call: &mut Call<'_>, alike: &[Delivery], last_id: StreamId) {
        let Some((_, delivered_ms, deliveries)) = alike.first() else { return };
        let texts: Vec<Vec<u8>> = alike.iter().map(|(id, ..)| text(*id)).collect();
        let (mut time, mut count) = (itoa::Buffer::new(), itoa::Buffer::new());
        let mut words: Vec<&[u8]> = vec![b"XCLAIM", self.key.bytes, self.group, self.consumer, b"0"];
        words.extend(texts.iter().map(Vec::as_slice));
        words.extend([b"TIME", time.format(*delivered_ms).as_bytes()]);
        words.extend([b"RETRYCOUNT", count.format(*deliveries).as_bytes()]);
        let mut last = IdText::default();
        words.extend([&b"FORCE"[..], b"JUSTID", b"LASTID", last_id.text(&mut last)]);
        call.propagate(&words);
    }

    /// Propagates that pending entries were found to be no longer in the stream, and left the pending list.
    pub(super) fn propagate_forgotten(&self, call: &mut Call<'_>, ids: &[StreamId]) {
        call.record_stream(&self.key, StreamEdit::Pending(self.group, ids));
        propagate_ids(call, &[b"XACK", self.key.bytes, self.group], ids);
    }

    /// Propagates the group's new position.
    pub(super) fn propagate_progress(
        &self,
        call: &mut Call<'_>,
        last_id: StreamId,
        entries_read: Option<i64>,
    ) {
        let (mut last, mut read) = (IdText::default(), itoa::Buffer::new());
        let read = read.format(entries_read.unwrap_or(-1)).as_bytes();
        let last = last_id.text(&mut last);
        call.propagate(&[b"XGROUP", b"SETID", self.key.bytes, self.group, last, b"ENTRIESREAD", read]);
    }
}

/// Tells a region that entries were removed, and that they were acknowledged in some groups.
pub(super) fn record_removed(call: &mut Call<'_>, key: &Key<'_>, removed: &Removed) {
    call.record_stream(key, StreamEdit::Removed(&removed.entries));
    removed
        .references
        .iter()
        .for_each(|(group, ids)| call.record_stream(key, StreamEdit::Pending(group, ids)));
}

/// Propagates that entries were removed, and that they were acknowledged in some groups.
pub(super) fn propagate_removed(call: &mut Call<'_>, key: &Key<'_>, removed: &Removed) {
    propagate_ids(call, &[b"XDEL", key.bytes], &removed.entries);
    for (group, ids) in &removed.references {
        propagate_ids(call, &[b"XACK", key.bytes, group], ids);
    }
}

/// The script with which replicas get XNACK. Its arguments are the group, the delivery count and the IDs. A
/// server without XNACK gives the entries to a consumer with an empty name, as delivered in 1970. So they can
/// be claimed at once there too. The script asks first, because an older Seawall stops at an unknown command.
const NACK_OR_CLAIM: &[u8] = b"local key, group, count = KEYS[1], ARGV[1], ARGV[2] \
    if redis.call('COMMAND', 'INFO', 'XNACK')[1] then \
    redis.call('XNACK', key, group, 'FAIL', 'RETRYCOUNT', count, 'FORCE', 'IDS', #ARGV - 2, unpack(ARGV, 3)) else \
    for i = 3, #ARGV do redis.call('XCLAIM', key, group, '', 0, ARGV[i], 'TIME', 0, 'RETRYCOUNT', count, 'FORCE', 'JUSTID') end end";

/// The maximum number of IDs for [`NACK_OR_CLAIM`]. Lua unpacks fewer than 8000 values.
const SCRIPT_IDS_MAX: usize = 1000;

/// Propagates that entries were given back to a group, in this order and with these delivery counts.
pub(super) fn propagate_nacked(call: &mut Call<'_>, key: &Key<'_>, group: &[u8], nacked: &[(StreamId, i64)]) {
    if !call.has_followers() {
        return;
    }
    for alike in nacked.chunk_by(|a, b| a.1 == b.1).flat_map(|alike| alike.chunks(SCRIPT_IDS_MAX)) {
        let texts: Vec<Vec<u8>> = alike.iter().map(|(id, _)| text(*id)).collect();
        let ids: Vec<&[u8]> = texts.iter().map(Vec::as_slice).collect();
        let (mut count, mut len) = (itoa::Buffer::new(), itoa::Buffer::new());
        let (count, len) = (count.format(alike[0].1).as_bytes(), len.format(ids.len()).as_bytes());
        let plain: [&[u8]; 9] =
            [b"XNACK", key.bytes, group, b"FAIL", b"RETRYCOUNT", count, b"FORCE", b"IDS", len];
        call.propagate_to_log(&[&plain[..], &ids].concat());
        let script: [&[u8]; 6] = [b"EVAL", NACK_OR_CLAIM, b"1", key.bytes, group, count];
        call.propagate_to_replicas(&[&script[..], &ids].concat());
    }
}

/// Propagates commands that begin with the words `begin` and end with IDs.
fn propagate_ids(call: &mut Call<'_>, begin: &[&[u8]], ids: &[StreamId]) {
    for ids in ids.chunks(IDS_MAX) {
        let texts: Vec<Vec<u8>> = ids.iter().map(|id| text(*id)).collect();
        let words: Vec<&[u8]> = begin.iter().copied().chain(texts.iter().map(Vec::as_slice)).collect();
        call.propagate(&words);
    }
}

/// The maximum number of IDs in one propagated command. Every server accepts many more arguments.
const IDS_MAX: usize = 10_000;

fn text(id: StreamId) -> Vec<u8> {
    id.text(&mut IdText::default()).to_vec()
}
