//! All indexes, kept so that a write, a query or a step takes no time for those that it does not concern.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use seawall_engine::state::Status;
use seawall_search_query::work::Work;

use super::prefixes::{Name, Prefixes};
use crate::index::Index;

const DROP_UNITS: usize = 500;

#[derive(Default, Debug)]
pub struct Indexes {
    counted: Counted,
    prefixes: Prefixes,
    /// What is still to be freed, with its bytes.
    dropped: Vec<(Box<Index>, usize)>,
    dropped_bytes: usize,
    /// The index that has had the last step in the background.
    stepped: Name,
}

/// Indexes with the sum of their statuses. The sum leaves out the one that was borrowed last, which may have changed.
#[derive(Default, Debug)]
struct Counted {
    all: BTreeMap<Name, (Box<Index>, Status)>,
    borrowed: Option<Name>,
    memory_bytes: usize,
    garbage_bytes: usize,
    surplus_bytes: usize,
    behind: BTreeSet<Name>,
    busy: BTreeSet<Name>,
}

impl Counted {
    fn borrow(&mut self, name: &[u8]) -> Option<&mut Index> {
        if self.borrowed.as_deref() != Some(name) {
            self.count_borrowed();
            let (name, (_, status)) = self.all.get_key_value(name)?;
            self.memory_bytes -= status.memory_bytes;
            self.garbage_bytes -= status.garbage_bytes;
            self.surplus_bytes -= status.surplus_bytes;
            self.behind.remove(name);
            self.busy.remove(name);
            self.borrowed = Some(name.clone());
        }
        self.all.get_mut(name).map(|it| &mut *it.0)
    }

    fn count_borrowed(&mut self) {
        let Some(name) = self.borrowed.take() else { return };
        let Some((index, status)) = self.all.get_mut(&name) else { return };
        *status = index.status();
        self.memory_bytes += status.memory_bytes;
        self.garbage_bytes += status.garbage_bytes;
        self.surplus_bytes += status.surplus_bytes;
        self.behind.extend(status.is_behind.then(|| name.clone()));
        self.busy.extend(status.has_work.then_some(name));
    }

    fn last_borrowed(&self) -> Option<&Index> {
        self.all.get(self.borrowed.as_ref()?).map(|it| &*it.0)
    }
}

impl Indexes {
    pub fn get(&self, name: &[u8]) -> Option<&Index> {
        self.counted.all.get(name).map(|it| &*it.0)
    }

    pub fn get_mut(&mut self, name: &[u8]) -> Option<&mut Index> {
        self.counted.borrow(name)
    }

    /// In the order of their names.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &Index> {
        self.counted.all.values().map(|it| &*it.0)
    }

    /// Changes those that `is_wanted` selects.
    pub fn for_each(&mut self, is_wanted: impl Fn(&Index) -> bool, mut change: impl FnMut(&mut Index)) {
        let names = self.counted.all.iter().filter(|(_, it)| is_wanted(&it.0)).map(|it| it.0.clone());
        for name in Vec::from_iter(names) {
            self.get_mut(&name).map(&mut change);
        }
    }

    /// Changes those that have a prefix of the key. False if there is none.
    pub fn for_key(&mut self, key: &[u8], mut change: impl FnMut(&mut Index, &[u8])) -> bool {
        let names = self.prefixes.indexes_of(key);
        names.filter_map(|name| self.counted.borrow(name).map(|index| change(index, key))).count() > 0
    }

    /// Those that have a prefix of the key.
    pub fn of_key(&self, key: &[u8]) -> impl Iterator<Item = &Index> {
        self.prefixes.indexes_of(key).filter_map(|name| self.get(name))
    }

    pub fn insert(&mut self, index: Index) {
        let name = Name::from(index.handle().name());
        index.definition().rule.prefixes.iter().for_each(|prefix| self.prefixes.insert(prefix, &name));
        let replaced = self.counted.all.insert(name.clone(), (Box::new(index), Status::default()));
        debug_assert!(replaced.is_none());
        self.counted.borrow(&name);
    }

    pub fn remove(&mut self, name: &[u8]) {
        self.counted.borrow(name);
        let Some((index, _)) = self.counted.all.remove(name) else { return };
        self.counted.borrowed = None;
        index.definition().rule.prefixes.iter().for_each(|prefix| self.prefixes.remove(prefix, name));
        self.discard(index);
    }

    pub fn clear(&mut self) {
        self.prefixes = Prefixes::default();
        std::mem::take(&mut self.counted).all.into_values().for_each(|it| self.discard(it.0));
    }

    /// Begins all indexes again, for other data.
    pub fn rebuild(&mut self) {
        let mut replaced = Vec::new();
        self.for_each(|_| true, |index| replaced.push(Box::new(index.rebuild())));
        replaced.into_iter().for_each(|index| self.discard(index));
    }

    fn discard(&mut self, index: Box<Index>) {
        let bytes = index.memory_bytes();
        self.dropped_bytes += bytes;
        self.dropped.push((index, bytes));
    }

    /// Frees a part of the dropped indexes. True if none is left.
    pub fn free_step(&mut self, work: &mut Work) -> bool {
        while let Some((_, bytes)) = self.dropped.pop_if(|it| !work.is_spent() && it.0.free_step(work)) {
            self.dropped_bytes -= bytes;
            work.spend(DROP_UNITS);
        }
        self.dropped.is_empty()
    }

    /// One for which writers have to work.
    pub fn next_behind(&mut self) -> Option<&mut Index> {
        let borrowed = self
            .counted
            .borrowed
            .as_ref()
            .filter(|_| self.counted.last_borrowed().is_some_and(Index::is_behind));
        let name = borrowed.or(self.counted.behind.first())?.clone();
        self.get_mut(&name)
    }

    /// One with work that `is_wanted` selects. They take turns.
    pub fn next_busy(&mut self, is_wanted: impl Fn(&Index) -> bool) -> Option<&mut Index> {
        self.counted.count_borrowed();
        let busy = &self.counted.busy;
        let keeps_turn = self.get(&self.stepped).is_some_and(Index::has_batch);
        let first =
            if keeps_turn { Bound::Included(&*self.stepped) } else { Bound::Excluded(&*self.stepped) };
        let later = busy.range::<[u8], _>((first, Bound::Unbounded));
        self.stepped = later.chain(busy).find(|name| self.get(name).is_some_and(&is_wanted))?.clone();
        self.counted.borrow(&self.stepped)
    }

    pub fn status(&self) -> Status {
        let (sum, last) =
            (&self.counted, self.counted.last_borrowed().map(Index::status).unwrap_or_default());
        Status {
            memory_bytes: sum.memory_bytes + last.memory_bytes + self.dropped_bytes,
            garbage_bytes: sum.garbage_bytes + last.garbage_bytes + self.dropped_bytes,
            surplus_bytes: sum.surplus_bytes + last.surplus_bytes,
            is_behind: last.is_behind || !sum.behind.is_empty(),
            has_work: last.has_work || !sum.busy.is_empty() || !self.dropped.is_empty(),
        }
    }
}
