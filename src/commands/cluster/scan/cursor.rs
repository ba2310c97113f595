//! The cursor of CLUSTERSCAN, in Valkey's form: `fingerprint-{tag}-position`. Clients route it like a key, by its tag.

use std::fmt;

use seawall_data::keyspace::hash_slot;
use seawall_engine::host::tag_of_slot;
use seawall_ha::cluster::NodeId;

use crate::generic::parse_cursor;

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
        write!(f, "-{{{}}}-{}", tag_of_slot(self.slot).escape_ascii(), self.position)
    }
}
