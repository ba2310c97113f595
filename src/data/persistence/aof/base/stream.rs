//! Writes streams as commands.

use super::commands::Commands;
use crate::dump::{self, VERSION_MIN};
use crate::types::stream::{FEED_NAME, Group, Log, Stream, StreamId};
use crate::types::{ObjectRef, Value};

pub(super) fn write(commands: &mut Commands, key: &[u8], stream: &Stream) {
    // With a change feed, the commands of streams would mean that feed by this name.
    if !can_be_told(stream) || key == FEED_NAME {
        return commands.whole(&[b"RESTORE", key, b"0", &payload(stream)]);
    }
    entries(commands, key, stream.log());
    for (name, group) in stream.groups().iter() {
        commands.begin(b"XGROUP", 6).word(b"CREATE").word(key).word(name).id(group.last_id);
        commands.word(b"ENTRIESREAD").number(group.entries_read.unwrap_or(-1));
        consumers(commands, key, name, group);
    }
}

/// The payload for RESTORE, in the oldest encoding that holds the stream. That may lack the time when a
/// consumer last got an entry, but so do the commands.
pub(super) fn payload(stream: &Stream) -> Vec<u8> {
    dump::payload(Value::Object(ObjectRef::Stream(stream)), VERSION_MIN, false)
}

/// Whether commands can make this stream. They cannot in these cases:
///
/// - It has data about idempotent producers.
/// - A pending entry has no consumer. Only newer servers have a command for that.
/// - A pending entry has been deleted, since XCLAIM drops such an entry.
/// - It has impossible numbers, which RDB files of other servers may contain.
fn can_be_told(stream: &Stream) -> bool {
    let (log, figures) = (stream.log(), stream.log().figures());
    let added = figures.len as u64..=i64::MAX as u64;
    !stream.producers().is_used()
        && !stream.groups().have_nacked()
        && figures.last_id >= log.last_live_id()
        && added.contains(&figures.entries_added)
        && (log.is_empty() || !figures.first_id.is_zero())
        && stream.groups().iter().all(|(_, group)| group_can_be_told(group, log))
}

fn group_can_be_told(group: &Group, log: &Log) -> bool {
    let is_usual = group.entries_read.is_none_or(|read| read >= 0)
        && group.pending_from(StreamId::MIN).all(|(_, p)| p.delivered_ms >= 0 && p.deliveries >= 0);
    is_usual && group.pending_from(StreamId::MIN).all(|(id, _)| log.contains(id))
}

/// Writes the entries, and the numbers that do not follow from them.
fn entries(commands: &mut Commands, key: &[u8], log: &Log) {
    log.visit(Log::ALL, usize::MAX, |entry| {
        commands.begin(b"XADD", 2 + 2 * entry.len()).word(key).id(entry.id);
        entry.words().for_each(|word| _ = commands.item(word));
    });
    if log.is_empty() {
        // Creates an empty stream.
        commands.whole(&[b"XADD", key, b"MAXLEN", b"0", b"0-1", b"x", b"y"]);
    }
    let figures = log.figures();
    commands.begin(b"XSETID", 6).word(key).id(figures.last_id);
    commands.word(b"ENTRIESADDED").number(figures.entries_added);
    commands.word(b"MAXDELETEDID").id(figures.max_deleted_id);
}

fn consumers(commands: &mut Commands, key: &[u8], name: &[u8], group: &Group) {
    for consumer in group.consumers() {
        if consumer.pending_len() == 0 {
            commands.whole(&[b"XGROUP", b"CREATECONSUMER", key, name, consumer.name()]);
        }
        for id in consumer.pending_from(StreamId::MIN) {
            let Some(pending) = group.pending(id) else { continue };
            commands.begin(b"XCLAIM", 11).word(key).word(name).word(consumer.name()).word(b"0").id(id);
            commands.word(b"TIME").number(pending.delivered_ms);
            commands.word(b"RETRYCOUNT").number(pending.deliveries).word(b"JUSTID").word(b"FORCE");
        }
    }
}
