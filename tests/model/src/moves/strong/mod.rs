//! Moves in a strong cluster. [`seawall_ha::shard`] decides. A group is one log with a tail that is not committed.

mod cluster;
mod invariants;
mod repair;
mod shard;

use super::search::{Goal, System, explore};
use super::{Configuration, Model, named};
use crate::report::Report;
use cluster::Cluster;

/// Events are counted at all shards together.
#[derive(Clone, Copy, Hash, Debug)]
struct Bounds {
    shards: usize,
    /// The slots that may move: 1 or 2.
    slots: u16,
    jobs: u8,
    /// At most 3.
    writes: u8,
    failovers: u8,
    forces: u8,
    lost_shards: u8,
    /// Whether shards record what the others have committed.
    has_hints: bool,
}

const PLAIN: Bounds = Bounds {
    shards: 2,
    slots: 1,
    jobs: 2,
    writes: 0,
    failovers: 0,
    forces: 0,
    lost_shards: 0,
    has_hints: false,
};

pub(super) const CONFIGURATIONS: &[Configuration] = &[
    Configuration {
        bugs: &[
            "take-before-commit",
            "resume-by-timer",
            "sealed-before-commit",
            "taken-before-commit",
            "target-drops-by-timer",
            "no-version-check",
            "job-survives-failover",
            "import-survives-failover",
            "import-before-commit",
            "no-freeze",
            "successor-forgets-take",
        ],
        ..named("move", &Bounds { writes: 1, failovers: 2, ..PLAIN })
    },
    named("move-three-shards", &Bounds { shards: 3, failovers: 1, ..PLAIN }),
    named("move-three-jobs-large", &Bounds { jobs: 3, writes: 1, failovers: 2, ..PLAIN }),
    named("move-two-slots", &Bounds { slots: 2, failovers: 1, ..PLAIN }),
    named("move-hints", &Bounds { shards: 3, has_hints: true, ..PLAIN }),
    named("move-force", &Bounds { forces: 1, writes: 1, ..PLAIN }),
    named("move-lost-shard", &Bounds { shards: 3, lost_shards: 1, ..PLAIN }),
    named(
        "move-force-failover",
        &Bounds { jobs: 1, forces: 1, writes: 1, failovers: 1, has_hints: true, ..PLAIN },
    ),
    named("move-force-twice", &Bounds { jobs: 1, forces: 2, writes: 1, ..PLAIN }),
];

impl Model for Bounds {
    fn explore(&self) -> Report {
        let moved: Goal<Cluster> = ("a slot moves with all events used up", |it| {
            let Bounds { jobs, writes, failovers, forces, lost_shards, .. } = it.left;
            jobs + writes + failovers + forces + lost_shards == 0
                && it.is_finished()
                && it.shards[1].committed.keys != 0
        });
        explore(Cluster::new(*self), &[moved])
    }
}
