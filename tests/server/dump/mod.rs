//! Values and files are exchanged between servers. RESTORE accepts what DUMP of another server has returned,
//! and both then give the same replies (`payloads.rs`). A server loads the files of another one (`files.rs`),
//! and an AOF whose base is in AOF format (`log_base.rs`).
//!
//! Commands create every type of value. Limits are so low that each value exists in its small and its large
//! encoding. `tests/data/payloads.txt` holds payloads from real servers. It also holds payloads in the
//! formats of old servers, which were made by hand and checked with Redis 7.0. These are always tested. Real
//! servers are tested too, if they are on the PATH:
//!
//! ```text
//! SEAWALL_RECORD_PAYLOADS=1 cargo test --test server dump::     records the payloads of the servers on the PATH
//! ```

mod back_lengths;
pub mod cases;
mod files;
mod log_base;
mod newer;
mod payloads;
mod peers;
mod unordered;
mod values;
