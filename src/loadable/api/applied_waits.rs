//! A command of the primary, the AOF or a group's log that blocks its client.
//!
//! What follows it must wait, and so must the offset, snapshots and changes of role: the write is not complete before the
//! module unblocks. So the node waits within the command, and runs only the threads and timers of modules meanwhile.

use std::sync::Arc;
use std::time::Duration;

use seawall_base::protocol::reply::Reply;
use seawall_base::time::Monotonic;
use seawall_engine::{Call, Engine};

use super::timers;
use super::unblocking::{self, Reason};
use crate::blocked::Blocked;
use crate::ffi::locked;
use crate::output::Output;
use crate::{lock, scope, wake};

/// The module may wait for another command, which cannot come before this one has ended.
const WAIT_MAX: Duration = Duration::from_secs(60);
const NOT_UNBLOCKED: &str = "ERR The module has not ended this command within a minute";

/// Returns when the module has unblocked the command, or its time has passed.
#[cold]
pub fn wait(call: &mut Call<'_>, blocked: &Arc<Blocked>, mut output: Output) -> Output {
    let timeout = blocked.wait.timeout().filter(|it| blocked.wait.on_timeout.is_some() && *it <= WAIT_MAX);
    if is_unblocked_by(call.engine, blocked, scope::now().mono + timeout.unwrap_or(WAIT_MAX)) {
        output.bytes.extend(unblocking::reply(call.engine, blocked, call.client, Reason::Unblocked));
        unblocking::free(call.engine, blocked);
    } else if timeout.is_some() {
        output.bytes.extend(unblocking::reply(call.engine, blocked, call.client, Reason::TimedOut));
    } else {
        locked(&blocked.state).has_left = true;
        Reply::new(&mut output.bytes, output.version).error(NOT_UNBLOCKED);
    }
    unblocking::forget_finished();
    // The sleeps have taken the signals that were meant for the node's task.
    wake::wake();
    output
}

fn is_unblocked_by(engine: &mut Engine, blocked: &Blocked, deadline: Monotonic) -> bool {
    loop {
        let next = timers::fire_due(engine, scope::now(), |_| true).map_or(deadline, |it| it.min(deadline));
        let (is_unblocked, now) = (locked(&blocked.state).is_unblocked, scope::now().mono);
        if is_unblocked || now >= deadline {
            return is_unblocked;
        }
        lock::lend_during(engine, || wake::sleep(next.max(now) - now));
    }
}
