//! The one place at which a node becomes a primary or a replica, whether REPLICAOF, FAILOVER, Cluster or a group
//! has decided it.

use seawall_base::time::Now;

use crate::Engine;
use crate::host::contract::Event;
use crate::host::events::notify;
use crate::roles::regions::lifecycle::{before_role_change, on_role_change};
use crate::state::Change;

/// The role that a node takes.
#[derive(Clone, Copy)]
pub(crate) enum Role<'a> {
    /// A primary with a replication stream of its own.
    Primary,
    /// A replica of the server at this host and port.
    Replica(&'a str, u16),
    /// The primary of a group. It continues the group's stream.
    GroupPrimary,
    /// A member of a group that applies its log.
    GroupFollower,
}

impl Engine {
    /// Takes a role. Effects belong to the stream of the old role, so they must have been handed over.
    pub(crate) fn change_role(&mut self, role: Role<'_>, now: Now) {
        before_role_change(self);
        self.replication.upstream = match role {
            Role::Primary => {
                self.begin_own_stream(now);
                None
            }
            Role::Replica(host, port) => Some(self.turn_to_primary(host, port, now)),
            Role::GroupPrimary => None,
            Role::GroupFollower => Some(self.upstream_in_group(now)),
        };
        self.fail_export("The source has changed its role");
        self.update_readers();
        self.states.tell_all(Change::Role);
        if !self.replication.is_replica() {
            self.effects.select_again();
        }
        on_role_change(self, now);
        notify(self, Event::Role { is_primary: !self.replication.is_replica() });
        if !self.replication.is_replica() {
            self.serve_waiting(now);
            self.wake_held_back();
        }
    }
}
