//! Asks other nodes about a user for a client: before a change, and for ACL SYNC STATUS.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_engine::Engine;
use seawall_ha::replication::Replica;
use seawall_runtime::Runtime;

use super::peers::{self, Contact, ask_all};
use crate::shared::Shared;

/// Silent nodes delay a change by this time.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(1);
/// Replicas acknowledge once a second.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_millis(10);

/// For each node, its address and its reply. That to ACL SYNC HAS is one word.
pub(crate) async fn answer_probe<R: Runtime>(shared: &Rc<Shared<R>>, words: &[Vec<u8>]) -> Vec<Value> {
    let pair = |name: String, reply| Value::Array(vec![Value::Bulk(name.into_bytes()), reply]);
    if let [_, _, verb, note] = words
        && verb == b"HAS"
    {
        let states = states(shared, words, note).await.into_iter();
        return states.map(|(name, state)| pair(name, Value::Bulk(state.into()))).collect();
    }
    let partners = peers::partners(&shared.engine.borrow());
    let answers = ask_all(shared, partners, words, CHANGE_TIMEOUT).await;
    answers.into_iter().map(|(contact, reply)| pair(contact.name(), reply)).collect()
}

async fn states<R: Runtime>(
    shared: &Rc<Shared<R>>,
    words: &[Vec<u8>],
    note: &[u8],
) -> Vec<(String, &'static str)> {
    let (contacts, deadline) = (all_contacts(&shared.engine.borrow()), R::now() + STATUS_TIMEOUT);
    let offset = Some(shared.engine.borrow())
        .filter(|it| it.shared_users.is_published(note))
        .map(|it| it.replication_offset());
    let asked = ask_all(shared, contacts.clone(), words, STATUS_TIMEOUT).await;
    let of_replicas = || replica_states(&shared.engine.borrow(), &contacts, offset);
    while offset.is_some()
        && R::now() < deadline
        && of_replicas().iter().any(|(_, state)| *state == "missing")
    {
        R::sleep(POLL).await;
    }
    let own = ("myself".to_owned(), shared.engine.borrow().shared_users.state_of(note).unwrap_or("missing"));
    let others = asked.iter().map(|(contact, reply)| (contact.name(), state_of(reply)));
    [own].into_iter().chain(others).chain(of_replicas()).collect()
}

/// The primary, the group's members, and the cluster's nodes.
fn all_contacts(engine: &Engine) -> Vec<Contact> {
    let (mut all, uses_tls) = (peers::members(engine), engine.uses_tls_to_shards());
    let shards = if engine.is_in_cluster() { engine.shard_views() } else { Vec::new() };
    let nodes =
        shards.iter().flat_map(|it| [&it.primary].into_iter().chain(&it.replicas)).filter(|it| !it.is_self);
    all.extend(nodes.map(|it| Contact { address: (it.host.into(), it.port_for(uses_tls)), uses_tls }));
    all.extend(peers::primary(engine));
    all.sort();
    all.dedup();
    all
}

/// A replica names any address that it likes, so this node does not log in there. Its offset tells instead.
fn replica_states(engine: &Engine, asked: &[Contact], offset: Option<u64>) -> Vec<(String, &'static str)> {
    let is_asked =
        |it: &Replica| asked.iter().any(|Contact { address: (host, port), .. }| it.is_at(host, *port));
    let state = |it: &Replica| match offset {
        _ if !it.capabilities.shared_users => "unsupported",
        Some(offset) if it.is_online() && it.acked() >= offset => "applied",
        _ => "missing",
    };
    let replicas =
        engine.replication.served().map(|(_, it)| it).filter(|it| !it.only_snapshot && !is_asked(it));
    replicas.map(|it| (format!("{}:{}", it.address(), it.port), state(it))).collect()
}

fn state_of(reply: &Value) -> &'static str {
    let has = |code: &str| reply.as_error().is_some_and(|text| String::from_utf8_lossy(text).contains(code));
    match ["saved", "applied", "missing"].into_iter().find(|it| reply.as_bytes() == Some(it.as_bytes())) {
        Some(state) => state,
        None if ["NOAUTH", "NOPERM", "WRONGPASS"].into_iter().any(has) => "refused",
        None if ["syntax error", "unknown ", "acl-shared"].into_iter().any(has) => "unsupported",
        None => "unreachable",
    }
}
