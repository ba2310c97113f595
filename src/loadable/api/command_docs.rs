//! COMMAND DOCS for the commands of modules. They pass a tree of arguments that has more than a syntax string can say.

use std::collections::BTreeMap;
use std::ffi::c_int;
use std::sync::Mutex;

use seawall_base::protocol::reply::Reply;
use seawall_engine::command::Command;

use crate::ffi::{CText, Records, locked};

/// In the order of their numbers.
const KINDS: [&str; 9] =
    ["string", "integer", "double", "key", "pattern", "unix-time", "pure-token", "oneof", "block"];
/// In the order of their bits.
const FLAGS: [&str; 3] = ["optional", "multiple", "multiple_token"];

/// A version, and what it has changed.
pub type Change<'a> = [CText<'a>; 2];

#[repr(C)]
#[derive(Default)]
pub struct Argument<'a> {
    name: CText<'a>,
    kind: c_int,
    key_spec: c_int,
    token: CText<'a>,
    summary: CText<'a>,
    since: CText<'a>,
    flags: c_int,
    deprecated_since: CText<'a>,
    parts: Records<Argument<'a>>,
    shown_as: CText<'a>,
}

/// A reply, in either version of the protocol.
#[derive(Clone)]
pub enum Node {
    Text(String),
    Flag(&'static str),
    Number(c_int),
    Array(Vec<Node>),
    Set(Vec<Node>),
    Map(Fields),
}

pub type Fields = Vec<(&'static str, Node)>;

/// By the address of a command's name, since a module that has failed may have used the same name.
static DOCS: Mutex<BTreeMap<usize, Fields>> = Mutex::new(BTreeMap::new());

fn present(fields: impl IntoIterator<Item = (&'static str, Option<Node>)>) -> Fields {
    fields.into_iter().filter_map(|(name, node)| Some((name, node?))).collect()
}

fn text(text: CText) -> Option<Node> {
    text.get().map(|_| Node::Text(text.string()))
}

fn unless_empty<T>(items: Vec<T>) -> Option<Vec<T>> {
    (!items.is_empty()).then_some(items)
}

impl Argument<'_> {
    /// `None` if the other fields do not fit it.
    fn kind(&self) -> Option<&'static str> {
        let kind = *KINDS.get(self.kind as usize)?;
        let is_valid = (if kind == "key" { self.key_spec >= 0 } else { matches!(self.key_spec, -1 | 0) })
            && (kind != "pure-token" || self.token.get().is_some())
            && matches!(kind, "oneof" | "block") != self.parts.is_null()
            && self.flags >> FLAGS.len() == 0;
        is_valid.then_some(kind)
    }

    fn parse(&self, size: usize) -> Option<Node> {
        let flags =
            (0..FLAGS.len()).filter(|bit| self.flags >> bit & 1 == 1).map(|bit| Node::Flag(FLAGS[bit]));
        Some(Node::Map(present([
            ("name", text(self.name)),
            ("type", Some(Node::Text(self.kind()?.into()))),
            ("display_text", text(self.shown_as).or(text(self.name)).filter(|_| self.parts.is_null())),
            ("key_spec_index", (self.kind()? == "key").then_some(Node::Number(self.key_spec))),
            ("token", text(self.token)),
            ("summary", text(self.summary)),
            ("since", text(self.since)),
            ("deprecated_since", text(self.deprecated_since)),
            ("flags", unless_empty(flags.collect()).map(Node::Set)),
            ("arguments", parse_arguments((self.parts, size))?),
        ])))
    }
}

/// `None` if one is invalid.
fn parse_arguments((arguments, size): (Records<Argument>, usize)) -> Option<Option<Node>> {
    let all = arguments.read(size, |argument| argument.name.get().is_none());
    let nodes = all.iter().map(|argument| argument.parse(size)).collect::<Option<_>>()?;
    Some((!arguments.is_null()).then_some(Node::Array(nodes)))
}

/// The fields that a [`Command`] has no place for. `None` if one is invalid.
pub fn parse(changes: (Records<Change>, usize), arguments: (Records<Argument>, usize)) -> Option<Fields> {
    let changes = changes.0.read(changes.1, |[version, _]| version.get().is_none()).into_iter();
    let changes = changes.map(|[version, what]| Some(Node::Array(vec![text(version)?, text(what)?])));
    let changes = unless_empty(changes.collect::<Option<_>>()?).map(Node::Set);
    Some(present([("history", changes), ("arguments", parse_arguments(arguments)?)]))
}

pub fn keep(command: &Command, fields: Fields) {
    locked(&DOCS).insert(command.name.as_ptr().addr(), fields);
}

fn kept(command: &Command) -> Fields {
    locked(&DOCS).get(&command.name.as_ptr().addr()).cloned().unwrap_or_default()
}

pub fn exist(command: &Command) -> bool {
    !kept(command).is_empty()
}

fn describe(command: &Command) -> Node {
    let texts = [
        ("summary", command.summary),
        ("since", command.since),
        ("group", command.group.name()),
        ("complexity", command.complexity),
        ("module", command.module_name().unwrap_or_default()),
    ];
    let texts =
        present(texts.map(|(name, text)| (name, (!text.is_empty()).then(|| Node::Text(text.into())))));
    let subcommands = unless_empty(command.subcommands.iter().map(|it| (it.name, describe(it))).collect());
    Node::Map([texts, kept(command), present([("subcommands", subcommands.map(Node::Map))])].concat())
}

pub fn write(command: &Command, reply: &mut Reply<'_>) {
    describe(command).write(reply);
}

impl Node {
    fn write(&self, reply: &mut Reply<'_>) {
        self.write_head(reply);
        match self {
            Node::Array(nodes) | Node::Set(nodes) => nodes.iter().for_each(|node| node.write(reply)),
            Node::Map(fields) => fields.iter().for_each(|(name, node)| {
                reply.bulk(name.as_bytes());
                node.write(reply);
            }),
            _ => {}
        }
    }

    fn write_head(&self, reply: &mut Reply<'_>) {
        match self {
            Node::Text(text) => reply.bulk(text.as_bytes()),
            Node::Flag(flag) => reply.simple(flag),
            Node::Number(number) => reply.integer((*number).into()),
            Node::Array(nodes) => reply.array(nodes.len()),
            Node::Set(nodes) => reply.set(nodes.len()),
            Node::Map(fields) => reply.map(fields.len()),
        }
    }
}
