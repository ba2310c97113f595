//! Earlier requests between servers arrive again, on new connections. A sender repeats what has had no answer, and its
//! first attempt may still be delivered at any later time.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use memchr::memmem;
use seawall_runtime::Runtime;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::strike::Striker;
use crate::coverage::Counter;
use crate::environment::NodeId;
use crate::events::{FaultKind, faults, quoted};
use crate::network::Writes;
use crate::runtime::SimRuntime;
use crate::world::World;

const REQUESTS_MAX: usize = 16;
const REPLY_TIMEOUT: Duration = Duration::from_millis(10);
const TIMEOUT: Duration = Duration::from_millis(200);
/// Redis's protocols give these no epoch, so a receiver cannot tell that one is old: the orders of sentinels, keys that
/// MIGRATE sends, and messages for subscribers.
const WITHOUT_EPOCH: [&str; 7] = ["REPLICAOF", "SLAVEOF", "FAILOVER", "PAUSE", "RESTORE", "news", "topic"];

impl Striker {
    /// Each comes from the machine that has sent it.
    pub(super) async fn repeat_requests(&self, receiver: NodeId) {
        for (sender, address, writes) in self.choose_requests(receiver, |_| true) {
            note(sender, receiver, &writes);
            _ = SimRuntime::timeout(TIMEOUT, self.sim.run_on(sender, send(sender, address, writes))).await;
        }
    }

    /// For senders that are cut off from the receiver, and that it does not know by their addresses.
    pub async fn repeat_requests_of(&self, senders: &[NodeId], receiver: NodeId) {
        for (sender, address, writes) in self.choose_requests(receiver, |it| senders.contains(&it)) {
            note(sender, receiver, &writes);
            _ = send(sender, address, writes).await;
        }
    }

    fn choose_requests(
        &self,
        receiver: NodeId,
        is_meant: impl Fn(NodeId) -> bool,
    ) -> Vec<(NodeId, SocketAddr, Writes)> {
        let mut all = World::current().on_network(|network, env| network.history.requests_to(env, receiver));
        all.retain(|(sender, _, writes)| is_meant(*sender) && !writes.iter().any(|bytes| lacks_epoch(bytes)));
        self.random.borrow_mut().shuffle(&mut all);
        all.truncate(REQUESTS_MAX);
        all
    }
}

fn note(sender: NodeId, receiver: NodeId, writes: &Writes) {
    let shown = || writes.last().map(|bytes| quoted(bytes)).unwrap_or_default();
    faults::instant(FaultKind::Other("repeated request"), &[sender, receiver], shown);
    // A new link can take the place of one that works.
    World::current().on_env(|env| env.count(Counter::LinkChanges));
}

fn lacks_epoch(bytes: &[u8]) -> bool {
    WITHOUT_EPOCH.iter().any(|word| memmem::find(bytes, word.as_bytes()).is_some())
}

async fn send(sender: NodeId, address: SocketAddr, writes: Writes) -> io::Result<()> {
    let mut stream = SimRuntime::timeout(TIMEOUT, SimRuntime::connect(address)).await??;
    for bytes in writes {
        // A paused machine sends long after the fault has chosen the request.
        World::current().on_env(|env| env.node_mut(sender).repeated_at = Some(Duration::from_nanos(env.now)));
        stream.write_all(&bytes).await?;
        _ = SimRuntime::timeout(REPLY_TIMEOUT, stream.read(&mut [0; 4096])).await;
    }
    Ok(())
}
