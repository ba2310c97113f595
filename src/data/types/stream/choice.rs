//! Chooses the entries that a trimming removes, for trimmings that respect the references of consumer groups.
//!
//! The rules are those of Redis, because its replicas must remove the same entries. The limit counts whole
//! nodes. After the first node that could not be removed completely, no further node is checked.

use super::entries::Entries;
use super::id::StreamId;
use super::log::Log;
use super::passed::Passed;
use super::references::{Referrers, Trimming};
use super::stored_node::Handle;
use super::trim::Keep;

/// The choice of the entries that one trimming removes.
pub(super) struct Choice<'a> {
    log: &'a Log,
    trimming: &'a Trimming,
    /// The groups whose references protect entries. `None` if references do not matter.
    referrers: Option<Referrers<'a>>,
    passed: &'a mut Passed,
    /// Whether the choice has skipped an entry that stays.
    has_passed: bool,
    /// The number of entries to remove from the beginning of the stream.
    pub(super) oldest: usize,
    /// Entries to remove that come after an entry that stays.
    pub(super) others: Vec<StreamId>,
}

/// The ID after this one.
fn behind(id: StreamId) -> StreamId {
    id.next().unwrap_or(StreamId::MAX)
}

impl<'a> Choice<'a> {
    pub(super) fn new(
        log: &'a Log,
        trimming: &'a Trimming,
        referrers: Option<Referrers<'a>>,
        passed: &'a mut Passed,
    ) -> Choice<'a> {
        Choice { log, trimming, referrers, passed, has_passed: false, oldest: 0, others: Vec::new() }
    }

    /// Makes the choice. Returns an ID such that all entries before it have been checked.
    pub(super) fn run(&mut self) -> StreamId {
        let (mut next, mut stop) = (self.log.nodes.first(), StreamId::MIN);
        while let Some(node) = next {
            let live = node.live();
            if self.exceeds_limit(live) {
                return node.base;
            }
            let is_last = self.trimming.keep.spares_part_of(node, live, self.left());
            if let Some(stop) = self.look_at(node) {
                return stop;
            }
            self.passed.note_node(live);
            stop = behind(node.last_id());
            next = self.node_behind(node).filter(|_| !is_last);
        }
        stop
    }

    fn gone(&self) -> usize {
        self.oldest + self.others.len()
    }

    fn left(&self) -> usize {
        self.log.len() - self.gone()
    }

    fn exceeds_limit(&self, live: usize) -> bool {
        self.trimming.limit > 0 && (self.gone() + live) as u64 > self.trimming.limit
    }

    /// Chooses among the entries of a node. If the choice ends within it, returns the first entry that was
    /// not checked.
    fn look_at(&mut self, node: Handle<'_>) -> Option<StreamId> {
        let mut next = self.passed.next(node.base);
        if next > node.last_id() {
            self.has_passed = true;
            return None;
        }
        for entry in Entries::within(node.open().node(), node.base, StreamId::MAX) {
            if entry.id < next {
                self.has_passed = true;
                continue;
            }
            if self.trimming.keep.spares(entry.id, self.left()) {
                return Some(entry.id);
            }
            match self.referrers.as_ref().filter(|referrers| referrers.refer_to(entry.id)) {
                Some(referrers) if entry.id > referrers.delivered_by_all => return Some(entry.id),
                Some(_) => self.has_passed = true,
                None if self.has_passed => self.others.push(entry.id),
                None => self.oldest += 1,
            }
            next = self.passed.next(behind(entry.id));
        }
        None
    }

    /// The next node to check.
    pub(super) fn node_behind(&mut self, node: Handle<'_>) -> Option<Handle<'a>> {
        let following = self.log.nodes.behind(Some(node.base))?;
        let next = self.passed.next(behind(node.last_id()));
        if next <= following.last_id() || !self.may_skip_nodes() {
            return Some(following);
        }
        // The following node is skipped, and its entries stay.
        self.has_passed = true;
        self.log.nodes.up_to(next).next()
    }

    /// Whether skipping nodes is safe, because none of those passed earlier could end the choice.
    fn may_skip_nodes(&self) -> bool {
        let most = self.passed.node_len_max();
        let goes_as_a_whole = match self.trimming.keep {
            Keep::Newest(count) => self.left() as u64 >= count.saturating_add(most as u64),
            // Entries after a node that stays partly would stay in any case.
            Keep::From(_) => true,
        };
        goes_as_a_whole && !self.exceeds_limit(most)
    }
}
