//! The state of the policy, and transitions that several inputs share.

use std::time::Duration;

use seawall_base::time::Monotonic;

use super::actions::{Action, Fsync, Rewrite, Settings};
use super::gather::Gather;

/// `everysec`: how long a write waits for a running sync, and the maximum age of acknowledged effects that
/// are not durable.
pub(super) const EXPOSURE_MAX: Duration = Duration::from_secs(2);
/// `everysec`: writes are admitted until this long before their replies would have to wait. It is the time for them to run.
const ADMISSION_MARGIN: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum State {
    Off,
    Closing {
        /// Whether the AOF is turned on again afterwards.
        reopen: bool,
    },
    Waiting {
        /// Whether the AOF was in force before. Then writes are refused and replies wait.
        promised: bool,
    },
    Fresh {
        promised: bool,
    },
    On,
    Switching {
        /// Whether no sync of the old file has failed.
        is_sound: bool,
    },
}

/// The progress of a write that is done in portions, between which other tasks run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Portions {
    /// There is no such write.
    None,
    /// Other tasks must run first.
    Rest,
    /// The next portion may be written.
    Next,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Running {
    pub(super) ticket: u64,
    /// The position up to which effects are durable if the sync succeeds.
    pub(super) through: u64,
    /// When the oldest of these effects was accepted.
    pub(super) exposed: Option<Monotonic>,
}

/// The state of the AOF. Each input adds the resulting actions to `out`. The module [`policy`](super)
/// explains the rules.
#[derive(Debug)]
pub struct AofPolicy {
    pub(super) settings: Settings,
    pub(super) state: State,
    /// Whether a rewrite of kind `Beside` is running. Only in On and Switching.
    pub(super) rewriting: bool,
    /// Whether a rewrite was requested and has neither begun nor failed yet.
    pub(super) asked: bool,
    pub(super) accepted: u64,
    pub(super) written: u64,
    pub(super) synced: u64,
    pub(super) acknowledged: u64,
    /// The position of the last rewrite's snapshot.
    pub(super) boundary: u64,
    /// In Fresh: the position that is durable once the new files are in force.
    pub(super) fresh_synced: u64,
    /// Replies up to this position were sent without a promise, because the AOF was not in force. It is fully
    /// in force when this position is durable.
    pub(super) promised_from: u64,
    pub(super) running: Option<Running>,
    pub(super) ticket: u64,
    /// When the oldest effects were accepted that are neither durable nor covered by the running sync.
    pub(super) exposed: Option<Monotonic>,
    pub(super) synced_at: Monotonic,
    pub(super) gather: Gather,
    pub(super) portions: Portions,
    /// The ticket of the write that another thread is doing.
    pub(super) delegated: Option<u64>,
    /// Whether the effects that are being written in portions were not acknowledged when the write began.
    pub(super) is_prompt: bool,
    /// Whether clients that only read need no acknowledgement, see [`AofPolicy::spares_readers`].
    pub(super) spares_readers: bool,
    /// Since when a write has been waiting for a sync.
    pub(super) postponed: Option<Monotonic>,
    pub(super) error: Option<String>,
    /// While writes are refused: the position behind the last effect of a client's write.
    pub(super) refused_from: u64,
    pub(super) write_retry: Option<Monotonic>,
    pub(super) rewrite_retry: Option<Monotonic>,
    pub(super) rewrite_failures: u32,
    /// Total size of the AOF's files.
    pub(super) log_bytes: u64,
    /// The value of `log_bytes` after the last rewrite, or at the start.
    pub(super) base_bytes: u64,
    /// The cold values that a replay of the writes since the last rewrite would fetch and spill again.
    pub(super) refetched_bytes: u64,
    /// What the next base is expected to take, where that is known to be more than the last one.
    pub(super) next_base_bytes: u64,
    pub(super) delayed_syncs: u64,
    pub(super) has_exited: bool,
    /// Whether the node is shutting down. Then writes are synced at once.
    pub(super) is_hurried: bool,
    /// Effects up to this position are synced as soon as they are written, whatever `appendfsync` is.
    pub(super) urgent: u64,
    /// The error of the next failed write is a lack of space, and that write is tried again under any `appendfsync`.
    #[doc(hidden)]
    pub waits_for_space: bool,
}

impl AofPolicy {
    /// The policy for an AOF that is off.
    pub fn off(settings: Settings) -> AofPolicy {
        AofPolicy {
            settings,
            state: State::Off,
            rewriting: false,
            asked: false,
            accepted: 0,
            written: 0,
            synced: 0,
            acknowledged: 0,
            boundary: 0,
            fresh_synced: 0,
            promised_from: 0,
            running: None,
            ticket: 0,
            exposed: None,
            synced_at: Monotonic::default(),
            gather: Gather::default(),
            portions: Portions::None,
            delegated: None,
            is_prompt: false,
            spares_readers: false,
            postponed: None,
            error: None,
            refused_from: 0,
            write_retry: None,
            rewrite_retry: None,
            rewrite_failures: 0,
            log_bytes: 0,
            base_bytes: 0,
            refetched_bytes: 0,
            next_base_bytes: 0,
            delayed_syncs: 0,
            has_exited: false,
            is_hurried: false,
            urgent: 0,
            waits_for_space: false,
        }
    }

    /// The policy for an AOF that was loaded or created, with an open increment. `base_bytes` is the size of
    /// its base, `log_bytes` that of all its files.
    pub fn on(now: Monotonic, settings: Settings, base_bytes: u64, log_bytes: u64) -> AofPolicy {
        AofPolicy { state: State::On, synced_at: now, base_bytes, log_bytes, ..AofPolicy::off(settings) }
    }

    /// Whether effects must be passed to the AOF.
    pub fn collects(&self) -> bool {
        matches!(self.state, State::On | State::Switching { .. } | State::Fresh { .. })
    }

    /// The error because of which writes are refused, if they are.
    pub fn refusal(&self) -> Option<&str> {
        self.error.as_deref()
    }

    /// The position after all effects. A reply that is made now must wait for it.
    pub fn accepted(&self) -> u64 {
        self.accepted
    }

    /// The last acknowledged position.
    pub fn acknowledged(&self) -> u64 {
        self.acknowledged
    }

    /// Whether a client that has written nothing since the last acknowledgement need not wait for the next
    /// one.
    pub fn spares_readers(&self) -> bool {
        self.spares_readers
    }

    /// The position up to which effects are known to be durable (WAITAOF).
    pub fn synced(&self) -> u64 {
        self.synced
    }

    /// The size of the AOF's files, now and after the last rewrite (INFO).
    pub fn sizes(&self) -> (u64, u64) {
        (self.log_bytes, self.base_bytes)
    }

    /// Number of bytes that are not written yet (INFO `aof_buffer_length`).
    pub fn held(&self) -> u64 {
        self.accepted - self.written
    }

    /// How often a write was done during a sync, because it had waited too long (INFO `aof_delayed_fsync`).
    pub fn delayed_syncs(&self) -> u64 {
        self.delayed_syncs
    }

    /// Whether a sync is running (INFO `aof_pending_bio_fsync`).
    pub fn is_syncing(&self) -> bool {
        self.running.is_some()
    }

    /// Whether the AOF was turned on but is not in force yet. Until then it promises no durability.
    pub fn is_beginning(&self) -> bool {
        matches!(self.state, State::Waiting { promised: false } | State::Fresh { promised: false })
    }

    /// Whether the AOF is off, and its last write has ended.
    pub fn is_off(&self) -> bool {
        self.state == State::Off
    }

    /// Whether an AOF in force has effects that are not durable yet.
    pub fn has_unsynced(&self) -> bool {
        self.is_in_force() && self.synced < self.accepted
    }

    /// Whether the effects of [`AofPolicy::sync_soon`] are durable, or no AOF promises that.
    #[doc(hidden)]
    pub fn has_synced_urgent(&self) -> bool {
        self.synced >= self.urgent || self.is_off() || self.is_beginning()
    }

    /// Whether a start would load what is written now.
    pub fn is_in_force(&self) -> bool {
        matches!(self.state, State::On | State::Switching { .. })
    }

    /// The kind of rewrite that can begin now; `None` if none can.
    pub fn rewrite_kind(&self) -> Option<Rewrite> {
        match self.state {
            State::On if self.rewriting => None,
            // Even if writes to the file fail. They must be completed anyway, in case the rewrite fails too.
            State::On => Some(Rewrite::Beside),
            State::Waiting { .. } => Some(Rewrite::Fresh),
            _ => None,
        }
    }

    /// Whether the AOF is not fully in force yet: a rewrite must begin, or a sync must end (INFO
    /// `aof_rewrite_scheduled`).
    pub fn is_pending(&self) -> bool {
        let is_settling = self.synced < self.promised_from && self.settings.fsync != Fsync::No;
        match self.state {
            State::Waiting { .. } | State::Closing { reopen: true } => true,
            State::On | State::Switching { .. } => is_settling,
            _ => false,
        }
    }

    /// The value of `appendfsync` that applies now: during a rewrite, syncs may be suspended.
    pub(super) fn fsync(&self) -> Fsync {
        let is_suspended = self.settings.no_fsync_on_rewrite
            && (self.rewriting || matches!(self.state, State::Fresh { .. }));
        if is_suspended { Fsync::No } else { self.settings.fsync }
    }

    /// Whether effects have been without durability for too long.
    pub(super) fn is_exposed(&self, now: Monotonic) -> bool {
        self.exposed_since().is_some_and(|since| now - since >= EXPOSURE_MAX)
    }

    #[inline]
    fn exposed_since(&self) -> Option<Monotonic> {
        self.running.and_then(|running| running.exposed).or(self.exposed)
    }

    /// Whether a write must wait before it runs, because its reply would have to wait for a late sync. A client that gave
    /// up on that reply would send the write again, and it would run twice.
    #[inline]
    pub fn delays_writes(&self, now: Monotonic) -> bool {
        self.exposed_since().is_some_and(|since| now >= since + (EXPOSURE_MAX - ADMISSION_MARGIN))
            && self.is_in_force()
            && self.fsync() == Fsync::EverySecond
    }

    /// Whether writes are refused, and all from before that have been acknowledged. The later effects are those that no
    /// refusal stops, such as expiries and changes of users. If replies waited for them, even reads would hang.
    pub(super) fn has_only_unrefusable_effects(&self) -> bool {
        let is_refusing = self.error.is_some() && self.settings.fsync != Fsync::Always;
        is_refusing && self.acknowledged >= self.refused_from
    }

    /// A long script, or its transaction, has begun before writes were refused, and has written.
    /// Its reply has to wait for the disk like any other.
    #[doc(hidden)]
    pub fn on_write_despite_refusal(&mut self) {
        self.refused_from = u64::MAX;
    }

    pub(super) fn refuse(&mut self, error: String, out: &mut Vec<Action>) {
        if self.error.replace(error.clone()).is_none() {
            self.refused_from = self.accepted;
            out.push(Action::Refuse { error });
        }
    }

    pub(super) fn accept(&mut self, out: &mut Vec<Action>) {
        if self.error.take().is_some() {
            out.push(Action::Accept);
        }
    }

    pub(super) fn exit(&mut self, error: String, out: &mut Vec<Action>) {
        self.has_exited = true;
        out.push(Action::Exit { error });
    }

    /// Stops writing to the current file and syncing it.
    pub(super) fn leave_file(&mut self, out: &mut Vec<Action>) {
        self.running = None;
        self.forget_write();
        self.discard(self.accepted - self.written, out);
    }

    fn forget_write(&mut self) {
        self.write_retry = None;
        self.postponed = None;
        self.delegated = None;
        self.portions = Portions::None;
    }

    pub(super) fn discard(&mut self, bytes: u64, out: &mut Vec<Action>) {
        if bytes > 0 {
            self.written += bytes;
            out.push(Action::Discard { bytes });
        }
    }

    pub(super) fn next_file(&mut self, out: &mut Vec<Action>) {
        debug_assert!(
            self.written >= self.boundary,
            "effects that the new base contains would be applied twice"
        );
        debug_assert!(self.running.is_none(), "a sync of the old file would count for the new one");
        self.state = State::On;
        self.forget_write();
        out.push(Action::NextFile);
        self.accept(out);
    }

    pub(super) fn close(&mut self, reopen: bool, out: &mut Vec<Action>) {
        self.leave_file(out);
        self.accept(out);
        self.state = if reopen { State::Waiting { promised: false } } else { State::Off };
    }
}
