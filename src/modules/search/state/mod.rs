//! The catalog as the engine sees it.

mod figures;
mod files;
pub mod gossip;
mod hooks;
mod steps;
