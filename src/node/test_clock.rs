//! Moves the [clock of a server for tests](seawall_engine::test_clock), and does at once what has become due.

use std::rc::Rc;
use std::time::Duration;

use seawall_engine::background::Kind;
use seawall_engine::on_clock_moved;
use seawall_engine::session::SessionHandle;
use seawall_runtime::{Monotonic, Runtime};

use super::clock::now;
use super::effects::flush_effects;
use super::shared::Shared;
use super::{background, cron};

/// Writers can keep active expiry busy for ever, so the reply waits for it at most this long.
const EXPIRY_WAIT_MAX: Duration = Duration::from_secs(5);

/// Applies the offset that DEBUG CLOCK has asked for. Returns false if there is none.
pub(super) async fn apply<R: Runtime>(shared: &Rc<Shared<R>>, asking: SessionHandle) -> bool {
    let Some(offset) = shared.engine.borrow().test_clock.pending_offset() else { return false };
    R::set_wall_clock_offset(offset);
    on_clock_moved(&mut shared.engine.borrow_mut(), asking, now::<R>());
    cron::close_all_idle(&mut shared.engine.borrow_mut(), R::now());
    flush_effects(shared);
    shared.deliver();
    remove_expired(shared).await;
    true
}

/// Without this, DBSIZE, keyspace events and replicas would learn of the expired keys only at the next tick.
async fn remove_expired<R: Runtime>(shared: &Rc<Shared<R>>) {
    let deadline = R::now() + EXPIRY_WAIT_MAX;
    // A search that began before the jump has passed some keys already, so a new one has to follow it.
    wait_for_expiry(shared, deadline).await;
    background::tick_kind(shared, Kind::Expiry);
    wait_for_expiry(shared, deadline).await;
}

async fn wait_for_expiry<R: Runtime>(shared: &Shared<R>, deadline: Monotonic) {
    while shared.background[Kind::Expiry as usize].get() && R::now() < deadline {
        R::sleep(Duration::from_millis(1)).await;
    }
}
