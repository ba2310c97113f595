//! TCP between nodes: byte streams over links that delay, lose, throttle and cut.
//!
//! A `connection` consists of two pipes, one for each direction. Written bytes become segments, which travel
//! over a `link` and arrive in order (`delivery`). A lost segment is sent again after a timeout that doubles,
//! and holds back all that follow it. A cut link, or a machine without power, loses everything. Connecting
//! (`handshake`) and accepting (`listener`) behave as on Linux.
//!
//! Simplifications:
//!
//! - Acknowledgements and window updates take no time while their direction of the link works. While it is
//!   cut they are lost.
//! - There is no congestion window.
//! - A loss is always noticed by the timeout.
//!
//! This module does not depend on tasks or the `Runtime` trait. Sockets are identified by numbers, and a task
//! that waits leaves a waker.

mod aftermath;
mod connection;
mod delivery;
mod ends;
mod handshake;
mod history;
mod link;
mod listener;
mod names;
mod state;
mod upkeep;

pub use connection::{End, Ending};
pub(crate) use history::Writes;
pub use link::{Fate, Links};
pub use state::Network;

use crate::clock::Nanos;
use crate::environment::{Environment, Life, NodeId};
use connection::{Connection, State};

impl Network {
    /// Handles the end of a process. The kernel closes its sockets, unless the machine has lost its power.
    pub fn on_process_end(&mut self, env: &mut Environment, life: Life, ending: Ending) {
        let own = self.listeners.iter().filter(|(_, socket)| socket.life == life);
        for number in own.map(|(number, _)| *number).collect::<Vec<u64>>() {
            match ending {
                Ending::Process => self.close_listener(env, number),
                Ending::Power => drop(self.listeners.remove(&number)),
            }
        }
        self.attempts.retain(|_, attempt| attempt.life != life);
        for end in self.ends_of(|end_life| end_life == life) {
            match ending {
                Ending::Process => self.close(env, end),
                Ending::Power => self.vanish(env, end),
            }
        }
    }

    /// Resets every connection between two nodes, as a device between them might. Both ends learn of it at
    /// once. Returns the number of connections.
    pub fn reset_between(&mut self, env: &mut Environment, one: NodeId, other: NodeId) -> usize {
        let pair = |nodes: [NodeId; 2]| nodes == [one, other] || nodes == [other, one];
        let numbers: Vec<u64> =
            self.connections.iter().filter(|(_, c)| pair(c.nodes())).map(|(number, _)| *number).collect();
        for &connection in &numbers {
            self.reset_both(env, connection);
        }
        [one, other].into_iter().for_each(|node| env.node_mut(node).resets += numbers.len() as u64);
        numbers.len()
    }

    /// One direction of one open connection between these pairs of nodes, with its sender and receiver.
    pub(crate) fn choose(&self, pairs: &[(NodeId, NodeId)], choice: u64) -> Option<(End, [NodeId; 2])> {
        let is_meant = |(_, connection): &(&u64, &Connection)| {
            let [one, other] = connection.nodes();
            connection.ends.iter().all(|end| end.state == State::Open)
                && (pairs.contains(&(one, other)) || pairs.contains(&(other, one)))
        };
        let all: Vec<_> = self.connections.iter().filter(is_meant).collect();
        let ((&connection, state), side) =
            (all[(choice / 2).checked_rem(all.len() as u64)? as usize], (choice % 2) as usize);
        Some((End { connection, side }, [side, 1 - side].map(|side| state.nodes()[side])))
    }

    /// Resets one of the open connections that a node has made to another. Unless `is_noticed`, the other is not told.
    pub(crate) fn reset_one(
        &mut self,
        env: &mut Environment,
        nodes: [NodeId; 2],
        choice: u64,
        is_noticed: bool,
    ) {
        let is_meant =
            |it: &Connection| it.nodes() == nodes && it.ends.iter().all(|end| end.state == State::Open);
        let all =
            Vec::from_iter(self.connections.iter().filter(|(_, it)| is_meant(it)).map(|(number, _)| *number));
        let Some(connection) = choice.checked_rem(all.len() as u64).map(|at| all[at as usize]) else {
            return;
        };
        match is_noticed {
            true => self.reset_both(env, connection),
            false => self.fail(env, End { connection, side: 0 }, std::io::ErrorKind::ConnectionReset),
        }
        nodes.into_iter().for_each(|node| env.node_mut(node).resets += 1);
    }

    /// What is sent from this end arrives no earlier than at this time.
    pub(crate) fn delay(&mut self, end: End, until: Nanos) {
        self.connections
            .entry(end.connection)
            .and_modify(|state| state.pipes[end.side].delayed_until = until);
    }

    /// Holds back what is sent from this end, or releases it.
    pub(crate) fn hold(&mut self, env: &mut Environment, end: End, is_held: bool) {
        self.connections.entry(end.connection).and_modify(|state| state.pipes[end.side].is_held = is_held);
        self.arm(env, end, env.now);
    }

    fn ends_of(&self, belongs: impl Fn(Life) -> bool) -> Vec<End> {
        let of = |(&connection, state): (&u64, &Connection)| {
            let sides = (0..2).filter(|&side| belongs(state.ends[side].life));
            sides.map(|side| End { connection, side }).collect::<Vec<_>>()
        };
        self.connections.iter().flat_map(of).collect()
    }
}
