//! The IDs of nodes and shards.

use std::fmt;

use rand_core::Rng;

/// The ID of a node or a shard: 40 digits or lower-case letters.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct NodeId([u8; NodeId::BYTES]);

impl NodeId {
    /// The length of an ID.
    pub const BYTES: usize = 40;

    /// `None` if the text is not an ID.
    pub fn parse(text: &[u8]) -> Option<NodeId> {
        let id: [u8; NodeId::BYTES] = text.try_into().ok()?;
        id.iter().all(|byte| byte.is_ascii_digit() || byte.is_ascii_lowercase()).then_some(NodeId(id))
    }

    pub(super) fn random(random: &mut impl Rng) -> NodeId {
        NodeId(std::array::from_fn(|_| b"0123456789abcdef"[random.next_u32() as usize % 16]))
    }

    /// The ID as text.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&String::from_utf8_lossy(&self.0))
    }
}

impl fmt::Debug for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
