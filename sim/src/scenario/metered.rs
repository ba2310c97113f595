//! The verdict on a run whose clients have recorded their writes for the loss meter.

use std::time::Duration;

use seawall_checker::History;
use seawall_checker::loss::{self, Ledger};

use super::harness::Judged;
use super::{Judgement, witness};
use crate::workload::replicated::Shared;

/// What is left of a run to be judged.
#[derive(Default)]
pub(super) struct Seen {
    pub ledger: Ledger,
    /// The longest time within which the lost writes of one primary may have been acknowledged (promise P5).
    pub window_max: Option<Duration>,
    /// A run with fewer acknowledged writes proves nothing.
    pub acknowledged_min: usize,
    /// What the scenario is there for, if that has not happened.
    pub missed: Option<&'static str>,
}

impl Seen {
    pub fn of(shared: &Shared, acknowledged_min: usize) -> Seen {
        Seen { ledger: shared.ledger.borrow().clone(), acknowledged_min, ..Seen::default() }
    }
}

pub(super) fn judge(seen: Seen) -> Judged {
    let report = loss::measure(&seen.ledger, &loss::Settings { window_max: seen.window_max });
    let loss::Tally { acknowledged, lost, .. } = report.total();
    let judgement = match (report.broken.first(), seen.missed) {
        (Some(broken), _) => {
            let text = format!("{broken}\n{} broken in all", report.broken.len());
            Judgement::Failed(witness::of_loss(broken, &seen.ledger, text).into())
        }
        _ if acknowledged < seen.acknowledged_min => {
            Judgement::Inconclusive(format!("only {acknowledged} writes were acknowledged"))
        }
        (None, Some(missed)) => Judgement::Inconclusive(missed.into()),
        (None, None) => Judgement::Passed,
    };
    let summary = format!(
        "{acknowledged} batches acknowledged, {lost} lost ({:.2} %), the oldest {:.3} s before its failover",
        report.total().lost_percent(),
        report.oldest().as_secs_f64()
    );
    Judged { judgement, summary, history: History::new(), loss: Some(report) }
}
