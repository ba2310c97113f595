//! Requests as data: which client sends what, and when.
//!
//! They are written as `1 at 0.5: SET a 1` or `2 at 3 to 1 db 1 multi: INCR a ; INCR b`. Each is atomic and depends
//! on no other, so any of them can be left out.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use seawall_checker::quote;

use crate::Number;

/// A command with its arguments.
pub type Command = Vec<Vec<u8>>;

/// The highest number of a client.
pub const CLIENTS_MAX: usize = 200;
/// The latest time of a request or a fault.
const TIME_MAX: Duration = Duration::from_secs(3600);
/// The most rounds of a script's empty loop.
const ROUNDS_MAX: usize = 100_000;
/// A word that begins like this stands for the Unix time in milliseconds, plus or minus a number.
const NOW: &str = "@now";

/// Runs several commands. Its arguments are the rounds of an empty loop before each command, and then for each
/// command its number of words and its words.
const SCRIPT: &str = "local replies, at = {}, 2 \
    while at <= #ARGV do \
      for _ = 1, tonumber(ARGV[1]) do end \
      local count, words = tonumber(ARGV[at]), {} \
      for i = 1, count do words[i] = ARGV[at + i] end \
      replies[#replies + 1] = redis.call(unpack(words)) \
      at = at + count + 1 \
    end \
    return replies";

/// Commands that a request cannot have, and why.
const REFUSED: &[(&str, &str)] = &[
    ("MULTI EXEC DISCARD", "write `multi` before the colon"),
    ("SELECT", "write `db N` before the colon"),
    ("WATCH UNWATCH AUTH HELLO RESET QUIT CLIENT ASKING READONLY READWRITE", "it changes the connection"),
    (
        "SUBSCRIBE PSUBSCRIBE SSUBSCRIBE UNSUBSCRIBE PUNSUBSCRIBE SUNSUBSCRIBE MONITOR SYNC PSYNC REPLCONF",
        "it does not have exactly one reply",
    ),
    (
        "REPLICAOF SLAVEOF FAILOVER SHUTDOWN CLUSTER SENTINEL MIGRATE ACL DEBUG",
        "faults change the deployment",
    ),
];

/// How the commands of a request are sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// As it is. There is only one.
    Plain,
    /// Between MULTI and EXEC.
    Multi,
    /// By a script, which runs this number of rounds of an empty loop before each command.
    Script(usize),
}

/// What one client sends at one time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The client, counted from 0. It waits for its replies before it sends a later request.
    pub client: usize,
    /// When it is due, counted from the moment when clients start.
    pub at: Duration,
    /// The node that gets it. `None` stands for the primary, which the client finds as the topology has it.
    pub node: Option<Number>,
    /// The database.
    pub db: usize,
    /// How the commands are sent.
    pub form: Form,
    /// At least one command. Their names are in upper case.
    pub commands: Vec<Command>,
}

impl Request {
    /// The text of the script that [`Form::Script`] sends.
    pub const SCRIPT: &str = SCRIPT;

    /// Why a request cannot have a command of this name, which is in upper case.
    pub fn refusal(name: &[u8]) -> Option<&'static str> {
        REFUSED.iter().find(|(names, _)| is_among(name, names)).map(|(_, why)| *why)
    }

    /// The word for a time that is this far from the moment of sending.
    pub fn relative_time(distance_ms: i64) -> Vec<u8> {
        format!("{NOW}{distance_ms:+}").into_bytes()
    }

    /// The request as it is sent at this Unix time.
    pub fn at_time(&self, now_ms: i64) -> Request {
        let distance = |word: &[u8]| str::from_utf8(word).ok()?.strip_prefix(NOW)?.parse::<i64>().ok();
        let mut request = self.clone();
        for word in request.commands.iter_mut().flatten() {
            if let Some(distance_ms) = distance(word) {
                *word = now_ms.saturating_add(distance_ms).to_string().into_bytes();
            }
        }
        request
    }

    /// The key that decides which node of a cluster gets it.
    pub fn key(&self) -> &[u8] {
        self.commands[0].get(1).map_or(&[], Vec::as_slice)
    }

    /// The commands on the wire, without SELECT. The reply to the last one tells the outcome.
    pub fn wire(&self) -> Vec<Command> {
        let alone = |name: &str| vec![vec![name.as_bytes().to_vec()]];
        match self.form {
            Form::Plain => self.commands.clone(),
            Form::Multi => [alone("MULTI"), self.commands.clone(), alone("EXEC")].concat(),
            Form::Script(rounds) => vec![self.eval(rounds)],
        }
    }

    fn eval(&self, rounds: usize) -> Command {
        let number = |number: usize| number.to_string().into_bytes();
        let keys: Command = self.commands.iter().filter_map(|command| command.get(1).cloned()).collect();
        let counted = self.commands.iter().flat_map(|command| [vec![number(command.len())], command.clone()]);
        let head = [vec![b"EVAL".to_vec(), SCRIPT.into(), number(keys.len())], keys, vec![number(rounds)]];
        head.into_iter().chain(counted).flatten().collect()
    }

    /// Reads the words between the time and the colon.
    fn qualify(&mut self, mut words: &[&str]) -> Result<(), String> {
        while !words.is_empty() {
            words = match words {
                ["to", node, rest @ ..] => {
                    self.node = Some(number(node, "a node", 1, CLIENTS_MAX)? - 1);
                    rest
                }
                ["db", db, rest @ ..] => {
                    self.db = number(db, "a database", 0, 15)?;
                    rest
                }
                _ => return form(words).map(|form| self.form = form),
            };
        }
        Ok(())
    }
}

/// Whether a word is in a list of names with blanks between them.
pub(crate) fn is_among(word: &[u8], names: &str) -> bool {
    names.split(' ').any(|name| name.as_bytes() == word)
}

pub(crate) fn number(text: &str, of: &str, least: usize, most: usize) -> Result<usize, String> {
    let number = text.parse().ok().filter(|number| (least..=most).contains(number));
    number.ok_or_else(|| format!("{text:?} is not the number of {of}: {least} to {most}"))
}

pub(crate) fn time(text: &str) -> Result<Duration, String> {
    let time = text.parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    time.filter(|time| *time <= TIME_MAX)
        .ok_or_else(|| format!("{text:?} is no time: 0 to {} seconds", TIME_MAX.as_secs()))
}

fn form(words: &[&str]) -> Result<Form, String> {
    match words {
        ["multi"] => Ok(Form::Multi),
        ["script"] => Ok(Form::Script(0)),
        ["script", rounds] => number(rounds, "rounds", 0, ROUNDS_MAX).map(Form::Script),
        _ => Err(format!("{:?} is not `to NODE`, `db N`, `multi` or `script`", words.join(" "))),
    }
}

fn commands(text: &str) -> Result<Vec<Command>, String> {
    let words = quote::words(text)?;
    let command = |words: &[quote::Word]| {
        let mut command: Command = words.iter().map(|word| word.bytes.clone()).collect();
        let name = command.first_mut().filter(|name| !name.is_empty()).ok_or("a command is missing")?;
        name.make_ascii_uppercase();
        match Request::refusal(name) {
            Some(why) => Err(format!("a request cannot have {}: {why}", name.escape_ascii())),
            None => Ok(command),
        }
    };
    words.split(|word| word.bare() == Some(";")).map(command).collect()
}

impl FromStr for Request {
    type Err = String;

    fn from_str(text: &str) -> Result<Request, String> {
        let wrong = || "a request has the form \"1 at 0.5: SET key value\"".to_owned();
        let (head, tail) = text.split_once(':').ok_or_else(wrong)?;
        let head: Vec<&str> = head.split_whitespace().collect();
        let [client, "at", at, rest @ ..] = &head[..] else { return Err(wrong()) };
        let (client, at) = (number(client, "a client", 1, CLIENTS_MAX)? - 1, time(at)?);
        let mut request =
            Request { client, at, node: None, db: 0, form: Form::Plain, commands: commands(tail)? };
        request.qualify(rest)?;
        if request.form == Form::Plain && request.commands.len() > 1 {
            return Err("several commands need `multi` or `script` before the colon".into());
        }
        Ok(request)
    }
}

fn word(bytes: &[u8]) -> String {
    let is_bare =
        !bytes.is_empty() && bytes != b";" && bytes.iter().all(|b| b.is_ascii_graphic() && *b != b'"');
    if is_bare { String::from_utf8_lossy(bytes).into_owned() } else { quote::quoted(bytes) }
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}", self.client + 1, self.at.as_nanos() as f64 / 1e9)?;
        self.node.iter().try_for_each(|node| write!(f, " to {}", node + 1))?;
        if self.db != 0 {
            write!(f, " db {}", self.db)?;
        }
        match self.form {
            Form::Plain => {}
            Form::Multi => f.write_str(" multi")?,
            Form::Script(0) => f.write_str(" script")?,
            Form::Script(rounds) => write!(f, " script {rounds}")?,
        }
        let line = |command: &Command| command.iter().map(|bytes| word(bytes)).collect::<Vec<_>>().join(" ");
        write!(f, ": {}", self.commands.iter().map(line).collect::<Vec<_>>().join(" ; "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_read_as_they_are_written() {
        for text in [
            "1 at 0.5: SET a:1 v PXAT @now+20",
            "2 at 1.007 to 3 db 1 multi: INCR a ; SET \"two words\" \";\"",
            "200 at 0 script 500: RPUSH list \"\\xff\\n\" \"\"",
        ] {
            assert_eq!(text.parse::<Request>().map(|request| request.to_string()), Ok(text.into()));
        }
    }

    #[test]
    fn mistakes_are_named() {
        for (text, reason) in [
            ("1 at 1 SET a 1", "has the form"),
            ("0 at 1: GET a", "number of a client"),
            ("1 at -1: GET a", "no time"),
            ("1 at 1 on 2: GET a", "is not `to NODE`"),
            ("1 at 1:", "missing"),
            ("1 at 1: GET a ; GET b", "need `multi`"),
            ("1 at 1: select 1", "write `db N`"),
            ("1 at 1: GET \"a", "no end"),
        ] {
            assert!(text.parse::<Request>().is_err_and(|why| why.contains(reason)), "{text}");
        }
    }
}
