//! A binary heap whose order needs a context, which `BinaryHeap` cannot borrow. Its top is the first item.

/// Adds an item.
#[inline]
pub fn push<T>(heap: &mut Vec<T>, item: T, mut is_above: impl FnMut(&T, &T) -> bool) {
    let mut at = heap.len();
    heap.push(item);
    while at > 0 && is_above(&heap[at], &heap[(at - 1) / 2]) {
        heap.swap(at, (at - 1) / 2);
        at = (at - 1) / 2;
    }
}

/// Restores the order after the top has changed.
#[inline]
pub fn sift_down<T>(heap: &mut [T], mut is_above: impl FnMut(&T, &T) -> bool) {
    let mut at = 0;
    while 2 * at + 1 < heap.len() {
        let left = 2 * at + 1;
        let child = left + usize::from(left + 1 < heap.len() && is_above(&heap[left + 1], &heap[left]));
        if !is_above(&heap[child], &heap[at]) {
            return;
        }
        heap.swap(at, child);
        at = child;
    }
}

/// The work of one change.
pub fn change_units(len: usize) -> usize {
    2 * (len + 1).ilog2() as usize
}
