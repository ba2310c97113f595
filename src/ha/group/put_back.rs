//! A member that starts from a copy of its directory, which may be older than what it has acknowledged and voted for.
//!
//! A copy is also how members move, so it is no damage. The member takes no part until it has heard enough voters that
//! one of them was in each majority with it. Their latest epoch and longest log then stand for what it may have forgotten.

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use tracing::{info, warn};

use super::entry::{Epoch, Position};
use super::raft::{Body, Input, Message};
use super::saved::STATE_FILE;
use super::state::Group;

pub(super) const UNCONFIRMED: &str = "This server has started from a copy of its directory, which may be old. It takes \
    part when enough other members have answered. If they are gone for good, send GROUP FORCE.";

/// The most that a member may have promised before its directory was copied back.
#[derive(Clone, Copy, Debug)]
pub(super) struct Forgotten {
    epoch: Epoch,
    end: Position,
}

impl Group {
    /// The node has read group.state, which was created at this time. The file says when it was, and a copy is younger.
    pub fn on_state_file_read(&mut self, created: Option<i64>) {
        if self.state.has_log && self.state.created.take().is_some_and(|own| Some(own) != created) {
            sometimes!("group: directory is a copy");
            warn!(
                "{STATE_FILE} is a copy. This member takes part when the others have told it how far the group is."
            );
            self.state.is_copy = true;
        }
    }

    /// Whether it may have forgotten promises, and does not know which.
    pub(super) fn is_unconfirmed_copy(&self) -> bool {
        self.state.is_copy && self.forgotten.is_none()
    }

    pub(super) fn check_put_back(&mut self, now: Monotonic) {
        if self.is_unconfirmed_copy() {
            self.confirm_copy(now);
        }
        let synced = self.raft().and_then(|raft| raft.log().position(raft.log().synced()));
        if self.state.is_copy && self.forgotten.is_some_and(|it| synced >= Some(it.end)) {
            self.state.is_copy = false;
            self.saves.note();
        }
    }

    fn confirm_copy(&mut self, now: Monotonic) {
        let members = self.membership();
        let others = Vec::from_iter(members.voters().filter(|voter| *voter != self.disk()));
        let state_of = |voter| self.hello_of(voter).and_then(|it| Some((it.epoch, it.readings.end?)));
        let is_enough = !members.has_majority(|voter| voter == self.disk() || state_of(voter).is_none());
        if is_enough || others.is_empty() {
            let heard = || others.iter().filter_map(|voter| state_of(*voter));
            let epoch = heard().map(|(epoch, _)| epoch).max().unwrap_or_default();
            self.forgotten =
                Some(Forgotten { epoch, end: heard().map(|(_, end)| end).max().unwrap_or_default() });
            info!("Enough members have answered. This member takes part again.");
            self.step(Input::Message(self.disk(), Message { epoch, body: Body::Outdated }), now);
            self.timers.tick_at = now;
        } else if self.primary_hello().is_some() && now - self.timers.started_at > 2 * self.settings.timeout {
            // The members in an old copy may have been replaced since.
            self.on_damage("its directory is a copy that the other members cannot confirm".into(), now);
        }
    }

    /// Whether a log that ends here has all that this member may have acknowledged.
    pub(super) fn covers_forgotten(&self, end: Position) -> bool {
        self.forgotten.is_none_or(|forgotten| end >= forgotten.end)
    }

    /// Whether to grant this request could break a promise that this member has forgotten.
    pub(super) fn contradicts_forgotten(&self, message: &Message) -> bool {
        match message.body {
            Body::AskPreVote(end) => !self.covers_forgotten(end),
            Body::AskVote(end) => {
                !self.covers_forgotten(end) || self.forgotten.is_some_and(|it| message.epoch <= it.epoch)
            }
            _ => false,
        }
    }
}
