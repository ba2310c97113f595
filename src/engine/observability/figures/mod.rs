//! The figures that INFO shows, as a table: name, kind, unit, and how each is read from the engine.
//!
//! Whatever shows figures renders this table. INFO writes it as text, and `metrics` writes the same
//! figures for Prometheus. The table also decides which figures exist at the moment, such as those about a
//! load under way.
//!
//! Dashboards and exporters read fields by name, so every field of Redis 8.8 exists. Figures about things that
//! this server never does are 0, as in a Redis that has not done them.

mod certificates;
mod clients;
mod cluster;
mod commandstats;
mod compression;
mod cpu;
mod flex;
mod keys;
mod keyspace;
mod memory;
mod memory_use;
mod modules;
mod persistence;
mod regions;
mod replication;
mod row;
mod safety;
mod sentinel;
mod server;
mod stats;
#[cfg(test)]
mod tests;
mod threads;
mod tls;
mod value;
mod view;

pub use certificates::{CertificateFigures, TlsFigures};
pub use memory_use::{DatabaseOverhead, MemoryUse, ratio};
pub use row::{Family, Field, Figure, Kind, Member, Read, Row, Unit};
pub(crate) use sentinel::status as status_of;
pub use value::Value;
pub use view::View;

/// A section of INFO.
#[derive(Clone, Copy, Debug)]
pub struct Section {
    /// The name by which clients ask for it.
    pub name: &'static str,
    /// The name in its headline.
    pub title: &'static str,
    /// Whether INFO shows it if the client names no section.
    pub by_default: bool,
    /// Its figures, in INFO's order.
    pub rows: &'static [Row],
}

const SERVER: Section = Section { name: "server", title: "Server", by_default: true, rows: server::ROWS };
const CLIENTS: Section = Section { name: "clients", title: "Clients", by_default: true, rows: clients::ROWS };
const STATS: Section = Section { name: "stats", title: "Stats", by_default: true, rows: stats::ROWS };
pub(crate) const REGIONS: Section =
    Section { name: "regions", title: "Regions", by_default: true, rows: regions::ROWS };
const CPU: Section = Section { name: "cpu", title: "CPU", by_default: true, rows: cpu::ROWS };
/// What only Seawall can tell.
pub const SAFETY: Section =
    Section { name: "safety", title: "Safety", by_default: false, rows: safety::ROWS };

/// The sections of a server with data, in INFO's order.
pub const SECTIONS: &[Section] = &[
    SERVER,
    CLIENTS,
    Section { name: "tls", title: "TLS", by_default: false, rows: tls::ROWS },
    Section { name: "memory", title: "Memory", by_default: true, rows: memory::ROWS },
    Section { name: "compression", title: "Compression", by_default: true, rows: compression::ROWS },
    Section { name: "flex", title: "Flex", by_default: true, rows: flex::ROWS },
    Section { name: "persistence", title: "Persistence", by_default: true, rows: persistence::ROWS },
    Section { name: "threads", title: "Threads", by_default: true, rows: threads::ROWS },
    STATS,
    Section { name: "replication", title: "Replication", by_default: true, rows: replication::ROWS },
    REGIONS,
    SAFETY,
    CPU,
    Section { name: "hotkeys", title: "Hotkeys", by_default: true, rows: keys::HOT },
    Section { name: "modules", title: "Modules", by_default: true, rows: modules::ROWS },
    Section { name: "commandstats", title: "Commandstats", by_default: false, rows: commandstats::COMMANDS },
    Section { name: "errorstats", title: "Errorstats", by_default: true, rows: commandstats::ERRORS },
    Section { name: "latencystats", title: "Latencystats", by_default: false, rows: commandstats::LATENCIES },
    Section { name: "cluster", title: "Cluster", by_default: true, rows: cluster::ROWS },
    Section { name: "keyspace", title: "Keyspace", by_default: true, rows: keyspace::ROWS },
    Section { name: "keysizes", title: "Keysizes", by_default: true, rows: keys::SIZES },
];

/// The sections of a sentinel.
pub const SENTINEL_SECTIONS: &[Section] = &[
    SERVER,
    CLIENTS,
    STATS,
    SAFETY,
    CPU,
    Section { name: "sentinel", title: "Sentinel", by_default: true, rows: sentinel::ROWS },
];
