//! Asks a server for its users of both kinds. An error of the kind `Other` is a reply.

use std::io;

use seawall_base::protocol::client::{Value, encode};

use super::{Rules, are_same, split_word};
use crate::connection::Connection;
use crate::replies::{Fields, field, printable};
use crate::rights::Rights;

/// The most shared users that a server takes.
const USERS_MAX: usize = 10_000;
const PIPELINE_REQUESTS: usize = 100;

#[derive(Default)]
pub struct Listed {
    pub local: Rules,
    pub shared: Rules,
}

/// The number of shared users. `None` without `acl-shared yes`.
pub fn count(connection: &mut Connection, info: &Fields) -> io::Result<Option<usize>> {
    Ok(connection.safety(info)?.number("shared_users"))
}

/// ACL LIST has the rules, and only ACL GETUSER tells the kind.
pub fn list(connection: &mut Connection) -> io::Result<Listed> {
    let (reply, mut listed) = (connection.ask_ok(&["ACL", "LIST"])?, Listed::default());
    let lines =
        reply.as_values().unwrap_or_default().iter().filter_map(|it| it.as_bytes()?.strip_prefix(b"user "));
    for users in Vec::from_iter(lines.map(split_word)).chunks(PIPELINE_REQUESTS) {
        for ((name, rules), reply) in users.iter().zip(describe(connection, users)?) {
            listed.add(name, rules, &reply)?;
        }
    }
    Ok(listed)
}

fn describe(connection: &mut Connection, users: &[(&[u8], &[u8])]) -> io::Result<Vec<Value>> {
    let mut requests = Vec::new();
    users.iter().for_each(|(name, _)| encode(&mut requests, &[b"ACL".as_slice(), b"GETUSER", name]));
    connection.send(&requests)?;
    users.iter().map(|_| connection.receive()).collect()
}

/// Fails at a server that cannot have shared users.
pub fn list_sharing(connection: &mut Connection, info: &Fields) -> io::Result<Listed> {
    match count(connection, info)? {
        Some(_) => list(connection),
        None => Err(io::Error::other("it is no Seawall server with acl-shared yes")),
    }
}

impl Listed {
    fn add(&mut self, name: &[u8], rules: &[u8], description: &Value) -> io::Result<()> {
        let kind = match description {
            Value::Error(text) => return Err(io::Error::other(printable(text))),
            // The user was deleted after ACL LIST.
            Value::Null => return Ok(()),
            _ if field(description, "kind") == b"shared" => &mut self.shared,
            _ => &mut self.local,
        };
        kind.insert(name.to_vec(), rules.to_vec());
        Ok(())
    }

    pub fn has(&self, name: &[u8]) -> bool {
        self.local.contains_key(name) || self.shared.contains_key(name)
    }

    /// Those of the wanted users that are missing among the shared ones, or have other rules.
    pub fn lacking(&self, wanted: &Rules) -> Rules {
        let mut all = wanted.clone();
        all.retain(|name, rules| self.shared.get(name).is_none_or(|own| !are_same(own, rules)));
        all
    }

    /// Fails unless this connection can set and delete these shared users.
    pub fn check_changes(
        &self,
        connection: &mut Connection,
        set: &Rules,
        deleted: &[Vec<u8>],
    ) -> io::Result<()> {
        let own = connection.ask_ok(&["ACL", "WHOAMI"])?;
        set.keys().chain(deleted).try_for_each(|name| self.check_name(name, &own))?;
        if self.shared.len() + set.keys().filter(|it| !self.has(it)).count() > USERS_MAX + deleted.len() {
            return Err(io::Error::other(format!("it would have more than {USERS_MAX} shared users")));
        }
        let needed = [(!set.is_empty()).then_some("acl|setuser"), deleted.first().and(Some("acl|deluser"))];
        Rights::require(connection, |it| it.lacking(&Vec::from_iter(needed.into_iter().flatten())))
    }

    /// ACL SETUSER would change a local user at this node alone, and a tool must not lock itself out.
    fn check_name(&self, name: &[u8], own: &Value) -> io::Result<()> {
        let why = match self.local.contains_key(name) {
            true => "is a local user there",
            false if own.as_bytes() == Some(name) => "would change, and this tool is logged in with it",
            false => return Ok(()),
        };
        Err(io::Error::other(format!("'{}' {why}", printable(name))))
    }
}
