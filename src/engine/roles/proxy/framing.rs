//! Makes frames of a forwarded session's output, and notes of the frames that must outlast this primary.

use seawall_base::time::Monotonic;
use seawall_base::{injected, tuned};
use seawall_ha::proxy::{Acknowledgements, Change, Flags, LinkInput, Note, write_frames};

use super::forwarded::{Awaited, Stage};
use super::forwarding::{Forwarding, has_old_position, link_of};
use super::restoring::write_settings;
use super::upkeep::release;
use crate::Engine;
use crate::activity::Activity;

/// An acknowledgement that releases this much gets a note of its own. Less waits for the next write or renewal.
const RELEASED_BYTES_MIN: usize = 64 << 10;
/// After a large note, the shared buffer is shrunk to this size.
const KEPT_BYTES: usize = 256 << 10;

/// Whether a frame is logged.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Logging {
    None,
    /// Its request has had effects, and they are the last batch.
    InLastBatch,
    /// The same, but the reply comes in a later frame.
    Incomplete,
}

impl Forwarding<'_> {
    /// Appends the frames that the connection has not sent yet, with the messages that have come for its client.
    pub fn take_frames(&mut self, out: &mut Vec<u8>) {
        let session = self.session();
        let is_released = session.blocked.is_none() && session.closing.is_none();
        if is_released && link_of(session).awaits(Awaited::Unblocking) {
            self.end_blocked(None);
        }
        let link = self.link();
        if !link.frames.is_empty() {
            out.append(&mut std::mem::take(&mut link.frames));
        }
        // Messages follow the reply of a script or a job.
        if link.pending.is_none() || self.session().blocked.is_some() {
            self.send_messages(&mut Vec::new(), out);
        }
    }

    /// Makes a frame of some output that answers no request and of the outbox, if there is anything to tell.
    pub(super) fn send_messages(&mut self, output: &mut Vec<u8>, out: &mut Vec<u8>) {
        if self.link().stage != Stage::Serving {
            // The end of the restoration sends all messages that the client lacks.
            self.session().outbox = Vec::new();
        } else if !output.is_empty()
            || !self.session().outbox.is_empty()
            || has_old_position(self.engine, self.client)
        {
            self.write_frame(Flags::NONE, output, Logging::None, out);
        }
    }

    /// Appends the last frame of a session whose input cannot be parsed.
    pub fn refuse_input(&mut self, mut error: Vec<u8>, out: &mut Vec<u8>) {
        self.take_frames(out);
        match self.link().stage {
            Stage::Serving => {
                self.write_frame(Flags::ANSWERS.with(Flags::LAST, true), &mut error, Logging::None, out)
            }
            _ => drop(self.close()),
        }
    }

    /// Appends the last frame of a session whose unanswered requests belong elsewhere. It tells no change, so the proxy
    /// keeps the session as it was before.
    pub(super) fn write_redirection(&mut self, slot: Option<u16>, out: &mut Vec<u8>) {
        let mut changes = Vec::new();
        Change::Redirected(slot).write(&mut changes);
        write_frames(out, Flags::NONE, &[], &changes);
        self.link().allow_next_link();
    }

    /// Appends a frame with some output, the outbox, and all changes of the session since the last one.
    pub(super) fn write_frame(
        &mut self,
        flags: Flags,
        output: &mut Vec<u8>,
        logging: Logging,
        out: &mut Vec<u8>,
    ) {
        self.add_changes();
        let (session, start) = (self.session(), out.len());
        if !session.outbox.is_empty() {
            output.append(&mut std::mem::take(&mut session.outbox));
        }
        let link = link_of(session);
        write_frames(out, flags, output, &link.changes);
        output.clear();
        link.changes = Vec::new();
        match logging {
            Logging::InLastBatch if link.is_joining => {
                link.unlogged.hold();
                link.unlogged.push(&out[start..]);
            }
            Logging::None if !(flags.has(Flags::ANSWERS) && self.completes_note()) => {
                self.link().unlogged.push(&out[start..])
            }
            logging => self.log(&out[start..], logging == Logging::Incomplete),
        }
        if flags.has(Flags::LAST) && self.link().stage != Stage::Left {
            // The frame is lost if the link is reset while the proxy still sends. Its request must not run again.
            let name = self.link().name;
            self.engine.proxies.closed.insert(name, "it has got its last reply");
            self.link().allow_next_link();
        }
    }

    fn add_changes(&mut self) {
        let Engine { sessions, proxies, accounts, .. } = &mut *self.engine;
        let (session, count) = (&mut sessions[self.client], proxies.table.message_count());
        proxies.text.clear();
        write_settings(session, accounts, &mut proxies.text);
        let (is_subscribed, link) = (session.subscriptions.is_some(), link_of(session));
        if link.settings != proxies.text {
            link.settings.clone_from(&proxies.text);
            Change::Settings(&link.settings).write(&mut link.changes);
        }
        if is_subscribed && link.messages.replace(count) != Some(count) {
            Change::Messages(count).write(&mut link.changes);
        }
    }

    /// Whether the table says that this reply is missing, and a note of its own can add it now.
    fn completes_note(&mut self) -> bool {
        let name = self.link().name;
        let engine = &mut *self.engine;
        let completes = engine.proxies.table.is_incomplete(name)
            && engine.is_serving_group()
            && engine.may_run_since_tick(Activity::LazyExpiry);
        if completes {
            engine.effects.mark_batch();
        }
        completes
    }

    /// Notes in the last batch that a request has had effects, whose reply is not known yet.
    pub(super) fn log_as_incomplete(&mut self) {
        self.log(&[], true);
    }

    /// Adds a note to the last batch, with these frames and all earlier ones that the proxy may lack.
    pub(super) fn log(&mut self, frames: &[u8], is_incomplete: bool) {
        let is_serving = self.engine.is_serving_group();
        let Engine { sessions, proxies, effects, .. } = &mut *self.engine;
        let link = link_of(&mut sessions[self.client]);
        if link.stage == Stage::Left || !is_serving {
            return;
        }
        let (name, acknowledged) = (link.name, link.unlogged.acknowledged());
        link.unlogged.push_logged(frames, |start, bytes| {
            let acknowledged = if injected!("release-before-acknowledgement") { start } else { acknowledged };
            let note = Note::Frames { name, acknowledged, start, is_incomplete, bytes };
            proxies.text.clear();
            note.write(&mut proxies.text);
            if injected!("note-in-own-batch") {
                effects.mark_batch();
            }
            effects.extend_last_batch(&[b"PING", &proxies.text]);
            proxies.table.apply(note);
        });
        proxies.text.clear();
        proxies.text.shrink_to(KEPT_BYTES);
        self.engine.note_write(self.client);
    }

    /// Takes what has come on the link beside requests.
    pub fn on_input(&mut self, LinkInput { acknowledged, resume }: LinkInput, now: Monotonic) {
        let link = self.link();
        let (name, had_gap) = (link.name, link.unlogged.has_gap());
        link.unlogged.acknowledge(acknowledged);
        let (position, is_gap_closed) = (link.unlogged.acknowledged(), had_gap && !link.unlogged.has_gap());
        if is_gap_closed && self.session().waiting {
            self.engine.wake(self.client);
        }
        let bytes_min =
            if self.engine.proxies.is_full_for(name.proxy) { 1 } else { tuned!(RELEASED_BYTES_MIN, 1..=500) };
        if self.engine.proxies.table.releasable_bytes(name, position) >= bytes_min {
            let mut list = Vec::new();
            Acknowledgements::write(&mut list, name.connection, position);
            release(self.engine, name.proxy, &list, now);
        }
        resume.into_iter().for_each(|resume| self.begin_restoring(resume));
    }
}
