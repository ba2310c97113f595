//! The C API for modules of Redis and Valkey. It implements the engine's [`Host`](seawall_engine::host::Host), which
//! has the rules. This crate only translates, and is not simulated.
//!
//! A module finds every function through the first word of a context, so the program exports no symbol. The functions
//! are in `api/`, a file for each family. They rely on a module to pass what the API prescribes: their parameters are
//! references, boxes, and the wrappers of `ffi`. All state belongs to the process, as that of modules does.
#![allow(unsafe_code, reason = "modules are C")]
#![allow(clippy::disallowed_methods, reason = "modules have threads and processes of their own")]

mod api;
mod blocked;
mod context;
mod ffi;
mod heap;
mod host;
mod loading;
mod lock;
mod module;
mod output;
mod process;
mod scope;
mod text;
mod wake;

#[doc(hidden)]
pub use api::{events::server_events, function_names};
pub use host::{new_host, shut_down};
pub use lock::SLEEP_HOOKS;
