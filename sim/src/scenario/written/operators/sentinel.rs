//! Draws what an operator does to pods with sentinels.
//!
//! docs/sentinel.md names two states in which there is no failover until an operator forces one: most of the known
//! sentinels are gone, or no replica may be promoted. So an action that takes the primary away for good is drawn
//! only while a majority is left.

use seawall_scenario::Persistence;

use super::draft::{ANY_FILES, AOF, Action, Draft, ENDS, NO_AOF};
use crate::random::Random;

const QUORUM: usize = 2;
/// Sentinels act 8 s after they have seen that the primary is a replica, and ask it every 10 s.
const ADOPTION: f64 = 14.0;
/// Sentinels find a new replica within 10 s.
const DISCOVERY: f64 = 8.0;

/// What the actions so far have left.
pub(super) struct State {
    pods: usize,
    /// With two pods, one machine has two sentinels. That one is not replaced.
    has_second_sentinel: bool,
    /// The number of sentinels that are gone, and that others may still know.
    gone: usize,
    down_after: f64,
}

/// Each action, with the numbers of pods at which it is most telling.
const ACTIONS: &[(&[usize], Action<State>)] = &[
    (&[3, 2], Action { files: &[Persistence::Default, Persistence::None], add: follow_self }),
    (&[3], Action { files: NO_AOF, add: restore }),
    (&[3, 5], Action { files: ANY_FILES, add: scale_down }),
    (&[2, 3], Action { files: ANY_FILES, add: swap_roles }),
    (&[2], Action { files: &[Persistence::None], add: restart_with_leftovers }),
    (&[3], Action { files: ANY_FILES, add: change_address }),
    (&[4], Action { files: ANY_FILES, add: force_failover }),
    (&[2], Action { files: AOF, add: flush_while_away }),
    (&[2], Action { files: &[Persistence::Default, Persistence::Always], add: return_late }),
    (&[3, 2], Action { files: ANY_FILES, add: reset_sentinels }),
    (&[2], Action { files: &[Persistence::None], add: restart_without_successor }),
    (&[3, 4], Action { files: ANY_FILES, add: reset_server }),
    (&[3, 5], Action { files: ANY_FILES, add: replace }),
    (&[2, 3], Action { files: ANY_FILES, add: scale_up }),
    (&[3], Action { files: ANY_FILES, add: rolling_restart }),
    (&[2, 3], Action { files: ANY_FILES, add: switch_off }),
    (&[3], Action { files: ANY_FILES, add: leave_files }),
    (&[3, 4], Action { files: ANY_FILES, add: end_process }),
    (&[3, 2], Action { files: &[Persistence::Default], add: crash_after_save }),
];

/// The seed's remainder chooses the main action, so that a short range of seeds has each.
pub(super) fn draw(seed: u64, random: Random) -> String {
    let (sizes, main) = &ACTIONS[(seed % ACTIONS.len() as u64) as usize];
    let mut draft = Draft::new(random, main, seed / ACTIONS.len() as u64);
    let pods = if draft.is_plain { draft.random.pick(sizes) } else { draft.random.pick(&[2, 3, 4, 5]) };
    let down_after = draft.random.pick(&[2.0, 3.0, 5.0]);
    let mut state = State { pods, has_second_sentinel: pods == 2, gone: 0, down_after };
    draft.line(format!(
        "topology sentinel\nnodes {pods}\nquorum {QUORUM}\ndown-after-ms {}",
        down_after * 1000.0
    ));
    if state.has_second_sentinel {
        draft.line("second-sentinel");
    }
    let all: Vec<Action<State>> = ACTIONS.iter().map(|(_, action)| Action { ..*action }).collect();
    draft.add_actions(main, &all, &mut state);
    draft.add_ordinary_faults(2.0 * down_after);
    draft.text()
}

impl State {
    fn sentinels(&self) -> usize {
        self.pods + usize::from(self.has_second_sentinel)
    }

    /// Whether the sentinels can fail over when this many more are gone.
    fn can_fail_over(&self, leaving: usize) -> bool {
        let left = self.sentinels() - leaving;
        self.pods > 1 && left >= QUORUM && left > self.gone + leaving
    }

    fn remove_replica(&mut self, draft: &mut Draft) {
        draft.strike("scale-down replica", 0.0, 0.5);
        (self.pods, self.gone) = (self.pods - 1, self.gone + 1);
    }
}

fn follow_self(draft: &mut Draft, state: &mut State) {
    if state.can_fail_over(0) {
        let after = draft.between(1.0, 3.0);
        draft.strike("follow-self primary", after, after + ADOPTION);
    }
}

fn restore(draft: &mut Draft, _: &mut State) {
    let after = draft.between(0.0, 4.0);
    draft.strike("restore primary", after, after + 6.0);
}

fn scale_down(draft: &mut Draft, state: &mut State) {
    if !state.has_second_sentinel && state.pods > 1 {
        let left = draft.random.pick(&[1, state.pods.div_ceil(3), state.pods - 1]);
        (left..state.pods).for_each(|_| state.remove_replica(draft));
        draft.now += state.down_after + 4.0;
    }
}

fn swap_roles(draft: &mut Draft, state: &mut State) {
    if state.can_fail_over(0) {
        draft.strike("swap-roles replica", 0.0, ADOPTION + 6.0);
    }
}

/// A replica has an old RDB file, and all servers of a cache restart. The primary comes first.
fn restart_with_leftovers(draft: &mut Draft, state: &mut State) {
    if state.pods > 1 {
        draft.strike("leftover-files replica", 1.0, 5.0);
        draft.strike("restart replica", 5.0, 0.5);
        draft.strike("kill primary", 0.1, 10.0);
    }
}

/// Sentinels know only the first primary by its host name. They would never find another one again.
fn change_address(draft: &mut Draft, _: &mut State) {
    let away = draft.between(0.0, 1.0);
    if draft.is_first() {
        draft.strike("change-address 1", away, 6.0);
        draft.undisturbed_until = draft.now;
    }
}

/// The primary dies, and the operator does not wait for an election. Often none is possible.
fn force_failover(draft: &mut Draft, state: &mut State) {
    if state.pods > 1 {
        if !state.has_second_sentinel && draft.random.percent(75) {
            (2..state.pods).for_each(|_| state.remove_replica(draft));
        }
        draft.strike("kill primary", state.down_after + 5.0, state.down_after + 1.5);
        draft.strike("failover replica", 0.0, 8.0);
    }
}

/// The keys are deleted while a replica is away, and nothing is written afterwards.
fn flush_while_away(draft: &mut Draft, state: &mut State) {
    if state.pods > 1 {
        draft.end_clients();
        draft.now += 1.0;
        draft.strike("kill replica", 8.0, 1.0);
        draft.strike("flush primary", 0.0, 1.0);
        draft.strike("restart primary", 0.0, 8.0);
    }
}

/// The primary loses its data while a replica is away for long.
fn return_late(draft: &mut Draft, state: &mut State) {
    if state.pods > 1 {
        let away = draft.between(15.0, 18.0);
        draft.strike("restart replica", away, 1.0);
        draft.strike("wipe primary", 0.0, away + 2.0);
    }
}

/// Their first file names the first primary, so a failover comes first.
fn reset_sentinels(draft: &mut Draft, state: &mut State) {
    if state.pods > 1 && draft.random.percent(80) {
        draft.strike("failover replica", 0.0, 3.0);
    }
    let whom = draft.random.pick(&["reset-sentinel all", "reset-sentinel all", "reset-sentinel any"]);
    draft.strike(whom, 12.0, 16.0);
}

/// The primary of a cache restarts, and no replica may be promoted.
fn restart_without_successor(draft: &mut Draft, _: &mut State) {
    if draft.is_first() {
        draft.line("set replica-priority 0");
        draft.strike("kill primary", 0.2, 0.0);
        draft.end_clients();
    }
}

fn reset_server(draft: &mut Draft, state: &mut State) {
    if state.can_fail_over(0) {
        draft.strike("failover replica", 0.0, 3.0);
        let whom = draft.random.pick(&["reset-server primary", "reset-server replica", "reset-server all"]);
        draft.strike(whom, 0.0, ADOPTION);
    }
}

fn replace(draft: &mut Draft, state: &mut State) {
    for _ in 0..1 + draft.random.below(2) {
        if state.pods > 1 && !state.has_second_sentinel {
            let is_primary = draft.random.percent(40) && state.can_fail_over(1);
            draft.strike(if is_primary { "replace primary" } else { "replace replica" }, 0.0, DISCOVERY);
            state.gone += 1;
        }
    }
}

fn scale_up(draft: &mut Draft, state: &mut State) {
    draft.strike("scale-up any", 0.0, DISCOVERY);
    state.pods += 1;
}

fn rolling_restart(draft: &mut Draft, state: &mut State) {
    if state.can_fail_over(0) {
        draft.strike("rolling-restart all", 0.0, 4.0 * state.pods as f64);
    }
}

fn switch_off(draft: &mut Draft, state: &mut State) {
    let lasting = draft.between(1.0, 2.0 * state.down_after);
    draft.strike("switch-off any", lasting, lasting + 3.0);
}

fn leave_files(draft: &mut Draft, _: &mut State) {
    let (whom, after) =
        (draft.random.pick(&["leftover-files replica", "leftover-files any"]), draft.between(1.0, 5.0));
    draft.strike(whom, after, after + 3.0);
}

fn end_process(draft: &mut Draft, state: &mut State) {
    let fault = if draft.random.percent(30) { "wipe primary" } else { draft.random.pick(ENDS) };
    let lasting = draft.between(0.0, 2.0 * state.down_after);
    draft.strike(fault, lasting, lasting + 3.0);
}

/// The primary saves as it stops. After a later crash it is back with that file before it counts as down.
fn crash_after_save(draft: &mut Draft, _: &mut State) {
    draft.strike("restart primary", 0.0, 8.0);
    draft.strike("kill primary", 0.2, 6.0);
}
