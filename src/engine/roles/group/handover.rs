//! Planned failovers: all requests wait, a follower gets the whole log, and is told to stand for election.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Now;
use seawall_ha::group::Address;
use seawall_ha::group::raft::Raft;
use tracing::{info, warn};

use super::state::Handover;
use crate::activity::Activity;
use crate::{Engine, Failure, PausePurpose, PauseScope};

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
        let to = state.group.heir(to).ok_or(Failure::fixed(
            "ERR FAILOVER requires another voter that answers and has loaded the data, by its address in GROUP INFO.",
        ))?;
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
        let must_yield = state.group.has_to_hand_over() || state.is_without_data();
        match &mut state.handover {
            Some(handover) if !is_leading || now.mono > handover.until => self.end_handover(is_leading, now),
            Some(handover) if is_quiet && !handover.has_begun => {
                (handover.has_begun, state.wants_turn) = (true, true);
                state.group.hand_over(Some(handover.to), now.mono);
            }
            None if is_leading && must_yield => {
                // It is tried again after the next input.
                let _ = self.begin_handover(None, None, now);
            }
            _ => {}
        }
    }

    fn end_handover(&mut self, has_failed: bool, now: Now) {
        if has_failed {
            sometimes!("group: planned failover times out");
            warn!("The planned failover is given up: the other member has not taken over in time.");
        }
        if let Some(state) = &mut self.group {
            state.handover = None;
            state.group.hand_over(None, now.mono);
        }
        self.end_failover();
    }
}
