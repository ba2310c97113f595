//! A run of entries: a part of a tree, or the body of a packed container while it is changed.

use std::ops::Range;

use seawall_data::types::{Movable, Moves};

use super::layout::{fit, rc_bytes, run_bytes, run_entries, vec_bytes};
use super::packed::{self, LINK};
use super::value::{Link, Node, Value};

#[derive(Clone, Debug, Default)]
pub struct Page {
    pub bytes: Vec<u8>,
    /// One for each [`LINK`] in the bytes, in their order.
    links: Vec<Link>,
    linked_bytes: usize,
    pub count: usize,
    has_names: bool,
}

/// A position between two entries: the bytes and the links before it.
#[derive(Clone, Copy, Debug, Default)]
pub struct Position {
    byte: usize,
    link: usize,
}

/// Where an entry is in its page.
#[derive(Clone, Copy, Debug)]
pub struct Place {
    start: Position,
    value_byte: usize,
    end: Position,
}

/// The entries of a run. Elements of arrays have empty names.
#[derive(Clone, Default)]
pub struct Entries<'d> {
    pub bytes: &'d [u8],
    pub links: &'d [Link],
    pub has_names: bool,
}

impl<'d> Iterator for Entries<'d> {
    type Item = (&'d [u8], Node<'d>);

    #[inline(always)]
    fn next(&mut self) -> Option<Self::Item> {
        self.bytes.first()?;
        let (name, rest) =
            if self.has_names { packed::split_name(self.bytes) } else { (&[][..], self.bytes) };
        let value;
        (value, self.bytes) = rest.split_at(packed::len(rest));
        let node =
            if value[0] == LINK { Node::Linked(self.links.split_off_first()?) } else { Node::Packed(value) };
        Some((name, node))
    }
}

impl Page {
    /// A page of entries without links.
    pub fn new(bytes: Vec<u8>, count: usize, has_names: bool) -> Page {
        Page { bytes, count, has_names, ..Page::default() }
    }

    pub fn has_links(&self) -> bool {
        !self.links.is_empty()
    }

    /// Whether it is too large for a packed container, `times` over.
    pub fn exceeds(&self, times: usize) -> bool {
        self.bytes.len() > times * run_bytes() || self.count > times * run_entries()
    }

    /// Whether it takes more entries without exceeding the size of a new page.
    pub fn has_room(&self, bytes: usize, count: usize) -> bool {
        self.bytes.len() + bytes <= run_bytes() && self.count + count <= run_entries()
    }

    pub fn entries(&self) -> Entries<'_> {
        self.entries_from(Position::default())
    }

    pub fn entries_from(&self, at: Position) -> Entries<'_> {
        Entries { bytes: &self.bytes[at.byte..], links: &self.links[at.link..], has_names: self.has_names }
    }

    /// How far an iterator over this page has come.
    #[inline]
    pub fn position(&self, rest: &Entries<'_>) -> Position {
        Position { byte: self.bytes.len() - rest.bytes.len(), link: self.links.len() - rest.links.len() }
    }

    /// The position after skipping entries.
    pub fn skip(&self, from: Position, count: usize) -> Position {
        let mut rest = self.entries_from(from);
        rest.by_ref().take(count).for_each(drop);
        self.position(&rest)
    }

    pub fn end(&self) -> Position {
        Position { byte: self.bytes.len(), link: self.links.len() }
    }

    pub fn element(&self, index: usize) -> Option<Place> {
        self.find(self.skip(Position::default(), index), |_| true)
    }

    pub fn member(&self, name: &[u8]) -> Option<Place> {
        self.find(Position::default(), |other| other == name)
    }

    fn find(&self, mut start: Position, is_wanted: impl Fn(&[u8]) -> bool) -> Option<Place> {
        let mut rest = self.entries_from(start);
        loop {
            let (name, node) = rest.next()?;
            let end = self.position(&rest);
            if is_wanted(name) {
                return Some(Place { start, value_byte: end.byte - node.run_bytes(), end });
            }
            start = end;
        }
    }

    pub fn node(&self, place: Place) -> Node<'_> {
        match self.links[place.start.link..place.end.link].first() {
            Some(link) => Node::Linked(link),
            None => Node::Packed(&self.bytes[place.value_byte..place.end.byte]),
        }
    }

    /// Appends an entry. An array ignores the name.
    pub fn push(&mut self, name: &[u8], node: Node<'_>) {
        if self.has_names {
            packed::put_name(&mut self.bytes, name);
        }
        self.put_value(self.bytes.len()..self.bytes.len(), self.links.len(), node);
        self.count += 1;
    }

    /// Inserts an element of an array.
    pub fn insert(&mut self, index: usize, node: Node<'_>) {
        let at = if index == self.count { self.end() } else { self.skip(Position::default(), index) };
        self.put_value(at.byte..at.byte, at.link, node);
        self.count += 1;
    }

    fn put_value(&mut self, old: Range<usize>, link_at: usize, node: Node<'_>) {
        match node {
            Node::Packed(bytes) => packed::replace(&mut self.bytes, old, bytes),
            Node::Linked(link) => {
                packed::replace(&mut self.bytes, old, &[LINK]);
                self.linked_bytes += link.memory_bytes();
                self.links.insert(link_at, link.clone());
            }
        }
    }

    /// Takes a value out, but leaves its bytes.
    fn take_value(&mut self, place: Place) -> Value {
        if place.start.link == place.end.link {
            return self.node(place).to_value();
        }
        let link = self.links.remove(place.start.link);
        self.linked_bytes -= link.memory_bytes();
        Value::Linked(link)
    }

    pub fn update(&mut self, place: Place, edit: &mut dyn FnMut(&mut Value)) {
        let mut value = self.take_value(place);
        edit(&mut value);
        self.put_value(place.value_byte..place.end.byte, place.start.link, value.node());
    }

    pub fn remove(&mut self, place: Place) -> Value {
        let value = self.take_value(place);
        self.bytes.drain(place.start.byte..place.end.byte);
        self.count -= 1;
        value
    }

    /// Appends `count` entries of another page, which stand between two positions.
    pub fn extend(&mut self, other: &Page, part: Range<Position>, count: usize) {
        let links = &other.links[part.start.link..part.end.link];
        self.bytes.extend_from_slice(&other.bytes[part.start.byte..part.end.byte]);
        self.links.extend_from_slice(links);
        self.linked_bytes += links.iter().map(Link::memory_bytes).sum::<usize>();
        self.count += count;
    }

    /// A copy without the entries in these ranges. They are sorted and disjoint, and count this page's first entry as `first`.
    pub fn without(&self, first: usize, ranges: &[Range<usize>]) -> Page {
        let mut kept = Page::new(Vec::new(), 0, self.has_names);
        let (mut at, mut index) = (Position::default(), 0);
        for range in ranges.iter().take_while(|range| range.start < first + self.count) {
            let [start, end] = [range.start, range.end].map(|it| it.saturating_sub(first).min(self.count));
            let gap = self.skip(at, start - index);
            kept.extend(self, at..gap, start - index);
            (at, index) = (if end == self.count { self.end() } else { self.skip(gap, end - start) }, end);
        }
        kept.extend(self, at..self.end(), self.count - index);
        kept
    }

    pub fn fit(&mut self) {
        fit(&mut self.bytes);
        fit(&mut self.links);
    }

    fn own_bytes(&self) -> usize {
        rc_bytes::<Page>() + vec_bytes(&self.bytes) + vec_bytes(&self.links)
    }

    pub fn memory_bytes(&self) -> usize {
        self.own_bytes() + self.linked_bytes
    }

    pub fn unshared_bytes(&self) -> usize {
        self.own_bytes() + self.links.iter().map(Link::unshared_bytes).sum::<usize>()
    }

    /// Frees links while `pages` lasts. True when none is left.
    pub fn dismantle(&mut self, pages: &mut usize) -> bool {
        while *pages > 0
            && let Some(mut link) = self.links.pop()
        {
            self.linked_bytes -= link.memory_bytes();
            if link.dismantle(pages) {
                *pages = pages.saturating_sub(1);
            } else {
                self.linked_bytes += link.memory_bytes();
                self.links.push(link);
            }
        }
        self.links.is_empty()
    }
}

impl Movable for Page {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.vec(&mut self.bytes);
        moves.vec(&mut self.links);
        moves.each(&mut self.links, Link::defrag)
    }
}
