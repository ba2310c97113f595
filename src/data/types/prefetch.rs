//! Prefetches elements of a large set, hash or sorted set before they are looked up. Each lookup misses the cache
//! twice, at its bucket and at its entry. For several elements together, these waits overlap.

use super::hash::HashRef;
use super::object::ObjectRef;
use super::payload::View;
use super::set::SetRef;
use super::sorted_set::SortedSetRef;

/// A value with fewer elements stays in the cache while it is used, so hashing names twice would be a loss.
const ELEMENTS_MIN: usize = 1 << 15;
/// This many buckets are asked for before the first is read.
const AT_ONCE: usize = 64;

impl ObjectRef<'_> {
    /// Prefetches the members or fields with these names, if the value has many.
    pub fn prefetch_elements<'n>(self, names: impl Iterator<Item = &'n [u8]>) {
        let table = match self {
            ObjectRef::Set(SetRef::Large(table)) => &**table,
            ObjectRef::Hash(HashRef::Large(hash)) => hash.table(),
            ObjectRef::SortedSet(view @ SortedSetRef::Large(set)) if view.len() >= ELEMENTS_MIN => {
                let hashes = names.map(|name| set.hash_of(name));
                return in_two_steps(
                    hashes,
                    |hash| set.prefetch_bucket(hash),
                    |hash| set.prefetch_cell(hash),
                );
            }
            _ => return,
        };
        if table.len() >= ELEMENTS_MIN {
            let hashes = names.map(|name| table.hash_of(name));
            in_two_steps(hashes, |hash| table.prefetch_bucket(hash), |hash| _ = table.prefetch_entry(hash));
        }
    }
}

/// Calls `first` for many hashes, and then `second` for the same.
fn in_two_steps(mut hashes: impl Iterator<Item = u64>, first: impl Fn(u64), second: impl Fn(u64)) {
    let (mut kept, mut count) = ([0; AT_ONCE], AT_ONCE);
    while count == AT_ONCE {
        count = 0;
        for hash in hashes.by_ref().take(AT_ONCE) {
            first(hash);
            kept[count] = hash;
            count += 1;
        }
        kept[..count].iter().copied().for_each(&second);
    }
}
