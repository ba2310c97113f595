//! Connects to a node that a search has found. Each connection must show the node's run ID.

use std::io;
use std::sync::Once;
use std::time::{Duration, Instant};

use super::balancer::Tries;
use super::equality::difference;
use super::history::{Relation, relation};
use super::node::{Failure, Node, Role};
use super::visit::{Search, Session};
use crate::connection::{Connection, Login};
use crate::replies::{Fields, printable};
use crate::storage::terminal::note;

/// The tries at one address end after this many timeouts, since a balancer may lead to nodes that hang.
pub(super) const TIMEOUTS_MAX: u32 = 3;
/// How long a replica may take to get the writes from before a search.
const CATCH_UP_MAX: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_millis(20);

impl Node {
    /// A session with this very process. After its restart only a new search finds the node.
    pub fn open(&self, search: &Search, timeout: Duration) -> Result<Session, Failure> {
        let mut first = None;
        for address in self.routes.iter().chain(&self.balancer) {
            match self.open_at(address, search, timeout) {
                Ok(session) => return Ok(session),
                Err(failure) => _ = first.get_or_insert(failure),
            }
        }
        Err(first.or(self.failure.clone()).unwrap_or_else(replaced))
    }

    fn open_at(&self, address: &str, search: &Search, timeout: Duration) -> Result<Session, Failure> {
        let (mut tries, begun) = (Tries::after(self), Instant::now());
        while tries.are_left() && begun.elapsed() / TIMEOUTS_MAX < timeout {
            match Session::open(address, self.role() == Role::Sentinel, search, timeout) {
                Ok(session) if session.node.run_id() == self.run_id() => return Ok(session),
                Err(failure) if self.balancer.as_deref() != Some(address) => return Err(failure),
                other => _ = tries.on_answer(other.as_ref().ok().map(|it| &it.node)),
            }
        }
        Err(replaced())
    }

    /// [`Node::open`] for a transfer of data, which must not go on as the default user if the login is refused.
    pub fn connect(&self, login: &Login, timeout: Duration) -> io::Result<Connection> {
        let search = Search { login: login.clone(), ..Search::default() };
        let session = self.open(&search, timeout).map_err(|why| io::Error::other(why.to_string()))?;
        session.login_error.map_or(Ok(session.connection), |why| Err(io::Error::other(why)))
    }

    /// [`Node::connect`] with [`Node::keep_ages`], for commands that name keys.
    pub fn connect_for_keys(&self, login: &Login, timeout: Duration) -> io::Result<Connection> {
        let mut connection = self.connect(login, timeout)?;
        self.keep_ages(&mut connection).map(|()| connection)
    }

    /// Keeps this connection's reads from counting as uses of keys. Warns if the node refuses that and evicts by use.
    pub fn keep_ages(&self, connection: &mut Connection) -> io::Result<()> {
        static WARNING: Once = Once::new();
        let refusal = connection.ask(&["CLIENT", "NO-TOUCH", "ON"])?.as_error().map(printable);
        let policy =
            self.info.get("maxmemory_policy").filter(|it| it.ends_with("lru") || it.ends_with("lfu"));
        if let Some((why, policy)) = refusal.zip(policy) {
            let text = format!(
                "Warning: {} evicts by {policy}, and refuses CLIENT NO-TOUCH ({why}). Each key that is read counts as \
                 used, so it may then evict hot keys. The command needs Redis 7.2 and +client|no-touch.",
                self.address
            );
            WARNING.call_once(|| note(&text));
        }
        Ok(())
    }

    /// [`Node::connect`], once the node has all writes that `origin` had at the search. Also returns its INFO.
    ///
    /// Another node than `origin` must not visibly have other data. For that `origin` is asked again, since the
    /// counts of keys tell the more, the closer both offsets are.
    pub fn connect_holding(
        &self,
        origin: &Node,
        login: &Login,
        timeout: Duration,
    ) -> io::Result<(Connection, Fields)> {
        let mut connection = self.connect(login, timeout)?;
        let now = wait_for_writes(&mut connection, &origin.info)?;
        if self.address == origin.address {
            return Ok((connection, now));
        }
        let then = origin.connect_holding(origin, login, timeout).map_or(origin.info.clone(), |it| it.1);
        let now = wait_for_writes(&mut connection, &then)?;
        difference(&then, &now).map_or(Ok((connection, now)), |why| Err(io::Error::other(why)))
    }
}

fn replaced() -> Failure {
    Failure::Silent(
        "no server there has its run ID now: it has restarted, or the address leads elsewhere".into(),
    )
}

fn wait_for_writes(connection: &mut Connection, then: &Fields) -> io::Result<Fields> {
    let end = Instant::now() + CATCH_UP_MAX;
    while Instant::now() < end {
        let now = Fields::of_lines(&connection.ask_ok(&["INFO"])?);
        match relation(then, &now) {
            Relation::Continues => return Ok(now),
            Relation::Lags if now.is("master_link_status", "down") => break,
            Relation::Lags => std::thread::sleep(POLL),
            Relation::Differs => {
                return Err(io::Error::other("it has other data than when the backup began"));
            }
        }
    }
    Err(io::Error::other("it lags behind its primary"))
}
