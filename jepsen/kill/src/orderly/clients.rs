//! The clients between two stops: twenty connections that write until their node is gone or refuses them.

use std::io;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::thread::Scope;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_random::{Random, Seeds};

use crate::batches::{AT_SUCCESSION, Answer, Chooser, DATABASES, LIBRARY, Planned};
use crate::journal::{Journal, wall_ms};
use crate::link::{self, Link, refuse};
use crate::run::{Failure, trouble};

/// Number of connections that write in all ways that need only one connection.
const WRITERS: u32 = 16;
/// Number of pairs in which one connection waits for an element that the other one sends.
const WAITERS: u32 = 4;
/// Timeout for a reply, which is enough on any busy machine.
const PATIENCE: Duration = Duration::from_secs(600);

/// What the clients share.
pub struct Threads<'a> {
    port: u16,
    journal: &'a Journal,
    /// Set before the node is told to end. From then on connections may break and writes may be refused.
    is_ending: AtomicBool,
    /// Set when the node has ended or has another role.
    is_over: AtomicBool,
    strange: Mutex<Vec<String>>,
}

impl<'a> Threads<'a> {
    /// Clients for the server at this port.
    pub fn new(port: u16, journal: &'a Journal) -> Result<Threads<'a>, Failure> {
        let load = ["FUNCTION", "LOAD", "REPLACE", LIBRARY];
        link::open(port).and_then(|mut link| link.ask(&load)).and_then(refuse).map_err(trouble)?;
        let (is_ending, is_over) = (AtomicBool::new(false), AtomicBool::new(false));
        Ok(Threads { port, journal, is_ending, is_over, strange: Mutex::default() })
    }

    /// Starts all clients, each on its own thread.
    pub fn begin<'scope, 'env>(
        &'env self,
        scope: &'scope Scope<'scope, 'env>,
        clients: &AtomicU32,
        random: &mut Random,
    ) {
        for number in 0..WRITERS + WAITERS {
            let client = clients.fetch_add(1, Ordering::Relaxed) + 1;
            let random = Seeds(random.below(u64::MAX)).stream("client", 0);
            let database = DATABASES[usize::from(number % 4 == 0)];
            let chooser = Chooser::new(random, database, client, false).with_functions();
            scope.spawn(move || match number < WRITERS {
                true => self.note(client, self.write(client, chooser)),
                false => self.note(client, self.wait(client, chooser)),
            });
        }
    }

    /// Call this before the node is told to end. Lost connections and refused writes are no errors after it.
    pub fn is_ending(&self) {
        self.is_ending.store(true, Ordering::SeqCst);
    }

    /// Call this when the node has ended. Clients then end too.
    pub fn is_over(&self) {
        self.is_over.store(true, Ordering::SeqCst);
    }

    /// Fails if a client got a reply that it should not have got.
    pub fn into_verdict(self) -> Result<(), Failure> {
        let strange = self.strange.into_inner().map_err(trouble)?;
        let text = |first: &String| format!("{first}, and {} more", strange.len() - 1);
        strange.first().map_or(Ok(()), |first| Err(Failure::Broken(text(first))))
    }

    fn complain(&self, what: String) {
        self.strange.lock().expect("no thread panics while it holds this").push(what);
    }

    fn note(&self, client: u32, ended: io::Result<()>) {
        if let Err(e) = ended
            && !self.is_ending.load(Ordering::SeqCst)
        {
            self.complain(format!("client {client}: {e}"));
        }
    }

    fn write(&self, client: u32, mut chooser: Chooser) -> io::Result<()> {
        let mut link = self.open(&chooser)?;
        while !self.is_over.load(Ordering::SeqCst) {
            let batches: Vec<Planned> = (0..chooser.pipeline()).map(|_| chooser.batch(wall_ms())).collect();
            let ids = self.journal.begin(client, &batches);
            link.send(&batches.iter().flat_map(Planned::requests).collect::<Vec<_>>())?;
            for (batch, id) in batches.iter().zip(&ids) {
                for _ in 0..batch.replies_before() {
                    link.receive()?;
                }
                let answer = batch.answer(link.receive()?, AT_SUCCESSION);
                self.journal.end(*id, &answer);
                if !self.goes_on(&answer, batch) {
                    return Ok(());
                }
            }
            std::thread::sleep(Duration::from_micros(chooser.pause_micros()));
        }
        Ok(())
    }

    /// Waits with BLMOVE for an element that another connection sends.
    fn wait(&self, client: u32, mut chooser: Chooser) -> io::Result<()> {
        let (mut waiting, mut sending) = (self.open(&chooser)?, self.open(&chooser)?);
        while !self.is_over.load(Ordering::SeqCst) {
            let (batch, send) = chooser.awaited();
            let ids = self.journal.begin(client, std::slice::from_ref(&batch));
            waiting.send(&batch.requests())?;
            // With a short pause the element sometimes comes before BLMOVE.
            std::thread::sleep(Duration::from_micros(chooser.pause_micros()));
            sending.send(&[send])?;
            if let Value::Error(error) = sending.receive()? {
                self.goes_on(&batch.refusal(&error, AT_SUCCESSION), &batch);
                return Ok(());
            }
            let answer = batch.answer(waiting.receive()?, AT_SUCCESSION);
            self.journal.end(ids[0], &answer);
            if !self.goes_on(&answer, &batch) {
                return Ok(());
            }
        }
        Ok(())
    }

    fn open(&self, chooser: &Chooser) -> io::Result<Link> {
        let mut link = link::open_for(self.port, PATIENCE)?;
        link.ask(&["SELECT", &chooser.database().to_string()]).and_then(refuse)?;
        Ok(link)
    }

    /// Whether the client continues. A refusal ends it, because its node is no longer the primary.
    fn goes_on(&self, answer: &Answer, batch: &Planned) -> bool {
        let is_expected = match answer {
            Answer::Done(_) => return true,
            Answer::Refused => self.is_ending.load(Ordering::SeqCst),
            Answer::Strange(_) => false,
        };
        if !is_expected {
            self.complain(format!("{answer:?}, in reply to {batch:.300?}"));
        }
        false
    }
}
