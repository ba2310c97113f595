//! The atomic batches that clients send, as commands, and what replies to them mean. Their effects can be
//! recognised after a crash.
//!
//! The checker knows strings whose values are written once, deletions, increments, and elements that are
//! added once. Each kind of key here is one of these for the checker, but has its own type or command on the
//! server. A *transfer* moves an amount between two accounts and adds an element to a list, the ledger. The
//! ledger shows whether it took place, the accounts show whether it was atomic ([`crate::accounts`]).

use seawall_base::protocol::client::Value;
use seawall_checker::durability::Effect;
use seawall_random::Random;
use seawall_scenario::{Work, error_code, is_refusal};

/// The words of a request: the command and its arguments.
pub type Words = Vec<Vec<u8>>;

/// The databases that clients write to. Each connection uses one of them.
pub const DATABASES: [u64; 2] = [0, 5];
/// The fields of this hash are keys for the checker. Others in it are constant data.
pub const HASH: &str = "hash";
/// The fields of this hash are counters.
pub const COUNTS: &str = "counts";
/// The elements of this list are transfers.
pub const LEDGER: &str = "ledger";
/// Lists with this prefix briefly hold elements for which a client waits.
pub const MAIL: &str = "mail";
/// Number of accounts.
pub const ACCOUNTS: u64 = 4;

/// The errors that clients may get from a server that has just started.
pub const AT_START: &[&str] = &["LOADING"];
/// The errors that clients may get while nodes end or change their roles.
pub const AT_SUCCESSION: &[&str] = &["EXECABORT", "LOADING", "MASTERDOWN", "READONLY", "UNBLOCKED"];

/// A script that executes the commands in its arguments. Each command is preceded by its number of words.
const SCRIPT: &str = "local replies, at = {}, 1 \
     while at <= #ARGV do \
       local n, words = tonumber(ARGV[at]), {} \
       for i = 1, n do words[i] = ARGV[at + i] end \
       replies[#replies + 1] = redis.call(unpack(words)) \
       at = at + n + 1 \
     end \
     return replies";

/// The same script as a function library.
pub const LIBRARY: &str = "#!lua name=batches\n\
     redis.register_function('batch', function(keys, args) \
       local replies, at = {}, 1 \
       while at <= #args do \
         local n, words = tonumber(args[at]), {} \
         for i = 1, n do words[i] = args[at + i] end \
         replies[#replies + 1] = redis.call(unpack(words)) \
         at = at + n + 1 \
       end \
       return replies \
     end)";

/// How a batch is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Way {
    /// As a single command.
    Plain,
    /// Between MULTI and EXEC.
    Transaction,
    /// By EVAL.
    Script,
    /// By FCALL of [`LIBRARY`].
    Function,
}

/// An atomic batch before it is sent.
#[derive(Clone, Debug)]
pub struct Planned {
    /// Its effects, for the checker. Keys are prefixed with the database: `5/list:1`.
    pub effects: Vec<Effect>,
    /// Its commands, for the server.
    commands: Vec<Words>,
    way: Way,
}

/// What the replies to a batch mean.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// It was executed. Holds the results of its increments.
    Done(Vec<i64>),
    /// It was not executed, and will not be.
    Refused,
    /// The server gave an error that it should not have given.
    Strange(String),
}

/// Chooses batches for one connection.
pub struct Chooser {
    random: Random,
    database: u64,
    /// Values are `v<client>-<count>`, so none occurs twice in a run.
    client: u32,
    values: u64,
    is_patient: bool,
    /// Whether the server has loaded [`LIBRARY`].
    has_functions: bool,
}

impl Chooser {
    /// A chooser for one connection. With `is_patient` it sends a tenth as much, so that a long time under
    /// load has no more batches than a short one.
    pub fn new(random: Random, database: u64, client: u32, is_patient: bool) -> Chooser {
        Chooser { random, database, client, values: 0, is_patient, has_functions: false }
    }

    /// Makes it use functions too.
    pub fn with_functions(self) -> Chooser {
        Chooser { has_functions: true, ..self }
    }

    /// The database to which its batches go.
    pub fn database(&self) -> u64 {
        self.database
    }

    /// The number of batches to send in one pipeline.
    pub fn pipeline(&mut self) -> u64 {
        if self.random.percent(60) { 1 } else { 2 + self.random.below(15) }
    }

    /// The pause before the next pipeline, in microseconds.
    pub fn pause_micros(&mut self) -> u64 {
        match (self.is_patient, self.random.percent(50)) {
            (true, _) => self.random.below(30_000),
            (false, true) => 0,
            (false, false) => self.random.below(3000),
        }
    }

    /// Chooses a single command, several commands as one batch, or a transfer.
    pub fn batch(&mut self, now_ms: i64) -> Planned {
        match self.random.below(10) {
            0..6 => self.several(1, Way::Plain, now_ms),
            kind => {
                let way = match (self.random.percent(50), self.has_functions) {
                    (true, _) => Way::Transaction,
                    (false, true) if self.random.percent(50) => Way::Function,
                    (false, _) => Way::Script,
                };
                if kind < 8 { self.transfer(way) } else { self.several(5, way, now_ms) }
            }
        }
    }

    /// A BLMOVE that waits for an element, and the RPUSH with which another connection sends it.
    pub fn awaited(&mut self) -> (Planned, Words) {
        let (key, element, from) = (self.key("list", 3), self.value(), format!("{MAIL}:{}", self.client));
        let wait = words(&["BLMOVE", &from, &key, "LEFT", "RIGHT", "0"]);
        let effect = Effect::Append { key: self.judged(&key), element: element.clone().into_bytes() };
        let planned = Planned { effects: vec![effect], commands: vec![wait], way: Way::Plain };
        (planned, words(&["RPUSH", &from, &element]))
    }

    fn several(&mut self, most: u64, way: Way, now_ms: i64) -> Planned {
        let mut planned = Planned { effects: Vec::new(), commands: Vec::new(), way };
        for _ in 0..1 + self.random.below(most) {
            let (effect, command) = self.part(now_ms);
            if planned.effects.iter().all(|other| other.key() != effect.key()) {
                planned.effects.push(effect);
                planned.commands.push(command);
            }
        }
        planned
    }

    fn transfer(&mut self, way: Way) -> Planned {
        let from = self.random.below(ACCOUNTS);
        let to = (from + 1 + self.random.below(ACCOUNTS - 1)) % ACCOUNTS;
        let amount = 1 + self.random.below(100);
        let element = format!("{from}>{to}:{amount}:{}", self.name());
        let effect = Effect::Append { key: self.judged(LEDGER), element: element.clone().into_bytes() };
        let amount = amount.to_string();
        let commands = vec![
            words(&["DECRBY", &format!("account:{from}"), &amount]),
            words(&["RPUSH", LEDGER, &element]),
            words(&["INCRBY", &format!("account:{to}"), &amount]),
        ];
        Planned { effects: vec![effect], commands, way }
    }

    /// Chooses an effect, and the command that has it.
    fn part(&mut self, now_ms: i64) -> (Effect, Words) {
        match self.random.below(18) {
            0 => self.delete("DEL", "register", 40),
            1 => self.delete("UNLINK", "short", 20),
            2 => self.delete("HDEL", "field", 60),
            3..6 => self.write("SET", "register", 40),
            6 => self.write("GETSET", "register", 40),
            7 | 8 => self.write("HSET", "field", 60),
            9 | 10 => self.expiring(now_ms),
            11 | 12 => self.increment("INCR", "counter"),
            13 => self.increment("HINCRBY", "tally"),
            14 => self.append("RPUSH", "list"),
            15 => self.append("SADD", "set"),
            16 => self.append("ZADD", "zset"),
            _ => self.append("XADD", "stream"),
        }
    }

    fn delete(&mut self, command: &str, kind: &str, count: u64) -> (Effect, Words) {
        let key = self.key(kind, count);
        let words = if command == "HDEL" { words(&[command, HASH, &key]) } else { words(&[command, &key]) };
        (Effect::Delete { key: self.judged(&key) }, words)
    }

    fn write(&mut self, command: &str, kind: &str, count: u64) -> (Effect, Words) {
        let (key, value) = (self.key(kind, count), self.value());
        let words = match command {
            "HSET" => words(&[command, HASH, &key, &value]),
            _ => words(&[command, &key, &value]),
        };
        (Effect::Write { key: self.judged(&key), value: value.into_bytes(), deadline_ms: None }, words)
    }

    /// A value whose expiry comes soon, or only long after the run.
    fn expiring(&mut self, now_ms: i64) -> (Effect, Words) {
        let (key, value) = (self.key("short", 20), self.value());
        let far = if self.random.percent(30) { 3_600_000 } else { 1500 };
        let expiry_ms = now_ms + 1 + self.random.below(far) as i64;
        let words = words(&["SET", &key, &value, "PXAT", &expiry_ms.to_string()]);
        let key = self.judged(&key);
        (Effect::Write { key, value: value.into_bytes(), deadline_ms: Some(expiry_ms) }, words)
    }

    fn increment(&mut self, command: &str, kind: &str) -> (Effect, Words) {
        let key = self.key(kind, 6);
        let words = match command {
            "HINCRBY" => words(&[command, COUNTS, &key, "1"]),
            _ => words(&[command, &key]),
        };
        (Effect::Increment { key: self.judged(&key), reply: None }, words)
    }

    fn append(&mut self, command: &str, kind: &str) -> (Effect, Words) {
        let (key, element) = (self.key(kind, 3), self.value());
        let words = match command {
            "ZADD" => words(&[command, &key, &self.random.below(1000).to_string(), &element]),
            "XADD" => words(&[command, &key, "*", "e", &element]),
            _ => words(&[command, &key, &element]),
        };
        (Effect::Append { key: self.judged(&key), element: element.into_bytes() }, words)
    }

    fn key(&mut self, kind: &str, count: u64) -> String {
        format!("{kind}:{}", self.random.below(count))
    }

    fn judged(&self, key: &str) -> Vec<u8> {
        judged(self.database, key.as_bytes())
    }

    /// A name that is unique within the run.
    fn name(&mut self) -> String {
        self.values += 1;
        format!("v{}-{}", self.client, self.values)
    }

    /// A unique value: short, a number, or long.
    fn value(&mut self) -> String {
        let mut value = self.name();
        match self.random.below(10) {
            0..3 => format!("{}{:06}", 1 + self.client, self.values),
            3 => {
                value.extend(std::iter::repeat_n('.', self.random.below(5000) as usize));
                value
            }
            _ => value,
        }
    }
}

/// The checker's name for a key.
pub fn judged(database: u64, key: &[u8]) -> Vec<u8> {
    [database.to_string().as_bytes(), b"/", key].concat()
}

/// The words of a request.
pub fn words(words: &[&str]) -> Words {
    words.iter().map(|word| word.as_bytes().to_vec()).collect()
}

impl Planned {
    /// The requests that send this batch.
    pub fn requests(&self) -> Vec<Words> {
        match self.way {
            Way::Plain => self.commands.clone(),
            Way::Transaction => {
                let (multi, exec) = ([words(&["MULTI"])], [words(&["EXEC"])]);
                multi.into_iter().chain(self.commands.iter().cloned()).chain(exec).collect()
            }
            Way::Script => vec![self.script(&["EVAL", SCRIPT, "0"])],
            Way::Function => vec![self.script(&["FCALL", "batch", "0"])],
        }
    }

    fn script(&self, head: &[&str]) -> Words {
        let mut request = words(head);
        for command in &self.commands {
            request.push(command.len().to_string().into_bytes());
            request.extend(command.iter().cloned());
        }
        request
    }

    /// Number of replies before the last one, which holds all results.
    pub fn replies_before(&self) -> usize {
        if self.way == Way::Transaction { self.commands.len() + 1 } else { 0 }
    }

    /// The meaning of the last reply. Errors other than the `expected` ones are strange.
    pub fn answer(&self, reply: Value, expected: &[&str]) -> Answer {
        let replies = match reply {
            Value::Array(replies) if self.way != Way::Plain => replies,
            Value::Error(error) => return self.refusal(&error, expected),
            single => vec![single],
        };
        if let Some(error) = replies.iter().find_map(Value::as_error) {
            return Answer::Strange(String::from_utf8_lossy(error).into_owned());
        }
        if replies.len() != self.commands.len() {
            return Answer::Strange(format!("{} replies to {} commands", replies.len(), self.commands.len()));
        }
        let pairs = self.effects.iter().zip(&replies);
        let numbers = pairs.filter(|(effect, _)| matches!(effect, Effect::Increment { .. }));
        Answer::Done(numbers.filter_map(|(_, reply)| reply.as_integer()).collect())
    }

    /// The meaning of an error for the whole batch.
    pub fn refusal(&self, error: &[u8], expected: &[&str]) -> Answer {
        let work = if self.way == Way::Plain { Work::Whole } else { Work::Steps };
        let is_expected = expected.contains(&&*error_code(error));
        if is_expected && is_refusal(error, work) {
            return Answer::Refused;
        }
        Answer::Strange(String::from_utf8_lossy(error).into_owned())
    }
}
