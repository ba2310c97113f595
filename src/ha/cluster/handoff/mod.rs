//! The end of an atomic slot migration: a two-phase commit between two shards.
//!
//! ```text
//! target:  all data ─► READY ─────────────────► claims ─► serves ──────────► ends READY
//!                        │ request        ▲ Given             │ Owned      ▲ Ended
//! source:  paused ───────┴─────► GIVEN ───┴───────────────────┴─► trims, ends GIVEN
//! ```
//!
//! READY and GIVEN are records in the AOF and the replication stream. A record is *safe* when it is on disk and
//! every replica that could be elected has it. The other shard hears only of safe records. So whichever nodes are the
//! primaries later, they complete the handoff, and no timer has to guess its outcome.
//!
//! To *claim* slots is to announce them as one's own on the cluster bus, where the higher epoch wins. To *trim* is to
//! delete the keys of slots that a node does not own.
//!
//! The job's connection, its *link*, ends with GIVEN. From then on a primary with a record asks the other shard's
//! primary in its PINGs, and acts on the report in the PONG.
//!
//! | file | what it does |
//! |---|---|
//! | `rules` | what a primary reports and does. The model checker runs it |
//! | `record` | a record, and its text |
//! | `progress` | what a node keeps in memory |
//! | `facts` | what the rules need to know of the cluster |
//! | `asking` | questions and answers on the bus |
//! | `acting` | changes of owners and roles |
//! | `invariants` | what holds after each input |

mod acting;
mod asking;
mod facts;
mod invariants;
pub(super) mod progress;
pub(super) mod record;
pub(super) mod rules;

pub use record::Handoff;
pub use rules::{Answer, Owner, Party, Report, Stage, Step};
