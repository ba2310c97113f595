//! Makes the real stream what the cells say, after an operation from elsewhere.

use seawall_data::types::stream::{Group, Log, NodeLimits, Pending, Stream, StreamId};
use smallvec::SmallVec;

use super::{figures, stream_of};
use crate::format::cell::Payload;
use crate::format::codec::{Buffer, Input};
use crate::format::kind::PartKind;
use crate::format::stream::{Delivery, Share, StreamElement};
use crate::store::applying::Applier;
use crate::store::tables::edit;

/// The defaults of `stream-node-max-bytes` and `stream-node-max-entries`.
const NODE_LIMITS: NodeLimits = NodeLimits { bytes_max: 4096, entries_max: 100 };

/// Sets an entry, or removes it if there is no payload.
pub fn write_entry(log: &mut Log, id: StreamId, payload: Option<&[u8]>) {
    let Some(payload) = payload else {
        log.delete(id);
        return;
    };
    let words = SmallVec::<&[u8], 16>::from_iter(Input(payload).checked_items(Input::text));
    log.insert(id, words.iter().copied(), NODE_LIMITS);
}

impl Applier<'_> {
    fn edit_stream(&mut self, change: impl FnOnce(&mut Stream)) {
        self.with_target(PartKind::Stream, |it| edit(it.database, &it.key, it.clock, change));
    }

    /// Shows an element that is no entry, when its cells have been stored. `payload` is that of its latest cell.
    pub(in crate::store) fn show_in_stream(
        &mut self,
        element: StreamElement<'_>,
        payload: Option<Payload<'_>>,
    ) {
        let Some(name) = element.group() else { return self.edit_stream(|_| ()) };
        let former = self.consumer_at(element);
        let position = self.open.stored(PartKind::Stream).and_then(|it| it.positions(name).pop());
        self.edit_stream(|stream| {
            if stream.groups().get(name).is_none() {
                stream.groups_mut().create(name, Group::default());
            }
            let Some(mut group) = stream.edit_group(name) else { return };
            (group.last_id, group.entries_read) =
                position.as_ref().map(|it| (it.last_id, it.entries_read)).unwrap_or_default();
            show_in_group(&mut group, element, payload.map(|it| it.bytes));
        });
        self.remove_unused(name, former.as_deref(), position.is_some());
    }

    /// The consumer that an element stands for, or to which it is pending at the moment.
    fn consumer_at(&self, element: StreamElement<'_>) -> Option<Buffer> {
        match element {
            StreamElement::Consumer(_, consumer) => Some(Buffer::from(consumer)),
            StreamElement::Pending(group, id) => {
                let group = stream_of(self.view().value(PartKind::Stream)?)?.groups().get(group)?;
                Some(Buffer::from(group.consumer_name(group.pending(id)?)))
            }
            _ => None,
        }
    }

    /// Removes a consumer and then its group, if nothing stands for them any more.
    fn remove_unused(&mut self, name: &[u8], consumer: Option<&[u8]>, has_position: bool) {
        let stored = self.open.stored(PartKind::Stream);
        let without_cell =
            consumer.filter(|it| !stored.is_some_and(|all| all.has(StreamElement::Consumer(name, it))));
        if has_position && without_cell.is_none() {
            return;
        }
        let mut is_removed = false;
        self.edit_stream(|stream| {
            let is_empty = stream.edit_group(name).is_some_and(|mut group| {
                without_cell.into_iter().for_each(|consumer| remove_if_idle(&mut group, consumer));
                group.consumers().len() == 0
            });
            is_removed = is_empty && !has_position && stream.groups_mut().remove(name);
        });
        // Clients that wait for the group have to be woken.
        self.note_change(PartKind::Stream, false, is_removed);
    }

    /// Gives the stream the figures that its cells say, after all operations.
    pub(in crate::store) fn finish_stream(&mut self) {
        let shares = self.open.stored(PartKind::Stream).map(|it| it.shares()).unwrap_or_default();
        self.edit_stream(|stream| {
            let mut log = stream.log_mut();
            let Share { last_id, entries_added, max_deleted_id, .. } = figures(&shares, &log);
            log.set_figures(last_id, Some(entries_added), Some(max_deleted_id));
        });
    }
}

fn show_in_group(group: &mut Group, element: StreamElement<'_>, payload: Option<&[u8]>) {
    match (element, payload) {
        (StreamElement::Consumer(_, name), Some(payload)) => {
            group.consumer_or_new(name, Input(payload).signed().unwrap_or(0));
        }
        (StreamElement::Pending(_, id), _) => match payload.and_then(Delivery::parse) {
            Some(delivery) => assign(group, id, delivery),
            None => _ = group.acknowledge(id),
        },
        _ => {}
    }
}

fn assign(group: &mut Group, id: StreamId, Delivery { consumer, delivered_ms, deliveries }: Delivery<'_>) {
    let (consumer, _) = group.consumer_or_new(consumer, delivered_ms);
    group.assign(id, Pending { consumer, delivered_ms, deliveries });
    let times = group.consumer_mut(consumer);
    (times.seen_ms, times.active_ms) =
        (times.seen_ms.max(delivered_ms), times.active_ms.max(Some(delivered_ms)));
}

fn remove_if_idle(group: &mut Group, name: &[u8]) {
    if group.find_consumer(name).is_some_and(|it| group.consumer(it).pending_len() == 0) {
        group.remove_consumer(name);
    }
}
