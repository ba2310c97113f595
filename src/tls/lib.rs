//! Makes rustls's configurations from the parameters of TLS, and judges certificates.
//!
//! Files and the time come from the caller. Only the random numbers of handshakes are the system's; no
//! decision depends on them. `node/wire/` has the connections.

mod certificate;
mod chain;
mod choices;
mod client;
mod context;
mod der;
mod key_exchange;
mod keys;
mod lenient;
mod material;
mod names;
mod reasons;
mod server_name;
mod sessions;
mod signing;
mod trust;
mod uses;

pub use certificate::Certificate;
pub use client::{ClientFiles, Verification};
pub use context::Context;
pub use material::{Files, Material};
pub use reasons::explain;
pub use server_name::NameHider;
pub use sessions::Clock;
