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

mod connection;
mod delivery;
mod ends;
mod handshake;
mod link;
mod listener;
mod names;
mod state;
mod upkeep;

pub use connection::{End, Ending};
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
        numbers.len()
    }

    /// Delays one direction of one open connection between these pairs of nodes. Returns its sender and receiver.
    pub(crate) fn delay_one(
        &mut self,
        pairs: &[(NodeId, NodeId)],
        choice: u64,
        until: Nanos,
    ) -> Option<[NodeId; 2]> {
        let is_meant = |connection: &&mut Connection| {
            let [one, other] = connection.nodes();
            connection.ends.iter().all(|end| end.state == State::Open)
                && (pairs.contains(&(one, other)) || pairs.contains(&(other, one)))
        };
        let mut all: Vec<&mut Connection> = self.connections.values_mut().filter(is_meant).collect();
        let (index, side) = ((choice / 2).checked_rem(all.len() as u64)? as usize, (choice % 2) as usize);
        all[index].pipes[side].delayed_until = until;
        Some([side, 1 - side].map(|side| all[index].nodes()[side]))
    }

    fn ends_of(&self, belongs: impl Fn(Life) -> bool) -> Vec<End> {
        let of = |(&connection, state): (&u64, &Connection)| {
            let sides = (0..2).filter(|&side| belongs(state.ends[side].life));
            sides.map(|side| End { connection, side }).collect::<Vec<_>>()
        };
        self.connections.iter().flat_map(of).collect()
    }
}
