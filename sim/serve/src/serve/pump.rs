//! The simulation's main task. It takes the messages of the real sockets, and lets virtual time pass at its pace.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::mpsc::Receiver;
use std::time::Duration;

use seawall_runtime::Runtime;
use tokio::sync::oneshot;

use super::connections::Connections;
use super::control::Control;
use super::frames::Frame;
use super::messages::{Inward, Outward, Reach};
use super::observer::Observer;
use super::owners::Owner;
use super::record::Record;
use super::schedule::Schedule;
use super::served::Served;
use crate::runtime::SimRuntime;
use crate::session::Words;

/// The most messages between two steps of time.
const MESSAGES_MAX: usize = 1000;

/// Passes messages to the tasks of the simulation.
pub(super) struct Pump {
    served: Rc<Served>,
    control: Rc<Control>,
    pub connections: Connections,
    observer: Option<Rc<Observer>>,
    /// What the real sockets were last told about each port.
    reaches: Vec<Reach>,
    /// Replies of the control port that have not been passed on.
    replies: Rc<RefCell<Vec<Outward>>>,
}

impl Pump {
    pub fn new(schedule: &Rc<Schedule>, record: Option<Record>, observer: Option<Rc<Observer>>) -> Pump {
        let served = schedule.served.clone();
        Pump {
            control: Rc::new(Control { served: served.clone(), schedule: schedule.clone() }),
            connections: Connections::new(schedule, record),
            reaches: vec![Reach::Open; served.endpoints.len()],
            replies: Rc::default(),
            observer,
            served,
        }
    }

    /// Works until it is told to end, or for this time. The whole simulation stands still while it waits for a message.
    /// If it is behind real time, it catches up in short steps, and takes the program's requests between them.
    pub async fn run(&mut self, inward: &Receiver<Inward>, lasting: Duration) {
        while !self.is_over(lasting) {
            match self.served.pace.step(self.served.now()) {
                Some(step) => SimRuntime::sleep(step).await,
                None => self.on_message(inward.recv().unwrap_or(Inward::End)),
            }
            inward.try_iter().take(MESSAGES_MAX).for_each(|message| self.on_message(message));
            self.report();
        }
        self.observer.iter().for_each(|observer| observer.note_stop());
        self.connections.close_all();
    }

    /// Lets virtual time follow the real clock again, from now on. What the program has sent meanwhile is dropped.
    pub fn resume(&mut self, inward: &Receiver<Inward>) {
        let pace = &self.served.pace;
        inward.try_iter().for_each(|message| {
            if let Inward::Time(now) = message {
                pace.real.set(now)
            }
        });
        pace.skipped.set(self.served.now().saturating_sub(pace.real.get()));
        self.served.is_over.set(false);
        self.report();
    }

    fn is_over(&self, lasting: Duration) -> bool {
        let served = &self.served;
        let is_flooded = served.on_log(|log, _| log.excess()).flatten().is_some();
        served.is_over.get() || served.now() >= lasting + served.pace.skipped.get() || is_flooded
    }

    fn on_message(&mut self, message: Inward) {
        match message {
            Inward::Time(now) => self.served.pace.real.set(now),
            Inward::Opened(connection, accepted) => self.connections.on_open(connection, accepted),
            Inward::Bytes(connection, bytes, permit) => {
                self.served.pace.on_request(self.served.now());
                self.connections.on_bytes(connection, &bytes, permit);
            }
            Inward::Keepalive(connection, idle) => self.connections.on_keepalive(connection, idle),
            Inward::Refused(port) => {
                _ = self.served.on_log(|log, now| log.on_refusal(&self.served.endpoints[port].name, now))
            }
            Inward::Stopping => self.observer.iter().for_each(|observer| observer.note_stop()),
            Inward::Closed(connection) => self.connections.on_close(connection),
            Inward::Gone(owner) => self.on_gone(&owner),
            Inward::Order(order, owner, reply_to) => self.order(order, owner, reply_to),
            Inward::Bound(..) => {}
            Inward::End => self.served.is_over.set(true),
        }
    }

    fn on_gone(&self, owner: &Owner) {
        let Some(process) = self.served.sides.borrow_mut().remove(owner) else { return };
        self.served.on_log(|log, now| log.processes[process].ended = Some(now));
    }

    /// Tells the real sockets which ports have changed, and then the replies of the control port.
    fn report(&mut self) {
        let served = &self.served;
        for (number, (endpoint, known)) in served.endpoints.iter().zip(&mut self.reaches).enumerate() {
            let reach = served.reach(endpoint);
            if std::mem::replace(known, reach) != reach {
                _ = served.outward.send(Outward::Reach(number, reach));
            }
        }
        self.replies.take().into_iter().for_each(|reply| _ = served.outward.send(reply));
    }

    /// An order has a task of its own, since HEAL takes a while.
    fn order(&self, order: Words, owner: Owner, reply_to: oneshot::Sender<Frame>) {
        let (control, replies) = (self.control.clone(), self.replies.clone());
        SimRuntime::spawn(async move {
            let reply = control.execute(&order, owner).await;
            replies.borrow_mut().push(Outward::Reply(reply_to, reply));
        });
    }
}
