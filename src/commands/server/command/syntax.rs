//! Parses the syntax string of a command into the argument tree that COMMAND DOCS returns. The notation is
//! that of the Redis documentation:
//!
//! - A word in capitals is a token, which stands for itself. Any other word names an argument.
//! - `[ ]` encloses optional parts, `< >` groups, and `|` separates alternatives.
//! - `key [key ...]` is an argument that may be repeated, and `field value [field value ...]` a group that
//!   may be repeated. In `<a | b ...>` each repetition may be another alternative.
//! - A token belongs to what follows it, up to the next bracket or token. So `EX seconds` is one argument,
//!   and `LIMIT offset count` is one group.
//! - An argument's type follows from its name, or is written after it: `timeout:double`.

/// One node of the argument tree.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Argument {
    /// The name of the argument.
    pub name: String,
    /// The type of the argument.
    pub kind: Kind,
    /// The token that precedes the argument. For [`Kind::PureToken`] the token is the whole argument.
    pub token: Option<String>,
    /// Whether the argument may be omitted.
    pub optional: bool,
    /// Whether the argument may be repeated.
    pub multiple: bool,
    /// Whether each repetition begins with the token.
    pub multiple_token: bool,
    /// The alternatives of [`Kind::OneOf`], or the members of [`Kind::Block`].
    pub parts: Vec<Argument>,
}

/// The type of an argument.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Kind {
    #[default]
    String,
    Integer,
    Double,
    Key,
    Pattern,
    UnixTime,
    /// A token without a value.
    PureToken,
    /// One of several alternatives.
    OneOf,
    /// A group of arguments that belong together.
    Block,
}

impl Kind {
    /// The name of the type in COMMAND DOCS.
    pub fn name(self) -> &'static str {
        match self {
            Kind::String => "string",
            Kind::Integer => "integer",
            Kind::Double => "double",
            Kind::Key => "key",
            Kind::Pattern => "pattern",
            Kind::UnixTime => "unix-time",
            Kind::PureToken => "pure-token",
            Kind::OneOf => "oneof",
            Kind::Block => "block",
        }
    }

    /// The type with this name, if a syntax string may state it after an argument's name.
    fn named(name: &str) -> Option<Kind> {
        let kinds = [Kind::String, Kind::Integer, Kind::Double, Kind::Key, Kind::Pattern];
        kinds.into_iter().find(|kind| kind.name() == name)
    }

    /// The type that an argument's name implies.
    fn of_name(name: &str) -> Kind {
        match name {
            "key" | "newkey" | "key1" | "key2" | "source" | "destination" | "destkey" | "sourcekey" => {
                Kind::Key
            }
            "pattern" => Kind::Pattern,
            "score" | "longitude" | "latitude" | "radius" | "width" | "height" => Kind::Double,
            _ if name.starts_with("unix-time") => Kind::UnixTime,
            "seconds" | "milliseconds" | "timeout" | "count" | "offset" | "start" | "end" | "stop"
            | "index" | "index1" | "index2" | "cursor" | "numkeys" | "increment" | "decrement"
            | "client-id" | "db" | "destination-db" | "ttl" | "len" | "version" | "columns" | "maxage"
            | "protover" | "frequency" | "bit" | "numreplicas" | "numlocal" | "rank" | "maxlen"
            | "min-match-len" | "num-matches" | "numfields" | "nummembers" | "numids" | "limit"
            | "weight" | "vertices" | "entries-read" | "entries-added" | "ms" => Kind::Integer,
            _ => Kind::String,
        }
    }
}

/// Parses a syntax string. An invalid string also gives some tree; the tests of the command table detect such
/// strings.
pub(super) fn parse(syntax: &str) -> Vec<Argument> {
    let mut parser = Parser { words: split(syntax), at: 0 };
    let arguments = parser.alternatives(None);
    match arguments {
        Scope { mut alternatives, .. } if alternatives.len() == 1 => alternatives.remove(0),
        Scope { alternatives, .. } => vec![one_of(alternatives)],
    }
}

/// Splits a syntax string into brackets, bars and words.
fn split(syntax: &str) -> Vec<&str> {
    let mut words = Vec::new();
    for chunk in syntax.split_whitespace() {
        let mut rest = chunk;
        while let Some(at) = rest.find(['[', ']', '<', '>', '|']) {
            let (before, after) = rest.split_at(at);
            words.extend(Some(before).filter(|word| !word.is_empty()));
            words.push(&after[..1]);
            rest = &after[1..];
        }
        words.extend(Some(rest).filter(|word| !word.is_empty()));
    }
    words
}

struct Parser<'a> {
    words: Vec<&'a str>,
    at: usize,
}

/// The contents of a pair of brackets.
struct Scope {
    alternatives: Vec<Vec<Argument>>,
    /// Whether the contents end with `...`, so that they may be repeated.
    repeats: bool,
}

impl<'a> Parser<'a> {
    fn next(&mut self) -> Option<&'a str> {
        let word = self.words.get(self.at).copied();
        self.at += 1;
        word
    }

    /// Parses up to the closing bracket `close`, or to the end of the string.
    fn alternatives(&mut self, close: Option<&str>) -> Scope {
        let mut scope = Scope { alternatives: vec![Vec::new()], repeats: false };
        // The last token and the arguments that belong to it.
        let mut pending = Pending::default();
        while let Some(word) = self.next().filter(|word| Some(*word) != close) {
            // This cannot fail: there is always a last alternative.
            let Some(list) = scope.alternatives.last_mut() else { break };
            match word {
                "|" => {
                    pending.flush(list);
                    scope.alternatives.push(Vec::new());
                }
                "..." => scope.repeats = true,
                "[" => {
                    let inner = self.alternatives(Some("]"));
                    self.optional(inner, &mut pending, list);
                }
                "<" => {
                    let inner = self.alternatives(Some(">"));
                    pending.take_or_push(group(inner), list);
                }
                word if is_token(word) => {
                    pending.flush(list);
                    pending.token = Some(word.to_owned());
                }
                word => pending.take_or_push(plain(word), list),
            }
        }
        if let Some(list) = scope.alternatives.last_mut() {
            pending.flush(list);
        }
        scope
    }

    /// Handles the contents of square brackets. They either repeat the arguments before them, or are
    /// optional.
    fn optional(&mut self, inner: Scope, pending: &mut Pending, list: &mut Vec<Argument>) {
        if let (true, [repeated], Some(token)) =
            (inner.repeats, inner.alternatives.as_slice(), &pending.token)
            && matches!(repeated.as_slice(), [one] if one.token.as_ref() == Some(token))
        {
            pending.flush(list);
            if repeat_last(list, repeated) {
                list.iter_mut().last().into_iter().for_each(|last| last.multiple_token = true);
            }
            return;
        }
        let before = if pending.token.is_some() { &mut pending.arguments } else { &mut *list };
        if let (true, [repeated]) = (inner.repeats, inner.alternatives.as_slice())
            && repeat_last(before, repeated)
        {
            return;
        }
        pending.flush(list);
        let repeats = inner.repeats;
        let argument = group(inner);
        list.push(Argument { optional: true, multiple: repeats || argument.multiple, ..argument });
    }
}

/// A token, and its arguments as far as they have been parsed.
#[derive(Default)]
struct Pending {
    token: Option<String>,
    arguments: Vec<Argument>,
}

impl Pending {
    fn take_or_push(&mut self, argument: Argument, list: &mut Vec<Argument>) {
        if self.token.is_some() { self.arguments.push(argument) } else { list.push(argument) }
    }

    fn flush(&mut self, list: &mut Vec<Argument>) {
        let Some(token) = self.token.take() else { return };
        let name = token.to_ascii_lowercase();
        let mut parts = std::mem::take(&mut self.arguments);
        list.push(match parts.len() {
            0 => Argument { name, kind: Kind::PureToken, token: Some(token), ..Argument::default() },
            1 if parts[0].kind == Kind::OneOf => Argument { name, token: Some(token), ..parts.remove(0) },
            1 if parts[0].token.is_none() => Argument { token: Some(token), ..parts.remove(0) },
            _ => Argument { name, kind: Kind::Block, token: Some(token), parts, ..Argument::default() },
        });
    }
}

fn plain(word: &str) -> Argument {
    if let Some((name, kind)) = word.rsplit_once(':')
        && let Some(kind) = Kind::named(kind)
    {
        return Argument { name: name.to_owned(), kind, ..Argument::default() };
    }
    Argument { name: word.to_owned(), kind: Kind::of_name(word), ..Argument::default() }
}

fn is_token(word: &str) -> bool {
    word.bytes().any(|byte| byte.is_ascii_alphanumeric() || byte.is_ascii_punctuation())
        && !word.bytes().any(|byte| byte.is_ascii_lowercase())
}

/// Makes one argument of the contents of a pair of brackets. In `[key [key ...]]` the key inside may already
/// be repeated.
fn group(scope: Scope) -> Argument {
    let mut alternatives = scope.alternatives;
    let argument = match alternatives.len() {
        0 | 1 => block(alternatives.pop().unwrap_or_default()),
        _ => one_of(alternatives),
    };
    Argument { multiple: argument.multiple || scope.repeats, ..argument }
}

/// Combines arguments into a block. A single argument stays as it is.
fn block(mut parts: Vec<Argument>) -> Argument {
    if parts.len() == 1 {
        return parts.remove(0);
    }
    Argument { name: joined(&parts), kind: Kind::Block, parts, ..Argument::default() }
}

fn one_of(alternatives: Vec<Vec<Argument>>) -> Argument {
    let parts: Vec<Argument> = alternatives.into_iter().map(block).collect();
    Argument { name: joined(&parts), kind: Kind::OneOf, parts, ..Argument::default() }
}

fn joined(parts: &[Argument]) -> String {
    parts.iter().map(|part| part.name.as_str()).collect::<Vec<_>>().join("_")
}

/// Marks the last arguments of the list as repeatable if they equal `repeated`. Returns whether they did.
fn repeat_last(list: &mut Vec<Argument>, repeated: &[Argument]) -> bool {
    let Some(start) = list.len().checked_sub(repeated.len()) else { return false };
    if repeated.is_empty() || list[start..] != *repeated {
        return false;
    }
    let last = list.split_off(start);
    list.push(Argument { multiple: true, ..block(last) });
    true
}

#[cfg(test)]
mod tests {
    use super::{Argument, Kind, parse};

    /// Writes the tree on one line. An argument is `name:kind`, preceded by its token. `?` means optional,
    /// `+` may be repeated, and `*` may be repeated with the token before each.
    fn shown(syntax: &str) -> String {
        parse(syntax).iter().map(show).collect::<Vec<_>>().join(" ")
    }

    fn show(argument: &Argument) -> String {
        let token = argument.token.as_ref().map_or(String::new(), |token| format!("{token}="));
        let parts: Vec<String> = argument.parts.iter().map(show).collect();
        let (open, close) = if argument.kind == Kind::OneOf { ("<", ">") } else { ("(", ")") };
        let what = match argument.kind {
            Kind::PureToken => String::new(),
            Kind::OneOf | Kind::Block => format!("{open}{}{close}", parts.join(" ")),
            kind => format!("{}:{}", argument.name, kind.name()),
        };
        let optional = if argument.optional { "?" } else { "" };
        let multiple = match (argument.multiple, argument.multiple_token) {
            (false, _) => "",
            (true, false) => "+",
            (true, true) => "*",
        };
        format!("{token}{what}{optional}{multiple}")
    }

    #[test]
    fn words_and_their_kinds() {
        assert_eq!(shown(""), "");
        assert_eq!(shown("key seconds"), "key:key seconds:integer");
        assert_eq!(shown("[message]"), "message:string?");
        assert_eq!(shown("[NOW] [FORCE]"), "NOW=? FORCE=?");
        assert_eq!(shown("min:double src:key ip:port"), "min:double src:key ip:port:string");
    }

    #[test]
    fn repetitions() {
        assert_eq!(shown("key [key ...]"), "key:key+");
        assert_eq!(shown("key value [key value ...]"), "(key:key value:string)+");
        assert_eq!(shown("[section [section ...]]"), "section:string?+");
        assert_eq!(
            shown("numkeys key [key ...] [WEIGHTS weight [weight ...]]"),
            "numkeys:integer key:key+ WEIGHTS=weight:integer?+"
        );
        assert_eq!(shown("command [arg [arg ...]]"), "command:string arg:string?+");
        assert_eq!(shown("[PREFIX prefix [PREFIX prefix ...]]"), "PREFIX=prefix:string?*");
        assert_eq!(
            shown("key [GET encoding offset [GET encoding offset ...]]"),
            "key:key GET=(encoding:string offset:integer)?*"
        );
    }

    #[test]
    fn tokens_take_what_follows_them() {
        assert_eq!(shown("[LIMIT offset count]"), "LIMIT=(offset:integer count:integer)?");
        assert_eq!(shown("key [SAMPLES count]"), "key:key SAMPLES=count:integer?");
        assert_eq!(
            shown("[TYPE <A | B>] [ID client-id [client-id ...]]"),
            "TYPE=<A= B=>? ID=client-id:integer?+"
        );
    }

    #[test]
    fn alternatives() {
        assert_eq!(shown("<ON | OFF>"), "<ON= OFF=>");
        assert_eq!(
            shown("key value [NX | XX] [GET] [EX seconds | PXAT unix-time-milliseconds | KEEPTTL]"),
            "key:key value:string <NX= XX=>? GET=? \
             <EX=seconds:integer PXAT=unix-time-milliseconds:unix-time KEEPTTL=>?"
        );
        assert_eq!(
            shown("ip:port | <[ID client-id] | [SKIPME yes/no]>"),
            "<ip:port:string <ID=client-id:integer? SKIPME=yes/no:string?>>"
        );
        assert_eq!(shown("<ON | OFF ...>"), "<ON= OFF=>+");
    }

    #[test]
    fn what_breaks_the_notation_still_ends() {
        for syntax in ["[", "]", "<a", "a | ", "...", "[...]", "| |", "<[a> b]"] {
            let _ = shown(syntax);
        }
    }
}
