//! `w'pat?ern*'`, by the shift-and algorithm: a bit for each state of the automaton, so nothing is tried twice.

use crate::work::Work;

/// The most bytes of a pattern from its first `*` or `?` on, without stars and escaping backslashes.
pub const WILDCARD_BYTES_MAX: usize = u128::BITS as usize - 1;

#[derive(Clone, Copy, PartialEq)]
enum Item {
    Byte(u8),
    Character,
    Star,
}

fn items(pattern: &[u8]) -> impl Iterator<Item = Item> {
    let mut bytes = pattern.iter().copied();
    std::iter::from_fn(move || {
        Some(match bytes.next()? {
            b'\\' => Item::Byte(bytes.next().unwrap_or(b'\\')),
            b'?' => Item::Character,
            b'*' => Item::Star,
            byte => Item::Byte(byte),
        })
    })
}

fn items_after_prefix(pattern: &[u8]) -> impl Iterator<Item = Item> {
    items(pattern).skip_while(|item| matches!(item, Item::Byte(_)))
}

pub(super) fn prefix(pattern: &[u8]) -> Vec<u8> {
    items(pattern).map_while(|item| if let Item::Byte(byte) = item { Some(byte) } else { None }).collect()
}

/// Whether a wildcard pattern keeps to [`WILDCARD_BYTES_MAX`]. The parser refuses others, which would match nothing.
pub fn is_within_limit(pattern: &[u8]) -> bool {
    items_after_prefix(pattern).filter(|item| *item != Item::Star).count() <= WILDCARD_BYTES_MAX
}

/// The automaton for what follows the prefix.
#[derive(Clone, Debug)]
pub(super) struct Wildcard {
    /// The states that each byte leads to.
    by_byte: [u128; 256],
    /// The states that any character leads to.
    by_character: u128,
    /// The states that any byte keeps.
    stars: u128,
    accepting: u128,
}

impl Wildcard {
    pub(super) fn new(pattern: &[u8]) -> Wildcard {
        let mut it = Wildcard { by_byte: [0; 256], by_character: 0, stars: 0, accepting: 1 };
        for item in items_after_prefix(pattern) {
            it.accepting <<= u32::from(item != Item::Star);
            match item {
                Item::Byte(byte) => it.by_byte[usize::from(byte)] |= it.accepting,
                Item::Character => it.by_character |= it.accepting,
                Item::Star => it.stars |= it.accepting,
            }
        }
        it
    }

    pub(super) fn matches(&self, text: &[u8], work: &mut Work) -> bool {
        work.spend(text.len() / 4);
        let mut states = 1;
        for &byte in text {
            let continues_character = byte & 0xc0 == 0x80;
            let (entered, kept) =
                if continues_character { (0, self.by_character) } else { (self.by_character, 0) };
            states =
                (states << 1) & (self.by_byte[usize::from(byte)] | entered) | states & (self.stars | kept);
            if states == 0 {
                return false;
            }
        }
        states & self.accepting != 0
    }
}
