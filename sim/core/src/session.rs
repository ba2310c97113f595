//! A client as applications have it: it finds the server for a key in any topology, keeps its connections, and says
//! what it knows about the outcome. The harness's `Session` does the same with real servers.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_data::keyspace::hash_slot;

use crate::client::Client;
use crate::deployment::{Number, address, number_of};
use crate::sentinels::GROUP;

/// The redirections and unreachable servers that a client accepts in one request.
const HOPS_MAX: usize = 5;

/// A command with its arguments.
pub type Words = Vec<Vec<u8>>;

/// The command with these words.
pub fn words(texts: &[&str]) -> Words {
    texts.iter().map(|text| text.as_bytes().to_vec()).collect()
}

/// How a client finds the server to write to.
#[derive(Clone, Debug)]
pub enum Way {
    /// Always this server.
    Fixed(Number),
    /// Before each request it reads which server the operator has chosen.
    Told(Rc<Cell<Number>>),
    /// Before each request it asks this sentinel.
    Sentinel(SocketAddr),
    /// It asks one of the sentinels that are in service now, and the next if that does not answer. With
    /// `keeps_primary` it asks again only after an error or a closed connection.
    Service {
        sentinels: Rc<RefCell<Vec<SocketAddr>>>,
        next: usize,
        keeps_primary: bool,
        kept: Option<Number>,
    },
    /// It follows redirections. About an unknown slot it asks `entry`, and the next node if that does not answer.
    Cluster { nodes: usize, entry: Number },
}

/// What a client knows about a request.
#[derive(Clone, Debug, PartialEq)]
pub enum Outcome {
    /// A server has replied to each command, perhaps with an error.
    Answered { node: Number, replies: Vec<Value> },
    /// No server has executed it.
    NotSent,
    /// It was sent to this server, and the connection has failed.
    Unknown(Number),
}

/// A client with its connections, and what it knows about the deployment.
pub struct Session {
    way: Way,
    patience: Duration,
    connect_max: Duration,
    connections: BTreeMap<SocketAddr, Client>,
    owners: BTreeMap<u16, Number>,
}

impl Session {
    /// `patience` is the timeout for connecting, and for each reply.
    pub fn new(way: Way, patience: Duration) -> Session {
        Session {
            way,
            patience,
            connect_max: patience,
            connections: BTreeMap::new(),
            owners: BTreeMap::new(),
        }
    }

    /// Gives up connecting sooner than waiting for a reply.
    pub fn connecting_within(self, connect_max: Duration) -> Session {
        Session { connect_max, ..self }
    }

    /// Sends commands to the server that is responsible for a key. All their keys must be in its hash slot.
    pub async fn request(&mut self, key: &[u8], commands: &[Words]) -> Outcome {
        let node = match self.way.clone() {
            Way::Fixed(node) => Some(node),
            Way::Told(primary) => Some(primary.get()),
            Way::Sentinel(sentinel) => self.ask_sentinel(sentinel).await,
            Way::Service { .. } => return self.request_by_service(commands).await,
            Way::Cluster { .. } => return self.follow_redirections(hash_slot(key), commands).await,
        };
        match node {
            Some(node) => self.request_at(node, commands).await,
            None => Outcome::NotSent,
        }
    }

    /// Sends commands to this server. After an answer from it they use the same connection, as WAIT needs.
    pub async fn request_at(&mut self, node: Number, commands: &[Words]) -> Outcome {
        let Some(client) = self.connection(address(node)).await else { return Outcome::NotSent };
        let replies = self.exchange(address(node), client, commands).await;
        replies.map_or(Outcome::Unknown(node), |replies| Outcome::Answered { node, replies })
    }

    async fn request_by_service(&mut self, commands: &[Words]) -> Outcome {
        let Way::Service { sentinels, next, keeps_primary, kept } = self.way.clone() else {
            return Outcome::NotSent;
        };
        let sentinel = sentinels.borrow().get(next % sentinels.borrow().len().max(1)).copied();
        let node = match (kept, sentinel) {
            (None, Some(sentinel)) => self.ask_sentinel(sentinel).await,
            _ => kept,
        };
        let outcome = match node {
            Some(node) => self.request_at(node, commands).await,
            None => Outcome::NotSent,
        };
        let is_served = matches!(&outcome, Outcome::Answered { replies, .. } if replies.iter().all(|it| it.as_error().is_none()));
        let (next, kept) = (next + usize::from(node.is_none()), node.filter(|_| keeps_primary && is_served));
        self.way = Way::Service { sentinels, next, keeps_primary, kept };
        outcome
    }

    async fn ask_sentinel(&mut self, sentinel: SocketAddr) -> Option<Number> {
        let client = self.connection(sentinel).await?;
        let question = [words(&["SENTINEL", "GET-MASTER-ADDR-BY-NAME", GROUP])];
        let replies = self.exchange(sentinel, client, &question).await?;
        number_of(str::from_utf8(replies[0].as_values()?.first()?.as_bytes()?).ok()?)
    }

    async fn follow_redirections(&mut self, slot: u16, commands: &[Words]) -> Outcome {
        for _ in 0..HOPS_MAX {
            let node = self.owner(slot);
            let outcome = self.request_at(node, commands).await;
            if !matches!(outcome, Outcome::Answered { .. }) {
                self.avoid(node);
            }
            match redirection(&outcome) {
                Some(("ASK", target)) => return self.ask_once(target, commands).await,
                Some((_, owner)) => _ = self.owners.insert(slot, owner),
                None if outcome == Outcome::NotSent => {}
                None => return outcome,
            }
        }
        Outcome::NotSent
    }

    /// The slot is being migrated, and its target answers this one request.
    async fn ask_once(&mut self, target: Number, commands: &[Words]) -> Outcome {
        let mut outcome = self.request_at(target, &[&[words(&["ASKING"])], commands].concat()).await;
        if let Outcome::Answered { replies, .. } = &mut outcome {
            replies.remove(0);
        }
        outcome
    }

    fn owner(&self, slot: u16) -> Number {
        let entry = if let Way::Cluster { entry, .. } = self.way { entry } else { 0 };
        self.owners.get(&slot).copied().unwrap_or(entry)
    }

    /// Forgets the slots of a node that does not answer, so that another one is asked about them.
    fn avoid(&mut self, node: Number) {
        self.owners.retain(|_, owner| *owner != node);
        if let Way::Cluster { nodes, entry } = &mut self.way {
            *entry = (*entry + 1) % *nodes;
        }
    }

    async fn connection(&mut self, server: SocketAddr) -> Option<Client> {
        match self.connections.remove(&server) {
            Some(client) => Some(client),
            None => Some(Client::connect(server, self.connect_max).await.ok()?.with_patience(self.patience)),
        }
    }

    /// After a failure the connection is closed, because a late reply would be taken for that of the next request.
    async fn exchange(
        &mut self,
        server: SocketAddr,
        mut client: Client,
        commands: &[Words],
    ) -> Option<Vec<Value>> {
        client.send(commands).await.ok()?;
        let mut replies = Vec::with_capacity(commands.len());
        while replies.len() < commands.len() {
            replies
                .extend(Some(client.receive().await.ok()?).filter(|reply| !matches!(reply, Value::Push(_))));
        }
        self.connections.insert(server, client);
        Some(replies)
    }
}

/// The code and the node of a MOVED or ASK, if that is the first error among the replies.
fn redirection(outcome: &Outcome) -> Option<(&str, Number)> {
    let Outcome::Answered { replies, .. } = outcome else { return None };
    let mut parts = str::from_utf8(replies.iter().find_map(Value::as_error)?).ok()?.split([' ', ':']);
    let code = parts.next().filter(|code| matches!(*code, "MOVED" | "ASK"))?;
    Some((code, number_of(parts.nth(1)?)?))
}
