//! A client of a cluster. It follows MOVED and ASK, and stays with a node as long as that answers. So primaries
//! that have been replaced get writes, too.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall::protocol::client::Value;

use super::ledger::{KEYS_PER_TAG, Ledger, Outcome, TAGS, Write, key};
use super::nodes::{Nodes, pass};
use crate::client::Client;
use crate::deployment::{Number, address, number_of};
use crate::random::Random;

const PATIENCE: Duration = Duration::from_secs(5);
const REDIRECTIONS_MAX: usize = 4;
const SCRIPT: &str = "for _, key in ipairs(KEYS) do redis.call('RPUSH', key, ARGV[1]) end return 1";

type Command = Vec<Vec<u8>>;

/// A client that writes with plain commands, transactions and scripts.
pub(crate) struct Writer {
    nodes: Nodes,
    ledger: Rc<RefCell<Ledger>>,
    random: Random,
    owners: BTreeMap<&'static str, Number>,
    connections: BTreeMap<Number, Client>,
}

impl Writer {
    pub fn new(nodes: Nodes, ledger: Rc<RefCell<Ledger>>, random: Random) -> Writer {
        Writer { nodes, ledger, random, owners: BTreeMap::new(), connections: BTreeMap::new() }
    }

    /// Writes with pauses of up to this number of milliseconds, until it is `None`.
    pub async fn run(mut self, pause_max_ms: Rc<Cell<Option<u64>>>) {
        while let Some(pause_max_ms) = pause_max_ms.get() {
            self.write().await;
            pass(self.random.below(pause_max_ms)).await;
        }
    }

    async fn write(&mut self) {
        let (tag, first) = (self.random.pick(&TAGS), self.random.below(KEYS_PER_TAG - 1));
        let keys: Vec<String> =
            (first..=first + self.random.below(2)).map(|number| key(tag, number)).collect();
        let number = self.ledger.borrow().writes.len();
        let commands = self.commands(&keys, &number.to_string());
        self.ledger.borrow_mut().writes.push(Write { keys, outcome: Outcome::Pending });
        let outcome = self.deliver(tag, &commands).await;
        self.ledger.borrow_mut().writes[number].outcome = outcome;
    }

    fn commands(&mut self, keys: &[String], value: &str) -> Vec<Command> {
        let pushes = keys.iter().map(|key| command(&["RPUSH", key, value]));
        match keys {
            [one, other] if self.random.percent(30) => {
                vec![command(&["EVAL", SCRIPT, "2", one, other, value])]
            }
            [_] => pushes.collect(),
            _ => [command(&["MULTI"])].into_iter().chain(pushes).chain([command(&["EXEC"])]).collect(),
        }
    }

    async fn deliver(&mut self, tag: &'static str, commands: &[Command]) -> Outcome {
        let mut asked = None;
        for _ in 0..REDIRECTIONS_MAX {
            let any = self.random.below(self.nodes.layout.nodes as u64) as Number;
            let node = asked.unwrap_or(*self.owners.entry(tag).or_insert(any));
            let asking = asked.take().map(|_| command(&["ASKING"]));
            match self.exchange(node, &[asking.as_slice(), commands].concat()).await {
                Ok(None) => return Outcome::Acknowledged { by: node, at: self.nodes.deployment.now() },
                Ok(Some(error)) => match self.redirection(&error) {
                    ("MOVED", Some(owner)) => _ = self.owners.insert(tag, owner),
                    ("ASK", target) => asked = target,
                    _ => break,
                },
                Err(_) => {
                    self.owners.remove(tag);
                    return Outcome::Unknown;
                }
            }
        }
        Outcome::Refused
    }

    /// The code of an error, and the node that it names.
    fn redirection<'a>(&self, error: &'a str) -> (&'a str, Option<Number>) {
        let mut words = error.split([' ', ':']);
        let code = words.next().unwrap_or_default();
        self.nodes.deployment.sim().count(&format!("reply {code}"));
        (code, words.nth(1).and_then(number_of))
    }

    /// Returns the first error among the replies.
    async fn exchange(&mut self, node: Number, commands: &[Command]) -> io::Result<Option<String>> {
        let mut client = match self.connections.remove(&node) {
            Some(client) => client,
            None => Client::connect(address(node), PATIENCE / 10).await?,
        };
        client.send(commands).await?;
        let mut error = None;
        for _ in commands {
            if let Value::Error(text) = client.receive().await? {
                error.get_or_insert_with(|| String::from_utf8_lossy(&text).into_owned());
            }
        }
        self.connections.insert(node, client);
        Ok(error)
    }
}

fn command(words: &[&str]) -> Command {
    words.iter().map(|word| word.as_bytes().to_vec()).collect()
}
