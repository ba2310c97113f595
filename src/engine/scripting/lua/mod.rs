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
//! `rawset`, `setmetatable` and `table.insert` support these tables. Errors of built-in functions reach Lua
//! as opaque values; `pcall`, `xpcall` and `coroutine.resume` replace them by what Redis raises there. The
//! libraries `cjson`, `cmsgpack`, `struct` and `bit` are written in Rust, and behave like those of Redis.
//!
//! What must hold:
//!
//! - A script is isolated. It has no files, processes, clocks or bytecode, and no state that outlives it:
//!   what scripts share is read-only.
//! - The same scripts with the same replies give the same results. Memory addresses are the exception. Lua
//!   shows them in `tostring` of a table, and they decide the iteration order of a table that has tables as
//!   keys.

mod bit;
mod bridge;
mod call;
mod callback;
mod cjson;
mod cmsgpack;
mod convert;
mod exchange;
mod globals;
mod machine;
mod raise;
mod random;
mod redis;
mod register;
mod stack;
mod structs;
mod unpack;
mod vm;

pub use exchange::{Errors, LibraryFunction, Limits, Outcome, Run, Thrown};
pub use machine::{Machine, Step};

/// The machine's number for a compiled script or registered function.
pub type CodeId = usize;
