//! Injected bugs, to prove that the simulator finds them.

use std::time::Duration;

use super::info::{Info, Upstream};

/// Injected bugs of a sentinel (see `seawall::node::Faults`). Always empty in production.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct SentinelFaults {
    /// A replica that has had no link since it started counts as one that has just lost its link.
    pub trusts_restarted: bool,
    /// Replication IDs are not compared when a replica is chosen.
    pub ignores_streams: bool,
    /// The reply to the order to follow another primary is not read.
    pub ignores_replies: bool,
    /// A vote is sent before it is on disk.
    pub votes_before_save: bool,
    /// Two addresses are equal only if they are spelt in the same way.
    pub compares_text: bool,
    /// Nothing keeps sentinels from starting their elections at the same moment.
    pub acts_in_step: bool,
    /// Any hello message that names the group is taken to speak of it.
    pub trusts_any_hello: bool,
    /// An election asks for votes in the current epoch, which may be later than its own, and counts them.
    pub takes_later_votes: bool,
    /// A replica that says that it is a primary is told at once to follow the one that is known.
    pub demotes_at_once: bool,
    /// A primary that has restarted as a replica gets its role back if it has any keys.
    pub restores_stale_primary: bool,
    /// A primary that follows a primary outside the group gets its role back.
    pub restores_standby: bool,
    /// A primary that follows another server of the group gets its role back.
    pub undoes_role_swap: bool,
    /// Sentinels and replicas that are gone for good count as a partition.
    pub fences_for_gone: bool,
    /// A second primary is demoted only if most of the known sentinels answer.
    pub demotes_only_with_majority: bool,
    /// The primary is down if any replica refuses it, even one that cannot be promoted.
    pub believes_any_refusal: bool,
    /// At equal epochs, a sentinel gives way to an address at which the primary no longer is.
    pub gives_way_to_old_address: bool,
}

impl SentinelFaults {
    /// Changes what a server says into what a careless sentinel would read.
    pub(super) fn misread(self, info: &mut Info) {
        let is_taken_for_good = self.trusts_restarted && info.upstream == Upstream::Never;
        if is_taken_for_good {
            info.upstream = Upstream::Down(Duration::ZERO);
        }
        if is_taken_for_good || self.ignores_streams {
            info.streams = Default::default();
        }
    }
}
