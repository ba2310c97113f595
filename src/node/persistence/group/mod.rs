//! The AOF as the log of a group.
//!
//! Each increment begins with a [header](seawall_ha::group::Header). The commands after it are the log's bytes, as they
//! are in memory and on links. Checksum lines stand between them, one after each write, and are not counted. The
//! base is an RDB file with the data at the first header's position, which is always committed.
//!
//! | file | what it does |
//! |---|---|
//! | `segments` | which offsets are where in which file |
//! | `writing` | appends entries, and tells how far they are on disk |
//! | `reading` | reads entries from an offset on |
//! | `scanning` | checks the files at the start, without applying them |
//! | `changing` | truncates the log, or replaces it with a snapshot |
//! | `dropped` | keeps what that drops |
//! | `synced` | the file that tells a cut log from an incomplete write |
//! | `rewriting` | what a rewrite of the AOF has to wait for |
//! | `fetching` | fetches the base of another member |
//! | `room` | whether a base fits on the disk |
//! | `remainder` | what a member without data has instead of a snapshot |

pub(crate) mod changing;
pub(crate) mod dropped;
pub(crate) mod fetching;
pub(crate) mod reading;
pub(super) mod remainder;
pub(super) mod rewriting;
pub(crate) mod room;
pub(crate) mod scanning;
pub(super) mod segments;
pub(crate) mod synced;
pub(crate) mod writing;
