//! JSON documents, with the commands, replies and files of RedisJSON.
//!
//! From the top down: `commands`; `reader`; `loading` and `document`, which join the engine; `formats`; `stored`.
//! Paths are the crate `seawall-jsonpath`.

mod commands;
mod document;
mod formats;
mod loading;
#[doc(hidden)]
pub mod reader;
mod stored;
#[cfg(test)]
mod tests;

pub use commands::COMMANDS;
pub use document::Document;
pub use loading::LOADER;
