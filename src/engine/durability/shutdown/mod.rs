//! SHUTDOWN, SIGTERM and SIGINT: how the node ends without losing acknowledged writes.
//!
//! This module only decides what to do next. `node/shutdown.rs` does it.
//!
//! ```text
//! Serving ──asked──► CatchingUp ──replicas have all, or timeout──► Saving ──► Closing ──AOF durable──► Over
//!    ▲                   │                                           │           │
//!    └────── ABORT ──────┴──────── ABORT, or failure without FORCE ──┴───────────┘
//! ```
//!
//! Writes wait from *CatchingUp* to the end. Several clients and signals may ask for the same shutdown. As in
//! Redis, the first one decides whether the data is saved. A later one can only make the shutdown end sooner:
//! NOW does not wait for replicas, FORCE ignores failures, and NOSAVE does not wait for a script that never
//! ends, nor for the first rewrite of an AOF (`first_rewrite.rs`).
//!
//! With FAILOVER a primary first lets a replica take over (`failover.rs`), and then begins to catch up.

mod confirming;
mod failover;
mod first_rewrite;
mod stepping;

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use seawall_config::Config;

/// If no save follows, the shutdown waits at most this long until an aborted save has cleaned up its file.
const CLEARING_MAX: Duration = Duration::from_secs(1);

/// The options of SHUTDOWN.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Shutdown {
    /// Whether to save the data first. `None`: only if there are save points.
    pub save: Option<bool>,
    /// Do not wait for replicas.
    pub now: bool,
    /// End even if the data cannot be saved.
    pub force: bool,
}

/// The options of SHUTDOWN that keep the deployment available.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Safeguards {
    /// Let a replica take over first.
    pub failover: bool,
    /// Do not end as a primary with slots, unless forced.
    pub safe: bool,
}

impl Safeguards {
    /// What `shutdown-on-sigint` or `shutdown-on-sigterm` asks for.
    pub fn on_signal(config: &Config, is_interrupt: bool) -> Safeguards {
        let wanted =
            config.get(&[if is_interrupt { &b"shutdown-on-sigint"[..] } else { b"shutdown-on-sigterm" }]);
        let words = wanted.first().map_or(&b""[..], |(_, words)| words);
        let has = |word: &[u8]| words.split(|byte| *byte == b' ').any(|given| given == word);
        Safeguards { failover: has(b"failover"), safe: has(b"safe") }
    }
}

/// The stages of a shutdown.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Phase {
    #[default]
    Serving,
    /// The sentinels are asked for a failover, last at this time. Writes run, and their replies wait for the replicas.
    AskingSentinels(Option<Monotonic>),
    /// No replica in the cluster is in sync yet.
    ChoosingReplica,
    /// A replica in the cluster was told at this time to take over.
    Electing(Monotonic),
    /// The sentinels have promoted a replica, and the configuration file does not name it yet.
    HandedOver,
    CatchingUp,
    Saving,
    /// The data has been saved, or need not be.
    Saved,
    Closing,
    Over,
    Failed,
}

impl Phase {
    fn is_failover(self) -> bool {
        matches!(self, Phase::AskingSentinels(_) | Phase::ChoosingReplica | Phase::Electing(_))
    }
}

/// Which of the writes that were accepted during a shutdown may be acknowledged to their clients.
#[derive(Clone, Copy, Debug)]
struct Confirmed {
    /// Those up to this offset of the replication stream.
    offset: u64,
    /// The offset after the last write.
    written: u64,
    /// The number of replicas that were online when the shutdown began. `None` once one has left: it may be promoted
    /// later, so the others can confirm nothing more.
    replicas: Option<usize>,
}

/// The shutdown's own attempt to put the AOF into force (`first_rewrite.rs`).
#[derive(Clone, Copy, Debug, Default)]
enum FirstRewrite {
    #[default]
    Unasked,
    /// With the number of rewrites until then.
    Asked {
        begun_before: u64,
    },
    GivenUp,
}

/// The state of the shutdown under way, if there is one.
#[derive(Clone, Copy, Debug, Default)]
pub struct ShutdownState {
    phase: Phase,
    how: Shutdown,
    /// SAFE was asked for.
    is_safe: bool,
    /// Until then a replica that was told to take over may win. Writes must wait that long, even after ABORT.
    election_until: Option<Monotonic>,
    /// How long to wait for replicas (`shutdown-timeout`). `deadline` is when that ends.
    patience: Duration,
    deadline: Monotonic,
    /// A signal has asked for the shutdown.
    is_signalled: bool,
    /// A task of the node is carrying out the shutdown.
    has_task: bool,
    /// When the save under way was aborted.
    clearing_since: Option<Monotonic>,
    /// The offset that replicas must reach: all that was written before writes began to wait.
    written: u64,
    /// The replication offset after the last REPLCONF GETACK.
    asked_at: Option<u64>,
    /// Exists if writes were accepted after the shutdown began.
    confirmed: Option<Confirmed>,
    first_rewrite: FirstRewrite,
}

/// What the next step depends on.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Situation {
    /// The current time.
    pub now: Monotonic,
    /// A replica lacks writes.
    pub is_replica_behind: bool,
    /// A script has not finished. The data must not be saved in the middle of it.
    pub is_script_running: bool,
    /// The data is incomplete, as it is being loaded. A save would replace a complete file.
    pub is_loading: bool,
    /// A save or an AOF rewrite is under way.
    pub is_saving: bool,
    /// There are save points.
    pub saves_by_itself: bool,
    /// `appendonly yes` is set, but the AOF does not hold the data yet.
    pub is_aof_incomplete: bool,
}

/// What the node has to do next.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ShutdownStep {
    /// Call `step` again soon.
    Wait,
    /// Write the role into the configuration file, if there is one, and call `step` again.
    SaveRole,
    /// Abort the save under way, and call `step` again soon.
    AbortSave,
    /// Save the data, then report the outcome to [`ShutdownState::on_saved`].
    Save,
    /// Make the AOF durable, then report the outcome to [`ShutdownState::on_closed`].
    CloseAof,
    /// End the process.
    End,
    /// The shutdown has failed. Continue to serve.
    Fail,
    /// Do nothing: the shutdown was aborted.
    Nothing,
}

impl ShutdownState {
    /// Whether a shutdown is under way.
    pub fn is_under_way(&self) -> bool {
        self.phase != Phase::Serving
    }

    /// Whether the node ends even if data cannot be saved (FORCE).
    pub fn is_forced(&self) -> bool {
        self.how.force
    }

    /// Whether the sentinels are being asked for a failover.
    pub fn asks_sentinels(&self) -> bool {
        matches!(self.phase, Phase::AskingSentinels(_))
    }

    fn may_wait(&self, now: Monotonic) -> bool {
        !self.how.now && now < self.deadline
    }

    /// How much longer the shutdown waits for replicas. `None` if none is under way.
    pub fn time_left(&self, now: Monotonic) -> Option<Duration> {
        self.is_under_way().then(|| self.deadline - now)
    }

    /// Whether saves are refused, apart from the one at the end of the shutdown.
    pub fn refuses_saves(&self) -> bool {
        self.clearing_since.is_some() && self.phase == Phase::CatchingUp
    }

    /// Whether the last save, or the closing of the AOF, has begun. The files get no later change.
    pub fn has_begun_last_write(&self) -> bool {
        matches!(self.phase, Phase::Saving | Phase::Saved | Phase::Closing | Phase::Over)
    }

    /// Whether a suspended script must stay suspended. Its writes would reach neither the AOF nor replicas,
    /// so its client must not get a reply.
    pub fn holds_scripts(&self) -> bool {
        matches!(self.phase, Phase::Closing | Phase::Over)
    }

    /// A client or a signal asks for a shutdown that waits for replicas for at most `patience`. True if the
    /// caller has to start the task that carries it out.
    pub fn ask(
        &mut self,
        how: Shutdown,
        patience: Duration,
        is_script_running: bool,
        now: Monotonic,
    ) -> bool {
        if !self.is_under_way() {
            (self.phase, self.how) = (Phase::CatchingUp, how);
            (self.patience, self.deadline) = (patience, now + patience);
            (self.clearing_since, self.asked_at, self.first_rewrite) = Default::default();
        } else if is_script_running && how.save == Some(false) {
            self.how.save = how.save;
        } else if matches!(self.first_rewrite, FirstRewrite::Asked { .. }) && how.save == Some(false) {
            self.first_rewrite = FirstRewrite::GivenUp;
        }
        self.how.now |= how.now;
        self.how.force |= how.force;
        !std::mem::replace(&mut self.has_task, true)
    }

    /// Notes a signal. False if a signal came before and this one is SIGINT: the user then wants the process
    /// to end at once.
    pub fn on_signal(&mut self, is_interrupt: bool) -> bool {
        !std::mem::replace(&mut self.is_signalled, true) || !is_interrupt
    }

    /// SHUTDOWN ABORT. False if there is nothing to abort.
    pub fn abort(&mut self) -> bool {
        let aborts = !matches!(self.phase, Phase::Serving | Phase::Over);
        if aborts {
            self.serve_on();
        }
        aborts
    }

    fn serve_on(&mut self) {
        (self.phase, self.is_signalled) = (Phase::Serving, false);
    }

    /// Reports whether the data could be saved.
    pub fn on_saved(&mut self, is_durable: bool) {
        self.on_done(Phase::Saving, Phase::Saved, is_durable);
    }

    /// Reports whether the AOF could be made durable.
    pub fn on_closed(&mut self, is_durable: bool) {
        self.on_done(Phase::Closing, Phase::Over, is_durable);
    }

    fn on_done(&mut self, what: Phase, next: Phase, is_durable: bool) {
        // In another phase the shutdown was aborted meanwhile, and perhaps another one has begun.
        if self.phase == what {
            self.phase = if is_durable || self.how.force { next } else { Phase::Failed };
        }
    }

    /// Decides what to do next.
    pub fn step(&mut self, situation: &Situation) -> ShutdownStep {
        let step = match self.phase {
            Phase::Serving => ShutdownStep::Nothing,
            Phase::AskingSentinels(_) | Phase::ChoosingReplica | Phase::Electing(_) => ShutdownStep::Wait,
            Phase::HandedOver => ShutdownStep::SaveRole,
            Phase::CatchingUp => self.catch_up(situation),
            // The node has not reported the outcome yet.
            Phase::Saving | Phase::Closing => ShutdownStep::Wait,
            Phase::Saved => ShutdownStep::CloseAof,
            Phase::Over => ShutdownStep::End,
            Phase::Failed => ShutdownStep::Fail,
        };
        match step {
            ShutdownStep::SaveRole => self.phase = Phase::CatchingUp,
            ShutdownStep::Save => self.phase = Phase::Saving,
            ShutdownStep::CloseAof => self.phase = Phase::Closing,
            ShutdownStep::Fail => self.serve_on(),
            _ => {}
        }
        self.has_task = !matches!(step, ShutdownStep::End | ShutdownStep::Fail | ShutdownStep::Nothing);
        step
    }

    /// Whether to wait until an aborted save has cleaned up. A shutdown without a save must not wait for a
    /// disk that hangs.
    fn clears(&mut self, now: Monotonic) -> bool {
        now - *self.clearing_since.get_or_insert(now) < CLEARING_MAX
    }

    /// Clients will get replies for what the script writes, so replicas get the full time for it, too.
    fn await_script(&mut self, now: Monotonic) {
        self.deadline = now + self.patience;
        sometimes!("shutdown: waits for a script");
    }

    fn catch_up(&mut self, situation: &Situation) -> ShutdownStep {
        let saves = self.how.save.unwrap_or(situation.saves_by_itself) && !situation.is_loading;
        if saves && situation.is_script_running {
            self.await_script(situation.now);
            return ShutdownStep::Wait;
        }
        if situation.is_replica_behind && self.may_wait(situation.now) {
            ShutdownStep::Wait
        } else if situation.is_loading {
            // The files being written belong to the load. The next start removes them.
            sometimes!("shutdown: while data are loaded");
            ShutdownStep::CloseAof
        } else if situation.is_aof_incomplete && !self.how.force {
            sometimes!("shutdown: fails because the AOF is incomplete");
            ShutdownStep::Fail
        } else if situation.is_saving && (self.clears(situation.now) || saves) {
            sometimes!("shutdown: aborts a save");
            ShutdownStep::AbortSave
        } else if saves {
            ShutdownStep::Save
        } else {
            ShutdownStep::CloseAof
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PATIENCE: Duration = Duration::from_secs(10);

    fn at(seconds: u64) -> Monotonic {
        Monotonic(seconds * 1_000_000_000)
    }

    /// No replica, script, load or save delays this shutdown.
    fn calm(seconds: u64) -> Situation {
        Situation { now: at(seconds), saves_by_itself: true, ..Situation::default() }
    }

    fn asked(how: Shutdown) -> ShutdownState {
        let mut state = ShutdownState::default();
        assert!(state.ask(how, PATIENCE, false, at(0)), "the first one starts the task");
        state
    }

    #[test]
    fn data_is_saved_when_replicas_have_caught_up() {
        let mut state = asked(Shutdown::default());
        let behind = |seconds| Situation { is_replica_behind: true, ..calm(seconds) };
        assert_eq!(state.step(&behind(9)), ShutdownStep::Wait);
        assert_eq!(state.time_left(at(9)), Some(Duration::from_secs(1)));
        assert_eq!(state.step(&calm(9)), ShutdownStep::Save);
        state.on_saved(true);
        assert_eq!(state.step(&calm(9)), ShutdownStep::CloseAof);
        state.on_closed(true);
        assert_eq!(state.step(&calm(9)), ShutdownStep::End);
        assert!(!state.abort(), "it is too late");
    }

    #[test]
    fn replicas_are_waited_for_until_the_timeout_or_shutdown_now() {
        let behind = |seconds| Situation { is_replica_behind: true, ..calm(seconds) };
        assert_eq!(asked(Shutdown::default()).step(&behind(10)), ShutdownStep::Save);
        assert_eq!(asked(Shutdown { now: true, ..Shutdown::default() }).step(&behind(0)), ShutdownStep::Save);
        let mut state = asked(Shutdown::default());
        assert!(!state.ask(Shutdown { now: true, ..Shutdown::default() }, PATIENCE, false, at(1)));
        assert_eq!(state.step(&behind(1)), ShutdownStep::Save);
    }

    #[test]
    fn the_first_one_decides_whether_data_is_saved() {
        let nosave = Shutdown { save: Some(false), ..Shutdown::default() };
        let mut state = asked(Shutdown::default());
        state.ask(nosave, PATIENCE, false, at(1));
        assert_eq!(state.step(&calm(1)), ShutdownStep::Save);
        assert_eq!(asked(nosave).step(&calm(0)), ShutdownStep::CloseAof);
        let without_save_points = Situation { saves_by_itself: false, ..calm(0) };
        assert_eq!(asked(Shutdown::default()).step(&without_save_points), ShutdownStep::CloseAof);
        let save = Shutdown { save: Some(true), ..Shutdown::default() };
        assert_eq!(asked(save).step(&without_save_points), ShutdownStep::Save);
    }

    #[test]
    fn a_script_that_never_ends_is_not_waited_for_without_a_save() {
        let script = |seconds| Situation { is_script_running: true, ..calm(seconds) };
        let mut state = asked(Shutdown::default());
        assert_eq!(state.step(&script(99)), ShutdownStep::Wait);
        state.ask(Shutdown { save: Some(false), ..Shutdown::default() }, PATIENCE, true, at(99));
        assert_eq!(state.step(&script(99)), ShutdownStep::CloseAof);
    }

    #[test]
    fn replicas_have_their_time_for_what_a_script_has_written() {
        let mut state = asked(Shutdown::default());
        assert_eq!(state.step(&Situation { is_script_running: true, ..calm(30) }), ShutdownStep::Wait);
        let behind = |seconds| Situation { is_replica_behind: true, ..calm(seconds) };
        assert_eq!(state.step(&behind(39)), ShutdownStep::Wait);
        assert_eq!(state.step(&behind(40)), ShutdownStep::Save);
    }

    #[test]
    fn a_save_that_fails_leaves_the_node_serving_unless_it_is_forced() {
        let mut state = asked(Shutdown::default());
        assert_eq!(state.step(&calm(0)), ShutdownStep::Save);
        state.on_saved(false);
        assert_eq!(state.step(&calm(0)), ShutdownStep::Fail);
        assert!(!state.is_under_way());
        assert!(state.ask(Shutdown { force: true, ..Shutdown::default() }, PATIENCE, false, at(1)));
        assert_eq!(state.step(&calm(1)), ShutdownStep::Save);
        state.on_saved(false);
        assert_eq!(state.step(&calm(1)), ShutdownStep::CloseAof);
        state.on_closed(false);
        assert_eq!(state.step(&calm(1)), ShutdownStep::End);
    }

    #[test]
    fn an_aof_that_does_not_hold_the_data_yet_keeps_the_node_alive() {
        let incomplete = Situation { is_aof_incomplete: true, ..calm(0) };
        assert_eq!(asked(Shutdown::default()).step(&incomplete), ShutdownStep::Fail);
        let forced = Shutdown { force: true, ..Shutdown::default() };
        assert_eq!(asked(forced).step(&incomplete), ShutdownStep::Save);
    }

    #[test]
    fn another_save_is_given_up_first() {
        let saving = |seconds| Situation { is_saving: true, ..calm(seconds) };
        let mut state = asked(Shutdown::default());
        assert_eq!(state.step(&saving(0)), ShutdownStep::AbortSave);
        assert!(state.refuses_saves());
        assert_eq!(state.step(&saving(9)), ShutdownStep::AbortSave);
        assert_eq!(state.step(&calm(9)), ShutdownStep::Save);
        assert!(!state.refuses_saves(), "this is the last one");
        let mut state = asked(Shutdown { save: Some(false), ..Shutdown::default() });
        assert_eq!(state.step(&saving(0)), ShutdownStep::AbortSave);
        assert_eq!(state.step(&saving(1)), ShutdownStep::CloseAof, "the disk hangs");
    }

    #[test]
    fn half_a_data_set_is_not_saved() {
        let save = Shutdown { save: Some(true), ..Shutdown::default() };
        assert_eq!(asked(save).step(&Situation { is_loading: true, ..calm(0) }), ShutdownStep::CloseAof);
    }

    #[test]
    fn what_was_aborted_says_nothing_of_what_comes_next() {
        let mut state = asked(Shutdown::default());
        assert_eq!(state.step(&calm(0)), ShutdownStep::Save);
        assert!(state.abort());
        assert!(!state.abort(), "there is nothing to abort any more");
        assert!(
            !state.ask(Shutdown::default(), PATIENCE, false, at(1)),
            "the task of the first has not ended"
        );
        state.on_saved(false);
        assert_eq!(state.step(&calm(1)), ShutdownStep::Save);
        state.on_saved(true);
        assert_eq!(state.step(&calm(1)), ShutdownStep::CloseAof);
    }

    #[test]
    fn the_second_signal_insists_if_it_is_an_interrupt() {
        let mut state = ShutdownState::default();
        assert!(state.on_signal(true));
        assert!(state.on_signal(false));
        assert!(!state.on_signal(true));
        state.ask(Shutdown::default(), PATIENCE, false, at(0));
        assert!(state.abort());
        assert!(state.on_signal(true), "that was another shutdown");
    }
}
