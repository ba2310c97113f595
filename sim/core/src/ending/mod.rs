//! How a run ends, whatever its topology. The module `progress` judges each phase.
//!
//! 1. *Repair a part.* Some servers that the promises do not need stay broken, and the others have to serve. So no lucky
//!    restart can free a node that is stuck.
//! 2. *Keep a steady load*, once all is in order. Clients send at a drawn rate, whether or not replies come.
//! 3. *Come to rest.* All clients leave. Every backlog must become empty.
//!
//! | file | what it has |
//! |---|---|
//! | `part` | the servers that can be spared, and how they are broken |
//! | `burst` | one time of steady load, with all that happens beside it |
//! | `sender`, `requests` | a client of that load, and what it sends |
//! | `large` | runs that have many keys, and alternate bursts with rests |

mod burst;
#[doc(hidden)]
pub mod large;
mod part;
mod requests;
mod sender;

use std::cell::Cell;
use std::time::Duration;

use crate::environment::NodeId;
use crate::run::Run;
use crate::topology::Topology;
use crate::variation::{self, HeldClients};
use crate::world::World;
use crate::{progress, server};
use burst::Plan;

/// The beginnings of the names of the scenarios that have this ending. Those of users, and those that follow a
/// transcript, get no requests but their own.
const SCENARIOS: [&str; 12] = [
    "replication-",
    "sentinel-",
    "cluster-",
    "group",
    "strong-cluster",
    "proxy",
    "regions-",
    "flex-",
    "operator-",
    "swarm",
    "large-",
    "hour-",
];
/// In this time the requests of clients that are held have their replies, and a new replica has reported its offset.
const DRAINING: Duration = Duration::from_millis(400);

thread_local!(static IS_ON: Cell<bool> = const { Cell::new(false) });

/// Decides about the run of this thread.
pub fn begin(scenario: &str) {
    IS_ON.set(SCENARIOS.iter().any(|name| scenario.starts_with(name)));
}

impl<T: Topology + ?Sized + 'static> Run<T> {
    /// A short burst, while the run's own clients are held.
    pub(crate) async fn keep_steady_load(&self) -> Result<(), String> {
        if !IS_ON.get() || !variation::has_ending_phase("steady-load") {
            return Ok(());
        }
        let _held = HeldClients::new();
        self.pass(DRAINING).await?;
        self.burst(Plan::short(self.sim.random("burst", 0))).await
    }

    /// Ends all clients. It is the last phase of a run.
    pub(crate) async fn come_to_rest(&self) -> Result<(), String> {
        if !IS_ON.get() {
            return Ok(());
        }
        let (servers, members) = (server::machines(), self.topology.members());
        let all = World::current().on_env(|env| Vec::from_iter(env.node_ids()));
        let clients = all.into_iter().filter(|it| *it != NodeId::SCENARIO && !servers.contains(it));
        clients.for_each(|client| self.sim.crash(client));
        progress::await_rest(&self.shared, members.clone()).await?;
        progress::check_data(&self.deployment, self.pick(&members)).map_or(Ok(()), |it| Err(it.into()))
    }
}
