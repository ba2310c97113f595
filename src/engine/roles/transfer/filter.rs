//! Decides which effects the target gets, and whether it can take them.
//!
//! Each effect is judged by its own keys, since a script or a transaction may write to several slots. Effects without
//! keys stay here. Those that delete keys, such as FLUSHALL, end the export where they are executed.

use seawall_base::protocol::request::OwnedRequest;
use seawall_data::dump::{Form, Format, VERSION_8_12, VERSION_MIN, footer};
use seawall_data::keyspace::{Head, ObjectRef, Shown, Value, hash_slot};

use super::state::{Peer, Scope};
use crate::command::module::Module;
use crate::command::table::{CommandTable, Row};
use crate::command::{Flag, Group};
use crate::feed::NAME;

const LACKS_MODULE: &str = "The slots have a value of a module that the target is not known to have";
const LACKS_8_12: &str = "The slots have data that need Redis 8.12, and the target is older";
/// The name among the modules of a target that stands for all that Redis has since 8.12.
const REDIS_8_12: &str = "8.12.0";
/// The only script among the effects runs the command that begins at this word, if the server knows it.
const WRAPPED: usize = 4;

type Checked<T = ()> = Result<T, &'static str>;

impl Scope {
    /// If the target needs an effect, returns the first of the words that it gets.
    pub fn filter(&self, table: &CommandTable, db: usize, words: &[&[u8]]) -> Checked<Option<usize>> {
        let row = row_of(table, words).ok_or("A change has an unknown command")?;
        // The consumer groups of the change feed stay with their shard.
        let is_for_feed =
            self.has_feed && row.command.group == Group::Stream && words.get(row.first_key) == Some(&NAME);
        if is_for_feed || !self.has_keys_of(row, words)? {
            return Ok(None);
        }
        self.check_effect(db, row, words)?;
        match row.has(Flag::RunsScript) {
            // These commands are about idempotent producers, which Valkey lacks.
            true => Ok((self.target != Peer::Valkey).then_some(WRAPPED)),
            false => Ok(Some(0)),
        }
    }

    fn has_keys_of(&self, row: &Row, words: &[&[u8]]) -> Checked<bool> {
        let has = |key: &[u8]| self.slots.contains(hash_slot(key));
        if row.command.keys.is_empty() || row.has_one_key && row.first_key != 0 {
            return Ok(row.has_one_key && words.get(row.first_key).is_some_and(|key| has(key)));
        }
        let request: OwnedRequest = words.iter().copied().collect();
        let mut keys = row.command.keys_of(request.request()).map(|(key, _)| has(key));
        let first = keys.next().unwrap_or(false);
        if keys.all(|other| other == first) {
            Ok(first)
        } else {
            Err("A change has keys in and outside the slots")
        }
    }

    fn check_effect(&self, db: usize, row: &Row, words: &[&[u8]]) -> Checked {
        let format = words.get(3).filter(|_| row.has(Flag::Restores)).and_then(|it| footer::format(it));
        if self.target == Peer::Redis && matches!(format, Some(Format::Form(Form::Module | Form::Array))) {
            return Err(LACKS_MODULE);
        }
        self.check_release(row.command.since == REDIS_8_12, format)?;
        self.check(db, || row.command.module)
    }

    /// Checks that a Redis is new enough for a format, and for other data if `needs_8_12` is true.
    fn check_release(&self, needs_8_12: bool, format: Option<Format>) -> Checked {
        let needs_8_12 = needs_8_12 || format.is_some_and(|it| it.version() == VERSION_8_12);
        match self.target {
            Peer::Redis if format == Some(Format::PathHash) => {
                Err("The slots have a path hash, which Redis lacks")
            }
            Peer::Redis if needs_8_12 && !self.modules.iter().any(|it| it == REDIS_8_12) => Err(LACKS_8_12),
            _ => Ok(()),
        }
    }

    /// Checks that the target can take a value of the snapshot.
    pub fn check_shown(
        &self,
        table: &CommandTable,
        db: usize,
        shown: Shown<'_>,
        is_blessed: bool,
    ) -> Checked {
        let format = match shown {
            Shown::Whole(entry) => Some(Format::of(entry.value(), VERSION_MIN)),
            Shown::Begin(begun) => Some(Format::of_head(begun.head, VERSION_MIN)),
            Shown::Part(_) => None,
        };
        self.check_release(is_blessed, format)?;
        self.check(db, || match shown {
            Shown::Whole(entry) => match entry.value() {
                Value::Object(ObjectRef::Module(value)) => table.module_of(value.value_type()),
                _ => None,
            },
            Shown::Begin(begun) => match begun.head {
                Head::Module { value_type, .. } => table.module_of(value_type),
                _ => None,
            },
            Shown::Part(_) => None,
        })
    }

    /// Redis ignores errors in what it imports. Other servers end the job themselves.
    fn check(&self, db: usize, module: impl FnOnce() -> Option<&'static Module>) -> Checked {
        // A family that is built into Redis has no module's name, and goes by that of its type.
        let is_known = |module: &Module| {
            let name = module.name.or(module.loaders.first().map(|loader| loader.value_type.name));
            self.modules.iter().any(|known| Some(known.as_str()) == name)
        };
        match self.target {
            Peer::Redis if db != 0 => Err("The slots have keys outside database 0, which Redis cannot take"),
            Peer::Redis if !module().is_none_or(is_known) => Err(LACKS_MODULE),
            _ => Ok(()),
        }
    }
}

fn row_of<'t>(table: &'t CommandTable, words: &[&[u8]]) -> Option<&'t Row> {
    let id = table.find_original(words.first()?)?;
    Some(table.row(words.get(1).and_then(|word| table.find_subcommand(id, word)).unwrap_or(id)))
}
