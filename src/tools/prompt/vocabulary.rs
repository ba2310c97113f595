//! The names and the syntax of commands. They are those of this program, so no server has to be asked.

use std::collections::{BTreeMap, BTreeSet};

use seawall_base::text::quote::split_args;
use seawall_commands::{GROUPS, group, sentinel};
use seawall_engine::command::Command;

use super::hints;

/// A command's syntax has these for COMMAND DOCS.
const TYPES: [&str; 5] = [":double", ":integer", ":key", ":pattern", ":string"];

pub struct Vocabulary {
    /// By names such as `GET` and `CONFIG GET`.
    commands: BTreeMap<String, &'static Command>,
    /// The commands that the prompt runs itself.
    own: &'static [&'static str],
    /// The names of nodes, which follow the prompt's own commands, or precede a server's.
    nodes: Vec<String>,
}

impl Vocabulary {
    pub fn new(own: &'static [&'static str], nodes: Vec<String>) -> Vocabulary {
        // Of two commands with one name the later counts.
        let all = [group::COMMANDS, sentinel::COMMANDS].into_iter().chain(GROUPS.iter().copied()).flatten();
        let all = all.flat_map(|command| command.subcommands.iter().chain([command]));
        let commands = all.map(|it| (it.name.replace('|', " ").to_uppercase(), it)).collect();
        Vocabulary { commands, own, nodes }
    }

    /// Where the last word of a line begins, and what it can become. That is in the case in which it was begun.
    pub fn complete(&self, line: &str) -> (usize, Vec<String>) {
        let (before, begun) = line.split_at(line.rfind(' ').map_or(0, |at| at + 1));
        let is_lower = begun.contains(char::is_lowercase);
        let fits = |word: &String| word.to_lowercase().starts_with(&begun.to_lowercase());
        let words = self.next_words(&self.without_node(before)).into_iter().filter(fits);
        let words = words.map(|word| if is_lower { word.to_lowercase() } else { word });
        (before.len(), Vec::from_iter(BTreeSet::from_iter(words)))
    }

    /// The arguments that can follow those in the line, as a text to append to it.
    pub fn hint(&self, line: &str) -> Option<String> {
        let words = split_args(line.as_bytes()).ok()?;
        let words = words.iter().map(|word| String::from_utf8_lossy(word).to_uppercase());
        let words = Vec::from_iter(words.skip_while(|word| self.is_node(word)));
        let (command, arguments) = [2, 1].into_iter().find_map(|length| self.command_in(&words, length))?;
        let left = hints::remaining(&syntax(command), arguments).filter(|left| !left.is_empty())?;
        Some(if line.ends_with(' ') { left } else { format!(" {left}") })
    }

    /// The command whose name has `length` words, and its arguments.
    fn command_in<'a>(&self, words: &'a [String], length: usize) -> Option<(&Command, &'a [String])> {
        let (name, arguments) = words.split_at_checked(length).filter(|(name, _)| !self.is_own(&name[0]))?;
        Some((self.commands.get(&name.join(" "))?, arguments))
    }

    /// Describes a command with its subcommands, or a group such as `@list`. It is empty for any other topic.
    pub fn help(&self, topic: &str) -> String {
        let topic = topic.to_uppercase();
        let fits = |(name, command): &(&String, &&Command)| match topic.strip_prefix('@') {
            Some(group) => command.group.name().eq_ignore_ascii_case(&group.replace('_', "-")),
            None => **name == topic || name.starts_with(&format!("{topic} ")),
        };
        self.commands.iter().filter(fits).map(|(name, command)| described(name, command)).collect()
    }

    fn is_own(&self, word: &str) -> bool {
        self.own.iter().any(|own| own.eq_ignore_ascii_case(word))
    }

    fn is_node(&self, word: &str) -> bool {
        self.nodes.iter().any(|node| node.eq_ignore_ascii_case(word))
    }

    /// The words in upper case.
    fn without_node(&self, line: &str) -> Vec<String> {
        line.split_whitespace().skip_while(|word| self.is_node(word)).map(str::to_uppercase).collect()
    }

    fn next_words(&self, before: &[String]) -> Vec<String> {
        match before {
            [] => {
                [self.names_after(""), self.own.iter().map(|it| it.to_string()).collect(), self.nodes.clone()]
                    .concat()
            }
            [first, rest @ ..] if first == "HELP" => self.next_words(rest),
            [first, ..] if self.is_own(first) => self.nodes.clone(),
            [first] => [self.names_after(&format!("{first} ")), self.keywords(first)].concat(),
            [first, second, ..] => {
                [self.keywords(first), self.keywords(&format!("{first} {second}"))].concat()
            }
        }
    }

    fn names_after(&self, start: &str) -> Vec<String> {
        let rests = self.commands.keys().filter_map(|name| name.strip_prefix(start));
        rests.filter(|rest| !rest.contains(' ')).map(String::from).collect()
    }

    fn keywords(&self, name: &str) -> Vec<String> {
        let words = self.commands.get(name).map_or("", |it| it.syntax).split([' ', '[', ']', '<', '>', '|']);
        words.filter(|word| word.starts_with(char::is_uppercase)).map(String::from).collect()
    }
}

fn syntax(command: &Command) -> String {
    TYPES.iter().fold(command.syntax.to_owned(), |syntax, name| syntax.replace(name, ""))
}

fn described(name: &str, command: &Command) -> String {
    let (Command { summary, since, .. }, group) = (command, command.group.name());
    format!("\n  {name} {}\n  summary: {summary}\n  since: {since}\n  group: {group}\n", syntax(command))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_keywords_and_nodes_are_completed() {
        let vocabulary = Vocabulary::new(&["kill"], vec!["node1".into(), "node2".into()]);
        for (line, start, words) in [
            ("hgeta", 0, "hgetall"),
            ("node1 CONFIG RE", 13, "RESETSTAT REWRITE"),
            ("sentinel ckq", 9, "ckquorum"),
            ("zrange é 0 1 with", 14, "withscores"),
            ("kill ", 5, "node1 node2"),
            ("get ", 4, ""),
        ] {
            let (at, found) = vocabulary.complete(line);
            assert_eq!((at, &*found.join(" ")), (start, words));
        }
        assert_eq!(vocabulary.hint("node1 incrbyfloat ").as_deref(), Some("key increment"));
    }
}
