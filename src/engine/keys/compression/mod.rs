//! Compresses the values that are not in use (`value-compression`).
//!
//! No handler has to know of it: an entry decompresses its value for any reader, and becomes plain for an edit. To compress
//! has no effects, so each server decides for itself, as with cold values.
//!
//! A *pass* looks at each key, and compresses the values whose access clocks are old enough. Near the limit of memory a pass
//! is *urgent*, and spares only a few values that were just used. At the limit, writers take its steps themselves, and no
//! key is evicted until an urgent pass has found little. Then compression *rests*, so that new values can gather.
//!
//! | file | what it has |
//! |---|---|
//! | `state` | what the engine keeps |
//! | `schedule` | when a pass begins |
//! | `pass` | which values it compresses |
//! | `compressing` | the parts of the engine that the work needs, and the steps of a pass |
//! | `requests` | what reads, writes and loads do |

mod compressing;
mod pass;
mod requests;
mod schedule;
pub(crate) mod state;

pub(crate) use compressing::Compressing;
pub use state::Compression;
