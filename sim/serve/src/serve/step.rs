//! One fault of a schedule, in the form of `--fault` and of FAULT at the control port.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use seawall_scenario::{Fault, Harm, Strike};

use super::position::Position;

/// No time in a step is longer.
pub(super) const TIME_MAX: Duration = Duration::from_secs(10 * 24 * 3600);

/// The errors that can be injected, as Redis words them.
const ERRORS: [&str; 12] = [
    "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.",
    "CLUSTERDOWN The cluster is down",
    "ERR injected by seawall-sim",
    "LOADING Redis is loading the dataset in memory",
    "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
    "MISCONF Errors writing to the AOF file: No space left on device",
    "NOREPLICAS Not enough good replicas to write.",
    "NOSCRIPT No matching script. Please use EVAL.",
    "OOM command not allowed when used memory > 'maxmemory'.",
    "READONLY You can't write against a read only replica.",
    "TRYAGAIN Multiple keys request during rehashing of slot",
    "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)",
];

/// A fault, with when it begins and how long it lasts.
#[derive(Clone, Debug, PartialEq)]
pub struct Step {
    pub(super) action: Action,
    pub(super) start: Start,
    /// `None` if it lasts until the deployment is healed, or takes no time.
    pub(super) lasting: Option<Duration>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Action {
    Deployment(Fault),
    /// It strikes the sentinel with this number, counted from 0.
    Sentinel(Harm, usize),
    /// Simulated time passes at once.
    Jump(Duration),
    /// The connections to servers are closed, and so is each new one after it has been accepted.
    CloseConnections,
    Request(RequestFault),
}

/// A fault between the program and a server.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum RequestFault {
    /// The command runs, and the connection is reset in place of its reply.
    LoseReply,
    /// The connection is reset, and the command does not run.
    Reset,
    /// The command runs, and its reply is held back.
    Delay,
    /// The command does not run, and gets this error.
    Error(&'static str),
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Start {
    /// This long after the step was given.
    At(Duration),
    /// Before the command is passed to its server.
    Before(Position),
    /// When the reply has come from the server, and before the program gets it.
    After(Position),
    /// This long after the program has sent the command.
    Behind(Position, Duration),
}

impl Step {
    /// The step as a fault of a scenario, if it is one.
    pub fn strike(&self) -> Option<Strike> {
        let (Action::Deployment(fault), Start::At(at)) = (&self.action, &self.start) else { return None };
        Some(Strike { fault: fault.clone(), at: *at, lasting: self.lasting? })
    }

    pub(super) fn position(&self) -> Option<&Position> {
        match &self.start {
            Start::At(_) => None,
            Start::Before(position) | Start::After(position) | Start::Behind(position, _) => Some(position),
        }
    }

    /// The same step at the command with this count.
    pub(super) fn at_count(&self, count: u64) -> Step {
        let mut step = self.clone();
        if let Start::Before(position) | Start::After(position) | Start::Behind(position, _) = &mut step.start
        {
            position.counts = count..=count;
        }
        step
    }

    /// Steps that are simpler than this one, the simplest first.
    pub(super) fn simpler(&self) -> Vec<Step> {
        let moved = |count: u64| {
            let position = Position { counts: count..=count, ..self.position()?.clone() };
            let start = if matches!(self.start, Start::Before(_)) {
                Start::Before(position)
            } else {
                Start::After(position)
            };
            Some(Step { start, ..self.clone() })
        };
        let first = self.position().map_or(1, |it| *it.counts.start());
        let halved = self
            .lasting
            .filter(|time| time.as_secs() >= 1)
            .map(|time| Step { lasting: Some(time / 2), ..self.clone() });
        let mut all =
            Vec::from_iter([1, first.div_ceil(2), first].into_iter().filter_map(moved).chain(halved));
        all.dedup();
        all.retain(|step| step != self);
        all
    }

    fn check(self, word: &str) -> Result<Step, String> {
        let is_single = self.position().is_none_or(|it| it.counts.start() == it.counts.end());
        let why = match (&self.action, self.lasting) {
            (Action::Request(_), _) if word != "on" => "needs a command, as in 'lose-reply on LPUSH #3'",
            (Action::Request(RequestFault::Delay), None) => "needs a time, as in 'delay on GET for 2'",
            (Action::Request(RequestFault::Delay), _) | (Action::Request(_), None) => return Ok(self),
            (Action::Request(_) | Action::Jump(_), Some(_)) => "takes no 'for'",
            _ if word == "on" => "begins 'before' or 'after' a command, or 'at' a time",
            _ if !is_single => "begins once, so it takes one count",
            _ => return Ok(self),
        };
        Err(format!("{} {why}", self.action))
    }
}

impl From<Strike> for Step {
    fn from(Strike { fault, at, lasting }: Strike) -> Step {
        Step { action: Action::Deployment(fault), start: Start::At(at), lasting: Some(lasting) }
    }
}

impl FromStr for Step {
    type Err = String;

    fn from_str(text: &str) -> Result<Step, String> {
        let words = Vec::from_iter(text.split_whitespace());
        let (words, lasting) = match &words[..] {
            [before @ .., word, time] if word.eq_ignore_ascii_case("for") && !time.starts_with('#') => {
                (before, Some(seconds(time)?))
            }
            all => (all, None),
        };
        let is_keyword = |word: &&str| ["at", "before", "after", "on"].contains(&&*word.to_ascii_lowercase());
        let (action, start) = words.split_at(words.iter().position(is_keyword).unwrap_or(words.len()));
        let word = start.first().map(|word| word.to_ascii_lowercase()).unwrap_or_default();
        let action = action.join(" ").to_ascii_lowercase().parse()?;
        Step { action, start: Start::parse(&word, start.get(1..).unwrap_or_default())?, lasting }.check(&word)
    }
}

impl Start {
    fn parse(word: &str, rest: &[&str]) -> Result<Start, String> {
        Ok(match (word, rest) {
            ("", _) => Start::At(Duration::ZERO),
            ("at", [position @ .., time]) if !position.is_empty() && time.starts_with('+') => {
                Start::Behind(Position::parse(position)?, seconds(time)?)
            }
            ("at", _) => Start::At(seconds(&rest.join(" "))?),
            ("after", _) => Start::After(Position::parse(rest)?),
            _ => Start::Before(Position::parse(rest)?),
        })
    }
}

pub(super) fn seconds(text: &str) -> Result<Duration, String> {
    let time = text.parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    time.filter(|time| *time <= TIME_MAX)
        .ok_or_else(|| format!("{text:?} is no number of seconds from 0 to {}", TIME_MAX.as_secs()))
}

fn code_of(error: &str) -> &str {
    error.split(' ').next().unwrap_or_default()
}

impl FromStr for Action {
    type Err = String;

    fn from_str(text: &str) -> Result<Action, String> {
        let (kind, rest) = text.split_once(' ').unwrap_or((text, ""));
        let sentinel = rest.strip_prefix('s').and_then(|number| number.parse::<usize>().ok()?.checked_sub(1));
        Ok(match (kind, rest, sentinel) {
            ("lose-reply", "", _) => Action::Request(RequestFault::LoseReply),
            ("reset", "", _) => Action::Request(RequestFault::Reset),
            ("close-connections", "", _) => Action::CloseConnections,
            ("delay", "", _) => Action::Request(RequestFault::Delay),
            ("error", code, _) => Action::Request(RequestFault::Error(error_of(code)?)),
            ("jump", time, _) => Action::Jump(seconds(time)?),
            ("kill", _, Some(number)) => Action::Sentinel(Harm::Kill, number),
            ("pause", _, Some(number)) => Action::Sentinel(Harm::Pause, number),
            ("power-loss", _, Some(number)) => Action::Sentinel(Harm::PowerLoss, number),
            (_, _, Some(_)) => return Err("a sentinel can get kill, pause and power-loss".into()),
            _ if kind.parse::<Fault>().is_ok() || kind == "partition" => Action::Deployment(text.parse()?),
            _ => {
                return Err(format!(
                    "{text:?} is no fault. Examples: 'kill primary after SET #3 for 2', 'partition 1,2 at 1 for 3', 'pause s1', 'lose-reply on LPUSH jobs #3', 'reset on write', 'delay on GET for 2', 'error OOM on SET', 'jump 60 after SET'"
                ));
            }
        })
    }
}

fn error_of(code: &str) -> Result<&'static str, String> {
    let found = ERRORS.into_iter().find(|error| code_of(error).eq_ignore_ascii_case(code));
    found.ok_or_else(|| format!("the errors are {}", ERRORS.map(code_of).join(", ")))
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Action::Deployment(fault) => fault.fmt(f),
            Action::Sentinel(harm, number) => write!(f, "{} s{}", harm.name(), number + 1),
            Action::Jump(time) => write!(f, "jump {}", time.as_secs_f64()),
            Action::CloseConnections => f.write_str("close-connections"),
            Action::Request(RequestFault::LoseReply) => f.write_str("lose-reply"),
            Action::Request(RequestFault::Reset) => f.write_str("reset"),
            Action::Request(RequestFault::Delay) => f.write_str("delay"),
            Action::Request(RequestFault::Error(error)) => write!(f, "error {}", code_of(error)),
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = |time: &Duration| (time.as_secs_f64() * 1000.0).round() / 1000.0;
        match (&self.action, &self.start) {
            (action, Start::At(Duration::ZERO)) => write!(f, "{action}"),
            (action, Start::At(time)) => write!(f, "{action} at {}", seconds(time)),
            (action @ Action::Request(_), Start::Before(position)) => write!(f, "{action} on {position}"),
            (action, Start::Before(position)) => write!(f, "{action} before {position}"),
            (action, Start::After(position)) => write!(f, "{action} after {position}"),
            (action, Start::Behind(position, time)) => write!(f, "{action} at {position} +{}", seconds(time)),
        }?;
        self.lasting.iter().try_for_each(|time| write!(f, " for {}", seconds(time)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_printed_step_reads_as_the_same() {
        for text in [
            "kill primary after LPUSH Jobs:* #3 for 2.5",
            "partition 1,2 at 1 for 3",
            "pause s2 before script:0a1b #1",
            "wipe 2 at write #7 +0.25 for 1",
            "delay on GET for #2- for 0.2",
            "error READONLY on any #2-4",
            "close-connections before SET #2 for 2",
            "jump 60",
        ] {
            assert_eq!(text.parse::<Step>().map(|step| step.to_string()), Ok(text.into()));
        }
    }

    #[test]
    fn a_step_that_could_do_nothing_is_refused() {
        for text in [
            "",
            "reset",
            "reset on LPSUH",
            "reset on SET #0",
            "reset on SET #3-2",
            "delay on GET",
            "kill 1 on SET",
            "error X on SET",
            "jump -1",
        ] {
            assert!(text.parse::<Step>().is_err(), "{text}");
        }
    }
}
