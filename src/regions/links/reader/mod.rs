//! The end of a link that receives batches. It returns records, which the engine must apply before the next call.

mod answering;

use seawall_base::time::Monotonic;
use seawall_base::{injected, sometimes};

use super::admission::{self, Side};
use super::merge::Import;
use super::message::{Message, Progress};
use super::notice::{Notice, Obstacle, Standing};
use super::peers::{HEARTBEAT, Local};
use super::relay::Needs;
use crate::format::codec::Input;
use crate::format::section::Sections;
use crate::format::{Batch, Section};
use crate::store::Record;
use crate::vector::Vector;

/// A link has caught up when it is behind by at most this much, or gets no closer.
const RECENT_MS: u64 = 1000;
/// An error of the sender is cut to this length.
const REASON_CHARS_MAX: usize = 400;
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
    /// All that arrives is dropped, until the sender has begun again.
    Rewinding,
    /// The sender has told of the gap with this number, at this time.
    Gap(u64, Monotonic),
    Asked,
    Staging(Box<Import>),
    /// All has come. The vector is that of the commit.
    Comparing(Box<Import>, Vector),
    /// With the least number of bytes by which the data grow.
    Committing(Vector, isize),
}

/// What only an extended link has.
#[derive(Default)]
struct Extension {
    theirs: Standing,
    needs: Needs,
    /// How much of the present frame has been handled, if the rest is still to come.
    handled_bytes: Option<usize>,
    /// The notices for clients that follow the batches which were returned last, and the offset behind them.
    passing: Vec<Vec<u8>>,
    passing_from: u64,
    told_extensions: Vector,
    sender_data_bytes: u64,
}

pub struct Reader {
    pub link: u64,
    peer: String,
    /// That of the sender.
    writer: u64,
    phase: Phase,
    acknowledged: Vector,
    ack_at: Monotonic,
    /// The lag at the last heartbeat, until the link has caught up.
    lag_ms: Option<u64>,
    extension: Option<Box<Extension>>,
}

impl Reader {
    pub fn new(peer: &str, local: &mut Local<'_>, out: &mut Vec<u8>) -> Reader {
        let (acknowledged, now) = (local.store.vector.clone(), local.now);
        Message::Hello(local.peers.writer, now.wall.millis(), acknowledged.clone()).write(out);
        Reader {
            link: local.peers.new_link(),
            peer: peer.to_owned(),
            writer: 0,
            phase: Phase::Greeting(now.mono),
            acknowledged,
            ack_at: now.mono,
            lag_ms: Some(u64::MAX),
            extension: None,
        }
    }

    /// [`Reader::new`] for a sender that knows notices.
    #[doc(hidden)]
    pub fn extended(peer: &str, local: &mut Local<'_>, out: &mut Vec<u8>) -> Reader {
        Notice::Standing(local.peers.standing(!local.keyspace.is_empty(), local.now.mono)).send(out);
        Reader { extension: Some(Box::default()), ..Reader::new(peer, local, out) }
    }

    /// Whether the last message has not been handled to its end. It must be passed again then.
    #[doc(hidden)]
    pub fn is_within_message(&self) -> bool {
        self.extension.as_ref().is_some_and(|it| it.handled_bytes.is_some())
    }

    /// Whether it waits for batches that other links bring. No message may be passed meanwhile.
    #[doc(hidden)]
    pub fn waits_for_others(&self, vector: &Vector) -> bool {
        self.extension.as_ref().is_some_and(|it| !it.needs.are_met(vector))
    }

    /// What the engine has to pass to clients once it has applied the last batches, for [`super::Passing::parse`].
    #[doc(hidden)]
    pub fn take_passing(&mut self) -> Vec<Vec<u8>> {
        self.extension.as_mut().map(|it| std::mem::take(&mut it.passing)).unwrap_or_default()
    }

    /// The least memory that the data will take after the present merge, as far as that is known. They take `data_bytes` now.
    #[doc(hidden)]
    pub fn least_result_bytes(&self, data_bytes: usize) -> usize {
        let of_sender = self.extension.as_ref().map_or(0, |it| it.sender_data_bytes as usize);
        match &self.phase {
            Phase::Staging(_) | Phase::Comparing(..) => of_sender,
            Phase::Committing(_, growth) => of_sender.max(data_bytes.saturating_add_signed(*growth)),
            _ => 0,
        }
    }

    pub fn is_merging(&self) -> bool {
        matches!(self.phase, Phase::Asked | Phase::Staging(_)) || self.is_comparing()
    }

    /// Whether [`Reader::compare`] has work. No message may be passed meanwhile.
    pub fn is_comparing(&self) -> bool {
        matches!(self.phase, Phase::Comparing(..) | Phase::Committing(..))
    }

    /// Whether nothing may be applied now.
    pub fn is_paused(&self, local: &Local<'_>) -> bool {
        !local.may_apply
            || local
                .peers
                .merging
                .is_some_and(|link| link != self.link && !injected!("region-links-run-in-merge"))
    }

    /// Must be called when a part of a frame has arrived. On a slow link, a frame can take longer than a starting region
    /// waits for a peer.
    #[doc(hidden)]
    pub fn note_progress(&self, local: &mut Local<'_>) {
        // A sender that refuses this server never gets beyond these phases.
        if self.lag_ms.is_some() && !matches!(self.phase, Phase::Greeting(_) | Phase::Resuming) {
            local.peers.note_contact(local.now.mono);
        }
    }

    pub fn on_message<'m>(
        &mut self,
        message: Message<'m>,
        local: &mut Local<'_>,
    ) -> Result<Received<'m>, Ended> {
        self.note_progress(local);
        match (message, &mut self.phase) {
            (Message::Hello(writer, clock_ms, vector), &mut Phase::Greeting(sent_at)) => {
                self.writer = writer;
                self.on_hello(clock_ms, &vector, sent_at, local)?
            }
            (Message::Batches(items), _) => return self.on_items(items, local),
            (_, Phase::Rewinding) => {}
            (Message::Resume, Phase::Resuming | Phase::Gap(..) | Phase::Asked) => {
                return Ok(self.resume(local));
            }
            (Message::Heartbeat(all), Phase::Streaming) => self.on_heartbeat(&all, local)?,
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
                local.peers.get(&self.peer)?.excludes_us = false;
                (Phase::Staging(Box::new(Import::new(seed, vector))), Received::MergeBegun)
            }
            (Message::Cells(hashes, parts, added), Phase::Staging(mut import)) => {
                let mut removals = Sections::default();
                import.compare_parts(parts, local, &mut removals).ok_or(DAMAGED)?;
                import.add_hashes(hashes);
                import.note_added(added, local);
                local.peers.merge_bytes = import.memory_bytes;
                (Phase::Staging(import), staged(&[removals.end(), added].concat(), local))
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
        let standing = self.extension.as_ref().map(|it| it.theirs);
        local.peers.membership.on_standing(standing);
        self.on_vector(vector, local)?;
        let own = &local.store.vector;
        if own.is_removed(&self.peer) && !admission::is_fresh(vector, own) {
            return Err(Ended::refused(admission::removal(&self.peer)));
        }
        let peer = local.peers.get(&self.peer)?;
        (peer.has_linked, peer.standing) = (!own.is_member(&self.peer), standing);
        peer.note_dialled(self.writer);
        peer.delay_ms = (local.now.mono - sent_at).min(5 * HEARTBEAT).as_millis() as i64 / 2;
        peer.note_clock(clock_ms, local.now);
        self.phase = Phase::Resuming;
        Ok(())
    }

    fn on_vector(&self, vector: &Vector, local: &mut Local<'_>) -> Result<(), Ended> {
        let has_keys = self.extension.as_ref().is_some_and(|it| it.theirs.has_keys);
        let own = Side {
            region: &local.peers.region,
            vector: &local.store.vector,
            has_keys: !local.keyspace.is_empty(),
        };
        if let Err(refusal) = admission::check(own, Side { region: &self.peer, vector, has_keys }) {
            local.peers.get(&self.peer)?.excludes_us = refusal.outsider.as_ref() == Some(&local.peers.region);
            return Err(Ended::refused(refusal.reason));
        }
        local.peers.get(&self.peer)?.note_sent(vector.latest_time());
        Ok(())
    }

    fn resume(&mut self, local: &mut Local<'_>) -> Received<'static> {
        sometimes!("region: link resumes");
        local.peers.end_merge(self.link);
        local.peers.get(&self.peer).into_iter().for_each(|peer| peer.excludes_us = false);
        self.phase = Phase::Streaming;
        Received::Resumed
    }

    /// This server has all that the sender had when it made the heartbeat.
    fn on_heartbeat(&mut self, all: &[Progress], local: &mut Local<'_>) -> Result<(), Ended> {
        local.peers.follow_members(&local.store.vector, local.now.mono);
        local.peers.on_heartbeat(&self.peer, self.link, all, local.now);
        let peer = local.peers.get(&self.peer)?;
        let lag_ms = peer.lag_ms(local.now);
        self.lag_ms = self.lag_ms.filter(|before| (RECENT_MS..*before).contains(&lag_ms)).map(|_| lag_ms);
        if self.lag_ms.is_none() {
            // A server of the first format serves from its start on.
            peer.caught_up = Some(self.extension.as_ref().is_none_or(|it| it.theirs.is_serving));
        }
        Ok(())
    }

    /// Handles the next batches of a frame, and the notices up to the batch after them.
    fn on_items<'m>(&mut self, items: &'m [u8], local: &mut Local<'_>) -> Result<Received<'m>, Ended> {
        let handled_bytes = self.extension.as_mut().and_then(|it| it.handled_bytes.take()).unwrap_or(0);
        let (mut input, mut batches) = (Input(items.get(handled_bytes..).ok_or(DAMAGED)?), Vec::new());
        while !input.0.is_empty() && !self.waits_for_others(&local.store.vector) {
            let mut rest = input;
            let item = rest.text().ok_or(DAMAGED)?;
            match Batch::parse(item) {
                // Clients must get a message before they see the writes that follow it.
                Some(_) if self.extension.as_ref().is_some_and(|it| !it.passing.is_empty()) => break,
                Some(_) if matches!(self.phase, Phase::Rewinding) => {}
                Some(batch) => batches.push(batch),
                None => self.on_notice(Notice::parse(item).ok_or(DAMAGED)?, local)?,
            }
            input = rest;
        }
        if let Some(extension) = self.extension.as_mut().filter(|_| !input.0.is_empty()) {
            extension.handled_bytes = Some(items.len() - input.0.len());
        }
        self.on_batches(batches, local)
    }

    fn on_batches<'m>(&self, batches: Vec<Batch<'m>>, local: &mut Local<'_>) -> Result<Received<'m>, Ended> {
        let Some(latest_time) = batches.iter().map(|batch| batch.dot.time).max() else {
            return Ok(Received::Nothing);
        };
        local.peers.get(&self.peer)?.note_sent(latest_time);
        match self.phase {
            Phase::Streaming => Ok(Received::Batches(batches)),
            Phase::Staging(_) => stage_batches(&batches, local),
            _ => Err("an unexpected message has arrived".into()),
        }
    }

    fn on_notice(&mut self, notice: Notice<'_>, local: &mut Local<'_>) -> Result<(), Ended> {
        let extension = self.extension.as_mut().ok_or(DAMAGED)?;
        match (notice, &self.phase) {
            (Notice::Standing(standing), phase) => {
                extension.theirs = standing;
                if !matches!(phase, Phase::Greeting(_)) {
                    local.peers.membership.on_standing(Some(standing));
                    local.peers.get(&self.peer)?.standing = Some(standing);
                }
            }
            (Notice::Refused(obstacle, why), _) => {
                local.peers.get(&self.peer)?.excludes_us = obstacle == Obstacle::ReaderIsOutside;
                let reason =
                    why.chars().take(REASON_CHARS_MAX).map(|it| if it.is_control() { ' ' } else { it });
                return Err(Ended { reason: reason.collect(), is_refused: obstacle != Obstacle::Passing });
            }
            (Notice::Rewound, Phase::Rewinding) => self.phase = Phase::Resuming,
            (_, Phase::Rewinding) => {}
            (Notice::Needs(needs), Phase::Streaming) => {
                extension.needs.add(needs, local.now.mono).ok_or(DAMAGED)?
            }
            (Notice::WantAck, _) => self.ack_at = local.now.mono,
            (Notice::Reports(reports), _) => local.peers.on_reports(self.link, reports),
            (Notice::DataBytes(bytes), _) => extension.sender_data_bytes = bytes,
            (Notice::Passing(offset, passing), Phase::Streaming) => {
                let mut bytes = Vec::new();
                passing.write(&mut bytes);
                extension.passing.push(bytes);
                extension.passing_from = offset.saturating_add(1);
            }
            // During a merge, a message would overtake the writes before it.
            (Notice::Passing(offset, _), _) => extension.passing_from = offset.saturating_add(1),
            (Notice::Unknown, _) => {}
            _ => return Err("an unexpected message has arrived".into()),
        }
        Ok(())
    }

    /// A slice of the last steps of a merge.
    pub fn compare(&mut self, local: &mut Local<'_>) -> Received<'static> {
        self.note_progress(local);
        let mut removals = Sections::default();
        if let Phase::Committing(vector, _) = &mut self.phase {
            let commit = Record::Commit(local.store.staged_parts, std::mem::take(vector));
            local.peers.end_merge(self.link);
            self.phase = Phase::Streaming;
            return Received::Record(commit.encode().into_owned());
        }
        if let Phase::Comparing(import, vector) = &mut self.phase
            && !import.slice(local, &mut removals)
        {
            self.phase = Phase::Committing(std::mem::take(vector), import.growth_bytes);
        }
        staged(removals.end(), local)
    }
}

fn stage_batches(batches: &[Batch<'_>], local: &Local<'_>) -> Result<Received<'static>, Ended> {
    let mut sections = Sections::default();
    for batch in batches {
        for section in Input(batch.body).items(|input| Section::read(input, batch.dot)) {
            sections.push(section.ok_or(DAMAGED)?);
        }
    }
    Ok(staged(sections.end(), local))
}

fn staged(sections: &[u8], local: &Local<'_>) -> Received<'static> {
    match sections {
        [] => Received::Nothing,
        _ => Received::Record(Record::Stage(local.store.staged_parts, sections).encode().into_owned()),
    }
}
