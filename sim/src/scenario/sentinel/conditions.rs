//! Conditions that a run with sentinels has to reach, each within a time limit.

use std::time::Duration;

use super::Run;
use crate::deployment::Number;
use crate::invariant::sentinel::agreement;
use crate::scenario::convergence::{all_equal, in_order, wait};
use crate::workload::replicated::{lay_ballast, read_all};

/// The servers and sentinels have to know each other within this time after the start.
const START_MAX: Duration = Duration::from_secs(30);
/// A sentinel that was stopped does nothing for 30 s (TILT).
const TILT_MAX: Duration = Duration::from_secs(35);
/// All sentinels and servers have to agree within this time after that.
const RECOVERY_MAX: Duration = Duration::from_secs(30);

/// Waits until all replicas follow the first node, and all sentinels know all others.
pub(super) async fn come_together(run: &Run) -> Result<(), String> {
    lay_ballast(&run.shared).await.map_err(|e| format!("the first writes fail: {e}"))?;
    let done = || {
        in_order(&run.shared, &all(run))?;
        agreed(run)
    };
    wait(&run.shared, START_MAX, "at the start", done).await
}

/// Waits until all sentinels name one primary, all other servers follow it, and every writer is served.
pub(super) async fn recover(run: &Run) -> Result<(), String> {
    let before: Vec<u64> = run.rounds.iter().map(|done| done.get()).collect();
    let done = || {
        agreed(run)?;
        in_order(&run.shared, &all(run))?;
        if run.sentinels.look_at_all().iter().flatten().any(|sight| sight.failover.is_some()) {
            // It may still tell a replica of a replica to follow the primary, which closes its clients.
            return Err("a failover is not over".into());
        }
        match (0..before.len()).find(|writer| run.rounds[*writer].get() < before[*writer] + 2) {
            Some(writer) => Err(format!("writer {writer} is not served")),
            None => Ok(()),
        }
    };
    wait(&run.shared, TILT_MAX, "after the last fault", || awake(run)).await?;
    wait(&run.shared, RECOVERY_MAX, "after the last fault", done).await
}

fn awake(run: &Run) -> Result<(), String> {
    match run
        .sentinels
        .look_at_all()
        .iter()
        .position(|sight| sight.as_ref().is_none_or(|sight| sight.is_in_tilt))
    {
        Some(number) => Err(format!("sentinel {number} is down or in TILT mode")),
        None => Ok(()),
    }
}

/// Waits until all servers hold the same data, and reads these, the primary's last.
pub(super) async fn read(run: &Run) -> Result<(), String> {
    all_equal(&run.shared).await?;
    let primary = run.shared.primary.get();
    for node in all(run).into_iter().filter(|node| *node != primary).chain([primary]) {
        let began = run.shared.now();
        let reading = read_all(&run.shared, node).await;
        let reading = reading.map_err(|e| format!("node {node} cannot be read in the end: {e}"))?;
        run.shared.ledger.borrow_mut().read(began, reading);
    }
    Ok(())
}

fn all(run: &Run) -> Vec<Number> {
    (0..run.deployment.len()).collect()
}

/// Checks that all sentinels agree, and that they have no reason to change anything.
fn agreed(run: &Run) -> Result<(), String> {
    let primary = run.shared.primary.get();
    let followed = |node| Some(run.deployment.look(node)?.upstream?.0);
    let is_stray = |node: &Number| *node != primary && followed(*node) != Some(primary);
    if let Some(stray) = all(run).into_iter().find(is_stray) {
        return Err(format!("node {stray} does not follow node {primary} itself"));
    }
    agreement::check(&run.sentinels.look_at_all(), primary, run.deployment.len())
}
