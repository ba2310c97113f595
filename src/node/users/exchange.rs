//! Merges the shared users of this node and another one, as far as they differ.

use std::rc::Rc;

use seawall_base::protocol::client::Value;
use seawall_engine::Failure;
use seawall_engine::access::{SharedUsers, publish_users, update_accounts};
use seawall_runtime::Runtime;

use super::file::save_if_due;
use super::peers::Contact;
use crate::clock::now;
use crate::effects::flush_effects;
use crate::shared::Shared;

/// Sends first, since that is how this node's revocations leave it.
pub(crate) async fn exchange<R: Runtime>(shared: &Rc<Shared<R>>, other: &Contact) -> Result<(), Failure> {
    let digests = check(shared, other).await?;
    let (requests, mut result) = (SharedUsers::of(&shared.engine.borrow()).merge_requests(&digests), Ok(()));
    // A user that does not fit there must not hold up the revocations behind it.
    for request in &requests {
        result = result.and(checked(other.ask(shared, request).await?).map(drop));
    }
    let digests = if requests.is_empty() { digests } else { check(shared, other).await? };
    result.and(fetch(shared, other, &digests).await)
}

/// The other's digests, unless all are equal.
async fn check<R: Runtime>(shared: &Shared<R>, other: &Contact) -> Result<Vec<Value>, Failure> {
    let request = SharedUsers::of(&shared.engine.borrow()).check_request();
    Ok(checked(other.ask(shared, &request).await?)?.as_values().unwrap_or_default().to_vec())
}

async fn fetch<R: Runtime>(
    shared: &Rc<Shared<R>>,
    other: &Contact,
    digests: &[Value],
) -> Result<(), Failure> {
    let (requests, mut result) = (SharedUsers::of(&shared.engine.borrow()).list_requests(digests), Ok(()));
    for request in requests {
        // An older version lacks this request, and sends its notes by itself.
        let Value::Array(notes) = other.ask(shared, &request).await? else { break };
        shared.wait_while_frozen().await;
        result = result.and(merge(shared, &notes));
    }
    result
}

fn merge<R: Runtime>(shared: &Rc<Shared<R>>, notes: &[Value]) -> Result<(), Failure> {
    let mut engine = shared.engine.borrow_mut();
    // CLUSTER RESET has come meanwhile.
    if engine.cluster.as_ref().is_some_and(|cluster| cluster.members().nth(1).is_none()) {
        return Ok(());
    }
    let result = engine.shared_users.merge(notes.iter().filter_map(Value::as_bytes));
    drop(engine);
    pass_on(shared);
    result
}

/// Puts what this node knows into force, into its data and into its file, as far as each is possible now.
pub(super) fn pass_on<R: Runtime>(shared: &Rc<Shared<R>>) {
    let mut engine = shared.engine.borrow_mut();
    let changes = engine.changes;
    update_accounts(&mut engine, None);
    publish_users(&mut engine, now::<R>());
    let has_published = engine.changes != changes;
    drop(engine);
    if has_published {
        flush_effects(shared);
    }
    shared.deliver();
    save_if_due(shared);
}

fn checked(reply: Value) -> Result<Value, Failure> {
    match reply {
        Value::Error(text) => Err(Failure::new(text)),
        reply => Ok(reply),
    }
}
