//! What happens to the AOF, for the policy and for INFO.

use seawall_base::time::{Monotonic, Now};
use seawall_data::persistence::aof::{AofPolicy, Rewrite};

use super::settings;
use crate::Engine;

impl Engine {
    /// Notes that the AOF is open. From now on all effects are written to it. `base_bytes` is the size of its
    /// base file, `log_bytes` that of all its files.
    pub fn begin_log(&mut self, base_bytes: u64, log_bytes: u64, now: Monotonic) {
        self.aof.policy = AofPolicy::on(now, settings(&self.config), base_bytes, log_bytes);
        self.update_readers();
    }

    /// Applies changes of parameters that concern the AOF.
    pub fn log_settings_changed(&mut self, now: Monotonic) {
        let (settings, wanted) = (settings(&self.config), self.config.appendonly);
        let is_loading = self.persistence.loading().is_some();
        let is_groups = self.group.as_ref().is_some_and(|state| !state.group.is_new());
        self.aof.decide(|policy, out| {
            policy.on_settings(now, settings, out);
            match wanted {
                // The node turns the AOF on at the end of its start. A group opens and closes its log itself.
                _ if is_loading || is_groups => {}
                true => policy.turn_on(now, out),
                false => policy.turn_off(now, out),
            }
        });
    }

    /// Whether the node has anything to do for the AOF or the replicas.
    #[inline]
    pub fn log_has_work(&self) -> bool {
        !self.effects.is_empty()
            || !self.aof.actions.is_empty()
            || self.aof.scheduled
            || self.replication.serving.wants_acks
    }

    /// Notes that a rewrite has begun.
    pub fn note_rewrite_begun(&mut self, now: Now) {
        self.aof.scheduled = false;
        self.aof.rewriting = Some(now);
        self.aof.last.begun += 1;
    }

    /// Notes that the rewrite has ended: whether it succeeded, or `None` if it was aborted on purpose.
    pub fn note_rewrite_ended(&mut self, well: Option<bool>, now: Now) {
        let Some(since) = self.aof.rewriting.take() else { return };
        let last = &mut self.aof.last;
        last.took = Some(now.mono - since.mono);
        match well {
            None => {}
            Some(true) => (last.failed, last.failures) = (false, 0),
            Some(false) => (last.failed, last.failures) = (true, last.failures + 1),
        }
    }

    /// Called when the snapshot for a rewrite of this kind begins. All effects must have been handed over.
    pub fn begin_rewritten_log(&mut self, kind: Rewrite, now: Monotonic) {
        self.aof.decide(|policy, out| policy.on_rewrite_started(now, kind, out));
        self.update_readers();
        // No database is selected at the beginning of the new file.
        self.effects.select_again();
    }
}
