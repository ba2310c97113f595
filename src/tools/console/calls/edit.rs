//! Changes one key in a transaction, if it still has what the page has shown.

use seawall_base::protocol::client::Value;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use super::wire::{self, Bytes, SHOWN_BYTES_MAX};
use super::write_log;
use crate::console::client::link::{Link, Words, words};
use crate::console::client::policy::{self, Description, Effect};
use crate::console::client::problem::{Kind, Problem, check_no_error};
use crate::console::client::view::Route;
use crate::console::client::{Client, Purpose};

/// WATCH also fails if another element of the key changes. Then nothing was written, and the edit is checked again.
const ATTEMPTS: usize = 5;
const COMMANDS_MAX: usize = 16;

#[derive(Deserialize)]
pub struct Edit {
    db: u32,
    key: Bytes,
    /// Reading commands, each with the reply that it must have.
    checks: Vec<(Vec<Bytes>, Json)>,
    writes: Vec<Vec<Bytes>>,
}

struct Transaction<'a> {
    client: &'a Client,
    edit: &'a Edit,
    reads: Vec<Words>,
    writes: Vec<Words>,
    descriptions: Vec<Description>,
}

pub fn run(client: &Client, edit: &Edit) -> Result<Json, Problem> {
    let reads = Vec::from_iter(edit.checks.iter().map(|it| wire::words_of(&it.0)));
    let writes = Vec::from_iter(edit.writes.iter().map(|it| wire::words_of(it)));
    describe(&reads, Effect::Reads, &edit.key.0)?;
    let descriptions = describe(&writes, Effect::Writes, &edit.key.0)?;
    let transaction = Transaction { client, edit, reads, writes, descriptions };
    let replies =
        client.at(Route::Key(&edit.key.0), edit.db, Purpose::Write, |link| transaction.run(link))?;
    Ok(json!({ "replies": wire::of_reply(&replies, SHOWN_BYTES_MAX) }))
}

/// Fails unless each command has this effect, and is about the watched key.
fn describe(commands: &[Words], effect: Effect, key: &[u8]) -> Result<Vec<Description>, Problem> {
    let all = commands
        .iter()
        .take(COMMANDS_MAX)
        .map(|it| policy::expect(it, effect))
        .collect::<Result<Vec<_>, _>>()?;
    match all.len() == commands.len()
        && all.iter().all(|it| it.keys.first().is_some_and(|first| first == key))
    {
        true => Ok(all),
        false => {
            Err(Kind::Refused
                .because(format!("An edit has at most {COMMANDS_MAX} commands, all about its key.")))
        }
    }
}

impl Transaction<'_> {
    fn run(&self, link: &mut Link) -> Result<Value, Problem> {
        let is_asking = link.is_asking;
        for _ in 0..ATTEMPTS {
            link.is_asking = is_asking;
            match self.compare(link).and_then(|()| self.commit(link))? {
                Value::Null => {}
                replies => return Ok(replies),
            }
        }
        Err(Kind::Changed.because("Another client changes this key all the time. Nothing was written."))
    }

    fn compare(&self, link: &mut Link) -> Result<(), Problem> {
        let replies = link.ask_all(&[&[words(&[b"WATCH", &self.edit.key.0])], &self.reads[..]].concat())?;
        check_no_error(&replies[..1])?;
        for (reply, (_, shown)) in replies[1..].iter().zip(&self.edit.checks) {
            if wire::of_reply(reply, usize::MAX) != *shown {
                let why = "The value has changed since it was shown. Nothing was written.";
                return Err(Problem::of_reply(reply).unwrap_or(Kind::Changed.because(why)));
            }
        }
        Ok(())
    }

    /// Each step waits for the one before: without MULTI the writes would run unchecked, and before EXEC a lost
    /// connection has a known outcome.
    fn commit(&self, link: &mut Link) -> Result<Value, Problem> {
        link.ask_ok(&[b"MULTI"])?;
        link.is_asking = false;
        check_no_error(&link.ask_all(&self.writes)?)?;
        self.descriptions.iter().for_each(|it| write_log::record(self.client, link, self.edit.db, it));
        let reply = link.ask(&words(&[b"EXEC"])).map_err(Problem::after_write)?;
        Problem::of_reply(&reply).map_or(Ok(reply), Err)
    }
}
