//! Host names, as a name server answers for them. It can be reached even if all links are cut.
//!
//! Every machine is found by its own name. An operator can let a name lead to other machines, or take it
//! away, as a change in DNS does.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;

use crate::clock::Nanos;
use crate::coverage::Counter;
use crate::environment::Environment;
use crate::options::LookupSettings;
use crate::random::{Random, Seeds};
use crate::trace::Kind;

/// The names that an operator has changed, and how lookups behave.
#[derive(Debug)]
pub struct Names {
    /// How lookups behave.
    pub settings: LookupSettings,
    changed: BTreeMap<String, Change>,
    random: Random,
}

/// The last change of a name.
#[derive(Debug)]
struct Change {
    at: Nanos,
    before: Vec<IpAddr>,
    after: Vec<IpAddr>,
}

impl Names {
    /// Only the names of the machines.
    pub fn new(seeds: Seeds) -> Names {
        let random = seeds.stream("names", 0);
        Names { settings: LookupSettings::default(), changed: BTreeMap::new(), random }
    }

    /// From now on the name has these addresses. Without any it does not exist.
    pub fn change(&mut self, env: &mut Environment, name: &str, after: Vec<IpAddr>) {
        let before = self.addresses(env, name);
        self.changed.insert(name.to_owned(), Change { at: env.now, before, after });
        env.record(Kind::Fault, u64::MAX - 2, Counter::NameChanges as u64);
        env.count(Counter::NameChanges);
    }

    /// Answers a lookup. Returns how long it takes, and the addresses.
    pub fn look_up(&mut self, env: &mut Environment, name: &str) -> (Nanos, io::Result<Vec<IpAddr>>) {
        let lasts = self.random.nanos(&self.settings.latency);
        if self.random.chance(self.settings.failure) {
            env.count(Counter::LookupsFailed);
            return (lasts, Err(io::Error::other("Temporary failure in name resolution")));
        }
        let addresses = match self.outdated(env, name) {
            Some(before) => before,
            None => self.addresses(env, name),
        };
        (lasts, if addresses.is_empty() { Err(io::ErrorKind::NotFound.into()) } else { Ok(addresses) })
    }

    /// The addresses before a recent change, if this lookup is answered from a cache.
    fn outdated(&mut self, env: &mut Environment, name: &str) -> Option<Vec<IpAddr>> {
        let change = self.changed.get(name)?;
        let is_recent = u128::from(env.now - change.at) < self.settings.cached.as_nanos();
        if !is_recent || self.random.below(2) == 0 {
            return None;
        }
        env.count(Counter::LookupsOutdated);
        Some(change.before.clone())
    }

    fn addresses(&self, env: &Environment, name: &str) -> Vec<IpAddr> {
        match self.changed.get(name) {
            Some(change) => change.after.clone(),
            None => env
                .node_ids()
                .map(|id| env.node(id))
                .filter(|node| node.name == name)
                .map(|node| node.ip)
                .collect(),
        }
    }
}
