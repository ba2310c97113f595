//! A program of 50f10e08. It uses what docs/reference/rust.md offered then, and what was new in that version.
//!
//! Its matches have no wildcard, and it names all fields of some structs. So a new variant or field stops
//! it from compiling.
#![allow(deprecated, reason = "it uses the names of its version")]
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "a program that uses the library")]

mod bugs;
mod client;
mod commands;
mod enums;
mod search;
mod server;
