//! What a user of ACL LIST may do. The rules are applied here, since a denied request would go into the ACL log.

use std::collections::BTreeMap;
use std::io;
use std::sync::LazyLock;

use seawall_base::protocol::client::Value;
use seawall_config::acl::{Access, Allowed, Grammar, Selector, User};
use seawall_engine::table::CommandTable;

use crate::connection::Connection;
use crate::replies::printable;

/// Its categories are those of Redis and Valkey.
static COMMANDS: LazyLock<CommandTable> = LazyLock::new(seawall_commands::table);

/// Users by name, each with the words of its rules.
pub type Users = BTreeMap<String, Vec<String>>;

/// From the reply of ACL LIST.
pub fn users_in(reply: &Value) -> Users {
    let user = |line: &Value| {
        let text = printable(line.as_bytes()?);
        let mut words = text.strip_prefix("user ")?.split(' ').map(String::from);
        Some((words.next()?, words.collect()))
    };
    reply.as_values().unwrap_or_default().iter().filter_map(user).collect()
}

pub struct Rights(User);

impl Rights {
    /// `None` if a rule is not understood.
    pub fn of(rules: &[String]) -> Option<Rights> {
        let grammar = Grammar { grants_channels: false, known: &|_| Ok(()) };
        let words: Vec<&[u8]> = rules.iter().map(String::as_bytes).collect();
        User::new(grammar).with(&words, grammar).ok().map(Rights)
    }

    /// Fails if `lacking` names rules for the user of this connection. A server that does not say who that is passes.
    pub fn require(
        connection: &mut Connection,
        lacking: impl Fn(&Rights) -> Option<String>,
    ) -> io::Result<()> {
        let (list, name) = (connection.ask(&["ACL", "LIST"])?, connection.ask(&["ACL", "WHOAMI"])?);
        let rights = match list.as_error() {
            // A user that may not list users is taken to have no right to change them.
            Some(text) if text.starts_with(b"NOPERM") => Rights::of(&[]),
            _ => name.as_bytes().and_then(|name| Rights::of(users_in(&list).get(&printable(name))?)),
        };
        let refuse = |rules| Err(io::Error::other(format!("this tool's user needs {rules}")));
        rights.as_ref().and_then(lacking).map_or(Ok(()), refuse)
    }

    /// Triggers run with all rights, so only a user that could grant itself those may load them.
    pub fn may_load_triggers(&self) -> bool {
        self.lacking(&["acl|setuser", "function|restore"]).is_none()
            && self.0.selectors().any(|it| it.keys.allows(b"any key", Access::FULL))
    }

    pub fn is_on(&self) -> bool {
        self.0.is_on
    }

    /// `command` is written as in a rule: `psync`, `config|rewrite`.
    pub fn may_run(&self, command: &str) -> bool {
        self.0.selectors().any(|selector| allows(selector, command))
    }

    pub fn may_set(&self, key: &str) -> bool {
        self.0.selectors().any(|it| allows(it, "set") && it.keys.allows(key.as_bytes(), Access::FULL))
    }

    pub fn may_publish(&self, channel: &str) -> bool {
        self.0
            .selectors()
            .any(|it| allows(it, "publish") && it.channels.allows(channel.as_bytes(), Access::FULL))
    }

    /// The rules that it lacks for these commands, as in `+psync +ping`.
    pub fn lacking(&self, commands: &[&str]) -> Option<String> {
        let rules: Vec<String> =
            commands.iter().filter(|it| !self.may_run(it)).map(|it| format!("+{it}")).collect();
        (!rules.is_empty()).then(|| rules.join(" "))
    }
}

fn allows(selector: &Selector, command: &str) -> bool {
    let (name, token) = command.split_once('|').unwrap_or((command, ""));
    let parent = COMMANDS.find(name.as_bytes());
    let both = [parent, parent.and_then(|id| COMMANDS.find_subcommand(id, token.as_bytes()))];
    let has = |category| both.iter().flatten().any(|id| COMMANDS.row(*id).command.is_in(category));
    selector.commands.decide(command.as_bytes(), |name| COMMANDS.category(name).is_some_and(has))
        == Allowed::Always
}
