//! The order of a list. A server may choose any order that agrees with what the writer of each item has seen.

use std::collections::{BTreeMap, BTreeSet};

/// Why the items of a list cannot be named.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unordered {
    /// No item with the shown value may come at this index.
    Wrong(usize),
    /// Several items may come next.
    Ambiguous,
}

#[derive(Default)]
struct Item<'a> {
    value: &'a [u8],
    followers: BTreeSet<usize>,
    /// The number of items that must come directly before it, and have not come yet.
    waits_for: usize,
}

/// The items of a list by their numbers, and which must come before which.
pub(super) struct Order<'a>(BTreeMap<usize, Item<'a>>);

impl<'a> Order<'a> {
    pub fn of(items: impl Iterator<Item = (usize, &'a [u8])>) -> Order<'a> {
        Order(items.map(|(number, value)| (number, Item { value, ..Item::default() })).collect())
    }

    /// A writer has seen these items in this order. Some of them may be gone.
    pub fn keep(&mut self, seen: &[usize]) {
        let present = Vec::from_iter(seen.iter().copied().filter(|it| self.0.contains_key(it)));
        for pair in present.windows(2) {
            let is_new = self.item(pair[0]).followers.insert(pair[1]);
            self.item(pair[1]).waits_for += usize::from(is_new);
        }
    }

    /// The values in ascending order.
    pub fn contents(&self) -> Vec<&'a [u8]> {
        let mut values = Vec::from_iter(self.0.values().map(|item| item.value));
        values.sort_unstable();
        values
    }

    /// The only permitted order in which each value `fits` its index.
    pub fn arrange(
        mut self,
        fits: impl Fn(usize, &[u8]) -> bool,
    ) -> Result<Vec<(usize, &'a [u8])>, Unordered> {
        let mut ready =
            Vec::from_iter(self.0.iter().filter(|(_, it)| it.waits_for == 0).map(|(number, _)| *number));
        let indexes = 0..self.0.len();
        let next = |index| match Vec::from_iter(ready.extract_if(.., |it| fits(index, self.0[it].value)))[..]
        {
            [] => Err(Unordered::Wrong(index)),
            [number] => Ok((number, self.take(number, &mut ready))),
            _ => Err(Unordered::Ambiguous),
        };
        indexes.map(next).collect()
    }

    fn take(&mut self, number: usize, ready: &mut Vec<usize>) -> &'a [u8] {
        for follower in std::mem::take(&mut self.item(number).followers) {
            self.item(follower).waits_for -= 1;
            ready.extend((self.item(follower).waits_for == 0).then_some(follower));
        }
        self.item(number).value
    }

    fn item(&mut self, number: usize) -> &mut Item<'a> {
        self.0.get_mut(&number).expect("only present items are ordered")
    }
}
