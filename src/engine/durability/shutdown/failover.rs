//! SHUTDOWN FAILOVER: a primary lets a replica take over before it ends.
//!
//! In a cluster writes wait, and the primary names a replica in the replication stream. That replica has all
//! writes when it reads its name. Otherwise the primary asks its sentinels for a failover, and serves as long as one
//! is possible (`confirming.rs`).

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_ha::cluster::{Cluster, Health, Member, NodeId};
use seawall_ha::replication::Replica;
use tracing::{info, warn};

use super::Phase;
use crate::Engine;
use crate::activity::Activity;
use crate::clients::pubsub::Space;

const HELLO_CHANNEL: &[u8] = b"__sentinel__:hello";
/// How often the request to the sentinels is repeated.
const REQUEST_PERIOD: Duration = Duration::from_secs(1);
/// A replica that has been named gets this time for its election, even with NOW or after `shutdown-timeout`.
const ELECTION_MIN: Duration = Duration::from_secs(1);
/// News of an election that succeeds at its last moment gets this time to arrive.
const ELECTION_MARGIN: Duration = Duration::from_secs(1);

impl Engine {
    /// The phase in which a shutdown with FAILOVER begins.
    pub(super) fn failover_phase(&self) -> Phase {
        if self.is_plain_replica() || self.sentinel.is_some() {
            return Phase::CatchingUp;
        }
        let first =
            if self.cluster.is_some() { Phase::ChoosingReplica } else { Phase::AskingSentinels(None) };
        self.obstacle_to_failover().map_or(first, give_up)
    }

    fn obstacle_to_failover(&self) -> Option<&'static str> {
        match &self.cluster {
            _ if self.online_replicas().next().is_none() => Some("no replica is online"),
            Some(cluster) => (!cluster.myself().is_voter()).then_some("this node has no slots"),
            None if self.has_replica_left() => Some("a replica has left"),
            None if self.shutdown.how.now => Some("NOW leaves the sentinels no time"),
            None => (!self.has_sentinel()).then_some("no sentinel is connected"),
        }
    }

    pub(super) fn online_replicas(&self) -> impl Iterator<Item = &Replica> {
        self.replication.served().map(|(_, replica)| replica).filter(|replica| is_online(replica))
    }

    /// Continues the failover, if the shutdown is at that stage.
    pub(super) fn advance_shutdown_failover(&mut self, now: Monotonic) {
        self.shutdown.phase = match self.shutdown.phase {
            phase if !phase.is_failover() => phase,
            _ if self.has_handed_over() => {
                info!("A replica has taken over. The shutdown continues.");
                // The other replicas get what they lack from the new primary.
                (self.shutdown.election_until, self.shutdown.how.now) = (None, true);
                // The sentinels' CONFIG REWRITE would come too late, and this node would start as a second primary.
                if self.shutdown.asks_sentinels() { Phase::HandedOver } else { Phase::CatchingUp }
            }
            Phase::AskingSentinels(asked_at) => self.ask_sentinels(asked_at, now),
            Phase::Electing(since) => self.await_election(since, now),
            _ => self.name_successor(now),
        };
    }

    /// In a cluster the new role must be on disk, so that the node starts again as a replica.
    fn has_handed_over(&self) -> bool {
        self.is_plain_replica()
            && self.cluster.as_ref().is_none_or(|cluster| cluster.saves.has(cluster.saves.last()))
    }

    fn is_plain_replica(&self) -> bool {
        self.replication.is_replica() && !self.replication.failover.is_under_way()
    }

    /// The second half of the timeout is for a FAILOVER that has begun, and for replicas to catch up.
    fn reason_to_stop_asking(&self, now: Monotonic) -> Option<&'static str> {
        let has_begun = self.replication.failover.is_under_way();
        let is_late = self.shutdown.deadline - now <= self.shutdown.patience / 2;
        if !self.shutdown.may_wait(now) || is_late && !has_begun {
            return Some("the sentinels have not promoted a replica in time");
        }
        self.obstacle_to_failover().filter(|_| !has_begun)
    }

    fn ask_sentinels(&mut self, asked_at: Option<Monotonic>, now: Monotonic) -> Phase {
        if let Some(reason) = self.reason_to_stop_asking(now) {
            return give_up(reason);
        }
        // FAILOVER asks the replicas itself, and a second question would move the offset that it waits for.
        if !self.replication.failover.is_under_way() && self.unconfirmed_writers().next().is_some() {
            self.ask_replicas();
        }
        if asked_at.is_some_and(|at| now - at < REQUEST_PERIOD) {
            return Phase::AskingSentinels(asked_at);
        }
        if asked_at.is_none() {
            info!("Asking the sentinels for a failover before shutting down.");
        }
        self.publish(Space::Channels, HELLO_CHANNEL, b"shutdown");
        Phase::AskingSentinels(Some(now))
    }

    /// Only one replica is ever named. Two could win one after the other, and the writes between would be lost.
    fn name_successor(&mut self, now: Monotonic) -> Phase {
        let Some(cluster) = self.cluster.as_deref() else { return Phase::CatchingUp };
        let is_only =
            cluster.replicas_of(cluster.myself().id).count() == 1 && self.replication.served().count() == 1;
        if !is_only && !cluster.replicates_slots() {
            return give_up("one of several replicas cannot be named, since Redis is among them");
        }
        // An aborted shutdown may have named one that can still win.
        let has_rival = self.shutdown.election_until.is_some_and(|until| now < until);
        if cluster.replicas_of(cluster.myself().id).all(|replica| replica.never_fails_over) {
            return give_up("no replica may fail over");
        }
        let is_quiet = self.may_run(Activity::SlotHandover, now) && !has_rival;
        match self.successor(cluster).filter(|_| is_quiet) {
            Some(id) => self.order_failover(id, is_only, now),
            None if self.shutdown.may_wait(now) && !self.is_ending_script() => Phase::ChoosingReplica,
            None => give_up("no replica is in sync"),
        }
    }

    /// SHUTDOWN NOSAVE does not wait for a script.
    pub(super) fn is_ending_script(&self) -> bool {
        self.is_script_suspended() && self.shutdown.how.save == Some(false)
    }

    /// Only Valkey 9 and Seawall know REPLICAID, and only after FORCE. The only replica gets a plain CLUSTER
    /// FAILOVER, which loses nothing however late it is obeyed.
    fn order_failover(&mut self, successor: NodeId, is_only: bool, now: Monotonic) -> Phase {
        info!("Asking replica {successor} to take over before shutting down.");
        let order: [&[u8]; 5] = [b"CLUSTER", b"FAILOVER", b"FORCE", b"REPLICAID", successor.as_bytes()];
        self.tell_replicas(&order[..if is_only { 2 } else { 5 }]);
        let time = Duration::from_millis(self.config.cluster.manual_failover_timeout_ms);
        self.shutdown.election_until = Some(now + time + ELECTION_MARGIN);
        Phase::Electing(now)
    }

    fn await_election(&self, since: Monotonic, now: Monotonic) -> Phase {
        let may_win = self.shutdown.election_until.is_some_and(|until| now < until);
        if now - since < ELECTION_MIN || may_win && self.shutdown.may_wait(now) {
            return Phase::Electing(since);
        }
        give_up("the replica has not been elected in time")
    }

    /// A replica that has all writes. Its link is recognized by its address. Where addresses are translated, the
    /// offset on the bus tells, or that all replicas are in sync.
    fn successor(&self, cluster: &Cluster) -> Option<NodeId> {
        let written = self.shutdown.written;
        let links = self.replication.served().map(|(_, link)| link);
        let in_sync: Vec<_> =
            links.filter(|link| is_online(link) && !super::stepping::is_behind(link, written)).collect();
        let are_all_in_sync = in_sync.len() >= cluster.replicas_of(cluster.myself().id).count();
        let has_all = |member: &Member| {
            let port = cluster.port_for(member, self.config.tls.replication);
            let is_at = |link: &&Replica| link.port == port && link.address() == *member.address.host;
            in_sync.iter().any(|link| are_all_in_sync || is_at(link) || member.offset >= written)
        };
        let replicas = cluster.replicas_of(cluster.myself().id);
        replicas
            .filter(|member| member.health == Health::Up && !member.never_fails_over)
            .find(|member| has_all(member))
            .map(|member| member.id)
    }
}

fn is_online(replica: &Replica) -> bool {
    replica.is_streaming() && !replica.only_snapshot
}

fn give_up(reason: &str) -> Phase {
    warn!("Unable to find a replica to perform the auto failover on shutdown: {reason}.");
    Phase::CatchingUp
}
