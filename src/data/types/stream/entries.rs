//! Iterating over the entries of a stream in either direction. Deleted entries are skipped.

use super::id::StreamId;
use super::node::{Entry, Master, NodeRef};
use super::nodes::{Backward, Forward, Nodes};

/// Iterates over the entries from one ID to another, both included.
#[derive(Clone, Debug)]
pub struct Entries<'a> {
    nodes: Forward<'a>,
    /// The current node, and the place of the next entry in it.
    current: Option<(NodeRef<'a>, Master, usize)>,
    start: StreamId,
    end: StreamId,
}

impl<'a> Entries<'a> {
    pub(super) fn new(nodes: &'a Nodes, start: StreamId, end: StreamId) -> Self {
        Entries { nodes: nodes.from(start), current: None, start, end }
    }

    /// The entries of one node.
    #[inline]
    pub(super) fn within(node: NodeRef<'a>, start: StreamId, end: StreamId) -> Self {
        let master = node.master();
        Entries {
            nodes: Forward::default(),
            current: Some((node, master, node.seek(&master, start))),
            start,
            end,
        }
    }
}

impl<'a> Iterator for Entries<'a> {
    type Item = Entry<'a>;

    fn next(&mut self) -> Option<Entry<'a>> {
        loop {
            if self.current.is_none() {
                self.current = Self::within(self.nodes.next()?.keep(), self.start, self.end).current;
            }
            let (node, master, place) = self.current.as_mut()?;
            while node.has_entry(*place) {
                let entry = node.entry(master, *place);
                if entry.id > self.end {
                    return None;
                }
                *place = entry.end();
                if !entry.is_deleted() {
                    return Some(entry);
                }
            }
            self.current = None;
        }
    }
}

/// Iterates over the entries from one ID to another, both included, in reverse order.
#[derive(Clone, Debug)]
pub struct EntriesBack<'a> {
    nodes: Backward<'a>,
    /// The current node, and the place where the next entry ends.
    current: Option<(NodeRef<'a>, Master, usize)>,
    start: StreamId,
    end: StreamId,
}

impl<'a> EntriesBack<'a> {
    pub(super) fn new(nodes: &'a Nodes, start: StreamId, end: StreamId) -> Self {
        EntriesBack { nodes: nodes.up_to(end), current: None, start, end }
    }

    /// The entries of one node.
    #[inline]
    pub(super) fn within(node: NodeRef<'a>, start: StreamId, end: StreamId) -> Self {
        let master = node.master();
        let place = end.next().map_or(node.pack.end(), |behind| node.seek(&master, behind));
        EntriesBack { nodes: Backward::default(), current: Some((node, master, place)), start, end }
    }
}

impl<'a> Iterator for EntriesBack<'a> {
    type Item = Entry<'a>;

    fn next(&mut self) -> Option<Entry<'a>> {
        loop {
            if self.current.is_none() {
                self.current = Self::within(self.nodes.next()?.keep(), self.start, self.end).current;
            }
            let (node, master, place) = self.current.as_mut()?;
            while let Some(before) = node.entry_before(*place) {
                let entry = node.entry(master, before);
                if entry.id < self.start {
                    return None;
                }
                *place = before;
                if !entry.is_deleted() {
                    return Some(entry);
                }
            }
            self.current = None;
        }
    }
}
