//! Parameters, INFO, users, filters, and the cluster.

pub mod channels;
pub mod clients;
mod cluster;
pub mod configuring;
mod declaring;
pub mod filters;
pub mod info;
mod latency;
pub mod logins;
mod parameter;
pub mod passwords;
mod permissions;
mod server_info;
mod users;

use seawall_base::time::{Monotonic, Now};
use seawall_engine::Engine;
use seawall_engine::host::Event;

use crate::ffi::Family;

pub const FAMILIES: &[Family] = &[
    ("Parameters", &[declaring::FUNCTIONS, configuring::FUNCTIONS]),
    ("INFO and LATENCY", &[server_info::FUNCTIONS, info::FUNCTIONS, latency::FUNCTIONS]),
    ("Clients", &[clients::FUNCTIONS]),
    ("Channels", &[channels::FUNCTIONS]),
    ("Users and permissions", &[users::FUNCTIONS, permissions::FUNCTIONS]),
    ("Authentication", &[logins::FUNCTIONS, passwords::FUNCTIONS]),
    ("Command filters", &[filters::FUNCTIONS]),
    ("Cluster", &[cluster::FUNCTIONS]),
];

/// Does what is due, and returns the time when more will be.
pub fn step(engine: &mut Engine, now: Now) -> Option<Monotonic> {
    server_info::note_role(engine);
    users::remove_freed(engine);
    passwords::step(engine, now)
}

/// Must be called when the modules have heard of an event.
pub fn on_event(engine: &mut Engine, event: &Event) {
    match event {
        Event::Client { client, is_connected: false } => {
            logins::on_user_change(engine, client.id);
            engine.hosting.forget_client(client.id);
            passwords::forget(client.id);
            clients::forget(client.id);
        }
        Event::Tick => cluster::note_own_id(engine),
        _ => {}
    }
}
