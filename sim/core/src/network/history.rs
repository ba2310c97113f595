//! What servers and sentinels have sent each other: when they were last answered, and samples of their requests.
//!
//! It knows no protocol. A segment *answers* all that its sender had received when it left.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use seawall_runtime::Monotonic;

use super::connection::Connection;
use crate::environment::{Environment, Life, NodeId};

/// These first writes of a connection say who has opened it, and for what.
const GREETING_WRITES: usize = 2;
const REQUEST_BYTES_MAX: usize = 8 << 10;
/// A command and its subcommand end within these bytes.
const NAME_BYTES_MAX: usize = 26;
/// Longer frames mostly differ by the data that they carry, and shorter ones by their kind.
const EXACT_LENGTH_MAX: usize = 128;

/// The number of a process, and a reading of its clock.
type Stamp = (u32, Monotonic);

/// When a segment was sent, and when the latest one was sent that it answers.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Stamps {
    sent: Stamp,
    answered: Stamp,
}

/// The writes that deliver a request on a new connection.
pub(crate) type Writes = Vec<Vec<u8>>;

#[derive(Debug, Default)]
pub(crate) struct History {
    /// The latest stamps that have arrived, by receiver and sender.
    heard: BTreeMap<(NodeId, NodeId), Stamps>,
    /// By sender, receiver and kind, so that rare kinds are kept beside common ones. Each has a count.
    requests: BTreeMap<(NodeId, SocketAddr, usize), (u64, Writes)>,
}

impl History {
    /// The stamps for a segment that leaves now. Those of clients need none.
    pub(super) fn stamps(&self, env: &Environment, from: NodeId, to: NodeId) -> Option<Stamps> {
        let sender = Some(env.node(from)).filter(|it| it.is_server && env.node(to).is_server)?;
        let answered = self.heard.get(&(from, to)).map(|it| it.sent).unwrap_or_default();
        Some(Stamps { sent: (sender.life.number, sender.last_reading), answered })
    }

    pub(super) fn on_arrival(&mut self, from: NodeId, to: NodeId, stamps: Stamps) {
        let heard = self.heard.entry((to, from)).or_default();
        *heard = Stamps { sent: heard.sent.max(stamps.sent), answered: heard.answered.max(stamps.answered) };
    }

    /// Whether a machine has answered anything that a process has sent at this time of its own clock, or later.
    pub fn has_answered(&self, other: NodeId, asker: Life, since: Monotonic) -> bool {
        self.heard.get(&(asker.node, other)).is_some_and(|it| it.answered >= (asker.number, since))
    }

    /// The side that has opened a connection has written `length` of these bytes.
    pub(super) fn on_write(&mut self, connection: &mut Connection, bytes: &[u8], length: usize) {
        let pipe = &mut connection.pipes[0];
        // After a part of a request, the beginnings of later ones are unknown.
        pipe.has_parts |= length < bytes.len() || length > REQUEST_BYTES_MAX;
        if pipe.has_parts {
            return;
        }

        // A source sends its data only when the target has agreed. Otherwise they would be the writes of a client.
        // A proxy sends its frames only when ATTACH has been answered on the same connection.
        pipe.has_parts =
            [&b"ESTABLISH"[..], b"ATTACH"].iter().any(|it| memchr::memmem::find(bytes, it).is_some());
        let key = (connection.ends[0].life.node, connection.ends[1].address, kind_of(bytes));
        let (count, kept) = self.requests.entry(key).or_default();
        *count += 1;
        if count.is_power_of_two() {
            *kept = pipe.greeting.iter().cloned().chain([bytes.into()]).collect();
        }
        if pipe.greeting.len() < GREETING_WRITES {
            pipe.greeting.push(bytes.into());
        }
    }

    /// The samples of what was sent to a machine, each with its sender and its address.
    pub fn requests_to(&self, env: &Environment, receiver: NodeId) -> Vec<(NodeId, SocketAddr, Writes)> {
        let all = self.requests.iter().filter(|((_, to, _), _)| to.ip() == env.node(receiver).ip);
        all.map(|((from, to, _), (_, writes))| (*from, *to, writes.clone())).collect()
    }
}

/// Commands are told apart by their names, and binary frames by their lengths.
fn kind_of(request: &[u8]) -> usize {
    let letters = request.iter().take(NAME_BYTES_MAX).filter(|it| it.is_ascii_uppercase());
    match request.len() {
        _ if request.starts_with(b"*") => {
            letters.fold(0, |all: usize, it| all.rotate_left(5) ^ usize::from(*it))
        }
        length @ ..EXACT_LENGTH_MAX => length,
        length => length.next_multiple_of(EXACT_LENGTH_MAX),
    }
}
