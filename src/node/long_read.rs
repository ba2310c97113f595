//! Takes the steps of a client's long read. Other clients are served in between.

use std::time::Duration;

use seawall_engine::Engine;
use seawall_engine::session::SessionHandle;
use seawall_runtime::Runtime;

use super::clock::now;
use super::shared::Shared;

/// How often a read that waits for memory asks again. Only few reads are under way at a time.
const RECHECK: Duration = Duration::from_millis(2);

/// Calls `step` until it returns true. The handler has taken the first step, so others run first.
pub(super) async fn repeat<R: Runtime>(
    shared: &Shared<R>,
    client: SessionHandle,
    mut step: impl FnMut(&mut Engine) -> bool,
) {
    loop {
        let is_waiting = shared.engine.borrow().is_read_waiting(client);
        let waits_for_disk = shared.engine.borrow().waits_for_disk(client);
        if waits_for_disk {
            shared.pause_for_disk(client).await
        } else if is_waiting {
            R::sleep(RECHECK).await
        } else {
            R::yield_between_slices().await
        }
        if shared.engine.borrow().has_state() {
            shared.engine.borrow_mut().set_state_time(now::<R>());
        }
        let is_complete = step(&mut shared.engine.borrow_mut());
        shared.deliver();
        if is_complete {
            return;
        }
    }
}
