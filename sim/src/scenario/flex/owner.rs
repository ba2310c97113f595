//! The only writer of two databases. It runs each request in a bare engine too, which has no cold values.
//!
//! After a refusal, an eviction or a lost connection it cannot know its data, and copies them from the server.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_base::protocol::request::OwnedRequest;
use seawall_engine::Engine;
use seawall_runtime::Now;

use super::limits::WRITERS_WAIT;
use super::requests::{Requests, Words, key};
use super::{Setup, incidents};
use crate::bare_engine::{BareEngine, apart, decoded, restoring, with_value};
use crate::client::Client;
use crate::cluster::pass;
use crate::deployment::{Number, address};
use crate::events::{Finding, Rule, quoted};
use crate::replies::{accuse, told};
use crate::workload::wild::recount::each_entry;

const SAME_REPLY: Rule =
    Rule::new("flex-replies", "Replies and data are those of a server without cold values.").of("P0");

pub(super) const TIMEOUT: Duration = Duration::from_secs(5);
const PAUSE_MS_MAX: u64 = 30;
const REFUSALS: [&str; 5] = ["OOM", "READONLY", "LOADING", "MISCONF", "BUSY"];
/// The number of strings that one round of a fill sets.
const FILL_STEP: u64 = 8;
/// The part of the rounds that end with a crowd of writers, and its greatest size.
const CROWDS_PERCENT: u64 = 3;
const CROWD_MAX: u64 = 128;
/// The part of the crowds that meet a stalled SSD.
const STALLS_PERCENT: u64 = 30;

struct Owner {
    setup: Rc<Setup>,
    requests: Requests,
    model: BareEngine,
    connection: Option<Connection>,
    /// The number of strings that it has set since its last flush.
    filled: u64,
}

struct Connection {
    client: Client,
    node: Number,
    id: u64,
    /// The [`Owner::stamp`] when the data were copied.
    stamp: Stamp,
}

/// The number of a server's process, and its evictions.
type Stamp = (u32, u64);

pub(super) async fn work(setup: Rc<Setup>, number: u64) {
    let (sim, model) = (&setup.run.sim, apart(BareEngine::new));
    let requests = Requests {
        random: sim.random("owner", number),
        owner: number,
        strings: setup.strings,
        together: setup.together,
    };
    let mut owner = Owner { setup: setup.clone(), requests, model, connection: None, filled: 0 };
    setup.repeat(PAUSE_MS_MAX, async || owner.round().await).await;
}

impl Owner {
    async fn round(&mut self) {
        let Some(mut connection) = self.connection.take() else {
            return self.connection = self.connect().await;
        };
        let (requests, mut crowd) = (self.next_requests(), Vec::new());
        let mut is_known = self.exchange(&mut connection, &requests).await.is_some();
        if is_known && self.requests.random.percent(CROWDS_PERCENT) {
            is_known = self.write_in_crowd(&mut connection, &mut crowd).await.is_some();
        }
        let closed = if is_known { self.connection.replace(connection) } else { Some(connection) };
        for connection in crowd.into_iter().chain(closed) {
            self.close(connection).await;
        }
    }

    /// Changes many strings at once, each through a connection of its own.
    async fn write_in_crowd(&mut self, own: &mut Connection, crowd: &mut Vec<Connection>) -> Option<()> {
        let select = self.requests.expand(&format!("SELECT {}", self.requests.databases()[1]));
        self.exchange(own, &select).await?;
        let writes = &self.requests.expand("SETRANGE $k $n $w")[..self.setup.strings.min(CROWD_MAX) as usize];
        for _ in writes {
            crowd.push(self.open(own.node).await.filter(|it| it.stamp == own.stamp)?);
        }
        if self.requests.random.percent(STALLS_PERCENT) {
            incidents::stall(&self.setup.run, own.node);
        }
        for (connection, write) in crowd.iter_mut().zip(writes.chunks(1)) {
            connection.client.send(write).await.ok()?;
        }
        for (connection, write) in crowd.iter_mut().zip(writes) {
            self.receive(connection, write).await?;
        }
        Some(())
    }

    fn next_requests(&mut self) -> Vec<Words> {
        let strings = self.setup.strings;
        if self.filled < 2 * strings {
            let (db, first) =
                (self.requests.databases()[(self.filled / strings) as usize], self.filled % strings);
            let sets =
                Vec::from_iter((first..first + FILL_STEP).map(|it| format!("SET {} $v", key("s", it))));
            self.filled += FILL_STEP;
            self.requests.expand(&format!("SELECT {db};{}", sets.join(";")))
        } else if self.requests.random.below(150) == 0 {
            self.filled = 0;
            let flush = self.requests.random.pick(&["FLUSHDB SYNC", "FLUSHDB ASYNC"]);
            self.requests.expand(flush)
        } else {
            self.requests.pipeline()
        }
    }

    /// `None` if the model may no longer have the server's data.
    async fn exchange(&mut self, connection: &mut Connection, requests: &[Words]) -> Option<()> {
        connection.client.send(requests).await.ok().filter(|()| !self.requests.random.percent(1))?;
        for request in requests {
            self.receive(connection, request).await?;
        }
        self.setup.control.rounds.update(|rounds| rounds + 1);
        Some(())
    }

    async fn receive(&mut self, connection: &mut Connection, request: &Words) -> Option<()> {
        let reply = connection.client.receive().await.ok()?;
        self.check_refusal(connection.node, &reply)?;
        self.stamp(connection.node).filter(|stamp| *stamp == connection.stamp)?;
        self.compare(request, &reply).into_iter().for_each(|it| self.accuse(connection.node, it));
        Some(())
    }

    fn check_refusal(&self, node: Number, reply: &Value) -> Option<()> {
        let error = match reply {
            Value::Array(replies) => return replies.iter().try_for_each(|it| self.check_refusal(node, it)),
            _ => String::from_utf8_lossy(reply.as_error().unwrap_or_default()),
        };
        let Some(code) = REFUSALS.into_iter().find(|code| error.contains(code)) else { return Some(()) };
        self.setup.run.sim.count(&format!("refused with {code}"));
        if code == "OOM" && self.setup.has_room && !error.contains("do not fit into memory together") {
            self.accuse(node, WRITERS_WAIT.broken(format!("the SSD has room, and a write gets {error}")));
        }
        None
    }

    fn compare(&mut self, request: &Words, reply: &Value) -> Option<Finding> {
        let owned = OwnedRequest::from_iter(request.iter().map(Vec::as_slice));
        let expected = apart(|| decoded(&self.model.run(owned.request(), Now::default())?));
        let expected = Some(expected.expect("these requests do not wait")).filter(|it| it != reply)?;
        let shown = Vec::from_iter(request.iter().map(|word| quoted(word))).join(" ");
        Some(SAME_REPLY.broken(format!(
            "{shown} replies {}, and without cold values {}",
            told(reply),
            told(&expected)
        )))
    }

    fn accuse(&self, node: Number, finding: Finding) {
        accuse(self.setup.run.machine(node), finding);
    }

    /// `None` unless the server is a primary that has its data.
    fn stamp(&self, node: Number) -> Option<Stamp> {
        let deployment = &self.setup.run.deployment;
        let look = deployment.look(node).filter(|it| it.is_settled && it.upstream.is_none())?;
        deployment.inspect(node, |engine| (look.life, engine.stats.evicted_keys))
    }

    async fn connect(&mut self) -> Option<Connection> {
        let (connection, databases) =
            (self.open(self.setup.run.shared.primary.get()).await?, self.requests.databases());
        let copy = |engine: &Engine| apart(|| copy(engine, databases, &mut self.model));
        self.setup.run.deployment.inspect(connection.node, copy).map(|()| connection)
    }

    async fn open(&self, node: Number) -> Option<Connection> {
        let mut client = Client::connect(address(node), TIMEOUT).await.ok()?;
        let life = self.stamp(node)?.0;
        client
            .call(&["SELECT", &self.requests.databases()[1].to_string()])
            .await
            .ok()
            .filter(|it| it.as_error().is_none())?;
        let Value::Integer(id) = client.call(&["CLIENT", "ID"]).await.ok()? else { return None };
        let stamp = self.stamp(node).filter(|stamp| stamp.0 == life)?;
        Some(Connection { client, node, id: id as u64, stamp })
    }

    /// Waits until no request of the connection can run any more.
    async fn close(&self, Connection { client, node, id, stamp }: Connection) {
        drop(client);
        let deployment = &self.setup.run.deployment;
        let is_open = |engine: &Engine| engine.sessions.iter().any(|(_, session)| session.id == id);
        while deployment.life(node) == stamp.0 && deployment.inspect(node, is_open) == Some(true) {
            pass(10).await;
        }
    }
}

/// The last of the databases stays selected.
fn copy(engine: &Engine, databases: [usize; 2], model: &mut BareEngine) {
    let mut run = |request: OwnedRequest| _ = model.run(request.request(), Now::default());
    run(OwnedRequest::from_iter(["RESET"]));
    for db in databases {
        run(OwnedRequest::from_iter(["SELECT", &db.to_string()]));
        run(OwnedRequest::from_iter(["FLUSHDB"]));
        let database = &engine.keyspace.databases[db];
        each_entry(database, |entry| run(with_value(database, entry, |it| restoring(engine, it))));
    }
}
