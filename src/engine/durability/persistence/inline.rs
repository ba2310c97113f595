//! Runs the commands that Valkey puts into the snapshot of a forkless full resync.

use seawall_base::address::Address;
use seawall_base::time::Now;
use seawall_config::Config;
use seawall_data::persistence::rdb::command_of;

use crate::Engine;
use crate::replication::following::Following;
use crate::session::User;

const UNSUPPORTED: &str = "it has commands between its keys, as Valkey writes them with forkless-policy prefer-forkless. They \
                           cannot run with cold values, in a region, or with repl-diskless-load swapdb. A replica asks for \
                           another snapshot by itself. Convert a file with seawall restore --to";

impl Following {
    /// Fails if the commands of a snapshot could not run on this node, because not all values would be in the memory of the
    /// served databases. A replica then loads the next snapshot from a file, or asks for one without them.
    #[doc(hidden)]
    pub fn check_inline_commands(&mut self, config: &Config) -> Result<(), String> {
        if self.incoming.is_some() || never_runs_commands(config) {
            self.refuses_inline_commands = true;
            return Err(UNSUPPORTED.into());
        }
        Ok(())
    }

    /// Whether this replica has to ask for a snapshot without commands.
    #[doc(hidden)]
    pub fn needs_plain_snapshot(&self, config: &Config) -> bool {
        self.refuses_inline_commands && never_runs_commands(config)
    }
}

fn never_runs_commands(config: &Config) -> bool {
    config.flex().is_some() || config.region.is_enabled()
}

impl Engine {
    /// Runs such a command in a database of the data that are being loaded.
    #[doc(hidden)]
    pub fn load_inline_command(&mut self, db: usize, text: &[u8], now: Now) -> Result<(), String> {
        self.following.check_inline_commands(&self.config)?;
        let command = command_of(text).ok_or("a command between the keys is malformed")?;
        self.keyspace.databases.get(db).ok_or("the file uses more databases than are configured")?;
        // Nobody sees the data before the load ends, so a transaction needs no care.
        if [&b"multi"[..], b"exec"].iter().any(|name| command.request().name().eq_ignore_ascii_case(name)) {
            return Ok(());
        }
        let nowhere = Address::Unix("RDB".into());
        let client = self.sessions.open(nowhere.clone(), nowhere, Some(User::Internal), now);
        self.sessions[client].db = db;
        let before = self.persistence.replaying.replace(now.wall.millis());
        let replayed = self.replay(client, command.request(), &mut Vec::new(), now);
        self.persistence.replaying = before;
        self.disconnect(client);
        replayed.map_err(|why| why.to_string())
    }
}
