//! Clients whose writes the loss meter follows, and its verdict on a group.

use seawall_checker::{History, StringKey};

use crate::events::Rule;
use crate::run::Run;
use crate::scenario::Judgement;
use crate::scenario::harness::{self, Judged};
use crate::scenario::metered::{self, Seen};
use crate::topology::Group;
use crate::workload::replicated::{Asks, Writer};

pub(in crate::scenario) const NOTHING_LOST: Rule =
    Rule::new("nothing-lost", "A group loses no acknowledged write.").of("P14");

/// A run in which fewer writes were acknowledged proves nothing.
pub(super) const ACKNOWLEDGED_MIN: usize = 20;

pub(super) fn add_writer(run: &Run<Group>, number: usize) {
    let (sim, shared, rounds) = (run.sim.clone(), run.shared.clone(), run.expect_answers());
    run.add_client(&format!("writer {number}"), None, move || {
        let (shared, random) = (shared.clone(), sim.random("writer", number as u64));
        Writer {
            shared,
            random,
            asks: Asks::Nothing,
            db: number,
            only_scripts: false,
            rounds: rounds.clone(),
        }
        .work()
    });
}

pub(in crate::scenario) fn judge((seen, history): (Seen, History)) -> Judged {
    let judged = metered::judge(seen);
    let lost = judged.loss.as_ref().map_or(0, |report| report.total().lost);
    let judgement = match judged.judgement {
        Judgement::Passed if lost > 0 => {
            Judgement::Failed(NOTHING_LOST.broken(format!("{lost} acknowledged writes are lost")).into())
        }
        Judgement::Passed => harness::judge_order(&history, &StringKey, "key", 0),
        other => other,
    };
    Judged { judgement, history, ..judged }
}
