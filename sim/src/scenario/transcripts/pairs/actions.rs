//! What an operator or a client does to start an activity. Most actions last about 300 ms.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_config::Config;
use seawall_engine::activity::Activity;
use seawall_engine::backup::Stage;
use seawall_engine::regions;

use super::data::{TARGET, push_by_module};
use super::servers::{Servers, pass};
use crate::deployment::{Number, address};
use crate::server::Process;
use crate::topology::regions::NAMES;

type Done = Result<(), String>;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Action {
    Save,
    Rewrite,
    AofSwitch,
    Backup,
    Script,
    Pause,
    Reload,
    LoadAof,
    Expiry,
    Eviction,
    BlockedClient,
    BigKeys,
    Migrate,
    /// In a region, which has no slots, it is a merge.
    LostSlot,
    PartialResync,
    FullResync,
    Failover,
    Partition,
    Restart,
    AbortedShutdown,
    ModuleWrite,
}

/// The action that starts an activity of the server. A new activity does not compile without one.
const fn action_of(activity: Activity) -> Action {
    match activity {
        Activity::Save => Action::Save,
        Activity::Rewrite => Action::Rewrite,
        Activity::AofBase => Action::AofSwitch,
        Activity::Backup | Activity::Cleanup => Action::Backup,
        Activity::ScriptSlice => Action::Script,
        Activity::Reload => Action::Reload,
        Activity::ActiveExpiry | Activity::LazyExpiry => Action::Expiry,
        Activity::Eviction => Action::Eviction,
        Activity::Unblocking | Activity::WaitReply => Action::BlockedClient,
        Activity::KeyWalk => Action::BigKeys,
        Activity::MigrationStart | Activity::MigrationStep | Activity::SlotMigration => Action::Migrate,
        Activity::Trimming | Activity::Export | Activity::Import => Action::LostSlot,
        Activity::Connecting | Activity::ApplyingStream | Activity::ReplicaProbe => Action::PartialResync,
        Activity::ReplicaSnapshot | Activity::FullResync => Action::FullResync,
        Activity::Handover | Activity::SlotHandover | Activity::RoleChange | Activity::NewStreamId => {
            Action::Failover
        }
        Activity::ReplicaMessage | Activity::ApplyingLog => Action::Restart,
        Activity::ModuleWork | Activity::ModuleWrite | Activity::ModuleRead => Action::ModuleWrite,
    }
}

const _: () = {
    let mut index = 0;
    while index < Activity::ALL.len() {
        let action = action_of(Activity::ALL[index]) as usize;
        assert!(Action::ALL[action] as usize == action, "the action of each activity is played");
        index += 1;
    }
};

/// It returns 0 if the data have changed under it. At a replica its writes fail.
const SCRIPT: &str = "READONLY\nEVAL `local function look() return redis.call('DBSIZE') .. ' ' .. \
    tostring(redis.call('GET', '{b}counter')) end \
    local wrote = type(redis.pcall('INCR', KEYS[1])) == 'number' local before = look() for i = 1, 30000 do end \
    local same = look() == before if wrote then redis.call('DECR', KEYS[1]) end return same and 1 or 0` \
    1 {b}unfinished-scripts";
/// More than a primary keeps for a replica that is not connected.
const OVERFLOW_BYTES: usize = 100_000;

impl Action {
    pub const ALL: &[Action] = &[
        Action::Save,
        Action::Rewrite,
        Action::AofSwitch,
        Action::Backup,
        Action::Script,
        Action::Pause,
        Action::Reload,
        Action::LoadAof,
        Action::Expiry,
        Action::Eviction,
        Action::BlockedClient,
        Action::BigKeys,
        Action::Migrate,
        Action::LostSlot,
        Action::PartialResync,
        Action::FullResync,
        Action::Failover,
        Action::Partition,
        Action::Restart,
        Action::AbortedShutdown,
        Action::ModuleWrite,
    ];
    /// Those that need no module.
    pub const BUILT_IN: &[Action] = Action::ALL.split_at(Action::ModuleWrite as usize).0;

    pub async fn perform(self, servers: &Servers) -> Done {
        let subject = servers.subject;
        match self {
            Action::Save => servers.tell(subject, "BGSAVE SCHEDULE").await,
            Action::Rewrite => servers.tell(subject, "BGREWRITEAOF").await,
            Action::AofSwitch => {
                servers
                    .tell(subject, "MULTI\nCONFIG SET appendonly no\nCONFIG SET appendonly yes\nEXEC")
                    .await
            }
            Action::Backup => back_up(servers).await,
            Action::Script => run_script(servers).await,
            Action::Pause => servers.tell(subject, "CLIENT PAUSE 400 WRITE").await,
            Action::Reload => servers.tell(subject, "DEBUG RELOAD").await,
            Action::LoadAof => servers.tell(subject, "DEBUG LOADAOF").await,
            Action::Expiry => expire(servers).await,
            Action::Eviction => evict(servers).await,
            Action::BlockedClient => block(servers).await,
            Action::BigKeys => servers.tell(subject, "READONLY\nMEMORY BIGKEYS").await,
            Action::Migrate => migrate(servers).await,
            Action::LostSlot => match servers.peer() {
                Some(peer) => merge(servers, peer).await,
                None => take_slot(servers).await,
            },
            Action::PartialResync => servers.tell(servers.primary(), "CLIENT KILL TYPE replica").await,
            Action::FullResync => overflow_backlog(servers).await,
            Action::Failover => fail_over(servers).await,
            Action::Partition => cut_off_primary(servers).await,
            Action::Restart => restart(servers).await,
            Action::AbortedShutdown => abort_shutdown(servers).await,
            Action::ModuleWrite => push_by_module(servers, 400).await,
        }?;
        // The writer goes on during the work in the background.
        pass(300).await;
        Ok(())
    }
}

async fn back_up(servers: &Servers) -> Done {
    servers.tell(servers.subject, "BACKUP START").await?;
    servers
        .wait_while(servers.subject, "does not end the snapshot of its backup", |engine| {
            matches!(engine.backup.stage, Stage::Pending | Stage::Snapshotting)
        })
        .await?;
    servers.tell(servers.subject, "BACKUP SEAL\nBACKUP CLEANUP").await
}

async fn run_script(servers: &Servers) -> Done {
    match servers.ask(servers.subject, SCRIPT).await? {
        Some(Value::Integer(0)) => Err("the data have changed while a script ran".into()),
        _ => Ok(()),
    }
}

async fn expire(servers: &Servers) -> Done {
    let writes: String = (1..8).map(|i| format!("SET {{b}}expiring{i} 1 PX {}\n", i * 50)).collect();
    servers.tell(servers.primary(), &writes).await?;
    pass(250).await;
    servers.tell(servers.subject, "READONLY\nMGET {b}expiring4 {b}expiring5").await
}

async fn evict(servers: &Servers) -> Done {
    servers.tell(servers.subject, "CONFIG SET maxmemory 1\nINFO memory").await?;
    pass(300).await;
    while servers.holds(servers.subject, |engine| crate::flex::memory_limit(engine) != 0) {
        servers.tell(servers.subject, "CONFIG SET maxmemory 0").await?;
        pass(50).await;
    }
    Ok(())
}

async fn block(servers: &Servers) -> Done {
    let push = async {
        pass(250).await;
        servers.tell(servers.primary(), "RPUSH {b}queue 1\nWAIT 1 500").await
    };
    tokio::try_join!(biased; servers.tell(servers.primary(), "BLMOVE {b}queue {b}done LEFT LEFT 1"), push)
        .map(drop)
}

async fn migrate(servers: &Servers) -> Done {
    if !servers.has_target.replace(true) {
        start_target(servers);
    }
    servers.tell(servers.primary(), &format!("MIGRATE {} 6379 {{b}}moved 0 2000 REPLACE", TARGET.ip())).await
}

fn start_target(servers: &Servers) {
    const LATENCY: Duration = Duration::from_millis(150);
    let run = &servers.commands.run;
    let serve = || async { _ = Process::default().run(None, Config::default(), |_| ()).await };
    let target = run.sim.add_node("target", TARGET.ip(), serve);
    for node in servers.shard() {
        run.sim.change_link(run.machine(node), target, |link| link.latency = LATENCY..LATENCY * 11 / 10);
    }
}

/// In a cluster, the second shard takes the slot of `{f}lost` by force.
async fn take_slot(servers: &Servers) -> Done {
    let id_of =
        |node| servers.commands.run.deployment.inspect(node, |it| Some(it.cluster.as_ref()?.myself().id))?;
    let Some((source, target)) = id_of(servers.primary()).zip(id_of(1)) else { return Ok(()) };
    servers
        .tell(1, &format!("CLUSTER SETSLOT 3168 IMPORTING {source}\nCLUSTER SETSLOT 3168 NODE {target}"))
        .await
}

/// The peer writes more than its backlog holds while the link is down. It returns when the link is back.
async fn merge(servers: &Servers, peer: Number) -> Done {
    let run = &servers.commands.run;
    let (own, other) =
        (Vec::from_iter(servers.shard().into_iter().map(|it| run.machine(it))), run.machine(peer));
    own.iter().for_each(|machine| _ = run.sim.reset_connections(*machine, other));
    let write =
        "EVAL `redis.call('SET', KEYS[1], string.rep('x', 9000))` 1 {b}filler\n".repeat(3) + "DEL {b}filler";
    run.sim.partition(&own, &[other]);
    pass(10).await;
    let written = servers.tell(peer, &write).await;
    run.sim.join(&own, &[other]);
    written?;
    pass(20).await;
    let is_linked =
        || servers.holds(servers.primary(), |engine| regions::Figures::of(engine).is_streaming(NAMES[1]));
    servers.commands.wait(|| is_linked().then_some(()).ok_or_else(|| "the merge does not end".into())).await
}

async fn overflow_backlog(servers: &Servers) -> Done {
    let write = format!("EVAL `redis.call('SET', KEYS[1], string.rep('x', {OVERFLOW_BYTES}))` 1 {{b}}large");
    servers
        .tell(servers.primary(), &format!("MULTI\nCLIENT KILL TYPE replica\n{write}\nDEL {{b}}large\nEXEC"))
        .await
}

async fn fail_over(servers: &Servers) -> Done {
    let (primary, successor) = (servers.primary(), servers.other_than(servers.primary()));
    match servers.is_cluster() {
        true => servers.tell(successor, "CLUSTER FAILOVER").await?,
        false => {
            servers
                .tell(primary, &format!("FAILOVER TO {} 6379 TIMEOUT 2000", address(successor).ip()))
                .await?
        }
    }
    pass(1500).await;
    // As in Redis, a primary that has stepped down waits for its successor without a limit.
    match servers.commands.run.deployment.is_up(successor) {
        true => Ok(()),
        false => servers.tell(primary, "FAILOVER ABORT").await,
    }
}

/// It lasts long enough for an election.
async fn cut_off_primary(servers: &Servers) -> Done {
    let (run, primary) = (&servers.commands.run, servers.commands.run.machine(servers.primary()));
    let others: Vec<_> = run.deployment.ids().into_iter().filter(|machine| *machine != primary).collect();
    servers.may_lose_writes.set(servers.is_cluster());
    run.sim.partition(&[primary], &others);
    pass(5000).await;
    run.sim.heal();
    Ok(())
}

async fn restart(servers: &Servers) -> Done {
    servers
        .tell(servers.subject, if servers.is_cluster() { "SHUTDOWN FAILOVER" } else { "SHUTDOWN" })
        .await?;
    servers.wait_while(servers.subject, "does not end", |engine| engine.shutdown.is_under_way()).await?;
    pass(20).await;
    servers.start_subject().await
}

async fn abort_shutdown(servers: &Servers) -> Done {
    let abort = async {
        pass(200).await;
        servers.tell(servers.subject, "SHUTDOWN ABORT").await
    };
    tokio::try_join!(biased; restart(servers), abort).map(drop)
}
