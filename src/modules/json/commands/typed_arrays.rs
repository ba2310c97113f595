//! Redis 8.4 and later keep an array of numbers in the narrowest type that holds them, and compute in that type. Which
//! type an array has there depends on its history, so a result that leaves the type cannot be followed.

use seawall_jsonpath::{Node as _, View};

use super::origin::Origin;
use crate::stored::{Node, Width};

/// Elements beyond these are taken to fit.
const CHECKED_ELEMENTS_MAX: usize = 1000;

#[derive(Clone, Copy)]
enum Type {
    Signed(u32),
    Unsigned(u32),
    Float(Width),
}

/// The narrowest come first.
fn types() -> impl Iterator<Item = Type> {
    let integers = [8, 16, 32].into_iter().flat_map(|bits| [Type::Signed(bits), Type::Unsigned(bits)]);
    integers.chain(Width::ALL.map(Type::Float))
}

impl Type {
    fn holds(self, view: View<'_>) -> bool {
        match (self, view) {
            (Type::Signed(bits), View::Int(number)) => matches!(number >> (bits - 1), -1 | 0),
            (Type::Unsigned(bits), View::Int(number)) => number >> bits == 0,
            (Type::Float(width), View::Float(number)) => width.holds(number),
            _ => false,
        }
    }
}

/// Whether some array could hold the old number, but not the new one.
pub fn leaves_a_type(old: View<'_>, new: View<'_>) -> bool {
    types().any(|it| it.holds(old) && !it.holds(new))
}

/// Whether the origin may have got another result for an element of this array. Integers wrap before 8.8.
pub fn may_differ(origin: Origin, array: Node<'_>, old: View<'_>, new: View<'_>) -> bool {
    let holds_all = |it: &Type| {
        it.holds(old)
            && array.children().take(CHECKED_ELEMENTS_MAX).all(|(_, number)| it.holds(number.view()))
    };
    match (origin, old) {
        (Origin::Redis8_4 | Origin::Redis8_8, View::Uint(_)) => true,
        (Origin::Redis8_4, _) | (Origin::Redis8_8, View::Float(_)) => {
            leaves_a_type(old, new) && types().find(holds_all).is_some_and(|it| !it.holds(new))
        }
        _ => false,
    }
}
