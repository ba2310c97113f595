//! REPLCONF: a replica describes itself and acknowledges what it has received.

use seawall_base::codec::Codec;
use seawall_base::text::number::parse_i64;
use seawall_base::text::quote::split_args;
use seawall_config::RdbCompatibility;
use seawall_data::dump::{self, VERSION_8_12, VERSION_MIN, Version};
use seawall_engine::command::{Command, Flag, Group};
use seawall_engine::session::ClientRole;
use seawall_engine::{Call, Failure};
use seawall_ha::replication::Parts;

/// Addresses of this length or more are refused.
const ADDRESS_BYTES_MAX: usize = 256;
/// The prefix of a capability that names the highest RDB version that the replica reads. Replicas of this
/// server send it.
const READS_RDB: &[u8] = b"rdb-";

pub(in crate::server) const REPLCONF: Command = Command {
    name: "replconf",
    arity: -1,
    flags: &[Flag::Admin, Flag::NoScript, Flag::Loading, Flag::Stale, Flag::AllowBusy],
    group: Group::Server,
    since: "3.0.0",
    summary: "Sends a replica's capabilities and replication offset to the primary (internal command).",
    handler: replconf,
    ..Command::DEFAULT
};

fn replconf(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.len().is_multiple_of(2) {
        return Err(Failure::SYNTAX);
    }
    for at in (1..call.len()).step_by(2) {
        let name = call.arg(at).to_ascii_lowercase();
        match &name[..] {
            b"listening-port" => port(call, at + 1)?,
            b"ip-address" => address(call, at + 1)?,
            b"capa" => capability(call, at + 1),
            b"version" => version(call, at + 1),
            // Valkey needs it to name a successor. Here the address tells which node a replica is.
            b"set-cluster-node-id" if call.engine.cluster.is_some() => {}
            b"region" if call.config().region.is_enabled() => {
                replica(call).capabilities.region = call.arg(at + 1) == call.config().region.name.as_bytes()
            }
            // By the reply, a replica that has a change feed learns that this server would continue it.
            b"feed" => {}
            b"rdb-only" => only_snapshot(call, at + 1)?,
            b"rdb-no-compress" => replica(call).wants_uncompressed = flag(call, at + 1)?,
            // The checksum costs little, so the snapshot still has it.
            b"rdb-no-checksum" => _ = flag(call, at + 1)?,
            b"rdb-filter-only" => parts(call, at + 1)?,
            b"refused" => return refused(call, at + 1),
            // Seawall's own. It is no subcommand of BACKUP, so that `seawall backup` needs no further right.
            b"backup" if call.arg_is(at + 1, "complete") => {
                call.engine.backup.note_reported(call.now.wall.seconds());
            }
            // These two get no reply. GETACK is meant for a replica: it comes from the primary and is handled
            // where the replication stream is applied.
            b"ack" => return ack(call, at),
            b"getack" => return Ok(()),
            _ => {
                let text = [b"ERR Unrecognized REPLCONF option: ", call.arg(at)].concat();
                return Err(Failure::new(text));
            }
        }
    }
    call.reply.ok();
    Ok(())
}

fn replica<'c>(call: &'c mut Call<'_>) -> &'c mut seawall_ha::replication::Replica {
    let (client, now) = (call.client, call.now);
    call.engine.replica_mut(client, now)
}

/// A replica refuses the snapshot with this replication ID. The reply is how many milliseconds writes wait.
fn refused(call: &mut Call<'_>, at: usize) -> Result<(), Failure> {
    let (id, now) = (call.arg(at), call.now.mono);
    let held = call.engine.hold_for_refusal(id, now);
    let held = held.ok_or(Failure::fixed("ERR This server is not the master of that replication ID"))?;
    call.reply.integer(held.as_millis() as i64);
    Ok(())
}

fn port(call: &mut Call<'_>, at: usize) -> Result<(), Failure> {
    let port = call.integer(at)?;
    // An invalid port counts as unknown.
    replica(call).port = u16::try_from(port).unwrap_or(0);
    Ok(())
}

fn address(call: &mut Call<'_>, at: usize) -> Result<(), Failure> {
    let address = call.arg(at);
    if address.len() >= ADDRESS_BYTES_MAX {
        return Err(Failure::new(format!(
            "ERR REPLCONF ip-address provided by replica instance is too long: {} bytes",
            address.len()
        )));
    }
    replica(call).announced_ip = address.to_vec();
    Ok(())
}

/// Stores a capability of the replica. Unknown capabilities are ignored.
fn capability(call: &mut Call<'_>, at: usize) {
    let (eof, psync2) = (call.arg_is(at, "eof"), call.arg_is(at, "psync2"));
    let is_redis_8 = call.arg(at).strip_prefix(READS_RDB) == Some(b"channel-repl");
    let reads = match call.arg(at).strip_prefix(READS_RDB) {
        // Redis sends this since 8.0.
        Some(_) if is_redis_8 => Some(dump::VERSION_7_4),
        Some(version) => parse_i64(version).and_then(|version| Version::try_from(version).ok()),
        None => None,
    };
    let (refusal, triggers) = (call.arg_is(at, "refusal"), call.arg_is(at, "triggers"));
    let feed = call.arg_is(at, "feed");
    let is_never_promoted = call.arg_is(at, "priority-0");
    let shares_users = call.arg_is(at, "shared-users");
    let region_format_2 = call.arg_is(at, "region-format-2");
    let region_format_3 = call.arg_is(at, "region-format-3");
    let codec = Codec::from_name(call.arg(at));
    let replica = replica(call);
    replica.capabilities.region_format_2 |= region_format_2;
    replica.capabilities.region_format_3 |= region_format_3;
    if let Some(codec) = codec {
        replica.capabilities.codecs[codec as usize] = true;
    }
    replica.is_never_promoted |= is_never_promoted;
    replica.capabilities.refusal |= refusal;
    replica.capabilities.triggers |= triggers;
    replica.capabilities.feed |= feed;
    replica.capabilities.eof |= eof;
    replica.capabilities.psync2 |= psync2;
    replica.capabilities.shared_users |= shares_users;
    if let Some(version) = reads {
        replica.parts.reads = version.clamp(VERSION_MIN, VERSION_8_12);
        replica.parts.short_back_lengths = (!is_redis_8).then_some(false);
    }
}

/// Derives from the replica's server version which RDB version it reads. Only Valkey sends its version, since
/// 8.0.
fn version(call: &mut Call<'_>, at: usize) {
    let major = call.arg(at).split(|byte| *byte == b'.').next().and_then(parse_i64);
    let is_short = dump::BackLengths::of_valkey(call.arg(at)) == dump::BackLengths::Short;
    replica(call).parts.short_back_lengths = Some(is_short);
    replica(call).parts.reads = match major {
        Some(9..) => RdbCompatibility::Valkey9.version(),
        Some(8) => RdbCompatibility::Redis72.version(),
        _ => VERSION_MIN,
    };
}

fn only_snapshot(call: &mut Call<'_>, at: usize) -> Result<(), Failure> {
    let is_wanted = flag(call, at)?;
    let replica = replica(call);
    // Once it has asked for a snapshot alone, the stream is not kept for it.
    replica.only_snapshot = is_wanted || replica.only_snapshot && replica.has_asked();
    Ok(())
}

fn flag(call: &Call<'_>, at: usize) -> Result<bool, Failure> {
    match call.integer(at)? {
        number @ 0..=1 => Ok(number == 1),
        _ => Err(Failure::fixed("ERR value is out of range, value must between 0 and 1")),
    }
}

/// Handles `rdb-filter-only`: the replica wants only the named parts of a snapshot.
fn parts(call: &mut Call<'_>, at: usize) -> Result<(), Failure> {
    let words = split_args(call.arg(at)).map_err(|_| Failure::fixed("ERR Missing rdb-filter-only values"))?;
    let mut parts = Parts { data: false, functions: false, ..replica(call).parts };
    for word in words {
        if !word.eq_ignore_ascii_case(b"functions") {
            let text = [b"ERR Unsupported rdb-filter-only option: ", &word[..]].concat();
            return Err(Failure::new(text));
        }
        parts.functions = true;
    }
    replica(call).parts = parts;
    Ok(())
}

/// Handles `REPLCONF ACK offset [FACK offset] [PRIORITY 0]`. The last pair is Seawall's own, and Redis ignores it.
fn ack(call: &mut Call<'_>, at: usize) -> Result<(), Failure> {
    if call.session().role != ClientRole::Replica {
        return Ok(());
    }
    let acked = offset(call, at + 1)?;
    let says_synced = call.len() > at + 3 && call.arg_is(at + 2, "fack");
    let synced = if says_synced { Some(offset(call, at + 3)?) } else { None };
    let last = call.len() - 2;
    replica(call).is_never_promoted = call.arg_is(last, "priority") && call.arg(last + 1) == b"0";
    let (client, now) = (call.client, call.now);
    call.engine.note_ack(client, acked, synced, now);
    Ok(())
}

fn offset(call: &Call<'_>, at: usize) -> Result<u64, Failure> {
    Ok(u64::try_from(call.integer(at)?).unwrap_or(0))
}
