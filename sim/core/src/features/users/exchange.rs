//! Nodes exchange their users. In the end they agree, and the exchange undoes no deletion.

use std::cell::Cell;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_engine::Engine;
use seawall_engine::access::SharedUsers;

use super::revocations::check_spread;
use crate::deployment::{Deployment, Number};
use crate::events::Rule;
use crate::features::clients::{Clients, last_reply, send_once};
use crate::features::{count, is_on};
use crate::random::Random;
use crate::session::words;
use crate::variation::Feature;
use crate::{replies, server};

const STAYS_DELETED: Rule =
    Rule::new("stays-deleted", "A deleted user does not return, whatever data the node loads.").of("P20");

/// Longer than the time between two exchanges.
const PAUSE_MAX: Duration = Duration::from_millis(2500);

thread_local!(static RESETS: Cell<u64> = const { Cell::new(0) });

/// CLUSTER RESET forgets users, deletions and revocations.
pub(super) fn after_reset() {
    RESETS.set(RESETS.get() + 1);
}

pub(super) fn has_reset() -> bool {
    RESETS.get() > 0
}

/// Checks that all these copies know the same users, that their data have them, and that no revoked password is valid.
pub(crate) fn check_agreement(deployment: &Deployment, copies: &[Vec<Number>]) -> Result<(), String> {
    let nodes = if is_on(Feature::Users) { copies.concat() } else { Vec::new() };
    check_spread(deployment, &nodes)?;
    let digests =
        |engine: &Engine| (SharedUsers::of(engine).known_digest(), SharedUsers::of(engine).digest());
    let running =
        Vec::from_iter(nodes.iter().filter_map(|node| Some((*node, deployment.inspect(*node, digests)?))));
    match running.iter().find(|(_, (known, in_data))| *known != running[0].1.0 || known != in_data) {
        Some((node, _)) => {
            Err(format!("node {node} has other users than its data, or than node {}", running[0].0))
        }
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
    let departures = || server::inspect(clients.servers[node], |engine| SharedUsers::of(engine).departures());
    let loads = || (clients.life(node), RESETS.get(), departures());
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
