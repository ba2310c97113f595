//! Runs a transcript against a server.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use seawall::protocol::encode;
use seawall::text::quote::split_args;

use super::notation::show_event;
use super::pattern::{self, Pattern, Variables, repeated};
use super::record::{Edits, Recording};
use super::script::{Act, Script, Step, option_arguments};
use super::target::Target;
use super::wire::{Connection, Event};
use crate::process::Server;

/// Timeout for a reply.
const PATIENCE: Duration = Duration::from_secs(10);
/// While recording raw bytes, replies end after a pause of this length.
const QUIET: Duration = Duration::from_millis(150);
/// Pause between two attempts of `until>`.
const POLL_INTERVAL: Duration = Duration::from_millis(3);
/// Most failures of a transcript that are shown.
const FAILURES_SHOWN_MAX: usize = 12;

/// Runs a transcript. The error lists each line that failed, with the expected and the actual reply.
pub fn run(path: &Path, target: &Target, recording: &Recording) -> Result<(), String> {
    let text = std::fs::read_to_string(path).map_err(|error| error.to_string())?;
    let script = Script::parse(&text).map_err(|error| format!("{}:{error}", path.display()))?;
    if script.only.as_ref().is_some_and(|servers| !servers.is_for(&target.identity)) {
        return Ok(());
    }
    let mut runner = Runner::new(&script, target, recording)?;
    runner.run(&script);
    if !runner.edits.is_empty() {
        let edits = std::mem::take(&mut runner.edits);
        std::fs::write(path, edits.apply(&script)).map_err(|error| error.to_string())?;
    }
    runner.verdict(path)
}

struct Runner<'a> {
    server: Server,
    /// Other servers by name. The client of that name talks to them.
    others: BTreeMap<String, Server>,
    target: &'a Target,
    recording: &'a Recording,
    clients: BTreeMap<String, Connection>,
    variables: Variables,
    /// Line numbers, counted from 0, with what is wrong.
    failures: Vec<(usize, String)>,
    edits: Edits,
}

impl<'a> Runner<'a> {
    fn new(script: &Script, target: &'a Target, recording: &'a Recording) -> Result<Runner<'a>, String> {
        let (mut others, mut variables) = (BTreeMap::new(), Variables::new());
        for (name, option) in &script.others {
            let option = substitute(option, &variables)?;
            let options = if option.is_empty() { Vec::new() } else { option_arguments(&option)? };
            let server = target.start(&options)?;
            variables.insert(name.clone(), server.port.to_string());
            others.insert(name.clone(), server);
        }
        let server = match &script.sentinel {
            None => target.start(&script.options)?,
            Some(lines) => {
                let lines = lines.iter().map(|line| substitute(line, &variables));
                target.start_sentinel(&lines.collect::<Result<Vec<_>, _>>()?)?
            }
        };
        variables.insert("port".into(), server.port.to_string());
        let (clients, failures, edits) = (BTreeMap::new(), Vec::new(), Edits::default());
        Ok(Runner { server, others, target, recording, clients, variables, failures, edits })
    }

    fn run(&mut self, script: &Script) {
        for step in &script.steps {
            let skipped = step.only.as_ref().is_some_and(|servers| !servers.is_for(&self.target.identity));
            if !skipped && let Err(reason) = self.run_step(step) {
                let line = &script.lines[step.line];
                self.failures.push((step.line, format!("{line}\n{reason}")));
            }
        }
        let mut clients = self.clients.iter_mut();
        if let Some(name) = clients.find_map(|(name, client)| client.has_more().then_some(name)) {
            self.failures
                .push((script.lines.len(), format!("client '{name}' has a reply that nobody has read")));
        }
    }

    fn verdict(self, path: &Path) -> Result<(), String> {
        if self.failures.is_empty() {
            return Ok(());
        }
        let shown = self.failures.iter().take(FAILURES_SHOWN_MAX);
        let shown = shown.map(|(line, reason)| format!("{}:{}: {reason}\n", path.display(), line + 1));
        Err(format!("{} failures\n{}", self.failures.len(), shown.collect::<String>()))
    }

    fn run_step(&mut self, step: &Step) -> Result<(), String> {
        if step.act == Act::Close {
            self.clients.remove(&step.client);
            return Ok(());
        }
        let patterns = match step.expectation(&self.target.identity) {
            Some(expectation) => Some(pattern::parse(&self.substitute(&expectation.replies)?)?),
            None if *self.recording == Recording::Off => {
                return Err("no reply is expected; record one".into());
            }
            None => None,
        };
        let mut events = self.act(step, patterns.as_deref())?;
        let mut matched = self.matches(patterns.as_deref(), &events);
        let deadline = Instant::now() + PATIENCE;
        while matches!(step.act, Act::SendUntil(_)) && !matched && Instant::now() < deadline {
            std::thread::sleep(POLL_INTERVAL);
            events = self.act(step, patterns.as_deref())?;
            matched = self.matches(patterns.as_deref(), &events);
        }
        if matched { Ok(()) } else { self.on_difference(step, patterns, &events) }
    }

    fn on_difference(
        &mut self,
        step: &Step,
        patterns: Option<Vec<Pattern>>,
        events: &[Event],
    ) -> Result<(), String> {
        let is_loose = patterns.iter().flatten().any(Pattern::is_loose);
        if *self.recording != Recording::Off && !is_loose {
            self.edits.add(step, &self.target.identity, self.recording, events);
            return Ok(());
        }
        let got: Vec<String> = events.iter().map(show_event).collect();
        let expected = step.expectation(&self.target.identity).map_or("", |expectation| &expectation.replies);
        Err(format!("  expected: {expected}\n  got:      {}", got.join("\n")))
    }

    fn matches(&mut self, patterns: Option<&[Pattern]>, events: &[Event]) -> bool {
        let Some(patterns) = patterns else { return false };
        let mut pairs = patterns.iter().zip(events);
        patterns.len() == events.len()
            && pairs.all(|(pattern, event)| pattern.matches(event, &mut self.variables))
    }

    /// Sends what the step says, and reads the expected replies. Without expectations it reads what seems to
    /// belong to the step.
    fn act(&mut self, step: &Step, patterns: Option<&[Pattern]>) -> Result<Vec<Event>, String> {
        let bytes = match &step.act {
            Act::Send(line) | Act::SendUntil(line) => {
                let mut bytes = Vec::new();
                encode(&mut bytes, &self.words(line)?);
                bytes
            }
            Act::SendRaw(line) => self.words(line)?.concat(),
            Act::Read | Act::Close => Vec::new(),
        };
        self.client(&step.client)?.send(&bytes);
        match patterns {
            Some(patterns) => self.receive_all(&step.client, patterns),
            None if matches!(step.act, Act::SendRaw(_)) => self.receive_until_quiet(&step.client),
            None => self.receive_all(&step.client, &[Pattern::Closed]),
        }
    }

    /// Reads as many events as are expected, unless the connection ends.
    fn receive_all(&mut self, name: &str, patterns: &[Pattern]) -> Result<Vec<Event>, String> {
        let mut events = Vec::new();
        for pattern in patterns {
            events.push(self.receive(name, pattern)?);
            if !self.clients.contains_key(name) {
                break;
            }
        }
        Ok(events)
    }

    fn receive(&mut self, name: &str, pattern: &Pattern) -> Result<Event, String> {
        if matches!(pattern, Pattern::Silence) {
            return Ok(Event::Silence);
        }
        let event = self.client(name)?.receive(PATIENCE)?;
        if !matches!(event, Event::Reply(_)) {
            self.clients.remove(name);
        }
        Ok(event)
    }

    fn receive_until_quiet(&mut self, name: &str) -> Result<Vec<Event>, String> {
        let mut events = Vec::new();
        loop {
            let event = self.client(name)?.receive(QUIET)?;
            if event == Event::Closed {
                self.clients.remove(name);
            }
            match event {
                Event::Silence if !events.is_empty() => return Ok(events),
                Event::Reply(_) => events.push(event),
                _ => {
                    events.push(event);
                    return Ok(events);
                }
            }
        }
    }

    /// The client's connection. A new one is opened if there is none.
    fn client(&mut self, name: &str) -> Result<&mut Connection, String> {
        if !self.clients.contains_key(name) {
            let server = self.others.get(name).unwrap_or(&self.server);
            let connection = Connection::open(server.port);
            let connection = connection.map_err(|error| format!("cannot connect: {error}"))?;
            self.clients.insert(name.into(), connection);
        }
        self.clients.get_mut(name).ok_or_else(|| "no connection".into())
    }

    fn words(&self, line: &str) -> Result<Vec<Vec<u8>>, String> {
        let line = self.substitute(line)?;
        let words = split_args(line.as_bytes()).map_err(|error| error.to_string())?;
        let expand = |word: Vec<u8>| std::str::from_utf8(&word).ok().and_then(repeated).unwrap_or(word);
        Ok(words.into_iter().map(expand).collect())
    }

    fn substitute(&self, text: &str) -> Result<String, String> {
        substitute(text, &self.variables)
    }
}

/// Replaces each `${name}` by its value.
fn substitute(text: &str, variables: &Variables) -> Result<String, String> {
    let mut out = text.to_string();
    while let Some(start) = out.find("${") {
        let end = out[start..].find('}').map(|length| start + length).ok_or("no } after ${")?;
        let name = &out[start + 2..end];
        let value = variables.get(name).cloned().ok_or_else(|| format!("{name} has no value yet"))?;
        out.replace_range(start..=end, &value);
    }
    Ok(out)
}
