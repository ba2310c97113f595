//! Subscribing clients, and sending messages to them.

use std::rc::Rc;

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::text::pattern::{Case, matches};

use super::{Name, Space};
use crate::Engine;
use crate::clients::session::SessionHandle;

/// A message, encoded for a protocol version when a receiver first needs it.
struct Message<'a> {
    parts: &'a [&'a [u8]],
    /// Indexed by [`Version`]. Empty until it is needed.
    encoded: [Vec<u8>; 2],
}

impl<'a> Message<'a> {
    fn new(parts: &'a [&'a [u8]]) -> Self {
        Message { parts, encoded: Default::default() }
    }

    fn bytes(&mut self, version: Version) -> &[u8] {
        let encoded = &mut self.encoded[version as usize];
        if encoded.is_empty() {
            let mut reply = Reply::new(encoded, version);
            reply.push(self.parts.len());
            self.parts.iter().for_each(|part| reply.bulk(part));
        }
        encoded
    }
}

/// The most that a socket takes on Linux by default. Nothing is written while a connection comes back from an I/O thread,
/// so this much does not count towards its limit until it is back.
const SOCKET_BYTES_MAX: usize = 4 << 20;

impl Engine {
    /// Subscribes a client, unless it is subscribed already.
    pub fn subscribe(&mut self, client: SessionHandle, space: Space, name: &[u8]) {
        let subscribers = &mut self.pubsub.spaces[space as usize];
        let name: Name = match subscribers.get_key_value(name) {
            Some((known, _)) => known.clone(),
            None => name.into(),
        };
        subscribers.entry(name.clone()).or_default().insert(client);
        let session = &mut self.sessions[client];
        session.forwarded.iter_mut().for_each(|link| link.on_subscription(space, &name, true));
        self.pubsub.clients += usize::from(session.subscriptions.is_none());
        let subscriptions = session.subscriptions.get_or_insert_default();
        let length = name.len();
        if subscriptions.names[space as usize].insert(name) {
            subscriptions.name_bytes += length;
        }
    }

    /// Ends a subscription, if it exists.
    pub fn unsubscribe(&mut self, client: SessionHandle, space: Space, name: &[u8]) {
        let Some(subscriptions) = &mut self.sessions[client].subscriptions else { return };
        if !subscriptions.names[space as usize].remove(name) {
            return;
        }
        subscriptions.name_bytes -= name.len();
        if subscriptions.is_empty() {
            self.sessions[client].subscriptions = None;
            self.pubsub.clients -= 1;
        }
        self.sessions[client].forwarded.iter_mut().for_each(|link| link.on_subscription(space, name, false));
        let names = &mut self.pubsub.spaces[space as usize];
        if let Some(subscribers) = names.get_mut(name) {
            subscribers.remove(&client);
            if subscribers.is_empty() {
                names.remove(name);
            }
        }
    }

    /// The names in this space to which a client has subscribed, sorted.
    pub fn subscriptions(&self, client: SessionHandle, space: Space) -> Vec<Rc<[u8]>> {
        let subscriptions = self.sessions[client].subscriptions.as_ref();
        subscriptions.map_or_else(Vec::new, |all| all.names[space as usize].iter().cloned().collect())
    }

    /// The number of a client's subscriptions in these spaces.
    pub fn subscription_count(&self, client: SessionHandle, spaces: &[Space]) -> usize {
        let subscriptions = self.sessions[client].subscriptions.as_ref();
        subscriptions.map_or(0, |all| spaces.iter().map(|space| all.len(*space)).sum())
    }

    /// Ends all subscriptions of a client, without telling it.
    pub fn unsubscribe_all(&mut self, client: SessionHandle) {
        for space in [Space::Channels, Space::Patterns, Space::Shards] {
            for name in self.subscriptions(client, space) {
                self.unsubscribe(client, space, &name);
            }
        }
    }

    /// Sends a message to the subscribers of a channel, and to those of patterns that match it. Patterns do
    /// not apply to shard channels. Returns how often the message was sent.
    pub fn publish(&mut self, space: Space, channel: &[u8], message: &[u8]) -> usize {
        if self.repeats_log() || seawall_base::injected!("replica-drops-messages") && self.is_applying() {
            return 0;
        }
        let kind: &[u8] = if space == Space::Shards { b"smessage" } else { b"message" };
        let mut sent = self.send_to_subscribers(space, channel, &[kind, channel, message]);
        if space == Space::Channels && self.pubsub.len(Space::Patterns) > 0 {
            sent += self.publish_to_patterns(channel, message);
        }
        sent
    }

    fn publish_to_patterns(&mut self, channel: &[u8], message: &[u8]) -> usize {
        let patterns = self.pubsub.spaces[Space::Patterns as usize].keys();
        let fitting: Vec<Name> =
            patterns.filter(|pattern| matches(pattern, channel, Case::Matters)).cloned().collect();
        let send = |pattern: &Name| {
            self.send_to_subscribers(Space::Patterns, pattern, &[b"pmessage", pattern, channel, message])
        };
        fitting.iter().map(send).sum()
    }

    fn send_to_subscribers(&mut self, space: Space, name: &[u8], parts: &[&[u8]]) -> usize {
        let Some(subscribers) = self.pubsub.spaces[space as usize].get(name) else { return 0 };
        let mut receivers = std::mem::take(&mut self.pubsub.receivers);
        receivers.extend(subscribers);
        let (mut message, mut posted) = (Message::new(parts), [None; 2]);
        for client in &receivers {
            let version = self.sessions[*client].version;
            let bytes = message.bytes(version);
            if !self.post(*client, bytes, &mut posted[version as usize]) {
                self.send(*client, bytes);
            }
        }
        let sent = receivers.len();
        receivers.clear();
        self.pubsub.receivers = receivers;
        sent
    }

    /// Adds bytes to a client's outbox that are not a reply to its request. If the client's unread output
    /// exceeds its limit, the client is closed instead.
    pub fn send(&mut self, client: SessionHandle, bytes: &[u8]) {
        let session = &mut self.sessions[client];
        if session.closing.is_some() {
            return;
        }
        let first = session.outbox.is_empty();
        session.outbox.extend_from_slice(bytes);
        let mut unsent = session.outbox.len() + session.traffic.output_bytes;
        if session.is_lent {
            unsent = unsent.saturating_sub(SOCKET_BYTES_MAX).max(bytes.len());
        }
        if !self.close_if_over_hard_limit(client, unsent) && first {
            self.wake(client);
        }
        self.count_outbox(client);
    }
}
