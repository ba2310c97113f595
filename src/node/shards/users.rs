//! Sends the shared users to the primary of another shard, as far as its own differ.

use std::rc::Rc;

use seawall_base::protocol::client::Value;
use seawall_engine::Failure;
use seawall_engine::access::SharedUsers;
use seawall_engine::shards::Shard;
use seawall_runtime::Runtime;

use super::links::{ask_without_select, wait_for_commit};
use crate::shared::Shared;

pub(super) async fn exchange<R: Runtime>(shared: &Rc<Shared<R>>, shard: &Shard) -> Result<(), Failure> {
    let check = SharedUsers::of(&shared.engine.borrow()).check_request();
    let Value::Array(digests) = checked(ask_without_select(shared, shard, &check).await?)? else {
        return Ok(());
    };
    // No commit covers the changes of a transaction whose script is suspended.
    let engine = || Some(shared.engine.borrow()).filter(|engine| !engine.is_script_suspended());
    let requests =
        engine().map(|engine| SharedUsers::of(&engine).merge_requests(&digests)).unwrap_or_default();
    if !requests.is_empty() {
        wait_for_commit(shared).await?;
    }
    // A user that does not fit there must not hold up the revocations behind it.
    let mut result = Ok(());
    for request in requests {
        result = result.and(checked(ask_without_select(shared, shard, &request).await?).map(drop));
    }
    result
}

fn checked(reply: Value) -> Result<Value, Failure> {
    match reply {
        Value::Error(text) => Err(Failure::new(text)),
        reply => Ok(reply),
    }
}
