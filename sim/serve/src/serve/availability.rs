//! Finds out whether the deployment could serve the program now. It asks each primary to delete a key that does not
//! exist, so every reason for refusing a write counts, and none has to be listed.

use std::time::Duration;

use super::served::Served;
use crate::client::Client;
use crate::deployment::{Number, address};
use crate::environment::{Life, NodeId, Status};
use crate::world::World;

const PROBE: [&str; 2] = ["DEL", "seawall-sim:probe"];
const PROBE_TIMEOUT: Duration = Duration::from_millis(100);
/// These errors are about the probe's own key or user.
const UNRELATED: [&[u8]; 3] = [b"MOVED", b"NOAUTH", b"NOPERM"];

/// Whether each of this number of shards has a primary that takes writes, and the program can learn which.
pub(super) async fn can_serve(served: &Served, shards: usize) -> bool {
    let mut sentinels = served.endpoints.iter().filter(|it| it.is_sentinel).peekable();
    let can_ask = sentinels.peek().is_none() || sentinels.any(|it| is_within_reach(served, it.machine));
    let mut serving = 0;
    for node in served.run.topology.primaries().into_iter().filter(|_| can_ask) {
        serving += usize::from(
            is_within_reach(served, served.run.machine(node)) && takes_writes(served, node).await,
        );
    }
    serving >= shards
}

fn is_within_reach(served: &Served, machine: NodeId) -> bool {
    served.sides.borrow().in_use().all(|from| answers(served, from, World::current().life_of(machine)))
}

/// Whether this process of a server runs, and has a link to a machine of the program.
pub(super) fn answers(served: &Served, client: NodeId, server: Life) -> bool {
    World::current().is_alive(server)
        && served.run.sim.status(server.node) == Status::Running
        && !served.is_cut(client, server.node)
}

async fn takes_writes(served: &Served, node: Number) -> bool {
    let is_primary = served.run.deployment.look(node).is_some_and(|look| look.upstream.is_none());
    let ask = async { Client::connect(address(node), PROBE_TIMEOUT).await?.call(&PROBE).await };
    let is_unrelated = |error: &[u8]| UNRELATED.iter().any(|code| error.starts_with(code));
    is_primary && ask.await.is_ok_and(|reply| reply.as_error().is_none_or(is_unrelated))
}
