//! How the connection fills gaps.

use seawall_base::protocol::reply::Sharing;

use crate::Engine;

impl Engine {
    /// Lets the replies of the next commands have gaps. The caller must take them after each command, with
    /// [`Engine::take_gaps`].
    pub fn fill_gaps(&mut self, are_filled: bool) {
        self.gaps.sharing = if are_filled { Sharing::Allowed } else { Sharing::Never };
    }
}

/// [`Engine::fill_gaps`] for a connection that knows whether it has unsent replies.
#[inline]
pub fn fill_gaps_behind(engine: &mut Engine, has_unsent: bool) {
    engine.gaps.sharing = if has_unsent { Sharing::Preferred } else { Sharing::Allowed };
}
