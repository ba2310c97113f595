//! Active-active regions: all take writes, and all converge. This crate is pure, and is no public interface.
//!
//! All types share one CRDT, an observed-remove map with one version vector for the server.
//!
//! - A *writer* is one primary from its start or promotion until its role or its data change.
//! - A [`Dot`] names one atomic batch of a writer. The [`Vector`] covers the dots that have been applied.
//! - An *element* is a string's value, a field, a member, a position in a list, or a key's TTL. It has *cells*, each
//!   with a dot. Its value is a function of its cells (`conflicts.rs`).
//! - A write removes the cells that its server has, and may add some. A covered dot without a cell was deleted, so
//!   deleted keys leave nothing behind.
//! - The *members* are the regions of one deployment. They stand in the vector too (`marks.rs`).
//!
//! Two properties carry all else. An operation only names cells to remove and to add, so concurrent ones commute. And
//! each server applies batches in causal order.

#![allow(missing_docs, reason = "only the engine uses it")]

mod backlog;
mod conflicts;
mod edits;
pub mod format;
pub mod links;
mod marks;
pub mod store;
mod vector;

pub use backlog::Backlog;
pub use edits::{DocumentEdit, DocumentStep, TextEdit};
pub use format::cell::{Amount, Cell, Content, Kind};
pub use format::codec::Dot;
#[doc(hidden)]
pub use format::{cell::Role, kind::PartKind};
#[doc(hidden)]
pub use marks::{Mark, writer_id};
pub use vector::{Vector, WRITERS_MAX, Writer};
