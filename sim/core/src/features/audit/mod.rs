//! The audit log. A client sends commands that each have a new *marker* as their key, argument or user name, and the
//! file of the process that has answered must have each marker once.

mod client;
mod invariant;

pub(super) use client::work;
pub(super) use invariant::watch;

/// Each marker has this, and nothing else does.
const MARK: &str = "}audited";

/// The value of one of the audit log's parameters.
fn parameter(engine: &seawall_engine::Engine, name: &str) -> String {
    let (_, value) = engine.config.get(&[name.as_bytes()]).pop().expect("the parameter exists");
    String::from_utf8_lossy(&value).into_owned()
}
