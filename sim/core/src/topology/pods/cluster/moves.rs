//! Moves slots with the commands of `redis-cli --cluster reshard`. After an error the move begins again, as
//! `--cluster fix` would do it.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::durability::Effect;
use seawall_runtime::Runtime;

use super::ClusterPods;
use crate::deployment::{Number, address};
use crate::runtime::SimRuntime;
use crate::session::{Session, Way, words};
use crate::topology::Topology;
use crate::topology::pods::{Done, name, retry};
use crate::workload::recorded::write;

/// The time between two writes to a key whose slot is open.
const WRITE_PERIOD: Duration = Duration::from_millis(100);
/// The timeout of such a write.
const PATIENCE: Duration = Duration::from_millis(500);
/// With this many microseconds for each key, a load goes on until the delay is taken back.
const LOAD_DELAY_US: &str = "60000000";

impl ClusterPods {
    /// Moves a slot to the shard of `to`, whichever of its nodes is the primary.
    pub(super) async fn move_slot(&self, slot: u16, to: Number) -> Result<(), String> {
        self.moved_until.set(Some(Duration::MAX));
        let moved = retry(async || self.try_move(slot, to).await).await;
        self.moved_until.set(Some(self.pods.shared.now()));
        moved
    }

    async fn try_move(&self, slot: u16, to: Number) -> Result<(), String> {
        let (source, target) = (self.nodes().owner(slot)?, self.nodes().head_of(to)?);
        if source != target {
            self.open_slot(slot, source, target).await?;
            while self.move_keys(slot, source, target).await? {}
        }
        let has_it_open =
            |node: &Number| self.nodes().sees(*node, |cluster| cluster.open.contains_key(&slot));
        let others =
            self.pods.acting_primaries().into_iter().filter(|node| *node != target).filter(has_it_open);
        for node in [target].into_iter().chain(others.collect::<Vec<_>>()) {
            self.set_slot(node, slot, "NODE", target).await?;
        }
        Ok(())
    }

    async fn open_slot(&self, slot: u16, source: Number, target: Number) -> Result<(), String> {
        self.set_slot(target, slot, "IMPORTING", source).await?;
        self.set_slot(source, slot, "MIGRATING", target).await
    }

    async fn set_slot(&self, node: Number, slot: u16, state: &str, named: Number) -> Result<(), String> {
        let command = format!("CLUSTER SETSLOT {slot} {state} {}", self.nodes().name(named)?);
        self.nodes().call(node, &command).await.map(drop)
    }

    /// False if the source has no more keys.
    async fn move_keys(&self, slot: u16, source: Number, target: Number) -> Result<bool, String> {
        let reply = self.nodes().call(source, &format!("CLUSTER GETKEYSINSLOT {slot} 1")).await?;
        let Some(key) = reply.as_values().and_then(<[Value]>::first).and_then(Value::as_bytes) else {
            return Ok(false);
        };
        let (host, key) = (address(target).ip().to_string(), String::from_utf8_lossy(key));
        self.pods.order(source, &["MIGRATE", &host, "6379", &key, "0", "1000", "REPLACE"]).await.map(|_| true)
    }

    /// Another primary than this one.
    pub(super) fn other_primary(&self, node: Number) -> Result<Number, String> {
        self.primaries()
            .into_iter()
            .find(|other| *other != node)
            .ok_or_else(|| "there is no other primary".into())
    }

    /// Kills the source of an open slot. It starts at once, and needs `loading` to load its data. A client writes
    /// to the slot all the time, to a key that is at the end of the source's files.
    pub(super) async fn restart_in_move(&self, source: Number, loading: Duration) -> Done {
        let (target, key) = (self.other_primary(source)?, self.own_key(source, "moved")?);
        let slot = seawall_data::keyspace::hash_slot(key.as_bytes());
        self.write_for(&self.own_key(source, "first")?, source, Duration::ZERO).await;
        self.pods.order(source, &["BGREWRITEAOF"]).await?;
        SimRuntime::sleep(PATIENCE).await;
        self.write_for(&key, source, Duration::ZERO).await;
        self.moved_until.set(Some(Duration::MAX));
        if self.open_slot(slot, source, target).await.is_ok() {
            self.restart_slowly(source, self.write_for(&key, source, loading)).await;
        }
        self.move_slot(slot, target).await?;
        Ok(format!("restarted while slot {slot} moved to {}", name(target)))
    }

    /// Kills and starts a server, whose load does not end before `meanwhile` has.
    async fn restart_slowly(&self, node: Number, meanwhile: impl Future<Output = ()>) {
        self.pods.sim().crash(self.pods.machine(node));
        self.pods.add_line(node, &format!("key-load-delay {LOAD_DELAY_US}"));
        self.pods.start(node);
        meanwhile.await;
        self.pods.add_line(node, "key-load-delay 0");
        // A server that is not reached in this time has been restarted by another fault.
        _ = retry(async || self.pods.order(node, &["CONFIG", "SET", "key-load-delay", "0"]).await).await;
    }

    /// Adds elements to a set, at least one. Each request goes to `entry` first.
    async fn write_for(&self, key: &str, entry: Number, lasting: Duration) {
        let (shared, end) = (&self.pods.shared, self.pods.shared.now() + lasting);
        loop {
            let mut session = Session::new(Way::Cluster { nodes: shared.deployment.len(), entry }, PATIENCE);
            let element = shared.new_value();
            let effects = vec![Effect::Append { key: key.into(), element: element.clone().into() }];
            write(shared, &mut session, u32::MAX, effects, &[words(&["SADD", key, &element])], None).await;
            if shared.now() >= end {
                return;
            }
            SimRuntime::sleep(WRITE_PERIOD).await;
        }
    }
}
