//! Faults as data: what is done, to which node, from when, for how long.
//!
//! They are written as `partition 1,2 at 10 for 30` or `kill primary at 5 for 2`. Nodes are numbered from 1,
//! times are in seconds.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use super::shape::Shape;
use crate::{Number, Procedure};

/// Which node a fault affects. It is chosen when the fault begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Victim {
    /// The node with this number.
    Node(Number),
    /// One of the current primaries.
    Primary,
    /// One of the current replicas.
    Replica,
    /// Any node.
    Any,
    /// All nodes at once.
    All,
}

/// What is done to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Harm {
    /// Packets from and to the node are delayed.
    Slow,
    /// A third of the packets from and to the node is lost.
    Lossy,
    /// The node's links have a low bandwidth.
    Thin,
    /// The server is stopped (SIGSTOP), and later continued.
    Pause,
    /// The server is killed (SIGKILL), and later started again.
    Kill,
    /// The server is asked to end (SIGTERM), and later started again.
    Restart,
    /// The server is killed and loses its data. Later it is started again.
    Wipe,
    /// The node's machine loses power: the server ends, and a part of what it has not synced is lost. Later
    /// it is started again.
    PowerLoss,
    /// The node's wall clock is wrong for a while.
    Clock,
    /// Syncing the node's disk takes long.
    SlowDisk,
    /// The node's disk is full for a while.
    FullDisk,
    /// The node's disk fails to sync.
    SyncErrors,
    /// The server is killed, one bit of a file that it had saved is flipped, and it is started again.
    Rot,
    /// A replica takes over from its primary in an orderly failover.
    Failover,
    /// The node is removed from the deployment in the documented way, and comes back as a new node.
    Leave,
    /// An operator does something to a deployment with Sentinel, or to a cluster.
    Operator(Procedure),
    /// Slots move between the shards of a cluster, one job after the other. The victim plays no part.
    #[doc(hidden)]
    MoveSlots,
}

const NAMES: &[(&str, Harm)] = &[
    ("slow", Harm::Slow),
    ("lossy", Harm::Lossy),
    ("thin", Harm::Thin),
    ("pause", Harm::Pause),
    ("kill", Harm::Kill),
    ("restart", Harm::Restart),
    ("wipe", Harm::Wipe),
    ("power-loss", Harm::PowerLoss),
    ("clock", Harm::Clock),
    ("slow-disk", Harm::SlowDisk),
    ("full-disk", Harm::FullDisk),
    ("sync-errors", Harm::SyncErrors),
    ("rot", Harm::Rot),
    ("failover", Harm::Failover),
    ("leave", Harm::Leave),
    ("move-slots", Harm::MoveSlots),
    ("reset-sentinel", Harm::Operator(Procedure::ResetSentinel)),
    ("reset-server", Harm::Operator(Procedure::ResetServer)),
    ("follow-self", Harm::Operator(Procedure::FollowSelf)),
    ("replace", Harm::Operator(Procedure::Replace)),
    ("scale-up", Harm::Operator(Procedure::ScaleUp)),
    ("scale-down", Harm::Operator(Procedure::ScaleDown)),
    ("swap-roles", Harm::Operator(Procedure::SwapRoles)),
    ("restore", Harm::Operator(Procedure::Restore)),
    ("rolling-restart", Harm::Operator(Procedure::RollingRestart)),
    ("switch-off", Harm::Operator(Procedure::SwitchOff)),
    ("leftover-files", Harm::Operator(Procedure::LeftoverFiles)),
    ("change-address", Harm::Operator(Procedure::ChangeAddress)),
    ("flush", Harm::Operator(Procedure::Flush)),
    ("restart-in-move", Harm::Operator(Procedure::RestartInMove)),
];

impl Harm {
    /// The name on the command line.
    pub fn name(self) -> &'static str {
        NAMES.iter().find(|(_, harm)| *harm == self).map_or("", |(name, _)| name)
    }

    /// Whether the node may return without its data.
    pub fn takes_data(self) -> bool {
        matches!(self, Harm::Wipe | Harm::Rot | Harm::Leave)
    }

    /// Whether this fault needs the simulated disk, because a real one cannot be made to do it.
    pub fn needs_disk(self) -> bool {
        matches!(self, Harm::PowerLoss | Harm::SlowDisk | Harm::FullDisk | Harm::SyncErrors | Harm::Rot)
    }
}

/// A fault, with the nodes that it affects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// Packets between nodes are stopped.
    Partition(Shape),
    /// Something is done to one node, or to all.
    To(Victim, Harm),
}

/// A fault in a schedule. Times count from the moment when clients start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Strike {
    /// What happens.
    pub fault: Fault,
    /// When it begins.
    pub at: Duration,
    /// How long it lasts.
    pub lasting: Duration,
}

impl Fault {
    /// The first word of its written form, such as `partition` or `kill`.
    pub fn kind(&self) -> &'static str {
        match self {
            Fault::Partition(_) => "partition",
            Fault::To(_, harm) => harm.name(),
        }
    }

    /// What an operator does; `None` for other faults.
    pub fn procedure(&self) -> Option<Procedure> {
        match self {
            Fault::To(_, Harm::Operator(procedure)) => Some(*procedure),
            _ => None,
        }
    }

    /// What is done to a node; `None` for a partition.
    pub fn harm(&self) -> Option<Harm> {
        match self {
            Fault::Partition(_) => None,
            Fault::To(_, harm) => Some(*harm),
        }
    }
}

impl FromStr for Fault {
    type Err = String;

    fn from_str(text: &str) -> Result<Fault, String> {
        let (kind, whom) = text.trim().split_once(' ').unwrap_or((text.trim(), ""));
        if kind == "partition" {
            return Ok(Fault::Partition(whom.parse()?));
        }
        let Some((_, harm)) = NAMES.iter().find(|(name, _)| *name == kind) else {
            let names: Vec<&str> = NAMES.iter().map(|(name, _)| *name).collect();
            return Err(format!("{kind:?} is no fault: partition, {}", names.join(", ")));
        };
        Ok(Fault::To(whom.parse()?, *harm))
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::Partition(shape) => write!(f, "partition {shape}"),
            Fault::To(victim, harm) => write!(f, "{} {victim}", harm.name()),
        }
    }
}

impl FromStr for Victim {
    type Err = String;

    fn from_str(text: &str) -> Result<Victim, String> {
        match text.trim() {
            "primary" => Ok(Victim::Primary),
            "replica" => Ok(Victim::Replica),
            "any" | "" => Ok(Victim::Any),
            "all" => Ok(Victim::All),
            number => number
                .parse::<Number>()
                .ok()
                .and_then(|number| number.checked_sub(1))
                .map(Victim::Node)
                .ok_or_else(|| {
                    format!("{number:?} is nobody: a node's number, primary, replica, any or all")
                }),
        }
    }
}

impl fmt::Display for Victim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Victim::Node(node) => write!(f, "{}", node + 1),
            Victim::Primary => f.write_str("primary"),
            Victim::Replica => f.write_str("replica"),
            Victim::Any => f.write_str("any"),
            Victim::All => f.write_str("all"),
        }
    }
}

impl FromStr for Strike {
    type Err = String;

    fn from_str(text: &str) -> Result<Strike, String> {
        let parts = || {
            let (fault, times) = text.split_once(" at ")?;
            let (at, lasting) = times.split_once(" for ")?;
            Some((fault, seconds(at)?, seconds(lasting)?))
        };
        let (fault, at, lasting) =
            parts().ok_or_else(|| format!("{text:?} is not of the form \"kill primary at 10 for 5\""))?;
        Ok(Strike { fault: fault.parse()?, at, lasting })
    }
}

fn seconds(text: &str) -> Option<Duration> {
    Duration::try_from_secs_f64(text.trim().parse().ok()?).ok()
}

impl fmt::Display for Strike {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {} for {}", self.fault, self.at.as_secs_f64(), self.lasting.as_secs_f64())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strikes_are_read_as_they_are_written() {
        for text in [
            "partition 1,2 at 10 for 30",
            "partition halves at 0 for 2.5",
            "kill primary at 5 for 2",
            "pause 3 at 1 for 1",
            "wipe all at 1 for 1",
            "power-loss primary at 1 for 1",
            "slow any at 1 for 1",
            "failover replica at 1 for 1",
        ] {
            assert_eq!(text.parse::<Strike>().map(|strike| strike.to_string()), Ok(text.into()));
        }
    }

    #[test]
    fn what_is_no_strike_is_refused_with_a_reason() {
        for text in ["kill primary", "kill 0 at 1 for 1", "kiss primary at 1 for 1", "kill any at 1 for -1"] {
            assert!(text.parse::<Strike>().is_err(), "{text}");
        }
    }
}
