//! Serials in active-active regions. Their data join the writes of several primaries, so the writes form no tree, and
//! version vectors say which data contain which write.
//!
//! A *serial* numbers the data that a request has found, and also that request's write. A *dot* names one atomic batch
//! of writes, by its writer and that writer's time. A *version vector* has the latest dot of each writer that some data
//! contain. A write gets its dot only when its batch ends.

use std::collections::BTreeMap;

use seawall_engine::Engine;
use seawall_engine::regions::{self, Dot};

use crate::environment::{Life, NodeId};

/// What has become of a write's atomic batch.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Batch {
    /// There is no write, or its process has ended before its batch.
    None,
    /// It has changed only what stays in its region, such as a function. Its loss cannot be seen.
    Local,
    /// It goes to the other regions under this dot.
    Named(Dot),
}

/// The data that a request has found, and its own write.
#[derive(Debug, PartialEq)]
struct Version {
    /// The version vector of the data before the write.
    vector: Vec<Dot>,
    batch: Batch,
}

/// The version of each serial from 1 on.
#[derive(Debug, Default)]
pub struct Versions {
    /// The version of the serial `n` is at the index `n - 1`.
    all: Vec<Version>,
    /// For each machine with an open batch: the server process that runs it, and the index of its write.
    open: BTreeMap<NodeId, (Life, usize)>,
}

impl Versions {
    /// Stores the version vector of a server's present data, and returns a new serial for it.
    pub fn add_data(&mut self, engine: &Engine) -> u64 {
        self.all.push(Version {
            vector: regions::Figures::of(engine).vector().unwrap_or_default(),
            batch: Batch::None,
        });
        self.all.len() as u64
    }

    /// Makes a serial that of the write which this server process is running. The end of its batch gives it a dot.
    pub fn begin_write(&mut self, server: Life, serial: u64) {
        self.open.insert(server.node, (server, serial as usize - 1));
        self.check_invariants();
    }

    /// Gives the open write of this server process the dot of the batch that has just ended. `dot` is `None` if the
    /// batch has nothing for other regions.
    pub fn end_batch(&mut self, server: Life, dot: Option<Dot>) {
        // A write whose process has crashed must not get the dot of the next process's first batch, or it would count
        // as kept.
        if let Some((life, index)) = self.open.remove(&server.node)
            && life == server
        {
            self.all[index].batch = dot.map_or(Batch::Local, Batch::Named);
        }
        self.check_invariants();
    }

    /// Checks the open writes, of which each machine has at most one.
    fn check_invariants(&self) {
        debug_assert!(
            self.open.values().all(|(_, index)| self.all[*index].batch == Batch::None),
            "a write gets the dot of its own batch, and of no later one"
        );
    }

    /// Whether the data with the serial `data` contain the write with the serial `write`.
    pub(super) fn contains(&self, data: u64, write: u64) -> bool {
        let version = |serial: u64| self.all.get(serial.checked_sub(1)? as usize);
        let seen = version(data).map_or(&[][..], |it| &it.vector);
        match version(write).map(|it| it.batch) {
            // The serial 0 is no write. A local write has no dot to look for, and is not reported as lost without
            // evidence.
            None | Some(Batch::Local) => true,
            // The write never ended its batch, so no other data can have it.
            Some(Batch::None) => data == write,
            Some(Batch::Named(dot)) => {
                data == write || seen.iter().any(|it| it.writer == dot.writer && it.time >= dot.time)
            }
        }
    }
}
