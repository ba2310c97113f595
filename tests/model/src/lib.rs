//! Explores every state of the Raft core of strong mode, within bounds. The manual is docs/testing/model.md.
//!
//! The core is the one that runs in production. This crate has only what surrounds it.
//!
//! | file | what it has |
//! |---|---|
//! | `configuration`, `configurations` | what can be bounded, and the named bounds |
//! | `disk`, `member` | one member: the core, its files, and the output that waits |
//! | `history`, `properties` | what must hold, and what must be reached |
//! | `tables` | numbers for states and messages, and the steps that are known |
//! | `state`, `events`, `model` | the whole group, what can happen next, and the network |
//! | `report` | a search, and its result as text |
//! | `moves` | models of their own, for moves of slots and for a proxy |

mod configuration;
mod configurations;
mod disk;
mod events;
mod history;
mod member;
mod model;
pub mod moves;
mod properties;
mod report;
mod state;
mod tables;

pub use configuration::Configuration;
pub use configurations::{BUGS, Bug, LARGE, SMALL};
pub use report::{Report, Verdict, check};
