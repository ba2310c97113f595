//! Draws what an operator does to a cluster.

use seawall_scenario::Persistence;

use super::draft::{ANY_FILES, Action, Draft, ENDS, NO_AOF};
use crate::random::Random;

/// Numbers of primaries, and of replicas of each.
const SHAPES: &[(usize, usize)] = &[(3, 1), (3, 1), (3, 1), (3, 0), (2, 1), (2, 2), (4, 1)];

/// What the actions so far have left.
pub(super) struct State {
    has_replicas: bool,
    /// The number of machines that have been used.
    machines: usize,
    node_timeout: f64,
}

const ACTIONS: &[Action<State>] = &[
    Action { files: &[Persistence::Always], add: restart_in_move },
    Action { files: NO_AOF, add: restore },
    Action { files: ANY_FILES, add: replace },
    Action { files: ANY_FILES, add: add_primary },
    Action { files: ANY_FILES, add: change_replicas },
    Action { files: ANY_FILES, add: reset_server },
    Action { files: ANY_FILES, add: leave_files },
    Action { files: ANY_FILES, add: change_address },
    Action { files: ANY_FILES, add: rolling_restart },
    Action { files: ANY_FILES, add: switch_off },
    Action { files: ANY_FILES, add: flush },
    Action { files: ANY_FILES, add: end_process },
    Action { files: ANY_FILES, add: restart_in_move },
];

/// The seed's remainder chooses the main action, so that a short range of seeds has each.
pub(super) fn draw(seed: u64, random: Random) -> String {
    let main = &ACTIONS[(seed % ACTIONS.len() as u64) as usize];
    let mut draft = Draft::new(random, main, seed / ACTIONS.len() as u64);
    let ((primaries, replicas), node_timeout) = (draft.random.pick(SHAPES), draft.random.pick(&[2.0, 3.0]));
    draft.line(format!("topology cluster\nprimaries {primaries}\nreplicas {replicas}\nkeys 12"));
    draft.line(format!("node-timeout-ms {}", node_timeout * 1000.0));
    let mut state = State { has_replicas: replicas > 0, machines: primaries * (1 + replicas), node_timeout };
    draft.add_actions(main, ACTIONS, &mut state);
    draft.add_ordinary_faults(2.0 * node_timeout);
    draft.text()
}

fn restart_in_move(draft: &mut Draft, _: &mut State) {
    let loading = draft.between(0.3, 1.2);
    draft.strike("restart-in-move primary", loading, 6.0);
}

fn restore(draft: &mut Draft, state: &mut State) {
    let after = draft.between(0.0, 3.0);
    draft.strike("restore primary", after, after + 7.0);
    state.machines += 1;
}

fn replace(draft: &mut Draft, state: &mut State) {
    draft.strike("replace any", 0.0, 6.0);
    state.machines += 1;
}

/// A new primary gets a slot. It may give the slot back, and leave.
fn add_primary(draft: &mut Draft, state: &mut State) {
    draft.strike("scale-up primary", 0.0, 6.0);
    state.machines += 1;
    if draft.random.percent(60) {
        draft.strike(&format!("scale-down {}", state.machines), 0.0, 4.0);
    }
}

fn change_replicas(draft: &mut Draft, state: &mut State) {
    if state.has_replicas && draft.random.percent(60) {
        draft.strike("scale-up replica", 0.0, 4.0);
        state.machines += 1;
    }
    if state.has_replicas {
        draft.strike("scale-down any", 0.0, 4.0);
    }
}

/// The first nodes.conf has the first roles, so a failover comes first.
fn reset_server(draft: &mut Draft, state: &mut State) {
    if state.has_replicas {
        draft.strike("failover replica", 0.0, 2.0);
    }
    draft.strike(if state.has_replicas { "reset-server any" } else { "restart any" }, 0.0, 6.0);
}

fn leave_files(draft: &mut Draft, _: &mut State) {
    let after = draft.between(1.0, 5.0);
    draft.strike("leftover-files any", after, after + 4.0);
}

fn change_address(draft: &mut Draft, state: &mut State) {
    let away = draft.between(0.0, 1.5 * state.node_timeout);
    draft.strike("change-address any", away, away + 4.0);
    state.machines += 1;
}

fn rolling_restart(draft: &mut Draft, _: &mut State) {
    draft.strike("rolling-restart all", 0.0, 14.0);
}

fn switch_off(draft: &mut Draft, state: &mut State) {
    let (whom, lasting) = (
        draft.random.pick(&["switch-off any", "switch-off all"]),
        draft.between(0.5, 2.0 * state.node_timeout),
    );
    draft.strike(whom, lasting, lasting + 4.0);
}

fn flush(draft: &mut Draft, _: &mut State) {
    draft.strike("flush primary", 0.0, 1.0);
}

fn end_process(draft: &mut Draft, state: &mut State) {
    let fault = if draft.random.percent(30) { "wipe primary" } else { draft.random.pick(ENDS) };
    let lasting = draft.between(0.0, 2.0 * state.node_timeout);
    draft.strike(fault, lasting, lasting + 3.0);
}
