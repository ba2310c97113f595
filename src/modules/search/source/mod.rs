//! Reads hashes and JSON documents: for an index, and for a reply.

mod contents;
mod extractor;
mod fingerprint;
mod stored;
mod values;

pub use contents::{Loader, Property};
pub use extractor::{BadDocument, Extractor};
pub use fingerprint::fingerprint;
pub use stored::{Location, Stored};
