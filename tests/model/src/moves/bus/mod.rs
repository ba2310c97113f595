//! The handoff of a slot in a cluster with the bus. [`seawall_ha::cluster::handoff::Party`] decides. Claims, elections
//! and files are a model of the product's.

mod claims;
mod cluster;
mod shard;

use super::search::{Goal, System, explore};
use super::{Configuration, Model, named};
use crate::report::Report;
use cluster::Cluster;

/// Events are counted at both shards together.
#[derive(Clone, Copy, Hash, Debug)]
struct Bounds {
    jobs: u8,
    writes: u8,
    failovers: u8,
    /// Power losses of a primary that keeps its role.
    restarts: u8,
    /// Epochs that a primary takes for another reason, such as a collision or another job.
    new_epochs: u8,
    /// Replicas that count as failed, and may still be elected.
    failed_replicas: u8,
}

const PLAIN: Bounds =
    Bounds { jobs: 1, writes: 1, failovers: 0, restarts: 0, new_epochs: 0, failed_replicas: 0 };

pub(super) const CONFIGURATIONS: &[Configuration] = &[
    Configuration {
        bugs: &["migration-ready-without-waiting", "migration-trims-at-once"],
        ..named("handoff-failover", &Bounds { failovers: 1, ..PLAIN })
    },
    named("handoff-restarts", &Bounds { restarts: 2, ..PLAIN }),
    named("handoff-epochs", &Bounds { new_epochs: 1, ..PLAIN }),
    named("handoff-back", &Bounds { jobs: 2, ..PLAIN }),
    named("handoff-failed-replica", &Bounds { failovers: 1, failed_replicas: 1, ..PLAIN }),
    named("handoff-failover-large", &Bounds { failovers: 2, writes: 0, ..PLAIN }),
    named("handoff-restarts-large", &Bounds { failovers: 1, restarts: 1, ..PLAIN }),
    named("handoff-epochs-large", &Bounds { failovers: 1, new_epochs: 1, writes: 0, ..PLAIN }),
    named("handoff-back-large", &Bounds { jobs: 2, failovers: 1, ..PLAIN }),
    named("handoff-back-restart", &Bounds { jobs: 2, restarts: 1, ..PLAIN }),
];

impl Model for Bounds {
    fn explore(&self) -> Report {
        let moved: Goal<Cluster> = ("a slot moves with all events used up", |it| {
            let Bounds { jobs, writes, failovers, restarts, new_epochs, .. } = it.left;
            jobs + writes + failovers + restarts + new_epochs == 0
                && it.is_finished()
                && it.shards[1].serves()
        });
        explore(Cluster::new(*self), &[moved])
    }
}
