//! What a user of ACL LIST may do. The rules are applied here, since a denied request would go into the ACL log.

use std::sync::LazyLock;

use seawall_config::acl::{Access, Allowed, Grammar, Selector, User};
use seawall_engine::table::CommandTable;

/// Its categories are those of Redis and Valkey.
static COMMANDS: LazyLock<CommandTable> = LazyLock::new(seawall_commands::table);

pub struct Rights(User);

impl Rights {
    /// `None` if a rule is not understood.
    pub fn of(rules: &[String]) -> Option<Rights> {
        let grammar = Grammar { grants_channels: false, known: &|_| Ok(()) };
        let words: Vec<&[u8]> = rules.iter().map(String::as_bytes).collect();
        User::new(grammar).with(&words, grammar).ok().map(Rights)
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
