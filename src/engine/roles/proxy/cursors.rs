//! The cursors of SCAN and the like depend on the hash key of a process. A client of a proxy may bring one to the next
//! primary, where it would skip elements. So its cursors name their primary, and that of another one starts again.

use seawall_base::injected;
use seawall_ha::group::Epoch;

const TAG_BITS: u32 = 16;
const TAG_MAX: u64 = (1 << TAG_BITS) - 1;

/// The lowest bits of a client's cursors. It has none for a client that has come by itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct CursorTag(u64);

impl CursorTag {
    /// The tags of a group differ for 65,535 epochs in a row.
    pub(super) fn of(epoch: Epoch, group_hash: u64) -> CursorTag {
        CursorTag(1 + (group_hash % TAG_MAX + epoch % TAG_MAX) % TAG_MAX)
    }

    /// The position for which a client's cursor stands.
    #[inline]
    pub fn position(self, cursor: u64) -> u64 {
        match self.0 {
            0 => cursor,
            tag if cursor & TAG_MAX == tag || injected!("foreign-cursor") => cursor >> TAG_BITS,
            _ => 0,
        }
    }

    /// The cursor for a position.
    #[inline]
    pub fn cursor(self, position: u64) -> u64 {
        if self.0 == 0 || position == 0 { position } else { position << TAG_BITS | self.0 }
    }
}
