//! The links of one level: a row for each node, in pages that clones share.

use std::rc::Rc;

use seawall_data::types::module::pages::{self, Pages};
use seawall_data::types::{Movable, Moves};

use super::near::Node;

/// With 32 links a row, a page fills 8 KB.
const ROWS_PER_PAGE: usize = 60;
/// A page starts with room for at most this many links a row, so that a large M costs memory only when it is used.
const FIRST_LINKS_MAX: usize = 32;

/// A row has the number of links, the node's row in the level above, and then the links.
const COUNT: usize = 0;
const ABOVE: usize = 1;
const HEAD: usize = 2;
const NO_ROW: u32 = u32::MAX;

#[derive(Clone, Debug)]
pub(super) struct Page {
    words: Rc<[u32]>,
    /// The words of each row. All rows become wider when one needs it.
    width: usize,
}

impl pages::Page for Page {
    type Content = [u32];

    fn make_mut(&mut self) -> &mut [u32] {
        self.words.make_mut()
    }
    fn memory_bytes(&self) -> usize {
        self.words.memory_bytes()
    }
    fn unshared_bytes(&self) -> usize {
        self.words.unshared_bytes()
    }
}

#[derive(Clone, Debug)]
pub(super) struct Level {
    /// Other files only count and free them.
    pub pages: Pages<Page>,
    len: usize,
    /// How many links a node should have at most. A loaded or repaired one may have more.
    pub capacity: usize,
    /// The most links that a row has had.
    links_max: usize,
}

fn place(row: u32) -> (usize, usize) {
    (row as usize / ROWS_PER_PAGE, row as usize % ROWS_PER_PAGE)
}

impl Level {
    pub fn new(capacity: usize) -> Level {
        Level { pages: Pages::default(), len: 0, capacity, links_max: 0 }
    }

    pub fn len(&self) -> usize {
        self.len
    }

    /// About the most work that an insertion or a removal does here, if looking at a link costs 1.
    pub fn change_work_max(&self, ef: usize, distance_work: u64) -> u64 {
        let links = self.links_max.max(self.capacity.min(self.len)) as u64;
        let choosing = (ef.min(self.len) as u64 + links) * links;
        // For each full neighbour, the pairs of its links are searched for a triangle.
        let triangles = if self.links_max + 2 >= self.capacity { links.pow(3) / 4 } else { 0 };
        (choosing + triangles).saturating_mul(distance_work + links)
    }

    /// All words of a row. Finding them reads none.
    #[inline]
    pub fn words(&self, row: u32) -> &[u32] {
        let (page, at) = place(row);
        let page = &self.pages[page];
        &page.words[at * page.width..][..page.width]
    }

    fn words_mut(&mut self, row: u32) -> &mut [u32] {
        let (page, at) = place(row);
        let width = self.pages[page].width;
        &mut self.pages.items_mut(page)[at * width..][..width]
    }

    #[inline]
    pub fn links(&self, row: u32) -> &[Node] {
        let words = self.words(row);
        &words[HEAD..][..words[COUNT] as usize]
    }

    #[inline]
    pub fn above(&self, row: u32) -> Option<u32> {
        Some(self.words(row)[ABOVE]).filter(|above| *above != NO_ROW)
    }

    pub fn set_above(&mut self, row: u32, above: u32) {
        self.words_mut(row)[ABOVE] = above;
    }

    pub fn add_links(&mut self, row: u32, nodes: &[Node]) {
        let old = self.links(row).len();
        self.links_max = self.links_max.max(old + nodes.len());
        self.make_room(row, old + nodes.len());
        let words = self.words_mut(row);
        words[HEAD + old..][..nodes.len()].copy_from_slice(nodes);
        words[COUNT] += nodes.len() as u32;
    }

    /// The last link takes the place of the removed one.
    pub fn remove_link(&mut self, row: u32, node: Node) {
        let Some(&last) = self.links(row).last() else { return };
        if self.replace_link(row, node, last) {
            self.words_mut(row)[COUNT] -= 1;
        }
    }

    /// False if there is no link to `old`.
    pub fn replace_link(&mut self, row: u32, old: Node, new: Node) -> bool {
        let at = self.links(row).iter().position(|link| *link == old);
        at.inspect(|at| self.words_mut(row)[HEAD + at] = new).is_some()
    }

    /// Adds a row without links.
    pub fn push(&mut self) -> u32 {
        let row = self.len as u32;
        let (page, at) = place(row);
        if at == 0 {
            self.add_page();
        } else if let Page { ref words, width } = self.pages[page]
            && words.len() == at * width
        {
            self.reshape(page, (2 * at).min(ROWS_PER_PAGE), width);
        }
        self.len += 1;
        self.words_mut(row)[..HEAD].copy_from_slice(&[0, NO_ROW]);
        row
    }

    /// Removes a row. The last one takes its place.
    pub fn swap_remove(&mut self, row: u32) {
        self.len -= 1;
        let last = self.len as u32;
        if row != last {
            let (above, links) = (self.words(last)[ABOVE], self.links(last).to_vec());
            self.words_mut(row)[..HEAD].copy_from_slice(&[0, above]);
            self.add_links(row, &links);
        }
        if place(last).1 == 0 {
            self.pages.pop();
        }
    }

    fn add_page(&mut self) {
        let width = HEAD + self.capacity.min(FIRST_LINKS_MAX);
        let rows = if self.pages.is_empty() { 1 } else { ROWS_PER_PAGE };
        let words: Rc<[u32]> = std::iter::repeat_n(0, rows * width).collect();
        self.pages.insert(self.pages.len(), Page { words, width });
    }

    fn make_room(&mut self, row: u32, links: usize) {
        let page = place(row).0;
        let Page { ref words, width } = self.pages[page];
        let room = width - HEAD;
        if links > room {
            let wider = links.max(room + room / 4);
            let wider = if links <= self.capacity { wider.min(self.capacity) } else { wider };
            self.reshape(page, words.len() / width, HEAD + wider);
        }
    }

    fn reshape(&mut self, page: usize, rows: usize, width: usize) {
        let old = &self.pages[page];
        let mut words = vec![0; rows * width];
        for (new, old) in words.chunks_mut(width).zip(old.words.chunks(old.width)) {
            new[..old.len()].copy_from_slice(old);
        }
        self.pages.splice(page..page + 1, [Page { words: words.into(), width }]);
    }
}

impl Movable for Page {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.words.defrag(moves)
    }
}

impl Movable for Level {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.pages.defrag(moves)
    }
}
