//! The first run: a primary, a replica that applies each write later, and a replay of the primary's AOF.
//!
//! The primary gets all requests first, and its state after each is recorded. Only then does the replica get the stream, a
//! request at a time. So one wait makes it late for all of them.

use std::net::{Ipv4Addr, TcpListener};
use std::time::{Duration, Instant};

use super::batches::Batches;
use super::comparing::Comparer;
use super::relay::Relay;
use super::report::{Finding, Result, Stop};
use super::requests::{Client, Refusals, Request};
use super::servers::{Setup, offset_of, wait_for};
use super::state::{Entry, Keys, Name, Reader};
use crate::replies::Fields;
use crate::storage::terminal::{Progress, print};
use crate::test_server::deployment::Deployment;
use crate::test_server::plan::Topology;
use crate::test_server::server::Server;

/// After this time, a clock that counts whole seconds has moved too.
const LAG: Duration = Duration::from_millis(1100);
/// The relay needs a plain stream after a snapshot of known length, and `batches` needs the feed.
const PRIMARY: &str = "appendonly yes\nappendfsync no\nauto-aof-rewrite-percentage 0\nchange-feed ~*\n\
                       repl-diskless-sync no\nrepl-compression no\nrepl-timeout 86400";
const REPLICA: &str = "repl-compression no\nrepl-timeout 86400\nreplica-accept-empty-primary yes";
/// Longer than any check takes.
const PAUSE_MS: &str = "86400000";

/// A state of the primary.
struct Step {
    /// As in `after line 3: SET a 1`.
    moment: String,
    read_at: Instant,
    offset: u64,
    /// Since the step before. `None` for a key that has gone.
    changes: Vec<(Name, Option<Entry>)>,
}

impl Step {
    /// Makes the keys of the step before into its own. Returns those that have got another value.
    fn apply_to(&self, keys: &mut Keys) -> Keys {
        let mut changed = Keys::new();
        for (name, entry) in &self.changes {
            let before = keys.remove(name);
            let Some(entry) = entry else { continue };
            if before.is_none_or(|it| it.contents.differ_from(entry.contents)) {
                changed.insert(name.clone(), entry.clone());
            }
            keys.insert(name.clone(), entry.clone());
        }
        changed
    }
}

#[derive(Default)]
struct Recording {
    steps: Vec<Step>,
    /// Those of the last step.
    keys: Keys,
}

impl Recording {
    fn add(&mut self, moment: String, primary: &mut Server, reader: &Reader) -> Result<()> {
        let state = reader.read(primary).map_err(|e| {
            format!(
                "Cannot read the primary's keys {moment}\nThe cause: {e}. Its log ends with:\n{}",
                primary.log_tail()
            )
        })?;
        let changed = state.keys.iter().filter(|(name, entry)| self.keys.get(name) != Some(entry));
        let gone =
            self.keys.keys().filter(|name| !state.keys.contains_key(name)).map(|name| (name.clone(), None));
        let changes = changed.map(|(name, entry)| (name.clone(), Some(entry.clone()))).chain(gone).collect();
        self.steps.push(Step { moment, read_at: Instant::now(), offset: state.offset, changes });
        self.keys = state.keys;
        Ok(())
    }

    fn last_change_of(&self, name: &Name) -> Option<&Step> {
        self.steps.iter().rfind(|step| step.changes.iter().any(|it| it.0 == *name))
    }
}

pub fn check(setup: &Setup, requests: &[Request], comparer: &mut Comparer) -> Result<Refusals> {
    let (mut primary, mut replica) =
        (setup.start(Topology::Single, PRIMARY)?, setup.start(Topology::Single, REPLICA)?);
    let replica = &mut replica.servers()[0];
    let mut relay = Relay::start(primary.servers()[0].port, replica)?;
    wait_for(replica, "to load its primary's snapshot", is_linked)?;
    let (recording, refusals) = record(&mut primary.servers()[0], requests, &comparer.reader)?;
    if !follow(&recording, &mut relay, replica, comparer)? {
        return Err(Stop::Failed(no_writes_text(requests, &refusals)));
    }
    print("A replica that applies each write a second later: no difference.");
    replay(&recording, &mut primary, comparer)?;
    print("A replay of the AOF: no difference.");
    Ok(refusals)
}

fn is_linked(info: &Fields) -> bool {
    info.is("master_link_status", "up")
}

fn no_writes_text(requests: &[Request], refusals: &Refusals) -> String {
    let first = refusals
        .first_key_value()
        .map(|(index, error)| format!("\nRefused: {} ({error})", requests[*index].title()));
    format!("No request has written anything, so there is nothing to compare.{}", first.unwrap_or_default())
}

/// The last step has what timers and threads have done after the last reply. Then a pause keeps the AOF at that step.
fn record(primary: &mut Server, requests: &[Request], reader: &Reader) -> Result<(Recording, Refusals)> {
    let (mut recording, mut client) = (Recording::default(), Client::new(primary)?);
    let progress = Progress::new("Sending the requests", Some(requests.len() as u64));
    recording.add("before the first request".into(), primary, reader)?;
    for (index, request) in requests.iter().enumerate() {
        client.send(index, request, primary)?;
        recording.add(format!("after {}", request.title()), primary, reader)?;
        progress.advance(1);
    }
    std::thread::sleep(LAG);
    primary.ask(&["CLIENT", "PAUSE", PAUSE_MS, "WRITE"])?;
    recording.add("a second after the last request".into(), primary, reader)?;
    Ok((recording, client.refusals))
}

/// Returns whether the stream had any write.
fn follow(
    recording: &Recording,
    relay: &mut Relay,
    replica: &mut Server,
    comparer: &mut Comparer,
) -> Result<bool> {
    let (mut expected, mut has_writes) = (Keys::new(), false);
    let progress = Progress::new("Comparing with the replica", Some(recording.steps.len() as u64));
    for step in &recording.steps {
        let changed = step.apply_to(&mut expected);
        let batches = apply(step, relay, replica)?;
        compare(step, &expected, &batches, replica, comparer)?;
        if batches.are_replicated_late() {
            check_late(step, &changed, &batches, replica, comparer)?;
        }
        has_writes |= batches.has_writes();
        progress.advance(1);
    }
    Ok(has_writes)
}

fn apply(step: &Step, relay: &mut Relay, replica: &mut Server) -> Result<Batches> {
    if step.offset > relay.offset() {
        std::thread::sleep(LAG.saturating_sub(step.read_at.elapsed()));
    }
    let batches = Batches::of(&relay.release(step.offset)?);
    let cause =
        match wait_for(replica, "to apply the writes", |it| !is_linked(it) || offset_of(it) >= step.offset) {
            Ok(info) if is_linked(&info) => return Ok(batches),
            Ok(_) => format!("It has stopped its link. Its log ends with:\n{}", replica.log_tail()),
            Err(why) => why,
        };
    Finding::stop(format!("The replica fails {}", step.moment), [batches.lines(), vec![cause]].concat())
}

fn compare(
    step: &Step,
    expected: &Keys,
    batches: &Batches,
    replica: &mut Server,
    comparer: &mut Comparer,
) -> Result<()> {
    let found = comparer.reader.read(replica)?;
    let differences = comparer.compare(expected, &found.keys, replica)?;
    if differences.0.is_empty() {
        return Ok(());
    }
    let summary = format!("The replica differs from the primary {}", step.moment);
    Finding::stop(summary, [differences.lines(), batches.lines()].concat())
}

/// A key counts as changed in the feed whenever a module has opened it for writing, and a module's thread may replicate for
/// an earlier request at any time. So the batches prove nothing unless a value has really changed.
fn check_late(
    step: &Step,
    changed: &Keys,
    batches: &Batches,
    replica: &mut Server,
    comparer: &mut Comparer,
) -> Result<()> {
    let present = Vec::from_iter(changed.iter().filter(|(name, _)| !comparer.expired.contains(name)));
    for (name, entry) in &present {
        if !comparer.is_unstable(name, entry, replica)? {
            let why = "It has changed a key in one batch, and replicated only in a later one. A snapshot between the two \
                       would have the change twice, and a failover would lose what clients may have read.";
            let summary = format!("The module has replicated too late {}", step.moment);
            return Finding::stop(summary, [vec![why.into()], batches.lines()].concat());
        }
    }
    comparer.perhaps_late.extend(present.first().map(|_| step.moment.clone()));
    Ok(())
}

/// The server comes back as the replica of a port that never answers, so that the module's timers do not go on writing.
fn replay(recording: &Recording, primary: &mut Deployment, comparer: &mut Comparer) -> Result<()> {
    let silent = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let started =
        primary.restart_from_files(0, &format!("replicaof 127.0.0.1 {}\n", silent.local_addr()?.port()));
    let server = &mut primary.servers()[0];
    if let Err(why) = started.and_then(|()| wait_for(server, "to load its AOF", |it| it.is("loading", "0"))) {
        return Finding::stop("The primary does not start from its AOF.".into(), vec![why]);
    }
    let found = comparer.reader.read(server)?;
    let differences = comparer.compare(&recording.keys, &found.keys, server)?;
    let Some((name, _)) = differences.0.first() else { return Ok(()) };
    let cause = recording
        .last_change_of(name)
        .map(|it| format!("The first of these keys has last changed {}", it.moment));
    let summary = "A replay of the AOF differs from the primary.".into();
    Finding::stop(summary, differences.lines().into_iter().chain(cause).collect())
}
