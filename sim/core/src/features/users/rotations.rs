//! Each change gives a user one new password, or deletes it. So in a group a user is a register, and a login reads it.

use std::cell::RefCell;
use std::time::Duration;

use seawall_engine::Engine;
use seawall_ha::replication::ReplicationId;

use crate::deployment::Number;
use crate::environment::NodeId;
use crate::features::clients::{last_reply, send_once};
use crate::features::passwords::password;
use crate::random::Random;
use crate::server;
use crate::session::{Outcome, Words, words};
use crate::simulation::Simulation;

/// Its index gives its password.
struct Change {
    /// Each group has users of its own, since the changes of other shards arrive late.
    group: Option<ReplicationId>,
    /// The index of the user's first change.
    user: usize,
    is_deletion: bool,
    sent: Duration,
    state: State,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Sent,
    Refused,
    /// It may take effect at any time.
    Unknown,
    Acknowledged(Duration),
}

thread_local! {
    static CHANGES: RefCell<Vec<Change>> = RefCell::default();
    static OLD_COPY: RefCell<Vec<NodeId>> = RefCell::default();
}

/// These machines run old files of a group beside it. They have its ID and its old passwords, and are not judged.
pub fn set_old_copy(machines: Vec<NodeId>) {
    OLD_COPY.set(machines);
}

/// GROUP FORCE may lose changes, and gives a group another ID.
pub(super) fn group_of(machine: NodeId) -> Option<ReplicationId> {
    let id = server::inspect(machine, |engine| engine.group.as_ref()?.group.id())?;
    id.filter(|_| !OLD_COPY.with_borrow(|machines| machines.contains(&machine)))
}

/// Changes a user at a server. `choice` selects a random stream.
pub async fn rotate_password(sim: &Simulation, (node, machine): (Number, NodeId), choice: u64) {
    let (mut random, group) = (sim.random("rotation", choice), group_of(machine));
    let serves = || server::inspect(machine, Engine::is_serving_group) == Some(true);
    let has_served = serves();
    let (index, command) = begin_change(group, random.percent(15), sim.true_time());
    let outcome = match random.percent(25) {
        true => send_once(node, &[words(&["MULTI"]), command, words(&["EXEC"])]).await,
        false => send_once(node, &[command]).await,
    };
    // The reply of another member speaks only for that one.
    let is_of_group = group_of(machine) == group && (group.is_none() || has_served && serves());
    let state = match state_after(&outcome, sim.true_time()) {
        State::Acknowledged(_) if !is_of_group => State::Unknown,
        state => state,
    };
    CHANGES.with_borrow_mut(|changes| changes[index].state = state);
}

/// After a change with an unknown outcome no password is surely valid, so a new user takes over.
fn begin_change(group: Option<ReplicationId>, is_deletion: bool, sent: Duration) -> (usize, Words) {
    CHANGES.with_borrow_mut(|changes| {
        let is_known = |user: &usize| changes.iter().all(|it| it.user != *user || it.state != State::Unknown);
        let (index, last) = (changes.len(), changes.iter().rfind(|it| it.group == group));
        let user = last.map(|it| it.user).filter(is_known).unwrap_or(index);
        changes.push(Change { group, user, is_deletion, sent, state: State::Sent });
        let (name, rule) = (name_of(user), format!(">{}", password(index)));
        let setting = ["ACL", "SETUSER", &name, "reset", "on", &rule, "+ping"];
        (index, if is_deletion { words(&["ACL", "DELUSER", &name]) } else { words(&setting) })
    })
}

fn name_of(user: usize) -> String {
    format!("app{user}")
}

fn state_after(outcome: &Outcome, now: Duration) -> State {
    let reply = last_reply(outcome).map(|it| it.as_values().and_then(<[_]>::first).unwrap_or(it));
    let is_refusal = |error: &[u8]| error.starts_with(b"EXECABORT");
    match reply {
        Some(reply) if reply.is_ok() || reply.as_integer().is_some() => State::Acknowledged(now),
        Some(reply) if reply.as_error().is_some_and(is_refusal) => State::Refused,
        None if *outcome == Outcome::NotSent => State::Refused,
        _ => State::Unknown,
    }
}

impl Change {
    fn is_acknowledged_before(&self, time: Duration) -> bool {
        matches!(self.state, State::Acknowledged(at) if at < time)
    }
}

/// A password that a server has acknowledged, by the index of its change.
#[derive(Clone, Copy)]
pub(super) struct Credentials(usize);

impl Credentials {
    /// One of the group's last few.
    pub fn choose(group: Option<ReplicationId>, random: &mut Random) -> Option<Credentials> {
        let is_meant =
            |it: &Change| it.group == group && !it.is_deletion && it.is_acknowledged_before(Duration::MAX);
        CHANGES.with_borrow(|changes| {
            let latest = (0..changes.len()).rev().filter(|index| is_meant(&changes[*index]));
            latest.take(random.pick(&[1, 1, 2, 2, 4])).last().map(Credentials)
        })
    }

    pub fn user(self) -> String {
        CHANGES.with_borrow(|changes| name_of(changes[self.0].user))
    }

    pub fn password(self) -> String {
        password(self.0)
    }

    /// Whether a login that was sent at this time, and is answered now, must succeed or fail. `None` if it may do either.
    pub fn are_valid(self, sent: Duration) -> Option<bool> {
        CHANGES.with_borrow(|changes| {
            let own = &changes[self.0];
            let others = changes[..self.0].iter().chain(&changes[self.0 + 1..]);
            let mut others = others.filter(|it| it.user == own.user && it.state != State::Refused);
            match others
                .clone()
                .any(|it| own.is_acknowledged_before(it.sent) && it.is_acknowledged_before(sent))
            {
                true => Some(false),
                false => others.all(|it| it.is_acknowledged_before(own.sent)).then_some(true),
            }
        })
    }
}
