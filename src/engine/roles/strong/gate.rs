//! The gate of a strong cluster. It comes before that of the group, which decides about all that it lets pass.

use seawall_base::hash_slot::hash_slot;
use seawall_base::time::{Monotonic, Now};
use seawall_base::{injected, sometimes};
use seawall_ha::group::Address;
use seawall_ha::shard::{Recognition, ShardState, Stage};

use super::{keyless, members};
use crate::command::Flag;
use crate::request::gates::Verdict::{Pass, Refuse, Wait};
use crate::request::gates::{Admission, Verdict};
use crate::session::Session;
use crate::{Engine, Failure};

pub(in crate::roles) const CROSS_SLOT: Failure =
    Failure::fixed("CROSSSLOT Keys in request don't hash to the same slot");
const UNOWNED: Failure = Failure::fixed("CLUSTERDOWN Hash slot not served");
const NO_CLUSTER: Failure = Failure::fixed(
    "CLUSTERDOWN Hash slot not served. This group is in no cluster. See 'seawall cluster create' and 'seawall cluster add'.",
);
const UNDECIDED: Failure =
    Failure::fixed("TRYAGAIN The hash slot is being moved here, and its source does not answer");

impl Engine {
    /// Refuses or delays a request for a slot that this node does not serve.
    #[inline]
    pub(in crate::roles) fn admit_in_shard(&self, admission: &Admission<'_>) -> Verdict {
        let &Admission { session, row, request, prepared, .. } = admission;
        if row.has_one_key && prepared.key.is_some_and(|(_, slot)| self.strong.serves(slot)) {
            return Pass;
        }
        let mut slots = self.all_keys(session, row, request).map(|(key, _)| hash_slot(key));
        match slots.next() {
            Some(slot) if slots.any(|other| other != slot) => Refuse(CROSS_SLOT),
            Some(slot) if !self.strong.serves(slot) => self.admit_unserved(slot, admission),
            Some(_) => Pass,
            None => keyless::admit(admission),
        }
    }

    #[cold]
    fn admit_unserved(
        &self,
        slot: u16,
        &Admission { session, row, intent, now, .. }: &Admission<'_>,
    ) -> Verdict {
        if let Some(verdict) =
            self.foreign_primary(slot).map_or_else(|| unrecognized(self, now.mono), |_| None)
        {
            return verdict;
        } else if self.is_serving_group() {
            return self.admit_at_shard_primary(slot, session, intent.writes(), now.mono);
        }
        let reads_copy =
            self.is_for_any_member(session, intent) || row.has(Flag::PubSub) && !intent.may_replicate();
        let is_usable = self.strong.state().is_some_and(|state| state.obstacle().is_none());
        if reads_copy && is_usable && self.strong.owned.contains(slot) {
            return Pass;
        }
        let elsewhere = self.foreign_primary(slot).filter(|_| !self.is_in_job(slot, Stage::Sealed));
        match elsewhere.or_else(|| self.other_primary()) {
            Some(address) => Refuse(moved(self, session, slot, &address)),
            None if reads_copy || self.follows_outsider() => Refuse(UNOWNED),
            // The group's gate makes it wait for the election.
            None => Pass,
        }
    }

    fn admit_at_shard_primary(&self, slot: u16, session: &Session, writes: bool, now: Monotonic) -> Verdict {
        let is_claimed = self
            .strong
            .hints()
            .is_some_and(|it| it.map().claims.get(slot).is_some_and(|claim| claim.owner == it.shard));
        if injected!("serves-by-hint") && is_claimed
            || injected!("reads-after-give") && !writes && self.is_in_job(slot, Stage::Given)
        {
            return Pass;
        }
        if !self.is_in_job(slot, Stage::Sealed) || !self.strong.primary.serves {
            return Refuse(self.shard_redirection(slot, session));
        }
        // The source may already answer MOVED, so the same answer here would send the client back and forth.
        sometimes!("shard: request waits for a sealed slot");
        let until = self.strong.primary.stage_since + self.shard_timeout();
        if now < until { Wait(until) } else { Refuse(UNDECIDED) }
    }

    fn is_in_job(&self, slot: u16, stage: Stage) -> bool {
        self.strong
            .state()
            .and_then(|state| state.move_at(stage))
            .is_some_and(|moved| moved.slots.contains(slot))
    }

    /// The error for a slot that this shard does not serve.
    fn shard_redirection(&self, slot: u16, session: &Session) -> Failure {
        match (self.foreign_primary(slot), self.strong.state().map(ShardState::obstacle)) {
            (Some(address), _) => moved(self, session, slot, &address),
            (None, Some(Some(obstacle))) => Failure::new(format!("CLUSTERDOWN {obstacle}")),
            (None, Some(None)) => UNOWNED,
            (None, None) => NO_CLUSTER,
        }
    }

    fn foreign_primary(&self, slot: u16) -> Option<Address> {
        let own = self.strong.hints()?.shard;
        let owner = self.strong.owner(slot).filter(|owner| *owner != own)?;
        self.strong.members(owner).first().map(|member| member.address.clone())
    }

    pub(super) fn other_primary(&self) -> Option<Address> {
        self.group.as_ref().filter(|state| !state.group.is_named_as_primary())?.group.primary_address()
    }

    /// Tells blocked clients and subscribers of shard channels that their slots have gone.
    pub(super) fn redirect_shard_clients(&mut self, now: Now) {
        let blocked = self.sessions.iter().filter_map(|(client, it)| {
            Some((client, hash_slot(self.feed.first_key(&self.config.feed, &it.blocked.as_ref()?.keys)?)))
        });
        let gone = blocked
            .filter(|(_, slot)| !self.strong.owned.contains(*slot) && !injected!("blocked-client-stays"));
        for (client, slot) in gone.collect::<Vec<_>>() {
            sometimes!("shard: blocked client is redirected");
            self.release(client, Some(self.shard_redirection(slot, &self.sessions[client])), now);
        }
        self.stats.slots.retain(|slot| self.strong.owned.contains(slot));
        self.end_foreign_subscriptions();
    }

    /// Refuses FLUSHALL and FLUSHDB during a job. They would delete keys on which the other shard relies.
    #[doc(hidden)]
    pub fn check_shard_flush(&self) -> Result<(), Failure> {
        let has_job = self.is_serving_group()
            && self.strong.state().is_some_and(|it| it.job.is_some() && !it.is_removed());
        match has_job && !injected!("flush-drops-sealed") {
            true => Err(Failure::fixed("TRYAGAIN This shard is moving hash slots")),
            false => Ok(()),
        }
    }
}

/// The verdict on requests for its data, if this group is not known to be the shard.
pub(super) fn unrecognized(engine: &Engine, now: Monotonic) -> Option<Verdict> {
    let why = match engine.strong.primary.recognition {
        _ if engine.strong.is_superseded() => ShardState::SUPERSEDED,
        Recognition::Granted => return None,
        Recognition::Awaited => return Some(engine.wait_until_woken(now)),
        Recognition::Denied => members::DENIED,
        Recognition::Superseded(_) => ShardState::SUPERSEDED,
    };
    Some(Refuse(Failure::new(format!("CLUSTERDOWN Hash slot not served: {why}"))))
}

/// It names the port that has TLS if the client's connection has, as Redis does.
fn moved(engine: &Engine, session: &Session, slot: u16, address: &Address) -> Failure {
    let hints = engine.strong.hints().filter(|_| session.is_encrypted != engine.uses_tls_to_shards());
    let members = hints.into_iter().flat_map(|hints| hints.map().shards.values().flatten());
    let port = members.filter(|it| it.address == *address).find_map(|it| it.other_port);
    Failure::new(format!("MOVED {slot} {}:{}", address.host, port.unwrap_or(address.port)))
}
