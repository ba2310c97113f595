//! Merges the shared users of this node and another one, as far as they differ.

use std::rc::Rc;

use seawall_base::protocol::client::Value;
use seawall_engine::Failure;
use seawall_engine::access::{Partner, Place, SharedUsers, Snapshot, publish_users, update_accounts};
use seawall_ha::replication::Start;
use seawall_runtime::Runtime;

use super::file::save_if_due;
use super::peers::{self, Contact};
use crate::clock::now;
use crate::effects::flush_effects;
use crate::shared::Shared;

/// Sends first, since that is how this node's revocations leave it.
pub(crate) async fn exchange<R: Runtime>(shared: &Rc<Shared<R>>, other: &Contact) -> Result<(), Failure> {
    let digests = check(shared, other).await?;
    if digests.is_empty() {
        return Ok(());
    }
    let partner = meet(shared, other).await?;
    let requests =
        read(shared, |users, place| users.addressed_to(place, partner, users.merge_requests(&digests)));
    let mut result = Ok(());
    // A user that does not fit there must not hold up the revocations behind it.
    for request in &requests {
        result = result.and(checked(other.ask(shared, request).await?).map(drop));
    }
    let digests = if requests.is_empty() { digests } else { check(shared, other).await? };
    result.and(fetch(shared, (other, partner), &digests).await)
}

/// Fails if the other node is of another deployment, and neither has to join the other's.
async fn meet<R: Runtime>(shared: &Rc<Shared<R>>, other: &Contact) -> Result<Partner, Failure> {
    let met = introduce(shared, other).await?;
    if met.is_ok() {
        return met;
    } else if shared.engine.borrow().is_in_cluster() {
        // That node may lack the password with which it would ask here.
        checked(other.ask(shared, &read(shared, SharedUsers::invitation)).await?)?;
        return introduce(shared, other).await?;
    }
    let mut engine = shared.engine.borrow_mut();
    if peers::has_link(&engine) && peers::primary(&engine).as_ref() == Some(other) {
        engine.shared_users.on_foreign_primary();
    }
    drop(engine);
    pass_on(shared);
    met
}

/// The outer error is that of the request, and the inner one the verdict.
async fn introduce<R: Runtime>(
    shared: &Rc<Shared<R>>,
    other: &Contact,
) -> Result<Result<Partner, Failure>, Failure> {
    let (request, departures) =
        read(shared, |users, place| (users.get_request(place, &[]), users.departures()));
    let reply = checked(other.ask(shared, &request).await?)?;
    shared.wait_while_frozen().await;
    if shared.engine.borrow().shared_users.departures() != departures {
        return Err(Failure::fixed("TRYAGAIN This node has joined another deployment meanwhile"));
    }
    Ok(take(shared, |users, place| users.on_get_reply(place, reply.as_values().unwrap_or_default())))
}

fn read<R: Runtime, T>(shared: &Shared<R>, read: impl FnOnce(&SharedUsers, &Place) -> T) -> T {
    let engine = shared.engine.borrow();
    read(&engine.shared_users, &Place::of(&engine))
}

/// The other's digests, unless all are equal.
async fn check<R: Runtime>(shared: &Shared<R>, other: &Contact) -> Result<Vec<Value>, Failure> {
    let request = SharedUsers::of(&shared.engine.borrow()).check_request();
    Ok(checked(other.ask(shared, &request).await?)?.as_values().unwrap_or_default().to_vec())
}

async fn fetch<R: Runtime>(
    shared: &Rc<Shared<R>>,
    (other, partner): (&Contact, Partner),
    digests: &[Value],
) -> Result<(), Failure> {
    let requests =
        read(shared, |users, place| users.addressed_to(place, partner, users.list_requests(digests)));
    let mut result = Ok(());
    for request in requests {
        // An older version lacks this request, and sends its notes by itself.
        let Value::Array(notes) = other.ask(shared, &request).await? else { break };
        shared.wait_while_frozen().await;
        result = result.and(take(shared, |users, place| users.on_list_reply(place, partner, &notes)));
    }
    result
}

/// Passes on what `take` adds to the users.
fn take<R: Runtime, T>(
    shared: &Rc<Shared<R>>,
    take: impl FnOnce(&mut SharedUsers, &Place) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let mut engine = shared.engine.borrow_mut();
    // CLUSTER RESET has come meanwhile.
    if engine.cluster.as_ref().is_some_and(|cluster| cluster.members().nth(1).is_none()) {
        return Err(Failure::fixed("TRYAGAIN This node knows no other node"));
    }
    let place = Place::of(&engine);
    let result = take(&mut engine.shared_users, &place);
    drop(engine);
    pass_on(shared);
    result
}

/// Call it before a replica loads the snapshot of a primary that has started in this way.
pub(crate) fn expect_snapshot<R: Runtime>(shared: &Shared<R>, start: Option<Start>) {
    let mut engine = shared.engine.borrow_mut();
    let is_of_emptied_primary = engine.followed_primary().is_some() && start.is_some_and(|it| !it.has_loaded);
    let is_in_cluster = engine.is_in_cluster();
    engine.shared_users.expect_snapshot(Snapshot { is_in_cluster, is_of_emptied_primary });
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
