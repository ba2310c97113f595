//! The best hits so far, by distance and then by key. It has its own heap because only [`Documents`] knows the keys.

use seawall_search_query::document::{DocId, compare_keys};
use seawall_search_query::query::Reach;
use seawall_search_query::work::Work;

use super::request::Documents;

pub type Hit = (DocId, f64);

#[derive(Debug)]
pub struct Hits {
    reach: Reach,
    /// A heap with the worst hit first, and then the hits that are sorted.
    hits: Vec<Hit>,
    heap_len: usize,
}

impl Hits {
    pub fn new(reach: Reach) -> Hits {
        Hits { reach, hits: Vec::new(), heap_len: 0 }
    }

    fn is_full(&self) -> bool {
        self.reach == Reach::Nearest(self.hits.len())
    }

    /// No document beyond this distance becomes a hit.
    pub fn limit(&self) -> f64 {
        match (self.reach, self.hits.first()) {
            (Reach::Within(radius), _) => radius,
            (_, Some((_, worst))) if self.is_full() && !worst.is_nan() => *worst,
            _ => f64::INFINITY,
        }
    }

    pub fn would_keep(&self, hit: Hit, documents: &dyn Documents, work: &mut Work) -> bool {
        match self.reach {
            Reach::Within(radius) => hit.1 <= radius,
            Reach::Nearest(_) => !self.is_full() || is_better(hit, self.hits[0], documents, work),
        }
    }

    pub fn offer(&mut self, hit: Hit, documents: &dyn Documents, work: &mut Work) {
        if !self.would_keep(hit, documents, work) {
            return;
        }
        if self.is_full() {
            self.hits[0] = hit;
            return self.sift_down(documents, work);
        }
        let mut at = self.heap_len;
        self.hits.push(hit);
        self.heap_len += 1;
        while at > 0 && is_better(self.hits[(at - 1) / 2], hit, documents, work) {
            self.hits.swap(at, (at - 1) / 2);
            at = (at - 1) / 2;
        }
    }

    fn sift_down(&mut self, documents: &dyn Documents, work: &mut Work) {
        let (heap, mut at) = (&mut self.hits[..self.heap_len], 0);
        while let Some(&left) = heap.get(2 * at + 1) {
            let is_right_worse = heap.get(2 * at + 2).is_some_and(|it| is_better(left, *it, documents, work));
            let child = 2 * at + 1 + usize::from(is_right_worse);
            if !is_better(heap[at], heap[child], documents, work) {
                return;
            }
            heap.swap(at, child);
            at = child;
        }
    }

    /// Puts one hit in its place, and in the end returns all.
    pub fn sort_step(&mut self, documents: &dyn Documents, work: &mut Work) -> Option<Vec<Hit>> {
        if self.heap_len <= 1 {
            return Some(std::mem::take(&mut self.hits));
        }
        self.heap_len -= 1;
        self.hits.swap(0, self.heap_len);
        self.sift_down(documents, work);
        None
    }

    pub fn memory_bytes(&self) -> usize {
        self.hits.capacity() * size_of::<Hit>()
    }
}

fn is_better(a: Hit, b: Hit, documents: &dyn Documents, work: &mut Work) -> bool {
    let order = a.1.total_cmp(&b.1);
    work.spend(if order.is_eq() { 8 } else { 1 });
    order.then_with(|| compare_keys(documents.key(a.0), documents.key(b.0))).is_lt()
}
