//! The tree of a run's writes. Each write has a *serial*, counted from 1. Its *parent* is the write that the data had
//! last when it ran. The root is 0, which stands for the empty data.
//!
//! So the data after a write contain exactly the writes on its way to the root. A failover or a restart that loses
//! writes begins a branch.

/// Says in constant time whether the data after one write contain another.
pub(super) struct Lineage {
    /// For each write, its place in a depth-first order. Its descendants follow it.
    places: Vec<usize>,
    /// For each write, the number of its descendants and itself.
    sizes: Vec<usize>,
}

impl Lineage {
    /// Numbers the tree in depth-first order. `parents` has the parent of each serial from 1 on.
    pub fn new(parents: &[u64]) -> Lineage {
        let edges = || parents.iter().enumerate().map(|(index, parent)| (index + 1, *parent as usize));
        debug_assert!(
            edges().all(|(child, parent)| parent < child),
            "serials are given in the order of time"
        );
        let mut sizes = vec![1; parents.len() + 1];
        // Children come after their parents, so going backwards completes each size before it is added.
        for (child, parent) in edges().rev() {
            sizes[parent] += sizes[child];
        }
        // Each child gets the next free range of places within its parent's.
        let (mut places, mut next_free) = (vec![0; sizes.len()], vec![1; sizes.len()]);
        for (child, parent) in edges() {
            places[child] = next_free[parent];
            next_free[parent] += sizes[child];
            next_free[child] = places[child] + 1;
        }
        let lineage = Lineage { places, sizes };
        lineage.check_invariants(parents);
        lineage
    }

    /// Checks the numbering once. A mistake in it would report kept writes as lost.
    fn check_invariants(&self, parents: &[u64]) {
        debug_assert!(self.sizes[0] == self.sizes.len(), "each write descends from the empty data");
        debug_assert!(
            (1..)
                .zip(parents)
                .all(|(child, parent)| self.contains(child, *parent) && !self.contains(*parent, child)),
            "the data after a write contain its parent, and not the other way round"
        );
    }

    /// Whether the data whose last write has the serial `data` contain the write with the serial `write`. That is so if
    /// `data` is `write` or one of its descendants.
    pub fn contains(&self, data: u64, write: u64) -> bool {
        let first = self.places[write as usize];
        (first..first + self.sizes[write as usize]).contains(&self.places[data as usize])
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn data_contain_exactly_the_writes_on_their_way_to_the_root(draws in prop::collection::vec(any::<u64>(), 0..30)) {
            let parents = Vec::from_iter((1..).zip(&draws).map(|(serial, draw)| draw % serial));
            let (lineage, all) = (Lineage::new(&parents), 0..=parents.len() as u64);
            for data in all.clone() {
                let way = std::iter::successors(Some(data), |it| Some(parents[it.checked_sub(1)? as usize]));
                prop_assert!(all.clone().rev().filter(|write| lineage.contains(data, *write)).eq(way));
            }
        }
    }
}
