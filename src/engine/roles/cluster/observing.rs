//! Gives inputs to the state machine, with the state of the data.

use std::time::Duration;

use seawall_base::time::{Monotonic, Now};
use seawall_config::Config;
use seawall_ha::cluster::message::Published;
use seawall_ha::cluster::{Cluster, Link, LinkId, Local, SlotSet};
use seawall_ha::replication::Upstream;

use crate::activity::Activity;
use crate::clients::pubsub::Space;
use crate::{Engine, PausePurpose};

impl Engine {
    /// Gives the state machine an input. `None` if this node is not part of a cluster.
    pub fn with_cluster<T>(&mut self, now: Now, input: impl FnOnce(&mut Cluster) -> T) -> Option<T> {
        let mut cluster = self.cluster.take()?;
        let local = self.local(&cluster, now.mono);
        cluster.observe(&self.config, local, now);
        self.show_handoffs(&mut cluster);
        let result = input(&mut cluster);
        cluster.conclude();
        self.cluster = Some(cluster);
        self.observe_cluster(now);
        Some(result)
    }

    /// Lets the state machine see parameters, offsets and pauses as they are now.
    pub fn refresh_cluster(&mut self, now: Now) {
        self.with_cluster(now, |_| ());
    }

    /// Takes part in the cluster from now on. The data must have been loaded.
    pub fn start_cluster(&mut self, now: Now) {
        self.restore_handoffs();
        let exported = self.cluster.as_ref().map(|cluster| cluster.exported_slots()).unwrap_or_default();
        self.imports.trim_unless_owned(&exported);
        // The keys of a job are no strays, even if it has ended since the snapshot.
        let has_owner = |slot| self.cluster.as_ref().is_some_and(|cluster| cluster.owner(slot).is_some());
        let is_in_job = |slot| (self.is_slot_hidden(slot) || exported.contains(slot)) && has_owner(slot);
        let with_keys: SlotSet = self.keyspace.slots_with_keys().filter(|slot| !is_in_job(*slot)).collect();
        let (has_loaded, has_own_file) = (self.replication.has_loaded, self.following.has_loaded_own_file());
        self.with_cluster(now, |cluster| {
            cluster.start(&with_keys);
            if has_loaded {
                cluster.note_loaded();
            }
            if has_own_file {
                cluster.note_own_snapshot();
            }
            cluster.tick();
        });
        if !with_keys.is_empty() {
            self.shard.best.follow_loaded(self.replication_offset());
        }
    }

    /// Handles a message of the bus.
    pub fn on_bus_message(&mut self, link: LinkId, bytes: &[u8], now: Now) {
        let published = self.with_cluster(now, |cluster| cluster.received(link, bytes)).flatten();
        if let Some(Published { is_sharded, channel, text }) = published {
            self.publish(if is_sharded { Space::Shards } else { Space::Channels }, channel, text);
        }
    }

    /// The bytes that wait to be sent on the bus, and those of messages that have not arrived whole.
    pub fn bus_bytes(&self) -> usize {
        self.cluster.iter().flat_map(|cluster| cluster.links.values()).map(Link::held_bytes).sum()
    }

    /// Whether requests for keys get `LOADING`. During DEBUG RELOAD they wait, and the data stay as they are.
    fn is_loading_for_clients(&self) -> bool {
        self.persistence.loading().is_some()
            && !self.is_async_loading()
            && !self.pause.is_for(PausePurpose::Reload)
    }

    /// Whether the lack of a key means anything. It does not during a load, nor after a full resync that has failed.
    pub(super) fn has_whole_data(&self) -> bool {
        !self.is_loading_for_clients()
            && self.replication.upstream.as_ref().is_none_or(|upstream| upstream.has_position)
    }

    fn local(&mut self, cluster: &Cluster, now: Monotonic) -> Local {
        let [best_replica_lag, worst_replica_lag] = self.replica_lags(cluster, now);
        let upstream = self.replication.upstream.as_ref();
        let current = upstream.filter(|upstream| is_primary_of(cluster, &self.config, upstream));
        let is_whole = self.persistence.loading().is_none() || self.following.incoming.is_some();
        let keeps_keys = is_whole && self.protects_keys();
        let kept_slot = || {
            let slots = || self.keyspace.slots_with_keys();
            upstream
                .and_then(|_| slots().find(|slot| cluster.is_slot_of_primary(*slot)))
                .or_else(|| slots().next())
        };
        Local {
            offset: upstream.is_none_or(|upstream| upstream.has_position).then(|| self.replication_offset()),
            stream: self.replication.stream.id().digest(),
            linked_at: current.filter(|upstream| upstream.is_connected()).map(|upstream| upstream.heard_at),
            keeps_keys_in: keeps_keys.then(kept_slot).flatten(),
            is_refusing: current.is_some() && self.is_refusing(),
            is_quiet: self.is_quiet() || cluster.faults.writes_in_handover,
            is_loading: self.is_loading_for_clients(),
            is_shutting_down: !self.may_run(Activity::NewStreamId, now),
            free_clients: (self.config.maxclients as usize).saturating_sub(self.sessions.len()),
            best_replica_lag,
            worst_replica_lag,
        }
    }

    fn is_quiet(&self) -> bool {
        self.pause.is_for(PausePurpose::Failover) && self.may_run_since_tick(Activity::SlotHandover)
    }

    /// The lag of the best replica, and of the worst. A replica that is not connected has acknowledged nothing.
    fn replica_lags(&mut self, cluster: &Cluster, now: Monotonic) -> [Duration; 2] {
        let electable = cluster.electable_replicas();
        let streaming = self.replication.replicas.values().filter(|replica| replica.is_streaming());
        let acked = streaming.map(|replica| replica.acked());
        let (best, worst) = match self.replication.is_replica() || !cluster.expects_replicas() {
            true => (Some(u64::MAX), Some(u64::MAX)),
            false if electable == 0 => (acked.max(), Some(u64::MAX)),
            false => (acked.clone().max(), acked.clone().min().filter(|_| acked.count() >= electable)),
        };
        [self.shard.best.lag(best, now), self.shard.worst.lag(worst, now)]
    }
}

/// Whether replication goes to the primary that the cluster names. A change may not have been obeyed yet.
pub(super) fn is_primary_of(cluster: &Cluster, config: &Config, upstream: &Upstream) -> bool {
    primary_of(cluster, config)
        .is_some_and(|(host, port)| port == upstream.port && host.eq_ignore_ascii_case(&upstream.host))
}

/// Where replication has to go.
pub(super) fn primary_of<'a>(cluster: &'a Cluster, config: &Config) -> Option<(&'a str, u16)> {
    cluster
        .my_primary()
        .map(|primary| (&*primary.address.host, cluster.port_for(primary, config.tls.replication)))
}
