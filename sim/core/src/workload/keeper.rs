//! A simulated operator that now and then requests saves and rewrites, and turns the AOF off and on. It
//! records the results.

use std::cell::Cell;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::durability::SaveId;
use seawall_runtime::Runtime;
use seawall_scenario::{Work, is_refusal};

use super::durable::{Journal, PATIENCE};
use super::reading::call;
use crate::client::Client;
use crate::random::Random;
use crate::runtime::SimRuntime;

/// These commands weaken the promise of the AOF until it is fully on again.
const WEAKENS: [&str; 1] = ["CONFIG SET appendonly no"];
/// The command that turns the AOF on again.
const RESTORES: &str = "CONFIG SET appendonly yes";

/// A simulated operator that requests saves and rewrites, and turns the AOF off and on.
#[derive(Debug)]
pub struct Keeper {
    /// The node's address.
    pub address: SocketAddr,
    /// The journal for its saves.
    pub journal: Journal,
    /// Its own random numbers.
    pub random: Random,
    /// Whether it may send requests.
    pub gate: Rc<Cell<bool>>,
    /// Set to make it stop.
    pub stop: Rc<Cell<bool>>,
    /// The commands that it may send.
    pub commands: &'static [&'static str],
    /// Notified when a command is about to be sent.
    pub asking: Rc<dyn Wake>,
    /// Records since when the node's promise has been weakened.
    pub promise: Rc<Weakening>,
}

/// Gets a notification when a save or rewrite is about to be requested.
pub trait Wake: std::fmt::Debug {
    /// A save or rewrite is about to be requested.
    fn wake(&self);
}

/// Records since when the node promises less than its configuration says.
#[derive(Debug, Default)]
pub struct Weakening {
    since: Cell<Option<Duration>>,
    /// Whether a rewrite weakens the promise, too (`no-appendfsync-on-rewrite`).
    pub by_rewrites: Cell<bool>,
}

impl Weakening {
    /// Since when the promise has been weakened. `None` if it holds in full.
    pub fn since(&self) -> Option<Duration> {
        self.since.get()
    }

    /// Records that the promise holds in full again.
    pub fn end(&self) {
        self.since.set(None);
    }

    fn note(&self, command: &str, now: Duration) {
        let weakens = WEAKENS.contains(&command) || self.by_rewrites.get() && command == "BGREWRITEAOF";
        if weakens && self.since.get().is_none() {
            self.since.set(Some(now));
        }
    }
}

impl Keeper {
    /// Works until `stop` is set.
    pub async fn work(mut self) {
        while !self.stop.get() {
            SimRuntime::sleep(Duration::from_micros(100_000 + self.random.below(1_500_000))).await;
            if self.gate.get()
                && !self.commands.is_empty()
                && crate::variation::keeps_round()
                && let Ok(client) = Client::connect(self.address, PATIENCE).await
            {
                // If a reply is lost, the result of the request stays unknown.
                let _ = self.ask(client).await;
            }
        }
    }

    async fn ask(&mut self, mut client: Client) -> io::Result<()> {
        let command = self.commands[self.random.below(self.commands.len() as u64) as usize];
        if !self.gate.get() {
            return Ok(());
        }
        self.asking.wake();
        self.promise.note(command, self.journal.now());
        match command {
            "SAVE" | "BGSAVE" => self.ask_for_save(&mut client, command).await,
            _ => {
                let words: Vec<&str> = command.split(' ').collect();
                call(&mut client, &words).await?;
                self.journal.count(&format!("answered: {}", command.to_lowercase()));
                if command == RESTORES { self.await_log(&mut client).await } else { Ok(()) }
            }
        }
    }

    async fn ask_for_save(&mut self, client: &mut Client, command: &str) -> io::Result<()> {
        let save = self.journal.save();
        match client.call(&[command]).await? {
            Value::Error(text) if !text.starts_with(b"ERR Background save already") => {
                // A save that failed may already have renamed its file, so its result is unknown.
                if is_refusal(&text, Work::Steps) {
                    self.journal.save_refused(save);
                }
                Ok(())
            }
            Value::Error(_) => {
                self.journal.save_refused(save);
                Ok(())
            }
            _ if command == "SAVE" => {
                self.journal.saved(save);
                Ok(())
            }
            _ => self.await_background_save(client, save).await,
        }
    }

    async fn await_background_save(&self, client: &mut Client, save: SaveId) -> io::Result<()> {
        loop {
            let info = info(client).await?;
            if info.contains("rdb_bgsave_in_progress:0") {
                if info.contains("rdb_last_bgsave_status:ok") {
                    self.journal.saved(save);
                }
                return Ok(());
            }
        }
    }

    /// Waits until the AOF is fully on again.
    async fn await_log(&self, client: &mut Client) -> io::Result<()> {
        let signs = [
            "aof_enabled:1",
            "aof_rewrite_in_progress:0",
            "aof_rewrite_scheduled:0",
            "aof_last_bgrewrite_status:ok",
        ];
        while self.gate.get() && !self.stop.get() {
            let info = info(client).await?;
            if signs.iter().all(|sign| info.contains(sign)) {
                self.promise.end();
                self.journal.count("log in force again");
                return Ok(());
            }
        }
        Ok(())
    }
}

/// Returns INFO persistence after a short pause.
async fn info(client: &mut Client) -> io::Result<String> {
    SimRuntime::sleep(Duration::from_millis(20)).await;
    let Value::Bulk(info) = call(client, &["INFO", "persistence"]).await? else {
        return Err(io::ErrorKind::InvalidData.into());
    };
    Ok(String::from_utf8_lossy(&info).into_owned())
}
