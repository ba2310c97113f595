//! What one failure loses in one case.

use serde::Serialize;

/// Which acknowledged writes can be lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase", tag = "loses", content = "seconds")]
pub enum Extent {
    Nothing,
    /// Those that the promoted replica has not received.
    Unreplicated,
    /// Those that lose a conflict with a write of another region.
    Conflicts,
    /// Those of about this time.
    Seconds(u64),
    /// No setting limits the time.
    Unbounded,
    Everything,
    Unknown,
}

/// How a failure goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Case {
    Any,
    /// The primary starts again, and keeps its role.
    Restart,
    /// A replica takes over.
    Failover,
    /// A fence makes writes wait at the primary that is cut off.
    Fenced,
    /// Enough replicas for `min-replicas-to-write` are cut off with the primary.
    WithReplicas,
    /// Active-active regions are cut off from each other.
    BetweenRegions,
}

#[derive(Clone, Debug, Serialize)]
pub struct Loss {
    pub case: Case,
    #[serde(flatten)]
    pub extent: Extent,
    pub text: String,
    /// The primaries for which it holds.
    pub nodes: Vec<String>,
}

impl Loss {
    pub fn new(case: Case, extent: Extent, text: impl Into<String>) -> Loss {
        Loss { case, extent, text: text.into(), nodes: Vec::new() }
    }
}
