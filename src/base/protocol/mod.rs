//! The client protocol: RESP2, RESP3 and inline commands.
//!
//! [`request`] parses what clients send, without copying it. [`reply`] writes replies directly into the
//! connection's output buffer. [`client`] is the client side: it encodes requests and decodes replies.
//!
//! This module does not know what a command means, and does not read or write sockets.

mod append;
pub mod client;
pub mod error;
pub mod reply;
pub mod request;

pub use client::{Decoder, Value, encode};
pub use error::ProtocolError;
pub use reply::{Mark, Reply, Version};
pub use request::{Batch, Limits, OwnedRequest, Parsed, Parser, Request};
