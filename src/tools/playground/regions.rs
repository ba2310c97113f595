//! What is special about active-active regions: when their links have settled, and which writes each has.

use std::io;
use std::time::Instant;

use super::links::Links;
use super::plan::NodeId;
use super::settling::Unsettled::{self, Pending, Stuck};
use super::settling::{answering, first_pending, with};
use super::view::{State, View};
use crate::regions::Peer;

/// It is less than the time for which a report waits for a reply.
const CONFIRMATION_MAX_MS: &str = "10000";

/// Each link must stream if its ends reach each other, and must have noticed the fault otherwise.
pub fn check(view: &View, since: Instant) -> Result<(), Unsettled> {
    first_pending(view.in_state(State::Running).into_iter().map(|id| {
        let seen = &answering(view, id, since)?.observation;
        seen.trouble.map_or(Ok(()), |trouble| Err(Pending(format!("{id} ({trouble})"))))?;
        first_pending(seen.peers.iter().map(|peer| check_link(id, peer, reaches(view, id, peer), since)))
    }))
}

fn check_link(id: NodeId, peer: &Peer, is_reached: bool, since: Instant) -> Result<(), Unsettled> {
    let is_current = peer.is_streaming() && u128::from(peer.lag_ms) < since.elapsed().as_millis();
    match is_reached {
        _ if peer.is_removed() || peer.is_unlinked() => Ok(()),
        true if peer.is_refused() => Err(Stuck(format!("{id} says: {}", peer.link_text()))),
        true if !is_current => Err(Pending(format!("{id} to catch up with {}", peer.name))),
        false if peer.is_streaming() => Err(Pending(format!("{id} to miss {}", peer.name))),
        _ => Ok(()),
    }
}

fn reaches(view: &View, id: NodeId, peer: &Peer) -> bool {
    NodeId::of_region(&peer.name).is_some_and(|other| with(view, id).contains(&other))
}

/// Waits until the writes so far have crossed each link that works, so that a report counts none that is on its way.
pub fn wait_for_links(view: &View, links: &mut Links) -> io::Result<()> {
    view.in_state(State::Running).into_iter().try_for_each(|id| {
        let peers = view.nodes[&id].observation.peers.iter();
        let count = peers.filter(|peer| peer.is_streaming() && reaches(view, id, peer)).count();
        links.ask(id, &["REGION", "WAIT", &count.to_string(), CONFIRMATION_MAX_MS]).map(drop)
    })
}
