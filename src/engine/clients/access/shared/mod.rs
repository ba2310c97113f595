//! Shared users (`acl-shared`): users whose changes each node saves, and passes on to the others.
//!
//! A *note* has a user's whole rules, or its deletion, and the history of the changes that it knows. Any node makes notes.
//! One rule merges two of them: **a right stays if the other note has it too, or has no revocation that this one lacks.**
//! So notes may arrive in any order, by any way, and again.
//!
//! A node has two catalogs of notes:
//!
//! - `known` has all that the node has ever heard, merged. The accounts come from it, and it has a file of its own. No
//!   load, resync or failover takes anything out of it, unless the node joins another deployment.
//! - `live` is a part of the data, so snapshots, the replication stream and a group's log carry it. A primary *publishes*
//!   there what only `known` has. Any other node sends that to its primary.
//!
//! What must hold:
//!
//! - Nodes at the same offset have the same `live`. A node without `acl-shared` keeps that too, but makes no account.
//! - A note has hashes, and never a password.
//! - `known` never gets the notes of a load or a replay that is under way. An empty one would show revoked passwords.
//! - Version 50f10e08 can read each note. Its own have no history, and do not replace a user of the configuration.
//!
//! | file | what it does |
//! |---|---|
//! | `history` | the changes and revocations that a note knows |
//! | `note` | the form of a user in files and the stream |
//! | `marks` | the notes that name a deployment |
//! | `deployment` | whose notes count, and what a node does when it joins another deployment |
//! | `merging` | the rule for two notes, and the note that follows a change |
//! | `catalog` | a set of notes, with its limits and digests |
//! | `notes` | the catalog of a data file, for the tools |
//! | `sources` | what the configuration's files say of each user, so that edits of them are recognized |
//! | `file` | the lines of the node's file, and which are saved |
//! | `state` | both catalogs, and that of a load |
//! | `configured` | the changes that come from the configuration |
//! | `applying` | takes notes from the data, puts them into force, and publishes them |
//! | `editing` | the changes that clients ask for |
//! | `exchange` | what nodes tell each other outside the stream |
//! | `regions` | what a primary takes from other regions, and what they lack |
//! | `logins` | logins while the users may be outdated |

pub(crate) mod applying;
mod catalog;
pub(crate) mod configured;
pub(crate) mod deployment;
pub(crate) mod editing;
pub(crate) mod exchange;
pub(crate) mod file;
mod history;
pub(crate) mod logins;
mod marks;
mod merging;
mod note;
pub(crate) mod notes;
mod regions;
mod sources;
pub(crate) mod state;
