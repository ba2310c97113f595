//! Backups in S3-compatible storage: an object for each file.
//!
//! | file | what it does |
//! |---|---|
//! | `upload` | stores all files, or removes what it has stored |
//! | `prefix` | names, lists and downloads the objects of one backup |
//! | `client` | signs and repeats requests, and follows the bucket's region |
//! | `credentials` | keys, web identity and container credentials |
//! | `http`, `proxy` | requests, replies and failures; the choice of a proxy |
//! | `settings` | options, variables and profiles |

mod client;
mod credentials;
mod http;
mod prefix;
mod proxy;
mod settings;
mod upload;

pub use prefix::Prefix;
pub use settings::Options;
pub use upload::upload;
