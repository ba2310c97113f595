//! What operators, charts and configuration management do to a deployment with Sentinel.

/// Something that an operator does to a pod: a node with its server and its sentinel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Procedure {
    /// The sentinel is restarted with its first configuration file.
    ResetSentinel,
    /// The server is restarted with its first configuration file.
    ResetServer,
    /// The server saves. Later it is killed, and started at once as a replica of its own address.
    FollowSelf,
    /// The pod is stopped for good. A new one, with another address and other ids, takes its place.
    Replace,
    /// A new pod is added.
    ScaleUp,
    /// The pod is stopped for good.
    ScaleDown,
    /// The replica and its primary swap their roles by REPLICAOF. No sentinel is told.
    SwapRoles,
    /// A backup is made by way of another deployment. Later the server is restarted with it.
    Restore,
    /// The pods are restarted one after the other, with the hooks of Bitnami's chart.
    RollingRestart,
    /// The machine is switched off in order, and later on again.
    SwitchOff,
}

impl Procedure {
    /// Whether it takes a machine with an address that was not used before.
    pub fn needs_machine(self) -> bool {
        matches!(self, Procedure::Replace | Procedure::ScaleUp | Procedure::Restore)
    }
}
