//! Backups in S3-compatible storage: an object for each file.
//!
//! | file | what it does |
//! |---|---|
//! | `upload` | stores all files, or removes what it has stored |
//! | `prefix` | names, lists and downloads the objects of one backup |
//! | `client` | signs, sends and repeats requests |
//! | `settings` | endpoint, region, credentials and authorities |

mod client;
mod prefix;
mod settings;
mod upload;

pub use prefix::Prefix;
pub use settings::Options;
pub use upload::upload;
