//! The two ends of a list.

use crate::types::listpack::{Item, Listpack};

/// An end of a list.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum End {
    /// The end with position 0; LEFT in Redis.
    Front,
    /// The other end; RIGHT in Redis.
    Back,
}

/// Adds an element at an end.
#[inline]
pub(super) fn push_to(pack: &mut Listpack, end: End, item: Item<'_>) {
    match end {
        End::Front => pack.push_front(item),
        End::Back => pack.push_back(item),
    }
}

/// Calls `visit` for the first or last element and removes it. There must be one.
#[inline]
pub(super) fn pop_from(pack: &mut Listpack, end: End, visit: impl FnOnce(Item<'_>)) {
    let view = pack.view();
    let place = if end == End::Front { Some(view.start()) } else { view.prev(view.end()) };
    if let Some(place) = place {
        visit(view.get(place));
        pack.remove(place);
    }
}
