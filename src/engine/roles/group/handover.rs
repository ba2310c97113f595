//! Planned failovers: all requests wait, a follower gets the whole log, and is told to stand for election.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Now;
use seawall_ha::group::raft::Raft;
use seawall_ha::group::{Address, Obstacle};
use tracing::{info, warn};

use super::state::Handover;
use crate::activity::Activity;
use crate::{Engine, Failure, PausePurpose, PauseScope};

const NO_SUCCESSOR: Failure = Failure::fixed(
    "ERR FAILOVER requires another voter that answers and has loaded the data, by its address in GROUP INFO.",
);

impl Engine {
    /// Hands the role of primary to the voter at an address, or to any. It is given up after the timeout, and after
    /// `group-timeout` at the latest, since even FAILOVER ABORT has to wait meanwhile.
    pub fn begin_handover(
        &mut self,
        to: Option<&Address>,
        timeout: Option<Duration>,
        now: Now,
    ) -> Result<(), Failure> {
        let state = self.group.as_mut().filter(|state| state.group.raft().is_some_and(Raft::is_established));
        let state = state.ok_or(Failure::fixed("ERR FAILOVER is not valid when server is a replica."))?;
        if state.handover.is_some() {
            return Err(Failure::fixed("ERR FAILOVER already in progress."));
        }
        let Some(to) = state.group.heir(to) else {
            let objection = state.group.objection(to).map(|why| format!("ERR FAILOVER is refused: {why}."));
            return Err(objection.map_or(NO_SUCCESSOR, Failure::new));
        };
        info!("Handing the role of primary to {}.", state.group.name_of(to));
        let until = now.mono + timeout.unwrap_or(Duration::MAX).min(state.group.settings.timeout);
        (state.handover, state.wants_turn) = (Some(Handover { to, until, has_begun: false }), true);
        if !state.is_without_data() {
            self.replication.serving.holds_pings = true;
            self.pause.start(PausePurpose::Failover, PauseScope::All, None, now.mono);
        }
        Ok(())
    }

    pub(super) fn advance_handover(&mut self, now: Now) {
        let is_quiet = self.may_run(Activity::Handover, now.mono) && self.effects.is_empty();
        let Some(state) = &mut self.group else { return };
        let is_leading = state.group.raft().is_some_and(Raft::is_established);
        // Such a script is not waited for. It ends when the role does.
        let is_quiet = is_quiet || state.group.obstacles_of(state.group.disk()).has(Obstacle::Script);
        match &mut state.handover {
            Some(handover) if !is_leading || now.mono > handover.until => self.end_handover(is_leading, now),
            Some(handover) if is_quiet && !handover.has_begun => {
                (handover.has_begun, state.wants_turn) = (true, true);
                state.group.hand_over(Some(handover.to), now.mono);
            }
            None if is_leading && now.mono >= state.yields_from => self.yield_if_due(now),
            _ => {}
        }
    }

    fn yield_if_due(&mut self, now: Now) {
        if let Some(reason) = self.group.as_ref().and_then(|state| state.group.reason_to_yield(now.mono)) {
            sometimes!("group: primary that serves gives up its role", self.is_serving_group());
            warn!("This primary {reason}, so it gives up its role.");
            // There is a reason only with a successor.
            let _ = self.begin_handover(None, None, now);
        }
    }

    fn end_handover(&mut self, has_failed: bool, now: Now) {
        if has_failed {
            sometimes!("group: planned failover times out");
            warn!("The planned failover is given up: the other member has not taken over in time.");
        }
        if let Some(state) = &mut self.group {
            // Requests have waited, and get their turn before the next attempt.
            let rest = state.group.settings.timeout * u32::from(has_failed && state.is_serving());
            (state.handover, state.yields_from) = (None, now.mono + rest);
            state.group.hand_over(None, now.mono);
        }
        self.end_failover();
    }
}
