//! Removing entries to which consumer groups still refer.
//!
//! A group refers to two kinds of entries: those that it has delivered and that are not acknowledged, and
//! those that it has not read yet.

use std::collections::BTreeMap;

use super::Stream;
use super::choice::Choice;
use super::group::Group;
use super::id::StreamId;
use super::log::Log;
use super::passed::Passed;
use super::trim::Keep;

/// What happens to the references of groups when an entry is removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum References {
    /// KEEPREF: the references stay.
    #[default]
    Keep,
    /// DELREF: the references are removed with the entry.
    Delete,
    /// ACKED: an entry that has references is not removed.
    Respect,
}

/// What a removal has changed, in addition to removing the oldest entries. It must be replicated, so that
/// replicas change the same.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Removed {
    /// The deleted entries.
    pub entries: Vec<StreamId>,
    /// The removed references, by the name of their group.
    pub references: BTreeMap<Box<[u8]>, Vec<StreamId>>,
}

/// The result of removing one entry.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Removal {
    /// The entry does not exist.
    Missing,
    /// The entry was removed.
    Done,
    /// The entry was not removed, because a group refers to it.
    Referenced,
}

/// The options of a trimming.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Trimming {
    /// Which entries to keep.
    pub keep: Keep,
    /// Whether only whole nodes are removed. It has an effect only with [`References::Keep`].
    pub whole_nodes: bool,
    /// The most entries to remove if only whole nodes are removed; 0 for no limit.
    pub limit: u64,
    /// What happens to the references of groups.
    pub references: References,
}

/// The groups of a stream, to ask which entries they refer to.
pub(super) struct Referrers<'a> {
    groups: Vec<&'a Group>,
    /// The last entry that all groups have read. Later entries have a reference.
    pub(super) delivered_by_all: StreamId,
}

impl<'a> Referrers<'a> {
    pub(super) fn of(stream: &'a Stream) -> Referrers<'a> {
        let groups: Vec<&Group> = stream.groups().iter().map(|(_, group)| group).collect();
        let delivered_by_all = groups.iter().map(|group| group.last_id).min().unwrap_or(StreamId::MAX);
        Referrers { groups, delivered_by_all }
    }

    pub(super) fn refer_to(&self, id: StreamId) -> bool {
        id > self.delivered_by_all || self.have_pending(id)
    }

    fn have_pending(&self, id: StreamId) -> bool {
        self.groups.iter().any(|group| group.pending(id).is_some())
    }
}

impl Stream {
    /// Removes an entry, and records the changes in `removed`.
    pub fn remove(&mut self, id: StreamId, references: References, removed: &mut Removed) -> Removal {
        match references {
            References::Respect if Referrers::of(self).refer_to(id) => return Removal::Referenced,
            References::Delete => self.forget_references(&[id], removed),
            _ => {}
        }
        if !self.log_mut().delete(id) {
            return Removal::Missing;
        }
        removed.entries.push(id);
        Removal::Done
    }

    /// Removes the references to these entries. The IDs must be ascending.
    fn forget_references(&mut self, ids: &[StreamId], removed: &mut Removed) {
        let (Some(first), Some(last)) = (ids.first(), ids.last()) else { return };
        let found = self.groups().iter().filter_map(|(name, group)| {
            let pending = if group.pending_len() < ids.len() {
                let near = group.pending_from(*first).map(|(id, _)| id).take_while(|id| id <= last);
                near.filter(|id| ids.binary_search(id).is_ok()).collect::<Vec<_>>()
            } else {
                ids.iter().copied().filter(|id| group.pending(*id).is_some()).collect()
            };
            (!pending.is_empty()).then(|| (Box::from(name), pending))
        });
        let found: Vec<(Box<[u8]>, Vec<StreamId>)> = found.collect();
        for (name, ids) in found {
            if let Some(mut group) = self.edit_group(&name) {
                ids.iter().for_each(|id| _ = group.acknowledge(*id));
            }
            removed.references.entry(name).or_default().extend(ids);
        }
    }

    /// Trims the stream and returns the number of removed entries. `removed` does not get those from the
    /// beginning of the stream, before the first entry that stays: replicas remove them with an exact
    /// trimming.
    pub fn trim(&mut self, trimming: &Trimming, removed: &mut Removed) -> usize {
        let Trimming { keep, whole_nodes, limit, references } = *trimming;
        if references == References::Keep {
            return self.log_mut().trim(keep, whole_nodes, limit);
        }
        let (oldest, others) = self.chosen(trimming);
        if references == References::Delete && self.groups().pending_len() > 0 {
            // Only the IDs with a reference are collected, since those of all entries may not fit into memory.
            let (mut ids, referrers) = (Vec::new(), Referrers::of(self));
            self.log()
                .visit(Log::ALL, oldest, |it| ids.extend(referrers.have_pending(it.id).then_some(it.id)));
            self.forget_references(&ids, removed);
        }
        let left = self.log().len() - oldest;
        let mut log = self.log_mut();
        log.trim(Keep::Newest(left as u64), false, 0);
        others.iter().for_each(|id| _ = log.delete(*id));
        let trimmed = oldest + others.len();
        removed.entries.extend(others);
        trimmed
    }

    /// Chooses what a trimming removes: the number of entries from the beginning of the stream, and the IDs
    /// of others that come after an entry that stays.
    fn chosen(&mut self, trimming: &Trimming) -> (usize, Vec<StreamId>) {
        if trimming.references != References::Respect {
            let mut nothing = Passed::default();
            let mut choice = Choice::new(self.log(), trimming, None, &mut nothing);
            choice.run();
            return (choice.oldest, choice.others);
        }
        let mut passed = self.log_mut().passed.take().unwrap_or_default();
        passed.collect(self.groups());
        let mut choice = Choice::new(self.log(), trimming, Some(Referrers::of(self)), &mut passed);
        let stop = choice.run();
        let chosen = (choice.oldest, choice.others);
        passed.settle(stop, self.groups());
        self.log_mut().passed = Some(passed);
        chosen
    }
}
