//! The nodes that are asked about users, and the requests to them. All log in with the credentials of replication.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_engine::shards::Shard;
use seawall_engine::{Engine, Failure, Migration};
use seawall_ha::replication::Link;
use seawall_runtime::Runtime;
use tokio::sync::oneshot;

use crate::migrate::log_in_with;
use crate::peer::Connection;
use crate::shared::Shared;

/// How long a node may be silent.
const TIMEOUT: Duration = Duration::from_secs(5);
/// What a reply may have. The rules of a few buckets are far below it.
const REPLY_BYTES_MAX: usize = 128 << 20;

/// How another node is reached.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Contact {
    pub address: (String, u16),
    pub uses_tls: bool,
}

impl Contact {
    pub fn of_shard(engine: &Engine, shard: &Shard) -> Contact {
        Contact { address: shard.address.clone(), uses_tls: engine.uses_tls_to_shards() }
    }

    fn in_own_shard(engine: &Engine, host: &str, port: u16) -> Contact {
        Contact { address: (host.to_owned(), port), uses_tls: engine.config.tls.replication }
    }

    pub(super) fn name(&self) -> String {
        format!("{}:{}", self.address.0, self.address.1)
    }

    /// Sends one request. An error of the other node is a reply.
    pub(super) async fn ask<R: Runtime>(
        &self,
        shared: &Shared<R>,
        words: &[Vec<u8>],
    ) -> Result<Value, Failure> {
        let target = self.target(&shared.engine.borrow());
        let kept = shared.targets.borrow_mut().take(&target).filter(Connection::is_idle);
        let mut connection = match kept {
            Some(connection) => connection,
            None => log_in_with(shared, &target, self.uses_tls).await?,
        };
        let reply = connection
            .request(words, REPLY_BYTES_MAX)
            .await
            .map_err(|why| Failure::new(format!("IOERR {why}")))?;
        shared.targets.borrow_mut().keep(&target, connection);
        Ok(reply)
    }

    fn target(&self, Engine { config, .. }: &Engine) -> Migration {
        let mut credentials = vec![config.masteruser.clone().into_bytes(), config.masterauth.0.clone()];
        credentials.retain(|word| !word.is_empty() && !config.masterauth.0.is_empty());
        Migration { target: self.address.clone(), credentials, timeout: TIMEOUT, ..Migration::default() }
    }
}

/// Asks all nodes at the same time. One that has not answered in time has an error of the code `IOERR`.
pub(super) async fn ask_all<R: Runtime>(
    shared: &Rc<Shared<R>>,
    contacts: Vec<Contact>,
    words: &[Vec<u8>],
    timeout: Duration,
) -> Vec<(Contact, Value)> {
    let (words, mut answers) = (Rc::<[_]>::from(words), Vec::new());
    let begin = |contact: Contact| {
        let (shared, words, (sender, receiver)) = (shared.clone(), words.clone(), oneshot::channel());
        R::spawn(async move {
            let reply = R::timeout(timeout, contact.ask(&shared, &words)).await;
            let reply = reply.unwrap_or(Err(Failure::fixed("IOERR timeout")));
            _ = sender.send((contact, reply.unwrap_or_else(|why| Value::Error(why.text().to_vec()))));
        });
        receiver
    };
    for receiver in Vec::from_iter(contacts.into_iter().map(begin)) {
        answers.extend(receiver.await);
    }
    answers
}

/// The Seawall server that this node follows, or would. A member of a group may know none.
pub(super) fn primary(engine: &Engine) -> Option<Contact> {
    let upstream = engine.replication.upstream.as_ref().filter(|it| it.port != 0)?;
    if engine.stream_writer_field().is_some_and(|writer| !writer.ends_with("unknown")) {
        return None;
    }
    Some(Contact::in_own_shard(engine, &upstream.host, upstream.port))
}

/// Whether the replication stream or the group's log reaches this node, as far as it knows. A member can learn of its
/// primary by its own links, while that cannot log in here.
pub(super) fn has_link(engine: &Engine) -> bool {
    let member = engine.group.as_ref().filter(|_| !engine.follows_outsider());
    engine.replication.upstream.as_ref().is_some_and(|it| it.link == Link::Connected)
        && member.is_none_or(|it| it.group.raft().is_some_and(|raft| raft.primary().is_some()))
        && primary(engine).is_some()
}

/// The other members of this node's group.
pub(super) fn members(engine: &Engine) -> Vec<Contact> {
    let others =
        engine.directory.iter().flat_map(|it| it.members.iter().filter(|member| member.disk != it.own));
    others.map(|it| Contact::in_own_shard(engine, &it.address.host, it.address.port)).collect()
}

/// The nodes whose changes the stream does not bring at once, and which it does not bring this node's.
pub(super) fn partners(engine: &Engine) -> Vec<Contact> {
    let mut all = Vec::from_iter(primary(engine));
    if all.is_empty() && !engine.is_serving_group() {
        all = members(engine);
    }
    if engine.is_in_cluster() && !has_link(engine) {
        all.extend(engine.live_primaries().iter().map(|shard| Contact::of_shard(engine, shard)));
    }
    all.sort();
    all.dedup();
    all
}
