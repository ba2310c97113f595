//! The nodes of the tree. Each knows its totals, so a range is counted or removed without a look at its elements.
//!
//! Nodes are split when they are too large, and dropped when they are empty. They are not merged: a removal only ever
//! frees memory, and the depth stays logarithmic in the number of insertions.

use std::ops::{Add, Range, RangeInclusive, Sub};
use std::rc::Rc;

use seawall_base::tuned;
use seawall_data::types::size_class;
use seawall_data::types::{Movable, Moves};

use super::page::RC_BYTES;
use super::{Element, Page, Span};

/// A branch with more children is split.
const CHILDREN_MAX: usize = 128;
/// Freeing this many bytes of long texts counts as much as freeing a page.
const FREED_PAGE_BYTES: usize = 8192;

/// Looks at some positions of a page. To stop the walk, it returns an index.
pub type Visit<'a> = dyn FnMut(&Page, Range<usize>) -> Option<u64> + 'a;

#[derive(Clone, Debug)]
pub enum Node {
    Page(Page),
    Branch(Branch),
}

#[derive(Clone, Debug)]
pub struct Branch {
    children: Vec<Child>,
    /// The sum over the children.
    below: Totals,
}

#[derive(Clone, Debug)]
struct Child {
    /// Its indexes are at least this, and those of earlier children are lower. It means nothing for the first child.
    bound: u64,
    node: Rc<Node>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Totals {
    pub elements: usize,
    pub pages: usize,
    pub bytes: usize,
}

impl Default for Node {
    fn default() -> Node {
        Node::Page(Page::default())
    }
}

/// Reading.
impl Node {
    #[inline]
    pub fn totals(&self) -> Totals {
        match self {
            Node::Page(page) => Totals { elements: page.len(), pages: 1, bytes: page.memory_bytes() },
            Node::Branch(branch) => {
                Totals { bytes: branch.below.bytes + branch.list_bytes(), ..branch.below }
            }
        }
    }

    pub fn get(&self, index: u64) -> Option<Element<'_>> {
        match self {
            Node::Page(page) => page.get(index),
            Node::Branch(branch) => branch.children[branch.place(index)].node.get(index),
        }
    }

    pub fn end(&self) -> u64 {
        match self {
            Node::Page(page) => page.end(),
            Node::Branch(branch) => branch.children.last().map_or(0, |child| child.node.end()),
        }
    }

    pub fn count_in(&self, range: &Range<u64>) -> usize {
        let branch = match self {
            Node::Page(page) => return page.positions(range).len(),
            Node::Branch(branch) => branch,
        };
        match &branch.children[branch.places(range)] {
            [first, inner @ .., last] => {
                first.node.count_in(range) + sum(inner).elements + last.node.count_in(range)
            }
            only => only[0].node.count_in(range),
        }
    }

    /// Visits the pages that have elements in a span, until `each` returns an index.
    pub fn walk(&self, span: &Span, each: &mut Visit<'_>) -> Option<u64> {
        match self {
            Node::Page(page) => each(page, Some(page.positions(&span.range)).filter(|it| !it.is_empty())?),
            Node::Branch(branch) => {
                let mut children = branch.children[branch.places(&span.range)].iter();
                let walk = |child: &Child| child.node.walk(span, each);
                if span.is_reversed { children.rev().find_map(walk) } else { children.find_map(walk) }
            }
        }
    }

    /// The number of its children that are branches.
    pub fn directories(&self) -> usize {
        let Node::Branch(branch) = self else { return 0 };
        branch.children.iter().filter(|child| matches!(*child.node, Node::Branch(_))).count()
    }

    pub fn unshared_bytes(&self) -> usize {
        match self {
            Node::Page(page) => page.unshared_bytes(),
            Node::Branch(branch) => {
                let own = branch.children.iter().filter(|child| Rc::strong_count(&child.node) == 1);
                branch.list_bytes()
                    + own.map(|child| Child::BYTES + child.node.unshared_bytes()).sum::<usize>()
            }
        }
    }
}

/// Changing.
impl Node {
    /// A tree of pages that are in the order of their indexes.
    pub fn of_pages(pages: Vec<Page>) -> Node {
        let mut level: Vec<Child> = pages.into_iter().map(Child::of_page).collect();
        while level.len() > 1 {
            level = level.chunks(children_max()).map(|chunk| Child::of_children(chunk.to_vec())).collect();
        }
        level.pop().map(|root| Rc::unwrap_or_clone(root.node)).unwrap_or_default()
    }

    /// True if the index had no element. The caller has to split this node if it has become too large.
    pub fn set(&mut self, index: u64, element: Element<'_>) -> bool {
        let branch = match self {
            Node::Page(page) => return page.set(index, element),
            Node::Branch(branch) => branch,
        };
        let at = branch.place(index);
        let (is_new, right) = branch.edit(at, |node| (node.set(index, element), node.split()));
        if let Some(right) = right {
            branch.below = branch.below + right.totals();
            branch.children.insert(at + 1, right);
        }
        is_new
    }

    /// Adds a level if the root is too large.
    pub fn split_root(&mut self) {
        if let Some(right) = self.split() {
            let left = Child { bound: 0, node: Rc::new(std::mem::take(self)) };
            *self = Node::of_children(vec![left, right]);
        }
    }

    /// Removes the elements of a range that is not empty. Returns the nodes that lay within it, only to be freed.
    pub fn remove_from_root(&mut self, range: &Range<u64>) -> Node {
        let mut detached = Vec::new();
        self.remove(range, &mut detached);
        while let Node::Branch(Branch { children, .. }) = self
            && children.len() <= 1
        {
            *self = children.pop().map(|only| Rc::unwrap_or_clone(only.node)).unwrap_or_default();
        }
        Node::of_children(detached)
    }

    /// Appends the pages of a range that has elements to `taken`, the last first. Whole pages are moved out of the tree.
    pub fn take_pages(&mut self, range: &Range<u64>, taken: &mut Vec<Page>) {
        match self {
            Node::Page(page) => match page.positions(range) {
                positions if positions.is_empty() => {}
                positions if positions.len() == page.len() => taken.push(std::mem::take(page)),
                positions => taken.push(page.part(positions)),
            },
            Node::Branch(branch) => {
                branch
                    .places(range)
                    .rev()
                    .for_each(|at| branch.edit(at, |node| node.take_pages(range, taken)));
            }
        }
    }

    /// Frees pages from the end, and counts them off.
    pub fn free(&mut self, pages: &mut usize) {
        let Node::Branch(branch) = self else { return };
        while let (Some(last), 1..) = (branch.children.last(), *pages) {
            let at = branch.children.len() - 1;
            let is_shared = Rc::strong_count(&last.node) > 1;
            if matches!(*last.node, Node::Branch(_)) && !is_shared {
                branch.edit(at, |node| node.free(pages));
                continue;
            }
            *pages =
                pages.saturating_sub(1 + if is_shared { 0 } else { last.totals().bytes / FREED_PAGE_BYTES });
            branch.detach(at..at + 1);
        }
    }

    fn of_children(children: Vec<Child>) -> Node {
        Node::Branch(Branch { below: sum(&children), children })
    }

    fn split(&mut self) -> Option<Child> {
        match self {
            Node::Page(page) => page.split().map(Child::of_page),
            Node::Branch(branch) => {
                let len = Some(branch.children.len()).filter(|len| *len > children_max())?;
                Some(Child::of_children(branch.detach(len / 2..len)))
            }
        }
    }

    fn remove(&mut self, range: &Range<u64>, detached: &mut Vec<Child>) {
        let branch = match self {
            Node::Page(page) => return page.remove(page.positions(range)),
            Node::Branch(branch) => branch,
        };
        let (first, last) = branch.places(range).into_inner();
        if first < last {
            branch.edit(last, |node| node.remove(range, detached));
            detached.extend(branch.detach(first + 1..last));
        }
        branch.edit(first, |node| node.remove(range, detached));
    }
}

impl Branch {
    /// The position of the child to which an index belongs.
    fn place(&self, index: u64) -> usize {
        self.children[1..].partition_point(|child| child.bound <= index)
    }

    fn places(&self, range: &Range<u64>) -> RangeInclusive<usize> {
        self.place(range.start)..=self.place(range.end - 1)
    }

    fn list_bytes(&self) -> usize {
        size_class(self.children.capacity() * size_of::<Child>())
    }

    /// Changes a child, and drops it if it is empty afterwards.
    #[inline]
    fn edit<R>(&mut self, at: usize, edit: impl FnOnce(&mut Node) -> R) -> R {
        let child = &mut self.children[at];
        let before = child.totals();
        let result = edit(Rc::make_mut(&mut child.node));
        let after = child.totals();
        self.below = self.below + after - before;
        if after.elements == 0 {
            self.detach(at..at + 1);
        }
        result
    }

    fn detach(&mut self, places: Range<usize>) -> Vec<Child> {
        let detached: Vec<Child> = self.children.drain(places).collect();
        self.below = self.below - sum(&detached);
        if self.children.len() < self.children.capacity() / 2 {
            self.children.shrink_to_fit();
        }
        detached
    }
}

impl Child {
    const BYTES: usize = size_class(RC_BYTES + size_of::<Node>());

    fn of_page(page: Page) -> Child {
        Child { bound: page.index(0), node: Rc::new(Node::Page(page)) }
    }

    fn of_children(children: Vec<Child>) -> Child {
        Child { bound: children[0].bound, node: Rc::new(Node::of_children(children)) }
    }

    #[inline]
    fn totals(&self) -> Totals {
        self.node.totals() + Totals { bytes: Child::BYTES, ..Totals::default() }
    }
}

impl Add for Totals {
    type Output = Totals;

    #[inline]
    fn add(self, Totals { elements, pages, bytes }: Totals) -> Totals {
        Totals { elements: self.elements + elements, pages: self.pages + pages, bytes: self.bytes + bytes }
    }
}

impl Sub for Totals {
    type Output = Totals;

    #[inline]
    fn sub(self, Totals { elements, pages, bytes }: Totals) -> Totals {
        Totals { elements: self.elements - elements, pages: self.pages - pages, bytes: self.bytes - bytes }
    }
}

fn sum(children: &[Child]) -> Totals {
    children.iter().map(Child::totals).fold(Totals::default(), Totals::add)
}

fn children_max() -> usize {
    // With small branches, unit tests reach several levels.
    if cfg!(test) { 4 } else { tuned!(CHILDREN_MAX, 3..=8) }
}

impl Movable for Node {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        match self {
            Node::Page(page) => page.defrag(moves),
            Node::Branch(Branch { children, .. }) => {
                moves.vec(children);
                moves.each(children, |child, moves| child.node.defrag(moves))
            }
        }
    }
}
