//! The faults that a [`FaultInjector`](super::FaultInjector) can be given, and the usual lists of them.

use seawall_scenario::Harm;

use super::strike::Kind;

/// A kind of fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fault {
    /// Nothing passes between two nodes, in one direction or both.
    Cut,
    /// Some nodes, with some of the clients, are cut off from all others.
    Partition,
    /// A link is cut and restored again and again.
    Flapping,
    /// The connections between two nodes are reset.
    Reset,
    /// A link has a high latency.
    Slow,
    /// A link loses segments.
    Loss,
    /// A link carries only a few bytes per second.
    Thin,
    /// Reads and writes on all sockets transfer fewer bytes than they could.
    ShortIo,
    /// A process is paused.
    Pause,
    /// A process is killed and started again.
    Crash,
    /// A machine loses its power and boots again.
    PowerLoss,
    /// A wall clock jumps.
    Jump,
    /// A node's clocks run fast or slow.
    Drift,
    /// A disk is slow.
    SlowDisk,
    /// The primary gets FAILOVER, in one of its forms.
    Failover,
    /// A node is stopped by SIGTERM or SHUTDOWN. Then it is started again, or a replica is promoted.
    Stop,
    /// A node gets BGSAVE or BGREWRITEAOF.
    Save,
}

impl Fault {
    /// Faults of the network only.
    pub const NETWORK: &[Fault] = &[
        Fault::Cut,
        Fault::Partition,
        Fault::Flapping,
        Fault::Reset,
        Fault::Slow,
        Fault::Loss,
        Fault::Thin,
        Fault::ShortIo,
    ];
    /// Faults that end no process and do not change which node is the primary.
    pub const HARMLESS: &[Fault] = &[
        Fault::Cut,
        Fault::Partition,
        Fault::Flapping,
        Fault::Reset,
        Fault::Reset,
        Fault::Slow,
        Fault::Loss,
        Fault::Thin,
        Fault::ShortIo,
        Fault::Pause,
        Fault::Jump,
        Fault::Drift,
        Fault::SlowDisk,
        Fault::Save,
    ];
    /// All faults except FAILOVER and orderly stops.
    pub const ALL_BUT_FAILOVER: &[Fault] = &[
        Fault::Cut,
        Fault::Partition,
        Fault::Flapping,
        Fault::Reset,
        Fault::Slow,
        Fault::Loss,
        Fault::Thin,
        Fault::ShortIo,
        Fault::Pause,
        Fault::Crash,
        Fault::Crash,
        Fault::PowerLoss,
        Fault::Jump,
        Fault::Drift,
        Fault::SlowDisk,
        Fault::Save,
    ];
    /// FAILOVER, and faults that can occur while it is under way.
    pub const WITH_FAILOVER: &[Fault] = &[
        Fault::Failover,
        Fault::Failover,
        Fault::Failover,
        Fault::Failover,
        Fault::Failover,
        Fault::Cut,
        Fault::Partition,
        Fault::Flapping,
        Fault::Reset,
        Fault::Slow,
        Fault::Thin,
        Fault::Pause,
        Fault::Crash,
        Fault::SlowDisk,
    ];

    /// Orderly stops, and faults that can occur while they are under way.
    pub const WITH_STOP: &[Fault] = &[
        Fault::Stop,
        Fault::Stop,
        Fault::Stop,
        Fault::Cut,
        Fault::Flapping,
        Fault::Reset,
        Fault::Slow,
        Fault::Thin,
        Fault::Pause,
        Fault::Crash,
        Fault::SlowDisk,
        Fault::Failover,
        Fault::Save,
    ];

    /// What the world does. `None` for faults that are commands to a server.
    pub(crate) fn kind(self) -> Option<Kind> {
        Some(match self {
            Fault::Cut => Kind::Links(None),
            Fault::Partition => Kind::Partition,
            Fault::Flapping => Kind::Flapping,
            Fault::Reset => Kind::Reset,
            Fault::Slow => Kind::Links(Some(Harm::Slow)),
            Fault::Loss => Kind::Links(Some(Harm::Lossy)),
            Fault::Thin => Kind::Links(Some(Harm::Thin)),
            Fault::ShortIo => Kind::ShortIo,
            Fault::Pause => Kind::Pause,
            Fault::Crash => Kind::End(Harm::Kill),
            Fault::PowerLoss => Kind::End(Harm::PowerLoss),
            Fault::Jump => Kind::Jump,
            Fault::Drift => Kind::Drift,
            Fault::SlowDisk => Kind::Disk(Harm::SlowDisk),
            Fault::Failover | Fault::Stop | Fault::Save => return None,
        })
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Fault::Failover => "FAILOVER",
            Fault::Stop => "orderly stop",
            _ => self.kind().map_or("save", Kind::name),
        }
    }
}
