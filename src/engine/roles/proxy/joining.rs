//! Lets plain writes that follow each other in a pipeline form one atomic batch, with one note for all their replies.
//!
//! A note for each would more than double the log, and the work of all followers.

use seawall_base::sometimes;
use seawall_base::time::Now;

use super::forwarding::Forwarding;
use crate::Prepared;
use crate::changes::batch::{self, Origin};
use crate::command::table::Plain;

impl Forwarding<'_> {
    /// Whether this request and the next one may be in one batch. Some features act at the end of a batch, and a request
    /// must see what they have done for the earlier ones.
    pub(super) fn may_join(&self, requests: &[Prepared]) -> bool {
        let engine = &*self.engine;
        let is_plain_write =
            |it: &Prepared| it.command.is_some_and(|id| engine.table.row(id).plain == Plain::Writes);
        let acts_at_end = !engine.triggers.is_empty()
            || engine.feed.is_used
            || engine.regions.is_some()
            || engine.hosting.is_on();
        matches!(requests, [this, next, ..] if is_plain_write(this) && is_plain_write(next))
            && !acts_at_end
            && engine.flex.is_none()
            && !engine.transfer.is_exporting()
            && !engine.is_script_suspended()
    }

    pub(super) fn begin_joined_batch(&mut self) {
        if !std::mem::replace(&mut self.link().is_joining, true) {
            batch::begin(self.engine, Origin::Client);
        }
    }

    /// Must be called before anything but the next plain write of this session runs.
    pub(super) fn end_joined_batch(&mut self, now: Now) {
        if !std::mem::take(&mut self.link().is_joining) {
            return;
        }
        batch::end(self.engine, &now);
        if self.link().unlogged.is_held() {
            sometimes!("proxy: writes share a note");
            self.log(&[], false);
        }
    }
}
