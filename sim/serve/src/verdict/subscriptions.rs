//! When each process has had each of its subscriptions.
//!
//! A subscription is served while a server that the process can reach has it, since that server then delivers each
//! message. So a channel is judged even if nothing is published on it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::session::Words;

/// The commands that subscribe, each with the one that ends its subscriptions.
const FAMILIES: [(&str, &str); 3] =
    [("subscribe", "unsubscribe"), ("psubscribe", "punsubscribe"), ("ssubscribe", "sunsubscribe")];

/// A process, the command that subscribes, and the channel or pattern.
pub(super) type Name = (usize, &'static str, Vec<u8>);

/// A subscription of one process, on whichever connection.
#[derive(Debug, Default)]
pub(super) struct Subscription {
    /// The last operation that has asked for it.
    pub request: usize,
    /// The times for which a server has had it, in their order.
    pub terms: Vec<Term>,
    /// When the process has asked to end it, unless it has subscribed again.
    pub given_up: Option<Duration>,
}

/// The time for which one connection has had a subscription.
#[derive(Debug)]
pub(super) struct Term {
    pub connection: usize,
    pub from: Duration,
    /// When the server has ended it. The end of the connection is not noted here.
    pub until: Option<Duration>,
    /// Whether the process had given the subscription up before.
    pub is_new: bool,
}

#[derive(Debug, Default)]
pub(super) struct Subscriptions {
    pub all: BTreeMap<Name, Subscription>,
    /// Those that each connection has asked for, and not given up.
    asked: BTreeMap<usize, BTreeSet<Name>>,
}

/// Whether a command of this name, in lower case, begins or ends subscriptions.
pub(super) fn is_about_subscriptions(name: &str) -> bool {
    family_of(name.as_bytes()).is_some()
}

/// The command that subscribes, and whether this is that command and not its opposite.
fn family_of(name: &[u8]) -> Option<(&'static str, bool)> {
    let (begins, _) =
        FAMILIES.iter().find(|(begins, ends)| [begins, ends].iter().any(|it| it.as_bytes() == name))?;
    Some((begins, begins.as_bytes() == name))
}

impl Subscriptions {
    /// Notes what the operation `id` asks for. It counts even if no server gets it.
    pub fn on_request(
        &mut self,
        (process, connection): (usize, usize),
        id: usize,
        words: &Words,
        now: Duration,
    ) {
        let Some((family, begins)) = family_of(&words[0].to_ascii_lowercase()) else { return };
        let asked = self.asked.entry(connection).or_default();
        let mut names = Vec::from_iter(words[1..].iter().map(|channel| (process, family, channel.clone())));
        if names.is_empty() {
            names.extend(asked.iter().filter(|name| name.1 == family).cloned());
        }
        for name in names {
            if begins {
                asked.insert(name.clone());
                self.all.entry(name).or_default().request = id;
            } else if let Some(subscription) = self.all.get_mut(&name) {
                asked.remove(&name);
                subscription.given_up.get_or_insert(now);
            }
        }
    }

    /// Notes a confirmation. A server also ends a subscription by itself, when the slot of its channel moves.
    pub fn on_confirmation(
        &mut self,
        (process, connection): (usize, usize),
        kind: &[u8],
        channel: &[u8],
        now: Duration,
    ) {
        let Some((family, begins)) = family_of(kind) else { return };
        let name = (process, family, channel.to_vec());
        let Some(subscription) = self.all.get_mut(&name) else { return };
        if !begins {
            let own = subscription.terms.iter_mut().rev().take_while(|it| it.until.is_none());
            return own.filter(|it| it.connection == connection).for_each(|it| it.until = Some(now));
        }
        let is_asked = self.asked.get(&connection).is_some_and(|asked| asked.contains(&name));
        let is_new = subscription.given_up.take_if(|_| is_asked).is_some() || subscription.terms.is_empty();
        subscription.terms.push(Term { connection, from: now, until: None, is_new });
    }
}
