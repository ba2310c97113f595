//! Opens the gate, and wakes what has waited for that.

use seawall_engine::Engine;
use seawall_engine::session::SessionHandle;
use seawall_runtime::Runtime;

use crate::shared::Shared;

/// Wakes a client when the gate opens up to this position.
pub(crate) fn wake_at<R: Runtime>(shared: &Shared<R>, position: u64, client: SessionHandle) {
    shared.at_gate.borrow_mut().insert(position, client);
    ask_for(shared, position);
}

/// Output waits for this position. The AOF is synced without being asked, but a group begins a round only when
/// one is needed.
pub(crate) fn ask_for<R: Runtime>(shared: &Shared<R>, position: u64) {
    if let Some(state) = &mut shared.engine.borrow_mut().group {
        state.group.confirm(position, R::now());
        shared.group.work.notify_one();
    }
}

/// Lets all output up to this position leave. The engine may be borrowed.
pub(crate) fn open_gate<R: Runtime>(shared: &Shared<R>, open_to: u64) {
    shared.loans.borrow_mut().release(open_to);
    let mut clients = shared.at_gate.borrow_mut();
    while let Some(client) = clients.pop_passed(open_to) {
        shared.wake(client);
    }
}

/// The position for which the first client waits. A deposed primary has closed the connections that waited, and no round
/// may ever be confirmed for them, so they are forgotten.
pub(crate) fn awaited<R: Runtime>(shared: &Shared<R>, engine: &Engine) -> Option<u64> {
    let (mut clients, is_deposed) =
        (shared.at_gate.borrow_mut(), engine.group.as_ref().is_some_and(|it| !it.is_serving()));
    while is_deposed && let Some(client) = clients.pop_passed(u64::MAX) {
        shared.wake(client);
    }
    clients.awaited()
}
