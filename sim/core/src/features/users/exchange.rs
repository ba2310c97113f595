//! The shards of a cluster exchange their users. In the end they agree, and the exchange undoes no deletion.

use std::cell::Cell;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_engine::access::SharedUsers;

use crate::deployment::{Deployment, Number};
use crate::events::Rule;
use crate::features::clients::{Clients, last_reply, send_once};
use crate::features::{count, is_on};
use crate::random::Random;
use crate::session::words;
use crate::variation::Feature;
use crate::{probe, replies};

const STAYS_DELETED: Rule =
    Rule::new("stays-deleted", "A deleted user does not return, unless the node loads other data.");

/// Longer than the time between two exchanges.
const PAUSE_MAX: Duration = Duration::from_millis(2500);

thread_local!(static RESETS: Cell<u64> = const { Cell::new(0) });

/// CLUSTER RESET forgets deletions, as a load does.
pub(super) fn after_reset() {
    RESETS.set(RESETS.get() + 1);
}

/// Checks that these primaries have the same users, versions and deletions.
pub(crate) fn check_agreement(deployment: &Deployment, primaries: &[Number]) -> Result<(), String> {
    let digest = |node: Number| deployment.inspect(node, |engine| SharedUsers::of(engine).digest());
    match primaries.windows(2).find(|pair| is_on(Feature::Users) && digest(pair[0]) != digest(pair[1])) {
        Some(pair) => Err(format!("the shards of nodes {pair:?} have different users")),
        None => Ok(()),
    }
}

/// Each user is created only once, so no client can be the reason for its return.
pub(super) async fn create_and_delete(clients: Clients) {
    let mut random = clients.sim.random("deleted users", 0);
    for name in (0_u64..).map(|number| format!("guest{number}")) {
        clients.pause(&mut random, PAUSE_MAX / 5).await;
        let contested = words(&["ACL", "SETUSER", "contested", "resetkeys", &format!("~{name}")]);
        send_once(clients.choose_server(&mut random), &[words(&["ACL", "SETUSER", &name, "on"]), contested])
            .await;
        clients.pause(&mut random, PAUSE_MAX / 5).await;
        delete_and_check(&clients, &name, &mut random).await;
    }
}

async fn delete_and_check(clients: &Clients, name: &str, random: &mut Random) -> Option<()> {
    let node = clients.choose_server(random);
    let loads = || {
        (
            clients.life(node),
            RESETS.get(),
            probe::times_met(clients.servers[node], "users: a load replaces them"),
        )
    };
    let before = loads();
    last_reply(&send_once(node, &[words(&["ACL", "DELUSER", name])]).await)
        .filter(|it| **it == Value::Integer(1))?;
    clients.pause(random, PAUSE_MAX).await;
    let outcome = send_once(node, &[words(&["ACL", "GETUSER", name])]).await;
    let reply = last_reply(&outcome).filter(|it| it.as_error().is_none() && loads() == before)?;
    count("deleted users judged");
    let text = format!("the deleted user {name} has returned");
    (*reply != Value::Null).then(|| replies::accuse(clients.servers[node], STAYS_DELETED.broken(text)))
}
