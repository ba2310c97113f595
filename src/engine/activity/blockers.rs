//! Finds the blockers that hold now.

use seawall_base::time::Monotonic;

use super::table::{Activity, Blocker};
use crate::host::state::has_types;
use crate::{Engine, PausePurpose};

#[doc(hidden)]
impl Engine {
    /// The first blocker that keeps an activity from running.
    #[inline(always)]
    pub fn blocker(&self, activity: Activity, now: Monotonic) -> Option<Blocker> {
        let waits = activity.row();
        Blocker::find(
            #[inline(always)]
            |blocker| waits[blocker as usize] && self.has_blocker(blocker, now),
        )
    }

    /// Whether an activity has no blocker.
    #[inline]
    pub fn may_run(&self, activity: Activity, now: Monotonic) -> bool {
        self.blocker(activity, now).is_none()
    }

    /// [`Engine::may_run`] for a caller that lacks the time. A pause counts until the tick after its end.
    pub fn may_run_since_tick(&self, activity: Activity) -> bool {
        self.may_run(activity, self.sessions.ticked_at)
    }

    #[inline(always)]
    fn has_blocker(&self, blocker: Blocker, now: Monotonic) -> bool {
        match blocker {
            Blocker::Script => self.is_script_suspended(),
            Blocker::Load => self.persistence.loading().is_some(),
            Blocker::Snapshot => self.persistence.is_saving() || self.transfer.has_snapshot,
            Blocker::ClientPause => {
                self.pause.is_on(PausePurpose::Client, now)
                    && !self.pause.is_on(PausePurpose::Failover, now)
                    && !self.pause.is_on(PausePurpose::Shutdown, now)
            }
            Blocker::Failover => self.pause.is_on(PausePurpose::Failover, now),
            Blocker::Shutdown => self.pause.is_on(PausePurpose::Shutdown, now),
            Blocker::Reload => self.pause.is_on(PausePurpose::Reload, now),
            Blocker::AbortedSave => self.shutdown.refuses_saves(),
            Blocker::LastWrite => self.shutdown.has_begun_last_write(),
            Blocker::ClosedAof => self.shutdown.holds_scripts(),
            Blocker::Migration => !self.migrations.is_empty(),
            Blocker::SlowReplica => self.replication.holds_writers(),
            Blocker::ModuleWriter => self.hosting.has_writers(),
            Blocker::StrayWriter => {
                let is_following = self.replication.is_replica() && self.persistence.loading().is_none();
                has_types(&self.config) && is_following && self.hosting.has_writer_of_primary(now)
            }
            Blocker::FullDisks => self.group.as_ref().is_some_and(|state| state.group.has_no_room()),
        }
    }
}
