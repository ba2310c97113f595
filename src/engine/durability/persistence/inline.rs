//! Runs the commands that Valkey puts into the snapshot of a forkless full resync.

use seawall_base::address::Address;
use seawall_base::protocol::request::Request;
use seawall_base::time::Now;
use seawall_data::persistence::rdb::command_of;

use crate::Engine;
use crate::session::User;

const UNSUPPORTED: &str = "it has commands between its keys, as Valkey writes them with forkless-policy prefer-forkless. They \
                           cannot run with cold values, in a region, or with repl-diskless-load swapdb. A replica asks for \
                           another snapshot by itself. Convert a file with seawall restore --to";

impl Engine {
    /// Fails if the commands of a snapshot could not run on this node, because not all values would be in the served
    /// databases' memory. A replica then asks for a snapshot without them.
    #[doc(hidden)]
    pub fn check_inline_commands(&mut self) -> Result<(), String> {
        if self.is_loading_beside() || self.flex.is_some() || self.regions.is_some() {
            self.following.refuses_inline_commands = true;
            return Err(UNSUPPORTED.into());
        }
        Ok(())
    }

    /// Runs such a command in a database of the data that are being loaded.
    #[doc(hidden)]
    pub fn load_inline_command(&mut self, db: usize, text: &[u8], now: Now) -> Result<(), String> {
        self.check_inline_commands()?;
        let command = command_of(text).ok_or("a command between the keys is malformed")?;
        if db >= self.keyspace.databases.len() {
            return Err("the file uses more databases than are configured".into());
        }
        // Nobody sees the data before the load ends, so a transaction needs no care.
        match [&b"multi"[..], b"exec"].iter().any(|name| command.request().name().eq_ignore_ascii_case(name))
        {
            true => Ok(()),
            false => self.replay_alone(db, command.request(), now),
        }
    }

    fn replay_alone(&mut self, db: usize, request: Request<'_>, now: Now) -> Result<(), String> {
        let nowhere = Address::Unix("RDB".into());
        let client = self.sessions.open(nowhere.clone(), nowhere, Some(User::Internal), now);
        self.sessions[client].db = db;
        let before = self.persistence.replaying.replace(now.wall.millis());
        let replayed = self.replay(client, request, &mut Vec::new(), now);
        self.persistence.replaying = before;
        self.disconnect(client);
        replayed.map_err(|why| why.to_string())
    }
}
