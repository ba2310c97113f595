//! What the engine keeps for each client: session, user, subscriptions, watched and tracked keys, what it waits for.

pub mod access;
pub(crate) mod blocking;
pub(crate) mod client;
pub mod client_line;
pub(crate) mod client_memory;
pub(crate) mod clock_jump;
mod counting;
pub(crate) mod fieldsets;
pub(crate) mod io_threads;
mod leaving;
pub(crate) mod monitor;
pub(crate) mod pending;
pub mod pubsub;
pub mod session;
mod shared_output;
pub mod test_clock;
pub mod tracking;
pub(crate) mod wait;
pub(crate) mod watch;
