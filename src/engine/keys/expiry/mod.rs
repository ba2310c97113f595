//! Expiry of keys: when a command looks up an expired key, and by [searches] for keys that are not looked up.
//!
//! The removal of an expired key adds a DEL to the effects (UNLINK with `lazyfree-lazy-expire`), so replicas
//! and the AOF do not depend on a clock. While CLIENT PAUSE delays writes, expired keys are hidden but not
//! removed. Fields of hashes have their own expiry: see [`super::fields`].

mod removing;
mod sampling;
pub(crate) mod searches;
pub(crate) mod state;

pub(crate) use removing::is_due;

/// The result of one step of the expiry cycle.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ExpiryProgress {
    /// The number of keys with a TTL that were checked.
    pub examined: usize,
    /// The number of keys that had expired and were removed.
    pub expired: usize,
    /// The step has finished a database. The next step continues with the next one.
    pub wrapped: bool,
}
