//! A large array or object: its entries in shared pages, in their order. No page is empty.

use std::ops::Range;
use std::rc::Rc;

use seawall_data::types::module::pages::{PageContent, Pages};
use seawall_data::types::size_class;
use seawall_data::types::{Movable, Moves};

use super::index::{Index, PAGE_NUMBERS, Secret};
use super::layout::{fit, rc_bytes, vec_bytes};
use super::packed::Shape;
use super::page::{Page, Place, Position};
use super::value::{Node, Value};

#[derive(Clone, Debug)]
pub struct Tree {
    pub shape: Shape,
    count: usize,
    pages: Pages<Rc<Page>>,
    /// One for each page, rising. In an array it is the index of the first element. In an object it is the number by which
    /// the index knows the page. The halves of a split page keep the number, so a split does not change the index.
    keys: Vec<u64>,
    /// Objects have one.
    index: Option<Box<Index>>,
}

/// Where an entry is in a tree.
#[derive(Clone, Copy)]
pub struct Found {
    page: usize,
    place: Place,
}

impl Tree {
    pub fn new(shape: Shape, secret: Secret) -> Tree {
        let index = (shape == Shape::Object).then(|| Box::new(Index::new(secret)));
        Tree { shape, count: 0, pages: Pages::default(), keys: Vec::new(), index }
    }

    pub fn count(&self) -> usize {
        self.count
    }

    pub fn pages(&self) -> &[Rc<Page>] {
        &self.pages
    }

    pub fn node(&self, found: Found) -> Node<'_> {
        self.pages[found.page].node(found.place)
    }

    /// The page of an array that has an index, or else the last page; and the index within it.
    pub fn page_of(&self, index: usize) -> (usize, usize) {
        let page = self.keys.partition_point(|first| *first <= index as u64) - 1;
        (page, index - self.keys[page] as usize)
    }

    pub fn element(&self, index: usize) -> Option<Found> {
        let (page, index) = (self.index.is_none() && index < self.count).then(|| self.page_of(index))?;
        Some(Found { page, place: self.pages[page].element(index)? })
    }

    pub fn member(&self, name: &[u8]) -> Option<Found> {
        self.hashed_member(name, self.index.as_ref()?.hash(name))
    }

    fn hashed_member(&self, name: &[u8], hash: u64) -> Option<Found> {
        let last = *self.keys.last()?;
        let numbers =
            self.index.as_ref()?.pages(hash).flat_map(|low| (low..=last).step_by(PAGE_NUMBERS as usize));
        let mut pages = numbers.flat_map(|number| {
            let first = self.keys.partition_point(|key| *key < number);
            (first..self.keys.len()).take_while(move |page| self.keys[*page] == number)
        });
        pages.find_map(|page| Some(Found { page, place: self.pages[page].member(name)? }))
    }

    /// Appends an entry. If an object has the name already, that member gets the value instead.
    ///
    /// The last page keeps its spare capacity until [`Tree::fit`].
    pub fn add(&mut self, name: &[u8], node: Node<'_>) {
        let hash = self.index.as_ref().map(|index| index.hash(name));
        if let Some(found) = hash.and_then(|hash| self.hashed_member(name, hash)) {
            return self.update(found, &mut |value| *value = node.to_value());
        }
        let key = self.push_unindexed(name, node);
        if let (Some(index), Some(hash)) = (&mut self.index, hash) {
            index.insert(hash, key);
        }
    }

    /// Appends an entry whatever its name, and returns the key of its page. [`Tree::indexed`] must follow the last.
    pub fn push_unindexed(&mut self, name: &[u8], node: Node<'_>) -> u64 {
        let page = self.page_with_room(name.len() + 1 + node.run_bytes());
        self.edit(page, |page| page.push(name, node));
        self.keys[page]
    }

    /// Completes a tree of which no entry is in the index.
    pub fn indexed(mut self, secret: Secret) -> Tree {
        let pages = self.pages.iter().zip(&self.keys);
        let names = pages.flat_map(|(page, key)| page.entries().map(|(name, _)| (name, *key)));
        if self.index.as_mut().is_none_or(|index| index.fill(names)) {
            return self;
        }
        let mut distinct = Tree::new(self.shape, secret);
        self.pages.iter().flat_map(|page| page.entries()).for_each(|(name, node)| distinct.add(name, node));
        distinct
    }

    /// The last page, which is new if need be. A page that shares its number takes no more, since all those are searched.
    fn page_with_room(&mut self, bytes: usize) -> usize {
        let is_shared = matches!(self.keys[..], [.., before, last] if before == last);
        if is_shared || !self.pages.last().is_some_and(|page| page.has_room(bytes, 1)) {
            self.fit();
            let has_names = self.index.is_some();
            let key = if has_names { self.keys.last().map_or(0, |last| last + 1) } else { self.count as u64 };
            self.splice(
                self.pages.len()..self.pages.len(),
                key,
                vec![Rc::new(Page::new(Vec::new(), 0, has_names))],
            );
        }
        self.pages.len() - 1
    }

    pub fn update(&mut self, found: Found, edit: &mut dyn FnMut(&mut Value)) {
        self.edit(found.page, |page| page.update(found.place, edit));
        self.balance(found.page);
    }

    /// Inserts an element of an array.
    pub fn insert(&mut self, index: usize, node: Node<'_>) {
        if index == self.count {
            return self.add(b"", node);
        }
        let (page, index) = self.page_of(index);
        self.edit(page, |page| page.insert(index, node));
        self.keys[page + 1..].iter_mut().for_each(|first| *first += 1);
        self.balance(page);
    }

    pub fn remove_member(&mut self, name: &[u8], found: Found) -> Value {
        if let Some(index) = &mut self.index {
            index.remove(index.hash(name), self.keys[found.page]);
        }
        let removed = self.edit(found.page, |page| page.remove(found.place));
        self.balance(found.page);
        removed
    }

    /// Removes the elements of an array in sorted, disjoint ranges, of which none is empty. Small neighbours are joined.
    pub fn remove_elements(&mut self, mut ranges: &[Range<usize>]) {
        let (Some(first), Some(last)) = (ranges.first(), ranges.last()) else { return };
        let removed: usize = ranges.iter().map(Range::len).sum();
        let pages = self.page_of(first.start).0.saturating_sub(1)..self.page_of(last.end - 1).0 + 1;
        let mut kept = Vec::new();
        for (page, first) in pages.clone().map(|at| (&self.pages[at], self.keys[at] as usize)) {
            ranges = &ranges[ranges.partition_point(|range| range.end <= first)..];
            let is_hit = ranges.first().is_some_and(|range| range.start < first + page.count);
            join(&mut kept, if is_hit { fitted(page.without(first, ranges)) } else { page.clone() });
        }
        self.keys[pages.end..].iter_mut().for_each(|first| *first -= removed as u64);
        self.splice(pages.clone(), self.keys[pages.start], kept);
    }

    fn edit<R>(&mut self, number: usize, edit: impl FnOnce(&mut Page) -> R) -> R {
        let (before, result) = (self.pages[number].count, self.pages.edit(number, edit));
        self.count = self.count + self.pages[number].count - before;
        result
    }

    /// After an edit of a page: removes it if it is empty, and splits it if it is too large.
    fn balance(&mut self, number: usize) {
        let (page, key) = (&self.pages[number], self.keys[number]);
        match page.count {
            0 => self.splice(number..number + 1, key, Vec::new()),
            count @ 2.. if page.exceeds(2) => {
                let halves = [count / 2..count, 0..count / 2].map(|gone| fitted(page.without(0, &[gone])));
                self.splice(number..number + 1, key, halves.into());
                self.balance(number + 1);
                self.balance(number);
            }
            _ => self.pages.edit(number, Page::fit),
        }
    }

    /// Replaces some pages by others, of which the first gets this key.
    fn splice(&mut self, old: Range<usize>, mut key: u64, new: Vec<Rc<Page>>) {
        let mut keys = Vec::with_capacity(new.len());
        for page in &new {
            keys.push(key);
            key += if self.index.is_none() { page.count as u64 } else { 0 };
            self.count += page.count;
        }
        self.count -= self.pages[old.clone()].iter().map(|page| page.count).sum::<usize>();
        self.keys.splice(old.clone(), keys);
        self.pages.splice(old, new);
        fit(&mut self.keys);
    }

    /// Gives up the spare capacity that [`Tree::add`] has left.
    pub fn fit(&mut self) {
        if self.pages.last().is_some_and(|page| Rc::strong_count(page) == 1) {
            self.pages.edit(self.pages.len() - 1, Page::fit);
        }
    }

    /// All entries in one page, if they take at most half of what can be packed. So a value does not change its form
    /// back and forth.
    pub fn as_small_page(&self) -> Option<Page> {
        let mut all = Page::new(Vec::new(), 0, self.index.is_some());
        let mut bytes = 0;
        for page in self.pages() {
            bytes += page.bytes.len();
            (!page.has_links() && all.has_room(2 * bytes, 2 * self.count)).then_some(())?;
        }
        self.pages.iter().for_each(|page| all.extend(page, Position::default()..page.end(), page.count));
        Some(all)
    }

    fn own_bytes(&self) -> usize {
        let index_bytes = if self.index.is_some() { size_class(size_of::<Index>()) } else { 0 };
        rc_bytes::<Tree>() + vec_bytes(&self.keys) + index_bytes
    }

    pub fn memory_bytes(&self) -> usize {
        self.own_bytes() + self.pages.memory_bytes() + self.index.as_deref().map_or(0, Index::memory_bytes)
    }

    pub fn unshared_bytes(&self) -> usize {
        let index_bytes = self.index.as_deref().map_or(0, Index::unshared_bytes);
        self.own_bytes() + self.pages.unshared_bytes() + index_bytes
    }

    /// Frees allocations while `pages` lasts. True when no page is left.
    pub fn dismantle(&mut self, pages: &mut usize) -> bool {
        self.index.iter_mut().for_each(|index| index.dismantle(pages));
        self.pages.free_step(pages)
    }
}

impl PageContent for Page {
    fn page_bytes(&self) -> usize {
        self.memory_bytes()
    }
    fn unshared_page_bytes(&self) -> usize {
        self.unshared_bytes()
    }
    fn free_parts(&mut self, allocations: &mut usize) -> bool {
        self.dismantle(allocations)
    }
}

fn fitted(mut page: Page) -> Rc<Page> {
    page.fit();
    Rc::new(page)
}

/// Appends a page of an array, or its elements to the last page if that has room.
fn join(pages: &mut Vec<Rc<Page>>, page: Rc<Page>) {
    match pages.last_mut() {
        _ if page.count == 0 => {}
        Some(last) if last.has_room(page.bytes.len(), page.count) => {
            let last = Rc::make_mut(last);
            last.extend(&page, Position::default()..page.end(), page.count);
            last.fit();
        }
        _ => pages.push(page),
    }
}

impl Movable for Tree {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.vec(&mut self.keys);
        match self.index.as_deref_mut() {
            Some(index) => moves.parts([&mut self.pages, index]),
            None => self.pages.defrag(moves),
        }
    }
}
