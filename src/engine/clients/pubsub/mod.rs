//! Publish/subscribe: the subscriptions, and sending messages to subscribers.
//!
//! Channels, patterns and shard channels have separate names. A shard channel stays within one shard of a
//! cluster. A message goes first to the subscribers of its channel, then to those of each matching pattern,
//! in the order of the patterns. It is encoded once for each protocol version among its receivers.
//!
//! Guarantees:
//!
//! - [`PubSub`] contains exactly the names that have subscribers.
//! - A session has `subscriptions` only if there is at least one.
//! - A message follows the reply of the command that its receiver is running.

mod bulletin;
mod publish;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::session::SessionHandle;

/// A kind of name to which clients subscribe.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Space {
    /// Channels (SUBSCRIBE).
    Channels,
    /// Patterns of channels (PSUBSCRIBE).
    Patterns,
    /// Shard channels (SSUBSCRIBE).
    Shards,
}

type Name = Rc<[u8]>;
/// Sorted by handle. Any order would do, but it must be the same in every run of a simulation.
type Subscribers = BTreeMap<Name, BTreeSet<SessionHandle>>;

/// All names that have subscribers.
#[derive(Debug, Default)]
pub struct PubSub {
    /// Indexed by [`Space`].
    spaces: [Subscribers; 3],
    /// The number of clients with subscriptions.
    clients: usize,
    /// The receivers of the message that is being sent. The field only exists to reuse its memory.
    receivers: Vec<SessionHandle>,
}

impl PubSub {
    /// The names with subscribers in this space, sorted, each with its number of subscribers.
    pub fn names(&self, space: Space) -> impl Iterator<Item = (&[u8], usize)> {
        self.spaces[space as usize].iter().map(|(name, subscribers)| (&**name, subscribers.len()))
    }

    /// All subscriptions in this space.
    pub(crate) fn all(&self, space: Space) -> impl Iterator<Item = (Name, SessionHandle)> {
        let names = self.spaces[space as usize].iter();
        names.flat_map(|(name, clients)| clients.iter().map(|client| (name.clone(), *client)))
    }

    /// The number of names with subscribers in this space.
    pub fn len(&self, space: Space) -> usize {
        self.spaces[space as usize].len()
    }

    /// The number of subscribers of a name.
    pub fn subscribers(&self, space: Space, name: &[u8]) -> usize {
        self.spaces[space as usize].get(name).map_or(0, BTreeSet::len)
    }

    /// The number of clients with subscriptions.
    pub fn clients(&self) -> usize {
        self.clients
    }
}

/// The subscriptions of one client. There is always at least one.
#[derive(Debug, Default)]
pub struct Subscriptions {
    /// Indexed by [`Space`].
    names: [BTreeSet<Name>; 3],
    /// The total length of all names.
    name_bytes: usize,
}

impl Subscriptions {
    /// The number of subscriptions in this space.
    pub fn len(&self, space: Space) -> usize {
        self.names[space as usize].len()
    }

    pub(crate) fn names(&self, space: Space) -> impl Iterator<Item = &[u8]> {
        self.names[space as usize].iter().map(|name| &**name)
    }

    pub(crate) fn has(&self, space: Space, name: &[u8]) -> bool {
        self.names[space as usize].contains(name)
    }

    fn is_empty(&self) -> bool {
        self.names.iter().all(BTreeSet::is_empty)
    }

    /// The approximate memory in bytes. The names are shared with [`PubSub`] and counted here.
    pub fn memory_bytes(&self) -> usize {
        let count: usize = self.names.iter().map(BTreeSet::len).sum();
        size_of::<Subscriptions>() + self.name_bytes + 2 * count * size_of::<Name>()
    }
}
