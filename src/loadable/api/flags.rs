//! The state of the server and of a context. Threads ask without the lock, and get what the node has noted last.

use std::ffi::c_int;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicU32, AtomicUsize};

use seawall_base::protocol::reply::Version;
use seawall_base::time::Now;
use seawall_config::MaxmemoryPolicy;
use seawall_engine::Engine;
use seawall_engine::host::Situation;
use seawall_ha::replication::Link;

use super::children;
use crate::context::{Context, Purpose};
use crate::ffi::{Status, functions};
use crate::scope::{Scope, with_engine};
use crate::wake::is_child;

functions! {
    GetContextFlags => of_context,
    GetContextFlagsAll => all,
    MustObeyClient => is_applied,
    AvoidReplicaTraffic => pauses_writes,
    GetUsedMemoryRatio => memory_ratio,
    GetSelectedDb => selected,
    SelectDb => select,
}

/// In the order of their bits.
enum Flag {
    Script,
    Transaction,
    Primary,
    Replica,
    ReadOnly,
    Cluster,
    Aof,
    Rdb,
    Maxmemory,
    Evicts,
    MemoryFull,
    MemoryNearlyFull,
    Replicated,
    Loading,
    LinkDown,
    LinkConnecting,
    LinkTransferring,
    LinkUp,
    HasChild,
    WatchBroken,
    IsChild,
    MayNotBlock,
    Resp3,
    LoadingBeside,
    Starting,
    End,
}

static OF_SERVER: AtomicI32 = AtomicI32::new(0);
static PAUSES_WRITES: AtomicBool = AtomicBool::new(false);
static MEMORY_RATIO: AtomicU32 = AtomicU32::new(0);
static DATABASES: AtomicUsize = AtomicUsize::new(0);

#[inline]
fn bits<const N: usize>(flags: [(Flag, bool); N]) -> c_int {
    flags.into_iter().fold(0, |bits, (flag, is_set)| bits | c_int::from(is_set) << flag as u8)
}

pub fn refresh(engine: &Engine, now: Now) {
    let (situation, limit) = (Situation::of(engine, now.mono), engine.config.maxmemory_bytes);
    let ratio = if limit == 0 {
        0.0
    } else {
        engine.used_memory().saturating_sub(engine.memory_not_evictable()) as f32 / limit as f32
    };
    OF_SERVER.store(of_data(engine) | of_role(engine, &situation) | of_memory(engine, ratio), Relaxed);
    PAUSES_WRITES.store(situation.pauses_writes, Relaxed);
    MEMORY_RATIO.store(ratio.to_bits(), Relaxed);
    DATABASES.store(engine.keyspace.databases.len(), Relaxed);
}

fn refresh_if_held() {
    with_engine(|engine, scope| refresh(engine, scope.now));
}

fn of_data(engine: &Engine) -> c_int {
    // Modules tell the flush before a full resync from that of a client by this flag.
    let is_loading = engine.persistence.loading().is_some() || engine.is_loading_from_primary();
    bits([
        (Flag::Cluster, engine.config.cluster.enabled),
        (Flag::Aof, engine.config.appendonly),
        (Flag::Rdb, !engine.config.save.0.is_empty()),
        (Flag::Loading, is_loading && !engine.is_async_loading()),
        (Flag::LoadingBeside, engine.is_async_loading()),
        (Flag::HasChild, engine.persistence.is_saving()),
        (Flag::Starting, !engine.observation.has_started && !is_loading),
    ])
}

fn of_role(engine: &Engine, situation: &Situation) -> c_int {
    let Some(upstream) = &engine.replication.upstream else { return bits([(Flag::Primary, true)]) };
    let (is_up, transfers) = (upstream.is_connected(), matches!(upstream.link, Link::Transfer { .. }));
    bits([
        (Flag::Replica, true),
        (Flag::ReadOnly, situation.is_read_only),
        (Flag::LinkDown, !is_up),
        (Flag::LinkConnecting, !is_up && !transfers),
        (Flag::LinkTransferring, transfers),
        (Flag::LinkUp, is_up),
    ])
}

fn of_memory(engine: &Engine, ratio: f32) -> c_int {
    let config = &engine.config;
    let has_limit =
        config.maxmemory_bytes != 0 && !(engine.replication.is_replica() && config.replica_ignore_maxmemory);
    bits([
        (Flag::Maxmemory, has_limit),
        (Flag::Evicts, has_limit && config.maxmemory_policy != MaxmemoryPolicy::Noeviction),
        (Flag::MemoryFull, ratio > 1.0),
        (Flag::MemoryNearlyFull, ratio > 0.75),
    ])
}

pub fn is_in_exec(engine: &Engine, scope: Scope) -> bool {
    Situation::of(engine, scope.now.mono).is_in_exec
}

fn of_request(engine: &Engine, scope: Scope, is_command: bool) -> c_int {
    let Situation { is_in_script, is_nested, .. } = Situation::of(engine, scope.now.mono);
    bits([
        (Flag::Script, is_in_script),
        (Flag::Transaction, is_in_exec(engine, scope)),
        (Flag::Replicated, is_command && engine.is_applying() && engine.persistence.loading().is_none()),
        (Flag::MayNotBlock, is_command && is_nested),
        (Flag::WatchBroken, scope.client.is_some_and(|client| engine.sessions[client].watch.changed)),
    ])
}

extern "C" fn of_context(context: Option<&Context>) -> c_int {
    refresh_if_held();
    let is_command = context.is_some_and(|it| it.purpose == Purpose::Command);
    let own = [
        (Flag::IsChild, is_child()),
        (Flag::HasChild, children::exists()),
        (Flag::Resp3, !is_child() && context.is_some_and(|it| it.version() == Version::Resp3)),
    ];
    OF_SERVER.load(Relaxed)
        | bits(own)
        | with_engine(|engine, scope| of_request(engine, scope, is_command)).unwrap_or(0)
}

extern "C" fn all() -> c_int {
    bits([(Flag::End, true)]) - 1
}

extern "C" fn is_applied(_: Option<&Context>) -> c_int {
    (with_engine(|engine, _| engine.is_applying()) == Some(true)).into()
}

extern "C" fn pauses_writes() -> c_int {
    refresh_if_held();
    PAUSES_WRITES.load(Relaxed).into()
}

extern "C" fn memory_ratio() -> f32 {
    refresh_if_held();
    f32::from_bits(MEMORY_RATIO.load(Relaxed))
}

extern "C" fn selected(context: &Context) -> c_int {
    context.db.get() as c_int
}

extern "C" fn select(context: &Context, db: c_int) -> Status {
    usize::try_from(db).ok().filter(|db| *db < DATABASES.load(Relaxed)).map(|db| context.db.set(db)).into()
}
