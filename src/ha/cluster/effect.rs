//! What the state machine asks its caller to do.

use super::link::LinkId;

/// Work that reaches outside the engine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Effect {
    /// Open a link to this host and port.
    Open(LinkId, String, u16),
    /// Look at a link: it has something to send, or it has been closed.
    Attend(LinkId),
    /// Replace nodes.conf with this text, and report the result.
    Save(String),
}
