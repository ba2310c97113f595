//! Sends a query to the other shards of the cluster, over the connections that MIGRATE keeps.

use std::time::Duration;

use seawall_base::protocol::client::{Decoder, Value, encode};
use seawall_engine::session::SessionHandle;
use seawall_engine::shards::{Shard, ShardAnswer, ShardQuery};
use seawall_engine::{Failure, Migration};
use seawall_runtime::Runtime;

use super::long_read;
use super::migrate::connect;
use super::peer::Connection;
use super::shared::Shared;

/// How long a shard may be silent, as in Redis.
const TIMEOUT: Duration = Duration::from_secs(5);

/// What the other shards have sent so far.
#[derive(Default)]
struct Gathered {
    answers: Vec<ShardAnswer>,
    decoder: Decoder,
}

/// Runs a client's query, and adds its reply. Other clients are served between the steps.
pub(super) async fn run<R: Runtime>(
    shared: &Shared<R>,
    query: &ShardQuery,
    client: SessionHandle,
    output: &mut Vec<u8>,
) {
    let answers = gather(shared, query, client).await;
    shared.engine.borrow_mut().answer_shard_query(client, answers, output);
    long_read::finish(shared, client, output).await;
}

/// After a failure, large replies are freed on another thread.
async fn gather<R: Runtime>(
    shared: &Shared<R>,
    query: &ShardQuery,
    client: SessionHandle,
) -> Result<Vec<ShardAnswer>, Failure> {
    let mut gathered = Gathered::default();
    let Err(failure) = ask_all(shared, query, client, &mut gathered).await else {
        return Ok(gathered.answers);
    };
    let own = shared.engine.borrow_mut().take_own_part_if_large(client);
    if own.is_some() {
        _ = R::blocking(move || drop((own, gathered))).await;
    }
    Err(failure)
}

/// All requests leave before the first reply is read, so the shards work at the same time.
async fn ask_all<R: Runtime>(
    shared: &Shared<R>,
    query: &ShardQuery,
    client: SessionHandle,
    Gathered { answers, decoder }: &mut Gathered,
) -> Result<(), Failure> {
    let (requests, mut asked) = (requests(query), Vec::new());
    for shard in &query.shards {
        let mut connection = open(shared, shard).await.map_err(|why| failure(shard, &why))?;
        connection.send(&requests).await.map_err(|why| failure(shard, &why))?;
        asked.push((shard, connection));
    }
    long_read::repeat(shared, client, |engine| engine.step_own_part(client)).await;
    shared.engine.borrow().check_own_part(client)?;
    let count = |part: &[u8]| shared.engine.borrow_mut().count_shard_reply(client, part);
    for (shard, mut connection) in asked {
        let replies = replies(shard, &mut connection, decoder, &count).await?;
        shared.targets.borrow_mut().keep(&target(shared, shard), connection);
        answers.push(ShardAnswer::of_replies(shard, replies).map_err(|refusal| refused(shard, refusal))?);
    }
    Ok(())
}

/// The mode that the last request sets ends with the first request of the next query.
fn requests(query: &ShardQuery) -> Vec<u8> {
    let mut requests = Vec::new();
    encode(&mut requests, &["CLUSTER", "LOCAL"]);
    encode(&mut requests, &query.words);
    encode(&mut requests, &["CLUSTER", "LOCAL"]);
    requests
}

async fn open<R: Runtime>(shared: &Shared<R>, shard: &Shard) -> Result<Connection<R>, Failure> {
    let target = target(shared, shard);
    let kept = shared.targets.borrow_mut().take(&target).filter(Connection::is_idle);
    match kept {
        Some(connection) => Ok(connection),
        None => connect(shared, &target).await,
    }
}

/// A shard, with the credentials of replication.
fn target<R: Runtime>(shared: &Shared<R>, shard: &Shard) -> Migration {
    let config = &shared.engine.borrow().config;
    let mut credentials = vec![config.masteruser.clone().into_bytes(), config.masterauth.0.clone()];
    credentials.retain(|word| !word.is_empty() && !config.masterauth.0.is_empty());
    Migration { target: shard.address.clone(), credentials, timeout: TIMEOUT, ..Migration::default() }
}

/// Counts bytes that have arrived, or refuses them.
type Count<'a> = &'a dyn Fn(&[u8]) -> Result<(), Failure>;

async fn replies<R: Runtime>(
    shard: &Shard,
    connection: &mut Connection<R>,
    decoder: &mut Decoder,
    count: Count<'_>,
) -> Result<[Value; 3], Failure> {
    *decoder = Decoder::default();
    let mut replies = [const { Value::Null }; 3];
    for reply in &mut replies {
        *reply = next(shard, connection, decoder, count).await?;
    }
    Ok(replies)
}

async fn next<R: Runtime>(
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
        connection.fill().await.map_err(|why| failure(shard, &why))?;
        R::yield_now().await;
    }
}

/// Errors after which clients of a cluster try again stay as they are. Others must not be taken for the client's own.
fn refused(shard: &Shard, refusal: Failure) -> Failure {
    match refusal.code() {
        "TRYAGAIN" | "CLUSTERDOWN" | "LOADING" => refusal,
        _ => failure(shard, &refusal),
    }
}

fn failure(Shard { address: (host, port), .. }: &Shard, why: &dyn std::fmt::Display) -> Failure {
    let why = why.to_string().replace("ERR Target instance replied with error: ", "");
    let is_login = ["NOAUTH", "NOPERM", "WRONGPASS"].iter().any(|code| why.starts_with(code));
    let advice = if is_login { " (shards ask each other with masteruser and masterauth)" } else { "" };
    Failure::new(format!("ERR The shard at {host}:{port} has not answered the query: {why}{advice}"))
}
