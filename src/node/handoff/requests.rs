//! Runs the imports that CLUSTER MIGRATION has queued, one at a time, in both kinds of cluster.
//!
//! Only Redis lets a target fetch slots. Any other source is asked to send them, and the job that it then begins takes
//! the place of the queued one.

use std::rc::Rc;

use seawall_base::protocol::client::Value;
use seawall_engine::shards::Shard;
use seawall_engine::slot_jobs::SlotJob;
use seawall_ha::cluster::TICK;
use seawall_runtime::Runtime;

use super::replies::{field, unless_error};
use super::{redis, steps};
use crate::clock::now;
use crate::shards;
use crate::shared::Shared;

pub(crate) async fn run<R: Runtime>(shared: Rc<Shared<R>>) {
    loop {
        let next = shared.engine.borrow_mut().slot_jobs.start_next_import(now::<R>().wall);
        match next {
            Some(job) => import(&shared, &job).await,
            None => shared.slot_job_news.notified().await,
        }
    }
}

async fn import<R: Runtime>(shared: &Rc<Shared<R>>, job: &SlotJob) {
    if redis::is_redis(shared, job.source) {
        redis::target::import(shared, job).await;
    } else if let Err(why) = request(shared, job).await {
        shared.engine.borrow_mut().slot_jobs.finish(job.name, Err(why), now::<R>().wall);
    }
    steps::wait_for_end(shared, job.name).await;
}

/// Ends when the source has begun its job here.
async fn request<R: Runtime>(shared: &Shared<R>, job: &SlotJob) -> Result<(), String> {
    let source = shared.engine.borrow().other_shards().into_iter().find(|it| it.slots.overlaps(&job.slots));
    let source = source.ok_or("Slots are no longer owned by source node")?;
    ask(shared, &source, &format!("CLUSTER MIGRATESLOTS SLOTSRANGE {} NODE {}", job.bounds(), job.target))
        .await?;
    loop {
        let _ = R::timeout(TICK, shared.slot_job_news.notified()).await;
        if shared.engine.borrow().slot_jobs.get(job.name).is_none() {
            return Ok(());
        }
        check_export(&ask(shared, &source, "CLUSTER GETSLOTMIGRATIONS").await?, job)?;
    }
}

async fn ask<R: Runtime>(shared: &Shared<R>, source: &Shard, request: &str) -> Result<Value, String> {
    let reply = shards::ask_one(shared, source, &request.split(' ').collect::<Vec<_>>()).await;
    unless_error(reply.map_err(|why| why.to_string())?)
        .map_err(|why| format!("The source has answered: {why}"))
}

/// Fails unless the source's list, which has the newest first, shows that the export is still to come.
fn check_export(list: &Value, job: &SlotJob) -> Result<(), String> {
    let is_same = |it: &&Value| {
        field(it, b"operation") == Some(b"EXPORT")
            && field(it, b"slot_ranges") == Some(job.ranges().as_bytes())
    };
    let export = list
        .as_values()
        .unwrap_or_default()
        .iter()
        .find(is_same)
        .ok_or("The source does not know the job any more")?;
    let [state, message] = [&b"state"[..], b"message"]
        .map(|name| String::from_utf8_lossy(field(export, name).unwrap_or_default()));
    match &*state {
        "failed" | "cancelled" | "success" => {
            Err(format!("The job has ended at the source ({state}). {message}"))
        }
        _ => Ok(()),
    }
}
