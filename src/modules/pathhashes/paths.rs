//! The data structure: a tree of records, sorted by their paths. The paths that share a prefix are a range of ranks.
//!
//! Unlike a radix tree it stores each path whole, but clones share its nodes, and it counts a prefix without a walk.

use std::ops::Range;
use std::rc::Rc;

use seawall_data::types::module::pages::Page;
use seawall_data::types::module::tree::{Item, Tree};
use seawall_data::types::{Movable, Moves};

use crate::fields::FieldMap;

/// A path hash. Each of its records has a field.
#[derive(Clone, Debug, Default)]
pub struct PathHash {
    pub records: Tree<Record>,
}

/// A path and its fields.
#[derive(Clone, Debug)]
pub struct Record {
    pub path: Rc<[u8]>,
    pub fields: FieldMap,
}

impl PathHash {
    /// The rank at which a path stands or would stand, and its record if it exists.
    pub fn find(&self, path: &[u8]) -> (usize, Option<&Record>) {
        let (rank, record) = self.records.seek(&|record| *record.path < *path);
        (rank, record.filter(|record| *record.path == *path))
    }

    pub fn fields(&self, path: &[u8]) -> Option<&FieldMap> {
        self.find(path).1.map(|record| &record.fields)
    }

    /// The number of paths that are less than this one or equal to it.
    pub fn count_up_to(&self, path: &[u8]) -> usize {
        self.records.seek(&|record| *record.path <= *path).0
    }

    /// The ranks of the paths that begin with a prefix.
    pub fn ranks_with(&self, prefix: &[u8]) -> Range<usize> {
        let end = self.records.seek(&|record| *record.path < *prefix || record.path.starts_with(prefix)).0;
        self.find(prefix).0..end
    }

    /// The rank of a path, as a range that is empty if the path does not exist.
    pub fn ranks_of(&self, path: &[u8]) -> Range<usize> {
        let (rank, record) = self.find(path);
        rank..rank + usize::from(record.is_some())
    }

    /// Changes the fields at a path. The path exists afterwards if it has any.
    pub fn edit(&mut self, path: &[u8], edit: &mut dyn FnMut(&mut FieldMap)) {
        let ranks = self.ranks_of(path);
        let mut is_left_empty = |fields: &mut FieldMap| {
            edit(fields);
            fields.is_empty()
        };
        if ranks.is_empty() {
            let mut fields = FieldMap::default();
            if !is_left_empty(&mut fields) {
                self.records.insert(ranks.start, Record { path: path.into(), fields });
            }
        } else if self.records.edit(ranks.start, |record| is_left_empty(&mut record.fields)) == Some(true) {
            self.records.remove(ranks);
        }
    }

    /// One step of the search for the paths that are prefixes of `query`, from the longest on. Returns the rank of such
    /// a path if the step has met one, and the length to which the query is cut for the next step, if there is one.
    ///
    /// The greatest path up to the query is either its longest prefix, or shares with it all that any prefix has.
    pub fn step_to_prefix(&self, query: &[u8]) -> (Option<usize>, Option<usize>) {
        let rank = self.count_up_to(query).checked_sub(1);
        match rank.and_then(|rank| self.records.get(rank)) {
            Some(Record { path, .. }) if query.starts_with(path) => (rank, path.len().checked_sub(1)),
            Some(Record { path, .. }) => {
                (None, Some(path.iter().zip(query).take_while(|(a, b)| a == b).count()))
            }
            None => (None, None),
        }
    }
}

impl Item for Record {
    fn memory_bytes(&self) -> usize {
        self.path.memory_bytes() + self.fields.memory_bytes()
    }

    fn unshared_bytes(&self) -> usize {
        self.path.unshared_bytes() + self.fields.unshared_bytes()
    }

    fn free_step(&mut self, allocations: &mut usize) -> bool {
        self.fields.free_step(allocations)
    }
}

impl Movable for Record {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.parts([&mut self.path, &mut self.fields])
    }
}
