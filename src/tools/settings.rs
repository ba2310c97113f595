//! Compares the users and parameters of two servers. Neither replication nor a slot migration copies them.

use std::collections::{BTreeMap, BTreeSet};

use seawall_base::protocol::client::Value;

use crate::deployment::{Node, Session};
use crate::replies::{Fields, printable};

/// The parameters that the members of a group compare.
pub const COMPARED: [&str; 8] = [
    "databases",
    "group-timeout",
    "hll-sparse-max-bytes",
    "maxmemory",
    "maxmemory-policy",
    "min-replicas-to-write",
    "notify-keyspace-events",
    "proto-max-bulk-len",
];

/// Users by name, each with the words of its rules.
pub type Users = BTreeMap<String, Vec<String>>;

/// What a server has told. What it has not told differs from nothing.
#[derive(Clone, Copy)]
pub struct Settings<'a> {
    pub node: &'a Node,
    pub config: &'a Fields,
    pub users: Option<&'a Users>,
}

impl Settings<'_> {
    /// Versions write the same rights in different words, so between those only logins and key patterns are compared.
    pub fn differing_users(self, other: Settings) -> Vec<String> {
        let Some((ours, theirs)) = self.users.zip(other.users) else { return Vec::new() };
        let is_same_version = self.node.product() == other.node.product();
        let counts = |rule: &&String| match rule.as_str() {
            "sanitize-payload" => false,
            rule => {
                is_same_version
                    || rule.starts_with(['#', '~', '%'])
                    || matches!(rule, "on" | "off" | "nopass")
            }
        };
        let rules = |users: &Users, name: &String| {
            users.get(name).map(|all| BTreeSet::from_iter(all.iter().filter(counts).cloned()))
        };
        let names: BTreeSet<&String> = ours.keys().chain(theirs.keys()).collect();
        names.into_iter().filter(|name| rules(ours, name) != rules(theirs, name)).cloned().collect()
    }

    /// The name of each, and a text with both values.
    pub fn differing_parameters(self, other: Settings) -> Vec<(&'static str, String)> {
        let letters = |text: &str| BTreeSet::from_iter(text.chars());
        let difference = |name| match (self.value(name)?, other.value(name)?) {
            (own, theirs) if name == "notify-keyspace-events" && letters(own) == letters(theirs) => None,
            (own, theirs) => (own != theirs).then(|| (name, format!("{name} '{own}' instead of '{theirs}'"))),
        };
        COMPARED.into_iter().filter_map(difference).collect()
    }

    /// `None` also for a parameter without effect. INFO has the limit and the policy even where CONFIG is denied.
    fn value(&self, name: &str) -> Option<&str> {
        match name {
            "databases" if self.node.is_in_cluster() => None,
            "group-timeout" if !self.node.is_member() => None,
            _ => self.config.get(name).or(self.node.info.get(&name.replace('-', "_"))),
        }
    }
}

/// Parameters are asked for one by one: patterns do not find all, and would return every secret.
pub fn ask(session: &mut Session, parameters: &[&str]) -> (Fields, Option<Users>) {
    let replies = parameters.iter().map_while(|name| session.ask(&["CONFIG", "GET", name]));
    let config = Fields(replies.flat_map(|reply| Fields::of_pairs(&reply).0).collect());
    (config, session.ask(&["ACL", "LIST"]).map(|reply| users_in(&reply)))
}

/// From the reply of ACL LIST.
pub fn users_in(reply: &Value) -> Users {
    let user = |line: &Value| {
        let text = printable(line.as_bytes()?);
        let mut words = text.strip_prefix("user ")?.split(' ').map(String::from);
        Some((words.next()?, words.collect()))
    };
    reply.as_values().unwrap_or_default().iter().filter_map(user).collect()
}
