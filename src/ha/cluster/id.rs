//! The IDs of nodes and shards.

use std::fmt;
use std::hash::{Hash, Hasher};

use rand_core::Rng;

/// The ID of a node or a shard: 40 digits or lower-case letters.
#[derive(Clone, Copy, Eq, PartialOrd, Ord)]
pub struct NodeId([u8; NodeId::BYTES]);

impl NodeId {
    /// The length of an ID.
    pub const BYTES: usize = 40;

    /// `None` if the text is not an ID.
    pub fn parse(text: &[u8]) -> Option<NodeId> {
        let id: [u8; NodeId::BYTES] = text.try_into().ok()?;
        // Without a branch for each byte, many are checked in one step.
        let is_valid =
            id.iter().fold(true, |all, byte| all & (byte.is_ascii_digit() | byte.is_ascii_lowercase()));
        is_valid.then_some(NodeId(id))
    }

    pub(super) fn random(random: &mut impl Rng) -> NodeId {
        NodeId::draw(|| random.next_u32().into())
    }

    /// An ID made of these random numbers.
    #[doc(hidden)]
    pub fn draw(mut random: impl FnMut() -> u64) -> NodeId {
        NodeId(std::array::from_fn(|_| b"0123456789abcdef"[random() as usize % 16]))
    }

    /// The ID as text.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

/// IDs are compared many times for each message. In two parts, that needs no call of `memcmp`.
impl PartialEq for NodeId {
    #[inline]
    fn eq(&self, NodeId(other): &NodeId) -> bool {
        self.0.first_chunk::<8>() == other.first_chunk() && self.0.last_chunk::<32>() == other.last_chunk()
    }
}

impl Hash for NodeId {
    #[inline]
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write(&self.0);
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
