//! Names of earlier versions. Programs that were written against them still compile.

use seawall_base::protocol::reply::Reply;
use seawall_base::time::Now;
use seawall_data::keyspace::{EntryRef, Key};
use seawall_ha::cluster::LinkId;

use crate::{Call, Engine, LookupFlags, Nothing, Prepared};

/// Injected bugs of I/O threads.
#[deprecated(note = "use `IoThreadFaults`")]
pub type LaneFaults = crate::IoThreadFaults;

/// The figures of the I/O threads.
#[deprecated(note = "use `IoThreads`, and the field `Engine::io_threads`")]
pub type Lanes = crate::IoThreads;

impl<'a> Call<'a> {
    /// Looks up a key without counting an access.
    #[deprecated(note = "use `lookup` with `LookupFlags::NONE`")]
    pub fn peek(&mut self, key: &Key<'_>) -> (Option<EntryRef<'_>>, &mut Reply<'a>) {
        self.lookup(key, LookupFlags::NONE)
    }

    /// Looks up a key in another database without counting an access.
    #[deprecated(note = "use `lookup_in` with `LookupFlags::NONE`")]
    pub fn peek_in(&mut self, db: usize, key: &Key<'_>) -> (Option<EntryRef<'_>>, &mut Reply<'a>) {
        self.lookup_in(db, key, LookupFlags::NONE)
    }

    /// Looks up a key, and counts a hit or a miss.
    #[deprecated(note = "use `lookup` with `LookupFlags::COUNT`")]
    pub fn examine(&mut self, key: &Key<'_>) -> (Option<EntryRef<'_>>, &mut Reply<'a>) {
        self.lookup(key, LookupFlags::COUNT)
    }

    /// Like [`Call::read`] without setting the access clock.
    #[deprecated(note = "use `lookup` with the flags `COUNT` and `KEYMISS`")]
    pub fn inspect(&mut self, key: &Key<'_>) -> (Option<EntryRef<'_>>, &mut Reply<'a>) {
        self.lookup(key, LookupFlags::COUNT | LookupFlags::KEYMISS)
    }

    /// Sets a key's access clock, even for a client with CLIENT NO-TOUCH. True if the key exists.
    #[deprecated(note = "use `lookup` with the flags `COUNT`, `KEYMISS` and `TOUCH`")]
    pub fn touch(&mut self, key: &Key<'_>) -> bool {
        self.lookup(key, LookupFlags::COUNT | LookupFlags::KEYMISS | LookupFlags::TOUCH).0.is_some()
    }

    /// Sets the access clock of a key that a writing command has read but not changed.
    #[deprecated(note = "use `note_access`")]
    pub fn refresh(&mut self, key: &Key<'_>) {
        self.note_access(key);
    }

    /// Sets the access clock of a key in another database.
    #[deprecated(note = "use `note_access_in`")]
    pub fn refresh_in(&mut self, db: usize, key: &Key<'_>) {
        self.note_access_in(db, key);
    }
}

impl Engine {
    /// Prefetches the entry of a prepared request's first key.
    #[deprecated(note = "use `prefetch_all`")]
    pub fn prefetch(&self, db: usize, prepared: &Prepared) {
        self.prefetch_all(db, std::slice::from_ref(prepared));
    }

    /// Handles a message of the bus.
    #[deprecated(note = "use `on_bus_message`")]
    pub fn take_bus_message(&mut self, link: LinkId, bytes: &[u8], now: Now) {
        self.on_bus_message(link, bytes, now);
    }

    /// Adopts the role that the cluster gives this node.
    #[deprecated(note = "use `adopt_cluster_role`")]
    pub fn take_cluster_role(&mut self, now: Now) {
        self.adopt_cluster_role(now);
    }

    /// Adopts the replication offset of the files that were loaded at the start.
    #[deprecated(note = "use `adopt_loaded_position`")]
    pub fn take_up_loaded_position(&mut self) {
        self.adopt_loaded_position();
    }
}

/// Functions are compared by their addresses.
impl PartialEq for Nothing {
    fn eq(&self, other: &Nothing) -> bool {
        match (*self, *other) {
            (Nothing::Partial(one), Nothing::Partial(other)) => std::ptr::fn_addr_eq(one, other),
            _ => std::mem::discriminant(self) == std::mem::discriminant(other),
        }
    }
}

impl Eq for Nothing {}
