//! Asks the other shards a question on which a client's write depends.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_engine::Failure;
use seawall_engine::session::SessionHandle;
use seawall_engine::shards::{OpenProbe, Shard};
use seawall_runtime::Runtime;

use super::links::{ask_one, failure, is_refused_login};
use crate::shared::Shared;

const AT_ONCE: Duration = Duration::from_millis(500);

/// Does nothing unless the client's request has a question.
pub(crate) async fn probe<R: Runtime>(shared: &Rc<Shared<R>>, client: SessionHandle) {
    let Some(probe) = OpenProbe::take(&mut shared.engine.borrow_mut(), client) else { return };
    let (words, mut answers) = (&probe.query.words, Vec::new());
    if probe.is_about_users {
        answers.extend(Box::pin(crate::users::answer_probe(shared, words)).await.into_iter().map(Ok));
    }
    for shard in &probe.query.shards {
        answers.extend(Box::pin(ask(shared, shard, words)).await);
    }
    probe.end(&mut shared.engine.borrow_mut(), answers);
}

/// A kept connection may have been closed just now. So a shard that fails at once is asked a second time.
async fn ask<R: Runtime>(
    shared: &Shared<R>,
    shard: &Shard,
    words: &[Vec<u8>],
) -> Option<Result<Value, Failure>> {
    let began = R::now();
    match judged(shard, ask_one(shared, shard, words).await) {
        None if R::now() - began < AT_ONCE => judged(shard, ask_one(shared, shard, words).await),
        answer => answer,
    }
}

/// `None` for a silent shard.
fn judged(shard: &Shard, reply: Result<Value, Failure>) -> Option<Result<Value, Failure>> {
    match reply {
        Ok(Value::Error(text)) if text.starts_with(b"ERR unknown ") => {
            Some(Err(failure(shard, &"it is another kind of server, or an older version")))
        }
        Ok(Value::Error(text)) if is_refused_login(&String::from_utf8_lossy(&text)) => {
            Some(Err(failure(shard, &String::from_utf8_lossy(&text))))
        }
        Err(why) if !is_refused_login(&why.to_string()) => None,
        other => Some(other),
    }
}
