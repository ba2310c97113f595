//! Pairs the requests that simulated clients have sent with their replies.

use std::time::Duration;

use seawall_base::protocol::client::{Decoder, Value};

use super::Record;
use super::traffic::Connection;
use crate::history::Exchange;

type Command = Vec<Vec<u8>>;
type Answer = Option<(Duration, Value)>;

impl Record {
    /// The requests in the order of their sending, without those that watch or manage the deployment. A client is the
    /// number of its machine. Empty unless the record has traffic.
    #[doc(hidden)]
    pub fn exchanges(&self) -> Vec<Exchange> {
        let mut all = Vec::new();
        for connection in &self.traffic.connections {
            let node = self.host(&connection.to.ip().to_string()).to_owned();
            let mut reader = Reader { client: connection.from.0.into(), node, db: 0, open: None };
            let mut replies = connection.replies.iter().cloned();
            all.extend(
                commands(connection)
                    .filter_map(|(at, command)| reader.on_command(at, command, replies.next())),
            );
        }
        all.sort_by_key(|exchange| exchange.sent);
        all
    }
}

/// The commands of a connection, for as long as each has exactly one reply.
fn commands(connection: &Connection) -> impl Iterator<Item = (Duration, Command)> {
    let mut decoder = Decoder::default();
    let values = connection.sends.iter().flat_map(move |send| {
        decoder.feed(&send.bytes);
        Vec::from_iter(std::iter::from_fn(|| Some((send.at, decoder.next().ok()??))))
    });
    values.map_while(|(at, value)| {
        let words = value.as_values()?.iter().map(|word| word.as_bytes().map(<[u8]>::to_vec));
        Some((at, words.collect::<Option<Command>>().filter(|command| has_one_reply(command))?))
    })
}

fn has_one_reply(command: &[Vec<u8>]) -> bool {
    let [name, second] =
        [0, 1].map(|place| command.get(place).map_or(Vec::new(), |it| it.to_ascii_uppercase()));
    !name.ends_with(b"SUBSCRIBE")
        && !matches!((&*name, &*second), (b"" | b"MONITOR" | b"SYNC" | b"PSYNC", _) | (b"CLIENT", b"REPLY"))
}

/// Follows the state of one connection.
struct Reader {
    client: u64,
    node: String,
    db: usize,
    /// The transaction since MULTI.
    open: Option<Exchange>,
}

impl Reader {
    /// Returns the exchange that this command completes.
    fn on_command(&mut self, at: Duration, command: Command, answer: Answer) -> Option<Exchange> {
        let is_accepted = !matches!(answer, Some((_, Value::Error(_))));
        match (&*command[0].to_ascii_uppercase(), &mut self.open) {
            (b"RESET", _) if is_accepted => (self.db, self.open) = (0, None),
            (b"DISCARD", _) if is_accepted => self.open = None,
            (b"MULTI", None) if is_accepted => {
                self.open = Some(Exchange { is_transaction: true, ..self.begin(at) })
            }
            (b"EXEC", Some(_)) => return self.on_exec(answer),
            (_, Some(open)) => open.commands.push(command),
            (b"SELECT", None) if is_accepted => self.db = selected(&command).unwrap_or(self.db),
            (
                b"ASKING" | b"CLUSTER" | b"GROUP" | b"INFO" | b"PING" | b"ROLE" | b"SENTINEL" | b"SHARD",
                None,
            ) => {}
            (_, None) => return Some(Exchange { commands: vec![command], answer, ..self.begin(at) }),
        }
        None
    }

    fn on_exec(&mut self, answer: Answer) -> Option<Exchange> {
        let open = self.open.take()?;
        let results = answer.iter().filter_map(|(_, reply)| reply.as_values()).flatten();
        for (command, _) in open.commands.iter().zip(results).filter(|(_, result)| result.is_ok()) {
            self.db = selected(command).unwrap_or(self.db);
        }
        Some(Exchange { answer, ..open })
    }

    fn begin(&self, sent: Duration) -> Exchange {
        let (client, node, db) = (self.client, self.node.clone(), self.db);
        Exchange { client, node, db, sent, commands: Vec::new(), is_transaction: false, answer: None }
    }
}

fn selected(command: &[Vec<u8>]) -> Option<usize> {
    let db = command.get(1).filter(|_| command[0].eq_ignore_ascii_case(b"SELECT"))?;
    str::from_utf8(db).ok()?.parse().ok()
}
