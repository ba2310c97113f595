//! How the connection fills gaps.

use seawall_base::protocol::reply::{Gap, Sharing};

use crate::Engine;

impl Engine {
    /// Lets the replies of the next commands have gaps. The caller must take them after each command, with
    /// [`Engine::take_gaps`].
    pub fn fill_gaps(&mut self, are_filled: bool) {
        self.gaps.sharing = if are_filled { Sharing::Allowed } else { Sharing::Never };
    }

    /// The number of bytes that the output lacks because of gaps.
    pub fn gap_bytes(&self) -> usize {
        self.gaps.left.iter().flat_map(|gaps| gaps.iter()).map(|gap| gap.part.len()).sum()
    }

    /// Whether the output of the last command has gaps.
    #[inline]
    pub fn has_gaps(&self) -> bool {
        self.gaps.left.is_some()
    }

    /// The gaps in the output of the last command, in order.
    #[inline]
    pub fn take_gaps(&mut self) -> Vec<Gap> {
        self.gaps.left.take().map_or_else(Vec::new, |gaps| *gaps)
    }
}

/// [`Engine::fill_gaps`] for a connection that knows whether it has unsent replies.
#[inline]
pub fn fill_gaps_behind(engine: &mut Engine, has_unsent: bool) {
    engine.gaps.sharing = if has_unsent { Sharing::Preferred } else { Sharing::Allowed };
}
