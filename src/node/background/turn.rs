//! The turn that clients get between two slices of background work.

use seawall_engine::background::Kind;
use seawall_runtime::Runtime;

use crate::shared::Shared;

/// Lets other tasks run between two slices. The time that they take decides the length of the next one.
pub(crate) async fn give_turn<R: Runtime>(shared: &Shared<R>, kind: Kind) {
    let began = shared.engine.borrow().background.scheduler.before_turn(kind, R::stopwatch());
    R::yield_between_slices().await;
    let rest = shared.engine.borrow_mut().background.scheduler.after_turn(kind, began, R::stopwatch());
    if let Some(rest) = rest {
        R::sleep(rest).await;
    }
}
