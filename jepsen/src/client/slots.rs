//! What a cluster client knows about hash slots: their last known owners, and where redirections lead.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use seawall_base::protocol::client::Value;

/// A redirection by a cluster node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Redirection {
    /// MOVED: the hash slot has another owner from now on.
    Moved {
        /// The hash slot.
        slot: u16,
        /// Its owner.
        to: SocketAddr,
    },
    /// ASK: only this request is to be sent to another node, after ASKING.
    Ask {
        /// That node.
        to: SocketAddr,
    },
}

impl Redirection {
    /// Parses an error reply such as `MOVED 3999 10.77.0.2:6379`.
    pub fn of(reply: &Value) -> Option<Redirection> {
        let text = std::str::from_utf8(reply.as_error()?).ok()?;
        let mut words = text.split_whitespace();
        let (kind, slot, to) = (words.next()?, words.next()?.parse().ok()?, words.next()?.parse().ok()?);
        match kind {
            "MOVED" => Some(Redirection::Moved { slot, to }),
            "ASK" => Some(Redirection::Ask { to }),
            _ => None,
        }
    }
}

/// The last known owner of each hash slot.
#[derive(Clone, Debug, Default)]
pub struct Slots {
    owners: BTreeMap<u16, SocketAddr>,
}

impl Slots {
    /// The owner of a hash slot, if the client has heard of one.
    pub fn owner(&self, slot: u16) -> Option<SocketAddr> {
        self.owners.get(&slot).copied()
    }

    /// Remembers the owner that a server named.
    pub fn learn(&mut self, slot: u16, owner: SocketAddr) {
        self.owners.insert(slot, owner);
    }

    /// Removes a server that does not answer from all its hash slots. The next server that is asked names the
    /// new owner.
    pub fn forget(&mut self, owner: SocketAddr) {
        self.owners.retain(|_, other| *other != owner);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redirections_are_read_from_errors_only() {
        let to: SocketAddr = "10.77.0.2:6379".parse().expect("an address");
        let of = |text: &str| Redirection::of(&Value::Error(text.into()));
        assert_eq!(of("MOVED 3999 10.77.0.2:6379"), Some(Redirection::Moved { slot: 3999, to }));
        assert_eq!(of("ASK 3999 10.77.0.2:6379"), Some(Redirection::Ask { to }));
        assert_eq!(of("CLUSTERDOWN Hash slot not served"), None);
        assert_eq!(of("MOVED nonsense"), None);
        assert_eq!(Redirection::of(&Value::Bulk(b"MOVED 3999 10.77.0.2:6379".to_vec())), None);
    }

    #[test]
    fn a_silent_owner_loses_all_its_slots() {
        let (one, other) = (([10, 77, 0, 1], 6379).into(), ([10, 77, 0, 2], 6379).into());
        let mut slots = Slots::default();
        slots.learn(1, one);
        slots.learn(2, other);
        slots.learn(3, one);
        slots.forget(one);
        assert_eq!([1, 2, 3].map(|slot| slots.owner(slot)), [None, Some(other), None]);
    }
}
