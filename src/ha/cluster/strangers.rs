//! Limits on what unknown senders can make this node hold or do.
//!
//! A link is *unknown* until a node of the cluster has spoken on it. The bus has no password, so these limits stop
//! scanners, other clusters and mistakes, but not a sender that knows the protocol and a node's ID.

use std::time::Duration;

use tracing::warn;

use super::id::NodeId;
use super::link::{Link, LinkId};
use super::member::{Health, Member};
use super::message::{self, CONTROL_BYTES_MAX};
use super::state::Cluster;

/// The limits on unknown links. Between them, half of the descriptors that clients leave may be used.
const UNKNOWN_LINKS_MIN: usize = 8;
const UNKNOWN_LINKS_MAX: usize = 1024;
/// The limit on incomplete messages of all unknown links together.
const UNKNOWN_INPUT_BYTES_MAX: usize = 32 << 20;
/// Shorter input is not compared with that limit. The number of links bounds it.
const SMALL_INPUT_BYTES: usize = 8 << 10;
/// The limit on answers that wait on an unknown link.
pub(super) const UNKNOWN_ANSWER_BYTES_MAX: u64 = 64 << 10;
/// The limit on nodes that are dialled on another's word: once for MEET, and once for gossip.
const UNHEARD_MAX: usize = 256;
const WARNING_PERIOD: Duration = Duration::from_secs(10);

impl Cluster {
    /// A link holds the beginning of a message. It is closed if its sender may not send that much.
    pub fn note_input(&mut self, id: LinkId, input: &[u8]) {
        if message::sender(input).is_some_and(|sender| self.knows(sender)) {
            self.note_known(id);
        }
        let Some(link) = self.links.get_mut(&id) else { return };
        link.input_bytes = input.len();
        if link.is_known || input.len() < message::SENDER_END {
            return;
        }
        if message::length(input).is_ok_and(|length| length > Some(CONTROL_BYTES_MAX)) {
            self.refuse(id, "its message is longer than 8 MB");
        } else if input.len() >= SMALL_INPUT_BYTES {
            self.limit_unknown_input();
        }
    }

    /// Whether this is another node of the cluster.
    pub(super) fn knows(&self, id: NodeId) -> bool {
        id != self.id && self.member(id).is_some_and(Member::has_joined)
    }

    /// A node of the cluster has spoken on a link.
    pub(super) fn note_known(&mut self, id: LinkId) {
        if self.links.get_mut(&id).is_some_and(|link| !std::mem::replace(&mut link.is_known, true)) {
            self.unknown_accepted.remove(&id);
        }
    }

    fn unknown_links(&self) -> impl Iterator<Item = (&LinkId, &Link)> {
        self.links.iter().filter(|(_, link)| !link.is_known)
    }

    fn limit_unknown_input(&mut self) {
        let bytes: usize = self.unknown_links().map(|(_, link)| link.input_bytes).sum();
        let largest = self.unknown_links().max_by_key(|(_, link)| link.input_bytes);
        if let Some((id, _)) = largest.filter(|_| bytes > UNKNOWN_INPUT_BYTES_MAX) {
            self.refuse(*id, "unknown senders have more than 32 MB of incomplete messages");
        }
    }

    /// Closes the oldest ones. A node speaks as soon as it has connected, so idle links cannot keep it out.
    pub(super) fn limit_unknown_links(&mut self) {
        while self.unknown_accepted.len() > self.unknown_links_max()
            && let Some(oldest) = self.unknown_accepted.pop_first()
        {
            self.refuse(oldest, "too many links have no known sender");
        }
    }

    fn unknown_links_max(&self) -> usize {
        (self.local.free_clients / 2).clamp(UNKNOWN_LINKS_MIN, UNKNOWN_LINKS_MAX)
    }

    fn unheard_max(&self) -> usize {
        (self.unknown_links_max() / 2).min(UNHEARD_MAX)
    }

    /// Whether a MEET can be followed. If not, its link is closed without an answer, so that a node repeats it.
    pub(super) fn admit_meet(&mut self, link: LinkId) -> bool {
        let handshakes = self.members().filter(|member| !member.has_joined() && !member.is_invited).count();
        let has_room = handshakes < self.unheard_max();
        if !has_room {
            self.refuse(link, "too many handshakes are under way");
        }
        has_room
    }

    /// How many nodes gossip may add now. At the limit, those make room that have not answered for a node timeout.
    pub(super) fn make_room_for_gossip(&mut self) -> usize {
        if self.members.census().unheard >= self.unheard_max() {
            let is_dead =
                |member: &Member| member.is_unheard && member.health != Health::Up && !member.is_voter();
            self.others(is_dead).into_iter().for_each(|id| self.remove(id));
        }
        self.unheard_max().saturating_sub(self.members.census().unheard)
    }

    fn refuse(&mut self, link: LinkId, why: &str) {
        let remote = self.links.get(&link).and_then(|link| link.ends).map(|ends| ends.remote);
        if let Some(remote) =
            remote.filter(|_| self.refused_at.is_none_or(|at| self.age(at) >= WARNING_PERIOD))
        {
            warn!("Closing a cluster bus link of an unknown sender at {remote}: {why}");
            self.refused_at = Some(self.now.mono);
        }
        self.close(link);
    }
}
