//! Writes that take effect as one atomic batch. This module knows the forms in which clients send them, and
//! what the replies mean.
//!
//! A batch is sent as a plain command, as a transaction, or through a script or function. All forms have to
//! keep the same promises: a batch is applied as a whole or not at all, and an acknowledged one is as durable
//! as a plain command.

use std::io;

use seawall_base::protocol::client::Value;
use seawall_checker::durability::Effect;
use seawall_scenario::{Work, is_refusal};

use crate::client::Client;
use crate::random::Random;

/// A script that runs several commands. Its arguments are the rounds of an empty loop before each command,
/// and then for each command its number of words and its words.
const BODY: &str = "local replies, at = {}, 2 \
    while at <= #ARGV do \
      for _ = 1, tonumber(ARGV[1]) do end \
      local count, words = tonumber(ARGV[at]), {} \
      for i = 1, count do words[i] = ARGV[at + i] end \
      replies[#replies + 1] = redis.call(unpack(words)) \
      at = at + count + 1 \
    end \
    return replies";
/// After this number of rounds of an empty loop, a script has used up its time slice. Each slice takes 10 ms
/// of virtual time.
const ROUNDS_PER_SLICE: u64 = 1_000;
/// The most time slices that a long script uses before each of its commands.
const SLICES_MAX: u64 = 25;

/// The words of one command.
pub(crate) type Words = Vec<Vec<u8>>;

/// How a batch is sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub enum Form {
    /// As a plain command. This works for a single write only.
    Plain,
    /// In MULTI and EXEC, with a PUBLISH.
    Transaction,
    /// By EVAL. The script runs this number of rounds of an empty loop before each command.
    Script { rounds: u64 },
    /// By FCALL.
    Function,
    /// By EVAL in MULTI and EXEC.
    QueuedScript,
}

/// Writes that take effect as one atomic batch.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct Batch {
    pub effects: Vec<Effect>,
    pub form: Form,
}

/// What the replies to a batch mean.
#[doc(hidden)]
pub enum Answer {
    /// The batch was applied. These are the results of its increments.
    Done(Vec<i64>),
    /// The batch was not applied, and never will be.
    Refused,
    /// The batch may have been applied.
    Unclear,
}

impl Form {
    fn choose(effects: usize, random: &mut Random) -> Form {
        match random.below(16) {
            0..2 => Form::Script { rounds: 0 },
            2..4 => Form::Function,
            4 => Form::QueuedScript,
            5 if random.below(8) == 0 => Form::long_script(random),
            _ if effects == 1 => Form::Plain,
            _ => Form::Transaction,
        }
    }

    fn long_script(random: &mut Random) -> Form {
        Form::Script { rounds: random.below(SLICES_MAX * ROUNDS_PER_SLICE) }
    }
}

impl Batch {
    /// A batch in a random form.
    pub fn new(effects: Vec<Effect>, random: &mut Random) -> Batch {
        let form = Form::choose(effects.len(), random);
        Batch { effects, form }
    }

    /// A batch in a random form that uses a script or a function. Their commands' flags do not say what they
    /// write.
    pub fn by_script(effects: Vec<Effect>, random: &mut Random) -> Batch {
        let form = match random.below(4) {
            // An event between two writes can split the batch only if it has several.
            0 | 1 if effects.len() > 1 => Form::long_script(random),
            0 => Form::Function,
            1 => Form::QueuedScript,
            _ => Form::Script { rounds: 0 },
        };
        Batch { effects, form }
    }

    /// A single write, sent as a plain command.
    pub fn plain(effect: Effect) -> Batch {
        Batch { effects: vec![effect], form: Form::Plain }
    }

    /// Several writes, sent as a transaction.
    pub fn transaction(effects: Vec<Effect>) -> Batch {
        Batch { effects, form: Form::Transaction }
    }

    /// The commands that send this batch.
    pub fn commands(&self) -> Vec<Words> {
        let parts = self.effects.iter().map(command);
        match self.form {
            Form::Plain => parts.collect(),
            Form::Transaction => {
                queued(parts.chain([words(&[b"PUBLISH", b"news", b"a transaction"])]).collect())
            }
            Form::Script { rounds } => vec![self.call(&[b"EVAL", BODY.as_bytes()], rounds)],
            Form::Function => vec![self.call(&[b"FCALL", b"run_batch"], 0)],
            Form::QueuedScript => queued(vec![self.call(&[b"EVAL", BODY.as_bytes()], 0)]),
        }
    }

    fn call(&self, name: &[&[u8]], rounds: u64) -> Words {
        let number = |number: usize| number.to_string().into_bytes();
        let mut call = words(name);
        call.push(number(self.effects.len()));
        call.extend(self.effects.iter().map(|effect| stored_key(effect.key()).to_vec()));
        call.push(rounds.to_string().into_bytes());
        for part in self.effects.iter().map(command) {
            call.push(number(part.len()));
            call.extend(part);
        }
        call
    }

    /// Receives the replies to [`Batch::commands`].
    pub async fn receive(&self, client: &mut Client) -> io::Result<Answer> {
        // Only the last reply says whether the batch was applied.
        for _ in 1..self.commands().len() {
            client.receive().await?;
        }
        Ok(self.answer(client.receive().await?))
    }

    /// What the last reply means.
    fn answer(&self, reply: Value) -> Answer {
        let replies = match (self.form, reply) {
            (_, Value::Error(text)) => return self.refusal(&text),
            (Form::Plain, single) => vec![single],
            (Form::QueuedScript, Value::Array(mut scripts)) => match scripts.pop() {
                Some(Value::Array(replies)) => replies,
                Some(Value::Error(text)) => return self.refusal(&text),
                _ => return Answer::Unclear,
            },
            (_, Value::Array(replies)) => replies,
            _ => return Answer::Unclear,
        };
        let mut numbers = Vec::new();
        for (effect, reply) in self.effects.iter().zip(replies) {
            match (effect, reply) {
                (_, Value::Error(_)) => return Answer::Unclear,
                (Effect::Increment { .. }, Value::Integer(number)) => numbers.push(number),
                _ => {}
            }
        }
        Answer::Done(numbers)
    }

    /// What an error means for the whole batch.
    fn refusal(&self, error: &[u8]) -> Answer {
        let work = if self.form == Form::Plain { Work::Whole } else { Work::Steps };
        if is_refusal(error, work) { Answer::Refused } else { Answer::Unclear }
    }
}

/// Loads the function that [`Form::Function`] calls. A node that refuses this refuses the calls as well.
pub(crate) async fn load_function(client: &mut Client) -> io::Result<()> {
    let library =
        format!("#!lua name=batches\nredis.register_function('run_batch', function(KEYS, ARGV) {BODY} end)");
    client.call(&["FUNCTION", "LOAD", "REPLACE", &library]).await.map(drop)
}

/// A hash whose fields the checkers treat like keys.
pub(super) const HASH: &[u8] = b"hash";

fn is_field(key: &[u8]) -> bool {
    key.starts_with(b"field:")
}

/// The key in the server for the key of an effect, which may stand for a field.
#[doc(hidden)]
pub fn stored_key(key: &[u8]) -> &[u8] {
    if is_field(key) { HASH } else { key }
}

fn words(words: &[&[u8]]) -> Words {
    words.iter().map(|word| word.to_vec()).collect()
}

fn queued(parts: Vec<Words>) -> Vec<Words> {
    std::iter::once(words(&[b"MULTI"])).chain(parts).chain([words(&[b"EXEC"])]).collect()
}

fn command(effect: &Effect) -> Words {
    let key = effect.key();
    match effect {
        Effect::Write { value, .. } if is_field(key) => words(&[b"HSET", HASH, key, value]),
        Effect::Delete { .. } if is_field(key) => words(&[b"HDEL", HASH, key]),
        Effect::Write { value, deadline_ms: None, .. } => words(&[b"SET", key, value]),
        Effect::Write { value, deadline_ms: Some(expiry_ms), .. } => {
            words(&[b"SET", key, value, b"PXAT", expiry_ms.to_string().as_bytes()])
        }
        Effect::Delete { .. } => words(&[b"DEL", key]),
        Effect::Increment { .. } => words(&[b"INCR", key]),
        Effect::Append { element, .. } => {
            crate::loadable::append(key, element).unwrap_or_else(|| append(key, element))
        }
    }
}

fn append(key: &[u8], element: &[u8]) -> Words {
    match key.split(|byte| *byte == b':').next() {
        Some(b"set") => words(&[b"SADD", key, element]),
        Some(b"zset") => words(&[b"ZADD", key, b"1", element]),
        Some(b"stream") => words(&[b"XADD", key, b"*", b"element", element]),
        _ => words(&[b"RPUSH", key, element]),
    }
}
