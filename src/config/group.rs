//! The typed fields of the parameters of strong mode.

use super::values::{GroupRole, Secret};

/// The parameters of a group. Fields have the names of redis.conf without `group-`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct GroupSettings {
    /// `group`: the name, and then the servers. Empty outside a group.
    pub words: Vec<String>,
    /// What the member keeps.
    pub role: GroupRole,
    /// A member that is silent for this long counts as failed.
    pub timeout_ms: u64,
    /// The port on which the member answers as a sentinel; 0 for the client port plus 20000.
    pub sentinel_port: u16,
    /// The password of that port.
    pub sentinel_pass: Secret,
    /// Clients that ask a sentinel for replicas are told of the followers.
    pub replica_reads: bool,
    /// The log gets what these modules replicate, instead of their effects.
    #[doc(hidden)]
    pub trusted_modules: Vec<String>,
}

impl GroupSettings {
    /// Whether the server is to be a member of a group.
    #[inline]
    pub fn is_enabled(&self) -> bool {
        !self.words.is_empty()
    }
}
