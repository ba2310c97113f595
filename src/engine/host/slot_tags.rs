//! The shortest key of each hash slot, for modules and for the cursors of CLUSTERSCAN.

use std::sync::LazyLock;

use seawall_base::hash_slot::{SLOT_COUNT, hash_slot};

/// In this order the tags are those that Valkey shows.
const LETTERS: &[u8] = b"0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

/// For each slot, the number of its shortest tag. All words are tried in their order until each slot has one.
static TAGS: LazyLock<Vec<u32>> = LazyLock::new(|| {
    let (mut tags, mut missing) = (vec![0; SLOT_COUNT.into()], SLOT_COUNT);
    let (mut number, mut tag) = (0, Vec::new());
    while missing > 0 {
        number += 1;
        let known = &mut tags[usize::from(hash_slot(spell(number, &mut tag)))];
        if *known == 0 {
            (*known, missing) = (number, missing - 1);
        }
    }
    tags
});

/// Writes the word with this number into `word`, and returns it. Words are counted from 1, by their length and then by
/// their letters.
fn spell(mut number: u32, word: &mut Vec<u8>) -> &[u8] {
    word.clear();
    while number > 0 {
        word.push(LETTERS[(number - 1) as usize % LETTERS.len()]);
        number = (number - 1) / LETTERS.len() as u32;
    }
    word.reverse();
    word
}

/// The shortest word of letters and digits that hashes to a slot.
pub fn tag_of_slot(slot: u16) -> Vec<u8> {
    spell(TAGS[usize::from(slot)], &mut Vec::new()).to_vec()
}
