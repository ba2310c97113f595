//! Opens the gate, and wakes what has waited for that.

use crate::engine::session::SessionHandle;
use crate::node::shared::Shared;
use crate::runtime::Runtime;

/// Wakes a client when the gate opens up to this position.
pub(in crate::node) fn wake_at<R: Runtime>(shared: &Shared<R>, position: u64, client: SessionHandle) {
    shared.at_gate.borrow_mut().insert(position, client);
    ask_for(shared, position);
}

/// Output waits for this position. The AOF is synced without being asked, but a group begins a round only when
/// one is needed.
pub(in crate::node) fn ask_for<R: Runtime>(shared: &Shared<R>, position: u64) {
    if let Some(state) = &mut shared.engine.borrow_mut().group {
        state.group.confirm(position, R::now());
        shared.group.work.notify_one();
    }
}

/// Lets all output up to this position leave. The engine may be borrowed.
pub(in crate::node) fn open_gate<R: Runtime>(shared: &Shared<R>, open_to: u64) {
    shared.loans.borrow_mut().release(open_to);
    let mut clients = shared.at_gate.borrow_mut();
    while let Some(client) = clients.pop_passed(open_to) {
        shared.wake(client);
    }
}
