//! Requests to other shards, over the connections that MIGRATE keeps.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::{Decoder, Value, encode};
use seawall_engine::shards::{Shard, ShardQuery};
use seawall_engine::{Failure, Migration};
use seawall_runtime::Runtime;

use crate::gate::wait_for_group;
use crate::migrate::connect;
use crate::peer::Connection;
use crate::shared::Shared;

/// How long a shard may be silent, as in Redis.
const TIMEOUT: Duration = Duration::from_secs(5);

/// All requests leave before the first reply is read, so the shards work at the same time.
pub(super) async fn send_all<'a, R: Runtime>(
    shared: &Shared<R>,
    query: &'a ShardQuery,
    db: usize,
) -> Result<Vec<(&'a Shard, Connection<R>)>, Failure> {
    let (requests, mut asked) = (requests(query), Vec::new());
    for shard in &query.shards {
        let began = R::now();
        let mut connection = open(shared, shard, db).await.map_err(|why| match why.code() {
            "IOERR" if R::now() - began < TIMEOUT / 10 => gone(shared, shard, &why),
            _ => failure(shard, &why),
        })?;
        connection.send(&requests).await.map_err(|why| broken(shared, shard, &why))?;
        asked.push((shard, connection));
    }
    Ok(asked)
}

/// A request that changes another shard waits until what it tells is committed here. A failover could undo it otherwise.
pub(super) async fn wait_for_commit<R: Runtime>(shared: &Rc<Shared<R>>) -> Result<(), Failure> {
    wait_for_group(shared)
        .await
        .then_some(())
        .ok_or(Failure::fixed("ERR This member is no longer the primary"))
}

/// Sends one request to a shard, and returns its reply.
pub(crate) async fn ask_one<R: Runtime>(
    shared: &Shared<R>,
    shard: &Shard,
    words: &[impl AsRef<[u8]>],
) -> Result<Value, Failure> {
    ask_on(shared, shard, open(shared, shard, 0).await, words).await
}

async fn ask_on<R: Runtime>(
    shared: &Shared<R>,
    shard: &Shard,
    opened: Result<Connection<R>, Failure>,
    words: &[impl AsRef<[u8]>],
) -> Result<Value, Failure> {
    let (mut connection, mut request) = (opened.map_err(|why| failure(shard, &why))?, Vec::new());
    encode(&mut request, words);
    connection.send(&request).await.map_err(|why| failure(shard, &why))?;
    let reply = next(shared, shard, &mut connection, &mut Decoder::default(), &|_| Ok(())).await?;
    keep(shared, shard, 0, connection);
    Ok(reply)
}

/// Keeps a connection whose replies have all been read.
pub(super) fn keep<R: Runtime>(shared: &Shared<R>, shard: &Shard, db: usize, connection: Connection<R>) {
    shared.targets.borrow_mut().keep(&target(shared, shard, db), connection);
}

/// The mode that the last request sets ends with the first request of the next query.
fn requests(query: &ShardQuery) -> Vec<u8> {
    let mut requests = Vec::new();
    encode(&mut requests, &["CLUSTER", "LOCAL"]);
    encode(&mut requests, &query.words);
    encode(&mut requests, &["CLUSTER", "LOCAL"]);
    requests
}

pub(super) async fn open<R: Runtime>(
    shared: &Shared<R>,
    shard: &Shard,
    db: usize,
) -> Result<Connection<R>, Failure> {
    let target = target(shared, shard, db);
    let kept = shared.targets.borrow_mut().take(&target).filter(Connection::is_idle);
    match kept {
        Some(connection) => Ok(connection),
        None => connect(shared, &target).await,
    }
}

/// A shard, with the credentials of replication.
fn target<R: Runtime>(shared: &Shared<R>, shard: &Shard, db: usize) -> Migration {
    let config = &shared.engine.borrow().config;
    let mut credentials = vec![config.masteruser.clone().into_bytes(), config.masterauth.0.clone()];
    credentials.retain(|word| !word.is_empty() && !config.masterauth.0.is_empty());
    Migration {
        target: shard.address.clone(),
        target_db: db as i64,
        credentials,
        timeout: TIMEOUT,
        ..Migration::default()
    }
}

/// Counts bytes that have arrived, or refuses them.
type Count<'a> = &'a dyn Fn(&[u8]) -> Result<(), Failure>;

pub(super) async fn replies<R: Runtime>(
    shared: &Shared<R>,
    shard: &Shard,
    connection: &mut Connection<R>,
    decoder: &mut Decoder,
    count: Count<'_>,
) -> Result<[Value; 3], Failure> {
    *decoder = Decoder::default();
    let mut replies = [const { Value::Null }; 3];
    for reply in &mut replies {
        *reply = next(shared, shard, connection, decoder, count).await?;
    }
    Ok(replies)
}

pub(super) async fn next<R: Runtime>(
    shared: &Shared<R>,
    shard: &Shard,
    connection: &mut Connection<R>,
    decoder: &mut Decoder,
    count: Count<'_>,
) -> Result<Value, Failure> {
    loop {
        count(connection.bytes())?;
        decoder.feed(connection.bytes());
        connection.pass(connection.bytes().len());
        if let Some(value) = decoder.next().map_err(|why| failure(shard, &why))? {
            return Ok(value);
        }
        connection.fill().await.map_err(|why| broken(shared, shard, &why))?;
        R::yield_now().await;
    }
}

fn broken<R: Runtime>(shared: &Shared<R>, shard: &Shard, why: &io::Error) -> Failure {
    if why.kind() == io::ErrorKind::TimedOut { failure(shard, why) } else { gone(shared, shard, why) }
}

/// A connection was closed or refused. A group does that at each failover, and a later attempt finds the new primary.
fn gone<R: Runtime>(shared: &Shared<R>, shard: &Shard, why: &dyn std::fmt::Display) -> Failure {
    let code = if shared.engine.borrow().strong.is_enabled { "TRYAGAIN" } else { "ERR" };
    Failure::new(failure(shard, why).to_string().replacen("ERR", code, 1))
}

/// Errors after which clients of a cluster try again stay as they are. Others must not be taken for the client's own.
pub(super) fn refused(shard: &Shard, refusal: Failure) -> Failure {
    match refusal.code() {
        "TRYAGAIN" | "CLUSTERDOWN" | "LOADING" => refusal,
        _ => failure(shard, &refusal),
    }
}

pub(super) fn failure(Shard { address: (host, port), .. }: &Shard, why: &dyn std::fmt::Display) -> Failure {
    let why = why.to_string().replace("ERR Target instance replied with error: ", "");
    let advice =
        if is_refused_login(&why) { " (shards ask each other with masteruser and masterauth)" } else { "" };
    Failure::new(format!("ERR The shard at {host}:{port} has not answered the query: {why}{advice}"))
}

pub(super) fn is_refused_login(why: &str) -> bool {
    ["NOAUTH", "NOPERM", "WRONGPASS"].iter().any(|code| why.contains(code))
}
