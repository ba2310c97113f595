//! Delivery of segments. When a segment is due, it arrives, is lost and repeated, or is answered with a
//! reset. Only the first segment of a pipe has an event. The others wait for it, because TCP delivers in
//! order.

use std::io;

use crate::clock::Nanos;
use crate::coverage::Counter;
use crate::environment::{Environment, Event};
use crate::network::connection::{End, Payload, Retry, Segment, State, wake};
use crate::network::link::Fate;
use crate::network::state::Network;
use crate::trace::Kind;

impl Network {
    /// Sends a segment.
    pub(super) fn send(&mut self, env: &mut Environment, end: End, payload: Payload) {
        let Some(state) = self.connections.get_mut(&end.connection) else { return };
        let nodes = state.nodes();
        let (from, to) = (nodes[end.side], nodes[1 - end.side]);
        // Data leave when the code that has made them is done.
        let sent = if payload.length() > 0 { env.node(from).cpu.time(env.now) } else { env.now };
        let (leaves, due) = self.links.transmit(sent, from, to, payload.data());
        let pipe = &mut state.pipes[end.side];
        // A link that was slow a moment ago may still be busy with earlier segments.
        let (last_leaves, last_due) = pipe.segments.back().map_or((0, 0), |last| (last.leaves, last.due));
        let (leaves, due) = (leaves.max(last_leaves), due.max(last_due).max(pipe.delayed_until));
        pipe.in_flight += payload.length();
        pipe.segments.push_back(Segment { leaves, due, payload, stamps: self.history.stamps(env, from, to) });
        let first_due = pipe.segments[0].due;
        self.arm(env, end, first_due);
    }

    /// Delivers the segments from `end` that are due.
    pub fn on_deliver(&mut self, env: &mut Environment, end: End) {
        if let Some(state) = self.connections.get_mut(&end.connection) {
            state.pipes[end.side].armed = false;
            if state.pipes[end.side].is_held {
                return;
            }
        }
        while let Some(due) = self.first_due(end) {
            if due > env.now {
                self.arm(env, end, due);
                break;
            }
            if !self.deliver_first(env, end) {
                break;
            }
        }
        self.collect(end.connection);
    }

    /// Delivers or loses the first segment. Returns false if it has to be repeated, or if all segments were
    /// dropped.
    fn deliver_first(&mut self, env: &mut Environment, end: End) -> bool {
        let Some(state) = self.connections.get_mut(&end.connection) else { return false };
        let [from, to] = [end.side, 1 - end.side].map(|side| state.ends[side].life.node);
        let fate = self.links.fate(env, from, to);
        env.record(Kind::Network, end.connection << 1 | end.side as u64, fate as u64);
        match fate {
            Fate::Reset => {
                self.reset_both(env, end.connection);
                false
            }
            Fate::Arrives => self.arrive_first(env, end),
            Fate::Lost => self.lose_first(env, end),
        }
    }

    fn arrive_first(&mut self, env: &mut Environment, end: End) -> bool {
        let Some(segment) = self.take_first(end) else { return false };
        match self.receive(env, end, &segment.payload) {
            true => {
                env.count(Counter::SegmentsDelivered);
                if let Some(state) = self.connections.get_mut(&end.connection) {
                    state.pipes[end.side].retry = None;
                    let [from, to] = [end.side, 1 - end.side].map(|side| state.ends[side].life.node);
                    segment.stamps.into_iter().for_each(|it| self.history.on_arrival(from, to, it));
                }
                true
            }
            false => {
                self.put_back(end, segment);
                self.lose_first(env, end)
            }
        }
    }

    /// Passes a segment to the receiving end. Returns false if it was not accepted and has to be repeated.
    fn receive(&mut self, env: &mut Environment, end: End, payload: &Payload) -> bool {
        let receiver = end.peer();
        let Some(state) = self.connections.get_mut(&end.connection) else { return true };
        let here = &mut state.ends[receiver.side];
        if here.state != State::Open {
            return *payload == Payload::Reset || self.refuse(env, end);
        }
        here.heard_at = env.now;
        here.probes_lost = 0;
        let pipe = &mut state.pipes[end.side];
        match payload {
            Payload::Established => return self.on_established(env, receiver),
            Payload::Reset => {
                env.count(Counter::ResetsDelivered);
                self.fail(env, receiver, io::ErrorKind::ConnectionReset);
                return true;
            }
            Payload::Data(bytes) => {
                env.trace.bytes(bytes);
                pipe.arrived.extend(bytes);
            }
            Payload::Fin => pipe.ended = true,
        }
        wake(&mut state.ends[receiver.side].reader);
        self.acknowledge(env, end);
        true
    }

    /// Answers a segment for an end that is not open with a reset. Returns false if the answer is lost, so
    /// that the sender repeats the segment.
    pub(super) fn refuse(&mut self, env: &mut Environment, sender: End) -> bool {
        let Ok(state) = self.connection_mut(sender) else { return true };
        let [from, to] = [1 - sender.side, sender.side].map(|side| state.ends[side].life.node);
        if state.ends[sender.side].state != State::Open {
            return true;
        }
        if self.links.fate(env, from, to) == Fate::Lost {
            return false;
        }
        self.send(env, sender.peer(), Payload::Reset);
        true
    }

    fn lose_first(&mut self, env: &mut Environment, end: End) -> bool {
        env.count(Counter::SegmentsLost);
        let Ok(state) = self.connection_mut(end) else { return false };
        let (sender, pipe) = (state.ends[end.side].state, &mut state.pipes[end.side]);
        if pipe.segments.front().is_some_and(|segment| segment.payload == Payload::Reset) {
            self.take_first(end);
            return true;
        }
        let retry = pipe.retry.get_or_insert(Retry { since: env.now, count: 0 });
        let (waited, count) = (env.now - retry.since, retry.count);
        retry.count += 1;
        if sender == State::Vanished || waited > self.patience(sender) {
            self.give_up(env, end);
        } else {
            self.repeat_first(env, end, count);
        }
        false
    }

    fn repeat_first(&mut self, env: &mut Environment, end: End, count: u32) {
        let due = env.now + self.backoff(end, count);
        let Ok(state) = self.connection_mut(end) else { return };
        if let Some(first) = state.pipes[end.side].segments.front_mut() {
            first.due = due;
        }
        self.arm(env, end, due);
    }

    /// How long a kernel repeats what is not acknowledged.
    pub(super) fn patience(&self, sender: State) -> Nanos {
        let limit =
            if sender == State::Open { self.options.user_timeout } else { self.options.orphan_timeout };
        limit.as_nanos() as Nanos
    }

    pub(super) fn backoff(&mut self, end: End, count: u32) -> Nanos {
        let range = &self.options.retransmit;
        let [first, most] = [range.start, range.end].map(|bound| bound.as_nanos() as Nanos);
        let wait = first.saturating_mul(1 << count.min(20)).min(most);
        let Ok(state) = self.connection_mut(end) else { return wait };
        let nodes = state.nodes();
        wait + self.links.jitter(nodes[end.side], nodes[1 - end.side], wait / 8)
    }

    pub(super) fn give_up(&mut self, env: &mut Environment, end: End) {
        let Ok(state) = self.connection_mut(end) else { return };
        if state.ends[end.side].state == State::Open {
            env.count(Counter::StreamsTimedOut);
            self.fail(env, end, io::ErrorKind::TimedOut);
        } else {
            state.pipes[end.side].drop_segments();
        }
    }

    /// Ends the connection for this end with an error. Its unsent data are dropped.
    pub(super) fn fail(&mut self, env: &mut Environment, end: End, error: io::ErrorKind) {
        let Ok(state) = self.connection_mut(end) else { return };
        let after_fin = state.pipes[1 - end.side].ended && error == io::ErrorKind::ConnectionReset;
        let here = &mut state.ends[end.side];
        if here.state == State::Open {
            here.state = State::Dead;
            here.error = Some(if after_fin { io::ErrorKind::BrokenPipe } else { error });
            here.wake();
            env.record(Kind::Network, end.connection << 1 | end.side as u64, 32);
        }
        state.pipes[end.side].drop_segments();
    }

    /// Ends the connection because the machine has lost its power. Only segments that have already left its
    /// network card may still arrive.
    pub(super) fn vanish(&mut self, env: &mut Environment, end: End) {
        let Ok(state) = self.connection_mut(end) else { return };
        let here = &mut state.ends[end.side];
        here.state = State::Vanished;
        here.reader = None;
        here.writer = None;
        let pipe = &mut state.pipes[end.side];
        pipe.segments.retain(|segment| segment.leaves <= env.now);
        pipe.in_flight = pipe.segments.iter().map(|segment| segment.payload.length()).sum();
        if pipe.retry.is_some() {
            pipe.drop_segments();
        }
        self.collect(end.connection);
    }

    pub(super) fn reset_both(&mut self, env: &mut Environment, connection: u64) {
        env.count(Counter::ResetsInjected);
        for side in 0..2 {
            self.fail(env, End { connection, side }, io::ErrorKind::ConnectionReset);
        }
        self.collect(connection);
    }

    fn first_due(&self, end: End) -> Option<Nanos> {
        self.connections.get(&end.connection)?.pipes[end.side].segments.front().map(|segment| segment.due)
    }

    pub(super) fn arm(&mut self, env: &mut Environment, end: End, due: Nanos) {
        if let Ok(state) = self.connection_mut(end)
            && !std::mem::replace(&mut state.pipes[end.side].armed, true)
        {
            env.queue.schedule(due, Event::Deliver(end.connection, end.side));
        }
    }

    fn take_first(&mut self, end: End) -> Option<Segment> {
        let pipe = &mut self.connections.get_mut(&end.connection)?.pipes[end.side];
        let segment = pipe.segments.pop_front()?;
        pipe.in_flight -= segment.payload.length();
        Some(segment)
    }

    fn put_back(&mut self, end: End, segment: Segment) {
        if let Ok(state) = self.connection_mut(end) {
            state.pipes[end.side].in_flight += segment.payload.length();
            state.pipes[end.side].segments.push_front(segment);
        }
    }
}
