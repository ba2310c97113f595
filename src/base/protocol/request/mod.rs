//! Parses requests: arrays of bulk strings, or inline commands. They may be pipelined, and may arrive in
//! pieces of any size.
//!
//! A [`Parser`] (one for each connection) finds the complete requests at the start of the connection's input
//! buffer. It notes the positions of their arguments in a [`Batch`] (one for all connections) and copies
//! nothing. A [`Request`] is a view of the batch and the input.
//!
//! Two things must hold. The same bytes give the same requests and the same error, however the network splits
//! them. And no byte of an argument is read twice, however many reads a request takes to arrive.

mod batch;
mod large;
mod parser;
#[cfg(test)]
mod tests;

pub use batch::{Arguments, Batch, OwnedRequest, Request};
pub use large::LargeArgument;
pub use parser::{ARGUMENTS_MAX, INLINE_BYTES_MAX, Limits, Parsed, Parser};
