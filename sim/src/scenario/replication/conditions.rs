//! Conditions that a replication scenario has to reach, each within a time limit.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use super::Run;
use crate::deployment::Number;
use crate::scenario::convergence::{in_order, wait};
use crate::workload::replicated::lay_ballast;

/// All replicas have to follow the primary within this time after the start.
const START_MAX: Duration = Duration::from_secs(30);
/// Fault injectors have to undo their faults within this time.
const END_MAX: Duration = Duration::from_secs(20);
/// The working nodes have to follow one primary and serve clients within this time after the network is
/// repaired. A link notices a silent end after `repl-timeout` (at most 5 s) and retries each second. A lost
/// segment may delay it further, since TCP doubles its timeout.
const CONVERGENCE_MAX: Duration = Duration::from_secs(60);

impl Run {
    /// Waits until all replicas follow the first node.
    pub(super) async fn come_together(&self) -> Result<(), String> {
        let all: Vec<Number> = (0..self.deployment.len()).collect();
        lay_ballast(&self.shared).await.map_err(|e| format!("the first writes fail: {e}"))?;
        wait(&self.shared, START_MAX, "at the start", || in_order(&self.shared, &all)).await
    }
}

/// Waits until all fault injectors have ended.
pub(super) async fn ended(run: &Run, running: Rc<Cell<usize>>) -> Result<(), String> {
    let done = || match running.get() {
        0 => Ok(()),
        left => Err(format!("{left} faults have not ended")),
    };
    wait(&run.shared, END_MAX, "after the faults", done).await
}

/// Waits until these nodes have one primary that the others follow, and every writer is served.
pub(super) async fn converge(run: &Run, core: &[Number]) -> Result<(), String> {
    let before: Vec<u64> = run.rounds.iter().map(|done| done.get()).collect();
    let done = || {
        in_order(&run.shared, core)?;
        served(run, &before)
    };
    wait(&run.shared, CONVERGENCE_MAX, "with a sound core", done).await
}

/// Waits until all nodes have one primary that the others follow, and every writer is served.
pub(super) async fn all_served(run: &Run) -> Result<(), String> {
    let all: Vec<Number> = (0..run.deployment.len()).collect();
    converge(run, &all).await
}

/// Checks that every writer has got at least two more answers.
fn served(run: &Run, before: &[u64]) -> Result<(), String> {
    let stuck: Vec<usize> = (0..before.len()).filter(|i| run.rounds[*i].get() < before[*i] + 2).collect();
    if stuck.is_empty() { Ok(()) } else { Err(format!("writers {stuck:?} are not served")) }
}
