//! Asks replicas of Redis and Valkey which commands they have.

use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::{Greeting, Value};
use seawall_engine::replication::Question;
use seawall_runtime::Runtime;

use crate::peer::Peer;
use crate::shared::Shared;

/// A command that the replica may lack waits at most this long for the answer.
const TIMEOUT: Duration = Duration::from_secs(2);
const REPLY_BYTES_MAX: usize = 1 << 20;

/// Begins the questions that are due.
pub(crate) fn ask_replicas<R: Runtime>(shared: &Rc<Shared<R>>) {
    for question in shared.engine.borrow_mut().replication.take_questions_to_replicas(R::now()) {
        let shared = shared.clone();
        R::spawn(async move {
            let names = R::timeout(TIMEOUT, commands_of(&shared, &question)).await.flatten();
            shared.engine.borrow_mut().on_replica_commands(&question, names.ok());
            shared.deliver();
        });
    }
}

async fn commands_of<R: Runtime>(shared: &Shared<R>, question: &Question) -> io::Result<BTreeSet<Vec<u8>>> {
    let (host, port) = question.place.clone();
    if port == 0 {
        return Err(io::ErrorKind::AddrNotAvailable.into());
    }
    let (peer, login) = {
        let config = &shared.engine.borrow().config;
        let (source, dialler) = (config.bind_source_addr.clone(), shared.tls.dialler(config.tls.replication));
        let mut login = Greeting::default();
        if question.may_log_in {
            login.authenticate(&config.masteruser, &config.masterauth.0);
        }
        (Peer { host, port, source, known: None, timeout: TIMEOUT, dialler }, login)
    };
    let mut connection = peer.connect::<R>().await?;
    if !login.names().is_empty() {
        // A replica without a password refuses the login, and still answers the question.
        connection.send(login.bytes()).await?;
        connection.line().await?;
    }
    let reply = connection.request(&["COMMAND", "LIST"], REPLY_BYTES_MAX).await?;
    let names = reply.as_values().ok_or(io::ErrorKind::InvalidData)?;
    Ok(names.iter().filter_map(Value::as_bytes).map(<[u8]>::to_ascii_lowercase).collect())
}
