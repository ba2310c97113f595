//! Records of a slab in the order of their hashes. It is a list of sorted pages, so there is nothing to rehash or to flood.

use std::rc::Rc;

use seawall_base::tuned;
use seawall_data::types::module::pages::Pages;
use xxhash_rust::xxh3::xxh3_128;

use crate::slab::{Id, Slab};

const PAGE_IDS_MAX: usize = 512;

/// Stands for a key or a vector, and is the same on all nodes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub struct Hash(pub [u32; 3]);

impl Hash {
    pub fn of(bytes: &[u8]) -> Hash {
        let hash = xxh3_128(bytes);
        Hash([hash as u32, (hash >> 32) as u32, (hash >> 64) as u32])
    }

    pub fn to_bytes(self) -> [u8; 12] {
        std::array::from_fn(|at| self.0[at / 4].to_le_bytes()[at % 4])
    }
}

pub trait Hashed: Clone + Default {
    fn hash(&self) -> Hash;
}

/// The hashes of its records differ.
#[derive(Default, Debug)]
pub struct Order {
    /// None is empty. Other files only count and free them.
    pub pages: Pages<Rc<Vec<Id>>>,
    /// For each page but the first, the least hash that belongs into it.
    starts: Vec<Hash>,
    len: usize,
}

impl Order {
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn iter(&self) -> impl Iterator<Item = Id> {
        self.pages.iter().flat_map(|page| page.iter().copied())
    }

    fn seek<T: Hashed>(&self, slab: &Slab<T>, hash: Hash) -> (usize, Result<usize, usize>) {
        let page = self.starts.partition_point(|start| *start <= hash);
        (
            page,
            self.pages.get(page).map_or(Err(0), |ids| ids.binary_search_by_key(&hash, |id| slab[*id].hash())),
        )
    }

    pub fn find<T: Hashed>(&self, slab: &Slab<T>, hash: Hash) -> Option<Id> {
        let (page, at) = self.seek(slab, hash);
        at.ok().map(|at| self.pages[page][at])
    }

    /// False if it has a record with the same hash.
    pub fn insert<T: Hashed>(&mut self, slab: &Slab<T>, id: Id) -> bool {
        let (page, Err(at)) = self.seek(slab, slab[id].hash()) else { return false };
        if self.pages.is_empty() {
            self.pages.insert(0, Rc::default());
        }
        self.pages.edit(page, |ids| ids.insert(at, id));
        self.len += 1;
        if self.pages[page].len() >= tuned!(PAGE_IDS_MAX, 2..=8) {
            let upper = self.pages.edit(page, |ids| ids.split_off(ids.len() / 2));
            self.starts.insert(page, slab[upper[0]].hash());
            self.pages.insert(page + 1, Rc::new(upper));
        }
        true
    }

    pub fn remove<T: Hashed>(&mut self, slab: &Slab<T>, hash: Hash) -> Option<Id> {
        let (page, Ok(at)) = self.seek(slab, hash) else { return None };
        let id = self.pages.edit(page, |ids| ids.remove(at));
        self.len -= 1;
        if self.pages[page].is_empty() {
            self.pages.remove(page);
            if !self.starts.is_empty() {
                self.starts.remove(page.saturating_sub(1));
            }
        }
        Some(id)
    }
}
