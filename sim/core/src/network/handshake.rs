//! Connecting: SYN, its answer, and the last acknowledgement.
//!
//! ```text
//! Send ──▶ SynArrives ──▶ AnswerArrives(accepted) ──▶ connected; the first segment is the acknowledgement
//!   ▲           │     └─▶ AnswerArrives(refused)  ──▶ ConnectionRefused
//!   └─ lost ────┘            after 1, 2, 4 ... seconds; after the last, TimedOut
//! ```
//!
//! A SYN or its answer is lost if the link is cut in either direction, if there is no such machine or it has
//! no power, and if the backlog is full.

use std::io;
use std::net::SocketAddr;
use std::task::Waker;

use crate::clock::Nanos;
use crate::coverage::Counter;
use crate::environment::{Environment, Event, Life, NodeId};
use crate::network::connection::{Connection, End, EndState, Payload, State, keep};
use crate::network::link::Fate;
use crate::network::state::{Attempt, Network, Step};
use crate::trace::Kind;

impl Network {
    /// Starts a connection attempt. Returns its number.
    pub fn connect(&mut self, env: &mut Environment, life: Life, target: SocketAddr) -> u64 {
        let number = self.next_number();
        let (step, sent_at) = (Step::Send, env.now);
        let attempt = Attempt { life, target, step, sent_at, tries: 0, result: None, waker: None };
        self.attempts.insert(number, attempt);
        self.on_connect(env, number);
        number
    }

    /// The result of a connection attempt, once it is known. Until then keeps the waker.
    pub fn poll_connect(&mut self, number: u64, waker: &Waker) -> Option<io::Result<End>> {
        let Some(attempt) = self.attempts.get_mut(&number) else {
            return Some(Err(io::ErrorKind::NotConnected.into()));
        };
        match attempt.result.take() {
            None => {
                keep(&mut attempt.waker, waker);
                None
            }
            result => {
                self.attempts.remove(&number);
                result
            }
        }
    }

    /// Cancels a connection attempt. A connection that was already made is closed.
    pub fn abandon_connect(&mut self, env: &mut Environment, number: u64) {
        if let Some(Attempt { result: Some(Ok(end)), .. }) = self.attempts.remove(&number) {
            self.close(env, end);
        }
    }

    /// Runs the next step of a connection attempt.
    pub fn on_connect(&mut self, env: &mut Environment, number: u64) {
        let Some(attempt) = self.attempts.get(&number) else { return };
        let step = attempt.step;
        env.record(Kind::Connect, number, u64::from(attempt.tries));
        match step {
            Step::Send => self.send_syn(env, number),
            Step::SynArrives => self.on_syn(env, number),
            Step::AnswerArrives { server } => self.on_answer(env, number, server),
        }
    }

    fn send_syn(&mut self, env: &mut Environment, number: u64) {
        let Some(attempt) = self.attempts.get_mut(&number) else { return };
        if attempt.tries > self.options.syn_retries {
            env.count(Counter::ConnectsTimedOut);
            return attempt.finish(Err(io::ErrorKind::TimedOut.into()));
        }
        attempt.tries += 1;
        attempt.sent_at = env.now;
        let (from, target) = (attempt.life.node, attempt.target);
        match env.node_at(from, target.ip()) {
            None => self.retry(env, number),
            Some(to) => self.travel(env, number, (from, to), Step::SynArrives),
        }
    }

    fn on_syn(&mut self, env: &mut Environment, number: u64) {
        let Some((from, target)) = self.ways(number) else { return };
        let Some(to) = env.node_at(from, target.ip()) else { return self.retry(env, number) };
        if self.links.fate(env, from, to) == Fate::Lost {
            return self.retry(env, number);
        }
        let server = match self.listener_at(to, target) {
            Some((_, socket)) if socket.is_full() => {
                env.count(Counter::BacklogOverflows);
                return self.retry(env, number);
            }
            Some((_, socket)) => Some(socket.life),
            None => None,
        };
        if self.links.fate(env, to, from) == Fate::Lost {
            return self.retry(env, number);
        }
        self.travel(env, number, (to, from), Step::AnswerArrives { server });
    }

    fn on_answer(&mut self, env: &mut Environment, number: u64, server: Option<Life>) {
        let result = match server {
            None => {
                env.count(Counter::ConnectsRefused);
                Err(io::ErrorKind::ConnectionRefused.into())
            }
            Some(server) => self.establish(env, number, server),
        };
        if let Some(attempt) = self.attempts.get_mut(&number) {
            attempt.finish(result);
        }
    }

    fn establish(&mut self, env: &mut Environment, number: u64, server: Life) -> io::Result<End> {
        let attempt = self.attempts.get(&number).ok_or(io::ErrorKind::NotConnected)?;
        let (client, target) = (attempt.life, attempt.target);
        env.count(Counter::ConnectsMade);
        let node = env.node_mut(client.node);
        let own =
            SocketAddr::new(if target.ip().is_loopback() { target.ip() } else { node.ip }, node.take_port());
        let far = if env.is_alive(server) { State::Open } else { State::Vanished };
        let ends =
            [EndState::new(client, own, State::Open, env.now), EndState::new(server, target, far, env.now)];
        let connection = self.next_number();
        self.connections.insert(connection, Connection { ends, pipes: Default::default() });
        let end = End { connection, side: 0 };
        self.send(env, end, Payload::Established);
        Ok(end)
    }

    fn ways(&self, number: u64) -> Option<(NodeId, SocketAddr)> {
        self.attempts.get(&number).map(|attempt| (attempt.life.node, attempt.target))
    }

    fn travel(&mut self, env: &mut Environment, number: u64, way: (NodeId, NodeId), step: Step) {
        let (_, due) = self.links.transmit(env.now, way.0, way.1, &[]);
        self.schedule(env, number, due, step);
    }

    fn retry(&mut self, env: &mut Environment, number: u64) {
        let Some(attempt) = self.attempts.get(&number) else { return };
        env.count(Counter::SegmentsLost);
        let wait = 1_000_000_000 << attempt.tries.saturating_sub(1).min(20);
        let at = (attempt.sent_at + wait).max(env.now);
        self.schedule(env, number, at, Step::Send);
    }

    fn schedule(&mut self, env: &mut Environment, number: u64, at: Nanos, step: Step) {
        if let Some(attempt) = self.attempts.get_mut(&number) {
            attempt.step = step;
            env.queue.schedule(at, Event::Connect(number));
        }
    }
}
