//! Sends a query to the other shards of the cluster.

mod gossip;
mod links;
mod probing;
mod rounds;

pub(super) use gossip::Gossip;
pub(super) use links::ask_one;
pub(super) use probing::probe;
pub(super) use rounds::finish;

use std::rc::Rc;

use seawall_base::protocol::client::Decoder;
use seawall_engine::Failure;
use seawall_engine::session::SessionHandle;
use seawall_engine::shards::{ShardAnswer, ShardQuery};
use seawall_runtime::Runtime;

use super::long_read;
use super::shared::Shared;
use links::{keep, refused, replies, send_all};

/// What the other shards have sent so far.
#[derive(Default)]
struct Gathered {
    answers: Vec<ShardAnswer>,
    decoder: Decoder,
}

/// Runs a client's query, and adds its reply. Other clients are served between the steps.
pub(super) async fn run<R: Runtime>(
    shared: &Rc<Shared<R>>,
    query: &ShardQuery,
    client: SessionHandle,
    output: &mut Vec<u8>,
) {
    let answers = gather(shared, query, client).await;
    shared.engine.borrow_mut().answer_shard_query(client, answers, output);
    finish(shared, client, output).await;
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

async fn ask_all<R: Runtime>(
    shared: &Shared<R>,
    query: &ShardQuery,
    client: SessionHandle,
    Gathered { answers, decoder }: &mut Gathered,
) -> Result<(), Failure> {
    let db = shared.engine.borrow().sessions[client].db;
    let asked = send_all(shared, query, db).await?;
    long_read::repeat(shared, client, |engine| engine.step_own_part(client)).await;
    shared.engine.borrow().check_own_part(client)?;
    let count = |part: &[u8]| shared.engine.borrow_mut().count_shard_reply(client, part);
    for (shard, mut connection) in asked {
        let replies = replies(shared, shard, &mut connection, decoder, &count).await?;
        keep(shared, shard, db, connection);
        answers.push(ShardAnswer::of_replies(shard, replies).map_err(|refusal| refused(shard, refusal))?);
    }
    Ok(())
}
