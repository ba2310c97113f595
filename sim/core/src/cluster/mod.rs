//! A simulated cluster: its nodes and its clients.

pub mod awkward;
mod failovers;
mod migrations;
mod nodes;
mod order;
mod writer;

pub use failovers::Failovers;
pub use nodes::{Layout, Nodes, pass};
pub use writer::{SCRIPT, TAGS, Writer};
