//! A model of one connection's subscriptions: which confirmations and messages it must get, and which it must not.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use seawall_base::protocol::client::Value;
use seawall_base::text::pattern::{Case, matches};
use seawall_data::keyspace::hash_slot;
use seawall_engine::Call;
use seawall_engine::group::Data;

use super::group::Shown;
use super::told;
use crate::events::{Finding, Rule, quoted};

const MESSAGES: Rule = Rule::new(
    "messages",
    "A subscriber gets each message of its server once and in order, and none that is not for it.",
);

/// What the names of commands and messages begin with: for channels, for patterns and for shard channels.
const SPACES: [&str; 3] = ["", "p", "s"];
/// The commands whose keyspace notification has their name, each with the number of its class.
const NOTIFYING: [(&str, u8); 5] = [("set", 1), ("rpush", 2), ("sadd", 3), ("hset", 4), ("xadd", 8)];

type Bytes = Vec<u8>;

/// How often clients have published each text on each channel, at any server.
pub(super) type Published = BTreeMap<[Bytes; 2], u64>;

/// What a command has sent to subscribers.
pub(super) struct Message {
    space: &'static str,
    /// The channel and the text.
    pub content: [Bytes; 2],
}

impl Message {
    /// Call it after a handler that has succeeded.
    pub fn of(name: &str, call: &Call<'_>, has_changed: bool) -> Option<Message> {
        let (engine, events) = (&call.engine, call.engine.config.notify_keyspace_events);
        let notifies =
            || NOTIFYING.iter().any(|(it, class)| *it == name && events.has(*class) && events.by_key());
        match name {
            // A member that loads its log again has delivered these before.
            _ if engine.group.as_ref().is_some_and(|it| matches!(it.data, Data::Behind(_))) => None,
            "publish" | "spublish" => Some(Message {
                space: space_of(name, "publish")?,
                content: [1, 2].map(|it| call.arg(it).into()),
            }),
            _ if has_changed && notifies() && !engine.is_slot_hidden(hash_slot(call.arg(1))) => {
                let channel = [format!("__keyspace@{}__:", call.db_index()).as_bytes(), call.arg(1)].concat();
                Some(Message { space: "", content: [channel, name.into()] })
            }
            _ => None,
        }
    }
}

fn space_of(name: &str, ending: &str) -> Option<&'static str> {
    SPACES.into_iter().find(|space| name.strip_suffix(ending) == Some(*space))
}

/// A message that is on its way.
struct Due {
    words: Vec<Bytes>,
    /// It must arrive before the reply to any later request.
    request: u64,
    shown: Option<Shown>,
}

/// What a client has received.
pub(super) enum Output {
    /// A reply, or the last confirmation of a request.
    Reply,
    /// With the state of a group that it shows.
    Push(Option<Shown>),
    /// The server has ended a subscription, since its slot has moved. The model cannot tell when that was.
    Unsubscribed,
}

#[derive(Default)]
pub(super) struct Subscribed {
    has_begun: bool,
    is_in_cluster: bool,
    /// Messages of a cluster's other nodes, and those of other regions, come without a command.
    has_foreign: bool,
    /// Spaces and names: at the server, and as far as the client has been told.
    names: BTreeSet<(&'static str, Bytes)>,
    confirmed: BTreeSet<(&'static str, Bytes)>,
    /// Each has its kind, its count, and whether it is the last of its request.
    confirmations: VecDeque<(&'static str, i64, bool)>,
    due: VecDeque<Due>,
    received: BTreeMap<Vec<Bytes>, u64>,
}

/// At the server.
impl Subscribed {
    /// Call it after each request that has succeeded.
    pub fn on_request(&mut self, command: &'static str, call: &Call<'_>) {
        self.names.retain(|_| command != "reset");
        let added = space_of(command, "subscribe");
        let Some(space) = added.or(space_of(command, "unsubscribe")) else { return };
        (self.has_begun, self.is_in_cluster) = (true, call.engine.is_in_cluster());
        self.has_foreign = self.is_in_cluster || call.engine.config.region.is_enabled();
        let mut names = self.names_in(space, call).into_iter().peekable();
        while let Some(name) = names.next() {
            _ = if added.is_some() {
                self.names.insert((space, name))
            } else {
                self.names.remove(&(space, name))
            };
            let count = self.names.iter().filter(|(other, _)| (*other == "s") == (space == "s")).count();
            self.confirmations.push_back((command, count as i64, names.peek().is_none()));
        }
    }

    /// A request without names means all, and is confirmed even if there is none.
    fn names_in(&self, space: &str, call: &Call<'_>) -> Vec<Bytes> {
        let all = self.names.iter().filter(|it| it.0 == space && call.len() == 1).map(|it| it.1.clone());
        let names = Vec::from_iter(call.request.iter().skip(1).map(Bytes::from).chain(all));
        if names.is_empty() { vec![Bytes::new()] } else { names }
    }

    /// `request` is the number of the connection's last request.
    pub fn on_message(&mut self, Message { space, content }: &Message, request: u64, shown: &Option<Shown>) {
        for (own, name) in &self.names {
            let head = match *own {
                "p" if space.is_empty() && matches(name, &content[0], Case::Matters) => {
                    vec!["pmessage".into(), name.clone()]
                }
                _ if own == space && *name == content[0] => vec![format!("{space}message").into()],
                _ => continue,
            };
            self.due.push_back(Due { words: [&head[..], content].concat(), request, shown: shown.clone() });
        }
    }
}

/// At the client.
impl Subscribed {
    pub fn on_output(&mut self, output: &Value, published: &Published) -> Result<Output, Box<Finding>> {
        let parts = output.as_values().filter(|parts| self.has_begun && parts.len() >= 3).unwrap_or_default();
        let words = Vec::from_iter(parts.iter().map(|it| Bytes::from(it.as_bytes().unwrap_or_default())));
        let kind = words.first().and_then(|it| str::from_utf8(it).ok()).unwrap_or_default();
        let judged = match space_of(kind, "message") {
            Some(space) => self.take_message(space, &words, published),
            None if kind.ends_with("subscribe") => {
                self.take_confirmation(kind, &words[1], parts[2].as_integer())
            }
            None if matches!(output, Value::Push(_)) => Some(Output::Push(None)),
            None => Some(Output::Reply),
        };
        judged.ok_or_else(|| {
            MESSAGES.broken(format!("a subscriber gets {}, which is not due", told(output))).into()
        })
    }

    fn take_confirmation(&mut self, kind: &str, name: &[u8], count: Option<i64>) -> Option<Output> {
        self.confirmed.extend(space_of(kind, "subscribe").map(|space| (space, name.into())));
        self.confirmed.retain(|it| Some(it.0) != space_of(kind, "unsubscribe") || it.1 != name);
        match self.confirmations.pop_front_if(|it| it.0 == kind && Some(it.1) == count) {
            Some((.., is_last)) => Some(if is_last { Output::Reply } else { Output::Push(None) }),
            None => (kind == "sunsubscribe" && self.is_in_cluster).then_some(Output::Unsubscribed),
        }
    }

    fn take_message(
        &mut self,
        space: &'static str,
        words: &[Bytes],
        published: &Published,
    ) -> Option<Output> {
        let (content, count) = (words.last_chunk::<2>()?, self.received.entry(words.into()).or_default());
        *count += 1;
        let is_of_server = content[0].starts_with(b"__");
        let is_repeated = self.has_foreign && !is_of_server && published.get(content) < Some(count);
        // An equal message from another shard or region does not wait for a commit in this one.
        let may_be_foreign = self.has_foreign && !is_of_server && published.get(content) > Some(count);
        let due = self.due.pop_front_if(|due| due.words == words);
        let is_meant =
            (is_of_server || self.has_foreign) && self.confirmed.contains(&(space, words[1].clone()));
        (!is_repeated && (due.is_some() || is_meant))
            .then(|| Output::Push(due.and_then(|it| it.shown).filter(|_| !may_be_foreign)))
    }

    /// The reply to the request with this number has arrived.
    pub fn missed(&self, request: u64) -> Option<Finding> {
        let words = self.due.front().filter(|due| due.request < request)?.words.iter().map(|it| quoted(it));
        Some(MESSAGES.broken(format!("a subscriber does not get {}", Vec::from_iter(words).join(" "))))
    }
}
