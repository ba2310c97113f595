//! Tasks of the kernel besides delivery: acknowledgements, and keep-alive probes of idle connections.

use std::io;

use crate::clock::Nanos;
use crate::coverage::Counter;
use crate::environment::{Environment, Event};
use crate::network::connection::{End, Retry, State, wake};
use crate::network::link::Fate;
use crate::network::state::Network;
use crate::trace::Kind;

/// An idle connection is dead after this number of unanswered probes. The later ones follow faster than the
/// first, by the same factor.
const PROBES: u32 = 3;

impl Network {
    /// Acknowledges data that were read. Until then they count against the window. This costs nothing while
    /// the way back works. While it is cut, the sender repeats the data and at last gives up, although
    /// everything has arrived.
    pub(super) fn acknowledge(&mut self, env: &mut Environment, sender: End) {
        let Some(state) = self.connections.get_mut(&sender.connection) else { return };
        let nodes = state.nodes();
        let cut = self.links.is_cut(env, nodes[1 - sender.side], nodes[sender.side]);
        let pipe = &mut state.pipes[sender.side];
        match (cut, pipe.acknowledge) {
            (true, None) if state.ends[sender.side].state == State::Open => {
                pipe.acknowledge = Some(Retry { since: env.now, count: 0 });
                self.arm_acknowledge(env, sender, 0);
            }
            (false, None) => self.release(sender),
            _ => {}
        }
    }

    /// Handles data that are not acknowledged yet: the sender repeats them, or gives up.
    pub fn on_acknowledge(&mut self, env: &mut Environment, sender: End) {
        let Some(state) = self.connections.get_mut(&sender.connection) else { return };
        let nodes = state.nodes();
        let (from, to) = (nodes[sender.side], nodes[1 - sender.side]);
        let cut = self.links.is_cut(env, to, from) || self.links.is_cut(env, from, to);
        let here = state.ends[sender.side].state;
        let Some(retry) = &mut state.pipes[sender.side].acknowledge else { return };
        retry.count += 1;
        let (waited, count) = (env.now - retry.since, retry.count);
        env.record(Kind::Network, sender.connection << 1 | sender.side as u64, 8 | u64::from(cut));
        if !cut {
            state.pipes[sender.side].acknowledge = None;
            self.release(sender);
        } else if here == State::Open && waited > self.patience(here) {
            self.give_up(env, sender);
            self.collect(sender.connection);
        } else if here == State::Open {
            self.arm_acknowledge(env, sender, count);
        }
    }

    fn arm_acknowledge(&mut self, env: &mut Environment, sender: End, count: u32) {
        let at = env.now + self.backoff(sender, count);
        env.queue.schedule(at, Event::Acknowledge(sender.connection, sender.side));
    }

    fn release(&mut self, sender: End) {
        let Ok(state) = self.connection_mut(sender) else { return };
        let freed = std::mem::take(&mut state.pipes[sender.side].unacknowledged);
        if freed > 0 {
            wake(&mut state.ends[sender.side].writer);
        }
    }

    /// Probes an idle connection. It is dead after three probes without an answer.
    pub fn on_keepalive(&mut self, env: &mut Environment, end: End) {
        let Ok(state) = self.connection_mut(end) else { return };
        let nodes = state.nodes();
        let (from, to) = (nodes[end.side], nodes[1 - end.side]);
        let peer_open = state.ends[1 - end.side].state == State::Open;
        let here = &mut state.ends[end.side];
        here.keepalive_armed = false;
        let (State::Open, Some(interval)) = (here.state, here.keepalive) else { return };
        let next = here.heard_at + interval;
        if next > env.now {
            return self.arm_keepalive(env, end, next);
        }
        let lost = [(from, to), (to, from)].map(|(from, to)| self.links.fate(env, from, to));
        env.record(Kind::Network, end.connection << 1 | end.side as u64, 16 | lost[0] as u64);
        if lost.contains(&Fate::Lost) {
            self.on_probe_lost(env, end, interval);
        } else if peer_open {
            self.on_probe_answered(env, end, interval);
        } else {
            self.fail(env, end, io::ErrorKind::ConnectionReset);
        }
    }

    fn on_probe_lost(&mut self, env: &mut Environment, end: End, interval: Nanos) {
        let Ok(state) = self.connection_mut(end) else { return };
        state.ends[end.side].probes_lost += 1;
        if state.ends[end.side].probes_lost >= PROBES {
            env.count(Counter::StreamsTimedOut);
            self.fail(env, end, io::ErrorKind::TimedOut);
        } else {
            self.arm_keepalive(env, end, env.now + (interval / u64::from(PROBES)).max(1));
        }
    }

    fn on_probe_answered(&mut self, env: &mut Environment, end: End, interval: Nanos) {
        let now = env.now;
        let Ok(state) = self.connection_mut(end) else { return };
        let here = &mut state.ends[end.side];
        here.heard_at = now;
        here.probes_lost = 0;
        self.arm_keepalive(env, end, now + interval);
    }

    fn arm_keepalive(&mut self, env: &mut Environment, end: End, at: Nanos) {
        if let Ok(state) = self.connection_mut(end) {
            state.ends[end.side].keepalive_armed = true;
            env.queue.schedule(at, Event::Keepalive(end.connection, end.side));
        }
    }
}
