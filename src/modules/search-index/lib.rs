//! The inverted index of search: terms, tags, numbers and places, and the queries on them.
//!
//! | module | what it has |
//! |---|---|
//! | `search`, `terms` | readers of a snapshot, which run in slices |
//! | `expansion` | the terms of a snapshot that fit a pattern |
//! | `store`, `keys` | writes |
//! | `merge` | sealing and merging, in slices |
//! | `retired` | segments that only snapshots still need |
//! | `snapshot` | the segments of one moment, with their live rows |
//! | `segment` | rows, dictionaries, posting lists and columns |
//!
//! A document is a *row* of one segment. A write appends a row to the open segment, and clears the bit of the old row
//! in a bitmap. Statistics count live rows only, and ties are ordered by key. So no answer depends on the order of
//! writes, or on how far merging has come.

mod collections;
mod expansion;
mod keys;
mod merge;
mod retired;
mod search;
mod segment;
mod slices;
mod snapshot;
mod store;
mod terms;
#[cfg(test)]
mod tests;

pub use collections::heap;
pub use search::Search;
pub use search::explanation::Explanation;
pub use search::options::{Collect, Found, Hit, Options, Order, Statistics};
pub use search::profile::{Clause, Profile, Profiling};
pub use search::scorer::Scorer;
pub use snapshot::Snapshot;
pub use store::{Figures, Store};
pub use terms::Terms;
