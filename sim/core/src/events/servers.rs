//! Reads the engine of a server after each poll of its machine, and notes what has changed.
//!
//! That needs no task and no timer, so the trace stays the same, and each event has the time of the step that caused it.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::time::Duration;

use seawall_config::Config;
use seawall_engine::activity::{Activity, Blocker};
use seawall_engine::{Engine, PausePurpose};
use seawall_ha::group::{Group, Membership};
use seawall_ha::replication::{Link, ReplicationId};

use super::keys::{self, Followed, Keys};
use super::{Role, What, note_at_node, sink};
use crate::environment::NodeId;

/// Calls a function with a server's engine. Returns `false` if the process is gone.
type Inspect = Box<dyn Fn(&mut dyn FnMut(&Engine)) -> bool>;

thread_local!(static OBSERVER: RefCell<Observer> = RefCell::default());

#[derive(Default)]
struct Observer {
    servers: Vec<Server>,
    /// The machines whose server has loaded its files. Its role and its data mean nothing before.
    ready: BTreeSet<NodeId>,
    followed: Vec<Followed>,
    /// The copies of data that are still to be made.
    copies: Vec<(NodeId, Duration)>,
}

/// A running server, with what was last seen of it.
struct Server {
    node: NodeId,
    inspect: Inspect,
    seen: Seen,
}

#[derive(Default)]
struct Seen {
    role: Option<Role>,
    stream: Option<ReplicationId>,
    /// Whether a snapshot has been received since the link was last up.
    has_snapshot: bool,
    /// For each group of a sentinel, or for a node of a cluster: its configuration epoch, and the epoch of its vote.
    epochs: Vec<(Option<u64>, Option<u64>)>,
    slots: usize,
    /// Of a member: its epoch and state, the end of its log, and the members that it names.
    member: (u64, &'static str, u64, Membership),
    keys: Keys,
    activities: Vec<String>,
    config: Option<Config>,
}

/// Observes a server that the running machine has just started.
pub(crate) fn observe(inspect: impl Fn(&mut dyn FnMut(&Engine)) -> bool + 'static) {
    let Some((_, node)) = sink::moment().filter(|_| sink::is_detailed()) else { return };
    sink::with(|sink| sink.record.machines[node.0 as usize].is_server = true);
    let server = Server { node, inspect: Box::new(inspect), seen: Seen::default() };
    OBSERVER.with_borrow_mut(|observer| observer.servers.push(server));
}

/// Notes what a poll has changed in the servers of this machine.
#[inline]
pub(crate) fn after_poll(node: NodeId) {
    if sink::is_detailed() {
        OBSERVER.with_borrow_mut(|observer| observer.after_poll(node));
    }
}

pub(super) fn begin(followed: Vec<Followed>, copies: Vec<(NodeId, Duration)>) {
    OBSERVER.set(Observer { followed, copies, ..Observer::default() });
}

/// A twin starts in a world that is not recorded, on a machine with the number of one in this world.
pub(super) fn on_start(node: NodeId) {
    if sink::is_detailed() {
        OBSERVER.with_borrow_mut(|observer| observer.ready.remove(&node));
    }
}

pub(super) fn on_ready() {
    OBSERVER.with_borrow_mut(|observer| observer.ready.extend(sink::moment().map(|(_, node)| node)));
}

pub(super) fn on_full_resync() {
    let node = sink::moment().map(|(_, node)| node);
    OBSERVER.with_borrow_mut(|observer| {
        for server in observer.servers.iter_mut().filter(|server| Some(server.node) == node) {
            server.seen.has_snapshot = true;
            server.seen.keys.on_full_resync();
        }
    });
}

pub(super) fn forget_all() {
    OBSERVER.take();
}

impl Observer {
    fn after_poll(&mut self, node: NodeId) {
        if self.ready.contains(&node) {
            self.servers.retain_mut(|server| server.node != node || server.look(&self.followed));
        }
        let is_due = |(_, at): &mut (NodeId, Duration)| sink::moment().is_some_and(|(now, _)| now >= *at);
        for (node, at) in self.copies.extract_if(.., is_due) {
            self.servers.iter().filter(|server| server.node == node).for_each(|server| server.copy(at));
        }
    }
}

impl Server {
    fn look(&mut self, followed: &[Followed]) -> bool {
        let mut changes = Vec::new();
        let is_alive = (self.inspect)(&mut |engine| {
            self.seen.update(engine, &mut changes);
            self.seen.update_activities(self.node, activities(engine));
            self.seen.update_config(self.node, &engine.config);
            if !followed.is_empty() && engine.sentinel.is_none() {
                let is_replacing = is_receiving(engine) || engine.persistence.loading().is_some();
                self.seen.keys.update(engine, followed, is_replacing, &mut changes);
            }
        });
        changes.into_iter().for_each(|what| note_at_node(self.node, || what));
        if !is_alive {
            self.seen.update_activities(self.node, Vec::new());
        }
        is_alive
    }

    fn copy(&self, at: Duration) {
        (self.inspect)(&mut |engine| {
            let data = keys::copy(engine);
            sink::with(|sink| drop(sink.record.copies.insert((self.node, at), data)));
        });
    }
}

impl Seen {
    fn update(&mut self, engine: &Engine, changes: &mut Vec<What>) {
        self.update_role(engine, changes);
        if let Some(state) = engine.group.as_ref().filter(|_| engine.has_group_log()) {
            return self.update_member(&state.group, changes);
        }
        if let Some(sentinel) = &engine.sentinel {
            for (index, group) in sentinel.groups().enumerate() {
                let primary = || Some(group.primary().address().host.clone());
                let candidate = || group.vote().leader.as_deref().map(short);
                self.update_epochs(
                    index,
                    (group.config_epoch(), group.vote().epoch),
                    primary,
                    candidate,
                    changes,
                );
            }
            return;
        }
        self.update_stream(engine, changes);
        if let Some(cluster) = &engine.cluster {
            self.update_epochs(
                0,
                (cluster.myself().config_epoch, cluster.vote_epoch),
                || None,
                || None,
                changes,
            );
            let slots = cluster.myself().slots.len();
            changes
                .extend((std::mem::replace(&mut self.slots, slots) != slots).then_some(What::Slots(slots)));
        }
    }

    fn update_activities(&mut self, node: NodeId, now: Vec<String>) {
        if self.activities != now {
            sink::with(|sink| sink.record.activities.push((sink.now, node, now.clone())));
            self.activities = now;
        }
    }

    fn update_config(&mut self, node: NodeId, now: &Config) {
        if self.config.as_ref() != Some(now) {
            sink::with(|sink| sink.record.configs.push((sink.now, node, now.clone())));
            self.config = Some(now.clone());
        }
    }

    fn update_member(&mut self, group: &Group, changes: &mut Vec<What>) {
        let (epoch, end, commit) =
            group.raft().map_or((0, 0, 0), |it| (it.ballot().epoch, it.log().end().offset, it.commit()));
        let (word, members) = (group.state_word(), group.membership());
        let before = std::mem::replace(&mut self.member, (epoch, word, end, members.clone()));
        let steps = [
            ((epoch, word) != (before.0, before.1)).then(|| {
                format!("is {word} in epoch {epoch}, with a log up to {end} that is committed up to {commit}")
            }),
            (end < before.2).then(|| format!("truncates its log from {} to {end}", before.2)),
            (members != before.3 && end > 0).then(|| format!("has the members {members}")),
        ];
        changes.extend(steps.into_iter().flatten().map(What::Member));
    }

    fn update_role(&mut self, engine: &Engine, changes: &mut Vec<What>) {
        let link = engine.replication.upstream.as_ref().map(|upstream| upstream.link);
        let Some(role) = role_of(engine).filter(|role| self.role.as_ref() != Some(role)) else { return };
        changes.push(What::Role(role.clone()));
        self.role = Some(role);
        if link == Some(Link::Connected) && !engine.has_group_log() {
            let is_full = std::mem::take(&mut self.has_snapshot);
            changes.push(What::Resync { is_full, offset: engine.replication.stream.offset() });
        }
    }

    fn update_stream(&mut self, engine: &Engine, changes: &mut Vec<What>) {
        let stream = &engine.replication.stream;
        if self.stream.replace(stream.id()).is_some_and(|before| before != stream.id()) {
            changes.push(What::Stream { id: short(&stream.id().to_string()), offset: stream.offset() });
        }
    }

    /// A vote that a process finds in its file is not a new one.
    fn update_epochs(
        &mut self,
        index: usize,
        (epoch, voted): (u64, u64),
        primary: impl FnOnce() -> Option<String>,
        candidate: impl FnOnce() -> Option<String>,
        changes: &mut Vec<What>,
    ) {
        self.epochs.resize(self.epochs.len().max(index + 1), (None, None));
        let (last_epoch, last_vote) = std::mem::replace(&mut self.epochs[index], (Some(epoch), Some(voted)));
        if last_epoch != Some(epoch) {
            changes.push(What::Epoch { epoch, primary: primary() });
        }
        if last_vote.is_some_and(|last| last < voted) {
            changes.push(What::Vote { epoch: voted, candidate: candidate() });
        }
    }
}

/// `None` for a replica of a cluster that has not begun to follow its primary, and for a member without one.
fn role_of(engine: &Engine) -> Option<Role> {
    let Some(upstream) = &engine.replication.upstream else {
        let is_primary = engine.cluster.as_ref().is_none_or(|cluster| cluster.myself().is_primary());
        return if engine.sentinel.is_some() {
            Some(Role::Sentinel)
        } else {
            is_primary.then_some(Role::Primary)
        };
    };
    if let Some(state) = engine.group.as_ref().filter(|_| !engine.follows_outsider()) {
        let primary = state.group.raft()?.primary().filter(|primary| *primary != state.group.disk())?;
        return Some(Role::Replica {
            primary: state.group.membership().get(primary)?.address.host.clone(),
            is_linked: true,
        });
    }
    Some(Role::Replica { primary: upstream.host.clone(), is_linked: upstream.link == Link::Connected })
}

/// The work that outlasts a request, and the work that waits for it.
fn activities(engine: &Engine) -> Vec<String> {
    let running = [
        engine.persistence.saving_for().map(|purpose| purpose.name()),
        engine.persistence.loading().map(|_| "load"),
        is_receiving(engine).then_some("receiving a snapshot"),
        engine.is_script_suspended().then_some("long script"),
        (engine.blocker(Activity::SlotHandover, engine.sessions.ticked_at) == Some(Blocker::Migration))
            .then_some("MIGRATE"),
        engine.pause.is_for(PausePurpose::Client).then_some("client pause"),
        engine.pause.is_for(PausePurpose::Failover).then_some("failover"),
        engine.pause.is_for(PausePurpose::Shutdown).then_some("shutdown"),
        engine.pause.is_for(PausePurpose::Reload).then_some("reload"),
    ];
    let waiting = engine.waiters.activities().map(|activity| format!("{} (waits)", activity.name()));
    running.into_iter().flatten().map(String::from).chain(waiting).collect()
}

/// Whether a replica receives a snapshot.
fn is_receiving(engine: &Engine) -> bool {
    engine
        .replication
        .upstream
        .as_ref()
        .is_some_and(|upstream| matches!(upstream.link, Link::Transfer { .. }))
}

/// The first digits of an ID.
fn short(id: &str) -> String {
    id.chars().take(6).collect()
}
