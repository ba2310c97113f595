//! Forgets servers and sentinels that are gone for good.
//!
//! A replica is forgotten by itself after a day. A sentinel is not: if the number of known sentinels shrank
//! by itself, a minority could become a majority.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::Sentinel;
use super::address::Address;
use super::context::Context;
use super::events::Level;
use super::group::{Group, Subject};
use super::info::{Info, Role};
use super::link::ServerId;
use super::server::Server;

/// How long a replica must have been down.
const GONE_AFTER: Duration = Duration::from_secs(24 * 60 * 60);

impl Group {
    /// Forgets replicas that have been down for a day. One that was a primary when it last answered stays: if
    /// it came back, it would accept writes.
    pub(super) fn forget_gone(&mut self, context: &mut Context, now: Monotonic) {
        let is_gone = |server: &Server| {
            let was_replica = server.said_at.is_some() && server.info.role == Role::Replica;
            was_replica && server.down_since.is_some_and(|since| now - since > GONE_AFTER)
        };
        let gone: Vec<ServerId> =
            self.replicas().filter(|(_, server)| is_gone(server)).map(|(id, _)| id).collect();
        gone.into_iter().for_each(|id| self.forget_replica(context, id));
    }

    /// Forgets a replica whose address belongs to another group now: the server there follows a primary that
    /// is not of this group, and has other data. An order would overwrite them.
    pub(super) fn forget_moved(&mut self, context: &mut Context, id: ServerId) -> bool {
        let Some(server) = self.servers.get(&id).filter(|_| id != self.primary) else { return false };
        let Info { keys, streams, .. } = &server.info;
        let has_other_data = *keys > 0
            && !streams[0].is_empty()
            && self.known_streams().next().is_some()
            && !self.known_streams().any(|known| streams.contains(known));
        let is_moved = has_other_data && self.follows_outside(server);
        if is_moved {
            sometimes!("sentinel: replica belongs to another group now");
            self.forget_replica(context, id);
        }
        is_moved
    }

    /// Whether a server follows one that is not of this group.
    pub(super) fn follows_outside(&self, server: &Server) -> bool {
        let primary = server.info.follows.as_ref().map(|(host, port)| Address::new(host, *port));
        // A server that is only being examined is not of this group either.
        let is_ours =
            |address: &Address| self.replicas_and_primary().any(|server| server.address.is_same(address));
        primary.is_some_and(|primary| !is_ours(&primary))
            && (server.is_linked() || !server.follows_own_loopback())
    }

    fn forget_replica(&mut self, context: &mut Context, id: ServerId) {
        self.tell(context, Level::Notice, "-slave", Subject::Server(id), "");
        self.remove(context, id);
        context.changed();
    }

    fn forget_sentinel(&mut self, context: &mut Context, id: &str) {
        self.tell(context, Level::Notice, "-sentinel", Subject::Sentinel(id), "");
        self.members.remove(id);
        context.changed();
    }
}

impl Sentinel {
    /// Forgets the replicas and sentinels of a group that have this address. Returns their number, or `None`
    /// if there is no such group. Those that still run are found again.
    pub fn forget(&mut self, group: &str, address: &Address) -> Option<usize> {
        let context = &mut self.context;
        let group = self.groups.get_mut(group)?;
        let replicas = group.replicas().filter(|(_, server)| server.address.is_same(address));
        let replicas: Vec<ServerId> = replicas.map(|(id, _)| id).collect();
        let is_there =
            |id: &&String| context.peers.get(*id).is_some_and(|peer| peer.address.is_same(address));
        let mut sentinels: Vec<String> = group.members.keys().filter(is_there).cloned().collect();
        // The one that has taken the address from others is not the one that is gone.
        let has_lost_it = |id: &String| context.peers[id].has_lost_address;
        if sentinels.iter().any(has_lost_it) {
            sentinels.retain(has_lost_it);
        }
        replicas.iter().for_each(|id| group.forget_replica(context, *id));
        sentinels.iter().for_each(|id| group.forget_sentinel(context, id));
        self.drop_unused_peers();
        Some(replicas.len() + sentinels.len())
    }

    /// Closes the connections to sentinels that no group has any more.
    pub(super) fn drop_unused_peers(&mut self) {
        let is_used = |id: &String| self.groups.values().any(|group| group.members.contains_key(id));
        let unused: Vec<String> = self.context.peers.keys().filter(|id| !is_used(id)).cloned().collect();
        unused.iter().for_each(|id| self.context.drop_peer(id));
    }
}
