//! Writing streams: nodes as they are, then counts and IDs, then groups, then idempotent producers.

use crate::dump::form::Form;
use crate::dump::writer::Writer;
use crate::types::stream::{Figures, Group, Stream, StreamId, StreamPart};

pub(super) fn write(out: &mut Writer, form: Form, stream: &Stream) {
    out.length(stream.log().node_count() as u64);
    stream.each_part(|one| part(out, form, one));
}

/// Appends a part of a stream. The number of nodes must come before the first part.
pub(super) fn part(out: &mut Writer, form: Form, part: StreamPart<'_>) {
    match part {
        StreamPart::Node(node) => {
            out.packed(&id_bytes(node.base));
            out.listpack(node.bytes());
        }
        StreamPart::Figures(figures, groups) => write_figures(out, figures, groups),
        StreamPart::Group(name, group) => {
            out.text(name);
            write_group(out, form, group);
        }
        _ if !form.has_producers() => {}
        StreamPart::ProducerLimits(limits, producers) => {
            for number in [limits.duration_s(), limits.ids_max(), producers as u64] {
                out.length(number);
            }
        }
        StreamPart::Producer(name, producer) => {
            out.text(name);
            out.length(producer.len() as u64);
            for (idempotent_id, entry) in producer.iter() {
                out.text(idempotent_id);
                id(out, entry);
            }
        }
        StreamPart::ProducerCounts(counts) => {
            out.length(counts.added);
            out.length(counts.duplicates);
        }
    }
}

fn write_figures(out: &mut Writer, figures: &Figures, groups: usize) {
    out.length(figures.len as u64);
    for known in [figures.last_id, figures.first_id, figures.max_deleted_id] {
        id(out, known);
    }
    out.length(figures.entries_added);
    out.length(groups as u64);
}

/// Writes an ID as two numbers.
fn id(out: &mut Writer, id: StreamId) {
    out.length(id.ms);
    out.length(id.seq);
}

/// An ID as 16 bytes in big endian, which have the same order as IDs.
fn id_bytes(id: StreamId) -> [u8; 16] {
    (u128::from(id.ms) << 64 | u128::from(id.seq)).to_be_bytes()
}

fn write_group(out: &mut Writer, form: Form, group: &Group) {
    id(out, group.last_id);
    // -1 means that the number is not known.
    out.length(group.entries_read.unwrap_or(-1) as u64);
    out.length(group.pending_len() as u64);
    for (id, pending) in group.pending_from(StreamId::MIN) {
        out.raw(&id_bytes(id));
        out.raw(&pending.delivered_ms.to_le_bytes());
        out.length(pending.deliveries as u64);
    }
    if form == Form::StreamNacked {
        write_consumers(out, form, group, &[]);
        write_ids(out, group.nacked().len(), group.nacked());
    } else {
        write_consumers(out, form, group, &group.nacked().collect::<Vec<_>>());
    }
}

/// `adopted` are pending entries without a consumer, for a form that cannot express that. A consumer with an
/// empty name gets them. Their time of delivery is 0, so they can be claimed at once.
fn write_consumers(out: &mut Writer, form: Form, group: &Group, adopted: &[StreamId]) {
    let adds_one = !adopted.is_empty() && group.find_consumer(b"").is_none();
    out.length(group.consumers().len() as u64 + u64::from(adds_one));
    if adds_one {
        write_consumer(out, form, b"", 0, None);
        write_ids(out, adopted.len(), adopted.iter().copied());
    }
    for consumer in group.consumers() {
        let adopted = if consumer.name().is_empty() { adopted } else { &[] };
        write_consumer(out, form, consumer.name(), consumer.seen_ms, consumer.active_ms);
        let ids = consumer.pending_from(StreamId::MIN).chain(adopted.iter().copied());
        write_ids(out, consumer.pending_len() + adopted.len(), ids);
    }
}

fn write_consumer(out: &mut Writer, form: Form, name: &[u8], seen_ms: i64, active_ms: Option<i64>) {
    out.text(name);
    out.raw(&seen_ms.to_le_bytes());
    if form != Form::Stream {
        out.raw(&active_ms.unwrap_or(-1).to_le_bytes());
    }
}

fn write_ids(out: &mut Writer, count: usize, ids: impl Iterator<Item = StreamId>) {
    out.length(count as u64);
    ids.for_each(|id| out.raw(&id_bytes(id)));
}
