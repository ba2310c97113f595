//! What the operator of a group does. It repeats each command until that has had its effect, since a restart or a
//! failover forgets it.

use std::time::Duration;

use seawall_checker::loss::Kept;
use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::{OperatedGroup, Successor};
use crate::deployment::Number;
use crate::faults::apply;
use crate::runtime::SimRuntime;
use crate::topology::pods::{self, Done};
use crate::topology::{Topology, ask};

const REPEAT: Duration = Duration::from_millis(200);
/// The operator gives up a change of the members after this time.
const CHANGE_MAX: Duration = Duration::from_secs(30);
/// Members have read their files after this time.
const LOADING_MAX: Duration = Duration::from_secs(5);

impl OperatedGroup {
    /// A member gets GROUP LEAVE, and is away for this time. It comes back with an empty directory, and GROUP JOIN.
    pub async fn leave(&self, node: Number, lasting: Duration) -> Done {
        if self.group.nodes.len() == 1 || self.members().len() < self.group.nodes.len() {
            return Err("too few members would be left".into());
        }
        self.deployment().set_member(node, false);
        let has_left = self.remove(node).await;
        if has_left {
            self.erase(node).await;
            SimRuntime::sleep(lasting).await;
        }
        self.deployment().set_member(node, true);
        self.shared().restart(node, if has_left { Kept::Nothing } else { Kept::All });
        self.add(node).await;
        // It may still act on GROUP LEAVE.
        self.to_join.borrow_mut().extend((!has_left).then_some(node));
        has_left.then(|| "was gone, and came back as a new one".into()).ok_or("it was not removed".into())
    }

    async fn remove(&self, node: Number) -> bool {
        let order = async || {
            if ask(node, &["GROUP", "LEAVE"]).await.is_none() {
                ask(self.shared().primary.get(), &["GROUP", "REMOVE", &self.deployment().host(node)]).await;
            }
        };
        repeat(CHANGE_MAX, order, || self.is_listed(node) == Some(false)).await
    }

    async fn add(&self, node: Number) {
        let order = async || drop(ask(node, &["GROUP", "JOIN"]).await);
        if !repeat(CHANGE_MAX, order, || self.is_listed(node) == Some(true)).await {
            self.to_join.borrow_mut().insert(node);
        }
    }

    async fn erase(&self, node: Number) {
        pods::stop(self.deployment(), node).await;
        self.on_destroyed_disk(node, Harm::Wipe);
        self.deployment().sim().erase_disk(self.deployment().id(node));
    }

    /// By what the primary has committed. `None` while that is not known.
    fn is_listed(&self, node: Number) -> Option<bool> {
        let host = self.deployment().host(node);
        self.deployment().inspect(self.shared().primary.get(), |engine| {
            let raft = engine.group.as_ref()?.group.raft().filter(|raft| raft.may_change())?;
            Some(raft.log().membership().iter().any(|member| member.address.host == host))
        })?
    }

    pub async fn restore_all(groups: &[OperatedGroup], revive: &dyn Fn()) {
        for group in groups {
            group.restore(revive).await;
        }
    }

    /// Does what a group cannot do by itself when all faults are undone. `revive` starts the members that have ended.
    /// The caller has to check that the group is in order then.
    async fn restore(&self, revive: impl Fn()) {
        let is_over = || self.check_order().is_ok() || self.shared().onlooker.is_broken();
        let wait = async || {
            revive();
            self.send_joins().await;
        };
        if !repeat(LOADING_MAX + 3 * self.timeout, &wait, is_over).await {
            repeat(CHANGE_MAX, async || self.replace().await, || self.needed_successor().is_none()).await;
            repeat(self.patience(), &wait, || self.to_join.borrow().is_empty() || is_over()).await;
        }
    }

    async fn send_joins(&self) {
        let nodes = self.to_join.borrow().clone();
        for node in nodes {
            ask(node, &["GROUP", "JOIN"]).await;
        }
    }

    /// Begins another group, if this one has no majority of its disks.
    async fn replace(&self) {
        let Some(successor) = self.needed_successor().filter(|_| !self.has_primary()) else { return };
        self.expect(successor);
        match successor {
            Successor::Forced(node) => self.force(node).await,
            Successor::Empty => self.members().into_iter().for_each(|node| self.start_empty(node)),
        }
        SimRuntime::sleep(LOADING_MAX).await;
    }

    async fn force(&self, node: Number) {
        ask(node, &["GROUP", "FORCE", "CONFIRM"]).await;
        self.to_join.borrow_mut().extend(self.members());
    }

    fn start_empty(&self, node: Number) {
        apply::end_process(self.deployment().sim(), self.deployment().id(node), Harm::Wipe);
        self.shared().restart(node, Kept::Nothing);
    }

    fn has_primary(&self) -> bool {
        self.members().into_iter().any(|node| self.group.serves(node))
    }
}

/// Repeats a step until a condition holds. False if it does not within this time.
async fn repeat(max: Duration, step: impl AsyncFn(), is_done: impl Fn() -> bool) -> bool {
    let deadline = SimRuntime::now() + max;
    while !is_done() && SimRuntime::now() < deadline {
        step().await;
        SimRuntime::sleep(REPEAT).await;
    }
    is_done()
}
