//! Shared users (`acl-shared`): users that are part of the data, so that files and replication carry them.
//!
//! Each change is a note with the user's whole rules, or its deletion. Within a shard the replication stream orders the
//! notes, and the last one counts. Between shards the higher version counts.
//!
//! What must hold:
//!
//! - Nodes at the same offset have the same notes. A node without `acl-shared` keeps them too, but makes no account.
//! - A note has hashes, and never a password.
//! - The accounts never show a load or a replay that is under way, since that would bring revoked passwords back.
//! - A local user hides a shared one of its name.
//!
//! | file | what it does |
//! |---|---|
//! | `note` | the form of a user in files and the stream |
//! | `catalog` | the notes of one set of data, with their limits and digests |
//! | `notes` | the catalog of a file, for the tools |
//! | `state` | the catalog of the data, and that of a load |
//! | `applying` | takes notes from files and the stream, and puts them into force |
//! | `editing` | the changes that clients and other shards ask for |
//! | `exchange` | what a primary tells those of other shards |
//! | `logins` | logins while the users may be outdated |

pub(crate) mod applying;
mod catalog;
pub(crate) mod editing;
mod exchange;
pub(crate) mod logins;
mod note;
pub(crate) mod notes;
pub(crate) mod state;
