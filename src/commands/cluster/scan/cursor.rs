//! The cursor of CLUSTERSCAN, in Valkey's form: `fingerprint-{tag}-position`. Clients route it like a key, by its tag.

use std::fmt;
use std::sync::LazyLock;

use seawall_data::keyspace::{SLOT_COUNT, hash_slot};
use seawall_ha::cluster::NodeId;

use crate::generic::parse_cursor;

/// In this order the tags are those that Valkey shows.
const LETTERS: &[u8] = b"0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

/// For each slot, the number of its shortest tag.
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

/// The word with this number, if words are counted from 1 by length and then by their letters.
fn spell(mut number: u32, word: &mut Vec<u8>) -> &[u8] {
    word.clear();
    while number > 0 {
        word.push(LETTERS[(number - 1) as usize % LETTERS.len()]);
        number = (number - 1) / LETTERS.len() as u32;
    }
    word.reverse();
    word
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Cursor {
    pub slot: u16,
    /// Stands for the secret hash key of the node for which `position` holds. Another node begins the slot anew.
    pub fingerprint: u64,
    /// A cursor of the slot's table.
    pub position: u64,
    /// The source of a slot's migration has been scanned, and this is its target. It follows the fingerprint after `@`.
    pub target: Option<NodeId>,
}

impl Cursor {
    pub fn start(slot: u16) -> Cursor {
        Cursor { slot, fingerprint: 0, position: 0, target: None }
    }

    /// Any fingerprint is valid, since it may be Valkey's.
    pub fn parse(text: &[u8]) -> Option<Cursor> {
        let mut parts = text.splitn(3, |byte| *byte == b'-');
        let mut origin = parts.next()?.split(|byte| *byte == b'@');
        Some(Cursor {
            slot: hash_slot(parts.next()?),
            fingerprint: origin.next().and_then(parse_cursor).unwrap_or(0),
            position: parse_cursor(parts.next()?)?,
            target: origin.next().and_then(NodeId::parse),
        })
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.fingerprint)?;
        self.target.iter().try_for_each(|target| write!(f, "@{target}"))?;
        write!(
            f,
            "-{{{}}}-{}",
            spell(TAGS[usize::from(self.slot)], &mut Vec::new()).escape_ascii(),
            self.position
        )
    }
}
