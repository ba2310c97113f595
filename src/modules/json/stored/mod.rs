//! The stored form of documents.
//!
//! A small value is *packed*: one run of bytes (`packed`). A large array or object is a `tree` of shared pages, each a run
//! of entries (`page`). An entry is packed too, or is a link to a large value. So a write copies one page on each level of
//! its way, and a clone copies nothing.
//!
//! Which form a value has is layout: no reply, saved field or fingerprint depends on it.

mod builder;
mod edit;
mod index;
mod layout;
mod node;
mod packed;
mod page;
mod tree;
mod value;
mod walk;
mod width;

pub use builder::Builder;
pub use index::Secret;
pub use node::Children;
pub use packed::Shape;
pub use value::{Node, Value};
pub use walk::{Sink, Walk, emit};
pub use width::Width;
