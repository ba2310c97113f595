//! Asks the other sentinels which primary they name.
//!
//! Hello messages say it, too, but may arrive late: a server passes them on, and it may be slow. Before a
//! server gets another role, a majority has to name the primary in replies to questions that were asked since
//! the server has had the wrong one.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_base::time::Monotonic;

use super::address::Address;
use super::context::Context;
use super::group::{Group, Member};
use super::info::Role;
use super::link::Question;
use super::server::Server;

/// Time between two questions while a server has a role that it should not have.
const PERIOD: Duration = Duration::from_millis(500);

impl Group {
    /// Asks for the primary, and for its present role, if a server has a role that it should not have.
    pub(super) fn ask_if_in_doubt(&mut self, context: &mut Context, now: Monotonic) {
        let primary = self.primary();
        let is_wrong = |server: &Server| {
            server.is_reachable() && (server.info.role == Role::Primary || !server.follows(&primary.address))
        };
        let is_in_doubt =
            primary.info.role == Role::Replica || self.replicas().any(|(_, server)| is_wrong(server));
        if !is_in_doubt {
            return;
        }
        let asked = if primary.info.role == Role::Replica { self.replica_ids() } else { Vec::new() };
        for id in asked.into_iter().chain([self.primary]) {
            self.ask_info(context, id, 2 * PERIOD, now);
        }
        if self.questioned_at.is_none_or(|at| now - at >= PERIOD) {
            self.ask_for_primary(context, now);
        }
    }

    /// Asks the other sentinels for the group's primary. Those that owe replies are left out.
    pub(super) fn ask_for_primary(&mut self, context: &mut Context, now: Monotonic) {
        for id in self.members.keys() {
            let Some(peer) = context.peers.get_mut(id) else { continue };
            let request = ["SENTINEL", "GET-MASTER-ADDR-BY-NAME", &*self.name];
            let question = Question::Primary(self.name.clone(), now);
            if peer.contact.link.pending() == 0 && peer.contact.link.ask(&mut context.out, &request, question)
            {
                self.questioned_at = Some(now);
            }
        }
    }

    /// Another sentinel has named its primary of this group. It was asked at `asked`.
    pub(super) fn on_primary_reply(&mut self, id: &str, reply: &Value, asked: Monotonic) {
        let text = |value: &Value| value.as_bytes().map(|text| String::from_utf8_lossy(text).into_owned());
        let Some([host, port]) = reply.as_values() else { return };
        let port = text(port).and_then(|port| port.parse().ok());
        let (Some(host), Some(port)) = (text(host), port) else { return };
        let is_ours = Address::new(&host, port).is_same(&self.primary().address);
        if let Some(member) = self.members.get_mut(id) {
            member.confirmed_at = is_ours.then_some(asked);
        }
    }

    /// Whether a majority of sentinels has named this primary when asked since then. False if there is no
    /// other sentinel.
    pub(super) fn is_confirmed_since(&self, since: Monotonic) -> bool {
        self.most(|member| member.confirmed_at.is_some_and(|asked| asked >= since))
    }

    /// Whether all sentinels that are up have named this primary when asked since then.
    pub(super) fn is_unopposed_since(&self, since: Monotonic) -> bool {
        let mut up = self.members.values().filter(|member| member.down_since.is_none());
        up.all(|member| member.confirmed_at.is_some_and(|asked| asked >= since))
    }

    /// Whether a majority of sentinels has told of this configuration since then, perhaps late.
    pub(super) fn is_told_since(&self, since: Monotonic) -> bool {
        self.most(|member| member.heard_at > since && member.config_epoch == self.config_epoch)
    }

    fn most(&self, confirms: impl Fn(&Member) -> bool) -> bool {
        let confirming = self.members.values().filter(|member| confirms(member)).count() + 1;
        !self.members.is_empty() && self.is_majority(confirming)
    }
}
