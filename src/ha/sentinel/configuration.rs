//! Which configuration of a group is valid, if another sentinel names another primary.
//!
//! The configuration with the highest epoch is valid. But two deployments may use one name for their groups,
//! and addresses may be used again. So a primary that this sentinel does not know is accepted only if it has
//! the group's data, or if most known sentinels name it.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::address::Address;
use super::context::Context;
use super::events::Level;
use super::group::{Claim, Group, Subject};
use super::hello::Hello;
use super::info::{Info, Role, is_id};
use super::link::ServerId;
use super::server::Server;
use super::stage::Stage;

/// How long an unknown primary may take to show its data.
const CLAIM_LASTS: Duration = Duration::from_secs(5);
/// How long an unknown primary is ignored that does not have the group's data.
const REFUSAL_LASTS: Duration = Duration::from_secs(60);
/// The primary that a sentinel named earlier than this says little about the present.
const NAMED_MAX: Duration = Duration::from_secs(10);

impl Group {
    /// Whether a hello message speaks of this group, and not of another one with the same name. If that is
    /// not known yet, the primary that it names is asked, and the next message decides.
    pub(super) fn trusts(&mut self, context: &mut Context, hello: &Hello, now: Monotonic) -> bool {
        let is_known = self.replicas_and_primary().any(|server| server.address.is_same(&hello.primary));
        if context.faults.trusts_any_hello
            || is_known
            || self.streams.is_empty() && self.members.is_empty()
            || self.has_handed_over_to(&hello.primary)
            || self.has_elected(hello)
            || self.is_named_by_most(hello, now)
        {
            return true;
        }
        if self.known_streams().next().is_none() {
            // After a start, the group's own servers have to answer first.
            return false;
        }
        self.examine(context, hello, now);
        false
    }

    /// Connects to the primary that a hello message names, unless another one is being examined.
    fn examine(&mut self, context: &mut Context, hello: &Hello, now: Monotonic) {
        if self.claim.as_ref().is_some_and(|claim| now > claim.until) {
            self.drop_claim(context);
        }
        if self.claim.is_none() {
            let id = self.add(context, hello.primary.clone(), now);
            sometimes!("sentinel: examines an unknown primary");
            self.claim =
                Some(Claim { id, hello: hello.clone(), until: now + CLAIM_LASTS, is_refused: false });
            context.wake(now);
        }
    }

    /// Whether this sentinel has voted for the one that has led this failover.
    fn has_elected(&self, hello: &Hello) -> bool {
        self.vote.epoch == hello.config_epoch && self.vote.leader.as_ref() == Some(&hello.id)
    }

    /// Whether the process that was this group's primary follows this server now.
    fn has_handed_over_to(&self, successor: &Address) -> bool {
        let primary = self.primary();
        !self.led_by.is_empty() && primary.info.run_id == self.led_by && primary.follows(successor)
    }

    /// The server that a claim is about has answered INFO. Returns the message if it can be trusted now.
    pub(super) fn on_claim_info(
        &mut self,
        context: &mut Context,
        info: &Info,
        now: Monotonic,
    ) -> Option<Hello> {
        let has_our_data =
            info.streams.iter().any(|stream| self.known_streams().any(|known| known == stream));
        if has_our_data {
            sometimes!("sentinel: unknown primary has the data");
            return self.claim.take().map(|claim| claim.hello);
        }
        let claim = self.claim.as_mut()?;
        if !std::mem::replace(&mut claim.is_refused, true) {
            claim.until = now + REFUSAL_LASTS;
            sometimes!("sentinel: unknown primary is foreign");
            let Address { host, port, .. } = &claim.hello.primary;
            let details = format!("{host} {port} does not have this group's data");
            self.tell(context, Level::Warning, "-foreign-hello", Subject::Primary, &details);
        }
        None
    }

    /// The replication IDs of this group's data, as the primary and its replicas have told them.
    pub(super) fn known_streams(&self) -> impl Iterator<Item = &String> {
        let told = self.replicas().filter(|(_, server)| !self.follows_outside(server));
        let told = told.flat_map(|(_, server)| &server.info.streams);
        self.streams.iter().chain(told).filter(|id| is_id(id))
    }

    /// Stops examining the primary that another sentinel has named.
    pub(super) fn drop_claim(&mut self, context: &mut Context) {
        if let Some(claim) = self.claim.take() {
            self.remove(context, claim.id);
        }
    }

    /// Takes over the configuration in a hello message, if it is newer.
    pub(super) fn compare(&mut self, context: &mut Context, hello: &Hello, now: Monotonic) {
        let is_same = hello.primary.is_same(&self.primary().address);
        if hello.config_epoch > self.config_epoch && is_same {
            self.config_epoch = hello.config_epoch;
            self.failover.take_if(|own| own.epoch <= hello.config_epoch && own.stage != Stage::Reconfiguring);
            sometimes!("sentinel: same primary in a higher epoch");
            context.changed();
        } else if hello.config_epoch > self.config_epoch || !is_same && self.gives_way(context, hello, now) {
            self.adopt(context, hello, now);
        } else if hello.config_epoch == self.config_epoch && self.is_worth_examining(&hello.primary) {
            self.examine(context, hello, now);
        }
    }

    /// Whether an address is unknown, and not known to be one that the primary has left.
    fn is_worth_examining(&self, named: &Address) -> bool {
        self.find(named).is_none() && !self.primary().address.has_moved_from(named)
    }

    /// Whether the other configuration is valid although it is not newer. Files that name different primaries
    /// cause this, and so do failovers that operators have forced at the same time.
    fn gives_way(&self, context: &Context, hello: &Hello, now: Monotonic) -> bool {
        let primary = self.primary();
        let named = self.find(&hello.primary).map(|id| &*self.servers[&id]);
        let is_gone = self.seems_gone(&hello.primary, named) && !context.faults.gives_way_to_old_address;
        let follows = primary.has_reported(now) && primary.follows(&hello.primary);
        let wins_tie = || named.is_some_and(|named| self.loses_tie(context, hello, named, now));
        hello.config_epoch == self.config_epoch
            && (follows || !is_gone && (self.is_named_by_most(hello, now) || wins_tie()))
    }

    /// Whether the primary that another sentinel names is a worse guess than this sentinel's own.
    fn seems_gone(&self, address: &Address, named: Option<&Server>) -> bool {
        let primary = self.primary();
        if primary.address.ip.is_none() && primary.down_since.is_some() {
            // The host name leads nowhere. Only with the others' address can this sentinel vote on a failover.
            return false;
        }
        // The others may not have looked the host name up again yet. After a start its earlier address is unknown.
        let answers = |server: &Server| server.is_reachable() && server.contact.pulse.read_until.is_some();
        let may_be_former = !primary.address.is_numeric() && !named.is_some_and(answers);
        primary.address.has_moved_from(address)
            || may_be_former
            || named.is_some_and(|named| named.down_since.is_some())
    }

    /// If this sentinel's primary cannot have a majority, one that serves beats one that does not. Among
    /// those that serve, the sentinel with the lower id decides.
    fn loses_tie(&self, context: &Context, hello: &Hello, named: &Server, now: Monotonic) -> bool {
        let serves = |server: &Server| {
            server.is_reachable() && server.has_reported(now) && server.info.role == Role::Primary
        };
        let heard = || self.members.values().filter(|member| now - member.heard_at < NAMED_MAX);
        let own = &self.primary().address;
        let agreeing =
            heard().filter(|member| member.primary.as_ref().is_none_or(|named| named.is_same(own)));
        let unheard = self.members.len() - heard().count();
        let is_tie = !self.is_majority(1 + agreeing.count() + unheard) && now - named.role_since > NAMED_MAX;
        is_tie
            && self.failover.is_none()
            && serves(named)
            && (hello.id < context.id || !serves(self.primary()))
    }

    /// Whether a majority of the known sentinels names this primary in a configuration that is not older than
    /// the present one.
    fn is_named_by_most(&self, hello: &Hello, now: Monotonic) -> bool {
        let names = |member: &&super::group::Member| {
            now - member.heard_at < NAMED_MAX
                && member.config_epoch >= self.config_epoch
                && member.primary.as_ref().is_some_and(|primary| primary.is_same(&hello.primary))
        };
        self.is_majority(self.members.values().filter(names).count())
    }

    fn adopt(&mut self, context: &mut Context, hello: &Hello, now: Monotonic) {
        debug_assert!(hello.config_epoch >= self.config_epoch, "an older configuration is never adopted");
        self.tell(context, Level::Warning, "+config-update-from", Subject::Sentinel(&hello.id), "");
        sometimes!("sentinel: adopts a configuration");
        sometimes!("sentinel: adopts a configuration during its own failover", self.failover.is_some());
        self.failover = None;
        if !self.is_told_since(self.primary().role_since) {
            // It was replaced before it told of this data, so these are not the group's.
            self.keys = None;
            sometimes!("sentinel: primary was replaced before it told of its data");
            std::mem::take(&mut self.streams).iter().for_each(|stream| self.remember_past(stream));
        }
        let id: ServerId =
            self.find(&hello.primary).unwrap_or_else(|| self.add(context, hello.primary.clone(), now));
        // It may be the server that is being examined. The end of that claim would remove it.
        self.claim.take_if(|claim| claim.id == id);
        self.switch(context, id, hello.config_epoch, "observer", now);
        // The leader has just reached it. This sentinel may not have connected again since its restart, and must not
        // replace it for that old silence. As in Redis, no `-sdown` is told, since the server has not answered.
        if let Some(server) = self.servers.get_mut(&id) {
            server.contact.pulse.count_silence_from(now);
            server.down_since = None;
        }
    }
}
