//! Revokes passwords at any node, while other nodes change the same users (P20).
//!
//! Each password is granted once, and revoked only after that was acknowledged. So no client can be the reason why a
//! revoked one is valid.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_config::acl::PasswordHash;
use seawall_engine::access::SharedUsers;
use seawall_engine::{Call, Engine};
use seawall_runtime::Runtime;

use super::exchange::has_reset;
use crate::deployment::{Deployment, Number};
use crate::environment::Life;
use crate::events::{Finding, Rule};
use crate::features::clients::{Clients, last_reply, send_once};
use crate::features::count;
use crate::features::passwords::password;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::session::{Outcome, Words, words};
use crate::world::World;
use crate::{replies, server};

const TAKES_REVOCATION: Rule =
    Rule::new("takes-revocation", "No state of disks or peers makes a node refuse a revocation.").of("P20");
const STAYS_REVOKED: Rule = Rule::new(
    "stays-revoked",
    "A node that has acknowledged a revocation never accepts that password again.",
)
.of("P20");

/// The user that each server's configuration has.
pub(in crate::features) const CONFIGURED: &str = "operator";
const PAUSE_MAX: Duration = Duration::from_millis(600);
/// The passwords of `rotations` have lower numbers.
const FIRST_PASSWORD: usize = 1 << 30;
const REFUSALS: [&str; 7] =
    ["READONLY", "MISCONF", "NOREPLICAS", "CLUSTERDOWN", "MASTERDOWN", "LOADING", "OOM"];

/// A revocation that a process has acknowledged.
struct Revocation {
    user: String,
    password: PasswordHash,
    life: Life,
    sent: Duration,
    /// ACL SAVE has said OK, or the reply has come from a node whose disk works.
    is_saved: bool,
    /// The node belonged to no deployment yet.
    was_outside: bool,
    /// The node has joined another deployment since, for a reason that the run gives.
    is_set_aside: bool,
}

thread_local!(static REVOCATIONS: RefCell<Vec<Revocation>> = RefCell::default());

thread_local!(static HAS_PROMOTED: Cell<bool> = const { Cell::new(false) });

/// A replica that an operator promotes begins a deployment of its own.
pub(super) fn after_replicaof(call: &Call<'_>) {
    let is_sentinel = call.engine.sessions[call.client].name.starts_with(b"sentinel-");
    HAS_PROMOTED.update(|has| has || call.arg_is(1, "no") && !is_sentinel);
}

/// Whether a server waits for a group, or has no part in a cluster yet.
fn is_outside(engine: &Engine) -> bool {
    let is_new_node =
        engine.routes().is_some_and(|it| !it.owns_slots()) && !SharedUsers::of(engine).is_formed();
    engine.group.as_ref().is_some_and(|it| !it.group.is_bound()) || is_new_node
}

/// A node has set its changes aside. Within one deployment that needs a promotion by an operator, or lost files.
fn on_departure(life: Life) {
    let has_lost_files = |node| World::current().on_disk(node, |disk, _| disk.touched_at()).is_some();
    let has_reason = HAS_PROMOTED.get() || server::machines().into_iter().any(has_lost_files);
    REVOCATIONS.with_borrow_mut(|all| {
        let own = all.iter_mut().filter(|it| it.life.node == life.node);
        own.for_each(|it| it.is_set_aside |= has_reason || it.was_outside);
    });
}

impl Revocation {
    /// Whether a process must know it: the one that has acknowledged it, or a later one with the same disk.
    fn binds(&self, life: Life) -> bool {
        let has_disk = || World::current().on_disk(life.node, |disk, _| disk.touched_at()) < Some(self.sent);
        life.node == self.life.node
            && !has_reset()
            && !self.is_set_aside
            && (life == self.life || self.is_saved && has_disk())
    }

    fn is_undone_at(&self, engine: &Engine) -> bool {
        let rules = engine.accounts.find(self.user.as_bytes()).map(|user| &engine.accounts[user].rules);
        rules.is_some_and(|it| it.is_on && (it.takes_any_password || it.has_password(self.password)))
    }
}

fn check_node(life: Life, engine: &Engine) -> Option<Finding> {
    REVOCATIONS.with_borrow(|all| {
        let undone =
            all.iter().find(|it| it.life.node == life.node && it.is_undone_at(engine) && it.binds(life))?;
        let when = if life == undone.life { "" } else { " after a restart" };
        let text = format!("a revoked password of {} is valid again{when}", undone.user);
        Some(STAYS_REVOKED.broken(text).since(undone.sent))
    })
}

/// Checks each node whenever it has started or its users have changed.
pub(in crate::features) fn watch() {
    let (mut checked, mut departures) = (BTreeMap::new(), BTreeMap::new());
    let check = move |life: Life, engine: &Engine| {
        let users = SharedUsers::of(engine);
        if departures.insert(life.node, (life, users.departures())) != Some((life, users.departures()))
            && users.departures() > 0
        {
            on_departure(life);
        }
        let state = (life, users.known_digest(), users.digest());
        (checked.insert(life.node, state) != Some(state)).then(|| check_node(life, engine))?
    };
    server::watch(check, |_, _| {});
}

/// Checks that none of these nodes accepts a password that one of them has to know as revoked.
pub(super) fn check_spread(deployment: &Deployment, nodes: &[Number]) -> Result<(), String> {
    let lives = Vec::from_iter(nodes.iter().map(|node| World::current().life_of(deployment.id(*node))));
    REVOCATIONS.with_borrow(|all| {
        all.iter().filter(|it| lives.iter().any(|life| it.binds(*life))).try_for_each(|it| {
            let node = nodes
                .iter()
                .find(|node| deployment.inspect(**node, |engine| it.is_undone_at(engine)) == Some(true));
            node.map_or(Ok(()), |node| {
                Err(format!("node {node} still accepts a revoked password of {}", it.user))
            })
        })
    })
}

pub(super) async fn grant_and_revoke(clients: Clients) {
    let mut random = clients.sim.random("revocations", 0);
    for number in FIRST_PASSWORD..=usize::MAX {
        clients.pause(&mut random, PAUSE_MAX).await;
        let user =
            if random.percent(30) { CONFIGURED.into() } else { format!("victim{}", number - FIRST_PASSWORD) };
        let grant = words(&["ACL", "SETUSER", &user, "on", &format!(">{}", password(number))]);
        if last_reply(&send_once(clients.choose_server(&mut random), &[grant]).await)
            .is_some_and(Value::is_ok)
        {
            clients.pause(&mut random, PAUSE_MAX).await;
            SimRuntime::spawn(change_meanwhile(clients.clone(), user.clone(), random.bits()));
            revoke(&clients, user, &password(number), &mut random).await;
        }
    }
}

fn any_server(clients: &Clients, random: &mut Random) -> Number {
    random.below(clients.servers.len() as u64) as Number
}

/// Within a transaction a node does not ask the others first, so it often does not know of the revocation.
async fn change_meanwhile(clients: Clients, user: String, choice: u64) {
    let mut random = clients.sim.random("changes beside revocations", choice);
    let change =
        words(&["ACL", "SETUSER", &user, random.pick(&["~other:*", "+get", "-get", "resetkeys", ">spare"])]);
    clients.pause(&mut random, PAUSE_MAX / 20).await;
    send_once(any_server(&clients, &mut random), &[words(&["MULTI"]), change, words(&["EXEC"])]).await;
}

/// The user of the configuration gets `on` again with its next password.
fn draw_revocation(user: &str, password: &str, random: &mut Random) -> Words {
    match random.below(if user == CONFIGURED { 2 } else { 4 }) {
        // As in Redis, the error about a missing password repeats the rule.
        0 => words(&["ACL", "SETUSER", user, &format!("!{}", PasswordHash::of(password.as_bytes()))]),
        1 => words(&["ACL", "SETUSER", user, "resetpass"]),
        2 => words(&["ACL", "SETUSER", user, "off"]),
        _ => words(&["ACL", "DELUSER", user]),
    }
}

async fn revoke(clients: &Clients, user: String, password: &str, random: &mut Random) -> Option<()> {
    let node = if random.percent(50) { clients.choose_server(random) } else { any_server(clients, random) };
    let mut commands = vec![draw_revocation(&user, password, random)];
    commands.extend(random.percent(30).then(|| words(&["ACL", "SAVE"])));
    let (life, sent) = (clients.life(node), clients.sim.true_time());
    let departures = || server::inspect(life.node, |engine| SharedUsers::of(engine).departures());
    let (was_outside, departures_before) =
        (server::inspect(life.node, is_outside) == Some(true), departures());
    let Outcome::Answered { replies, .. } = send_once(node, &commands).await else { return None };
    is_acknowledged(replies.first()?, life).then_some(())?;
    let has_sound_disk =
        server::inspect(life.node, |engine| SharedUsers::of(engine).saves().failure.is_none());
    let is_saved = replies.get(1).map_or(has_sound_disk == Some(true), Value::is_ok);
    (clients.life(node) == life && departures() == departures_before).then_some(())?;
    count(if is_saved { "revocations judged" } else { "revocations judged with a failing disk" });
    let password = PasswordHash::of(password.as_bytes());
    REVOCATIONS.with_borrow_mut(|all| {
        all.push(Revocation { user, password, life, sent, is_saved, was_outside, is_set_aside: false })
    });
    server::inspect(life.node, |engine| check_node(life, engine))?
        .map(|finding| replies::accuse(life.node, finding))
}

/// A node that has not heard of a password cannot remove it, and a busy one runs nothing.
fn is_acknowledged(reply: &Value, life: Life) -> bool {
    let Some(error) = reply.as_error() else { return true };
    if REFUSALS.iter().any(|code| error.starts_with(code.as_bytes())) {
        let text = format!("a revocation is refused: {}", replies::told(reply));
        replies::accuse(life.node, TAKES_REVOCATION.broken(text));
    }
    error.starts_with(b"INCOMPLETE")
}
