//! What the subcommands of REGION do.

use std::borrow::Cow;
use std::time::Duration;

use seawall_base::text::number::parse_u64;
use seawall_base::time::UnixTime;
use seawall_regions::format::VERSION;
use seawall_regions::store::Record;
use seawall_regions::{Amount, Cell, Content, Kind};

use super::lifecycle::may_link;
use super::pending::update_key;
use super::state::{Unfinished, is_primary, keep_unfinished, peers, store, take_unfinished};
use crate::{Call, Failure, Flow};

const NO_PRIMARY: Failure = Failure::fixed("READONLY This server is not the primary of its region");
const EXPLAINED_CELLS_MAX: usize = 1000;
const EXPLAINED_BYTES_MAX: usize = 256;
/// A waiting client is woken when its answer is there. This only bounds the time between two looks.
const RECHECK: Duration = Duration::from_secs(1);

pub fn check_enabled(call: &Call<'_>) -> Result<(), Failure> {
    call.engine
        .config
        .region
        .is_enabled()
        .then_some(())
        .ok_or(Failure::fixed("ERR This server is no active-active region. Set 'region' and restart it"))
}

/// Fails if the client of PSYNC could not follow this server. One that `takes_over` becomes a region by that.
pub fn check_replica(call: &Call<'_>, takes_over: bool) -> Result<(), Failure> {
    let replica = call.engine.replication.replicas.get(&call.client);
    let is_region =
        if takes_over { call.engine.config.region.is_enabled() } else { store(call.engine).is_some() };
    if !is_region || replica.is_some_and(|it| it.capabilities.region || it.only_snapshot) {
        return Ok(());
    }
    // After this code a replica keeps its data, logs the text, and asks again later.
    Err(Failure::fixed(
        "NOMASTERLINK This server is an active-active region. Its replicas must be Seawall with the same 'region'",
    ))
}

pub fn apply(call: &mut Call<'_>) -> Result<(), Failure> {
    if !call.is_applying() {
        return Err(Failure::fixed("ERR REGION APPLY can only come from the AOF or the primary"));
    }
    let bytes: Cow<'_, [u8]> = if call.len() == 3 {
        call.arg(2).into()
    } else {
        Vec::from_iter(call.request.iter_from(2)).concat().into()
    };
    let wall = UnixTime(call.stamp_ms().saturating_mul(1000));
    call.engine.regions.iter_mut().for_each(|regions| regions.now.wall = wall);
    let record = Record::parse(&bytes).ok_or("the record is damaged, or of a later version");
    record
        .and_then(|it| super::applying::apply(call.engine, &it))
        .map_err(|why| Failure::new(format!("ERR {why}")))?;
    call.reply.ok();
    Ok(())
}

pub fn sync(call: &mut Call<'_>) -> Result<(), Failure> {
    check_enabled(call)?;
    mismatch(call).map_or(Ok(()), |why| Err(Failure::new(format!("ERR {why}"))))?;
    is_primary(call.engine).then_some(()).ok_or(NO_PRIMARY)?;
    if !may_link(call.engine) {
        return Err(Failure::fixed(
            "TRYAGAIN This region waits until its files and all its servers have become a region",
        ));
    }
    let peer = String::from_utf8_lossy(call.arg(3)).into_owned();
    keep_unfinished(call.engine, call.client, Unfinished::Sync(peer));
    call.reply.ok();
    call.then(Flow::Replica);
    Ok(())
}

fn mismatch(call: &Call<'_>) -> Option<String> {
    let (region, databases) = (&call.engine.config.region, call.database_count() as u64);
    let (name, shown) = (&region.name, |at| call.arg(at)[..call.arg(at).len().min(32)].escape_ascii());
    if parse_u64(call.arg(2)) != Some(VERSION.into()) {
        Some(format!("Region {name} has version {VERSION} of the protocol and not {}", shown(2)))
    } else if call.arg(4) != name.as_bytes() {
        Some(format!("This server is of region {name} and not of {}", shown(4)))
    } else if region.peers.iter().all(|peer| peer.name.as_bytes() != call.arg(3)) {
        Some(format!("Region {name} has no region-peer named {}", shown(3)))
    } else {
        (parse_u64(call.arg(5)) != Some(databases))
            .then(|| format!("Region {name} has {databases} databases and not {}", shown(5)))
    }
}

/// The request runs again whenever its client is woken.
pub fn wait(call: &mut Call<'_>, wanted: usize, timeout: Option<Duration>) -> Result<(), Failure> {
    let (vector, deadline) = match take_unfinished(call.engine, call.client) {
        Some(Unfinished::Wait { vector, deadline, .. }) => (vector, deadline),
        _ => (written(call)?, timeout.map(|timeout| call.now.mono + timeout)),
    };
    is_primary(call.engine).then_some(()).ok_or(NO_PRIMARY)?;
    let (count, now) = (peers(call.engine).map_or(0, |peers| peers.count_having(&vector)), call.now.mono);
    if count >= wanted || !call.may_block() || deadline.is_some_and(|deadline| now >= deadline) {
        call.reply.integer(count as i64);
        return Ok(());
    }
    keep_unfinished(call.engine, call.client, Unfinished::Wait { vector, peers: wanted, deadline });
    let flow = call.engine.hold_back(
        call.client,
        false,
        deadline.map_or(now + RECHECK, |it| it.min(now + RECHECK)),
        call.now,
    );
    call.then(flow);
    Ok(())
}

/// All that this server has, with the open batch of a transaction or script. It also covers the client's last write,
/// which a full resync may have dropped since.
fn written(call: &Call<'_>) -> Result<seawall_regions::Vector, Failure> {
    is_primary(call.engine).then_some(()).ok_or(NO_PRIMARY)?;
    let store =
        store(call.engine).ok_or(Failure::fixed("TRYAGAIN This server has not become a region yet"))?;
    let (mut vector, open) =
        (store.vector.clone(), call.engine.regions.as_ref().and_then(|it| it.batch.dot()));
    open.into_iter().chain(call.engine.sessions[call.client].last_dot).for_each(|dot| vector.raise(dot, ""));
    Ok(vector)
}

pub fn explain(call: &mut Call<'_>) -> Result<(), Failure> {
    check_enabled(call)?;
    let (key, mut cells) = (call.key_named(call.arg(2)), Vec::new());
    update_key(call.engine, call.db, &key);
    if let Some(store) = store(call.engine) {
        store.explain(&call.engine.keyspace, (call.db, &key), call.request.get(3), |kind, element, cell| {
            cells.push(fields(kind, element, store.vector.region_of(cell.dot.writer), cell));
            cells.len() < EXPLAINED_CELLS_MAX
        });
    }
    cells.truncate(EXPLAINED_CELLS_MAX);
    call.reply.array(cells.len());
    for fields in &cells {
        call.reply.map(fields.len());
        fields
            .iter()
            .flat_map(|(name, value)| [name.as_bytes(), value])
            .for_each(|text| call.reply.bulk(text));
    }
    Ok(())
}

fn fields(
    kind: Kind,
    element: &[u8],
    region: &str,
    Cell { dot, content }: Cell<'_>,
) -> [(&'static str, Vec<u8>); 7] {
    let (role, value) = shown_content(kind, content);
    [
        ("type", kind.name().into()),
        ("element", if kind == Kind::List { hex::encode(excerpt(element)).into() } else { excerpt(element) }),
        ("region", region.into()),
        ("writer", format!("{:016x}", dot.writer).into()),
        ("time", dot.time.to_string().into()),
        ("cell", role.into()),
        ("value", value),
    ]
}

fn excerpt(bytes: &[u8]) -> Vec<u8> {
    bytes[..bytes.len().min(EXPLAINED_BYTES_MAX)].to_vec()
}

fn shown_content(kind: Kind, content: Content<'_>) -> (&'static str, Vec<u8>) {
    let amount = |it: Amount| {
        if it.float == 0.0 { it.integer.to_string() } else { (it.float + it.integer as f64).to_string() }
    };
    match (content, kind) {
        (Content::Sum { total, .. }, _) => ("sum", amount(total).into()),
        (Content::Reset { total, .. }, _) => ("reset", amount(total).into()),
        (Content::Value(it), Kind::Ttl) => ("value", it.expiry.unwrap_or(-1).to_string().into()),
        (Content::Value(it), Kind::SortedSet) => ("value", it.score().unwrap_or_default().to_string().into()),
        (Content::Value(it), _) => ("value", excerpt(it.bytes)),
        (Content::Shown, _) => ("value", Vec::new()),
    }
}
