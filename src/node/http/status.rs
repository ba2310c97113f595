//! `/status.json`: what the status page shows. A value that is not known, or does not apply, is null.

use seawall_engine::observation::spans::TraceId;
use seawall_engine::regions::{self, PeerFigures};
use seawall_engine::{Engine, SEAWALL_VERSION};
use seawall_ha::overview::{FailoverRecord, Shard, ShardMember, Stage};
use seawall_runtime::Now;
use serde_json::{Value, json};

/// A reshard may open thousands of slots.
const MIGRATIONS_MAX: usize = 100;

pub(super) fn json(engine: &Engine, now: Now) -> String {
    let migrations = engine.open_slots().into_iter().take(MIGRATIONS_MAX);
    let migrations =
        migrations.map(|(slot, direction, peer)| json!({"slot": slot, "direction": direction, "peer": peer}));
    let work = engine.long_work().into_iter();
    let work = work.map(|(name, part)| json!({"name": name, "percent": part.map(|part| part * 100.0)}));
    let status = json!({
        "node": node(engine, now),
        "health": health(engine, now),
        "figures": figures(engine, now),
        "shards": engine.shards(now.mono).iter().map(shard).collect::<Value>(),
        "peers": regions::Figures::of(engine).peers(now).iter().map(peer).collect::<Value>(),
        "migrations": migrations.collect::<Value>(),
        "moves": moves(engine),
        "work": work.collect::<Value>(),
        "problems": engine.problems(now),
        "failovers": engine.failovers(now).iter().map(failover).collect::<Value>(),
    });
    status.to_string()
}

/// An entry for each range of slots of an atomic migration.
fn moves(engine: &Engine) -> Value {
    let ranges = engine.slot_moves().into_iter().flat_map(|(slots, direction, peer, state)| {
slots.ranges().map(move |it| json!({"first": it.start(), "last": it.end(), "direction": direction, "peer": peer, "state": state}))
});
    ranges.take(MIGRATIONS_MAX).collect()
}

fn node(engine: &Engine, now: Now) -> Value {
    let (mode, role) = match &engine.group {
        Some(state) if engine.is_in_cluster() => ("strong-cluster", state.group.state_word()),
        Some(state) => ("group", state.group.state_word()),
        None if engine.sentinel.is_some() => ("sentinel", "sentinel"),
        None => (engine.mode(), if engine.replication.is_replica() { "replica" } else { "primary" }),
    };
    json!({
        "address": engine.own_address(),
        "mode": mode,
        "role": role,
        "version": SEAWALL_VERSION,
        "uptime_seconds": (now.mono - engine.identity.started.mono).as_secs(),
        "time_ms": now.wall.millis(),
    })
}

fn health(engine: &Engine, now: Now) -> Value {
    json!({
        "ready": engine.check_ready(now.mono).err(),
        "primary": engine.check_primary(now.mono).err(),
        "write": engine.write_error(now.mono).map(|error| error.to_string()),
        "replica": engine.check_replica(None, now.mono).err(),
    })
}

fn figures(engine: &Engine, now: Now) -> Value {
    let (unreplicated, unsynced) = (engine.unreplicated(now.mono), engine.unsynced(now.mono));
    let lease = engine.cluster.as_ref().and_then(|cluster| cluster.lease_remaining(now.mono));
    let store = engine.flex.as_ref().map(|flex| &flex.tiering.store);
    json!({
        "clients": engine.sessions.len().saturating_sub(engine.replication.served().count()),
        "operations_per_second": engine.stats.operations.per_second() as u64,
        "keys": (engine.sentinel.is_none() && !engine.hides_data()).then(|| engine.keyspace.len()),
        "used_memory_bytes": engine.used_memory(),
        "maxmemory_bytes": Some(engine.config.maxmemory_bytes).filter(|limit| *limit > 0),
        "flex_live_bytes": store.map(|it| it.live_bytes()),
        "flex_room_bytes": store.map(|it| it.room_bytes()),
        "unreplicated_bytes": unreplicated.map(|(bytes, _)| bytes),
        "unreplicated_seconds": unreplicated.map(|(_, age)| age.as_secs_f64()),
        "unsynced_bytes": unsynced.map(|(bytes, _)| bytes),
        "unsynced_seconds": unsynced.map(|(_, age)| age.as_secs_f64()),
        "lease_remaining_seconds": lease.map(|time| time.as_secs_f64()),
        "commit_lag_bytes": engine.commit_lag_bytes(),
        "writes_delayed": engine.write_delay(now.mono),
    })
}

fn shard(Shard { name, slots, epoch, is_fenced, members }: &Shard) -> Value {
    let members: Value = members.iter().map(member).collect();
    json!({"name": name, "slots": slots, "epoch": epoch, "is_fenced": is_fenced, "members": members})
}

fn member(ShardMember { address, name, role, state, is_self, lag_bytes, lag }: &ShardMember) -> Value {
    json!({
        "address": address,
        "name": name,
        "role": role,
        "state": state,
        "is_self": is_self,
        "lag_bytes": lag_bytes,
        "lag_seconds": lag.map(|lag| lag.as_secs_f64()),
    })
}

fn peer(peer: &PeerFigures) -> Value {
    json!({
        "name": peer.name,
        "state": peer.state,
        "lag_seconds": peer.lag_ms as f64 / 1000.0,
        "unconfirmed_seconds": peer.unconfirmed_ms as f64 / 1000.0,
        "clock_offset_seconds": peer.clock_offset_ms as f64 / 1000.0,
        "last_error": Some(&peer.last_error).filter(|it| !it.is_empty()),
    })
}

fn failover(record: &FailoverRecord) -> Value {
    let stage =
        |it: &Stage| json!({"name": it.name, "started_ms": it.began.millis(), "ended_ms": it.ended.millis()});
    json!({
        "shard": record.shard,
        "epoch": record.epoch,
        "result": record.outcome.word(),
        "from": record.from,
        "to": record.to,
        "started_ms": record.began.millis(),
        "ended_ms": record.ended.map(|at| at.millis()),
        "lost_bytes_max": record.lost_bytes_max,
        "trace_id": record.key.as_deref().map(|key| TraceId::of(key).to_string()),
        "report": record.report,
        "stages": record.stages.iter().map(stage).collect::<Value>(),
    })
}
