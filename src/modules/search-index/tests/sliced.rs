//! Runs jobs to their end, and checks that no slice goes far beyond its limit.

use std::rc::Rc;

use seawall_search_query::query::{Node, Query};
use seawall_search_query::work::{SLICE_UNITS, Work};

use crate::{Found, Options, Search, Snapshot, Store};

/// An operation on all rows of a segment, or the sort of one run, is not divided.
const EXCESS_UNITS_MAX: usize = 20_000;

pub fn finish<T>(units: usize, mut step: impl FnMut(&mut Work) -> Option<T>) -> T {
    loop {
        let mut work = Work::of_units(units);
        let result = step(&mut work);
        assert!(work.spent_units() <= units + EXCESS_UNITS_MAX, "spent {} of {units}", work.spent_units());
        if let Some(result) = result {
            return result;
        }
    }
}

pub fn search(snapshot: &Snapshot, root: &Node, options: &Options, units: usize) -> Found {
    let query = Rc::new(Query { root: root.clone(), knn: None, ranges: Vec::new() });
    let mut search = Search::new(snapshot.clone(), query, options.clone());
    finish(units, |work| search.step(work).unwrap())
}

pub fn merge_all(store: &mut Store) {
    finish(SLICE_UNITS, |work| {
        store.step(work);
        (!store.has_work()).then_some(())
    });
}
