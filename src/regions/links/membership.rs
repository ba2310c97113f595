//! Decides when a primary has caught up after its start, and which marks it has to set (`marks.rs`).
//!
//! - The **format** changes when no server can be left that does not know the next one.
//! - A region becomes a **member** when it has linked with a member. Only an operator removes it.
//! - The region with the first name creates the **deployment**, once it has caught up with all its peers. If one of them
//!   had a deployment, it has that by then. So regions that restart empty never make a second while the first may exist.

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_base::{injected, sometimes};

use super::notice::{Readiness, Standing};
use super::peer::State;
use super::peers::Peers;
use crate::marks::{FORMAT_MAX, Mark};
use crate::vector::Vector;

/// The replicas of a new primary have connected after this time, and have shown which format they know.
const REPLICAS_CONNECT: Duration = Duration::from_secs(5);

/// What the engine knows of this server.
#[doc(hidden)]
#[derive(Clone, Copy, Default)]
#[non_exhaustive]
pub struct Situation {
    /// The oldest format of a replica or of a member of its group, if it has any.
    pub oldest_format: Option<u8>,
    /// This process has begun the metadata, and has not loaded them.
    pub has_begun_metadata: bool,
    /// It has caught up since its start, or need not.
    pub is_serving: bool,
    /// Its peers have refused it when it last heard them, perhaps before its start.
    pub was_excluded: bool,
}

#[derive(Default)]
pub(super) struct Membership {
    situation: Situation,
    /// When the writer began.
    began: Option<Monotonic>,
    /// When a peer was last known to be bringing this server up to date.
    contact_at: Monotonic,
    /// It has met a region that may share data with an older server.
    has_met_old_data: bool,
    /// The oldest format that a peer has had.
    oldest_format_met: Option<u8>,
}

impl Membership {
    /// `None` stands for a server of the first format.
    pub fn on_standing(&mut self, standing: Option<Standing>) {
        self.has_met_old_data |= standing.is_none_or(|it| !it.is_new);
        let format = standing.map_or(1, Standing::format);
        self.oldest_format_met = Some(self.oldest_format_met.map_or(format, |it| it.min(format)));
    }

    fn is_new(&self) -> bool {
        self.situation.has_begun_metadata && !self.has_met_old_data
    }

    fn readiness(&self, format: u8, now: Monotonic) -> Readiness {
        match self.began {
            _ if self.situation.oldest_format.is_some_and(|it| it < format) => Readiness::HasOldServer,
            Some(began) if now >= began + REPLICAS_CONNECT => Readiness::Upgraded,
            _ => Readiness::Unsure,
        }
    }
}

#[doc(hidden)]
impl Peers {
    /// Must be called when the writer has begun, and before anything below is asked.
    pub fn observe(&mut self, situation: Situation, now: Monotonic) {
        let membership = &mut self.membership;
        if membership.began.is_none() {
            (membership.began, membership.contact_at) = (Some(now), now);
        }
        membership.situation = situation;
    }

    /// A peer is there and has writes that this server lacks, although it may not be able to send them yet.
    pub fn note_contact(&mut self, now: Monotonic) {
        self.membership.contact_at = now;
    }

    /// Whether a server that has started may serve: it has the writes of a peer that serves, or of all peers, or it has
    /// had no peer for this long.
    pub fn has_caught_up(&self, timeout: Duration, now: Monotonic) -> bool {
        let mut links = self.listed().flat_map(|peer| peer.incoming.values());
        let is_behind = links.any(|link| link.is_behind && link.state != State::Paused);
        let has_writes = self.listed().any(|it| it.caught_up == Some(true)) || self.has_all_peers();
        let is_alone = now - self.membership.contact_at >= timeout;
        sometimes!("region: serves without any peer", is_alone && !has_writes);
        has_writes && !is_behind || is_alone || injected!("region-serves-at-once")
    }

    fn has_all_peers(&self) -> bool {
        self.listed().all(|peer| peer.caught_up.is_some())
    }

    /// Whether a peer has refused this region as one that does not belong to its deployment, and no other has accepted it.
    pub fn is_excluded(&self) -> bool {
        self.listed().any(|peer| peer.excludes_us || self.membership.situation.was_excluded)
            && self.listed().all(|peer| peer.incoming.is_empty())
    }

    /// The next mark that this server has to set. `random` makes the ID of a deployment.
    pub fn due_mark(&self, vector: &Vector, now: Monotonic, random: impl FnOnce() -> u64) -> Option<Mark> {
        if vector.format() < FORMAT_MAX && self.may_change_to(vector.format() + 1, now) {
            return Some(Mark::next_format(vector.format()));
        }
        let own = Some(&*self.region).filter(|own| !vector.is_removed(own));
        let linked = self.all.iter().filter(|peer| peer.has_linked).map(|peer| peer.name());
        let joining = own.into_iter().chain(linked).find_map(|name| Mark::membership(vector, name, true));
        joining.or_else(|| self.creates_deployment(vector).then(|| Mark::deployment(random())))
    }

    fn may_change_to(&self, format: u8, now: Monotonic) -> bool {
        let Membership { situation, oldest_format_met, .. } = self.membership;
        let is_known = [situation.oldest_format, oldest_format_met].iter().flatten().all(|it| *it >= format);
        let is_upgraded = self.membership.readiness(format, now) == Readiness::Upgraded
            && self.have_all(format, Readiness::WithPeers);
        situation.is_serving && is_known && self.membership.is_new() || is_upgraded
    }

    fn creates_deployment(&self, vector: &Vector) -> bool {
        let is_first = self.listed().map(|peer| peer.name()).min().is_some_and(|name| *self.region < *name);
        is_first && vector.deployment().is_none() && vector.has_format_2() && self.has_all_peers()
    }

    /// Whether all peers are linked, and have said that they are this far.
    fn have_all(&self, format: u8, readiness: Readiness) -> bool {
        self.listed().all(|it| {
            !it.incoming.is_empty() && it.standing.is_some_and(|it| it.readiness_for(format) >= readiness)
        })
    }

    pub(super) fn standing(&self, has_keys: bool, now: Monotonic) -> Standing {
        let readiness = [2, 3].map(|format| match self.membership.readiness(format, now) {
            Readiness::Upgraded if self.have_all(format, Readiness::Upgraded) => Readiness::WithPeers,
            own => own,
        });
        Standing {
            readiness,
            is_new: self.membership.is_new(),
            is_serving: self.membership.situation.is_serving,
            has_keys,
        }
    }
}
