//! What the subcommands of REGION do, apart from EXPLAIN. `commands/server/region.rs` parses their arguments.

use std::borrow::Cow;
use std::time::Duration;

use seawall_base::text::number::parse_u64;
use seawall_base::time::UnixTime;
use seawall_regions::Vector;
use seawall_regions::format::VERSION;
use seawall_regions::store::Record;

use super::figures::Figures;
use super::lifecycle::may_link;
use super::links::{EXTENDED, REMOVED};
use super::state::{RegionState, Unfinished, is_primary};
use crate::{Call, Failure, Flow};

const NO_PRIMARY: Failure = Failure::fixed("READONLY This server is not the primary of its region");
/// A waiting client is woken when its answer is there. This only bounds the time between two looks.
const RECHECK: Duration = Duration::from_secs(1);
/// An error shows this much of a peer's argument.
const SHOWN_BYTES: usize = 32;

/// Fails unless this server has the parameter `region`.
pub fn check_enabled(call: &Call<'_>) -> Result<(), Failure> {
    if call.engine.config.region.is_enabled() {
        Ok(())
    } else {
        Err(Failure::fixed("ERR This server is no active-active region. Set 'region' and restart it"))
    }
}

fn check_primary(call: &Call<'_>) -> Result<(), Failure> {
    if is_primary(call.engine) { Ok(()) } else { Err(NO_PRIMARY) }
}

/// Fails if the client of PSYNC could not follow this server: a plain replica would skip the records, and miss every
/// write. `takes_over` says that this PSYNC promotes the server, as in a FAILOVER, which makes it a region if it has
/// the parameter.
pub fn check_replica(call: &Call<'_>, takes_over: bool) -> Result<(), Failure> {
    let is_region = if takes_over { call.engine.config.region.is_enabled() } else { call.is_in_region() };
    let replica = call.engine.replication.replicas.get(&call.client);
    // A client that wants only a snapshot, such as a backup, gets no records.
    if !is_region || replica.is_some_and(|it| it.only_snapshot) {
        return Ok(());
    }
    if let Some(replica) = replica.filter(|it| it.capabilities.region) {
        let format = Figures::of(call.engine).format();
        let too_old =
            || format!("NOMASTERLINK This active-active region uses format {format}. Upgrade its replica");
        return if replica.capabilities.region_format() < format {
            Err(Failure::new(too_old()))
        } else {
            Ok(())
        };
    }
    // After this code a replica keeps its data, logs the text, and asks again later.
    Err(Failure::fixed(
        "NOMASTERLINK This server is an active-active region. Its replicas must be Seawall with the same 'region'",
    ))
}

/// REGION APPLY: applies a record of the AOF or the primary. A long record comes in several arguments.
pub fn apply(call: &mut Call<'_>) -> Result<(), Failure> {
    // A client could forge the writes of any region.
    if !call.is_applying() {
        return Err(Failure::fixed("ERR REGION APPLY can only come from the AOF or the primary"));
    }
    let bytes: Cow<'_, [u8]> = if call.len() == 3 {
        call.arg(2).into()
    } else {
        Vec::from_iter(call.request.iter_from(2)).concat().into()
    };
    // The time of an applied command is 0, so that no key expires. Access clocks and events need the real time.
    let wall = UnixTime(call.stamp_ms().saturating_mul(1000));
    if let Some(state) = &mut call.engine.regions {
        state.now.wall = wall;
    }
    let record =
        Record::parse(&bytes).ok_or(Failure::fixed("ERR the record is damaged, or of a later version"))?;
    super::applying::apply(call.engine, &record).map_err(|why| Failure::new(format!("ERR {why}")))?;
    call.reply.ok();
    Ok(())
}

/// REGION SYNC VERSION PEER REGION DATABASES \[EXTENDED\]: makes the connection a link on which that peer reads this region's writes.
pub fn sync(call: &mut Call<'_>) -> Result<(), Failure> {
    check_enabled(call)?;
    let (peer, is_extended) = (String::from_utf8_lossy(call.arg(3)).into_owned(), call.len() > 6);
    check_not_removed(call, &peer)?;
    if let Some(why) = mismatch(call, is_extended) {
        return Err(Failure::new(format!("ERR {why}")));
    }
    check_primary(call)?;
    if !may_link(call.engine) {
        let why = Figures::of(call.engine).problem().map(|why| Failure::new(format!("ERR {why}")));
        return Err(why.unwrap_or(Failure::fixed(
            "TRYAGAIN This region waits until its files and all its servers have become a region",
        )));
    }
    let commands = call.session().commands;
    RegionState::of(call.engine).keep_unfinished(
        call.client,
        commands,
        Unfinished::Sync { peer, is_extended },
    );
    call.reply.simple(if is_extended { EXTENDED } else { "OK" });
    call.then(Flow::Replica);
    Ok(())
}

/// Fails for a removed region that this server does not list. A listed one may have returned empty, which its link shows.
fn check_not_removed(call: &Call<'_>, peer: &str) -> Result<(), Failure> {
    let own = &call.engine.config.region;
    let is_removed = Figures::of(call.engine).store().is_some_and(|store| store.vector.is_removed(peer));
    if is_removed && call.arg(4) == own.name.as_bytes() && own.peers.iter().all(|it| it.name != peer) {
        let peer = peer.escape_default();
        return Err(Failure::new(format!(
            "{REMOVED} Region {} has removed {peer} by REGION FORGET. To admit it again send REGION PEER there",
            own.name
        )));
    }
    Ok(())
}

/// Whether REGION FORGET has something to do for a name that the configuration does not list.
pub fn is_unlisted_member(call: &Call<'_>, name: &str) -> bool {
    let figures = Figures::of(call.engine);
    name != call.engine.config.region.name
        && figures.writer().and(figures.store()).is_some_and(|it| it.vector.is_member(name))
}

/// Why the sender of REGION SYNC cannot be a peer of this region. `None` if it can. A wrong address in its configuration
/// would otherwise merge the data of two deployments.
fn mismatch(call: &Call<'_>, is_extended: bool) -> Option<String> {
    let [version, peer, region, databases] = [2, 3, 4, 5].map(|at| call.arg(at));
    let shown = |word: &[u8]| word[..word.len().min(SHOWN_BYTES)].escape_ascii().to_string();
    let (own, own_databases) = (&call.engine.config.region, call.database_count() as u64);
    let name = &own.name;
    if parse_u64(version) != Some(VERSION.into()) {
        Some(format!("Region {name} has version {VERSION} of the protocol and not {}", shown(version)))
    } else if region != name.as_bytes() {
        Some(format!("This server is of region {name} and not of {}", shown(region)))
    } else if own.peers.iter().all(|it| it.name.as_bytes() != peer) {
        Some(format!("Region {name} has no region-peer named {}", shown(peer)))
    } else if parse_u64(databases) != Some(own_databases) {
        Some(format!("Region {name} has {own_databases} databases and not {}", shown(databases)))
    } else if !is_extended && Figures::of(call.engine).format() >= 2 {
        let format = Figures::of(call.engine).format();
        Some(format!("Region {name} uses format {format}. Upgrade all servers of {}", shown(peer)))
    } else {
        None
    }
}

/// REGION WAIT: answers with the number of peers that have all that this server had when the request first ran. It waits
/// until those are `wanted`, or the timeout has passed. The request runs again whenever its client is woken.
pub fn wait(call: &mut Call<'_>, wanted: usize, timeout: Option<Duration>) -> Result<(), Failure> {
    let (client, commands, now) = (call.client, call.session().commands, call.now.mono);
    let (vector, deadline) =
        match call.engine.regions.as_mut().and_then(|it| it.take_unfinished(client, commands)) {
            Some(Unfinished::Wait { vector, deadline, .. }) => (vector, deadline),
            _ => {
                RegionState::of(call.engine).want_acks();
                (written(call)?, timeout.map(|timeout| now + timeout))
            }
        };
    // The server may have lost its role while the client waited.
    check_primary(call)?;
    let count = Figures::of(call.engine).writer().map_or(0, |peers| peers.count_having(&vector));
    if count >= wanted || !call.may_block() || deadline.is_some_and(|deadline| now >= deadline) {
        call.reply.integer(count as i64);
        return Ok(());
    }
    RegionState::of(call.engine).keep_unfinished(
        client,
        commands,
        Unfinished::Wait { vector, peers: wanted, deadline },
    );
    let until = deadline.map_or(now + RECHECK, |deadline| deadline.min(now + RECHECK));
    let flow = call.engine.hold_back(client, false, until, call.now);
    call.then(flow);
    Ok(())
}

/// The version vector for which REGION WAIT waits: all that this server has, with the open batch of a transaction or
/// script. It also covers the client's last write, which a full resync may have dropped since. Without that, the client
/// would be told that a lost write has reached the peers.
fn written(call: &Call<'_>) -> Result<Vector, Failure> {
    check_primary(call)?;
    let Some(RegionState { store: Some(store), batch, .. }) = call.engine.regions.as_deref() else {
        return Err(Failure::fixed("TRYAGAIN This server has not become a region yet"));
    };
    // Marks are no writes of clients, and a peer that has all data may lack a mark for a moment.
    let mut vector = Vector::default();
    store.vector.real_writers().iter().for_each(|writer| vector.raise(writer.last, ""));
    for dot in [batch.dot(), call.engine.sessions[call.client].last_dot].into_iter().flatten() {
        vector.raise(dot, "");
    }
    Ok(vector)
}
