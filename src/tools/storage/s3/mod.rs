//! Backups in S3-compatible storage: an object for each file.
//!
//! | file | what it does |
//! |---|---|
//! | `upload` | stores all files, or removes what it has stored |
//! | `prefix` | names, lists and downloads the objects of one backup |
//! | `policy` | encryption and storage class, and refusals that demand them |
//! | `client`, `signature` | repeat requests and follow the bucket's region; sign a request |
//! | `credentials` | keys, web identity and container credentials |
//! | `http`, `proxy` | requests, replies and failures; the choice of a proxy |
//! | `settings` | options, variables and profiles |

mod client;
mod credentials;
mod http;
mod policy;
mod prefix;
mod proxy;
mod settings;
mod signature;
mod upload;

pub use policy::ObjectOptions;
pub use prefix::Prefix;
pub use settings::Options;
pub use upload::upload;
