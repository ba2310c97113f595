//! Reads, runs and records transcripts.

pub mod notation;
pub mod pattern;
pub mod record;
pub mod runner;
pub mod script;
pub mod target;
pub mod versions;
pub mod wire;
