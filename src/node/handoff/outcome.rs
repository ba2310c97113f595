//! Asks a target of another kind whether it may still claim the slots that it was granted. Until it says no, this
//! node does not serve them again.

use std::rc::Rc;
use std::time::Duration;

use seawall_ha::cluster::NodeId;
use seawall_runtime::Runtime;

use super::replies::{ask, field};
use super::{link, redis, steps};
use crate::shared::Shared;

const INTERVAL: Duration = Duration::from_millis(250);
/// After this time the question may have to go to the target's successor.
const TIMEOUT: Duration = Duration::from_secs(5);

pub(super) async fn ask_targets<R: Runtime>(shared: Rc<Shared<R>>) {
    loop {
        steps::wait_for_jobs(&shared).await;
        R::sleep(INTERVAL).await;
        for (name, target) in unclaimed(&shared) {
            match R::timeout(TIMEOUT, has_import_ended(&shared, name, target)).await {
                Ok(Ok(true)) => {
                    _ = steps::with(&shared, |engine, now| {
                        engine.with_cluster(now, |it| it.note_import_ended(name, target))
                    })
                }
                Ok(Err(why)) => shared.engine.borrow_mut().slot_jobs.update(name, |job| job.message = why),
                _ => {}
            }
        }
    }
}

fn unclaimed<R: Runtime>(shared: &Shared<R>) -> Vec<(NodeId, NodeId)> {
    let engine = shared.engine.borrow();
    let cluster = engine.cluster.iter().filter(|cluster| cluster.myself().is_primary());
    cluster.flat_map(|cluster| cluster.unclaimed_grants()).map(|(name, target)| (name, target.id)).collect()
}

async fn has_import_ended<R: Runtime>(
    shared: &Rc<Shared<R>>,
    name: NodeId,
    target: NodeId,
) -> Result<bool, String> {
    if redis::is_redis(shared, target) {
        return redis::asking::has_import_ended(shared, name, target).await;
    }
    let jobs = ask(&mut link::dial(shared, target).await?, &["CLUSTER", "GETSLOTMIGRATIONS"]).await?;
    let mut jobs = jobs.as_values().ok_or("The target does not answer CLUSTER GETSLOTMIGRATIONS")?.iter();
    let job = jobs.find(|job| field(job, b"name") == Some(name.as_bytes()));
    Ok(job.is_none_or(|job| matches!(field(job, b"state"), Some(b"success" | b"failed" | b"cancelled"))))
}
