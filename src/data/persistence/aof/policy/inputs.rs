//! The policy's inputs except for rewrites: effects, results of writes and syncs, time, parameters.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::actions::{Action, Fsync, Rewrite, Settings, Written};
use super::gather::Ended;
use super::state::{AofPolicy, Portions, State};

/// Time between a failed write and the next attempt.
const WRITE_RETRY: Duration = Duration::from_secs(1);

impl AofPolicy {
    /// Atomic batches of effects were added to the pending ones; `bytes` is their total length.
    pub fn on_effects(&mut self, now: Monotonic, bytes: u64, out: &mut Vec<Action>) {
        if self.collects() && bytes > 0 {
            self.accepted += bytes;
            self.exposed.get_or_insert(now);
        }
        self.pump(now, out);
    }

    /// A checksum or a replication offset was added. No reply tells of it, so with `everysec` none waits for it.
    #[doc(hidden)]
    pub fn on_annotation(&mut self, now: Monotonic, bytes: u64, out: &mut Vec<Action>) {
        let holds_nothing = self.acknowledged == self.accepted && self.fsync() == super::Fsync::EverySecond;
        self.on_effects(now, bytes, out);
        if holds_nothing && matches!(self.state, State::On) && self.acknowledged < self.accepted {
            self.acknowledged = self.accepted;
            out.push(Action::Acknowledge { through: self.accepted });
        }
    }

    /// The requested write has ended.
    pub fn on_written(&mut self, now: Monotonic, wanted: u64, written: Written, out: &mut Vec<Action>) {
        let (bytes, error) = match written {
            Written::All => (wanted, None),
            Written::Portion { bytes } => return self.on_portion(now, bytes, out),
            Written::Part { bytes, error } => (bytes, Some(error)),
        };
        self.written += bytes;
        self.log_bytes += bytes;
        self.portions = Portions::None;
        self.postponed = None;
        self.write_retry = None;
        match error {
            None if matches!(self.state, State::On | State::Switching { is_sound: true }) => self.accept(out),
            None => {}
            Some(error) => self.on_write_error(now, error, out),
        }
        self.pump(now, out);
    }

    /// A part was written. Other tasks run now, and nothing else may happen to the file meanwhile.
    fn on_portion(&mut self, now: Monotonic, bytes: u64, out: &mut Vec<Action>) {
        if self.portions == Portions::None {
            self.is_prompt = self.acknowledged <= self.written;
            sometimes!("aof: write in portions");
        }
        self.written += bytes;
        self.log_bytes += bytes;
        self.portions = Portions::Rest;
        out.push(Action::GoOn);
        self.acknowledge(now, out);
    }

    /// Other tasks have run.
    pub fn on_turn(&mut self, now: Monotonic, out: &mut Vec<Action>) {
        if self.portions == Portions::Rest {
            self.portions = Portions::Next;
        }
        self.pump(now, out);
    }

    fn on_write_error(&mut self, now: Monotonic, error: String, out: &mut Vec<Action>) {
        match self.state {
            State::Fresh { .. } => self.fail_fresh(now, out),
            _ if self.settings.fsync == Fsync::Always && !self.waits_for_space => self.exit(error, out),
            State::Closing { reopen } => self.close(reopen, out),
            _ => {
                // Replies wait for this write.
                let wait = if self.waits_for_space { WRITE_RETRY / 20 } else { WRITE_RETRY };
                self.write_retry = Some(now + wait);
                sometimes!("aof: failed write is tried again");
                self.refuse(error, out);
            }
        }
    }

    /// A sync has ended. On success, `result` is the number of bytes that were written after it was requested
    /// but before it began. A sync of a file that is no longer written to is ignored.
    pub fn on_synced(
        &mut self,
        now: Monotonic,
        ticket: u64,
        result: Result<u64, String>,
        out: &mut Vec<Action>,
    ) {
        let Some(running) = self.running.take_if(|running| running.ticket == ticket) else { return };
        match result {
            Ok(since) if matches!(self.state, State::Fresh { .. }) => {
                self.fresh_synced = self.fresh_synced.max(running.through + since);
            }
            Ok(since) => {
                let through = running.through + since;
                self.gather(now, through, out);
                self.synced = self.synced.max(through);
                if self.synced >= self.accepted {
                    self.exposed = None;
                }
            }
            Err(error) => {
                self.exposed = running.exposed.or(self.exposed);
                self.on_sync_error(now, error, out);
            }
        }
        self.pump(now, out);
    }

    /// After a successful sync, decides whether the next one waits.
    fn gather(&mut self, now: Monotonic, through: u64, out: &mut Vec<Action>) {
        if self.state != State::On || self.fsync() != Fsync::Always {
            return;
        }
        let ended = Ended {
            lasted: now - self.synced_at,
            covered: through.saturating_sub(self.synced),
            pending: self.accepted.saturating_sub(through),
            accepted: self.accepted,
        };
        if let Some(at) = self.gather.on_synced(now, ended) {
            out.push(Action::TickAt(at));
            sometimes!("aof: sync waits for more writers");
        }
    }

    fn on_sync_error(&mut self, now: Monotonic, error: String, out: &mut Vec<Action>) {
        self.cut_back(out);
        match self.state {
            State::Fresh { .. } => self.fail_fresh(now, out),
            _ if self.settings.fsync == Fsync::Always => self.exit(error, out),
            State::Closing { reopen } => self.close(reopen, out),
            State::Switching { .. } if self.rewriting => {
                // The new base will contain what this file may have lost. Later effects stay pending until
                // then.
                self.state = State::Switching { is_sound: false };
                sometimes!("aof: sync fails while a rewrite switches files");
                self.refuse(error, out);
            }
            State::On | State::Switching { .. } => {
                self.refuse(error, out);
                self.start_over(out);
                sometimes!("aof: failed sync needs a rewrite");
            }
            State::Off | State::Waiting { .. } => {}
        }
    }

    /// Truncates what was not synced. With `appendfsync no` it is not known how much that is, and most of it
    /// is durable.
    fn cut_back(&self, out: &mut Vec<Action>) {
        let durable = match self.state {
            State::On | State::Switching { .. } | State::Closing { .. } => self.synced,
            State::Fresh { .. } => self.fresh_synced,
            State::Off | State::Waiting { .. } => return,
        };
        let bytes = self.written.saturating_sub(durable);
        if self.settings.fsync != Fsync::No && bytes > 0 {
            out.push(Action::CutBack { bytes });
        }
    }

    /// Time has passed. Must be called at least ten times a second.
    pub fn on_tick(&mut self, now: Monotonic, out: &mut Vec<Action>) {
        if self.wants_rewrite() && self.rewrite_retry.is_none_or(|at| at <= now) {
            self.asked = true;
            out.push(Action::StartRewrite(Rewrite::Beside));
        }
        self.pump(now, out);
    }

    /// All effects so far have to become durable without delay, with this many bytes that are about to come.
    #[doc(hidden)]
    pub fn sync_soon(&mut self, pending_bytes: u64) {
        self.urgent = self.accepted + pending_bytes;
    }

    /// Parameters have changed.
    pub fn on_settings(&mut self, now: Monotonic, settings: Settings, out: &mut Vec<Action>) {
        self.settings = settings;
        self.pump(now, out);
    }

    /// `is_hurried` means that the node is shutting down. Then everything must become durable first, whatever
    /// `appendfsync` is, and a failed write is tried again at once. False: the node continues to run.
    pub fn set_hurried(&mut self, now: Monotonic, is_hurried: bool, out: &mut Vec<Action>) {
        self.is_hurried = is_hurried;
        if is_hurried {
            self.write_retry = None;
        }
        self.pump(now, out);
    }

    /// `appendonly yes`.
    pub fn turn_on(&mut self, now: Monotonic, out: &mut Vec<Action>) {
        match &mut self.state {
            State::Off => self.state = State::Waiting { promised: false },
            State::Closing { reopen } => *reopen = true,
            _ => {}
        }
        self.pump(now, out);
    }

    /// `appendonly no`.
    pub fn turn_off(&mut self, now: Monotonic, out: &mut Vec<Action>) {
        if self.rewriting || self.asked || matches!(self.state, State::Fresh { .. }) {
            out.push(Action::AbandonRewrite);
        }
        sometimes!("aof: is turned off during a rewrite", self.rewriting);
        self.rewriting = false;
        self.asked = false;
        self.rewrite_retry = None;
        self.rewrite_failures = 0;
        match self.state {
            State::Off => {}
            State::On | State::Switching { is_sound: true } => self.state = State::Closing { reopen: false },
            State::Closing { .. } => self.state = State::Closing { reopen: false },
            _ => self.close(false, out),
        }
        self.pump(now, out);
    }
}
