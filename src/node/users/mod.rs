//! Shared users at the node: their file, and their way to other nodes outside the replication stream.
//!
//! | file | what it does |
//! |---|---|
//! | `file` | reads and saves the node's file |
//! | `peers` | the nodes that are asked, and the requests to them |
//! | `exchange` | merges the notes of two nodes |
//! | `spreading` | begins exchanges at a node whose stream cannot carry the changes |
//! | `replying` | lets the reply to a change wait for the disk and the primary |
//! | `status` | ACL SYNC STATUS |
//! | `tasks` | the state of all these |

mod exchange;
mod file;
mod peers;
mod replying;
mod spreading;
mod status;
pub(super) mod tasks;

pub(super) use exchange::{exchange, expect_snapshot};
pub(super) use file::{check, load, save_now};
pub(super) use peers::Contact;
pub(super) use replying::{confirm, confirm_last, tick};
pub(super) use status::answer_probe;
