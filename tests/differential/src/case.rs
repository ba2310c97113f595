//! A case: a short sequence of requests on an empty server, sent to both servers to compare their replies and
//! data.

use seawall_base::protocol::client::Value;
use seawall_differential::random::Random;

use crate::compare::{agree, lower, transactions_agree};
use crate::generate::Generator;
use crate::known;
use crate::server::{Server, Words};

/// A request in a case.
#[derive(Clone, Debug)]
pub struct Step {
    /// The words that are sent.
    pub words: Words,
    /// The words of the command that is executed in the end. For a script it is the command that the script
    /// calls.
    pub meant: Words,
}

impl Step {
    fn plain(words: Words) -> Step {
        Step { meant: words.clone(), words }
    }
}

/// A sequence of requests, in RESP2 or RESP3.
#[derive(Clone, Debug)]
pub struct Case {
    /// The protocol version: 2 or 3.
    pub protocol: u8,
    /// The requests, in order.
    pub steps: Vec<Step>,
}

/// The two servers.
pub struct Pair {
    /// The server under test.
    pub ours: Server,
    /// The reference server.
    pub theirs: Server,
}

/// A difference between the two servers.
#[derive(Clone, Debug)]
pub struct Difference {
    /// The number of the step. If only the final data differs, that of the last step.
    pub step: usize,
    /// The request that was sent.
    pub asked: Words,
    /// The command that was executed in the end.
    pub meant: Words,
    /// The reply of the server under test.
    pub ours: Value,
    /// The reply of the reference server.
    pub theirs: Value,
}

impl Difference {
    /// A text that is equal for differences with the same cause: the command, and the error messages if there
    /// are any.
    pub fn signature(&self) -> String {
        let kind = |value: &Value| match value {
            Value::Error(text) => {
                String::from_utf8_lossy(text).split('\'').next().unwrap_or_default().to_owned()
            }
            _ => "reply".to_owned(),
        };
        format!("{}: {} / {}", lower(self.meant.first()), kind(&self.ours), kind(&self.theirs))
    }
}

/// A pause in which keys with a short TTL expire.
const PAUSE: [&str; 3] = ["DEBUG", "SLEEP", "0.003"];

/// A library with one function, which executes the command in its arguments.
const LIBRARY: &str = "#!lua name=differential\nredis.register_function('run', function(keys, args) return redis.call(unpack(args)) end)";

fn words(words: &[&str]) -> Words {
    words.iter().map(|word| word.as_bytes().to_vec()).collect()
}

impl Case {
    /// Makes a case of `length` steps or a few more. A plain one has neither transactions nor scripts.
    pub fn make(generator: &mut Generator, random: &mut Random, length: usize, plain: bool) -> Case {
        let mut steps = Vec::new();
        while steps.len() < length {
            match random.below(100) + if plain { 8 } else { 0 } {
                0..=3 => transaction(generator, random, &mut steps),
                4..=6 => steps.push(script(generator.request(random), "eval")),
                7 => steps.push(script(generator.request(random), "fcall")),
                8 => steps.push(Step::plain(words(&PAUSE))),
                9 => {
                    steps.push(Step::plain(short_life(random)));
                    steps.push(Step::plain(words(&PAUSE)));
                }
                _ => steps.push(Step::plain(generator.request(random))),
            }
        }
        Case { protocol: if random.percent(50) { 2 } else { 3 }, steps }
    }

    /// Whether two replies to a request are equal, or differ in an accepted way.
    fn accepts(&self, asked: &Words, ours: &Value, theirs: &Value) -> bool {
        let has = |name: &str| self.steps.iter().any(|step| lower(step.meant.first()) == name);
        agree(asked, ours, theirs)
            || known::is_explained(asked, ours, theirs, &has)
            || known::is_by_text(asked) && self.has_several_scores()
    }

    /// Whether sorted sets may have more than one score. Redis then does not define the result of ranges by
    /// text.
    fn has_several_scores(&self) -> bool {
        let scores =
            self.steps.iter().filter(|step| lower(step.meant.first()).starts_with('z')).flat_map(|step| {
                step.meant.iter().filter_map(|word| std::str::from_utf8(word).ok()?.parse::<f64>().ok())
            });
        let mut scores = scores.map(f64::to_bits);
        scores.next().is_some_and(|first| scores.any(|score| score != first))
    }

    /// Sends the case to both servers, from an empty database. Returns the first difference that is not
    /// accepted.
    pub fn run(&self, pair: &mut Pair) -> Result<Option<Difference>, String> {
        let before = [
            words(&["RESET"]),
            words(&["HELLO", if self.protocol == 3 { "3" } else { "2" }]),
            words(&["FLUSHALL"]),
            words(&["FUNCTION", "FLUSH"]),
            words(&["FUNCTION", "LOAD", LIBRARY]),
            // A server without HIMPORT refuses these.
            words(&["HIMPORT", "PREPARE", "s1", "a"]),
            words(&["HIMPORT", "PREPARE", "s2", "foo", "b"]),
        ];
        pair.both(&before)?;
        let requests: Vec<Words> = self.steps.iter().map(|step| step.words.clone()).collect();
        let (ours, theirs) = pair.both(&requests)?;
        let (more_ours, more_theirs) = (pair.ours.surplus()?, pair.theirs.surplus()?);
        if more_ours != more_theirs {
            let what = words(&["(replies beyond one for each request)"]);
            let step = self.steps.len().saturating_sub(1);
            let (ours, theirs) = (Value::Integer(more_ours), Value::Integer(more_theirs));
            return Ok(Some(Difference { step, meant: what.clone(), asked: what, ours, theirs }));
        }
        let mut queued: Vec<Words> = Vec::new();
        for (number, step) in self.steps.iter().enumerate() {
            let (a, b) = (&ours[number], &theirs[number]);
            let is_tie = self.steps[..number].iter().any(|it| known::repeats_ttl(&step.meant, &it.meant));
            if is_tie && a.as_error().or(b.as_error()).is_none() {
                return Ok(None);
            }
            if let Value::Simple(text) = b
                && text == b"QUEUED"
            {
                queued.push(step.meant.clone());
            }
            let is_exec = lower(step.words.first()) == "exec";
            let agrees = if is_exec {
                let queued = std::mem::take(&mut queued);
                transactions_agree(&queued, a, b, |asked, a, b| self.accepts(asked, a, b))
            } else {
                self.accepts(&step.meant, a, b)
            };
            if lower(step.words.first()) == "discard" {
                queued.clear();
            }
            if !agrees {
                return Ok(Some(self.difference(number, a, b)));
            }
            let name = lower(step.meant.first());
            let is_open = known::is_by_text(&step.meant) && self.has_several_scores();
            let writes = matches!(name.as_str(), "zremrangebylex" | "zrangestore");
            if name == "spop" || is_open && writes || known::diverges(&step.meant, a, b) {
                // From here on the data depends on chance.
                return Ok(None);
            }
        }
        self.compare_data(pair)
    }

    fn difference(&self, step: usize, ours: &Value, theirs: &Value) -> Difference {
        let Step { words, meant } = self.steps[step].clone();
        Difference { step, asked: words, meant, ours: ours.clone(), theirs: theirs.clone() }
    }

    /// Reads all data from both servers and compares it.
    fn compare_data(&self, pair: &mut Pair) -> Result<Option<Difference>, String> {
        pair.both(&[words(&["DISCARD"]), words(&["SELECT", "0"]), words(&PAUSE)])?;
        let (ours, theirs) = pair.both(&[words(&["KEYS", "*"])])?;
        let step = self.steps.len().saturating_sub(1);
        let differ = |asked: Words, ours: &Value, theirs: &Value| {
            Ok(Some(Difference {
                step,
                meant: asked.clone(),
                asked,
                ours: ours.clone(),
                theirs: theirs.clone(),
            }))
        };
        if !agree(&words(&["KEYS", "*"]), &ours[0], &theirs[0]) {
            return differ(words(&["KEYS", "*"]), &ours[0], &theirs[0]);
        }
        for key in theirs[0].as_values().unwrap_or_default() {
            let key = String::from_utf8_lossy(key.as_bytes().unwrap_or_default()).into_owned();
            let asked = questions(&key, pair)?;
            let (ours, theirs) = pair.both(&asked)?;
            for (asked, (a, b)) in asked.iter().zip(ours.iter().zip(&theirs)) {
                if !self.accepts(asked, a, b) {
                    return differ(asked.clone(), a, b);
                }
            }
        }
        Ok(None)
    }
}

/// The requests that read everything about a key.
fn questions(key: &str, pair: &mut Pair) -> Result<Vec<Words>, String> {
    let kind = pair.theirs.ask(&[words(&["TYPE", key])])?.remove(0);
    let content: &[&[&str]] = match kind.as_bytes().unwrap_or_default() {
        b"string" => &[&["GET", key]],
        b"list" => &[&["LRANGE", key, "0", "-1"]],
        b"set" => &[&["SMEMBERS", key]],
        b"hash" => &[&["HGETALL", key]],
        b"zset" => &[&["ZRANGE", key, "0", "-1", "WITHSCORES"]],
        b"stream" => &[&["XRANGE", key, "-", "+"], &["XINFO", "STREAM", key, "FULL", "COUNT", "0"]],
        _ => &[],
    };
    let general = [words(&["TYPE", key]), words(&["OBJECT", "ENCODING", key]), words(&["PTTL", key])];
    Ok(general.into_iter().chain(content.iter().map(|asked| words(asked))).collect())
}

impl Pair {
    /// Sends requests to both servers. They work at the same time.
    pub fn both(&mut self, requests: &[Words]) -> Result<(Vec<Value>, Vec<Value>), String> {
        self.ours.send(requests).map_err(|e| format!("ours: {e}"))?;
        self.theirs.send(requests).map_err(|e| format!("theirs: {e}"))?;
        let ours = self.ours.receive(requests.len()).map_err(|e| format!("ours: {e}"))?;
        let theirs = self.theirs.receive(requests.len()).map_err(|e| format!("theirs: {e}"))?;
        Ok((ours, theirs))
    }
}

fn transaction(generator: &mut Generator, random: &mut Random, steps: &mut Vec<Step>) {
    if random.percent(30) {
        let key = generator.request(random).get(1).cloned().unwrap_or_default();
        steps.push(Step::plain(vec![b"WATCH".to_vec(), key]));
        if random.percent(50) {
            steps.push(Step::plain(generator.request(random)));
        }
    }
    steps.push(Step::plain(words(&["MULTI"])));
    for _ in 0..1 + random.below(4) {
        steps.push(Step::plain(generator.request(random)));
    }
    steps.push(Step::plain(words(&[if random.percent(90) { "EXEC" } else { "DISCARD" }])));
}

/// A command that is executed by a script or function.
fn script(meant: Words, how: &str) -> Step {
    let start = match how {
        "eval" => words(&["EVAL", "return redis.call(unpack(ARGV))", "0"]),
        _ => words(&["FCALL", "run", "0"]),
    };
    Step { words: start.into_iter().chain(meant.clone()).collect(), meant }
}

/// Lets a key expire before the next steps.
fn short_life(random: &mut Random) -> Words {
    let key =
        format!("{}:{}", random.pick(&["str", "list", "set", "hash", "zset", "stream"]), random.below(3));
    words(&["PEXPIRE", &key, "1"])
}
