//! Inspects a snapshot while it is received, before the data that it replaces is dropped.

use std::io;

use seawall_data::persistence::rdb::{COMMAND, Loader, Part};
use seawall_engine::replication::following::Glimpse;
use seawall_ha::replication::{ReplicationId, Start};
use seawall_runtime::Runtime;

use super::invalid;
use crate::persistence::load_error;
use crate::shared::Shared;

/// Reads a snapshot up to its first key, or to its end, to check that it can be loaded.
pub(super) struct Peek {
    loader: Loader,
    /// The number of databases on this node.
    databases: u64,
    /// The database of the next keys.
    db: u64,
    origin: Option<ReplicationId>,
    start: Option<Start>,
    pub seen: Option<Glimpse>,
    /// Whether it has met a command between the keys.
    pub has_commands: bool,
    /// Whether it reads to the end.
    reads_all: bool,
}

impl Peek {
    pub fn new<R: Runtime>(shared: &Shared<R>, reads_all: bool) -> Peek {
        let engine = shared.engine.borrow();
        let limits = engine.load_limits();
        let databases = engine.keyspace.databases.len() as u64;
        Peek {
            loader: Loader::new(limits, u64::MAX, false).with_commands(),
            has_commands: false,
            databases,
            db: 0,
            origin: None,
            start: None,
            seen: None,
            reads_all,
        }
    }

    pub fn is_done(&self) -> bool {
        self.seen.is_some() && !self.reads_all
    }

    pub fn see(&mut self, piece: &[u8]) -> io::Result<()> {
        self.loader.feed_for_check(piece);
        while !self.is_done() {
            let is_empty = match self.loader.next().map_err(|broken| load_error(broken, self.db))? {
                None => return Ok(()),
                Some(Part::Aux { name, value }) => {
                    self.has_commands |= *name == *COMMAND;
                    if *name == *b"repl-origin" {
                        self.origin = ReplicationId::parse(&value);
                    }
                    if *name == *b"repl-start" {
                        self.start = Start::parse(&value);
                    }
                    if *name == *b"repl-stream-db" {
                        let number = std::str::from_utf8(&value).ok().and_then(|text| text.parse().ok());
                        check_database(number.unwrap_or(0), self.databases)?;
                    }
                    continue;
                }
                Some(Part::Database(db)) => {
                    check_database(db, self.databases)?;
                    self.db = db;
                    continue;
                }
                Some(Part::End) => {
                    self.reads_all = false;
                    true
                }
                Some(Part::Entry { .. } | Part::Sizes { keys: 1.., .. }) => false,
                Some(_) => continue,
            };
            self.seen.get_or_insert(Glimpse { is_empty, origin: self.origin, start: self.start });
        }
        Ok(())
    }

    pub fn version(&self) -> Option<u16> {
        self.loader.version()
    }
}

fn check_database(db: u64, databases: u64) -> io::Result<()> {
    if db < databases {
        return Ok(());
    }
    Err(invalid(format!("The primary uses database {db}, but databases is set to {databases}. Increase it")))
}
