//! Between its rounds the wild client *visits* any server, over a connection that it keeps for the whole run. There it
//! uses all other features on the keys of its last round: users, triggers, queries, subscriptions, tracking and waits.
//!
//! [`crate::replies`] judges what it gets, and the comparisons of nodes judge what it changes.

use std::io;
use std::time::Duration;

use seawall_engine::Call;
use seawall_engine::command::{Command, Flag};

use super::{WildClient, batches};
use crate::client::Client;
use crate::deployment::{Number, address};
use crate::features;
use crate::replies::told;
use crate::session::{Words, words};
use crate::variation::Feature;

/// A server that is down must not hold up the rounds.
const TIMEOUT: Duration = Duration::from_millis(300);
const REQUESTS_MAX: usize = 4;
const USER: &str = "visitor";

/// `K` is the key of the last round, and `V` a value. None of these changes data.
const READS: [&str; 24] = [
    "CLIENT TRACKING ON",
    "CLIENT TRACKING OFF",
    "PSUBSCRIBE __keyspace@*__:unnoted:*",
    "PUNSUBSCRIBE",
    "SUBSCRIBE news",
    "SSUBSCRIBE K",
    "READONLY",
    "WATCH K",
    "MULTI;TYPE K;EXEC",
    "WAIT 1 20",
    "WAITAOF 0 1 20",
    "XREAD BLOCK 20 STREAMS K $",
    "AUTH visitor any",
    "AUTH visitor any",
    "AUTH default any",
    "ACL WHOAMI;ACL GETUSER visitor;ACL LOG 1",
    "INFO everything",
    "CLIENT LIST;CLIENT TRACKINGINFO",
    "MEMORY STATS;MEMORY USAGE K",
    "ROLE;GROUP INFO",
    "CLUSTER SHARDS;CLUSTER NODES;CLUSTER INFO",
    "FUNCTION LIST;FUNCTION STATS",
    "SCAN 0 COUNT 5",
    "FT._LIST",
];
/// [`is_denied`] knows these rules.
const WRITES: [&str; 8] = [
    "ACL SETUSER visitor reset on nopass +@all ~* &*",
    "ACL SETUSER visitor reset on nopass +@all ~* &*;AUTH visitor any",
    "ACL SETUSER visitor -@write",
    "ACL SETUSER visitor resetkeys",
    "ACL DELUSER visitor",
    "BLPOP K 0.02",
    "BZPOPMIN K 0.02",
    "MULTI;PERSIST K;EXEC;WAIT 1 20",
];
/// Its trigger fires for all keys of the wild client.
const LIBRARY: &str = "#!lua name=visits\nredis.register_trigger{name = 'visits', event = '__keyspace@*__:unnoted:{?}[^o]*', \
    callback = function(key) redis.call('INCR', string.match(key, '^.-}') .. 'order-events') end}";

impl WildClient {
    pub(super) async fn visit(&mut self, servers: usize) {
        let node = self.random.below(servers);
        if let Ok(client) = self.converse(node).await {
            self.visited.insert(node, client);
        }
    }

    /// A request may have any number of confirmations, so a PING marks their end.
    async fn converse(&mut self, node: Number) -> io::Result<Client> {
        let (mut client, mut commands) = match self.visited.remove(&node) {
            Some(client) => (client, Vec::new()),
            None => (Client::connect(address(node), TIMEOUT).await?, vec![words(&["HELLO", "3"])]),
        };
        commands.extend((self.values.databases.len() > 1).then(|| words(&["SELECT", &self.db.to_string()])));
        (0..=self.random.below(REQUESTS_MAX)).for_each(|_| commands.extend(self.draw_visit()));
        commands.push(words(&["PING", "the-end"]));
        client.send(&commands).await?;
        while !told(&client.receive().await?).contains("the-end") {}
        Ok(client)
    }

    /// Where data are compared at rest, a write that arrives late would be a difference.
    fn draw_visit(&mut self) -> Vec<Words> {
        let may_write = !self.options.is_alone && self.options.read_percent < 100;
        let template = match self.random.below(12) {
            0..3 => return Vec::from_iter(self.draw_query()),
            3 if may_write && features::is_on(Feature::Triggers) => return vec![self.draw_trigger()],
            3..7 if may_write => *self.random.pick(&WRITES),
            _ => *self.random.pick(&READS),
        };
        let (key, values, random) = (self.values.key(0), &self.values, &mut self.random);
        template.split(';').map(|command| batches::expand(command, &key, values, random)).collect()
    }

    /// Any read of the last round's type that does not block.
    fn draw_query(&mut self) -> Option<Words> {
        let entry =
            self.choose(Some(self.values.kind), false).filter(|it| !it.command.has(Flag::Blocking))?;
        Some(self.request(entry))
    }

    fn draw_trigger(&mut self) -> Words {
        let (load, delete) = (["FUNCTION", "LOAD", "REPLACE", LIBRARY], ["FUNCTION", "DELETE", "visits"]);
        words(if self.random.percent(70) { &load } else { &delete })
    }
}

/// Whether a command that is about to run is one that the present rules of the visitor's user forbid.
pub(crate) fn is_denied(command: &Command, call: &Call<'_>) -> bool {
    let accounts = &call.engine.accounts;
    let Some(user) = accounts.find(USER.as_bytes()).filter(|_| call.user_name() == USER.as_bytes()) else {
        return false;
    };
    let has = |rule: &str| accounts[user].rules.line(USER.as_bytes()).iter().any(|it| it == rule.as_bytes());
    let uses_keys = !command.has(Flag::PubSub) && command.keys_of(call.request).next().is_some();
    command.has(Flag::Write) && has("-@write") || uses_keys && !has("~*")
}
