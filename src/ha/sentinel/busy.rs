//! Ends a script that keeps a server from answering.
//!
//! A server that runs a script or a function for too long answers only BUSY. When it counts as down because
//! of that, it is told to end the script. It refuses if the script has written; then a failover is needed.

use std::time::Duration;

use seawall_base::time::Monotonic;

use super::context::Context;
use super::group::Group;
use super::link::{Question, ServerId};
use super::pulse::Busy;

/// How long the primary has time to answer again before an election begins.
const RECOVERY: Duration = Duration::from_millis(500);

impl Group {
    /// Tells a server that is down to end its script, once.
    pub(super) fn end_script(&mut self, context: &mut Context, id: ServerId, now: Monotonic) {
        let Some(Busy::Running(kind)) = self.servers.get(&id).map(|server| server.busy) else { return };
        let request = [self.command(kind), b"KILL".to_vec()];
        let Some(server) = self.servers.get_mut(&id) else { return };
        if server.contact.link.ask(&mut context.out, &request, Question::Anything) {
            server.busy = Busy::Told;
            server.contact.pulse.pinged_at = None;
            context.wake(now);
            if id == self.primary {
                self.next_attempt = self.next_attempt.max(now + RECOVERY);
            }
        }
    }
}
