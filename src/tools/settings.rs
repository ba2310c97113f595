//! Compares the users and parameters of two servers. Of these, only shared users pass from one server to another.

use std::collections::BTreeSet;

use crate::connection::is_refusal;
use crate::deployment::{Denied, Node, Role, Session};
use crate::replies::{Fields, printable};
use crate::rights::{Users, users_in};
use crate::users::asking;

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

/// What a server has told. What it has not told differs from nothing.
#[derive(Clone, Copy)]
pub struct Settings<'a> {
    pub node: &'a Node,
    pub config: &'a Fields,
    pub users: Option<&'a Users>,
    /// The names of its shared users. `None` without `acl-shared yes`.
    pub shared: Option<&'a BTreeSet<String>>,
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
        let compared =
            names.into_iter().filter(|name| !(self.leaves_to_data(name) && other.leaves_to_data(name)));
        compared.filter(|name| rules(ours, name) != rules(theirs, name)).cloned().collect()
    }

    /// Whether this name is no local user, at a server that gets shared users with its data or has no data.
    fn leaves_to_data(self, name: &str) -> bool {
        match self.users.is_some_and(|it| it.contains_key(name)) {
            true => self.shared.is_some_and(|it| it.contains(name)),
            false => self.shared.is_some() || self.node.role() == Role::Log,
        }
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

/// For [`Settings::shared`]. If the server does not tell the kinds, all its users count as local.
pub fn ask_shared(session: &mut Session, safety: &Fields) -> Option<BTreeSet<String>> {
    if safety.number::<u64>("shared_users")? == 0 || session.broken.is_some() {
        return Some(BTreeSet::new());
    }
    let listed = asking::list(&mut session.connection).inspect_err(|error| {
        session.broken = (!is_refusal(error)).then(|| error.to_string());
        session.node.denied.push(Denied { command: "ACL GETUSER".into(), error: error.to_string() });
    });
    Some(listed.unwrap_or_default().shared.keys().map(|name| printable(name)).collect())
}
