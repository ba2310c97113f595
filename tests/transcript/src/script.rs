//! Parses a transcript: what is sent, and which replies are expected.

use std::ops::Range;

use seawall_base::text::quote::split_args;

use crate::pattern;
use crate::versions::{Condition, Identity};

/// The client that talks to the simulator.
pub const SIMULATOR: &str = "sim";

/// A transcript.
#[derive(Debug, Default)]
pub struct Script {
    /// The rest of its `topology` line. Only the simulator plays a transcript that has one.
    pub topology: Option<String>,
    /// Lines of the server's configuration.
    pub options: Vec<String>,
    /// Lines of the configuration file, if the server is a sentinel.
    pub sentinel: Option<Vec<String>>,
    /// Other servers that run beside it: names and options.
    pub others: Vec<(String, String)>,
    /// The servers to which the transcript applies; `None` for all.
    pub only: Option<Condition>,
    /// The steps, in order.
    pub steps: Vec<Step>,
    /// The lines of the file.
    pub lines: Vec<String>,
}

/// An action of a client, with the expected replies.
#[derive(Debug)]
pub struct Step {
    /// Its line number, counted from 0.
    pub line: usize,
    /// The client's name; empty for the default client.
    pub client: String,
    /// The action.
    pub act: Act,
    /// The servers to which the step applies; `None` for all.
    pub only: Option<Condition>,
    /// The expected replies. Which of them applies depends on the server.
    pub expectations: Vec<Expectation>,
}

/// An action of a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Act {
    /// Sends a command, written as for redis-cli.
    Send(String),
    /// Sends raw bytes, written as quoted texts.
    SendRaw(String),
    /// Sends a command repeatedly until the reply is as expected.
    SendUntil(String),
    /// Only reads replies.
    Read,
    /// Closes the connection.
    Close,
}

/// The replies that some servers should give.
#[derive(Debug)]
pub struct Expectation {
    /// The servers; `None` for all that no other expectation names.
    pub servers: Option<Condition>,
    /// The condition as it is written in the file, with a colon and a space. Empty if there is none.
    pub prefix: String,
    /// The replies in the notation of transcripts.
    pub replies: String,
    /// Its lines in the file.
    pub lines: Range<usize>,
}

impl Script {
    /// Parses a transcript. An error begins with the line number.
    pub fn parse(text: &str) -> Result<Script, String> {
        let lines = text.lines().map(String::from).collect();
        let mut script = Script { lines, ..Script::default() };
        let mut paragraph = None;
        for (number, line) in text.lines().enumerate() {
            let read = script.read_line(number, line, &mut paragraph);
            read.map_err(|error| format!("{}: {error}", number + 1))?;
        }
        Ok(script)
    }

    /// Finds requests and replies that are not written as they should be, as far as they have no variables. An error
    /// begins with the line number.
    pub fn check(&self) -> Result<(), String> {
        self.steps.iter().try_for_each(|step| {
            step.words().map_err(|why| format!("{}: {why}", step.line + 1))?;
            step.expectations.iter().try_for_each(|expectation| self.check_replies(expectation))
        })
    }

    /// A mistyped request has been taken for a reply. So the error is at the first line that nothing can mend.
    fn check_replies(&self, expectation: &Expectation) -> Result<(), String> {
        let is_fixed = !expectation.replies.contains("${");
        let Some(why) = pattern::parse(&expectation.replies).err().filter(|_| is_fixed) else {
            return Ok(());
        };
        let fails_alone = |line: &usize| pattern::parse(&self.lines[*line]).is_err_and(|other| other == why);
        Err(format!(
            "{}: {why}",
            expectation.lines.clone().find(fails_alone).unwrap_or(expectation.lines.start) + 1
        ))
    }

    /// Whether this server is to pass the transcript.
    pub fn is_for(&self, server: &Identity) -> bool {
        self.only.as_ref().is_none_or(|servers| servers.is_for(server))
    }

    fn read_line(
        &mut self,
        number: usize,
        line: &str,
        paragraph: &mut Option<Condition>,
    ) -> Result<(), String> {
        if line.trim().is_empty() {
            *paragraph = None;
        } else if line == "#" || line.starts_with("# ") {
        } else if let Some(topology) = line.strip_prefix("topology ") {
            if self.topology.replace(topology.into()).is_some() {
                return Err("there is a topology already".into());
            }
        } else if let Some(command) = line.strip_prefix("! ") {
            self.steps.push(Step::of_simulator(number, command));
        } else if let Some(option) = line.strip_prefix("config ") {
            self.options.push(option.into());
        } else if line.starts_with("sentinel ") {
            self.sentinel.get_or_insert_default().push(line.into());
        } else if let Some(server) = line.strip_prefix("server ") {
            let (name, option) = server.split_once(' ').unwrap_or((server, ""));
            self.others.push((name.into(), option.into()));
        } else if let Some(servers) = line.strip_prefix("only ") {
            let condition = Condition::parse(servers).ok_or("no condition")?;
            let place = if self.steps.is_empty() && self.only.is_none() { &mut self.only } else { paragraph };
            *place = Some(condition);
        } else if let Some((client, act)) = act(line) {
            let only = paragraph.clone();
            self.steps.push(Step { line: number, client, act, only, expectations: Vec::new() });
        } else {
            let step =
                self.steps.last_mut().ok_or("this is no setting and no request, such as `n0> PING`")?;
            step.expect(number, line);
        }
        Ok(())
    }
}

impl Step {
    /// `! COMMAND` is short for `sim> COMMAND` with the reply `+OK`.
    fn of_simulator(line: usize, command: &str) -> Step {
        let (client, act) = (SIMULATOR.into(), Act::Send(command.into()));
        let mut step = Step { line, client, act, only: None, expectations: Vec::new() };
        step.expect(line, "+OK");
        step
    }

    /// The words of its request, with variables as they are written.
    pub fn words(&self) -> Result<Vec<Vec<u8>>, String> {
        match &self.act {
            Act::Send(line) | Act::SendUntil(line) | Act::SendRaw(line) => {
                split_args(line.as_bytes()).map_err(|error| error.to_string())
            }
            Act::Read | Act::Close => Ok(Vec::new()),
        }
    }

    /// The replies that this server should give.
    pub fn expectation(&self, server: &Identity) -> Option<&Expectation> {
        // The last match counts, because a recording adds more specific conditions at the end.
        let named = |expectation: &&Expectation| {
            expectation.servers.as_ref().is_some_and(|servers| servers.holds(server))
        };
        let unnamed = |expectation: &&Expectation| expectation.servers.is_none();
        self.expectations.iter().rfind(named).or_else(|| self.expectations.iter().find(unnamed))
    }

    fn expect(&mut self, number: usize, line: &str) {
        let lines = number..number + 1;
        if let Some((servers, rest)) = servers_prefix(line) {
            let prefix = line[..line.len() - rest.len()].into();
            self.expectations.push(Expectation {
                servers: Some(servers),
                prefix,
                replies: rest.into(),
                lines,
            });
        } else if let Some(expectation) = self.expectations.last_mut() {
            expectation.replies.extend(["\n", line]);
            expectation.lines.end = number + 1;
        } else {
            self.expectations.push(Expectation {
                servers: None,
                prefix: String::new(),
                replies: line.into(),
                lines,
            });
        }
    }
}

/// Turns `NAME VALUE` into the arguments `--NAME VALUE`.
pub fn option_arguments(option: &str) -> Result<Vec<String>, String> {
    let mut arguments = split_args(option.as_bytes()).map_err(|error| error.to_string())?;
    let name = arguments.first_mut().ok_or("no option")?;
    name.splice(..0, *b"--");
    arguments
        .into_iter()
        .map(|argument| String::from_utf8(argument).map_err(|_| "not UTF-8".into()))
        .collect()
}

/// Splits `redis >= 8: reply` into the condition and the reply.
fn servers_prefix(line: &str) -> Option<(Condition, &str)> {
    let (servers, rest) = line.split_once(':')?;
    Some((Condition::parse(servers)?, rest.trim_start()))
}

/// Parses `[client] [raw|until]> ...`, `[client]< ` and `[client ]close`.
fn act(line: &str) -> Option<(String, Act)> {
    let words: Vec<&str> = line.split_whitespace().collect();
    match words[..] {
        ["close"] => return Some((String::new(), Act::Close)),
        [client, "close"] if is_name(client) => return Some((client.into(), Act::Close)),
        [first] if first.ends_with('<') && is_name(&first[..first.len() - 1]) => {
            return Some((first[..first.len() - 1].into(), Act::Read));
        }
        _ => {}
    }
    let (who, text) = line.split_once("> ").or_else(|| Some((line.strip_suffix('>')?, "")))?;
    let who: Vec<&str> = who.split(' ').collect();
    let (client, how): (&str, fn(String) -> Act) = match who[..] {
        ["raw"] => ("", Act::SendRaw),
        ["until"] => ("", Act::SendUntil),
        [client] => (client, Act::Send),
        [client, "raw"] => (client, Act::SendRaw),
        [client, "until"] => (client, Act::SendUntil),
        _ => return None,
    };
    is_name(client).then(|| (client.into(), how(text.into())))
}

fn is_name(text: &str) -> bool {
    let is_letter_or_digit = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
    text.bytes().all(is_letter_or_digit) && !text.starts_with(|first: char| first.is_ascii_digit())
}
