//! What a written scenario needs for a group: the operator's last steps, and promise P14.

use seawall_scenario::{Harm, Scenario};

use super::deploy::has_fault;
use crate::run::Run;
use crate::scenario::Judgement;
use crate::scenario::group::NOTHING_LOST;
use crate::scenario::harness::Judged;
use crate::scenario::metered::{self, Seen};
use crate::topology::{OperatedGroup, Topology};

/// The label of the line which says that the faults have destroyed a majority of the disks.
pub(super) const LOST_DISKS: &str = "lost disks";

/// Undoes the faults, and lets the operator of a group do its part.
pub(super) async fn restore(run: &Run<dyn Topology>, scenario: &Scenario) {
    if run.topology.groups().is_empty() {
        return;
    }
    // A member ends when it cannot write its log, and may learn of that after the fault.
    let may_end = has_fault(scenario, Harm::FullDisk) || has_fault(scenario, Harm::SyncErrors);
    run.heal();
    let revive = || {
        if may_end {
            run.heal()
        }
    };
    run.topology.restore_groups(&revive).await;
}

/// Whether the deployment consists of groups that must not have lost any write.
pub(super) fn keeps_all(topology: &dyn Topology) -> bool {
    !topology.groups().is_empty() && line(topology).is_none()
}

/// What the report says about a group that has lost a majority of its disks.
pub(super) fn line(topology: &dyn Topology) -> Option<(&'static str, String)> {
    Some((LOST_DISKS, topology.groups().iter().find_map(OperatedGroup::successor)?.to_string()))
}

/// The verdict of the loss meter, which excuses what a restart has lost. With `keeps_all` nothing is excused.
pub(super) fn judge(seen: Seen, keeps_all: bool) -> Judged {
    let of_meter = metered::judge(seen);
    let lost = of_meter.loss.as_ref().map_or(0, |report| report.total().lost);
    if !keeps_all || lost == 0 || matches!(of_meter.judgement, Judgement::Failed(_)) {
        return of_meter;
    }
    let finding = NOTHING_LOST.broken(format!("{lost} acknowledged writes are lost"));
    Judged { judgement: Judgement::Failed(finding.into()), ..of_meter }
}
