//! What can happen to keys.

use seawall_base::time::Now;
use seawall_data::keyspace::{Key, Trimmed};
use seawall_ha::cluster::SlotSet;

use crate::clients::client::SessionHandle;

/// A change of one key or of many. Each listener has to say what it does for each variant.
#[derive(Clone, Copy)]
pub(crate) enum KeyChange<'a> {
    /// A key was changed, created or removed. `by` is the client whose command did it.
    Written { db: usize, key: &'a Key<'a>, by: Option<SessionHandle> },
    /// Expired fields were removed from a hash, which may be gone with them.
    FieldsExpired { db: usize, key: &'a Key<'a> },
    /// A key was evicted. It has been announced as `Written` before.
    Evicted { db: usize, key: &'a Key<'a> },
    /// A key was added to the data that are being loaded. No client sees these yet.
    Loaded { db: usize, key: &'a Key<'a> },
    /// A database is about to be emptied, so a listener can still look at its keys.
    Flushing { db: usize, has_keys: bool, now: Now },
    /// Two databases are about to be swapped. They may be the same one.
    Swapping { a: usize, b: usize, now: Now },
    /// The tables of hash slots were taken out of a database.
    Trimmed { db: usize, tables: &'a [Trimmed] },
    /// This node will not hear of further changes in these hash slots, in any database.
    SlotsLeft(&'a SlotSet),
    /// A full resync has filled a database.
    Resynced { db: usize, now: Now },
}
