//! Clients of real servers. [`Connection`] is one socket. [`Session`] is a client as applications have it,
//! which finds the right server. [`Outcome`] is what a client may conclude from a reply.

mod connection;
mod endpoints;
mod login;
mod outcome;
mod session;
mod slots;

pub use connection::{Connection, Fields, Words, refuse};
pub use endpoints::Endpoints;
pub use login::{Passwords, log_in_with};
pub use outcome::Outcome;
pub use seawall_scenario::State;
pub use session::{Answer, Session, Way};
