//! What a walk collects: histograms of lengths, and the largest keys.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use seawall_data::flex::type_name;
use seawall_data::types::EntryRef;

/// The names of the histograms in INFO, in its order. As in Redis, streams have none.
const NAMES: [&str; 5] = ["strings_sizes", "lists_items", "sets_items", "zsets_items", "hashes_items"];

/// For each type, the number of keys by their length. Bin 0 is for the length 0, and bin `n + 1` for lengths from
/// `2^n` to below twice that.
#[derive(Debug, Default)]
pub struct Histograms([Vec<u64>; NAMES.len()]);

impl Histograms {
    pub(super) fn add(&mut self, entry: EntryRef<'_>) {
        let Some(bins) = histogram_of(entry).map(|index| &mut self.0[index]) else { return };
        let bin = entry.value_len().checked_ilog2().map_or(0, |power| power as usize + 1);
        if bins.len() <= bin {
            bins.resize(bin + 1, 0);
        }
        bins[bin] += 1;
    }

    /// The name of each histogram that has keys, and its bins as in `0=1,512=7,4K=2`.
    pub fn lines(&self) -> impl Iterator<Item = (&'static str, String)> {
        let with_keys = NAMES.into_iter().zip(&self.0).filter(|(_, bins)| !bins.is_empty());
        with_keys.map(|(name, bins)| {
            let used = bins.iter().enumerate().filter(|(_, keys)| **keys > 0);
            (name, used.map(|(bin, keys)| format!("{}={keys}", label(bin))).collect::<Vec<_>>().join(","))
        })
    }
}

fn histogram_of(entry: EntryRef<'_>) -> Option<usize> {
    let name = type_name(entry);
    ["string", "list", "set", "zset", "hash"].iter().position(|it| *it == name)
}

/// The least length of a bin.
fn label(bin: usize) -> String {
    const UNITS: [&str; 7] = ["", "K", "M", "G", "T", "P", "E"];
    bin.checked_sub(1).map_or("0".to_owned(), |power| format!("{}{}", 1 << (power % 10), UNITS[power / 10]))
}

/// The keys that take the most memory, with their sizes in bytes. The smallest is at the top of the heap.
#[derive(Debug, Default)]
pub(super) struct Largest(BinaryHeap<Reverse<(usize, Vec<u8>)>>);

impl Largest {
    /// Whether a key of this size is among the `count` largest so far.
    pub(super) fn wants(&self, bytes: usize, count: usize) -> bool {
        self.0.len() < count || self.0.peek().is_some_and(|Reverse((least, _))| *least < bytes)
    }

    pub(super) fn add(&mut self, key: &[u8], bytes: usize, count: usize) {
        self.0.push(Reverse((bytes, key.to_vec())));
        if self.0.len() > count {
            self.0.pop();
        }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (usize, &[u8])> {
        self.0.iter().map(|Reverse((bytes, key))| (*bytes, key.as_slice()))
    }
}
