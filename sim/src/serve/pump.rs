//! The simulation's main task. It takes the messages of the real sockets, and lets virtual time pass only as far as real
//! time has.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::mpsc::Receiver;
use std::time::Duration;

use seawall_runtime::Runtime;
use tokio::sync::{mpsc, oneshot};

use super::addresses::Addresses;
use super::control::Control;
use super::conversation::Conversation;
use super::frames::Frame;
use super::messages::{Inward, Outward, Reach, Sent, ToProgram};
use super::record::Record;
use super::relay::Relay;
use super::served::Served;
use crate::runtime::SimRuntime;
use crate::session::Words;

const STEP_MAX: Duration = Duration::from_millis(2);

/// Passes messages to the tasks of the simulation.
pub(super) struct Pump {
    served: Rc<Served>,
    control: Rc<Control>,
    record: Option<Rc<RefCell<Record>>>,
    addresses: Rc<Addresses>,
    connections: BTreeMap<u64, mpsc::UnboundedSender<Sent>>,
    /// What the real sockets were last told about each port.
    reaches: Vec<Reach>,
    /// Replies of the control port that have not been passed on.
    replies: Rc<RefCell<Vec<Outward>>>,
    /// The real time since the ports were bound, as last told.
    real_time: Duration,
}

impl Pump {
    pub fn new(control: Control, record: Option<Rc<RefCell<Record>>>) -> Pump {
        let served = control.served.clone();
        let addresses =
            served.endpoints.iter().map(|endpoint| endpoint.address).zip(served.ports.iter().copied());
        Pump {
            control: Rc::new(control),
            record,
            addresses: Rc::new(Addresses::new(addresses)),
            connections: BTreeMap::new(),
            reaches: vec![Reach::Open; served.endpoints.len()],
            replies: Rc::default(),
            real_time: Duration::ZERO,
            served,
        }
    }

    /// Works until it is told to end, or for this time. The whole simulation stands still while it waits for a message.
    /// If it is behind real time, it catches up in short steps, and takes the program's requests between them.
    pub async fn run(mut self, inward: &Receiver<Inward>, lasting: Duration) {
        while !self.served.is_over.get() && self.served.now() < lasting {
            if self.real_time <= self.served.now() {
                self.on_message(inward.recv().unwrap_or(Inward::End));
            }
            inward.try_iter().for_each(|message| self.on_message(message));
            SimRuntime::sleep(self.real_time.saturating_sub(self.served.now()).min(STEP_MAX)).await;
            self.report();
        }
    }

    fn on_message(&mut self, message: Inward) {
        match message {
            Inward::Time(now) => self.real_time = now,
            Inward::Opened(connection, endpoint, to_program) => self.open(connection, endpoint, to_program),
            Inward::Bytes(connection, sent) => _ = self.connections.get(&connection).map(|to| to.send(sent)),
            Inward::Closed(connection) => _ = self.connections.remove(&connection),
            Inward::Order(order, reply_to) => self.order(order, reply_to),
            Inward::Bound(..) => {}
            Inward::End => self.served.is_over.set(true),
        }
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

    fn open(&mut self, connection: u64, number: usize, to_program: ToProgram) {
        let (served, endpoint) = (self.served.clone(), &self.served.endpoints[number]);
        let (sender, receiver) = mpsc::unbounded_channel();
        self.connections.insert(connection, sender);
        let record = self.record.clone().filter(|_| !endpoint.is_sentinel);
        record.iter().for_each(|record| record.borrow_mut().on_open(connection));
        let closed = record.clone();
        let on_request = Box::new(move |request| {
            record.as_ref().map_or((), |record| {
                record.borrow_mut().on_request(connection, number, served.now(), request)
            })
        });
        let conversation = Conversation::new(self.addresses.clone(), number, endpoint.is_sentinel).into();
        let relay = Relay { conversation, to_program, on_request }.run(endpoint.address, receiver);
        drop(self.served.run.sim.run_on(self.served.program, async move {
            relay.await;
            closed.iter().for_each(|record| record.borrow_mut().on_close(connection));
        }));
    }

    /// An order has a task of its own, since HEAL takes a while.
    fn order(&self, order: Words, reply_to: oneshot::Sender<Frame>) {
        let (control, replies) = (self.control.clone(), self.replies.clone());
        SimRuntime::spawn(async move {
            let reply = control.execute(&order).await;
            replies.borrow_mut().push(Outward::Reply(reply_to, reply));
        });
    }
}
