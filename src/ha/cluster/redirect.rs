//! Where a request is served. The checks are in Redis's order.

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use seawall_config::EndpointType;

use super::id::NodeId;
use super::member::Member;
use super::slots::OpenSlot;
use super::state::Cluster;

/// What a request wants of a slot.
#[derive(Clone, Copy, Debug, Default)]
pub struct Access {
    /// The slot of its first key.
    pub slot: u16,
    /// It has keys in other slots, too.
    pub crosses_slots: bool,
    /// It may write.
    pub writes: bool,
    /// It names shard channels instead of keys.
    pub is_for_channels: bool,
    /// It is MIGRATE.
    pub migrates: bool,
    /// It comes after ASKING.
    pub is_asking: bool,
    /// Its client has sent READONLY.
    pub accepts_replica: bool,
}

/// Which of a request's keys this node has.
#[derive(Clone, Copy, Debug, Default)]
pub struct Presence {
    /// Some key exists.
    pub has_some: bool,
    /// Some key does not exist.
    pub lacks_some: bool,
    /// The request names different keys.
    pub is_several: bool,
}

/// Why a request is not served here.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Redirect {
    /// The slot has no owner.
    Unowned,
    /// The keys are in several slots.
    CrossSlot,
    /// The cluster is down.
    Down,
    /// The cluster is down, and serves only reads.
    DownForWrites,
    /// Some of the keys have been moved, and some have not.
    TryAgain,
    /// This node has the keys, but does not own the slot yet.
    Ask(u16, NodeId),
    /// This node owns the slot.
    Moved(u16, NodeId),
}

impl Cluster {
    /// Decides whether a request is served here. `presence` is called only if the slot is being moved.
    pub fn route(
        &self,
        access: Access,
        presence: impl FnOnce() -> Presence,
        now: Monotonic,
    ) -> Result<(), Redirect> {
        let owner = self.owner(access.slot).ok_or(Redirect::Unowned)?.id;
        if access.crosses_slots {
            return Err(Redirect::CrossSlot);
        }
        self.check_state(access, now)?;
        let reads_copy = !access.writes && (access.accepts_replica || access.is_for_channels);
        let is_served = owner == self.id || reads_copy && self.myself().primary() == Some(owner);
        let is_primary = self.myself().is_primary();
        match self.open.get(&access.slot) {
            Some(_) if access.migrates && is_primary => Ok(()),
            Some(OpenSlot::Migrating(target)) if is_served => at_source(presence(), access.slot, *target),
            _ if is_served => Ok(()),
            Some(OpenSlot::Importing(_)) if access.is_asking && is_primary => at_target(presence()),
            _ => Err(Redirect::Moved(access.slot, owner)),
        }
    }

    fn check_state(&self, access: Access, now: Monotonic) -> Result<(), Redirect> {
        let is_allowed = match access.is_for_channels {
            true => self.settings.allow_pubsubshard_when_down,
            // Before the first tick the data are being loaded.
            false => self.settings.allow_reads_when_down && self.ticks > 0,
        };
        match self.service.down.is_some() || self.has_lost_lease(now) {
            true if self.faults.asks_while_loading && self.ticks == 0 => Ok(()),
            true if !is_allowed => Err(Redirect::Down),
            true if access.writes => Err(Redirect::DownForWrites),
            _ => Ok(()),
        }
    }

    /// The error that the client gets.
    pub fn explain(&self, redirect: Redirect, uses_tls: bool) -> String {
        let towards = |code, slot, id| self.redirection(code, slot, id, uses_tls);
        match redirect {
            Redirect::Unowned => "CLUSTERDOWN Hash slot not served".into(),
            Redirect::CrossSlot => "CROSSSLOT Keys in request don't hash to the same slot".into(),
            Redirect::Down => "CLUSTERDOWN The cluster is down".into(),
            Redirect::DownForWrites => {
                "CLUSTERDOWN The cluster is down and only accepts read commands".into()
            }
            Redirect::TryAgain => "TRYAGAIN Multiple keys request during rehashing of slot".into(),
            Redirect::Ask(slot, id) => towards("ASK", slot, id),
            Redirect::Moved(slot, id) => towards("MOVED", slot, id),
        }
    }

    fn redirection(&self, code: &str, slot: u16, id: NodeId, uses_tls: bool) -> String {
        let Some(node) = self.member(id) else { return format!("{code} {slot} ") };
        let (mut slot_digits, mut port_digits) = (itoa::Buffer::new(), itoa::Buffer::new());
        let port = port_digits.format(self.port_for(node, uses_tls));
        [code, " ", slot_digits.format(slot), " ", self.endpoint(node), ":", port].concat()
    }

    /// A node's port with TLS, or that without. `None` if it has none.
    pub fn port_of(&self, member: &Member, uses_tls: bool) -> Option<u16> {
        let Member { address, .. } = member;
        if uses_tls == self.settings.tls {
            Some(address.port)
        } else {
            Some(address.other_port).filter(|port| *port != 0)
        }
    }

    /// The port that is shown to a client with TLS, or to one without.
    pub fn port_for(&self, member: &Member, uses_tls: bool) -> u16 {
        self.port_of(member, uses_tls).unwrap_or(member.address.port)
    }

    /// The host by which clients reach a node (`cluster-preferred-endpoint-type`).
    pub fn endpoint<'a>(&self, member: &'a Member) -> &'a str {
        match self.settings.preferred_endpoint_type {
            EndpointType::Ip => &member.address.host,
            EndpointType::Hostname if member.hostname.is_empty() => "?",
            EndpointType::Hostname => &member.hostname,
            EndpointType::Unknown => "",
        }
    }
}

fn at_source(presence: Presence, slot: u16, target: NodeId) -> Result<(), Redirect> {
    sometimes!("cluster: request meets a slot that is half moved", presence.has_some && presence.lacks_some);
    sometimes!("cluster: request is sent on with ASK", !presence.has_some && presence.lacks_some);
    match presence {
        Presence { lacks_some: false, .. } => Ok(()),
        Presence { has_some: true, .. } => Err(Redirect::TryAgain),
        _ => Err(Redirect::Ask(slot, target)),
    }
}

fn at_target(presence: Presence) -> Result<(), Redirect> {
    if presence.is_several && presence.lacks_some { Err(Redirect::TryAgain) } else { Ok(()) }
}
