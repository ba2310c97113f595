//! What operators, charts and configuration management do to a deployment with Sentinel, or to a cluster.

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
    /// The server saves, and its files are put aside. Later it is restarted with them, and with temporary files.
    LeftoverFiles,
    /// The pod is stopped. Later it starts at another address, with its files and its host name.
    ChangeAddress,
    /// The primary gets FLUSHALL.
    Flush,
    /// The primary of a cluster is killed while it gives a slot away. It starts at once, and loads slowly.
    RestartInMove,
}

impl Procedure {
    /// Whether it takes a machine with an address that was not used before.
    pub fn needs_machine(self) -> bool {
        matches!(
            self,
            Procedure::Replace | Procedure::ScaleUp | Procedure::Restore | Procedure::ChangeAddress
        )
    }

    /// Whether it can be done to pods with sentinels.
    pub fn is_for_sentinel(self) -> bool {
        self != Procedure::RestartInMove
    }

    /// Whether it can be done to a cluster. Only the simulator does that.
    pub fn is_for_cluster(self) -> bool {
        !matches!(self, Procedure::ResetSentinel | Procedure::FollowSelf | Procedure::SwapRoles)
    }

    /// Whether the harness for real servers lacks it.
    pub fn is_only_simulated(self) -> bool {
        matches!(self, Procedure::ChangeAddress | Procedure::Flush | Procedure::RestartInMove)
    }
}
