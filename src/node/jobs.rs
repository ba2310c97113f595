//! Jobs that commands give to the node, because they take time or affect more than the engine.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::reply::{Reply, Version};
use seawall_engine::audit::Audit;
use seawall_engine::session::{Closing, SessionHandle};
use seawall_engine::shutdown::{Safeguards, Shutdown};
use seawall_engine::{Failure, Job};
use seawall_runtime::Runtime;

use super::config_file::{Rewrite, rewrite_config};
use super::shared::Shared;
use super::{
    acl_file, big_keys, cluster, configure, migrate, persistence, replication, sentinel, shards, shutdown,
    test_clock, users,
};

/// The reply to BGSAVE if the RDB file is not replaced. It must not say that a save has started, because
/// scripts copy the file when the save has ended.
const FOREIGN_RDB: &[u8] =
    b"-ERR The existing RDB file was not created or loaded by this server, and is not overwritten. Check \
      the logs.\r\n";

/// Runs the job and adds its reply.
pub(super) async fn run<R: Runtime>(
    shared: &Rc<Shared<R>>,
    job: Job,
    client: SessionHandle,
    output: &mut Vec<u8>,
) {
    let (kind, start) = (std::mem::discriminant(&job), output.len());
    carry_out(shared, job, client, output).await;
    if let Some(audit) = Audit::of_mut(&mut shared.engine.borrow_mut()) {
        audit.on_job_end(client, kind, output.get(start..).unwrap_or_default(), R::wall_clock());
    }
}

async fn carry_out<R: Runtime>(
    shared: &Rc<Shared<R>>,
    job: Job,
    client: SessionHandle,
    output: &mut Vec<u8>,
) {
    match job {
        Job::Sleep(duration) => {
            let has_moved_clock = duration.is_zero() && test_clock::apply(shared, client).await;
            if !has_moved_clock {
                sleep(shared, duration).await;
            }
            output.extend_from_slice(b"+OK\r\n");
        }
        Job::RewriteConfig(path) => {
            let rewrite = Rewrite::asked_by(&shared.engine.borrow(), client);
            rewrite_config(shared, &path, rewrite, output).await;
        }
        Job::RewriteWholeConfig(path) => rewrite_config(shared, &path, Rewrite::WithDefaults, output).await,
        Job::Follow(primary) => {
            replication::following::link::follow(shared, primary).await;
            output.extend_from_slice(b"+OK\r\n");
        }
        Job::Configure(changes) => configure::run(shared, changes, client, output).await,
        Job::PurgeMemory => {
            R::purge_memory();
            output.extend_from_slice(b"+OK\r\n");
        }
        Job::FindBigKeys(search) => big_keys::run(shared, search, client, output).await,
        Job::AskShards(query) => shards::run(shared, &query, client, output).await,
        Job::LongRead => shards::finish(shared, client, output).await,
        Job::Several(jobs) => {
            for (job, rest) in jobs {
                Box::pin(run(shared, job, client, output)).await;
                output.extend_from_slice(&rest);
            }
        }
        Job::Save { head, .. } if persistence::keeps_from_saving(shared) => {
            // The engine has begun the save already, so it is aborted and then cleaned up.
            shared.engine.borrow_mut().abort_save();
            persistence::save(shared, *head).await;
            output.extend_from_slice(FOREIGN_RDB);
        }
        Job::Save { head, waits: true } => {
            let saved = persistence::save(shared, *head).await;
            output.extend_from_slice(if saved { b"+OK\r\n" } else { b"-ERR\r\n" });
        }
        Job::Save { head, waits: false } => {
            persistence::save_in_background(shared, *head);
            output.extend_from_slice(b"+Background saving started\r\n");
        }
        Job::Reload(how) => answer(persistence::reload(shared, how).await.map_err(Failure::new), output),
        Job::LoadAof => answer(persistence::load_aof(shared).await.map_err(Failure::new), output),
        Job::Backup(job) => answer(persistence::backup::run(shared, job).await, output),
        Job::SaveFlushed => persistence::save_flushed(shared).await,
        Job::Shutdown(how) => shut_down(shared, client, how, Safeguards::default(), output).await,
        Job::GuardedShutdown(how, safeguards) => shut_down(shared, client, how, safeguards, output).await,
        Job::SentinelSaved(change, [reply, _]) if shared.engine.borrow().config.shares_users() => {
            match users::confirm(shared, client, change).await {
                Ok(()) => output.extend_from_slice(&reply),
                failed => answer(failed, output),
            }
        }
        Job::SentinelSaved(change, [reply, refusal]) => {
            let is_saved = sentinel::wait_until_saved(shared, change).await;
            output.extend_from_slice(if is_saved { &reply } else { &refusal });
        }
        Job::ClusterSaved(change, status) => match cluster::wait_until_saved(shared, change).await {
            Ok(()) => output.extend_from_slice(format!("+{status}\r\n").as_bytes()),
            Err(why) => {
                answer(Err(Failure::new(format!("ERR error saving the cluster node config: {why}"))), output)
            }
        },
        Job::Migrate(migration) => answer(migrate::run(shared, &migration, client).await, output),
        Job::LoadUsers => answer(acl_file::load(shared, client).await, output),
        Job::SaveUsers => answer(acl_file::save(shared).await, output),
        Job::RefuseAfter(delay, failure) => {
            R::sleep(delay).await;
            answer(Err(failure), output);
        }
        Job::AbortShutdown if shutdown::abort(shared) => output.extend_from_slice(b"+OK\r\n"),
        Job::AbortShutdown => output.extend_from_slice(b"-ERR No shutdown in progress.\r\n"),
    }
}

/// Adds `+OK` or the error.
fn answer(result: Result<(), Failure>, output: &mut Vec<u8>) {
    let mut reply = Reply::new(output, Version::Resp2);
    match result {
        Ok(()) => reply.ok(),
        Err(failure) => reply.error(failure.text()),
    }
}

/// DEBUG SLEEP: no client is served meanwhile.
async fn sleep<R: Runtime>(shared: &Shared<R>, duration: Duration) {
    let until = R::now() + duration;
    shared.frozen_until.set(until);
    R::sleep_until(until).await;
}

async fn shut_down<R: Runtime>(
    shared: &Rc<Shared<R>>,
    client: SessionHandle,
    how: Shutdown,
    safeguards: Safeguards,
    output: &mut Vec<u8>,
) {
    if !shutdown::run(shared, how, safeguards).await {
        return output.extend_from_slice(b"-ERR Errors trying to SHUTDOWN. Check logs.\r\n");
    }
    // There is no reply. As with Redis, the client sees that the connection closes.
    shared.engine.borrow_mut().sessions[client].closing.get_or_insert(Closing::AfterReply);
}
