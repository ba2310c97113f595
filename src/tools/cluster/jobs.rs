//! The atomic moves of a primary, by the commands of Valkey or of Redis. Seawall has both.

use seawall_base::protocol::client::Value;
use seawall_ha::cluster::SlotSet;
use seawall_ha::shard::Stage;

use super::servers::{Result, Servers, Transient};
use super::topology::{Shard, with_ranges};
use crate::deployment::history::databases;
use crate::modules;
use crate::replies::Fields;

const ENDS: [&str; 5] = ["success", "completed", "failed", "cancelled", "canceled"];

#[derive(Clone, Copy, PartialEq)]
pub enum Protocol {
    Valkey,
    Redis,
}

impl Protocol {
    /// `None` if two primaries of a cluster with the bus share none that is safe.
    pub fn between(servers: &Servers, source: &Shard, target: &Shard) -> Result<Option<Protocol>> {
        let (from, to) =
            (servers.fields(&source.address, &["INFO"])?, servers.fields(&target.address, &["INFO"])?);
        // The snapshot of an atomic move does not fork, so it cannot hold the values of loadable modules.
        if modules::has_types(&from) || modules::has_types(&to) || would_mix_databases(&from, &to, target) {
            return Ok(None);
        }
        for protocol in [Protocol::Valkey, Protocol::Redis] {
            if protocol.is_spoken(servers, &source.address)?
                && protocol.is_spoken(servers, &target.address)?
            {
                return Ok(Some(protocol));
            }
        }
        Ok(None)
    }

    fn is_spoken(self, servers: &Servers, address: &str) -> Result<bool> {
        const SECRET: &str = "cluster-accept-internal-secret";
        let refuses_redis = || {
            servers
                .reply(address, &["CONFIG", "GET", SECRET])
                .map(|it| Fields::of_pairs(&it).is(SECRET, "no"))
        };
        Ok(self.list(servers, address)?.is_some() && (self == Protocol::Valkey || !refuses_redis()?))
    }

    fn list(self, servers: &Servers, address: &str) -> Result<Option<Value>> {
        match self {
            Protocol::Valkey => servers.ask_if_known(address, &["CLUSTER", "GETSLOTMIGRATIONS"]),
            Protocol::Redis => servers.ask_if_known(address, &["CLUSTER", "MIGRATION", "STATUS", "ALL"]),
        }
    }

    pub fn start(self, servers: &Servers, source: &Shard, target: &Shard, slots: &SlotSet) -> Result<()> {
        if self == Protocol::Redis {
            return servers.tell(&target.address, &with_ranges(&["CLUSTER", "MIGRATION", "IMPORT"], slots));
        }
        let words = with_ranges(&["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE"], slots);
        servers.tell(&source.address, &[words, vec!["NODE".into(), target.id.clone()]].concat())
    }
}

/// During an import, the replicas of Valkey 9.1 can apply writes to the wrong database.
fn would_mix_databases(from: &Fields, to: &Fields, target: &Shard) -> bool {
    let is_valkey = to.get("valkey_version").is_some() && to.get("seawall_version").is_none();
    is_valkey && target.members.len() > 1 && databases(from).chain(databases(to)).any(|(db, _)| db > 0)
}

/// A move in the list of a primary.
pub struct Job {
    pub name: String,
    has_ended: bool,
    is_in_handoff: bool,
    pub error: Option<String>,
    /// Redis tries again until the job is cancelled.
    pub is_retried: bool,
}

impl Job {
    fn of(entry: &Value) -> Job {
        let fields = Fields::of_pairs(entry);
        let (state, last_error) =
            (fields.get("state").unwrap_or_default(), fields.get("last_error").filter(|it| !it.is_empty()));
        let has_failed = ENDS[2..].contains(&state);
        Job {
            name: fields.get("name").or(fields.get("id")).unwrap_or_default().into(),
            has_ended: ENDS.contains(&state),
            is_in_handoff: state.starts_with("failover-"),
            error: last_error
                .or(fields.get("message").filter(|it| has_failed && !it.is_empty()))
                .map(String::from),
            is_retried: last_error.is_some()
                && fields.is("operation", "import")
                && !matches!(state, "completed" | "canceled"),
        }
    }
}

pub fn list(servers: &Servers, address: &str) -> Result<Vec<Job>> {
    let reply = match Protocol::Valkey.list(servers, address)? {
        Some(reply) => reply,
        None => Protocol::Redis.list(servers, address)?.unwrap_or(Value::Null),
    };
    Ok(reply.as_values().unwrap_or_default().iter().map(Job::of).collect())
}

/// Whether it sends or receives keys, which may take any time. Fails while a move waits for something else.
pub fn is_copying(servers: &Servers, shard: &Shard) -> Result<bool> {
    let waits =
        |why: &str| Err(Transient(format!("A move of slots at {} has not ended: {why}.", shard.address)));
    if let Some(job) = shard.state.as_ref().and_then(|it| it.job.as_ref()) {
        return if job.stage == Stage::Exporting {
            Ok(true)
        } else {
            waits(&format!("it waits for the shard {}", job.partner()))
        };
    }
    let all = list(servers, &shard.address)?;
    match all.iter().filter(|it| it.is_retried).find_map(|it| it.error.as_ref()) {
        Some(error) => waits(error),
        None if all.iter().any(|it| it.is_in_handoff) => {
            waits("it waits for the other shard, or for a replica")
        }
        None => Ok(all.iter().any(|it| !it.has_ended)),
    }
}

/// [`is_copying`] for any of them. The target of a shard that copies does not count as waiting.
pub fn is_any_copying<'a>(servers: &Servers, shards: impl IntoIterator<Item = &'a Shard>) -> Result<bool> {
    let all = Vec::from_iter(shards.into_iter().map(|it| is_copying(servers, it)));
    if all.contains(&Ok(true)) { Ok(true) } else { all.into_iter().try_fold(false, |_, it| it) }
}
