//! Asks the primary for its offset just before and just after the end of each second.
//!
//! That takes a connection of its own. On the link of a replica, an idle primary looks like one that is cut off, and
//! old writes look like new ones.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Greeting;
use seawall_base::text::number::parse_u64;
use seawall_engine::Engine;
use seawall_runtime::Runtime;
use tracing::warn;

use super::answer::Answer;
use super::rules::{LAG_MS, Proof, Tracker};
use super::{file, needs_probes, note_role};
use crate::effects::hand_over_effects;
use crate::gate::ask_for;
use crate::log_text::excerpt;
use crate::peer::{Connection, Peer};
use crate::shared::Shared;

/// The limit on each step of a probe.
const TIMEOUT: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_millis(10);
const ANSWER_BYTES_MAX: u64 = 1 << 20;

pub(super) async fn run<R: Runtime>(shared: Rc<Shared<R>>) {
    let mut link = None;
    while needs_probes(&shared) {
        let asked_ms = R::wall_clock().millis();
        if confirm_epoch(&shared, asked_ms).await.is_none() && probe(&shared, &mut link).await.is_err() {
            link = None;
        }
        file::save(&shared);
        let wait_ms = next_probe_ms(asked_ms) - R::wall_clock().millis();
        R::sleep(Duration::from_millis(wait_ms.clamp(1, 1000).unsigned_abs())).await;
    }
    shared.aof.borrow_mut().gaps.is_probing = false;
}

fn next_probe_ms(last_ms: i64) -> i64 {
    let end_ms = (last_ms.div_euclid(1000) + 1) * 1000;
    if last_ms < end_ms - LAG_MS { end_ms - LAG_MS } else { end_ms }
}

fn tell<R: Runtime>(shared: &Shared<R>, input: impl FnOnce(&mut Tracker)) {
    note_role(shared);
    if let Some((tracker, _)) = &mut shared.aof.borrow_mut().gaps.open {
        input(tracker);
    }
}

/// Whether a condition becomes true in time. `None` from it ends the wait.
async fn becomes_true<R: Runtime>(shared: &Shared<R>, holds: impl Fn(&Engine) -> Option<bool>) -> bool {
    let until = R::now() + TIMEOUT;
    loop {
        let state = holds(&shared.engine.borrow());
        if state != Some(false) || R::now() > until {
            return state == Some(true);
        }
        R::sleep(POLL).await;
    }
}

/// A group's primary waits for a round, as a read does. `None` at any other node.
async fn confirm_epoch<R: Runtime>(shared: &Shared<R>, asked_ms: i64) -> Option<()> {
    let rounds = |engine: &Engine| {
        let raft = engine.group.as_ref()?.group.raft().filter(|it| it.is_primary())?;
        Some((raft.ballot().epoch, raft.next_round(), raft.confirmed_round()))
    };
    let (epoch, round, _) = rounds(&shared.engine.borrow())?;
    ask_for(shared, round);
    let is_confirmed = |engine: &Engine| {
        rounds(engine).and_then(|(later, _, confirmed)| (later == epoch).then_some(confirmed >= round))
    };
    if becomes_true(shared, is_confirmed).await {
        tell(shared, |it| it.on_confirmed(epoch, asked_ms));
    }
    Some(())
}

/// The host and port of the primary, while the link to it is up.
fn followed(engine: &Engine) -> Option<(String, u16)> {
    engine.replication.upstream.as_ref().filter(|it| it.is_connected()).map(|it| (it.host.clone(), it.port))
}

async fn probe<R: Runtime>(shared: &Rc<Shared<R>>, link: &mut Option<Link<R>>) -> io::Result<()> {
    let primary = followed(&shared.engine.borrow()).ok_or(io::ErrorKind::NotConnected)?;
    let link = match link.take().filter(|it| it.primary == primary) {
        Some(open) => link.insert(open),
        None => link.insert(Link::open(shared, primary).await?),
    };
    let (asked_ms, is_member) = (R::wall_clock().millis(), shared.engine.borrow().has_group_log());
    let answer = link.ask(if is_member { ["GROUP", "INFO"] } else { ["INFO", "replication"] }).await?;
    let is_reached = |engine: &Engine| {
        followed(engine).filter(|it| *it == link.primary)?;
        answer.as_ref().map_or(Some(true), |it| it.is_reached(engine))
    };
    if becomes_true(shared, is_reached).await {
        note_proof(shared, answer, asked_ms);
    }
    Ok(())
}

fn note_proof<R: Runtime>(shared: &Rc<Shared<R>>, answer: Option<Answer>, asked_ms: i64) {
    // All that has arrived gets its timestamp.
    hand_over_effects(shared);
    let (reached_ms, changed_seconds) = (R::wall_clock().millis(), shared.aof.borrow().gaps.changed_seconds);
    let is_verified = answer.as_ref().is_some_and(Answer::is_of_primary);
    tell(shared, |tracker| {
        tracker.on_replicas(answer.map(|it| it.replicas(asked_ms)).unwrap_or_default(), reached_ms);
        tracker.on_proof(Proof { asked_ms, reached_ms, changed_seconds, is_verified });
    });
}

struct Link<R: Runtime> {
    primary: (String, u16),
    connection: Connection<R>,
    /// The primary does not tell its offset to `masteruser`. It gets PING instead, which does not fill its ACL LOG.
    is_refused: bool,
}

impl<R: Runtime> Link<R> {
    async fn open(shared: &Shared<R>, primary: (String, u16)) -> io::Result<Link<R>> {
        let ((host, port), mut greeting) = (primary.clone(), Greeting::default());
        let peer = {
            let config = &shared.engine.borrow().config;
            greeting.authenticate(&config.masteruser, &config.masterauth.0);
            let (source, dialler) =
                (config.bind_source_addr.clone(), shared.tls.dialler(config.tls.replication));
            Peer { host, port, source, known: None, timeout: TIMEOUT, dialler }
        };
        let mut connection = peer.connect::<R>().await?.with_small_reads();
        connection.send(greeting.bytes()).await?;
        for _ in greeting.names() {
            connection.line().await?;
        }
        Ok(Link { primary, connection, is_refused: false })
    }

    /// `None` if the primary answers, but not with its offset.
    async fn ask(&mut self, words: [&str; 2]) -> io::Result<Option<Answer>> {
        if self.is_refused {
            return self.connection.ask(&["PING"]).await.map(|_| None);
        }
        let line = self.connection.ask(&words).await?;
        self.is_refused =
            ["-NOPERM", "-NOAUTH", "-ERR unknown"].iter().any(|it| line.starts_with(it.as_bytes()));
        if self.is_refused {
            let (command, why) = (words.join(" "), excerpt(&line));
            warn!(
                "The primary refuses {command}, so the AOF cannot record whether this node is behind: {why}"
            );
            return Ok(None);
        }
        let length = line.strip_prefix(b"$").and_then(parse_u64).filter(|it| *it <= ANSWER_BYTES_MAX);
        self.read_text(length.ok_or(io::ErrorKind::InvalidData)? as usize).await.map(|it| Some(Answer(it)))
    }

    async fn read_text(&mut self, length: usize) -> io::Result<String> {
        while self.connection.bytes().len() < length + 2 {
            self.connection.fill().await?;
        }
        let text = String::from_utf8_lossy(&self.connection.bytes()[..length]).into_owned();
        self.connection.pass(length + 2);
        Ok(text)
    }
}
