//! A shutdown while the AOF is turned on, and its first rewrite waits for its next attempt.
//!
//! The next start would load the files from before. Redis ends all the same. Here the shutdown makes one attempt at once.
//! It goes on if that fails too, since a refusal would also prevent the last save.

use seawall_base::sometimes;
use tracing::info;

use super::{FirstRewrite, Phase, Situation};
use crate::Engine;
use crate::durability::persistence::Purpose;

/// Asks for the attempt if it is due. True until it has ended.
pub(super) fn is_awaited(engine: &mut Engine, situation: &Situation) -> bool {
    if !is_needed(engine, situation) {
        return false;
    }
    let (begun, is_running) = (engine.aof.last_rewrite().begun, engine.aof.rewriting().is_some());
    engine.shutdown.first_rewrite = match engine.shutdown.first_rewrite {
        FirstRewrite::Unasked if !is_running => ask(engine),
        FirstRewrite::Asked { begun_before } if !is_running && begun != begun_before => FirstRewrite::GivenUp,
        unchanged => unchanged,
    };
    let is_asked = matches!(engine.shutdown.first_rewrite, FirstRewrite::Asked { .. });
    if is_asked && situation.is_script_running {
        engine.shutdown.await_script(situation.now);
    } else if is_asked && has_needless_snapshot(engine, situation) {
        engine.abort_save();
    }
    is_asked
}

/// Whether the AOF lacks the data although this shutdown has tried. No rewrite can make it fail then.
pub(super) fn was_tried(engine: &Engine) -> bool {
    engine.aof.policy.is_beginning() && !matches!(engine.shutdown.first_rewrite, FirstRewrite::Unasked)
}

/// The rewrite would wait for a snapshot that the shutdown aborts in any case.
fn has_needless_snapshot(engine: &Engine, situation: &Situation) -> bool {
    let awaits_replica = situation.is_replica_behind && engine.shutdown.may_wait(situation.now);
    situation.is_saving && !awaits_replica && engine.persistence.saving_for() != Some(Purpose::Base)
}

fn is_needed(engine: &Engine, situation: &Situation) -> bool {
    let shutdown = &engine.shutdown;
    let wants_data = !shutdown.how.force && shutdown.how.save != Some(false);
    let can_save = !situation.is_loading && !shutdown.refuses_saves();
    let lacks_aof = engine.aof.policy.is_beginning() && !engine.has_group_log();
    shutdown.phase == Phase::CatchingUp && wants_data && can_save && lacks_aof
}

fn ask(engine: &mut Engine) -> FirstRewrite {
    info!("Writing the initial AOF before exiting.");
    sometimes!("shutdown: writes the first AOF");
    engine.aof.scheduled = true;
    FirstRewrite::Asked { begun_before: engine.aof.last_rewrite().begun }
}
