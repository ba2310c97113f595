//! The tree of a run's writes, by their serials. The root is 0, which stands for the empty data.

/// Says in constant time whether the data after one write contain another.
pub(super) struct Lineage {
    /// For each write, its place in a depth-first order. Its descendants follow it.
    places: Vec<usize>,
    /// For each write, the number of its descendants and itself.
    sizes: Vec<usize>,
}

impl Lineage {
    /// `parents` has an entry for each serial from 1 on.
    pub fn new(parents: &[u64]) -> Lineage {
        let edges = || parents.iter().enumerate().map(|(index, parent)| (index + 1, *parent as usize));
        debug_assert!(
            edges().all(|(child, parent)| parent < child),
            "serials are given in the order of time"
        );
        let mut sizes = vec![1; parents.len() + 1];
        edges().rev().for_each(|(child, parent)| sizes[parent] += sizes[child]);
        let (mut places, mut next_free) = (vec![0; sizes.len()], vec![1; sizes.len()]);
        for (child, parent) in edges() {
            places[child] = next_free[parent];
            next_free[parent] += sizes[child];
            next_free[child] = places[child] + 1;
        }
        Lineage { places, sizes }
    }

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
