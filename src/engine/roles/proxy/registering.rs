//! What a proxy asks of a group as a whole: PROXY WATCH, SLOTS, REGISTER and RENEW.

use seawall_base::time::Monotonic;
use seawall_base::{injected, sometimes};
use seawall_ha::cluster::NodeId;
use seawall_ha::group::{Address, Epoch};
use seawall_ha::proxy::{
    Acknowledgements, ENDED, Identity, LinkName, Note, ONLY_GROUP, Primary, Registration, Report, Shard,
    SlotMap,
};
use tracing::info;

use super::forwarded::{PROXY_BITS, Stage};
use super::forwarding::link_of;
use super::upkeep::{drop_longest_silent, log, may_log, release};
use crate::clients::client::Closing;
use crate::{Engine, Failure, Sha};

const PROXIES_MAX: usize = 10_000;

const NOT_PRIMARY: Failure = Failure::fixed("NOTPRIMARY This member does not serve as the primary");
const SUPERSEDED: Failure =
    Failure::fixed("SUPERSEDED This group is a copy of a shard that runs at other addresses");
const UNKNOWN_PROXY: Failure = Failure::fixed("NOPROXY The group does not know this proxy");
const PAUSED: Failure = Failure::fixed("TRYAGAIN The log takes no notes at the moment");

/// How a proxy names itself.
#[derive(Clone, Copy, Debug)]
pub struct Credentials<'a> {
    /// The number that the group has given to it.
    pub proxy: u64,
    /// The secret that came with the number.
    pub token: &'a [u8],
}

/// What this member knows of its primary. A group that waits to become a shard names none.
pub fn report(engine: &Engine) -> Result<Report, Failure> {
    let (state, directory) = engine.group.as_ref().zip(engine.directory.as_ref()).ok_or(Failure::LOADING)?;
    if engine.strong.is_superseded() {
        return Err(SUPERSEDED);
    }
    let shard = engine.strong.hints().map(|hints| number_of(hints.shard));
    let named = directory
        .primary
        .clone()
        .zip(state.group.id())
        .filter(|_| shard.is_some() == engine.strong.is_enabled);
    Ok(Report {
        shard: shard.unwrap_or(ONLY_GROUP),
        timeout_ms: engine.config.group.timeout_ms,
        primary: named.map(|(address, id)| Primary {
            group: id.to_string(),
            epoch: directory.epoch,
            address,
        }),
        members: directory.members.iter().map(|member| member.address.clone()).collect(),
        identity: Some(Identity {
            name: state.group.settings.name.clone(),
            group: state.group.id().map(|id| id.to_string()),
            predecessor: state.group.predecessor().map(|id| id.to_string()),
            cluster: engine.strong.hints().map(|hints| hints.cluster.to_string()),
            is_idle: state.group.is_set_aside() || shard.is_some() != engine.strong.is_enabled,
        }),
    })
}

/// The shards of this member's strong cluster.
pub fn slot_map(engine: &Engine) -> Option<SlotMap> {
    let (mut map, uses_tls) = (SlotMap::default(), engine.uses_tls_to_shards());
    engine.strong.hints()?;
    // A removed shard still shows itself to its own clients, but gets no more messages for subscribers.
    let is_removed = engine.strong.state().is_some_and(|state| state.is_removed());
    for shard in engine.shard_views().into_iter().filter(|it| !is_removed || it.id != engine.shard_id()) {
        let members =
            shard.nodes().map(|node| Address { host: node.host.to_owned(), port: node.port_for(uses_tls) });
        map.add(
            number_of(shard.id),
            members.filter(|it| !it.host.is_empty()).collect(),
            shard.ranges.clone(),
        );
    }
    Some(map)
}

fn number_of(shard: NodeId) -> Shard {
    hash_of(shard.as_bytes()).max(ONLY_GROUP + 1)
}

/// The same at all members and in all versions.
pub(super) fn hash_of(id: &[u8]) -> u64 {
    u64::from_str_radix(&Sha::of(id).to_hex()[..16], 16).unwrap_or_default()
}

/// The epoch in which this member serves, and the ID of its group.
pub(super) fn serving(engine: &Engine) -> Result<(Epoch, Vec<u8>), Failure> {
    let state = engine.group.as_ref().ok_or(NOT_PRIMARY)?;
    let (epoch, id) = state.serving_epoch().zip(state.group.id()).ok_or(NOT_PRIMARY)?;
    Ok((epoch, id.to_string().into_bytes()))
}

/// Logs a new proxy. Returns its number and its token.
pub fn register(engine: &mut Engine, timeout_ms: u64, now: Monotonic) -> Result<(u64, String), Failure> {
    let (_, group) = serving(engine).ok().filter(|_| !engine.strong.may_be_copy()).ok_or(NOT_PRIMARY)?;
    may_log(engine, now).then_some(()).ok_or(PAUSED)?;
    if engine.proxies.table.proxies().len() >= PROXIES_MAX {
        drop_longest_silent(engine, "there are too many proxies");
    }
    let (proxy, token) =
        (unused_number(engine), format!("{:016x}{:016x}", engine.secret_random(), engine.secret_random()));
    let registration = Registration { token_hash: token_hash(token.as_bytes()), group, timeout_ms };
    let messages = engine.proxies.table.message_count();
    log(engine, Note::Register { proxy, registration, messages });
    engine.proxies.heard.insert(proxy, now);
    info!("Proxy {proxy} is registered.");
    Ok((proxy, token))
}

fn unused_number(engine: &mut Engine) -> u64 {
    loop {
        let number = engine.random() >> (u64::BITS - PROXY_BITS);
        if engine.proxies.table.registration(number).is_none() {
            return number;
        }
    }
}

fn token_hash(token: &[u8]) -> Vec<u8> {
    Sha::of(token).to_hex().into_bytes()
}

/// Checks that this is the primary, and that its table has all remembered replies of this proxy.
pub(super) fn recognize(
    engine: &mut Engine,
    Credentials { proxy, token }: Credentials<'_>,
    now: Monotonic,
) -> Result<(), Failure> {
    // An old copy of a shard lacks the latest replies, so a request that has run would seem not to have.
    let (_, group) = serving(engine).ok().filter(|_| !engine.strong.may_be_copy()).ok_or(NOT_PRIMARY)?;
    let known = engine.proxies.table.registration(proxy);
    if !known.is_some_and(|it| it.group == group && it.token_hash == token_hash(token))
        && !injected!("unknown-proxy-attaches")
    {
        sometimes!("proxy: unknown proxy is refused");
        return Err(UNKNOWN_PROXY);
    }
    engine.proxies.heard.insert(proxy, now);
    Ok(())
}

/// Keeps a registration, and releases what the proxy has got. False if the proxy has to send the list again.
pub fn renew(
    engine: &mut Engine,
    credentials: Credentials<'_>,
    list: &[u8],
    now: Monotonic,
) -> Result<bool, Failure> {
    recognize(engine, credentials, now)?;
    let (proxy, mut needed) = (credentials.proxy, Vec::new());
    for (connection, position) in Acknowledgements(list).iter() {
        let name = LinkName { proxy, connection };
        if position == ENDED {
            end_connection(engine, name);
        }
        let is_kept = position == ENDED && injected!("ended-connection-kept");
        if engine.proxies.table.releasable_bytes(name, position) > 0 && !is_kept {
            Acknowledgements::write(&mut needed, connection, position);
        }
    }
    Ok(needed.is_empty() || release(engine, proxy, &needed, now))
}

/// Requests may still be on their way. Nobody would release their replies.
pub(super) fn end_connection(engine: &mut Engine, name: LinkName) {
    engine.proxies.closed.remove(&name);
    if let Some(&client) = engine.proxies.links.get(&name) {
        link_of(&mut engine.sessions[client]).stage = Stage::Left;
        engine.close_session(client, Closing::Now);
    }
}
