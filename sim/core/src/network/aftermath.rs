//! What earlier faults have left in the connections between servers. It explains why they are not in order yet.

use super::Network;
use super::connection::{Connection, Pipe, State};
use crate::clock::Nanos;
use crate::environment::Environment;

/// A segment that is due later than this was passed to a link that was slow or narrow.
const LATENCY_MAX: Nanos = 50_000_000;

impl Network {
    /// Whether TCP still has to repeat or deliver something, over a link that works.
    pub(crate) fn is_making_up(&self, env: &Environment) -> bool {
        let is_late = |pipe: &Pipe| {
            let is_slow = pipe.segments.back().is_some_and(|last| last.due > env.now + LATENCY_MAX);
            pipe.retry.is_some() || pipe.acknowledge.is_some() || is_slow
        };
        self.between_servers(env).any(|connection| connection.pipes.iter().any(is_late))
    }

    /// Whether a server keeps a connection whose other end has gone without a word.
    pub(crate) fn has_half_open(&self, env: &Environment) -> bool {
        self.between_servers(env).any(|connection| {
            let has = |states: &[State]| connection.ends.iter().any(|end| states.contains(&end.state));
            has(&[State::Open]) && has(&[State::Vanished, State::Dead])
        })
    }

    /// It leaves out those over links that have a fault now.
    fn between_servers(&self, env: &Environment) -> impl Iterator<Item = &Connection> {
        self.connections.values().filter(move |connection| {
            let [one, other] = connection.nodes();
            [(one, other), (other, one)].into_iter().all(|(from, to)| {
                let is_sound =
                    !self.links.is_cut(env, from, to) && self.links.settings(from, to).rate.is_none();
                env.node(from).is_server && is_sound
            })
        })
    }
}
