//! Shared users. They are a part of a node's fingerprint, so all comparisons of data and files cover them.
//!
//! | file | what it has |
//! |---|---|
//! | `rotations` | changes of passwords, and what a login may then get |
//! | `logins` | logins, also at members that are being elected |
//! | `revocations` | revocations at any node, which must hold there at once and everywhere in the end |
//! | `exchange` | what must hold between nodes |

mod exchange;
mod logins;
pub(super) mod revocations;
mod rotations;

use std::time::Duration;

use seawall_engine::Call;
use seawall_runtime::Runtime;

use super::Clients;
use crate::runtime::SimRuntime;
pub(crate) use exchange::check_agreement;
pub use rotations::{rotate_password, set_old_copy};

const PAUSE_MAX: Duration = Duration::from_millis(500);

pub(super) fn after_command(name: &str, call: &Call<'_>) {
    match name {
        "auth" => logins::after_login(call),
        "cluster|reset" => exchange::after_reset(),
        "replicaof" | "slaveof" => revocations::after_replicaof(call),
        _ => {}
    }
}

pub(super) async fn work(clients: Clients) {
    SimRuntime::spawn(logins::aim_at_elections(clients.clone()));
    SimRuntime::spawn(exchange::create_and_delete(clients.clone()));
    SimRuntime::spawn(revocations::grant_and_revoke(clients.clone()));
    let mut random = clients.sim.random("users", 0);
    loop {
        clients.pause(&mut random, PAUSE_MAX).await;
        let (node, choice) = (clients.choose_server(&mut random), random.bits());
        match random.percent(40) {
            true => rotate_password(&clients.sim, (node, clients.servers[node]), choice).await,
            false => SimRuntime::spawn(logins::log_in(clients.clone(), node, choice)),
        }
    }
}
