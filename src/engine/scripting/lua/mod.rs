//! The script machine: Lua 5.1 on a separate stack.
//!
//! [`Machine`] owns the Lua state and does one thing at a time. When a script calls a command, the machine
//! stops and returns [`Step::Call`]. Its driver runs the command and resumes the script with the reply. So
//! Lua never reaches the engine, and the machine knows neither commands nor keys.
//!
//! A script that has run for a while stops too ([`Step::Slice`]), so that other clients can be served. Then
//! it is resumed or killed.
//!
//! Scripts see empty tables, whose metatables allow reads and refuse writes. `next`, `pairs`, `rawget`,
//! `rawset`, `setmetatable` and `table.insert` support these tables. The libraries `cjson`, `cmsgpack`, `struct`
//! and `bit` are written in Rust, and behave like those of Redis. So are the functions of Lua's own libraries that
//! are unsafe or cannot be stopped in 5.1.5.
//!
//! What must hold:
//!
//! - A script is isolated. It has no files, processes or bytecode, and no state that outlives it:
//!   what scripts share is read-only.
//! - No script ends the process. Its memory is bounded (`heap.rs`), and it can be suspended and stopped
//!   (`progress.rs`).
//! - The same scripts with the same replies give the same results. `os.clock` and memory addresses are the
//!   exceptions. Lua shows addresses in `tostring` of a table, and they decide the iteration order of a table that has
//!   tables as keys.

mod base;
mod bit;
mod buffer;
mod call;
mod cjson;
mod cmsgpack;
mod convert;
mod exchange;
mod frame;
mod globals;
mod heap;
mod machine;
mod pace;
mod progress;
mod random;
mod redis;
mod register;
mod result;
mod stack;
mod strings;
mod structs;
mod tables;
#[cfg(test)]
mod tests;
mod trigger;
mod vm;

pub use exchange::{Errors, LibraryFunction, Limits, Outcome, Run, Thrown};
pub(crate) use exchange::{LibraryTrigger, OldForm};
pub use machine::{Machine, Step};
pub(crate) use pace::UNSUSPENDED_MAX;

/// The machine's number for a compiled script or registered function.
pub type CodeId = usize;
