//! Corrects servers that do not have the role that the group's configuration gives them.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::context::Context;
use super::events::Level;
use super::group::{Group, Subject};
use super::info::Role;
use super::link::ServerId;
use super::orders::ORDER_LASTS;
use super::selection::Plan;
use super::server::Server;

/// An older reply of the primary to INFO does not show that it is one. Operators swap roles by hand.
const INFO_AGE_MAX: Duration = Duration::from_secs(3);

impl Group {
    /// Tells servers to follow the primary that do something else.
    pub(super) fn repair(&mut self, context: &mut Context, now: Monotonic) {
        self.ask_if_in_doubt(context, now);
        // This changes no configuration, so it needs no election.
        if self.failover.is_none() && self.early_plan(context, now) == Some(Plan::Restore) {
            self.restore_primary(context, now);
        }
        let primary = self.primary();
        let is_sound = primary.is_reachable()
            && primary.info.role == Role::Primary
            && primary.has_reported(now)
            && primary.has_said_within(INFO_AGE_MAX, now);
        if !is_sound || self.is_primary_fenced() || self.is_primary_refused() {
            return;
        }
        for id in self.replica_ids() {
            if let Some(event) = self.needed_repair(context, id, now) {
                let address = self.primary().address.clone();
                if self.tell_to_follow(context, id, Some(address), now) {
                    sometimes!("sentinel: second primary is told to follow", event == "+convert-to-slave");
                    sometimes!("sentinel: stray replica is told to follow", event == "+fix-slave-config");
                    self.tell(context, Level::Notice, event, Subject::Server(id), "");
                }
            }
        }
    }

    /// The event for what is wrong with a replica, if it has been wrong for long enough.
    fn needed_repair(&self, context: &Context, id: ServerId, now: Monotonic) -> Option<&'static str> {
        let server = &self.servers[&id];
        let is_told = server.told_at.is_some_and(|told| now - told < ORDER_LASTS);
        // A server that loads refuses the order, and would serve in its old role until that is repeated.
        if !server.is_reachable() || is_told || !server.has_reported(now) || server.info.is_loading {
            return None;
        }
        match server.info.role {
            Role::Primary => self.is_second_primary(context, server, now).then_some("+convert-to-slave"),
            Role::Replica => self.is_stray(context, server, now).then_some("+fix-slave-config"),
        }
    }

    /// Another server may have been promoted by a failover of which this sentinel has not heard yet. That
    /// cannot be so for the primary that the last failover has replaced.
    fn is_second_primary(&self, context: &Context, server: &Server, now: Monotonic) -> bool {
        let since = server.role_since;
        let is_old = now - since > 4 * context.periods.publish;
        let is_wrong = match server.is_replaced {
            true => {
                self.members.is_empty()
                    || self.is_confirmed_since(since)
                    || is_old && self.is_unopposed_since(since)
            }
            false => is_old && self.is_certain_since(context, since),
        };
        let lacks_majority = context.faults.demotes_only_with_majority && !self.is_confirmed_since(since);
        is_wrong && !lacks_majority || context.faults.demotes_at_once
    }

    fn is_stray(&self, context: &Context, server: &Server, now: Monotonic) -> bool {
        // One that was away during a failover still follows the old primary, and gets no data.
        let patience =
            match server.is_linked() || server.info.is_syncing || self.may_have_lost_data_of(server) {
                true => self.options.failover_timeout,
                false => self.options.failover_timeout.min(4 * context.periods.publish),
            };
        // A replica that is told to follow an empty primary copies it, and then no failover saves the data.
        !server.follows(&self.primary().address)
            && !self.may_soon_be_refused(now)
            && now - server.follows_since > patience
            && self.is_certain_since(context, server.follows_since)
    }

    /// Whether the primary has fewer keys than this server, and does not continue its replication stream.
    fn may_have_lost_data_of(&self, server: &Server) -> bool {
        let primary = &self.primary().info;
        primary.keys < server.info.keys && !primary.streams.contains(&server.info.streams[0])
    }

    /// Whether no other sentinel can know better. Those behind a partition can, if they are a majority.
    fn is_certain_since(&self, context: &Context, since: Monotonic) -> bool {
        let is_silent = |id: &&String| {
            self.members[*id].down_since.is_some()
                && context.peers.get(*id).is_some_and(|peer| peer.contact.may_run())
        };
        let silent = self.members.keys().filter(is_silent).count();
        self.is_confirmed_since(since) || self.is_unopposed_since(since) && !self.is_majority(silent)
    }
}
