//! Scripts and functions. `script` has their rules, and drives the Lua machine in `lua`.

pub mod lua;
pub(crate) mod script;
