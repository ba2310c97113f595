//! Applies the faults of a schedule (see `seawall_scenario`) to a deployment.
//!
//! A new fault needs a variant of `seawall_scenario::Harm`, a function that applies it and returns how to
//! revert it, and a line in `injector.rs` that calls this function.

mod applied;
mod backups;
mod clocks;
mod disks;
mod injector;
mod links;
mod members;
mod moves;
mod procedures;
mod processes;
mod replacements;

pub(crate) use injector::completed_moves;
pub use injector::{Nemesis, Window};
