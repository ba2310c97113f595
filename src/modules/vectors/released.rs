//! Names of earlier versions. Programs that were written against them still compile.

use crate::hnsw::{FilteredSearch, Graph, Node, Target};
use crate::vectors::Vectors;

impl FilteredSearch {
    /// Tests one node at most. False if the search has ended.
    pub fn advance(&mut self, target: Target<'_>, passes: &mut dyn FnMut(Node) -> bool) -> bool {
        self.step(target, &mut |node| Some(passes(node)))
    }
}

impl Graph {
    /// Frees a page. False if none was left.
    #[deprecated(note = "use `free_step`")]
    pub fn free_page(&mut self) -> bool {
        let mut pages = 1;
        self.free_step(&mut pages);
        pages == 0
    }
}

impl Vectors {
    /// Frees a page. False if none was left.
    #[deprecated(note = "use `free_step`")]
    pub fn free_page(&mut self) -> bool {
        let mut pages = 1;
        self.free_step(&mut pages);
        pages == 0
    }
}
