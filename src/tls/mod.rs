//! Makes rustls's configurations from the parameters of TLS, and judges certificates.
//!
//! Files and the time come from the caller. Only the random numbers of handshakes are the system's; no decision depends
//! on them. `node/wire/` has the connections.

mod certificate;
mod chain;
mod choices;
mod context;
mod keys;
mod sessions;
mod trust;

pub use certificate::Certificate;
pub use context::{Context, Files, Material};
pub use sessions::Clock;
