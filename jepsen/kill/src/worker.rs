//! The clients between a start and a kill: writers, and one that requests saves and rewrites.

use std::io;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use seawall_base::protocol::client::Value;
use seawall_checker::durability::SaveId;

use crate::batches::{AT_START, Answer, Chooser, Planned};
use crate::journal::{Journal, wall_ms};
use crate::link::{self, Link};
use seawall_random::Random;

/// What the clients share.
pub struct Life<'a> {
    /// The server's port.
    pub port: u16,
    /// The record of what they do.
    pub journal: &'a Journal,
    /// Whether clients pause between their writes.
    pub is_long: bool,
    /// Set just after the server was killed. Clients then end.
    pub over: AtomicBool,
    /// Whether a requested save or rewrite is in progress.
    pub keeping: AtomicBool,
    /// Wrong replies, and connections that ended before the kill.
    pub strange: Mutex<Vec<String>>,
}

impl Life<'_> {
    fn is_over(&self) -> bool {
        self.over.load(Ordering::SeqCst)
    }

    fn complain(&self, what: String) {
        self.strange.lock().expect("no thread panics while it holds this").push(what);
    }

    /// Notes an error, unless the kill has caused it.
    fn note(&self, who: &str, result: io::Result<()>) {
        // `over` is set after the kill. A thread may notice the kill earlier, so it waits for the flag.
        let patience = Instant::now() + Duration::from_millis(500);
        if let Err(e) = result {
            while !self.is_over() && Instant::now() < patience {
                std::thread::sleep(Duration::from_millis(1));
            }
            if !self.is_over() {
                self.complain(format!("{who}: {e}"));
            }
        }
    }

    /// Writes over one connection until the server is gone.
    pub fn write(&self, client: u32, database: u64, random: Random) {
        let chooser = Chooser::new(random, database, client, self.is_long);
        self.note(&format!("client {client}"), self.write_on(client, database, chooser));
    }

    fn write_on(&self, client: u32, database: u64, mut chooser: Chooser) -> io::Result<()> {
        let mut link = link::open(self.port)?;
        link.ask(&["SELECT", &database.to_string()])?;
        while !self.is_over() {
            let batches: Vec<Planned> = (0..chooser.pipeline()).map(|_| chooser.batch(wall_ms())).collect();
            let ids = self.journal.begin(client, &batches);
            link.send(&batches.iter().flat_map(Planned::requests).collect::<Vec<_>>())?;
            for (batch, id) in batches.iter().zip(&ids) {
                for _ in 0..batch.replies_before() {
                    link.receive()?;
                }
                let answer = batch.answer(link.receive()?, AT_START);
                self.journal.end(*id, &answer);
                if let Answer::Strange(reply) = answer {
                    self.complain(format!("{reply}, in reply to {batch:.300?}"));
                }
            }
            std::thread::sleep(Duration::from_micros(chooser.pause_micros()));
        }
        Ok(())
    }

    /// Requests one of these commands from time to time. With `counts`, saves are recorded, because
    /// persistence depends only on them.
    pub fn keep(&self, commands: &[&'static str], counts: bool, random: Random) {
        self.note("keeper", self.keep_on(commands, counts, random));
    }

    fn keep_on(&self, commands: &[&'static str], counts: bool, mut random: Random) -> io::Result<()> {
        let mut link = link::open(self.port)?;
        while !self.is_over() {
            std::thread::sleep(Duration::from_millis(random.below(60)));
            if !self.is_over() && !commands.is_empty() {
                let command = random.pick(commands);
                self.ask(&mut link, command, counts)?;
            }
        }
        Ok(())
    }

    fn ask(&self, link: &mut Link, command: &str, counts: bool) -> io::Result<()> {
        let save = (counts && command != "BGREWRITEAOF").then(|| self.journal.save());
        self.keeping.store(true, Ordering::SeqCst);
        match link.ask(&[command])? {
            Value::Error(text) if is_too_early(&text) => {
                save.inspect(|save| self.journal.save_refused(*save));
            }
            Value::Error(text) => {
                self.complain(format!("{}, in reply to {command}", String::from_utf8_lossy(&text)));
            }
            _ if command == "SAVE" => drop(save.inspect(|save| self.journal.saved(*save))),
            _ => self.await_end(link, save)?,
        }
        self.keeping.store(false, Ordering::SeqCst);
        Ok(())
    }

    fn await_end(&self, link: &mut Link, save: Option<SaveId>) -> io::Result<()> {
        loop {
            let info = link.fields(&["INFO", "persistence"])?.0;
            let idle = ["rdb_bgsave_in_progress:0", "aof_rewrite_in_progress:0", "aof_rewrite_scheduled:0"];
            if idle.iter().all(|field| info.contains(field)) {
                let is_saved = info.contains("rdb_last_bgsave_status:ok");
                let is_rewritten = info.contains("aof_last_bgrewrite_status:ok");
                if is_saved {
                    save.inspect(|save| self.journal.saved(*save));
                }
                if !is_saved || !is_rewritten {
                    self.complain(format!("a save or rewrite has failed: {info}"));
                }
                return Ok(());
            }
            std::thread::sleep(Duration::from_millis(1));
        }
    }
}

/// Whether the error means that another save or rewrite is in progress.
fn is_too_early(error: &[u8]) -> bool {
    let text = String::from_utf8_lossy(error);
    text.contains("already in progress") || text.contains("Another child process is active")
}
