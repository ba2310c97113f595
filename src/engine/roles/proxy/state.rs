//! What the engine keeps about proxies.

use std::collections::BTreeMap;

use seawall_base::time::Monotonic;
use seawall_base::{injected, tuned};
use seawall_data::persistence::aof::BaseForm;
use seawall_ha::proxy::{LinkName, Note, Table};
use tracing::warn;

use crate::clients::client::SessionHandle;
use crate::state::contract::{Record, Records};

/// The writes of a proxy wait while the table has this much for it.
const REPLY_BYTES_MAX: usize = 16 << 20;

/// The proxies of this member's group, and the figures of this process's own proxy.
#[derive(Debug, Default)]
pub struct Proxies {
    pub(super) table: Table,
    /// The table of a snapshot that is being loaded beside the data.
    incoming: Option<Table>,
    /// The forwarded sessions.
    pub(super) links: BTreeMap<LinkName, SessionHandle>,
    /// The connections whose sessions this primary has closed on purpose, and why, until their proxies have ended them.
    pub(super) closed: BTreeMap<LinkName, &'static str>,
    /// When this primary has last heard each proxy.
    pub(super) heard: BTreeMap<u64, Monotonic>,
    /// When idle subscribers are next told their position.
    pub(super) positions_due: Monotonic,
    /// Buffers that all forwarded sessions share.
    pub(super) reply: Vec<u8>,
    pub(super) text: Vec<u8>,
    /// `None` if this process runs no proxy. The node keeps them current.
    pub own: Option<OwnFigures>,
}

/// The figures of a proxy.
#[derive(Clone, Copy, Debug, Default)]
pub struct OwnFigures {
    /// Its open connections.
    pub clients: usize,
    /// Whether a primary has answered lately.
    pub has_primary: bool,
    /// How often a connection has gone on with a new link.
    pub resumed: u64,
    /// The connections that it has closed because they could not go on.
    pub closed: u64,
}

/// What a member has for the proxies of its group.
#[derive(Clone, Copy, Debug)]
pub struct GroupFigures {
    /// The proxies that the group knows.
    pub registered: usize,
    /// The forwarded sessions at this member.
    pub links: usize,
    /// The memory of the remembered replies.
    pub reply_bytes: usize,
    /// The memory of the kept messages.
    pub message_bytes: usize,
}

impl Proxies {
    /// The figures of the group's table.
    pub fn figures(&self) -> GroupFigures {
        GroupFigures {
            registered: self.table.proxies().len(),
            links: self.links.len(),
            reply_bytes: self.table.reply_bytes(),
            message_bytes: self.table.message_bytes(),
        }
    }

    pub(super) fn is_full_for(&self, proxy: u64) -> bool {
        self.table.reply_bytes_of(proxy) >= tuned!(REPLY_BYTES_MAX, 2000..=20_000)
    }

    /// The table, for checks.
    #[doc(hidden)]
    pub fn table(&self) -> &Table {
        &self.table
    }

    /// When this primary has last heard a proxy, for checks.
    #[doc(hidden)]
    pub fn heard_at(&self, proxy: u64) -> Option<Monotonic> {
        self.heard.get(&proxy).copied()
    }
}

/// The table as a kind of stored data.
impl Proxies {
    pub(crate) fn save(&self) -> Option<Box<dyn Records>> {
        (!self.table.is_empty() && !injected!("table-not-in-base"))
            .then(|| Box::new(Notes(self.table.notes())) as _)
    }

    pub(crate) fn begin_beside(&mut self) {
        self.incoming = Some(Table::default());
    }

    pub(crate) fn load(&mut self, text: &[u8]) {
        parse(text)
            .into_iter()
            .for_each(|note| self.incoming.as_mut().unwrap_or(&mut self.table).apply(note));
    }

    pub(crate) fn clear(&mut self) {
        if !injected!("table-survives-rollback") {
            self.table = Table::default();
        }
    }

    pub(crate) fn adopt(&mut self) {
        self.incoming.take().into_iter().for_each(|table| self.table = table);
    }

    pub(crate) fn give_up_load(&mut self) {
        self.incoming = None;
    }
}

pub(super) fn parse(text: &[u8]) -> Option<Note<'_>> {
    let note = Note::parse(text);
    if note.is_none() {
        warn!("A note about a proxy is skipped. It is damaged, or is that of a later version.");
    }
    note
}

struct Notes<I>(I);

impl<I: Iterator<Item = Vec<u8>>> Records for Notes<I> {
    fn next_record(&mut self, _: BaseForm) -> Option<Record> {
        self.0.next().map(Record::Note)
    }
}
