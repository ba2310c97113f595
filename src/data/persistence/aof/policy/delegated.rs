//! Writes that another thread does. While one runs, nothing else is written and no sync begins, and only what was
//! written before it is acknowledged.

use seawall_base::time::Monotonic;

use super::actions::{Action, Fsync, Written};
use super::state::{AofPolicy, Portions, State};

impl AofPolicy {
    /// Asks to do the requested write on another thread, instead of calling [`AofPolicy::on_written`]. Returns a ticket if
    /// that is allowed. The write before a sync never is: under load one would follow the other, and no sync would begin.
    pub fn delegate_write(&mut self, now: Monotonic, out: &mut Vec<Action>) -> Option<u64> {
        let is_calm = self.state == State::On && self.portions == Portions::None && self.error.is_none();
        let syncs_soon = self.is_hurried || self.settings.fsync == Fsync::Always || self.is_second_over(now);
        if !is_calm || syncs_soon || self.running.is_some() {
            return None;
        }
        self.ticket += 1;
        self.delegated = Some(self.ticket);
        self.acknowledge(now, out);
        self.delegated
    }

    /// The ticket of the write that another thread is doing. If it changes before the write ends, the file has been left,
    /// and the result must be ignored.
    pub fn delegated_write(&self) -> Option<u64> {
        self.delegated
    }

    /// That write has ended.
    pub fn on_delegated_write(
        &mut self,
        now: Monotonic,
        wanted: u64,
        written: Written,
        out: &mut Vec<Action>,
    ) {
        self.delegated = None;
        self.on_written(now, wanted, written, out);
    }
}
