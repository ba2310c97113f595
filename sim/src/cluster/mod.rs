//! A simulated cluster: its nodes and its clients.

pub(crate) mod awkward;
mod failovers;
mod migrations;
mod nodes;
mod order;
mod writer;

pub(crate) use failovers::Failovers;
pub(crate) use nodes::{Layout, Nodes, pass};
pub(crate) use writer::{SCRIPT, TAGS, Writer};
