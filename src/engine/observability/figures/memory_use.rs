//! What the memory is used for, as INFO and MEMORY show it.

use seawall_data::keyspace::Database;

use crate::{Engine, ReplicationMemory};

/// The memory that a database with keys uses in addition to its keys and values, in bytes.
pub struct DatabaseOverhead {
    /// The database's number.
    pub index: usize,
    /// Its hash table.
    pub tables: usize,
    /// The index of fields that expire. The expiry of a key is stored with the key, so it needs no index.
    pub expires: usize,
}

impl DatabaseOverhead {
    fn of_all(engine: &Engine) -> Vec<DatabaseOverhead> {
        let databases = engine.keyspace.databases.iter().enumerate().filter(|(_, db)| !db.is_empty());
        let overhead = |(index, db): (usize, &Database)| {
            let (tables, expires) = db.overhead_bytes();
            DatabaseOverhead { index, tables, expires }
        };
        databases.map(overhead).collect()
    }
}

/// What the memory is used for. Sizes are in bytes.
pub struct MemoryUse {
    /// The memory in use, as the engine counts it.
    pub used: f64,
    /// The highest value of `used` so far.
    pub peak: f64,
    /// The memory that was in use before any key was loaded.
    pub startup: f64,
    /// The memory of client connections.
    pub clients: f64,
    /// The memory that is used for other things than keys and values.
    pub overhead: f64,
    /// The part of `overhead` that belongs to databases.
    pub databases: Vec<DatabaseOverhead>,
    /// The memory of the Lua machine.
    pub machine: usize,
    /// The memory of the cached scripts.
    pub scripts: usize,
    /// The memory of the function libraries.
    pub functions: usize,
    /// The number of keys.
    pub keys: usize,
    /// The memory of the replication backlog.
    pub replication: ReplicationMemory,
    /// What the AOF has not written yet.
    pub aof_buffer: usize,
    /// What waits to be sent on the cluster bus.
    pub bus: usize,
    /// The memory that the allocator has given out.
    pub allocated: f64,
    /// The allocator's pages in use.
    pub active: f64,
    /// The part of the allocator's memory that is in RAM.
    pub resident: f64,
    /// The part of the process's memory that is in RAM.
    pub rss: f64,
}

impl MemoryUse {
    /// Collects the current figures.
    pub fn of(engine: &Engine) -> MemoryUse {
        let (used, clients) = (engine.used_memory(), engine.clients_memory());
        let scripts = engine.scripts.figures();
        let startup = engine.identity.startup_memory_bytes;
        let process = engine.process_memory;
        let databases = DatabaseOverhead::of_all(engine);
        let (replication, aof_buffer) = (engine.replication_memory(), engine.aof_memory());
        let tables: usize = databases.iter().map(|db| db.tables + db.expires).sum();
        MemoryUse {
            used: used as f64,
            peak: engine.stats.peak_memory_bytes.max(used) as f64,
            startup: startup as f64,
            clients: clients as f64,
            overhead: (startup
                + clients
                + engine.scripts.memory_bytes()
                + tables
                + replication.total()
                + aof_buffer) as f64,
            databases,
            machine: scripts.machine_bytes,
            scripts: scripts.cache_bytes,
            functions: scripts.library_bytes,
            keys: engine.keyspace.len(),
            replication,
            bus: engine.bus_bytes(),
            aof_buffer,
            allocated: process.allocated as f64,
            active: process.active as f64,
            resident: process.resident as f64,
            rss: process.rss as f64,
        }
    }

    /// The memory that keys and values use, in bytes.
    pub fn dataset(&self) -> f64 {
        self.used - self.overhead
    }

    /// The share of the data in the memory allocated since startup, in percent.
    pub fn dataset_percent(&self) -> f64 {
        ratio(self.dataset(), self.used - self.startup) * 100.0
    }

    /// The allocator's active memory as a ratio of the allocated memory, and the difference in bytes.
    pub fn allocator_fragmentation(&self) -> (f64, f64) {
        (ratio(self.active, self.allocated), self.active - self.allocated)
    }

    /// The allocator's resident memory as a ratio of its active memory, and the difference in bytes.
    pub fn allocator_rss(&self) -> (f64, f64) {
        (ratio(self.resident, self.active), self.resident - self.active)
    }

    /// The process's resident memory (RSS) as a ratio of the allocator's, and the difference in bytes.
    pub fn rss_overhead(&self) -> (f64, f64) {
        (ratio(self.rss, self.resident), self.rss - self.resident)
    }

    /// The process's resident memory (RSS) as a ratio of the memory in use, and the difference in bytes.
    pub fn fragmentation(&self) -> (f64, f64) {
        (ratio(self.rss, self.used), self.rss - self.used)
    }
}

/// `part / whole`, or 0 if `whole` is 0.
pub fn ratio(part: f64, whole: f64) -> f64 {
    if whole == 0.0 { 0.0 } else { part / whole }
}
