//! Reads, plays and records transcripts. `tests/transcripts/README.md` describes their notation.
//!
//! The crate touches no socket and no clock. [`Servers`] have those, in a test or in the simulator.

mod connection;
mod notation;
mod pattern;
mod player;
mod record;
mod script;
mod servers;
mod versions;
mod wire;

pub use connection::{Socket, is_ready};
pub use pattern::{Variables, substitute};
pub use player::{Played, play};
pub use record::Recording;
pub use script::{SIMULATOR, Script, Step, option_arguments};
pub use servers::{Launcher, Ports, Servers};
pub use versions::Identity;
