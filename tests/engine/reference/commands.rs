//! The page of commands.

use std::collections::BTreeMap;

use seawall::commands::{self, group, sentinel};
use seawall::engine::command::{Command, Flag};
use seawall::engine::table::CommandTable;

use super::{code, contents, table};

const HEAD: &str = "\
# Commands

All commands by group. [Compatibility](../compatibility.md) says which are missing, and where replies differ from those of Redis.
A server gives the same facts for `COMMAND INFO name` and `COMMAND DOCS name`. A command with sub-commands also has `HELP`, which lists them.

- **Arguments** in `[ ]` are optional, `|` separates alternatives, `< >` encloses a choice that must be made, and `...` repeats.
- **Arity** is the number of words in a request, including the command's name. `3+` means three or more.
- **ACL categories** are what rules such as `+@read` name ([security](../security.md)).
- **Since** is the version of Redis or Valkey that introduced the command, or *Seawall* if only it has the command.
";

/// Commands that no other server has.
const OWN: [&str; 7] = [
    "audit|recent",
    "client|traceparent",
    "cluster|local",
    "function|failures",
    "memory|bigkeys",
    "sentinel|forget",
    "sentinel|report",
];

pub fn page() -> String {
    let mut groups: BTreeMap<&str, Vec<&Command>> = BTreeMap::new();
    for command in callable(&commands::table()) {
        groups.entry(command.group.name()).or_default().push(command);
    }
    let mut page = HEAD.to_owned() + &contents(groups.keys().copied().chain(["sentinel", "group", "flags"]));
    for (group, commands) in groups {
        page += &format!("\n## {group}\n{}", rows(commands));
    }
    page + &of_sentinel() + &of_group() + &flags()
}

/// The commands and sub-commands by name, without HELP and the names that need a sub-command.
fn callable(table: &CommandTable) -> Vec<&'static Command> {
    let all = table.rows().iter().map(|row| row.command);
    let is_callable = |command: &&Command| command.subcommands.is_empty() || command.arity_fits(1);
    let mut found: Vec<_> = all.filter(is_callable).filter(|command| command.token() != "help").collect();
    found.sort_by_key(|command| (command.parent_name(), command.name));
    found
}

fn of_sentinel() -> String {
    let is_own = |name: &str| sentinel::COMMANDS.iter().any(|command| command.name == name);
    let all = sentinel::table();
    let names = all.names().map(|(_, id)| all.row(id).command.name);
    let mut shared: Vec<String> = names.filter(|name| !is_own(name)).map(str::to_uppercase).collect();
    shared.sort();
    format!(
        "\n## sentinel\n\nA [sentinel](../sentinel.md) has only the commands below, and these of other servers:\n{}.\n{}",
        code(shared.iter().map(String::as_str)),
        rows(callable(&CommandTable::of(sentinel::COMMANDS)))
    )
}

fn of_group() -> String {
    let own = rows(callable(&CommandTable::of(group::COMMANDS)));
    format!("\n## group\n\nA member of a [group](../strong-mode.md) has these commands too.\n{own}")
}

fn rows(commands: Vec<&Command>) -> String {
    table(
        ["command", "what it does", "arity", "flags", "ACL categories", "since"],
        commands.into_iter().map(row),
    )
}

fn row(command: &Command) -> [String; 6] {
    let usage =
        format!("{} {}", command.name.replace('|', " ").to_uppercase(), without_types(command.syntax));
    let flags = Flag::SHOWN.iter().filter(|(flag, _)| command.has(*flag)).map(|(_, name)| *name);
    [
        code([usage.trim_end()]),
        command.summary.to_owned(),
        format!("{}{}", command.arity.abs(), if command.arity < 0 { "+" } else { "" }),
        flags.collect::<Vec<_>>().join(" "),
        command.category_names().join(" "),
        if OWN.contains(&command.name) || command.parent_name() == "group" {
            "Seawall"
        } else {
            command.since
        }
        .to_owned(),
    ]
}

/// `timeout:double` tells COMMAND DOCS the argument's type. A user writes no such thing.
fn without_types(syntax: &str) -> String {
    let types = [":double", ":integer", ":key", ":pattern", ":string"];
    types.iter().fold(syntax.to_owned(), |syntax, name| syntax.replace(name, ""))
}

fn flags() -> String {
    let rows = Flag::SHOWN.iter().map(|(flag, name)| [code([*name]), meaning(*flag).to_owned()]);
    format!("\n## flags\n{}", table(["flag", "the command"], rows))
}

fn meaning(flag: Flag) -> &'static str {
    match flag {
        Flag::Write => "may change data",
        Flag::ReadOnly => "reads keys and does not change them",
        Flag::DenyOom => "may need more memory, so it is refused while `maxmemory` is exceeded",
        Flag::Admin => "is for operators",
        Flag::PubSub => "belongs to publish and subscribe",
        Flag::NoScript => "cannot be called by a script",
        Flag::Blocking => "may make its client wait",
        Flag::Loading => "runs while data is loaded",
        Flag::Stale => "runs on a replica whose link is down, even with `replica-serve-stale-data no`",
        Flag::SkipMonitor => "is left out by MONITOR",
        Flag::SkipCommandLog => "is left out of the slow log",
        Flag::Asking => "is accepted for a hash slot that the node is importing",
        Flag::Fast => "takes constant or logarithmic time",
        Flag::NoAuth => "runs before the client has logged in",
        Flag::MovableKeys => "has keys whose places depend on other arguments",
        Flag::AllowBusy => "runs while other commands get `BUSY` because of a long script",
        Flag::NoMandatoryKeys => "may be called without keys",
        Flag::NoAsyncLoading => "is refused while a replica serves its old data during a full resync",
        Flag::NoMulti => "is refused within MULTI",
        _ => panic!("say here what {flag:?} means"),
    }
}
