//! An index of the keys in which something expires by itself: hashes with field TTLs, or streams with
//! idempotent IDs. It is ordered by the earliest expiry within each key.
//!
//! The index may be outdated. It is not updated when keys are removed or overwritten or lose fields. What
//! holds is this: for every such key there is an element that is not later than the key's earliest expiry.
//! Elements are checked when their time comes. Some are also checked at each addition, so that outdated
//! elements never outnumber the others by much.
//!
//! The index stores the hash of a key instead of its bytes. So an element is only 24 bytes long. Keys with
//! equal hashes share an element.

use std::collections::BTreeSet;
use std::ops::Bound;

/// The earliest expiry within a key (Unix time in milliseconds), then the key's hash slot and hash.
pub(super) type Element = (i64, u16, u64);

/// Estimated bytes for each element in the set: its nodes take 320 bytes and are about half full.
const ELEMENT_BYTES: usize = 56;

/// An index of keys by the earliest expiry of what they hold.
#[derive(Debug)]
pub(super) struct FieldExpiries {
    elements: BTreeSet<Element>,
    /// The expiry of the first element, or `i64::MAX`.
    soonest: i64,
    /// The same, or `i64::MIN` in a database that may have cold values. It is read at every lookup.
    care_after: i64,
    /// The element that was checked last, in the search for outdated ones.
    checked: Element,
    /// The last element that the search for due ones has passed over.
    spared: Option<Element>,
}

impl Default for FieldExpiries {
    fn default() -> Self {
        Self {
            elements: BTreeSet::new(),
            soonest: i64::MAX,
            care_after: i64::MAX,
            checked: (i64::MIN, 0, 0),
            spared: None,
        }
    }
}

impl FieldExpiries {
    /// Whether something may have expired.
    #[inline]
    pub(super) fn is_due(&self, now_ms: i64) -> bool {
        self.soonest < now_ms
    }

    #[inline(always)]
    pub(super) fn needs_care(&self, now_ms: i64) -> bool {
        self.care_after < now_ms
    }

    pub(super) fn always_needs_care(&mut self) {
        self.care_after = i64::MIN;
    }

    /// Undoes [`FieldExpiries::always_needs_care`].
    pub(super) fn needs_usual_care(&mut self) {
        self.care_after = self.soonest;
    }

    fn set_soonest(&mut self, soonest: i64) {
        self.soonest = soonest;
        if self.care_after != i64::MIN {
            self.care_after = soonest;
        }
    }

    #[inline]
    pub(super) fn memory_bytes(&self) -> usize {
        self.elements.len() * ELEMENT_BYTES
    }

    pub(super) fn first(&self) -> Option<Element> {
        self.elements.first().copied()
    }

    /// The first element that is due. One of a spared hash slot does not come again until the others have had their turn.
    pub(super) fn next_due(&mut self, now_ms: i64, is_spared: impl Fn(u16) -> bool) -> Option<Element> {
        let passed = self.spared.take().filter(|element| is_spared(element.1));
        let mut later =
            self.elements.range((passed.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded));
        let element = *later.next().filter(|element| element.0 < now_ms)?;
        self.spared = if is_spared(element.1) { Some(element) } else { passed };
        Some(element)
    }

    pub(super) fn add(&mut self, element: Element) {
        self.elements.insert(element);
        self.set_soonest(self.soonest.min(element.0));
    }

    /// The next element to check. Elements are taken in turn.
    pub(super) fn next_to_check(&mut self) -> Option<Element> {
        let after = self.elements.range((Bound::Excluded(self.checked), Bound::Unbounded)).next();
        let element = after.or(self.elements.first()).copied()?;
        self.checked = element;
        Some(element)
    }

    /// Corrects an element. `soonest_ms` is the earliest expiry that its key really has now, if any.
    pub(super) fn correct(&mut self, element: Element, soonest_ms: Option<i64>) {
        if soonest_ms == Some(element.0) {
            return;
        }
        self.elements.remove(&element);
        // Only a later expiry needs a new element. An earlier one already has an element of its own.
        if let Some(at_ms) = soonest_ms.filter(|at_ms| *at_ms > element.0) {
            self.elements.insert((at_ms, element.1, element.2));
        }
        self.set_soonest(self.elements.first().map_or(i64::MAX, |first| first.0));
    }
}
