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
