//! Opens and ends atomic batches. No other code of the server does.
//!
//! Batches may be nested, such as a request within EXEC, or an expiry within a request. Only the outermost counts.

use seawall_base::time::Now;

use crate::Engine;
pub(crate) use crate::durability::effects::Origin;
use crate::roles::regions::writing::end_batch;
use crate::triggers::calling::run_queued;

/// Makes the changes of `work` one atomic batch.
#[inline(always)]
pub(crate) fn in_batch<T>(
    engine: &mut Engine,
    origin: Origin,
    now: Now,
    work: impl FnOnce(&mut Engine) -> T,
) -> T {
    begin(engine, origin);
    let result = work(engine);
    end(engine, &now);
    result
}

/// [`in_batch`] for the node's own records and trims. They cause no keyspace event, so the time does not matter.
pub(crate) fn in_own_batch(engine: &mut Engine, work: impl FnOnce(&mut Engine)) {
    in_batch(engine, Origin::Node, Now::default(), work);
}

/// Begins a batch that outlasts the calling function, as that of a suspended script does. [`end`] must follow.
#[inline(always)]
pub(crate) fn begin(engine: &mut Engine, origin: Origin) {
    engine.effects.begin_from(origin);
}

/// Ends a batch. If it is the outermost, the triggers of its events run first.
#[inline(always)]
pub(crate) fn end(engine: &mut Engine, now: &Now) {
    if !engine.effects.end_if_plain() {
        end_after_triggers(engine, now);
    }
}

#[inline(never)]
fn end_after_triggers(engine: &mut Engine, now: &Now) {
    if !engine.triggers.is_empty() && seawall_base::injected!("trigger-in-own-batch") {
        engine.effects.end();
        engine.effects.begin();
    }
    crate::host::events::end_batch(engine, now);
    run_queued(engine, *now);
    end_batch(engine);
    if engine.feed.is_used && seawall_base::injected!("feed-in-own-batch") {
        engine.effects.end();
        engine.effects.begin();
    }
    crate::feed::hooks::end_batch(engine, now);
    engine.effects.end();
}
