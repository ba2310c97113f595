//! Bloom and cuckoo filters, count-min sketches, top-k and t-digests.
//!
//! Each sketch hashes and places items exactly as Redis does, so a loaded one gives the same answers and goes on in
//! the same way. The folder of a type has its algorithm and its encodings; `commands/` has all that clients see.

pub mod bloom;
mod chunks;
mod commands;
pub mod count_min;
pub mod cuckoo;
mod fields;
mod hash;
mod pages;
mod room;
pub mod t_digest;
#[cfg(test)]
mod tests;
pub mod top_k;
mod work;

pub use chunks::Misfit;
pub use commands::{COMMANDS, MODULE};
pub use fields::BadHeader;
pub use room::{NoRoom, Room};
