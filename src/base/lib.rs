//! What every other crate of Seawall stands on, and all that a tool needs to talk to a server.

pub mod address;
#[doc(hidden)]
pub mod codec;
#[doc(hidden)]
pub mod disk;
pub mod hash_slot;
pub mod probe;
pub mod process;
pub mod protocol;
mod released;
pub mod saves;
pub mod send_queue;
pub mod text;
pub mod thresholds;
pub mod time;
pub mod work;
