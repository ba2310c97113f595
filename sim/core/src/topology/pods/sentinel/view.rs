//! What a pod's sentinel knows, by the addresses that it uses. A host name may have moved to another machine.

use seawall_ha::sentinel::{Address, Sentinel};

use crate::deployment::{Number, number_of};
use crate::sentinels::address;

/// The primary that a sentinel names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Named {
    pub primary: Number,
    pub config_epoch: u64,
    /// Clients refuse a primary that their sentinel considers down.
    pub is_down: bool,
}

impl Named {
    pub fn of(sentinel: &Sentinel) -> Option<Named> {
        let group = sentinel.groups().next()?;
        let (_, server) = group.servers().find(|(id, _)| *id == group.primary_id())?;
        let (config_epoch, is_down) = (group.config_epoch(), server.down_since().is_some());
        Some(Named { primary: server_at(server.address())?, config_epoch, is_down })
    }
}

fn server_at(address: &Address) -> Option<Number> {
    number_of(&address.shown(false))
}

pub(super) fn knows_server(sentinel: &Sentinel, node: Number) -> bool {
    sentinel
        .groups()
        .flat_map(|group| group.servers())
        .any(|(_, server)| server_at(server.address()) == Some(node))
}

/// Checks that a sentinel does no failover, and knows these servers and other sentinels. It may know former ones too.
pub(super) fn check_knowledge(
    sentinel: &Sentinel,
    servers: &[Number],
    others: &[Number],
) -> Result<(), String> {
    let group = sentinel.groups().next().ok_or("has no group")?;
    let peers = || group.members().filter(|(_, member)| member.down_since().is_none());
    let knows_sentinel = |node: Number| {
        peers()
            .filter_map(|(id, _)| sentinel.peer(id))
            .any(|peer| peer.address().ip == Some(address(node).ip()))
    };
    if group.failover().is_some() {
        Err("still does a failover".into())
    } else if !group.primary().is_reachable() {
        Err("does not reach the primary".into())
    } else if let Some(node) = servers.iter().find(|node| !knows_server(sentinel, **node)) {
        Err(format!("does not know node {node}"))
    } else if let Some(node) = others.iter().find(|node| !knows_sentinel(**node)) {
        Err(format!("does not hear sentinel {node}"))
    } else {
        Ok(())
    }
}

/// The number of votes that a sentinel needs for a failover. Sentinels that are gone count until it forgets them.
pub(super) fn votes_needed(sentinel: &Sentinel) -> Option<usize> {
    let group = sentinel.groups().next()?;
    let known = group.members().len() + 1;
    Some((known / 2 + 1).max(group.options().quorum as usize))
}
