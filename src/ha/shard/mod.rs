//! A strong cluster: each shard is a group, and slots move between groups without losing a write.
//!
//! What must hold:
//!
//! - A shard owns a slot if its own log says so. So ownership is committed, rolled back and saved with the keys.
//! - What a node knows of other shards is a hint. It is made of committed facts only. It can redirect or refuse a
//!   request, but never lets one run, and never deletes a key.
//! - The source decides a move, by one record. Before that any failure aborts the move. After it no timer does.
//! - The source is a client of the target's primary. A group holds each reply until it is committed, so a reply is proof.
//!   So is a member's report of a decision or of its effect, since members report only their committed state.
//! - Of two lists of a shard's members, that with the higher version counts. Only the shard itself raises it.
//!
//! | file | what it has |
//! |---|---|
//! | `state` | what a shard keeps in its log, and the records that change it |
//! | `source`, `target` | what the two primaries of a move decide |
//! | `map`, `hints` | where slots and shards are, and how a node learns that |
//! | `handoff` | how other members end a move for primaries that cannot reach each other |
//! | `recognition` | whether a group is the shard that the others know, or a copy |
//! | `repair` | who gets which slots after a shard has lost committed records |
//! | `slot_map`, `text` | a value for each slot; the formats |
//! | `invariants` | what each record must leave true |

mod handoff;
mod hints;
mod invariants;
mod map;
mod recognition;
pub mod repair;
mod slot_map;
mod source;
mod state;
mod target;
#[cfg(test)]
mod tests;
mod text;

pub use handoff::{Decision, LateHandoffs};
pub use hints::{Hints, Report, Status};
pub use map::{Claim, ClusterMap, ShardMember};
pub use recognition::{Answers, Recognition};
pub use slot_map::SlotMap;
pub use source::{Source, Step};
pub use state::{Job, Move, Record, ShardState, Stage};
pub use target::{Checksum, Request, Target};
pub use text::{parse_slots, slots_text};
