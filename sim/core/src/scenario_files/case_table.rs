//! The table of the standard faults of `play` and `test`, in the order in which they run.

use std::time::Duration;

use super::cases::{Case, InPlay, Needs, Placement, Route, Target};

/// In `play`, a supervisor starts a process again after about this time.
const AT_ONCE: Duration = Duration::from_millis(500);
/// In `play`, the time for which all servers are down, or the only one.
pub(super) const BRIEFLY: Duration = Duration::from_secs(3);
/// The links between regions notice a silence within this time.
pub(super) const REGION_CUT: Duration = Duration::from_secs(12);

const KILL: &str = "kill primary after POSITION for LONG";
const CUT: &str = "partition primary before POSITION for LONG";
const CUT_REGION: &str = "partition REGION before POSITION for 2";

const fn case(name: &'static str, about: &'static str, steps: &'static [&'static str]) -> Case {
    Case {
        name,
        needs_failover: false,
        about,
        steps,
        target: Target::Write,
        placement: Placement::Usual,
        route: Route::Any,
        needs: Needs::Replicas,
        in_play: InPlay::Absent,
    }
}

impl Case {
    const fn needs(self, needs: Needs) -> Case {
        Case { needs, ..self }
    }

    const fn aimed_at(self, target: Target) -> Case {
        Case { target, ..self }
    }

    const fn placed(self, placement: Placement) -> Case {
        Case { placement, ..self }
    }

    const fn of_connections(self) -> Case {
        Case { route: Route::Direct, needs: Needs::Nothing, ..self }
    }

    const fn played_through_failover(self) -> Case {
        Case { in_play: InPlay::Long, needs_failover: true, ..self }
    }

    const fn played_for(self, time: Duration) -> Case {
        Case { in_play: InPlay::For(time), ..self }
    }

    const fn alone(self) -> Case {
        self.needs(Needs::NoReplicas).played_for(BRIEFLY)
    }
}

pub(super) const ALL: &[Case] = &[
    case(
        "reply-lost",
        "A write runs, and its connection breaks before the reply.",
        &["lose-reply on POSITION"],
    )
    .of_connections()
    .aimed_at(Target::EachKind),
    case("reply-late", "One reply takes 2 s.", &["delay on POSITION for 2"]).of_connections(),
    case("connection-reset", "A connection breaks before its request runs.", &["reset on POSITION"])
        .of_connections()
        .aimed_at(Target::EachKind),
    case(
        "accepted-and-closed",
        "For 2 s each connection is accepted and closed, as by a balancer without a server.",
        &["close-connections before POSITION for 2"],
    )
    .of_connections()
    .aimed_at(Target::Pause),
    case("blocked-error", "A request that waits for work gets an error.", &["error UNBLOCKED on POSITION"])
        .of_connections()
        .aimed_at(Target::EachBlocking),
    case("primary-killed", "The primary crashes, and returns after a failover.", &[KILL])
        .played_through_failover(),
    case("primary-stays-down", "The primary crashes, and never returns.", &["kill primary after POSITION"]),
    case(
        "primary-gone",
        "The primary's machine disappears for good. Its connections fall silent.",
        &["power-loss primary after POSITION"],
    ),
    // A member of a group does not reply before its followers have the write.
    case("replicas-behind", "The primary crashes with writes that no replica has.", &[CUT, KILL])
        .needs(Needs::LaggingReplicas),
    case("lock-not-replicated", "The primary crashes with a lock that no replica has.", &[CUT, KILL])
        .needs(Needs::LaggingReplicas)
        .aimed_at(Target::Grant),
    case(
        "primary-back-at-once",
        "The primary crashes, and restarts at once.",
        &["kill primary after POSITION for 0.2"],
    )
    .played_for(AT_ONCE),
    case(
        "primary-back-empty",
        "The primary restarts at once, without its disk.",
        &["wipe primary after POSITION for 0.2"],
    )
    .played_for(AT_ONCE),
    case(
        "primary-loses-power",
        "The primary's machine loses power, and returns after a failover.",
        &["power-loss primary after POSITION for LONG"],
    )
    .played_through_failover(),
    case(
        "primary-paused",
        "The primary freezes until after a failover.",
        &["pause primary before POSITION for LONG"],
    )
    .played_through_failover(),
    case("primary-cut-off", "The primary loses the other servers, and clients reach all.", &[CUT])
        .placed(Placement::Outside)
        .played_through_failover(),
    case("cut-off-with-clients", "The primary is cut off together with its clients.", &[CUT])
        .placed(Placement::WithPrimary)
        .played_through_failover(),
    case("clients-on-both-sides", "The primary is cut off together with every second process.", &[CUT])
        .placed(Placement::BothSides)
        .aimed_at(Target::GrantOrWrite),
    case(
        "minority-cut-off",
        "The primary is cut off with some other servers, and with clients.",
        &["partition MINORITY before POSITION for LONG"],
    )
    .placed(Placement::WithFirstServer)
    .needs(Needs::Minority)
    .played_through_failover(),
    // If both came back together, the sentinel would name the old primary for a moment, and chance would decide the run.
    case(
        "sentinel-killed-too",
        "A sentinel crashes together with the primary.",
        &["kill s1 after POSITION", KILL],
    )
    .needs(Needs::Sentinels),
    Case {
        in_play: InPlay::Long,
        ..case(
            "replica-lost",
            "A replica's machine loses power.",
            &["power-loss replica before POSITION for LONG"],
        )
    },
    case(
        "all-restart",
        "All servers stop in good order, and start again.",
        &["restart all after POSITION for 0.5"],
    )
    .played_for(BRIEFLY),
    case("all-lose-power", "All machines lose power.", &["power-loss all after POSITION for 0.5"])
        .played_for(BRIEFLY),
    case(
        "planned-failover",
        "A replica takes over, as for maintenance.",
        &["failover replica before POSITION for 1"],
    )
    .played_through_failover()
    .played_for(AT_ONCE),
    Case {
        route: Route::Endpoint,
        ..case(
            "demoted-primary",
            "The primary becomes a replica and keeps its connections, as behind a managed endpoint.",
            &["failover replica before POSITION for 1"],
        )
        .needs(Needs::SentinelsWithoutRegions)
    },
    case("killed", "The server crashes, and restarts.", &["kill primary after POSITION for 1"]).alone(),
    case("loses-power", "The server's machine loses power.", &["power-loss primary after POSITION for 1"])
        .alone(),
    case(
        "restarts",
        "The server stops in good order, and starts again.",
        &["restart primary after POSITION for 1"],
    )
    .alone(),
    case("paused", "The server freezes for a while.", &["pause primary before POSITION for 2"]).alone(),
    case("disk-full", "The server's disk is full for a while.", &["full-disk primary before POSITION for 1"])
        .alone(),
    // Many libraries give up, or take another path, after 5 s.
    case(
        "long-outage",
        "All servers stop in good order, and stay away for 8 s.",
        &["restart all after POSITION for 8"],
    )
    .needs(Needs::Nothing)
    .aimed_at(Target::Pause),
    case("region-cut-off", "A region loses the other regions.", &[CUT_REGION])
        .needs(Needs::Regions)
        .aimed_at(Target::GrantOrWrite)
        .played_for(REGION_CUT),
    // Without the power loss, the machines would still deliver what is in their sockets.
    case(
        "region-lost",
        "A region is cut off, and then loses its disks.",
        &[CUT_REGION, "power-loss EACH after POSITION for 2", "wipe EACH after POSITION for 2"],
    )
    .needs(Needs::Regions),
];
