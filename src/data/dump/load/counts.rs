//! Corrects counts in listpacks that are wrong. The elements themselves show the right numbers. Other servers
//! do not rely on these counts, and there are files in which they are wrong.

use crate::types::{Item, Listpack, ListpackRef};

/// The bytes of a listpack that hold the number of elements, and their value if it is not known.
const COUNT: std::ops::Range<usize> = 4..6;
const UNCOUNTED: [u8; 2] = [0xFF; 2];
/// The flags of a stream entry.
const DELETED: i64 = 1;
const SAME_FIELDS: i64 = 2;

/// Corrects the number of elements of a listpack. `None` if the listpack is malformed in another way.
pub(super) fn listpack(bytes: &[u8]) -> Option<Vec<u8>> {
    let mut bytes = bytes.to_vec();
    bytes.get_mut(COUNT)?.copy_from_slice(&UNCOUNTED);
    let count = ListpackRef::parse(&bytes)?.len();
    if let Ok(count) = u16::try_from(count) {
        bytes[COUNT].copy_from_slice(&count.to_le_bytes());
    }
    Some(bytes)
}

fn number(item: Option<&Item<'_>>) -> Option<usize> {
    match item? {
        Item::Int(number) => usize::try_from(*number).ok(),
        Item::Bytes(_) => None,
    }
}

/// Corrects the counts of a stream node: its elements, its existing and deleted entries, and the elements of
/// each entry. `None` if the node is malformed in another way.
pub(super) fn node(bytes: &[u8]) -> Option<Vec<u8>> {
    let bytes = listpack(bytes)?;
    let mut items: Vec<Item<'_>> = ListpackRef::parse(&bytes)?.iter().collect();
    let fields = number(items.get(2))?;
    // Before the entries come two counts, the number of fields, the names of the fields, and a zero.
    let (mut at, mut counts) = (fields.checked_add(4)?, [0, 0]);
    while at < items.len() {
        let Item::Int(flags) = items[at] else { return None };
        let elements = match flags & SAME_FIELDS {
            0 => number(items.get(at + 3))?.checked_mul(2)?.checked_add(4)?,
            _ => fields + 3,
        };
        at = at.checked_add(elements)?;
        *items.get_mut(at)? = Item::Int(elements as i64);
        counts[(flags & DELETED) as usize] += 1;
        at += 1;
    }
    (items[0], items[1]) = (Item::Int(counts[0]), Item::Int(counts[1]));
    let mut pack = Listpack::new();
    pack.push_all(items.into_iter());
    Some(pack.view().bytes().to_vec())
}
