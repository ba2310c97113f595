//! A connection of the program under test, as far as its requests tell its state.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_base::text::parse_u64;

use super::proxied::Progress;
use crate::environment::{Life, NodeId};
use crate::request;
use crate::session::Words;

/// A connection to a server or a sentinel.
#[derive(Debug, Default)]
pub struct Connection {
    /// The place of its process in the log.
    pub process: usize,
    /// The name of its server or sentinel in reports.
    pub node: String,
    pub is_to_sentinel: bool,
    /// When either side has ended it.
    pub closed: Option<Duration>,
    /// Whether it has ended before the program closed it.
    pub is_broken: bool,
    /// Since when its server cannot answer on it, although it is open.
    pub cut_off: Option<Duration>,
    /// The machine from which it comes.
    pub client: Option<NodeId>,
    /// Whether it was made to REDIS_URL, and not to a server that the program has found by itself.
    pub is_to_endpoint: bool,
    /// `None` unless it goes through a proxy.
    pub(super) proxied: Option<Progress>,
    /// The machine of its server, and the process there that has accepted it.
    pub server: Option<Life>,
    /// Whether it has used CLIENT REPLY, so that a request without a reply means nothing.
    pub skips_replies: bool,
    pub(super) db: usize,
    /// The last error that a queued command has got.
    pub(super) queue_error: Vec<u8>,
    /// The commands since MULTI.
    pub(super) queued: Option<Vec<Words>>,
    /// The operations that the server has not answered, by the numbers of their requests.
    pub(super) open: BTreeMap<u64, usize>,
}

impl Connection {
    /// A new connection of the process with this number, from its machine to the server with this name.
    pub fn new((process, client): (usize, NodeId), node: &str, is_proxied: bool) -> Connection {
        let proxied = is_proxied.then(Progress::default);
        Connection { process, client: Some(client), node: node.into(), proxied, ..Connection::default() }
    }

    pub fn is_proxied(&self) -> bool {
        self.proxied.is_some()
    }

    /// Until when its server could answer on it, as far as that is before `end`.
    pub(super) fn worked_until(&self, end: Duration) -> Duration {
        self.closed.into_iter().chain(self.cut_off).fold(end, Duration::min)
    }

    /// Whether a server or the network has ended it, or has fallen silent on it, before this time.
    pub(super) fn has_failed(&self, end: Duration) -> bool {
        self.closed.filter(|_| self.is_broken).into_iter().chain(self.cut_off).any(|at| at <= end)
    }

    /// Follows the connection's state through one command, as the server does. Returns the commands of the operation
    /// that it completes: itself, or the queued ones for EXEC. `None` if it is queued, or only changes the connection.
    pub(super) fn complete(&mut self, words: Words) -> Option<Vec<Words>> {
        match (request::name(&words), &mut self.queued) {
            ("multi", queued) => _ = queued.get_or_insert_default(),
            ("discard", queued) => *queued = None,
            ("reset", queued) => (*queued, self.db) = (None, 0),
            ("exec", queued) => return queued.take(),
            (_, Some(queued)) => queued.push(words),
            ("client|reply", None) => self.skips_replies = true,
            ("select", None) => self.db = parse_u64(words.get(1)?)? as usize,
            (_, None) => return Some(vec![words]),
        }
        None
    }
}
