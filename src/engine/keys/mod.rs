//! What happens to keys beside commands: expiry, eviction, freeing, compression, defragmentation, and notifications of changes.

pub(crate) mod compression;
pub(crate) mod defrag;
pub(crate) mod event_class;
pub(crate) mod eviction_policy;
pub(crate) mod expiry;
pub(crate) mod fields;
pub(crate) mod garbage;
pub(crate) mod memory;
pub(crate) mod names;
pub(crate) mod notify;
mod notify_fields;
pub(crate) mod producers;
