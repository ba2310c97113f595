//! Serials in active-active regions. Their data join the writes of several primaries, so the writes form no tree, and
//! version vectors say which data contain which write.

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
    Named(Dot),
}

/// The data that a request has found, and its own write.
#[derive(Debug, PartialEq)]
struct Version {
    vector: Vec<Dot>,
    batch: Batch,
}

/// The version of each serial from 1 on.
#[derive(Debug, Default)]
#[doc(hidden)]
pub struct Versions {
    all: Vec<Version>,
    /// The write whose batch is open at each machine, and the process that runs it.
    open: BTreeMap<NodeId, (Life, usize)>,
}

impl Versions {
    /// A serial for the present data of a server.
    pub fn add_data(&mut self, engine: &Engine) -> u64 {
        self.all.push(Version {
            vector: regions::Figures::of(engine).vector().unwrap_or_default(),
            batch: Batch::None,
        });
        self.all.len() as u64
    }

    /// Makes a serial that of the write which this process is running.
    pub fn begin_write(&mut self, server: Life, serial: u64) {
        self.open.insert(server.node, (server, serial as usize - 1));
    }

    pub fn end_batch(&mut self, server: Life, dot: Option<Dot>) {
        if let Some((_, index)) = self.open.remove(&server.node).filter(|(life, _)| *life == server) {
            self.all[index].batch = dot.map_or(Batch::Local, Batch::Named);
        }
    }

    pub(super) fn contains(&self, data: u64, write: u64) -> bool {
        let version = |serial: u64| self.all.get(serial.checked_sub(1)? as usize);
        let seen = version(data).map_or(&[][..], |it| &it.vector);
        match version(write).map(|it| it.batch) {
            None | Some(Batch::Local) => true,
            Some(Batch::None) => data == write,
            Some(Batch::Named(dot)) => {
                data == write || seen.iter().any(|it| it.writer == dot.writer && it.time >= dot.time)
            }
        }
    }
}
