//! Reading values that are written as a single text: listpacks, and the forms that older servers used
//! instead. The result is always a listpack.

use std::borrow::Cow;

use seawall_base::text::number::parse_i64;

use super::{counts, old};
use crate::dump::reader::Reader;
use crate::types::listpack::BackLengths;
use crate::types::{Item, Listpack, ListpackRef};

/// A longer listpack becomes a table, whatever the limits say.
pub(super) const BYTES_MAX: usize = 1 << 30;

/// What an element may take while its pack is checked and becomes a table.
const ELEMENT_BYTES: usize = 128;

/// Reads a pack whose elements are collected before their number is known. Each has at least two bytes.
fn old_pack<'a>(from: &mut Reader<'a>) -> Option<Cow<'a, [u8]>> {
    let bytes = from.text()?;
    from.check_allocation(bytes.len() * size_of::<Item<'_>>()).map(|()| bytes)
}

/// Reads a listpack. Texts that are integers are converted to integers, so that equal texts are equal
/// elements.
pub(super) fn listpack(from: &mut Reader<'_>) -> Option<Listpack> {
    canonical_listpack(from).and_then(|pack| within_limit(pack, from))
}

fn within_limit(pack: Listpack, from: &mut Reader<'_>) -> Option<Listpack> {
    if from.is_limited() {
        from.check_allocation(pack.view().len() * ELEMENT_BYTES)?;
    }
    Some(pack)
}

/// Reads the bytes of a listpack in either form of [`BackLengths`], and returns them in the padded one.
#[inline]
pub(super) fn padded<'a>(from: &mut Reader<'a>) -> Option<Cow<'a, [u8]>> {
    let bytes = from.text()?;
    if let Cow::Owned(converted) = BackLengths::Padded.convert(&bytes) {
        return Some(converted.into());
    }
    Some(bytes)
}

fn canonical_listpack(from: &mut Reader<'_>) -> Option<Listpack> {
    let bytes = padded(from)?;
    let may_be_integer = |text: &[u8]| text.last().is_some_and(u8::is_ascii_digit);
    let is_disguised =
        |item| matches!(item, Item::Bytes(text) if may_be_integer(text) && parse_i64(text).is_some());
    let mut has_disguised = false;
    let Some(view) = ListpackRef::parse_each(&bytes, |item| has_disguised |= is_disguised(item)) else {
        let bytes = counts::listpack(&bytes)?;
        from.correct("the number of elements");
        return Some(of(ListpackRef::parse(&bytes)?.iter().map(canonical)));
    };
    if has_disguised {
        return Some(of(view.iter().map(canonical)));
    }
    Some(Listpack::from_bytes(bytes.into_owned()))
}

fn canonical(item: Item<'_>) -> Item<'_> {
    if let Item::Bytes(text) = item { Item::of(text) } else { item }
}

fn of<'i>(items: impl Iterator<Item = Item<'i>>) -> Listpack {
    let mut pack = Listpack::new();
    pack.push_all(items);
    pack.shrink();
    pack
}

/// Reads a ziplist.
pub(super) fn ziplist(from: &mut Reader<'_>) -> Option<Listpack> {
    let bytes = old_pack(from)?;
    within_limit(of(old::ziplist(&bytes)?.into_iter().map(canonical)), from)
}

/// Reads the names and values of a zipmap.
pub(super) fn zipmap(from: &mut Reader<'_>) -> Option<Listpack> {
    let bytes = old_pack(from)?;
    within_limit(of(old::zipmap(&bytes)?.into_iter().map(Item::of)), from)
}

/// An element of a listpack for comparisons: an integer or a text. The first number is different for most
/// elements that differ. It is compared first, because that is faster than comparing texts.
type Key<'a> = (u64, Option<i64>, &'a [u8]);

fn key(item: Item<'_>) -> Key<'_> {
    match item {
        Item::Int(number) => (number as u64, Some(number), b""),
        Item::Bytes(text) => {
            let mut end = [0; 8];
            let tail = text.last_chunk::<8>().map_or(text, |chunk| chunk);
            end[..tail.len()].copy_from_slice(tail);
            (u64::from_le_bytes(end), None, text)
        }
    }
}

/// Up to this many keys are compared pair by pair, which allocates no memory.
const PAIRED_MAX: usize = 16;

/// Whether all elements at positions that are multiples of `step` are different.
pub(super) fn is_distinct(pack: ListpackRef<'_>, step: usize) -> bool {
    let keys = pack.iter().step_by(step).map(key);
    if pack.len() <= PAIRED_MAX * step {
        let mut seen: [Key<'_>; PAIRED_MAX] = [(0, None, b""); PAIRED_MAX];
        return keys.enumerate().all(|(count, key)| {
            let is_new = !seen[..count].contains(&key);
            seen[count] = key;
            is_new
        });
    }
    let mut keys: Vec<_> = keys.collect();
    keys.sort_unstable();
    keys.windows(2).all(|pair| pair[0] != pair[1])
}
