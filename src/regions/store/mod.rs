//! The cells of all keys. They stand beside the values, which stay as on a plain server, so reads do not look at them.
//!
//! `recording.rs` follows a command that has changed a value here. `applying.rs` changes the value for an operation from
//! elsewhere. Both must leave the same cells.

mod applying;
mod element;
mod files;
mod head;
mod lists;
mod pending;
mod record;
mod recording;
mod state;
mod tables;
mod tombstones;
mod values;
mod view;
pub(crate) mod walk;

pub use applying::{Changes, Data};
pub use files::{CELLS_AUX, Loading, STATE_AUX, Saving};
pub use lists::ListEdit;
pub use record::Record;
pub use recording::Recorder;
pub use state::Store;
pub use tombstones::Tombstone;
