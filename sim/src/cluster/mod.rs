//! A simulated cluster: its nodes, its clients, and what became of their writes.

mod ledger;
mod nodes;
mod order;
mod writer;

pub(crate) use ledger::{Ledger, TAGS};
pub(crate) use nodes::{Layout, Nodes, pass};
pub(crate) use writer::Writer;
