//! Records the changes of a stream. The real stream has them already, and tells what each element is now.

use seawall_data::types::stream::{Consumer, Group, Log, Pending, Stream, StreamId};

use super::{figures, spans_in, stream_of, sum_of};
use crate::format::cell::{Cell, Cells, Payload};
use crate::format::codec::{Buffer, Dot, Output};
use crate::format::kind::PartKind;
use crate::format::stream::{self, Delivery, Known, Position, Share, Span, StreamElement};
use crate::store::element::OpenKey;
use crate::store::recording::{Recorder, Write};
use crate::store::stored::Stored;

/// What a command has done to a stream. The slices of bytes are the name of a group, and that of a consumer.
#[doc(hidden)]
#[derive(Clone, Copy)]
#[non_exhaustive]
pub enum StreamEdit<'a> {
    /// This entry was added. A trimming may have removed it again.
    Added(StreamId),
    /// Those of these entries that are gone were removed.
    Removed(&'a [StreamId]),
    /// The last ID and the counters were set.
    Figures,
    /// The group was created, destroyed, or given a position.
    Group(&'a [u8]),
    /// The group has read new entries. It has got all its late ones up to this ID.
    Read(&'a [u8], StreamId),
    /// The consumer was created or removed. Its pending entries must be recorded before its removal.
    Consumer(&'a [u8], &'a [u8]),
    /// These entries were delivered, or are no longer pending.
    Pending(&'a [u8], &'a [StreamId]),
}

impl Recorder<'_> {
    /// Records a change of the key's stream.
    #[doc(hidden)]
    pub fn stream_edited(self, edit: StreamEdit<'_>) {
        let former_writers = match edit {
            StreamEdit::Added(_) => self.former_writers(),
            _ => Vec::new(),
        };
        self.edited(false, |write, _, value| {
            let Some(stream) = stream_of(value) else { return };
            // After a concurrent DEL, a stream may exist only by a group or an entry. It must outlast them, as it does here.
            if write.is_new || !write.of_stream(|stored| stored.has(StreamElement::Figures)) {
                write.write_share(Share { since: write.dot.time, ..Share::NONE }, 0, stream.log(), |_| false);
            }
            write.edit_stream(stream, edit, &former_writers);
        });
    }

    /// The earlier writers of this region that have a share in the stream, although none of their entries is left.
    fn former_writers(&self) -> Vec<u64> {
        let (tables, vector) = (&self.store.tables, &self.store.vector);
        let stream = self.database.get(&self.key).and_then(|entry| stream_of(entry.value()));
        let head = tables.head(self.database, self.db, &self.key);
        let (Some(stream), Some(part), Some(own)) = (stream, head.part(PartKind::Stream), self.batch.dot())
        else {
            return Vec::new();
        };
        let is_former = |(writer, share): &(u64, Share)| {
            share.last_id < stream.log().figures().first_id
                && *writer != own.writer
                && vector.region_of(*writer) == vector.region_of(own.writer)
        };
        tables
            .stored(self.db, self.key.bytes, part)
            .shares()
            .into_iter()
            .filter(is_former)
            .map(|it| it.0)
            .collect()
    }
}

/// The share of a writer that has made a stream as it is.
fn whole_share(log: &Log) -> Share {
    let it = log.figures();
    Share {
        first_id: StreamId::MIN,
        last_id: it.last_id,
        entries_added: it.entries_added,
        max_deleted_id: it.max_deleted_id,
        since: 0,
    }
}

/// The part of a replaced span that may still have entries.
fn span_left(span: Span, log: &Log) -> Option<Span> {
    let last_id = span.last_id.min(log.last_live_id());
    let has_entries = !log.is_empty() && span.first_id.max(log.figures().first_id) <= last_id;
    has_entries.then_some(Span { last_id, ..span })
}

/// The spans that follow a share in its payload. If the share was ever replaced, one of them is its own, and stores when.
fn spans_kept(replaced: &[Span], own: Span, log: &Log) -> Vec<Span> {
    let earlier = replaced.iter().find(|it| it.name == own.name);
    let until = earlier.map_or(0, |it| it.replaced_at).max(own.replaced_at);
    let others = replaced.iter().filter(|it| it.name != own.name).filter_map(|it| span_left(*it, log));
    others.chain((until > 0).then_some(Span { until, ..own })).collect()
}

/// The position of a group that has no late entries.
fn position_now(group: &Group, log: &Log, spans: &[Span]) -> Position {
    Position {
        last_id: group.last_id,
        entries_read: group.entries_read,
        skipped_id: Some(group.last_id).filter(|id| *id > log.figures().last_id).unwrap_or_default(),
        known: spans
            .iter()
            .map(|it| Known { share: it.name, id: it.last_id, time: Some(it.until) })
            .collect(),
    }
}

fn payload_of_consumer(consumer: &Consumer) -> Buffer {
    let mut out = Buffer::new();
    out.signed(consumer.seen_ms);
    out
}

fn payload_of_pending(group: &Group, pending: &Pending) -> Buffer {
    let Pending { delivered_ms, deliveries, .. } = *pending;
    Delivery { consumer: group.consumer_name(pending), delivered_ms, deliveries }.encode()
}

/// Stores the cells that are not implied, for a stream that one write has made as a whole.
pub fn create_cells(open: &mut OpenKey<'_>, stream: &Stream, dot: Dot) {
    let mut store = |element: StreamElement<'_>, payload: Buffer| {
        let name = element.name();
        let element = open.load(PartKind::Stream, &name);
        open.save(&element, &[Cell::value(dot, Payload::of(&payload))]);
    };
    let share = Share { since: dot.time, ..whole_share(stream.log()) };
    store(StreamElement::Figures, share.encode(&[]));
    for (name, group) in stream.groups().iter() {
        let position = position_now(group, stream.log(), &[share.span(dot)]);
        store(StreamElement::Group(name), position.encode());
        group
            .consumers()
            .for_each(|it| store(StreamElement::Consumer(name, it.name()), payload_of_consumer(it)));
        for (id, pending) in group.pending_from(StreamId::MIN) {
            store(StreamElement::Pending(name, id), payload_of_pending(group, pending));
        }
    }
}

impl Write<'_> {
    fn edit_stream(&mut self, stream: &Stream, edit: StreamEdit<'_>, former_writers: &[u64]) {
        let log = stream.log();
        match edit {
            StreamEdit::Added(id) => {
                let room = &mut Buffer::new();
                if log.with_entry(id, |entry| stream::write_entry(entry, room)).is_some() {
                    self.write_in_stream(StreamElement::Entry(id), Some(room));
                }
                self.update_share(log, Some(id), former_writers);
            }
            StreamEdit::Removed(ids) => {
                // A client may name 0-0, which is no entry's ID.
                let ids = ids.iter().filter(|id| !id.is_zero());
                let gone = ids.filter(|id| **id < log.figures().first_id || !log.contains(**id));
                gone.for_each(|id| self.write_in_stream(StreamElement::Entry(*id), None));
                self.update_share(log, None, &[]);
            }
            StreamEdit::Figures => self.write_figures(log),
            StreamEdit::Group(name) => self.write_group(stream, name),
            StreamEdit::Read(name, late_until) => self.write_read(stream, name, late_until),
            StreamEdit::Consumer(name, consumer) => self.write_consumer(stream, name, consumer),
            StreamEdit::Pending(name, ids) => ids.iter().for_each(|id| self.write_pending(stream, name, *id)),
        }
    }

    fn of_stream<'s, T: Default>(&'s mut self, read: impl FnOnce(Stored<'s>) -> T) -> T {
        self.open.stored(PartKind::Stream).map(read).unwrap_or_default()
    }

    fn write_in_stream(&mut self, element: StreamElement<'_>, payload: Option<&[u8]>) {
        self.element(PartKind::Stream, &element.name(), payload.map(Payload::of));
    }

    /// This writer's share. A replaced one goes on while it has a span, or each XSETID would leave another span. The second
    /// value is the present time if it does so now, and otherwise 0.
    fn own_share(&mut self, shares: &[(u64, Share)]) -> (Share, u64) {
        let Dot { writer, time } = self.dot;
        if let Some((_, share)) = shares.iter().find(|(it, _)| *it == writer) {
            return (*share, 0);
        }
        let spans = self.of_stream(Stored::spans).into_iter().filter(|it| it.writer == writer);
        let latest = spans.max_by_key(|it| it.until);
        latest.map_or((Share { since: time, ..Share::NONE }, 0), |span| (span.continued(), time))
    }

    /// Shares only add to the figures, so lower ones need a share that replaces all.
    fn write_figures(&mut self, log: &Log) {
        let (shares, real) = (self.of_stream(Stored::shares), whole_share(log));
        if !sum_of(&shares).exceeds(real) {
            return self.update_share(log, None, &[]);
        }
        let (Share { first_id, since, .. }, _) = self.own_share(&shares);
        self.write_share(Share { first_id, since, ..real }, self.dot.time, log, |_| false);
    }

    /// Makes this writer's share what the figures have beyond those of the others. It takes over the shares of
    /// `former_writers`, or a capped stream would grow with each restart.
    fn update_share(&mut self, log: &Log, added: Option<StreamId>, former_writers: &[u64]) {
        let (mut others, real, writer) = (self.of_stream(Stored::shares), whole_share(log), self.dot.writer);
        if added.is_none() && (Share { first_id: real.first_id, ..figures(&others, log) }) == real {
            return;
        }
        let (own, replaced_at) = self.own_share(&others);
        let stays = |it: u64| it != writer && !former_writers.contains(&it);
        others.retain(|(it, _)| stays(*it));
        let of_others = sum_of(&others);
        let share = Share {
            first_id: added.map_or(own.first_id, |id| id.min(own.first_id)),
            last_id: if real.last_id > of_others.last_id { real.last_id } else { own.last_id },
            entries_added: real.entries_added.saturating_sub(of_others.entries_added),
            max_deleted_id: real.max_deleted_id,
            since: own.since,
        };
        self.write_share(share, replaced_at, log, stays);
    }

    /// Writes this writer's share, and removes those of the writers that do not stay.
    fn write_share(&mut self, share: Share, replaced_at: u64, log: &Log, stays: impl Fn(u64) -> bool) {
        let (name, span) = (StreamElement::Figures.name(), share.span(self.dot));
        let spans =
            self.of_stream(|stored| spans_in(stored.cells(&name).filter(|cell| !stays(cell.dot.writer))));
        let payload = share.encode(&spans_kept(&spans, Span { replaced_at, ..span }, log));
        let (element, mut cells) = (self.open.load(PartKind::Stream, &name), Cells::new());
        element.read_cells(false, &self.open.tables.numbers, &mut cells);
        let own = Cell::value(self.dot, Payload::of(&payload));
        let removed = cells.iter().filter(|cell| !stays(cell.dot.writer)).map(Cell::id);
        self.operations.write(PartKind::Stream, &name, removed, &[own]);
        cells.retain(|cell| stays(cell.dot.writer));
        cells.push(own);
        self.open.save(&element, &cells);
    }

    /// Writes the position that a client has given a group, or removes the group with all that belongs to it.
    fn write_group(&mut self, stream: &Stream, name: &[u8]) {
        if let Some(group) = stream.groups().get(name) {
            let position = position_now(group, stream.log(), &self.of_stream(Stored::spans));
            return self.write_in_stream(StreamElement::Group(name), Some(&position.encode()));
        }
        let is_of_group =
            |element: &[u8]| StreamElement::parse(element).and_then(StreamElement::group) == Some(name);
        for element in self.of_stream(|stored| stored.names(|element, _| is_of_group(element))) {
            self.element(PartKind::Stream, &element, None);
        }
    }

    fn write_read(&mut self, stream: &Stream, name: &[u8], late_until: StreamId) {
        let Some(group) = stream.groups().get(name) else { return };
        let Some(stored) = self.open.stored(PartKind::Stream) else { return };
        let (spans, earlier) = (stored.spans(), stored.positions(name));
        let mut position = position_now(group, stream.log(), &spans);
        position.skipped_id = earlier.iter().map(|it| it.skipped_id).max().unwrap_or_default();
        for (known, span) in position.known.iter_mut().zip(spans) {
            known.id = known.id.min(late_until).max(stored.passed(&earlier, span, stream.log()));
        }
        self.write_in_stream(StreamElement::Group(name), Some(&position.encode()));
    }

    fn write_consumer(&mut self, stream: &Stream, name: &[u8], consumer: &[u8]) {
        let Some(group) = stream.groups().get(name) else { return };
        // After a concurrent XGROUP DESTROY, a group may exist only by its consumers. It must outlast them, as it does here.
        if !self.of_stream(|stored| stored.has(StreamElement::Group(name))) {
            self.write_group(stream, name);
        }
        let payload = group.find_consumer(consumer).map(|it| payload_of_consumer(group.consumer(it)));
        self.write_in_stream(StreamElement::Consumer(name, consumer), payload.as_deref());
    }

    fn write_pending(&mut self, stream: &Stream, name: &[u8], id: StreamId) {
        let Some(group) = stream.groups().get(name) else { return };
        let element = StreamElement::Pending(name, id);
        // Likewise, a consumer may exist only by this entry.
        let former = self.of_stream(|stored| {
            let latest = stored.cells(&element.name()).max_by_key(|cell| cell.dot)?;
            let consumer = Delivery::parse(latest.payload()?.bytes)?.consumer;
            (!stored.has(StreamElement::Consumer(name, consumer))).then(|| Buffer::from(consumer))
        });
        former.into_iter().for_each(|consumer| self.write_consumer(stream, name, &consumer));
        self.write_in_stream(element, group.pending(id).map(|it| payload_of_pending(group, it)).as_deref());
    }
}
