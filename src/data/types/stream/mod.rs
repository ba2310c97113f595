//! Streams: entries with ascending IDs, and groups of consumers that read them together.
//!
//! Entries are stored in nodes (module `node`). A node is one listpack, in the form that RDB files use. The
//! nodes are in an ordered map, except the last one. So adding an entry takes the same time in a stream of
//! any length, and reading from any ID begins after one search.
//!
//! Times and new IDs arrive as arguments. An empty stream still exists, because its last ID and its groups
//! matter.

mod by_name;
mod choice;
mod compacting;
mod entries;
mod group;
mod groups;
mod id;
mod inserting;
mod log;
mod nacked;
mod named_walk;
mod node;
mod node_walk;
mod nodes;
mod passed;
impl Movable for Stream {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        if moves.is_first_visit() {
            self.0.reallocate(Parts::default(), moves.counts);
        }
        self.0.edit().log.nodes.defrag(moves)
    }
}

#[cfg(test)]
mod passed_tests;
mod producer;
mod producers;
mod progress;
mod references;
mod releases;
mod sorting;
mod stored_node;
#[cfg(test)]
mod tests;
mod trim;
mod visiting;
mod walk;
mod weight;

pub use entries::{Entries, EntriesBack};
pub use group::{Consumer, ConsumerId, Group, Pending};
pub use groups::{GroupEdit, Groups};
pub use id::{IdText, StreamId, WantedId};
pub use log::{ENTRY_BYTES_MAX, Figures, IdError, Log, NodeLimits};
pub use node::{Entry, NodeRef, Words};
pub use producer::Producer;
pub use producers::{ProducerCounts, ProducerFigures, ProducerLimits, Producers};
pub use references::{References, Removal, Removed, Trimming};
pub use sorting::Unordered;
pub use trim::Keep;
pub use walk::PartCounts;

use std::cell::RefCell;
use std::ops::{Deref, DerefMut};

use super::block::BlockRules;
use super::shared::{Edit, Shared};
use crate::types::{Movable, Moves};
use walk::{Stage, StreamWalk};

/// The name by which the commands of streams reach the change feed, if there is one.
#[doc(hidden)]
pub const FEED_NAME: &[u8] = b"__feed__";

/// A stream. It has an allocation of its own, so that values of other types stay small.
#[derive(Clone, Debug)]
pub struct Stream(Shared<Parts>);

/// The contents of a stream.
#[derive(Debug, Default)]
pub(in crate::types) struct Parts {
    log: Log,
    groups: Groups,
    producers: Producers,
    /// The state of the walk that shows the stream as it was at one moment, if one is under way.
    walk: RefCell<Option<StreamWalk>>,
}

impl Default for Stream {
    fn default() -> Stream {
        Stream(Shared::new(Parts::default()))
    }
}

impl Clone for Parts {
    fn clone(&self) -> Parts {
        let (log, groups, producers) = (self.log.clone(), self.groups.clone(), self.producers.clone());
        Parts { log, groups, producers, walk: RefCell::default() }
    }
}

/// Exclusive access to the entries of a stream.
pub struct LogEdit<'a>(Edit<'a, Parts>);

impl Deref for LogEdit<'_> {
    type Target = Log;

    #[inline]
    fn deref(&self) -> &Log {
        &self.0.log
    }
}

impl DerefMut for LogEdit<'_> {
    #[inline]
    fn deref_mut(&mut self) -> &mut Log {
        &mut self.0.log
    }
}

/// Exclusive access to the consumer groups of a stream.
pub struct GroupsEdit<'a>(Edit<'a, Parts>);

impl Deref for GroupsEdit<'_> {
    type Target = Groups;

    #[inline]
    fn deref(&self) -> &Groups {
        &self.0.groups
    }
}

impl DerefMut for GroupsEdit<'_> {
    #[inline]
    fn deref_mut(&mut self) -> &mut Groups {
        &mut self.0.groups
    }
}

/// Exclusive access to the idempotent producers of a stream.
pub struct ProducersEdit<'a>(Edit<'a, Parts>);

impl Deref for ProducersEdit<'_> {
    type Target = Producers;

    #[inline]
    fn deref(&self) -> &Producers {
        &self.0.producers
    }
}

impl DerefMut for ProducersEdit<'_> {
    #[inline]
    fn deref_mut(&mut self) -> &mut Producers {
        &mut self.0.producers
    }
}

/// A part of a stream. The parts come in the order of RDB files.
#[derive(Clone, Copy, Debug)]
pub enum StreamPart<'a> {
    /// A node with some entries.
    Node(NodeRef<'a>),
    /// After the nodes: the counts and IDs of the stream, and the number of groups that follow.
    Figures(&'a Figures, usize),
    /// A group with its name.
    Group(&'a [u8], &'a Group),
    /// After the groups: the limits for idempotent IDs, and the number of producers that follow.
    ProducerLimits(ProducerLimits, usize),
    /// An idempotent producer with its name.
    Producer(&'a [u8], &'a Producer),
    /// After the producers: how many entries were added idempotently. This is the last part.
    ProducerCounts(ProducerCounts),
}

impl Stream {
    /// The entries.
    #[inline]
    pub fn log(&self) -> &Log {
        &self.0.log
    }

    /// The entries, to be changed.
    #[inline]
    pub fn log_mut(&mut self) -> LogEdit<'_> {
        LogEdit(self.0.edit())
    }

    /// The consumer groups.
    pub fn groups(&self) -> &Groups {
        &self.0.groups
    }

    /// The consumer groups, to be changed.
    pub fn groups_mut(&mut self) -> GroupsEdit<'_> {
        GroupsEdit(self.0.edit())
    }

    /// A consumer group, to be changed.
    pub fn edit_group(&mut self, name: &[u8]) -> Option<GroupEdit<'_>> {
        Some(self.group_with_log(name)?.0)
    }

    /// A consumer group to be changed, together with the entries that it reads.
    pub fn group_with_log(&mut self, name: &[u8]) -> Option<(GroupEdit<'_>, &Log)> {
        // SAFETY: the groups are only lent together with `held`, and the log is lent for reading only.
        #[allow(unsafe_code)]
        let (Parts { log, groups, .. }, held) = unsafe { self.0.edit().split() };
        Some((groups.edit(name, Some(held))?, log))
    }

    /// The idempotent producers.
    pub fn producers(&self) -> &Producers {
        &self.0.producers
    }

    /// The idempotent producers, to be changed.
    pub fn producers_mut(&mut self) -> ProducersEdit<'_> {
        ProducersEdit(self.0.edit())
    }

    /// Calls `each` for all parts, in the order of RDB files.
    pub fn each_part(&self, mut each: impl FnMut(StreamPart<'_>)) {
        let Parts { log, groups, producers, .. } = &*self.0;
        log.nodes.from(StreamId::MIN).for_each(|node| each(StreamPart::Node(node.open().node())));
        each(StreamPart::Figures(log.figures(), groups.len()));
        groups.iter().for_each(|(name, group)| each(StreamPart::Group(name, group)));
        each(StreamPart::ProducerLimits(producers.figures().limits, producers.len()));
        producers.iter().for_each(|(name, producer)| each(StreamPart::Producer(name, producer)));
        each(StreamPart::ProducerCounts(producers.figures().counts));
    }

    /// Bytes allocated, by size class.
    pub fn memory_bytes(&self) -> usize {
        self.0.memory_bytes()
    }

    /// Frees the stream in steps, as [`Payload::dismantle`](crate::types::Payload::dismantle) does.
    pub fn dismantle(&mut self, elements: usize) -> bool {
        self.0.is_watched() || self.0.edit().dismantle(elements)
    }

    #[inline]
    pub(crate) fn block_bytes(&self) -> usize {
        self.0.log.nodes.block_bytes()
    }

    pub(in crate::types) fn breaks_block_rules(&self, rules: &BlockRules) -> bool {
        self.0.log.nodes.breaks_block_rules(rules)
    }

    pub(crate) fn follow_block_rules(&mut self, rules: &BlockRules) {
        self.0.edit().log.nodes.follow_block_rules(rules);
    }

    pub(in crate::types) fn shared(&self) -> &Shared<Parts> {
        &self.0
    }

    /// The number of entries, pending entries and idempotent IDs together. It says how long freeing the
    /// stream takes. What XLEN answers is [`Log::len`].
    pub fn len(&self) -> usize {
        self.0.log.len() + self.0.groups.pending_len() + self.0.producers.ids_len()
    }

    /// Whether there are no entries, pending entries or idempotent IDs.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The name of the encoding. It is always `stream`.
    pub fn encoding(&self) -> &'static str {
        "stream"
    }
}

impl Parts {
    /// Bytes allocated, by size class.
    pub(in crate::types) fn memory_bytes(&self) -> usize {
        Shared::<Parts>::BYTES
            + self.log.memory_bytes()
            + self.groups.memory_bytes()
            + self.producers.memory_bytes()
    }

    /// Frees the stream in steps, as [`Stream::dismantle`] does.
    pub(in crate::types) fn dismantle(&mut self, elements: usize) -> bool {
        let (nodes, groups) = (&mut self.log.nodes, &mut self.groups);
        let mut left = elements.max(1);
        while left > 0 {
            let Some(node) = nodes.first() else { break };
            let (base, entries) =
                (node.base, if node.is_block() { 1 } else { node.open().node().entry_count() });
            nodes.remove(base);
            left = left.saturating_sub(entries.max(1));
        }
        let with_groups = nodes.len() == 0 && (left == 0 && groups.is_empty() || groups.dismantle(left));
        with_groups && self.producers.dismantle(left)
    }

    /// Begins a walk over the stream as it is now, and returns the number of parts. `None` if another walk is
    /// under way.
    pub(in crate::types) fn begin_walk(&self) -> Option<PartCounts> {
        if !self.log.nodes.begin_walk() {
            return None;
        }
        self.groups.begin_walk();
        self.producers.by_name.begin_walk();
        let counts = PartCounts {
            nodes: self.log.node_count(),
            groups: self.groups.len(),
            producers: self.producers.len(),
        };
        self.walk.replace(Some(StreamWalk {
            stage: Stage::Nodes,
            figures: self.log.figures,
            counts,
            producer_figures: *self.producers.figures(),
        }));
        Some(counts)
    }

    /// Shows nodes with about `entries` entries, or the next group or producer. Returns true when everything
    /// has been shown.
    pub(in crate::types) fn walk(&self, entries: usize, each: &mut dyn FnMut(StreamPart<'_>)) -> bool {
        let mut walk = self.walk.borrow_mut();
        let Some(StreamWalk { stage, figures, counts, producer_figures }) = &mut *walk else { return true };
        match stage {
            Stage::Nodes => {
                if !self.walk_nodes(entries, each) {
                    each(StreamPart::Figures(figures, counts.groups));
                    *stage = Stage::Groups;
                }
            }
            Stage::Groups => {
                if !self.groups.walk(&mut |name, group| each(StreamPart::Group(name, group))) {
                    each(StreamPart::ProducerLimits(producer_figures.limits, counts.producers));
                    *stage = Stage::Producers;
                }
            }
            Stage::Producers => {
                if !self.producers.by_name.walk(&mut |name, known| each(StreamPart::Producer(name, known))) {
                    each(StreamPart::ProducerCounts(producer_figures.counts));
                    *walk = None;
                }
            }
        }
        walk.is_none()
    }

    /// Shows nodes with about `entries` entries. Returns false when there are no more nodes.
    fn walk_nodes(&self, entries: usize, each: &mut dyn FnMut(StreamPart<'_>)) -> bool {
        let mut left = entries.max(1);
        while left > 0 {
            let more = self.log.nodes.walk(&mut |node| {
                left =
                    left.saturating_sub(node.entry_count().max(node.bytes().len() / BYTES_PER_ENTRY).max(1));
                each(StreamPart::Node(node));
            });
            if !more {
                return false;
            }
        }
        true
    }

    pub(in crate::types) fn end_walk(&self) {
        self.log.nodes.end_walk();
        self.groups.end_walk();
        self.producers.by_name.end_walk();
        self.walk.replace(None);
    }

    pub(in crate::types) fn walk_bytes(&self) -> usize {
        self.log.nodes.walk_bytes() + self.groups.walk_bytes() + self.producers.by_name.walk_bytes()
    }
}

/// This many bytes count as one entry when the work of a step is limited.
const BYTES_PER_ENTRY: usize = 64;
