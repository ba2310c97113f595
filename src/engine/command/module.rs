//! Modules: families of commands with their own types, such as JSON. Each is a crate in `src/modules/`.
//!
//! A command names its module ([`Command::module`](crate::command::Command::module)). So a table that has the commands
//! also has the types, and nothing else is registered. [`Call`](crate::Call) has all that such a command may use.

use seawall_data::dump::Limits;

use crate::Engine;

pub use crate::command::{Arrival, Module};

impl Engine {
    /// All that is needed to read values of RDB files and payloads.
    pub fn load_limits(&self) -> Limits {
        Limits::of(&self.config, self.keyspace.hasher().hash_key()).with_types(self.table.loaders())
    }
}
