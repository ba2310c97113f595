//! The AOF: a base (the data at one moment), increments (the effects since then), and a manifest that lists
//! these files.
//!
//! | module | what it does |
//! |---|---|
//! | [`manifest`] | reads and writes the manifest: which files make up the AOF, in which order |
//! | [`change`] | changes the manifest in steps; a crash at any point leaves a complete AOF |
//! | [`kept`] | replaced files that are kept for restoring an earlier time |
//! | `gaps` | for which seconds the node had all writes of its deployment |
//! | [`sealed`] | the manifest of a sealed backup |
//! | [`log`] | reads commands and transactions from a file, and finds an incomplete end |
//! | [`base`] | writes a base as commands |
//! | [`policy`] | decides when to write, sync, answer, refuse writes, and rewrite |
//! | [`check`] | describes files to the operator, and what can be repaired |

pub mod base;
pub mod change;
pub mod check;
#[doc(hidden)]
pub mod gaps;
pub mod kept;
pub mod log;
#[cfg(test)]
mod log_tests;
pub mod manifest;
#[cfg(test)]
mod manifest_tests;
pub mod policy;
#[cfg(test)]
mod policy_tests;
pub mod sealed;

pub use base::{LogBase, SlotCommands};
pub use change::{Change, Step};
pub use check::{DumpCheck, FileCheck, FileReport, Repair, Verdict, Wish};
pub use kept::{Kept, Replacement};
pub use log::{
    Annotator, AtomicBatch, Corrupt, Next, Place, PlaceWriter, Reader, Sums, Torn, TornIn, annotate_place,
};
pub use manifest::{BaseForm, Entry, Manifest, ManifestError, Names};
pub use policy::{Action, AofPolicy, Fsync, Rewrite, Settings, Written};
pub use sealed::SealedBackup;
