//! Logs in with present and earlier passwords. The answer of a group's primary is judged, also if it has been replaced.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_engine::{Call, Engine};
use seawall_ha::group::Epoch;
use seawall_ha::replication::ReplicationId;
use seawall_runtime::Runtime;

use super::rotations::{Credentials, group_of};
use crate::deployment::Number;
use crate::events::{Finding, Rule};
use crate::features::clients::{Clients, last_reply, send_once};
use crate::features::count;
use crate::runtime::SimRuntime;
use crate::session::words;
use crate::{replies, server};

const FRESH_LOGIN: Rule =
    Rule::new("fresh-login", "A group's primary takes the last acknowledged password, and no revoked one.");

/// How often members are looked at: usually, and while one of them knows no primary that serves.
const PERIOD: Duration = Duration::from_millis(50);
const ELECTION_PERIOD: Duration = Duration::from_millis(2);

thread_local! {
    /// By the name of a client: the group whose primary has run its login.
    static ANSWERED_BY: RefCell<BTreeMap<Vec<u8>, Option<ReplicationId>>> = RefCell::default();
}

pub(super) fn after_login(call: &Call<'_>) {
    let group =
        call.engine.group.as_ref().map(|state| &state.group).filter(|_| !call.engine.keeps_only_log());
    let id = group.filter(|it| it.raft().is_some_and(|raft| raft.is_primary())).and_then(|it| it.id());
    ANSWERED_BY.with_borrow_mut(|all| all.insert(call.engine.sessions[call.client].name.to_vec(), id));
}

/// `choice` selects a random stream, and names the connection.
pub(super) async fn log_in(clients: Clients, node: Number, choice: u64) {
    let (group, name, sent) =
        (group_of(clients.servers[node]), format!("login-{choice}"), clients.sim.true_time());
    let Some(credentials) = Credentials::choose(group, &mut clients.sim.random("login", choice)) else {
        return;
    };
    let login = words(&["AUTH", &credentials.user(), &credentials.password()]);
    let outcome = send_once(node, &[words(&["CLIENT", "SETNAME", &name]), login]).await;
    let answered_by = ANSWERED_BY.with_borrow_mut(|all| all.remove(name.as_bytes())).flatten();
    let reply = last_reply(&outcome).filter(|_| group.is_some() && answered_by == group);
    if let Some(finding) = reply.and_then(|reply| check_reply(credentials, sent, reply)) {
        replies::accuse(clients.servers[node], finding);
    }
}

fn check_reply(credentials: Credentials, sent: Duration, reply: &Value) -> Option<Finding> {
    let is_decided = reply.is_ok() || reply.as_error()?.starts_with(b"WRONGPASS");
    let is_valid = credentials.are_valid(sent).filter(|_| is_decided)?;
    let kind = if is_valid { "valid" } else { "revoked" };
    count(&format!("logins judged with a {kind} password"));
    let (user, told) = (credentials.user(), replies::told(reply));
    let text = format!("the primary answers a login of {user} with a {kind} password: {told}");
    (reply.is_ok() != is_valid).then(|| FRESH_LOGIN.broken(text).since(sent))
}

/// A member applies the end of its log just after its election. A random time hardly ever falls into that moment.
pub(super) async fn aim_at_elections(clients: Clients) {
    let (mut random, mut tried) = (clients.sim.random("logins at elections", 0), BTreeSet::new());
    loop {
        for (node, machine) in clients.servers.iter().enumerate() {
            if server::inspect(*machine, stage_of_election)
                .flatten()
                .is_some_and(|it| tried.insert((node, it)))
            {
                SimRuntime::spawn(log_in(clients.clone(), node, random.bits()));
            }
        }
        SimRuntime::sleep(if clients.servers_where(awaits_primary).is_empty() {
            PERIOD
        } else {
            ELECTION_PERIOD
        })
        .await;
    }
}

/// The epoch of a candidate or of a primary that does not serve yet, and whether it has won.
fn stage_of_election(engine: &Engine) -> Option<(Epoch, bool)> {
    let raft = engine.group.as_ref().filter(|state| !state.is_serving())?.group.raft()?;
    (raft.is_primary() || raft.candidacy().is_some()).then(|| (raft.ballot().epoch, raft.is_primary()))
}

fn awaits_primary(engine: &Engine) -> bool {
    let raft = engine.group.as_ref().filter(|state| !state.is_serving()).and_then(|state| state.group.raft());
    raft.is_some_and(|raft| raft.log().exists() && (raft.is_primary() || raft.primary().is_none()))
}
