//! Large strings in replies are not copied into the output. The reply has a gap, and the connection sends the
//! shared string in its place. A caller that cannot do that (a script, EXEC) gets replies without gaps.

pub(crate) mod filling;

use seawall_base::protocol::reply;

/// Whether replies may have gaps.
#[derive(Debug, Default)]
pub(crate) struct Gaps {
    /// Whether the caller of the next command fills gaps.
    pub sharing: reply::Sharing,
}
