//! The end of a link that receives batches. It returns records, which the engine must apply before the next call.

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_base::{injected, sometimes};

use super::adoption;
use super::merge::Import;
use super::message::Message;
use super::peers::{HEARTBEAT, Local, State};
use crate::format::codec::Input;
use crate::format::section::Sections;
use crate::format::{Batch, Section};
use crate::store::Record;
use crate::vector::Vector;

/// How long a gap waits for other links to catch up, since they may close it.
const CATCH_UP_MAX: Duration = Duration::from_secs(5);
const DAMAGED: &str = "a damaged batch has arrived";

/// Why a link ends.
pub struct Ended {
    pub reason: String,
    /// An operator has to act.
    pub is_refused: bool,
}

impl Ended {
    pub fn refused(reason: String) -> Ended {
        Ended { reason, is_refused: true }
    }
}

impl<T: Into<String>> From<T> for Ended {
    fn from(reason: T) -> Ended {
        Ended { reason: reason.into(), is_refused: false }
    }
}

/// What the engine has to do.
pub enum Received<'a> {
    Nothing,
    /// The link has begun without a merge.
    Resumed,
    MergeBegun,
    /// Apply those that the vector does not cover.
    Batches(Vec<Batch<'a>>),
    /// Apply this record of a merge.
    Record(Vec<u8>),
}

enum Phase {
    /// The hello was sent at this time.
    Greeting(Monotonic),
    Resuming,
    Streaming,
    /// The sender has told of the gap with this number, at this time.
    Gap(u64, Monotonic),
    Asked,
    Staging(Box<Import>),
    /// All has come. The vector is that of the commit.
    Comparing(Box<Import>, Vector),
    Committing(Vector),
}

pub struct Reader {
    pub link: u64,
    peer: String,
    phase: Phase,
    acknowledged: Vector,
    ack_at: Monotonic,
}

impl Reader {
    pub fn new(peer: &str, local: &mut Local<'_>, out: &mut Vec<u8>) -> Reader {
        let (acknowledged, now) = (local.store.vector.clone(), local.now);
        Message::Hello(local.peers.writer, now.wall.millis(), acknowledged.clone()).write(out);
        Reader {
            link: local.peers.new_link(),
            peer: peer.to_owned(),
            phase: Phase::Greeting(now.mono),
            acknowledged,
            ack_at: now.mono,
        }
    }

    pub fn is_merging(&self) -> bool {
        matches!(self.phase, Phase::Asked | Phase::Staging(_)) || self.is_comparing()
    }

    /// Whether [`Reader::compare`] has work. No message may be passed meanwhile.
    pub fn is_comparing(&self) -> bool {
        matches!(self.phase, Phase::Comparing(..) | Phase::Committing(_))
    }

    /// Whether nothing may be applied now.
    pub fn is_paused(&self, local: &Local<'_>) -> bool {
        !local.may_apply
            || local
                .peers
                .merging
                .is_some_and(|link| link != self.link && !injected!("region-links-run-in-merge"))
    }

    pub fn on_message<'m>(
        &mut self,
        message: Message<'m>,
        local: &mut Local<'_>,
    ) -> Result<Received<'m>, Ended> {
        match (message, &mut self.phase) {
            (Message::Hello(_, clock_ms, vector), &mut Phase::Greeting(sent_at)) => {
                self.on_hello(clock_ms, &vector, sent_at, local)?
            }
            (Message::Resume, Phase::Resuming | Phase::Gap(..) | Phase::Asked) => {
                return Ok(self.resume(local));
            }
            (Message::Batches([]), _) => {}
            (Message::Batches(bytes), Phase::Streaming) => {
                return Ok(Received::Batches(self.parse(bytes, local)?));
            }
            (Message::Heartbeat(all), Phase::Streaming) => {
                local.peers.on_heartbeat(&self.peer, &all, local.now.mono)
            }
            (Message::Gap(number), Phase::Resuming | Phase::Streaming) => {
                self.phase = Phase::Gap(number, local.now.mono)
            }
            (message, _) => return self.on_merge_message(message, local),
        }
        Ok(Received::Nothing)
    }

    fn on_merge_message<'m>(
        &mut self,
        message: Message<'m>,
        local: &mut Local<'_>,
    ) -> Result<Received<'m>, Ended> {
        let (phase, received) = match (message, std::mem::replace(&mut self.phase, Phase::Asked)) {
            (Message::MergeBegin(seed, vector), Phase::Asked) => {
                self.on_vector(&vector, local)?;
                (Phase::Staging(Box::new(Import::new(seed, vector))), Received::MergeBegun)
            }
            (Message::Cells(hashes, parts, added), Phase::Staging(mut import)) => {
                let mut removals = Sections::default();
                import.compare_parts(parts, local, &mut removals).ok_or(DAMAGED)?;
                import.add_hashes(hashes);
                local.peers.merge_bytes = import.memory_bytes;
                (Phase::Staging(import), staged(&[removals.end(), added].concat(), local))
            }
            (Message::Batches(bytes), phase @ Phase::Staging(_)) => {
                (phase, self.stage_batches(bytes, local)?)
            }
            (Message::MergeEnd(vector), Phase::Staging(import)) => {
                (Phase::Comparing(import, vector), Received::Nothing)
            }
            _ => return Err("an unexpected message has arrived".into()),
        };
        self.phase = phase;
        Ok(received)
    }

    fn on_hello(
        &mut self,
        clock_ms: i64,
        vector: &Vector,
        sent_at: Monotonic,
        local: &mut Local<'_>,
    ) -> Result<(), Ended> {
        self.on_vector(vector, local)?;
        let peer = local.peers.get(&self.peer)?;
        peer.delay_ms = (local.now.mono - sent_at).min(5 * HEARTBEAT).as_millis() as i64 / 2;
        peer.note_clock(clock_ms, local.now);
        self.phase = Phase::Resuming;
        Ok(())
    }

    fn on_vector(&self, vector: &Vector, local: &mut Local<'_>) -> Result<(), Ended> {
        adoption::check((&local.peers.region, &local.store.vector), (&self.peer, vector))
            .map_err(Ended::refused)?;
        local.peers.get(&self.peer)?.note_sent(vector.latest_time());
        Ok(())
    }

    fn resume(&mut self, local: &mut Local<'_>) -> Received<'static> {
        sometimes!("region: link resumes");
        local.peers.end_merge(self.link);
        self.phase = Phase::Streaming;
        Received::Resumed
    }

    fn parse<'m>(&self, bytes: &'m [u8], local: &mut Local<'_>) -> Result<Vec<Batch<'m>>, Ended> {
        let batches: Vec<_> =
            Input(bytes).items(|input| Batch::parse(input.text()?)).collect::<Option<_>>().ok_or(DAMAGED)?;
        local.peers.get(&self.peer)?.note_sent(batches.iter().map(|batch| batch.dot.time).max().unwrap_or(0));
        Ok(batches)
    }

    fn stage_batches(&self, bytes: &[u8], local: &mut Local<'_>) -> Result<Received<'static>, Ended> {
        let mut sections = Sections::default();
        for batch in self.parse(bytes, local)? {
            for section in Input(batch.body).items(|input| Section::read(input, batch.dot)) {
                sections.push(section.ok_or(DAMAGED)?);
            }
        }
        Ok(staged(sections.end(), local))
    }

    /// A slice of the last steps of a merge.
    pub fn compare(&mut self, local: &mut Local<'_>) -> Received<'static> {
        let mut removals = Sections::default();
        if let Phase::Committing(vector) = &mut self.phase {
            let commit = Record::Commit(local.store.staged_parts, std::mem::take(vector));
            local.peers.end_merge(self.link);
            self.phase = Phase::Streaming;
            return Received::Record(commit.encode().into_owned());
        }
        if let Phase::Comparing(import, vector) = &mut self.phase
            && !import.slice(local, &mut removals)
        {
            self.phase = Phase::Committing(std::mem::take(vector));
        }
        staged(removals.end(), local)
    }

    /// Acknowledges what has been applied, and asks for a merge when it is time.
    pub fn answer(&mut self, local: &mut Local<'_>, out: &mut Vec<u8>) -> Result<(), Ended> {
        self.acknowledge(local, out);
        if let Phase::Gap(number, since) = self.phase
            && self.may_merge(since, local)
        {
            (self.phase, local.peers.merging) = (Phase::Asked, Some(self.link));
            Message::WantMerge(number).write(out);
        }
        let state = self.state(local);
        local.peers.get(&self.peer)?.incoming.extend(state.map(|state| (self.link, state)));
        Ok(())
    }

    fn acknowledge(&mut self, local: &Local<'_>, out: &mut Vec<u8>) {
        let is_news = |dot: crate::Dot| dot.writer != local.peers.writer && !self.acknowledged.covers(dot);
        if local.now.mono >= self.ack_at || local.store.vector.dots().any(is_news) {
            let changes = local.store.vector.beyond(&self.acknowledged);
            self.acknowledged.join(&changes);
            self.ack_at = local.now.mono + HEARTBEAT;
            Message::Ack(local.now.wall.millis(), changes).write(out);
        }
    }

    fn may_merge(&self, since: Monotonic, local: &Local<'_>) -> bool {
        let mut others = local
            .peers
            .all
            .iter()
            .filter(|it| it.state() == State::Streaming && it.progress.region != self.peer);
        let is_free = local.peers.merging.is_none()
            && !local.store.has_pending_keys()
            && !local.store.has_staged_parts();
        is_free
            && local.may_apply
            && (others.all(|it| it.heartbeat_at > since + HEARTBEAT) || local.now.mono > since + CATCH_UP_MAX)
    }

    fn state(&self, local: &Local<'_>) -> Option<State> {
        match self.phase {
            _ if self.is_paused(local) => Some(State::Paused),
            Phase::Greeting(_) | Phase::Resuming => None,
            Phase::Streaming => Some(State::Streaming),
            _ => Some(State::Merging),
        }
    }
}

fn staged(sections: &[u8], local: &Local<'_>) -> Received<'static> {
    match sections {
        [] => Received::Nothing,
        _ => Received::Record(Record::Stage(local.store.staged_parts, sections).encode().into_owned()),
    }
}
