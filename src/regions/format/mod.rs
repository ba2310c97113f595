//! The bytes of cells and operations. They stand in files and on links, so they must stay readable.

pub(crate) mod cell;
pub(crate) mod codec;
pub(crate) mod operation;
pub(crate) mod position;
pub(crate) mod section;

pub use section::{Batch, OpenBatch, Section};

/// The first byte of each record, and an argument of REGION SYNC.
pub const VERSION: u8 = 1;
