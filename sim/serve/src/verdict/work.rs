//! The kinds of work that a program does. Recovery is judged for each of them.
//!
//! A *kind of work* is a command in a database, with or without the pattern of its key. So each request belongs to two
//! kinds, and a program whose keys have no common pattern is still judged by its commands. In a cluster each shard
//! counts by itself, since the others go on answering while one is out of reach.

use std::collections::{BTreeMap, BTreeSet};

use seawall_base::hash_slot::{SLOT_COUNT, hash_slot};
use seawall_base::text::parse_u64;
use seawall_engine::command::Flag;

use super::operation::Operation;
use crate::request::{self, Shape};
use crate::session::Words;

/// Keys with further patterns count only for their command, so that the table does not grow with the keys.
const PATTERNS_MAX: usize = 256;
const WORD_BYTES_MAX: usize = 24;

/// A kind of work. It is the same in each run of a program.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Work {
    /// Without a key it stands for all requests with that command.
    pub shape: Shape,
    pub db: usize,
    /// The part of the hash slots that has its key, in a cluster.
    pub shard: Option<usize>,
}

/// The kinds of work of one run, which operations name by their numbers.
#[derive(Debug, Default)]
pub struct Works {
    /// The number of shards, if the deployment has hash slots.
    shards: Option<usize>,
    all: Vec<Work>,
    numbers: BTreeMap<Work, u32>,
    /// The number of kinds with a pattern, for each command.
    patterns: BTreeMap<String, usize>,
    /// The commands that a server has run, and the processes that have sent them.
    begun: Begun,
}

/// How far a program has come with its start.
#[derive(Clone, Debug, Default)]
pub struct Begun {
    pub commands: BTreeSet<String>,
    pub processes: BTreeSet<usize>,
}

impl Begun {
    /// Whether it has come as far as in another run, whose processes may have had other numbers.
    pub fn includes(&self, other: &Begun) -> bool {
        self.processes.len() >= other.processes.len() && self.commands.is_superset(&other.commands)
    }
}

impl Work {
    /// The kind that stands for all requests with its command.
    pub(super) fn without_key(&self) -> Work {
        Work { shape: Shape { name: self.shape.name.clone(), key: None }, ..*self }
    }

    /// The kind of work of a subscription to this channel or pattern. `command` is in lower case.
    pub(super) fn of_subscription(command: &str, channel: &[u8]) -> Work {
        let shape = Shape { name: command.to_ascii_uppercase(), key: Some(request::pattern(channel)) };
        Work { shape, db: 0, shard: None }
    }
}

impl Works {
    pub(super) fn new(shards: Option<usize>) -> Works {
        Works { shards, ..Works::default() }
    }

    pub(super) fn get(&self, number: u32) -> &Work {
        &self.all[number as usize]
    }

    pub fn begun(&self) -> &Begun {
        &self.begun
    }

    /// Notes that a server has run a request of this kind.
    pub(super) fn on_run(&mut self, number: u32, process: usize) {
        let name = &self.all[number as usize].shape.name;
        if !self.begun.commands.contains(name) {
            self.begun.commands.insert(name.clone());
        }
        self.begun.processes.insert(process);
    }

    /// The numbers of the kinds to which an operation belongs: that of its command, and that of its key.
    pub(super) fn classify(&mut self, operation: &Operation) -> [Option<u32>; 2] {
        let work = self.work_of(operation);
        let of_command = self.number(work.without_key());
        if work.shape.key.is_none() || self.numbers.contains_key(&work) {
            return [Some(of_command), work.shape.key.as_ref().map(|_| self.numbers[&work])];
        }
        let count = self.patterns.entry(work.shape.name.clone()).or_default();
        *count += 1;
        [Some(of_command), (*count <= PATTERNS_MAX).then(|| self.number(work))]
    }

    fn work_of(&self, operation: &Operation) -> Work {
        let (mut shape, first) = (operation.shape(), &operation.commands[0]);
        if operation.name() == "publish" {
            shape.key = first.get(1).map(|channel| request::pattern(channel));
        }
        if let Some(word) = operation_of_script(first) {
            shape.key = Some(shape.key.into_iter().fold(word.into(), |word, key| format!("{key} {word}")));
        }
        let shard = self.shards.and_then(|shards| {
            let key = operation.commands.iter().flat_map(request::keys).next()?;
            Some(usize::from(hash_slot(&key)) * shards / usize::from(SLOT_COUNT))
        });
        // All databases share their channels.
        let has_channel =
            request::row(first).is_some_and(|it| it.has(Flag::PubSub)) && !operation.is_transaction;
        Work { shape, db: if has_channel { 0 } else { operation.db }, shard }
    }

    fn number(&mut self, work: Work) -> u32 {
        *self.numbers.entry(work).or_insert_with_key(|work| {
            self.all.push(work.clone());
            self.all.len() as u32 - 1
        })
    }
}

/// The first argument of a script, if it is a plain word. Some libraries do all their work with one script, and name
/// the operation there.
fn operation_of_script(words: &Words) -> Option<&str> {
    request::row(words).filter(|it| it.has(Flag::RunsScript))?;
    let word = words.get(usize::try_from(parse_u64(words.get(2)?)?).ok()?.checked_add(3)?)?;
    let is_plain = (1..=WORD_BYTES_MAX).contains(&word.len())
        && word.iter().all(|it| it.is_ascii_alphabetic() || *it == b'_');
    str::from_utf8(word).ok().filter(|_| is_plain)
}
