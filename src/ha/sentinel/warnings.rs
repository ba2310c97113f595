//! Early warnings: reports what would prevent a failover, before one is needed.

use std::time::Duration;

use seawall_base::time::Monotonic;

use super::address::Address;
use super::context::Context;
use super::discovery::SENTINELS_MAX;
use super::events::Level;
use super::group::{Group, Subject};
use super::risks::Risk;
use super::selection::{Named, Standing};

/// How often a group is examined.
const PERIOD: Duration = Duration::from_secs(1);
/// A condition that lasts for a shorter time is not reported. All conditions occur briefly at a start.
const PATIENCE: Duration = Duration::from_secs(10);

impl Group {
    /// Reports conditions that have begun to threaten the next failover, or have ended.
    pub(super) fn check_risks(&mut self, context: &mut Context, now: Monotonic) {
        let is_due = self.risks.examined_at.is_none_or(|at| now - at >= PERIOD);
        if context.tilt.is_on() || !is_due {
            return;
        }
        self.risks.examined_at = Some(now);
        let sentinels = self.members.len() + 1;
        let quorum = self.options.quorum as usize;
        let reachable = 1 + self.members.values().filter(|member| member.down_since.is_none()).count();
        let needed = self.votes_needed();
        let counts = format!("#{reachable} of {sentinels} sentinels can be reached, {needed} are needed");
        let quorums = format!("#quorum {quorum} of {sentinels} sentinels");
        self.report(context, Risk::LowQuorum, quorum <= sentinels / 2, &quorums, now);
        self.report(context, Risk::HighQuorum, quorum > sentinels, &quorums, now);
        let is_sentinel = self.primary().info.is_sentinel;
        self.report(context, Risk::NotAServer, is_sentinel, "#a sentinel listens at this port", now);
        self.report(context, Risk::NoMajority, reachable < needed, &counts, now);
        self.report(context, Risk::SharedId, self.shares_id(now), "#another sentinel has the same myid", now);
        let is_full = sentinels >= SENTINELS_MAX;
        self.report(
            context,
            Risk::TooManySentinels,
            is_full,
            "#further ones are ignored. Use SENTINEL RESET",
            now,
        );
        self.check_risks_of_primary(context, now);
    }

    fn check_risks_of_primary(&mut self, context: &mut Context, now: Monotonic) {
        let (host, port) = self.primary().info.follows.clone().unwrap_or_default();
        let source =
            format!("#it follows {host} {port}, so no replica is promoted. Monitor that server instead");
        self.report(context, Risk::Standby, self.state_of_primary(now) == Named::Standby, &source, now);
        let refusal =
            "#a replica keeps data that the primary has lost. SENTINEL FAILOVER NAME TO promotes it";
        self.report(context, Risk::RefusedResync, self.is_primary_refused(), refusal, now);
        if self.primary().is_reachable() && self.failover.is_none() {
            let candidates = self.candidates(now);
            let is_missing = candidates.iter().all(|candidate| candidate.standing != Standing::Good);
            let reason = candidates.first().map_or("there is no replica", |best| match best.standing {
                Standing::Doubtful(reason) | Standing::Excluded(reason) => reason,
                Standing::Good => "",
            });
            self.report(context, Risk::NoReplica, is_missing, &format!("#{reason}"), now);
        }
    }

    fn report(&mut self, context: &mut Context, risk: Risk, exists: bool, details: &str, now: Monotonic) {
        // A refusal lasts only seconds.
        let patience =
            if risk == Risk::RefusedResync { 3 * PERIOD } else { PATIENCE.max(self.options.down_after) };
        if let Some(event) = self.risks.note(risk, exists, patience, now) {
            let details = if exists { details } else { "" };
            self.tell(context, Level::Warning, event, Subject::Primary, details);
        }
    }

    /// Whether another sentinel uses this one's id.
    pub(super) fn shares_id(&self, now: Monotonic) -> bool {
        self.risks.shared_id_at.is_some_and(|at| now - at < PATIENCE)
    }

    /// A hello message with this sentinel's own id has arrived. It is its own, unless it names an address
    /// that this sentinel does not use.
    pub(super) fn on_own_id(&mut self, context: &Context, from: &Address, now: Monotonic) {
        let settings = &context.settings;
        let port = if settings.announce_port == 0 { settings.port } else { settings.announce_port };
        let is_own_ip = |host: &str| {
            let peers = context.peers.values().map(|peer| &peer.contact);
            let contacts = peers.chain(self.servers.values().map(|server| &server.contact));
            host == settings.announce_ip
                || contacts.filter_map(|contact| contact.link.local_ip).any(|ip| ip.to_string() == host)
        };
        if from.port != port || !is_own_ip(&from.host) {
            self.risks.shared_id_at = Some(now);
        }
    }
}
