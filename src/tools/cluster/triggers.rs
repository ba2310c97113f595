//! Refuses what triggers rule out, before the cluster is changed.

use std::collections::BTreeSet;
use std::io;

use super::servers::{Final, Result, Servers, Transient};
use super::topology::Shard;
use crate::connection::{Connection, is_refusal};
use crate::deployment::SEARCH_TIMEOUT;
use crate::replies::Fields;
use crate::triggers;

type Request<T> = fn(&mut Connection, &Fields) -> io::Result<T>;

/// The inner error is a refusal.
fn ask<T>(servers: &Servers, address: &str, request: Request<T>) -> Result<io::Result<T>> {
    let mut session = servers.open(address, SEARCH_TIMEOUT)?;
    match request(&mut session.connection, &session.node.info) {
        Err(e) if !is_refusal(&e) => Err(Transient(format!("{address}: {e}."))),
        answer => Ok(answer),
    }
}

fn loaded(servers: &Servers, shard: &Shard) -> Result<Option<String>> {
    ask(servers, &shard.address, triggers::loaded)?.map_err(|e| Final(format!("{}: {e}.", shard.address)))
}

/// While a slot is open, a key can be at one end and the outbox of its trigger at the other.
pub fn check_key_by_key(servers: &Servers, shard: &Shard) -> Result<()> {
    loaded(servers, shard)?.map_or(Ok(()), |title| {
        Err(Final(format!(
            "No slot can move key by key, because {} has {title}. Between Seawall servers, leave out --key-by-key. \
             With other servers, or with a loaded module that has a data type, send FUNCTION DELETE to each primary first.",
            shard.address
        )))
    })
}

/// Fails unless a shard can load these libraries, which have triggers.
pub fn check_shard(servers: &Servers, shard: &Shard, libraries: &BTreeSet<&Vec<u8>>) -> Result<()> {
    match libraries.is_empty() {
        true => Ok(()),
        false => check(servers, shard, &triggers::title(libraries.iter().copied()), triggers::check_loadable),
    }
}

/// A primary with triggers would never serve a replica that does not know them.
pub fn check_replica(servers: &Servers, new: &Shard, primary: &Shard) -> Result<()> {
    loaded(servers, primary)?.map_or(Ok(()), |title| check(servers, new, &title, triggers::check_supported))
}

fn check(servers: &Servers, Shard { address, .. }: &Shard, title: &str, request: Request<()>) -> Result<()> {
    ask(servers, address, request)?.map_err(|why| Final(format!("{address} cannot load {title}: {why}.")))
}
