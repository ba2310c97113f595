//! The bytes of cells and operations. They stand in files and on links, so they must stay readable.
//!
//! The second format adds roles of values, bitmaps, sketches and streams to the first, and changes nothing of it. Regions
//! write those only when the version vector has its mark (`marks.rs`). The third adds anchors, notes of edits and definitions
//! in the same way.

pub(crate) mod bitmap;
pub(crate) mod cell;
pub(crate) mod codec;
pub(crate) mod kind;
pub(crate) mod operation;
pub(crate) mod position;
pub(crate) mod section;
pub(crate) mod sketch;
pub(crate) mod stream;

pub use section::{Batch, OpenBatch, Section};

/// The first byte of each record, and an argument of REGION SYNC.
pub const VERSION: u8 = 1;
