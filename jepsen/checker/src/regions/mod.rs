//! The model of active-active regions. It keeps every write for ever, and shares no code with the server.
//!
//! Each write belongs to a batch, which has *seen* the batches that its server had applied. A write is *live* unless a
//! write with its element in scope has seen it. The value of a key follows from its live writes alone.
//!
//! | file | job |
//! |---|---|
//! | `shown` | a key as a server shows it |
//! | `batches` | dots, version vectors, and what each batch has seen |
//! | `writes` | the writes to a key, and which of them are live |
//! | `element`, `hyperloglog`, `order` | the value of one element, and the order of a list |
//! | `chunks`, `bits` | bitmaps and sketches |
//! | `streams`, `deliveries` | the elements of a stream, and what its groups must deliver |
//! | `key` | the value of a key |
//! | `commands`, `lists`, `edit` | the writes that a command stands for |
//! | `model` | all keys |
//!
//! The model does not compute what a command does at its own server. It takes the written values from there.

mod batches;
mod bits;
mod chunks;
mod commands;
mod deliveries;
mod edit;
mod element;
mod hyperloglog;
mod key;
mod lists;
mod model;
mod order;
mod shown;
mod streams;
mod writes;

pub use batches::{BatchId, Batches, Dot, Vector};
pub use commands::Command;
pub use key::Judged;
pub use model::Model;
pub use shown::{Element, Key, Kind, Shown};
pub use streams::{StreamId, StreamPart};
