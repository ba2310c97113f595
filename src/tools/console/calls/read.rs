//! Runs reading commands that a page has chosen, at one node.

use seawall_base::protocol::client::Value;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use super::wire::{self, Bytes, SHOWN_BYTES_MAX};
use crate::console::client::link::Words;
use crate::console::client::policy::{self, Effect};
use crate::console::client::problem::{Kind, Problem, check_served};
use crate::console::client::view::Route;
use crate::console::client::{Client, Purpose};
use crate::prompt::reply::begins_with;

const COMMANDS_MAX: usize = 1000;
/// As JSON, a small value takes a hundred times the memory of its bytes.
const VALUES_MAX: usize = 100_000;

#[derive(Deserialize)]
pub struct Read {
    db: u32,
    commands: Vec<Vec<Bytes>>,
    /// Without it, the first key of the commands chooses the node.
    node: Option<String>,
    /// Whether strings are not cut, since the page parses them.
    #[serde(default)]
    whole: bool,
}

pub fn run(client: &Client, read: &Read) -> Result<Json, Problem> {
    let commands = Vec::from_iter(read.commands.iter().map(|it| wire::words_of(it)));
    let keys = keys_of_reads(&commands)?;
    client.at(route(read.node.as_deref(), &keys), read.db, purpose(&commands, Purpose::Read), |link| {
        let replies = link.ask_unless_denied(&commands)?;
        check_served(&replies)?;
        let replies =
            commands.iter().zip(replies).map(|(command, reply)| policy::without_secrets(command, reply));
        Ok(json!({ "node": link.address, "replies": encoded(Value::Array(replies.collect()), read.whole)? }))
    })
}

/// Fails unless all commands only read.
fn keys_of_reads(commands: &[Words]) -> Result<Vec<Vec<u8>>, Problem> {
    if commands.len() > COMMANDS_MAX {
        return Err(Kind::Refused.because(format!("A call may have {COMMANDS_MAX} commands.")));
    }
    let keys = commands.iter().map(|it| policy::expect(it, Effect::Reads).map(|it| it.keys));
    Ok(keys.collect::<Result<Vec<_>, _>>()?.concat())
}

fn encoded(mut replies: Value, is_whole: bool) -> Result<Json, Problem> {
    match wire::shorten(&mut replies, &mut { VALUES_MAX }) {
        true => Ok(wire::of_reply(&replies, if is_whole { usize::MAX } else { SHOWN_BYTES_MAX })),
        false => Err(Kind::TooLarge
            .because(format!("The reply has more than {VALUES_MAX} values, which is the console's limit."))),
    }
}

pub fn route<'a>(node: Option<&'a str>, keys: &'a [Vec<u8>]) -> Route<'a> {
    node.map(Route::Node).or(keys.first().map(|key| Route::Key(key))).unwrap_or(Route::AnyPrimary)
}

pub fn purpose(reads: &[Words], usual: Purpose) -> Purpose {
    if reads.iter().any(|it| begins_with(it, &["memory", "bigkeys"])) { Purpose::Walk } else { usual }
}
