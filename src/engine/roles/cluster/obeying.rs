//! Makes role, pauses, clients and keys agree with what the state machine has decided.

use seawall_base::protocol::reply::Reply;
use seawall_base::time::Now;
use seawall_base::{sometimes, tuned};
use seawall_data::keyspace::hash_slot;

use super::observing::{is_primary_of, primary_of};
use crate::activity::Activity;
use crate::clients::pubsub::Space;
use crate::clients::session::SessionHandle;
use crate::command::Flag;
use crate::{Engine, PausePurpose, PauseScope};

/// The number of keys of lost slots that are deleted in one step.
const DROPPED_KEYS_MAX: usize = 256;

impl Engine {
    /// Whether this node has to become a primary, or to follow another one, and may do that now.
    pub fn has_outdated_role(&self) -> bool {
        let Some(cluster) = self.cluster.as_ref().filter(|_| self.may_run_since_tick(Activity::RoleChange))
        else {
            return false;
        };
        match &self.replication.upstream {
            Some(upstream) => !is_primary_of(cluster, &self.config, upstream),
            None => cluster.my_primary().is_some(),
        }
    }

    /// Adopts the role that the cluster gives this node. All effects must have been handed over.
    pub fn adopt_cluster_role(&mut self, now: Now) {
        let primary = self.cluster.as_ref().and_then(|cluster| primary_of(cluster, &self.config));
        match primary.map(|(host, port)| (host.to_owned(), port)) {
            Some((host, port)) => self.follow(&host, port, now),
            None => self.promote(now),
        };
        // The role belongs in nodes.conf. No server starts with `replicaof` in its file as well.
        self.config.replicaof.clear();
    }

    /// Begins or ends the pause of a handover, and tells clients whose slots have gone.
    pub fn obey_cluster(&mut self, now: Now) {
        let Some(cluster) = &mut self.cluster else { return };
        let must_pause = cluster.is_handing_over() && !cluster.faults.writes_in_handover;
        if cluster.take_rerouting() {
            let served = &cluster.my_head().slots;
            self.stats.slots.retain(|slot| served.contains(slot));
            self.redirect_blocked(now);
            self.end_foreign_subscriptions();
            // Blocked clients that the fence has delayed came before the requests that it has delayed.
            self.retry_waiting(now);
            self.serve_waiting(now);
            self.wake_held_back();
        }
        if !must_pause {
            self.end_failover();
        } else if !self.pause.is_for(PausePurpose::Failover) {
            self.tell_open_slots();
            sometimes!("cluster: writes pause for a handover");
            self.replication.serving.holds_pings = true;
            self.pause.start(PausePurpose::Failover, PauseScope::Writes, None, now.mono);
            // The replica can be told the final offset now.
            self.refresh_cluster(now);
        }
    }

    fn redirect_blocked(&mut self, now: Now) {
        let redirected = self.sessions.iter().filter_map(|(client, session)| {
            let command = self.table.find(session.blocked.as_ref()?.request.request().name())?;
            Some((
                client,
                self.redirection_of_blocked(client, self.table.row(command).has(Flag::Write), now)?,
            ))
        });
        for (client, failure) in redirected.collect::<Vec<_>>() {
            sometimes!("cluster: blocked client is redirected");
            self.release(client, Some(failure), now);
        }
    }

    /// Ends the subscriptions of shard channels that this shard does not serve.
    pub(in crate::roles) fn end_foreign_subscriptions(&mut self) {
        let Some(routes) = self.routes() else { return };
        let foreign =
            self.pubsub.all(Space::Shards).filter(|(channel, _)| !routes.serves(hash_slot(channel)));
        for (channel, client) in foreign.collect::<Vec<_>>() {
            self.end_shard_subscription(client, &channel);
        }
    }

    fn end_shard_subscription(&mut self, client: SessionHandle, channel: &[u8]) {
        self.unsubscribe(client, Space::Shards, channel);
        let mut message = Vec::new();
        let mut reply = Reply::new(&mut message, self.sessions[client].version);
        reply.push(3);
        reply.bulk(b"sunsubscribe");
        reply.bulk(channel);
        reply.integer(self.subscription_count(client, &[Space::Shards]) as i64);
        self.send(client, &message);
    }

    /// Deletes some keys of slots that another node has taken. False if nothing more can be done now.
    pub fn drop_lost_keys(&mut self, now: Now) -> bool {
        let may_trim = self.may_run(Activity::Trimming, now.mono);
        let Some(slot) = self.next_lost_slot().filter(|_| may_trim) else { return false };
        let is_propagated = !self.cluster.as_ref().is_some_and(|cluster| cluster.faults.drops_keys_alone);
        sometimes!("cluster: keys of a lost slot are deleted");
        let mut keys = Vec::new();
        let db = self.keyspace.databases.iter().position(|it| it.slot_len(slot) > 0).unwrap_or(0);
        self.keyspace.databases[db]
            .slot_keys(slot, tuned!(DROPPED_KEYS_MAX, 1..=2), |entry| keys.push(entry.key().to_vec()));
        for key in &keys {
            if self.remove_departed(db, key) && is_propagated {
                self.propagate_deletion(db, key);
            }
        }
        true
    }

    fn next_lost_slot(&mut self) -> Option<u16> {
        let cluster = self.cluster.as_mut().filter(|cluster| !cluster.lost.is_empty())?;
        loop {
            let slot = cluster.lost.iter().next()?;
            let is_back = cluster.myself().slots.contains(slot) || cluster.open.contains_key(&slot);
            if !is_back && self.keyspace.slot_len(slot) > 0 {
                return Some(slot);
            }
            cluster.lost.remove(slot);
        }
    }
}
