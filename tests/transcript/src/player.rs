//! Plays a transcript against a server.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_base::protocol::encode;
use seawall_base::text::quote::split_args;

use crate::connection::{Connection, Socket};
use crate::notation::show_event;
use crate::pattern::{self, Pattern, Variables, repeated, substitute};
use crate::record::{Edits, Recording};
use crate::script::{Act, Script, Step};
use crate::servers::Servers;
use crate::versions::Identity;
use crate::wire::Event;

/// While recording raw bytes, replies end after a pause of this length.
const QUIET: Duration = Duration::from_millis(150);
/// The shortest pause between two attempts of `until>`.
const POLL_INTERVAL: Duration = Duration::from_millis(3);
/// Most failures of a transcript that are shown.
const FAILURES_SHOWN_MAX: usize = 12;

/// What has come of a transcript.
#[derive(Debug, Default)]
pub struct Played {
    /// Line numbers, counted from 0, with what is wrong.
    failures: Vec<(usize, String)>,
    edits: Edits,
}

impl Played {
    /// The error lists each line of the file that failed, with the expected and the actual reply.
    pub fn verdict(&self, file: &str) -> Result<(), String> {
        if self.failures.is_empty() {
            return Ok(());
        }
        let shown = self.failures.iter().take(FAILURES_SHOWN_MAX);
        let shown = shown.map(|(line, reason)| format!("{file}:{}: {reason}\n", line + 1));
        let more = self.failures.len().checked_sub(FAILURES_SHOWN_MAX).filter(|more| *more > 0);
        Err(shown.chain(more.map(|more| format!("and {more} more\n"))).collect())
    }

    /// The transcript's new text, if replies were recorded.
    pub fn recorded(self, script: &Script) -> Option<String> {
        (!self.edits.is_empty()).then(|| self.edits.apply(script))
    }
}

/// Plays a transcript against its servers.
pub async fn play(
    script: &Script,
    servers: &impl Servers,
    identity: &Identity,
    recording: &Recording,
) -> Played {
    let (variables, clients, played) = (servers.variables(), BTreeMap::new(), Played::default());
    let mut player = Player { servers, identity, recording, clients, variables, played };
    player.run(script).await;
    player.played
}

struct Player<'a, S: Servers> {
    servers: &'a S,
    identity: &'a Identity,
    recording: &'a Recording,
    clients: BTreeMap<String, Connection<S::Socket>>,
    variables: Variables,
    played: Played,
}

impl<S: Servers> Player<'_, S> {
    async fn run(&mut self, script: &Script) {
        for step in &script.steps {
            let skipped = step.only.as_ref().is_some_and(|servers| !servers.is_for(self.identity));
            if !skipped && let Err(reason) = self.run_step(step).await {
                let line = &script.lines[step.line];
                self.played.failures.push((step.line, format!("{line}\n{reason}")));
                // After a fault that took another course, the remaining steps mean nothing.
                if script.topology.is_some() {
                    return;
                }
            }
        }
        for (name, client) in &mut self.clients {
            if client.has_more().await {
                let reason = format!("client '{name}' has a reply that nobody has read");
                self.played.failures.push((script.lines.len(), reason));
            }
        }
    }

    async fn run_step(&mut self, step: &Step) -> Result<(), String> {
        if step.act == Act::Close {
            self.clients.remove(&step.client);
            self.servers.let_request_arrive().await;
            return Ok(());
        }
        let expected =
            step.expectation(self.identity).map(|expectation| self.substitute(&expectation.replies));
        let patterns = expected.map(|replies| pattern::parse(&replies?)).transpose()?;
        match self.attempt(step, patterns.as_deref()).await? {
            None => Ok(()),
            Some(events) => self.on_difference(step, patterns, &events),
        }
    }

    /// Returns the replies if they are not as expected. `until>` is repeated, less often the longer it takes.
    async fn attempt(
        &mut self,
        step: &Step,
        patterns: Option<&[Pattern]>,
    ) -> Result<Option<Vec<Event>>, String> {
        let start = self.servers.now();
        loop {
            let events = self.act(step, patterns).await;
            let wrong = events.map(|events| (!self.matches(patterns, &events)).then_some(events));
            let waited = self.servers.now() - start;
            if wrong == Ok(None) || !matches!(step.act, Act::SendUntil(_)) || waited > S::PATIENCE {
                return wrong;
            }
            self.servers.sleep(POLL_INTERVAL.max(waited / 16)).await;
        }
    }

    fn on_difference(
        &mut self,
        step: &Step,
        patterns: Option<Vec<Pattern>>,
        events: &[Event],
    ) -> Result<(), String> {
        let is_loose = patterns.iter().flatten().any(Pattern::is_loose);
        if *self.recording != Recording::Off && !is_loose {
            self.played.edits.add(step, self.identity, self.recording, events);
            return Ok(());
        }
        let got: Vec<String> = events.iter().map(show_event).collect();
        let expected =
            step.expectation(self.identity).map_or("(record a reply)", |expectation| &expectation.replies);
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
    async fn act(&mut self, step: &Step, patterns: Option<&[Pattern]>) -> Result<Vec<Event>, String> {
        let bytes = match &step.act {
            Act::Send(line) | Act::SendUntil(line) => {
                let mut bytes = Vec::new();
                encode(&mut bytes, &self.words(line)?);
                bytes
            }
            Act::SendRaw(line) => self.words(line)?.concat(),
            Act::Read | Act::Close => Vec::new(),
        };
        self.client(&step.client).await?.socket.send(&bytes).await;
        match patterns {
            Some([Pattern::Silence]) if step.act == Act::Read => self.receive_arrived(&step.client).await,
            Some(patterns) => self.receive_all(&step.client, patterns).await,
            None if matches!(step.act, Act::SendRaw(_)) => self.receive_until_quiet(&step.client).await,
            None => self.receive_all(&step.client, &[Pattern::Closed]).await,
        }
    }

    /// Reads as many events as are expected, unless the connection ends.
    async fn receive_all(&mut self, name: &str, patterns: &[Pattern]) -> Result<Vec<Event>, String> {
        let mut events = Vec::new();
        for pattern in patterns {
            events.push(self.receive(name, pattern).await?);
            if !self.clients.contains_key(name) {
                break;
            }
        }
        Ok(events)
    }

    async fn receive(&mut self, name: &str, pattern: &Pattern) -> Result<Event, String> {
        if matches!(pattern, Pattern::Silence) {
            self.servers.let_request_arrive().await;
            return Ok(Event::Silence);
        }
        let event = self.client(name).await?.receive(S::PATIENCE).await?;
        if !matches!(event, Event::Reply(_)) {
            self.clients.remove(name);
        }
        Ok(event)
    }

    async fn receive_arrived(&mut self, name: &str) -> Result<Vec<Event>, String> {
        Ok(vec![self.client(name).await?.receive(Duration::ZERO).await?])
    }

    async fn receive_until_quiet(&mut self, name: &str) -> Result<Vec<Event>, String> {
        let mut events = Vec::new();
        loop {
            let event = self.client(name).await?.receive(QUIET).await?;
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
    async fn client(&mut self, name: &str) -> Result<&mut Connection<S::Socket>, String> {
        if !self.clients.contains_key(name) {
            let connection = self.servers.connect(name).await.map(Connection::new);
            let connection = connection.map_err(|error| format!("cannot connect: {error}"))?;
            self.clients.insert(name.into(), connection);
        }
        self.clients.get_mut(name).ok_or_else(|| "no connection".into())
    }

    fn words(&self, line: &str) -> Result<Vec<Vec<u8>>, String> {
        let line = self.substitute(line)?;
        let words = split_args(line.as_bytes()).map_err(|error| error.to_string())?;
        let expand = |word: Vec<u8>| std::str::from_utf8(&word).ok().and_then(repeated).unwrap_or(Ok(word));
        words.into_iter().map(expand).collect()
    }

    fn substitute(&self, text: &str) -> Result<String, String> {
        substitute(text, &self.variables)
    }
}
