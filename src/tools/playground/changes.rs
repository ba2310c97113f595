//! Applies a fault, or undoes one. A command that does not fit all of its nodes changes nothing.

use std::thread;
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;

use super::addresses::Port;
use super::forming::Forming;
use super::line::{Change, Name, resolve};
use super::nodes::Nodes;
use super::plan::{NodeId, Topology, listed};
use super::screen::Screen;
use super::view::{State, View};
use crate::prompt::Interrupt;

/// After this long, a node that is to shut down is killed. It is more than `shutdown-timeout`.
const SHUTDOWN_MAX: Duration = Duration::from_secs(30);

const NO_CUTS: &str = "On this system all nodes share 127.0.0.1, so the playground cannot tell which of them opens a \
                       connection unless they are its own servers. Try `stop`, or leave out --server.";

/// Returns a sentence that says what was done.
pub fn apply(
    change: &Change,
    nodes: &mut Nodes,
    screen: &Screen,
    interrupt: &Interrupt,
) -> Result<String, String> {
    if matches!(change, Change::Cut { .. }) && !nodes.settings.can_cut() {
        return Err(NO_CUTS.into());
    }
    let ids = targets(change, &nodes.view.lock())?;
    let names = listed(&ids);
    match change {
        Change::Kill(_) => nodes.kill(&ids),
        Change::Stop(_) => ids.iter().for_each(|id| nodes.signal(*id, Signal::SIGSTOP)),
        Change::Resume(_) => ids.iter().for_each(|id| nodes.signal(*id, Signal::SIGCONT)),
        Change::Restart(_) => restart(&ids, nodes, screen, interrupt)?,
        Change::Wipe(_) => wipe(&ids, nodes)?,
        Change::Cut { has_client, .. } => nodes.cut(&ids, *has_client),
        Change::Heal => nodes.heal(),
        Change::Add { is_sentinel } => return add(*is_sentinel, nodes, interrupt),
    }
    Ok(match change {
        Change::Kill(_) => format!("Killed {names}."),
        Change::Stop(_) => format!("Stopped {names}."),
        Change::Resume(_) => format!("Resumed {names}."),
        Change::Wipe(_) => format!("Killed {names}, deleted the data, and started again."),
        Change::Cut { has_client: true, .. } => {
            format!("Cut {names} off from the other nodes, together with the client that writes.")
        }
        Change::Cut { .. } if nodes.view.lock().client_side.is_some() => {
            format!("Cut {names} off from the other nodes, and from the client that writes.")
        }
        Change::Cut { .. } => format!("Cut {names} off from the other nodes. Clients reach both sides."),
        Change::Heal => format!("Reconnected {names}."),
        _ => format!("Restarted {names}."),
    })
}

fn targets(change: &Change, view: &View) -> Result<Vec<NodeId>, String> {
    let some =
        |ids: Vec<NodeId>, problem: &str| if ids.is_empty() { Err(problem.to_owned()) } else { Ok(ids) };
    match change {
        Change::Resume(names) if names.is_empty() => {
            some(view.in_state(State::Stopped), "No node is stopped.")
        }
        Change::Restart(names) if names.is_empty() => {
            some(view.in_state(State::Down), "No node is down. To restart one that runs, name it.")
        }
        Change::Heal => some(view.select(|_, node| node.side != 0), "No node is cut off."),
        Change::Kill(names) => in_states(names, view, &[State::Running, State::Stopped]),
        Change::Stop(names) => in_states(names, view, &[State::Running]),
        Change::Resume(names) => in_states(names, view, &[State::Stopped]),
        Change::Restart(names) | Change::Wipe(names) => resolve(names, view),
        Change::Cut { has_client: true, .. } if view.topology == Topology::Regions => {
            Err("Each region has its own client, which stays with it. Leave out `client`.".into())
        }
        Change::Cut { names, .. } => match resolve(names, view)? {
            ids if ids.len() == view.nodes.len() => Err("A cut needs a node on each side.".into()),
            ids => Ok(ids),
        },
        Change::Add { .. } => Ok(Vec::new()),
    }
}

/// Of `all` and the like, only those in these states are meant.
fn in_states(names: &[Name], view: &View, states: &[State]) -> Result<Vec<NodeId>, String> {
    let fits = |id: &NodeId| states.contains(&view.state(*id));
    for name in names {
        match &resolve(&[*name], view)?[..] {
            ids @ [first, ..] if !ids.iter().any(fits) => {
                return Err(format!("{first} is {}.", view.state(*first).word()));
            }
            _ => {}
        }
    }
    Ok(resolve(names, view)?.into_iter().filter(fits).collect())
}

fn restart(ids: &[NodeId], nodes: &mut Nodes, screen: &Screen, interrupt: &Interrupt) -> Result<(), String> {
    for id in ids {
        nodes.signal(*id, Signal::SIGTERM);
        nodes.signal(*id, Signal::SIGCONT);
    }
    let began = Instant::now();
    while let Some(id) = ids.iter().find(|id| !nodes.has_ended(**id)) {
        if began.elapsed() > SHUTDOWN_MAX || interrupt.take() {
            break;
        }
        screen.progress(&format!("Waiting for {id} to shut down. Ctrl-C kills it."));
        thread::sleep(Duration::from_millis(20));
    }
    nodes.kill(ids);
    ids.iter().try_for_each(|id| nodes.start(*id))
}

fn wipe(ids: &[NodeId], nodes: &mut Nodes) -> Result<(), String> {
    nodes.kill(ids);
    ids.iter().try_for_each(|id| nodes.delete_data(*id).map_err(|e| format!("Cannot wipe {id}: {e}")))?;
    ids.iter().try_for_each(|id| nodes.start(*id))
}

fn add(is_sentinel: bool, nodes: &mut Nodes, interrupt: &Interrupt) -> Result<String, String> {
    let id = Forming::new(nodes, interrupt).add(is_sentinel)?;
    Ok(format!("Added {id} at {}.", nodes.settings.addresses.public(id, Port::of(id))))
}
