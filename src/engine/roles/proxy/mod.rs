//! The primary's part of "one address". [`seawall_ha::proxy`] has the design, and the proxy's part.
//!
//! A client of a proxy is an ordinary *forwarded session* here, so gates, users and limits apply unchanged. Its output
//! leaves in frames. What must hold:
//!
//! - The reply of a request with effects is logged in the same atomic batch, with all earlier output that the proxy may lack.
//! - A connection has one session at most. The next one begins only when nothing of the earlier one can run.
//! - A session that cannot be restored exactly is closed.
//!
//! | file | what it does |
//! |---|---|
//! | `state`, `forwarded`, `forwarding` | what the engine keeps for all proxies, and for one session |
//! | `registering`, `attaching` | the subcommands of PROXY |
//! | `gate` | which requests of a forwarded session are refused or delayed |
//! | `running` | runs its requests, and finds out how each has ended |
//! | `joining` | lets the writes of a pipeline share a note |
//! | `framing` | makes frames and notes of its output |
//! | `restoring`, `channels` | give a new session the state of the former one, unless it has missed messages |
//! | `scripts`, `cursors`, `calls` | let EVALSHA, SCAN and subscribers go on at the next primary |
//! | `upkeep` | drops silent proxies, and applies notes |
//! | `routing` | at a proxy: where a request belongs in a strong cluster |

mod attaching;
mod calls;
mod channels;
mod cursors;
pub(crate) mod forwarded;
mod forwarding;
mod framing;
pub(crate) mod gate;
mod joining;
mod registering;
mod restoring;
mod routing;
mod running;
mod scripts;
mod state;
pub(crate) mod upkeep;

pub use attaching::{Attachment, attach};
pub use cursors::CursorTag;
pub use forwarding::Forwarding;
pub use registering::{Credentials, register, renew, report, slot_map};
pub use routing::route;
pub(crate) use scripts::on_flush;
pub use state::{GroupFigures, OwnFigures, Proxies};
pub use upkeep::tick;
