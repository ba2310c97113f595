//! The background work of a module's state.

use std::rc::Rc;

use seawall_engine::background::Kind;
use seawall_engine::state::Urgency;
use seawall_runtime::Runtime;

use super::background::run_slice;
use super::background::turn::give_turn;
use super::clock::now;
use super::effects::flush_effects;
use super::shared::Shared;

/// Takes steps whenever there may be work, until the node ends.
pub(super) async fn run<R: Runtime>(shared: Rc<Shared<R>>) {
    loop {
        shared.state_work.notified().await;
        shared.wait_while_frozen().await;
        if run_slice(&shared, Kind::Indexing) {
            shared.pause_for_state().await;
            shared.state_work.notify_one();
            give_turn(&shared, Kind::Indexing).await;
        }
    }
}

/// Takes a step, and passes its effects on. True if more of this urgency can be done.
pub(super) fn step<R: Runtime>(shared: &Rc<Shared<R>>, urgency: Urgency) -> bool {
    let writes = shared.engine.borrow().effects.writes();
    let has_more = shared.engine.borrow_mut().step_state(urgency, now::<R>());
    if shared.engine.borrow().effects.writes() != writes {
        flush_effects(shared);
        shared.deliver();
    }
    has_more
}
