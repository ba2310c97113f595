//! The flags with which SENTINEL describes servers and other sentinels. Clients choose servers by them.

use super::context::Peer;
use super::group::{Group, Member};
use super::link::ServerId;
use super::server::{Progress, Server};
use super::stage::{Request, Stage};

impl Group {
    /// The flags of a server of this group, with Redis's names and in its order.
    pub fn flags(&self, id: ServerId, server: &Server) -> Vec<&'static str> {
        let is_primary = id == self.primary_id();
        let failover = self.failover();
        let is_chosen = failover.is_some_and(|failover| failover.stage.chosen() == Some(id));
        // Clients do not use a primary that is marked so. The new one serves them while replicas are
        // reconfigured.
        let ending = failover.filter(|failover| is_primary && failover.stage != Stage::Reconfiguring);
        let request = ending.and_then(|failover| failover.request);
        let progress = server.progress().filter(|_| failover.is_some() && !is_primary);
        let is_rebooting = server.rebooting_since.is_some() && !self.options().reboot_down_after.is_zero();
        let flags = [
            (server.down_since().is_some(), "s_down"),
            (is_primary && self.down_since().is_some(), "o_down"),
            (is_primary, "master"),
            (!is_primary, "slave"),
            (!server.contact().is_usable(), "disconnected"),
            (ending.is_some(), "failover_in_progress"),
            (is_chosen, "promoted"),
            (progress == Some(Progress::Sent), "reconf_sent"),
            (progress == Some(Progress::Syncing), "reconf_inprog"),
            (progress == Some(Progress::Done), "reconf_done"),
            (request.is_some_and(|request| request != Request::Coordinated), "force_failover"),
            (request == Some(Request::Coordinated), "coordinated_failover"),
            (is_primary && is_rebooting, "master_reboot"),
        ];
        set_ones(&flags)
    }
}

impl Member {
    /// The flags of another sentinel, with Redis's names and in its order.
    pub fn flags(&self, peer: &Peer) -> Vec<&'static str> {
        let says_down = self.answer().is_some_and(|answer| answer.down_since.is_some());
        set_ones(&[
            (self.down_since().is_some(), "s_down"),
            (true, "sentinel"),
            (!peer.contact.is_usable(), "disconnected"),
            (says_down, "master_down"),
        ])
    }
}

fn set_ones(flags: &[(bool, &'static str)]) -> Vec<&'static str> {
    flags.iter().filter(|(is_set, _)| *is_set).map(|(_, name)| *name).collect()
}
