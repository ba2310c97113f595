//! Moves the data of hash slots, in both kinds of cluster. It knows neither who owns a slot nor how servers talk.
//!
//! The source *exports* a snapshot of the slots, and then their changes since that instant. When the target is near, the
//! source *freezes* the slots and sends the rest. The target *imports* all that into *hidden* slots. In the end one of
//! them *trims* its copy.
//!
//! | file | what it has |
//! |---|---|
//! | `exporting.rs` | the life of an export |
//! | `snapshot.rs` | its snapshot, and how that gives way to saves |
//! | `definitions.rs` | the definitions of indexes |
//! | `filter.rs` | which effects and values the target gets |
//! | `throttle.rs`, `gate.rs` | which requests wait for the target, or for the end of the freeze |
//! | `importer.rs`, `importing.rs` | the target's side |
//! | `hidden.rs`, `trimming.rs` | hiding and removing the keys of slots |

mod definitions;
mod exporting;
mod filter;
pub(crate) mod gate;
mod hidden;
mod importer;
mod importing;
mod snapshot;
pub(crate) mod state;
mod throttle;
mod trimming;

pub use importer::Importer;
pub use importing::Imported;
pub use snapshot::Exported;
pub use state::{Freeze, Peer};
pub use trimming::SlotsSize;

pub use super::migration::Decoding;
