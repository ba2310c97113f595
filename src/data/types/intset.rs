//! Intset: the small form of sets with only integers. The members are sorted, in one sequence of bytes.
//!
//! The bytes are those of Redis's own format, as RDB files contain them:
//!
//! | part | bytes |
//! |---|---|
//! | width of a member in bytes: 2, 4 or 8 | 4, little endian |
//! | number of members | 4, little endian |
//! | members, ascending | that width each, little endian |
//!
//! The width is that of the widest member that the set ever had. It grows when a wider member is added, and
//! never shrinks. An empty sequence of bytes is also an empty set, so that a new set allocates nothing.
//!
//! Guarantee: every [`Intset`], and every [`IntsetRef`] made by [`IntsetRef::parse`], is well formed. Its
//! members are strictly ascending.

use crate::types::reallocation::Reallocations;
use crate::types::size_class;

const HEADER_BYTES: usize = 8;

/// An intset that can be changed.
///
/// It holds the bytes of the format, then spare ones. The header tells them apart. With the third word of a
/// `Vec`, every `Object` would be in a larger size class.
#[derive(Eq, Default, Debug)]
pub struct Intset(Box<[u8]>);

impl Clone for Intset {
    fn clone(&self) -> Intset {
        Intset(self.view().0.into())
    }
}

impl PartialEq for Intset {
    fn eq(&self, other: &Intset) -> bool {
        self.view() == other.view()
    }
}

/// A view of an intset.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct IntsetRef<'a>(&'a [u8]);

impl Intset {
    /// Creates an intset without members. It allocates nothing.
    pub fn new() -> Intset {
        Intset::default()
    }

    /// Makes an intset from bytes that [`Intset::into_bytes`] returned. Bytes from elsewhere must be checked
    /// with [`IntsetRef::parse`].
    pub fn from_bytes(bytes: Vec<u8>) -> Intset {
        debug_assert!(bytes.is_empty() || IntsetRef::parse(&bytes).is_some());
        if bytes.is_empty() { Intset::new() } else { Intset::with_spare_capacity(bytes) }
    }

    /// Keeps the allocation as it is.
    fn with_spare_capacity(mut bytes: Vec<u8>) -> Intset {
        bytes.resize(bytes.capacity(), 0);
        Intset(bytes.into_boxed_slice())
    }

    /// The bytes of the format.
    pub fn into_bytes(self) -> Vec<u8> {
        let (used, mut bytes) = (self.used_bytes(), self.0.into_vec());
        bytes.truncate(used);
        bytes
    }

    #[inline]
    fn used_bytes(&self) -> usize {
        let whole = IntsetRef(&self.0);
        if self.0.len() < HEADER_BYTES { 0 } else { HEADER_BYTES + whole.len() * whole.width() }
    }

    /// A view of the intset.
    #[inline]
    pub fn view(&self) -> IntsetRef<'_> {
        IntsetRef(&self.0[..self.used_bytes()])
    }

    /// Bytes allocated, by size class.
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        size_class(self.0.len())
    }

    pub(super) fn defrag(&mut self, counts: &mut Reallocations) {
        if counts.admit(self.0.len()) {
            self.0 = self.0[..].into();
        }
    }

    /// Adds a member. Returns false if it exists already.
    pub fn insert(&mut self, member: i64) -> bool {
        let Err(index) = self.view().search(member) else { return false };
        let (width, wanted) = (self.view().width(), width_of(member));
        if wanted > width || self.0.is_empty() {
            self.widen(wanted.max(width));
        }
        let width = self.view().width();
        let at = HEADER_BYTES + index * width;
        let end = self.used_bytes();
        if end + width > self.0.len() {
            self.reallocate(end + width);
        }
        self.0.copy_within(at..end, at + width);
        self.0[at..at + width].copy_from_slice(&member.to_le_bytes()[..width]);
        self.set_len(self.view().len() + 1);
        true
    }

    /// Removes a member. Returns false if it does not exist.
    pub fn remove(&mut self, member: i64) -> bool {
        let Ok(index) = self.view().search(member) else { return false };
        self.remove_at(index);
        true
    }

    /// Removes the member at an index, which must exist.
    pub fn remove_at(&mut self, index: usize) {
        let (width, len) = (self.view().width(), self.view().len());
        let at = HEADER_BYTES + index * width;
        self.0.copy_within(at + width..HEADER_BYTES + len * width, at);
        self.set_len(len - 1);
        self.shrink();
    }

    /// Keeps only the members for which `keep` returns true. It is called in ascending order.
    pub fn retain(&mut self, mut keep: impl FnMut(i64) -> bool) {
        let (width, len) = (self.view().width(), self.view().len());
        let mut kept = 0;
        for index in 0..len {
            if keep(self.view().at(index)) {
                let (from, to) = (HEADER_BYTES + index * width, HEADER_BYTES + kept * width);
                self.0.copy_within(from..from + width, to);
                kept += 1;
            }
        }
        if kept < len {
            self.set_len(kept);
            self.shrink();
        }
    }

    /// Rewrites all members with another width. Writes a header if there is none yet.
    fn widen(&mut self, width: usize) {
        let old = self.view();
        let mut wide = Vec::with_capacity(size_class(HEADER_BYTES + (old.len() + 1) * width));
        wide.extend_from_slice(&(width as u32).to_le_bytes());
        wide.extend_from_slice(&(old.len() as u32).to_le_bytes());
        for member in old.iter() {
            wide.extend_from_slice(&member.to_le_bytes()[..width]);
        }
        *self = Intset::with_spare_capacity(wide);
    }

    /// The new allocation is a whole size class, because a smaller one would not save memory.
    fn reallocate(&mut self, wanted_bytes: usize) {
        let (mut bytes, class) = (std::mem::take(&mut self.0).into_vec(), size_class(wanted_bytes));
        bytes.reserve_exact(class.saturating_sub(bytes.len()));
        bytes.resize(class, 0);
        self.0 = bytes.into_boxed_slice();
    }

    fn shrink(&mut self) {
        if size_class(self.used_bytes()) <= self.0.len() / 3 * 2 {
            self.reallocate(self.used_bytes());
        }
    }

    fn set_len(&mut self, len: usize) {
        let len = u32::try_from(len).expect("a set turns into a table long before 2^32 integers");
        self.0[4..HEADER_BYTES].copy_from_slice(&len.to_le_bytes());
    }
}

impl IntsetRef<'static> {
    /// An intset without members.
    pub const EMPTY: IntsetRef<'static> = IntsetRef(&[]);
}

impl<'a> IntsetRef<'a> {
    /// Checks bytes from elsewhere. `None` if they are not a well-formed intset.
    pub fn parse(bytes: &'a [u8]) -> Option<IntsetRef<'a>> {
        let view = IntsetRef(bytes);
        let (width, members) = (view.width(), bytes.get(HEADER_BYTES..)?);
        if !matches!(width, 2 | 4 | 8) || view.len().checked_mul(width)? != members.len() {
            return None;
        }
        view.iter().is_sorted_by(|a, b| a < b).then_some(view)
    }

    /// A view of bytes that are known to be a well-formed intset. They are not checked.
    #[inline]
    pub fn trusted(bytes: &'a [u8]) -> IntsetRef<'a> {
        IntsetRef(bytes)
    }

    /// The bytes of the format. Empty if the set never had a member.
    pub fn bytes(self) -> &'a [u8] {
        self.0
    }

    #[inline]
    fn header(self, at: usize) -> Option<usize> {
        let field = self.0.get(at..at + 4)?.try_into().ok()?;
        Some(u32::from_le_bytes(field) as usize)
    }

    /// The bytes that each member takes.
    #[inline]
    fn width(self) -> usize {
        self.header(0).unwrap_or(2)
    }

    /// The number of members.
    #[inline]
    pub fn len(self) -> usize {
        self.header(4).unwrap_or(0)
    }

    /// Whether there are no members.
    pub fn is_empty(self) -> bool {
        self.len() == 0
    }

    /// The member at an index. Panics if the index is not below the length.
    #[inline]
    pub fn at(self, index: usize) -> i64 {
        let width = self.width();
        let at = HEADER_BYTES + index * width;
        let bytes = &self.0[at..at + width];
        match *bytes {
            [a, b] => i64::from(i16::from_le_bytes([a, b])),
            [a, b, c, d] => i64::from(i32::from_le_bytes([a, b, c, d])),
            _ => {
                let mut wide = [0; 8];
                wide[..width.min(8)].copy_from_slice(&bytes[..width.min(8)]);
                i64::from_le_bytes(wide)
            }
        }
    }

    /// The index of a member, or as an error the index where it would have to be inserted.
    fn search(self, member: i64) -> Result<usize, usize> {
        let (mut low, mut high) = (0, self.len());
        // Shortcut for members added in ascending order, which is how most sets are filled.
        if high > 0 && self.at(high - 1) < member {
            return Err(high);
        }
        while low < high {
            let middle = (low + high) / 2;
            match self.at(middle).cmp(&member) {
                std::cmp::Ordering::Less => low = middle + 1,
                std::cmp::Ordering::Equal => return Ok(middle),
                std::cmp::Ordering::Greater => high = middle,
            }
        }
        Err(low)
    }

    /// Whether a number is a member.
    #[inline]
    pub fn contains(self, member: i64) -> bool {
        self.search(member).is_ok()
    }

    /// The members, ascending.
    pub fn iter(self) -> impl DoubleEndedIterator<Item = i64> + ExactSizeIterator + use<'a> {
        (0..self.len()).map(move |index| self.at(index))
    }
}

/// The bytes that a number needs: 2, 4 or 8.
fn width_of(number: i64) -> usize {
    if i16::try_from(number).is_ok() {
        2
    } else if i32::try_from(number).is_ok() {
        4
    } else {
        8
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::{Intset, IntsetRef};

    fn member() -> impl Strategy<Value = i64> {
        let edges = vec![
            0,
            i64::from(i16::MAX),
            i64::from(i16::MIN) - 1,
            i64::from(i32::MAX) + 1,
            i64::from(i32::MIN),
            i64::MIN,
            i64::MAX,
        ];
        prop_oneof![8 => -20..20_i64, 1 => proptest::sample::select(edges)]
    }

    proptest! {
        #[test]
        fn agrees_with_an_ordered_set(steps in vec((member(), any::<bool>()), 0..80)) {
            let (mut set, mut model) = (Intset::new(), BTreeSet::new());
            for (member, adds) in steps {
                if adds {
                    prop_assert_eq!(set.insert(member), model.insert(member));
                } else {
                    prop_assert_eq!(set.remove(member), model.remove(&member));
                }
                let view = set.view();
                prop_assert!(view.bytes().is_empty() || IntsetRef::parse(view.bytes()).is_some());
                prop_assert!(view.iter().eq(model.iter().copied()));
                prop_assert_eq!(&set.clone(), &set);
                prop_assert_eq!(view.contains(member), model.contains(&member));
                set = Intset::from_bytes(set.into_bytes());
            }
            set.retain(|member| member % 3 == 0);
            model.retain(|member| member % 3 == 0);
            prop_assert!(set.view().iter().eq(model.iter().copied()));
        }

        #[test]
        fn any_bytes_are_refused_or_ascend(mut bytes in vec(any::<u8>(), 0..40), width in 0..9_u8) {
            bytes.splice(..bytes.len().min(4), [width, 0, 0, 0]);
            if let Some(view) = IntsetRef::parse(&bytes) {
                prop_assert!(view.iter().is_sorted());
            }
        }
    }

    /// Taken from the `DUMP` of the sets 1, 5, -3 and 1, 70000 by redis-server 7.0.15.
    #[test]
    fn is_byte_for_byte_what_redis_writes() {
        let mut set = Intset::new();
        [5, 1, -3].into_iter().for_each(|member| assert!(set.insert(member)));
        assert_eq!(set.view().bytes(), [2, 0, 0, 0, 3, 0, 0, 0, 0xFD, 0xFF, 1, 0, 5, 0]);
        let mut set = Intset::new();
        [1, 70000].into_iter().for_each(|member| assert!(set.insert(member)));
        assert_eq!(set.view().bytes(), [4, 0, 0, 0, 2, 0, 0, 0, 1, 0, 0, 0, 0x70, 0x11, 1, 0]);
    }
}
