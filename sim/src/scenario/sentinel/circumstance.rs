//! What is special about a deployment. Each run has one of these circumstances.

/// What is special about a deployment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Circumstance {
    /// Nothing.
    None,
    /// Nothing fails but the primary.
    Calm,
    /// The sentinels know the first primary by its host name, and the replicas by their addresses.
    Names,
    /// The servers have no command CONFIG, so they refuse a transaction that contains it. Nothing fails but the
    /// primary.
    NoConfig,
    /// While a primary is down, all replicas restart without their data.
    EmptyReplicas,
    /// Some or all replicas have been cut off from a primary for a long time when that fails.
    StaleReplicas,
    /// Another deployment uses the same name, and its sentinel tells our servers of its primary.
    Stranger,
}

/// All circumstances.
pub(super) const ALL: &[Circumstance] = &[
    Circumstance::None,
    Circumstance::Calm,
    Circumstance::Names,
    Circumstance::NoConfig,
    Circumstance::EmptyReplicas,
    Circumstance::StaleReplicas,
    Circumstance::Stranger,
];

impl Circumstance {
    /// Whether nothing fails but the primary.
    pub fn is_calm(self) -> bool {
        matches!(self, Circumstance::Calm | Circumstance::NoConfig)
    }

    /// More lines of redis.conf for all servers.
    pub fn config(self) -> &'static str {
        if self == Circumstance::NoConfig { "rename-command CONFIG \"\"\n" } else { "" }
    }
}
