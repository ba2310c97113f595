//! Records one client's writes to metered keys for the loss meter, and checks the replies of WAIT and WAITAOF.

use std::rc::Rc;
use std::time::Duration;

use seawall_checker::durability::{Effect, Reading};
use seawall_checker::loss::{Durability, WriteId};
use seawall_scenario::{Form, Request};

use super::Shared;
use super::answer::Answer;
use crate::deployment::Number;
use crate::workload::reading::read_node;

/// A write that was sent.
pub(super) struct Sent {
    id: WriteId,
    effects: Vec<Effect>,
    db: usize,
    at: Duration,
}

/// The writes of one client.
pub(super) struct Writes {
    shared: Rc<Shared>,
    /// The acknowledged writes of its connection since the last WAIT.
    unconfirmed: Vec<Sent>,
}

impl Writes {
    pub fn new(shared: &Rc<Shared>) -> Writes {
        Writes { shared: shared.clone(), unconfirmed: Vec::new() }
    }

    /// `None` if the request writes no metered key.
    pub fn begin(&self, connection: u32, request: &Request) -> Option<Sent> {
        let effects = Some(self.shared.metered.effects(request)).filter(|effects| !effects.is_empty())?;
        let at = self.shared.run.now();
        let id = self.shared.run.shared.ledger.borrow_mut().begin(connection, 0, effects.clone(), at);
        Some(Sent { id, effects, db: request.db, at })
    }

    pub fn end(&mut self, sent: Option<Sent>, request: &Request, server: Option<Number>, answer: &Answer) {
        let Some(sent) = sent else {
            return server
                .zip(confirmed(request, answer))
                .into_iter()
                .for_each(|(node, it)| self.confirm(node, it));
        };
        let (counts, run) = (self.counts(request, answer), &self.shared.run);
        let mut ledger = run.shared.ledger.borrow_mut();
        ledger.redirect(sent.id, server.unwrap_or_default() as u32);
        match answer {
            Answer::Done(_) => {
                ledger.acknowledge(sent.id, &counts, run.now());
                self.unconfirmed.push(sent);
            }
            Answer::Refused => ledger.refuse(sent.id),
            Answer::Unknown => {}
        }
    }

    /// The results of a request's increments of metered keys.
    pub fn counts(&self, request: &Request, answer: &Answer) -> Vec<i64> {
        let Answer::Done(replies) = answer else { return Vec::new() };
        let is_increment =
            |command| matches!(self.shared.metered.effect(command), Some(Effect::Increment { .. }));
        let increments = request.commands.iter().zip(replies).filter(|(command, _)| is_increment(command));
        increments.filter_map(|(_, reply)| reply.as_integer()).collect()
    }

    /// WAIT says nothing about the writes of another connection.
    pub fn forget_unconfirmed(&mut self) {
        self.unconfirmed.clear();
    }

    fn confirm(&mut self, node: Number, durability: Durability) {
        let shared = &self.shared.run.shared;
        for Sent { id, effects, db, at } in self.unconfirmed.drain(..) {
            // A follower counts when the write is in its log, which is before its data show it.
            if self.shared.run.topology.groups().is_empty() {
                shared.onlooker.check_wait(node, &effects, db, at, durability.replicas().into());
            }
            shared.ledger.borrow_mut().assure(id, durability, shared.now());
        }
    }
}

/// What the reply confirms, if the request is WAIT or WAITAOF.
fn confirmed(request: &Request, answer: &Answer) -> Option<Durability> {
    let (Form::Plain, Answer::Done(replies)) = (request.form, answer) else { return None };
    match (&request.commands[0][0][..], &replies[0].integers()[..]) {
        (b"WAIT", [replicas]) => Some(Durability::Wait(*replicas as u32)),
        (b"WAITAOF", [local, replicas]) => {
            Some(Durability::WaitAof { local: *local as u32, replicas: *replicas as u32 })
        }
        _ => None,
    }
}

/// The checkers would take any other key for one that no client has written.
pub(super) fn read_metered_keys_only(shared: &Rc<Shared>) {
    let weak = Rc::downgrade(shared);
    shared.run.read_by(move |node| weak.upgrade().map(|shared| read(&shared, node)).unwrap_or_default());
}

/// The metered keys of a node, without those that have expired.
pub(super) fn read(shared: &Shared, node: Number) -> Reading {
    let run = &shared.run;
    let clock_ms = |machine| run.sim.wall_clock_of(machine).millis();
    let began_ms = clock_ms(run.machine(node));
    let ended_ms = run.deployment.ids().into_iter().map(clock_ms).max().unwrap_or(began_ms);
    let mut keys = run.deployment.inspect(node, read_node).unwrap_or_default().keys;
    keys.retain(|key, found| {
        shared.metered.has(key) && found.deadline_ms.is_none_or(|at_ms| at_ms >= began_ms)
    });
    Reading { keys, began_ms, ended_ms }
}
