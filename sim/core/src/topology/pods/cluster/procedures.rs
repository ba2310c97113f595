//! What operators do to the pods of a cluster.

use std::time::Duration;

use seawall_checker::loss::Kept;
use seawall_ha::cluster::NodeId;
use seawall_runtime::Runtime;
use seawall_scenario::Procedure;

use super::ClusterPods;
use crate::deployment::{Number, address};
use crate::runtime::SimRuntime;
use crate::topology::pods::{Done, Operated, Pods, RESTART_GAP, await_order, name, retry};
use crate::topology::{Pending, Topology};

/// A primary with at most this many slots gives them away before it is removed. Moving thousands takes too long.
const DRAINED_MAX: usize = 16;
/// What a new deployment needs before it takes keys.
const TAKE_ALL_SLOTS: &[&str] = &["CLUSTER", "ADDSLOTSRANGE", "0", "16383"];

impl Operated for ClusterPods {
    fn pods(&self) -> &Pods {
        &self.pods
    }

    fn carry_out<'a>(
        &'a self,
        procedure: Procedure,
        nodes: &'a [Number],
        lasting: Duration,
    ) -> Pending<'a, Done> {
        Box::pin(async move {
            if procedure == Procedure::SwitchOff {
                return self.switch_off_for(nodes, lasting).await;
            }
            let mut done = String::new();
            for node in nodes.iter().rev() {
                await_order(self).await?;
                done = self.carry_out_at(procedure, *node, lasting).await?;
            }
            Ok(done)
        })
    }

    fn leave(&self, node: Number, lasting: Duration) -> Pending<'_, Done> {
        Box::pin(async move {
            let slot = self.slot_of(node)?;
            let removed = self.remove(node).await;
            self.pods.sim().erase_disk(self.pods.machine(node));
            SimRuntime::sleep(lasting).await;
            self.add_replica(node, slot).await.and(removed)?;
            Ok("was gone, and came back as a new one".into())
        })
    }
}

/// The procedures.
impl ClusterPods {
    async fn carry_out_at(&self, procedure: Procedure, node: Number, lasting: Duration) -> Done {
        match procedure {
            Procedure::ResetServer => self.reset(node).await,
            Procedure::Replace => self.replace(node).await,
            Procedure::ScaleUp => self.scale_up(node).await,
            Procedure::ScaleDown => self.scale_down(node).await,
            Procedure::Restore => {
                self.pods.restore(node, &self.own_key(node, "backup")?, &[TAKE_ALL_SLOTS], lasting).await
            }
            Procedure::RollingRestart => self.restart_in_turn(node).await,
            Procedure::LeftoverFiles => self.pods.leave_files(node, lasting).await,
            Procedure::ChangeAddress => self.change_address(node, lasting).await,
            Procedure::Flush => self.flush(node).await,
            Procedure::RestartInMove => self.restart_in_move(node, lasting).await,
            Procedure::ResetSentinel
            | Procedure::FollowSelf
            | Procedure::SwapRoles
            | Procedure::SwitchOff => Err("this is not done to a single node of a cluster".into()),
        }
    }

    async fn switch_off_for(&self, nodes: &[Number], lasting: Duration) -> Done {
        for node in nodes.iter().rev() {
            self.pods.switch_off(*node).await;
        }
        SimRuntime::sleep(lasting).await;
        nodes.iter().for_each(|node| self.pods.switch_on(*node, self.pods.kept));
        Ok("was switched off, and on".into())
    }

    /// The first nodes.conf may list nodes that are gone, so the operator has to remove them again.
    async fn reset(&self, node: Number) -> Done {
        let first = self.first_files.borrow().get(&node).cloned().unwrap_or_default();
        self.pods.reset_server(node, &first).await;
        retry(async || self.forget_gone().await).await?;
        Ok("started with the first files".into())
    }

    /// The new pod joins first, so that the shard never has fewer copies.
    async fn replace(&self, node: Number) -> Done {
        let new = self.pods.take_spare()?;
        self.add_replica(new, self.slot_of(node)?).await?;
        self.retire(node).await?;
        Ok(format!("{} took its place", name(new)))
    }

    /// A replica gets a sibling. A primary gives a slot with keys to a new primary.
    async fn scale_up(&self, node: Number) -> Done {
        let (new, slot) = (self.pods.take_spare()?, self.slot_to_give(node)?);
        if !self.pods.is_primary(node) {
            return self.add_replica(new, slot).await.map(|()| format!("{} joined as a replica", name(new)));
        }
        self.pods.switch_on(new, Kept::Nothing);
        retry(async || self.meet(new, slot).await).await?;
        self.move_slot(slot, new).await?;
        await_order(self).await?;
        self.keep_first_file(new);
        Ok(format!("{} joined as the primary of slot {slot}", name(new)))
    }

    async fn scale_down(&self, node: Number) -> Done {
        let slots: Vec<u16> =
            self.nodes().view(node, |it| it.myself().slots.iter().collect()).unwrap_or_default();
        if slots.len() <= DRAINED_MAX {
            for slot in slots {
                self.move_slot(slot, self.other_primary(node)?).await?;
            }
            await_order(self).await?;
        }
        self.retire(node).await.map(|()| "was removed".into())
    }

    async fn restart_in_turn(&self, node: Number) -> Done {
        if !self.nodes().replicas(node).is_empty() {
            self.step_down(node).await?;
        }
        self.pods.switch_off(node).await;
        SimRuntime::sleep(RESTART_GAP).await;
        self.pods.switch_on(node, self.pods.kept);
        Ok("restarted in turn".into())
    }

    async fn change_address(&self, node: Number, away: Duration) -> Done {
        let new = self.pods.move_to_spare(node).await?;
        self.moved_until.set(Some(self.pods.shared.now()));
        SimRuntime::sleep(away).await;
        let first = self.first_files.borrow_mut().remove(&node);
        self.first_files.borrow_mut().extend(first.map(|first| (new, first)));
        self.pods.switch_on(new, self.pods.kept);
        Ok(format!("came back as {}", name(new)))
    }

    async fn flush(&self, node: Number) -> Done {
        let done = self.pods.flush(node).await;
        self.allow_loss_until(self.pods.shared.now());
        done
    }
}

/// Their steps.
impl ClusterPods {
    /// A slot of a node's shard, with keys if there is one.
    fn slot_to_give(&self, node: Number) -> Result<u16, String> {
        let with_keys = self.pods.deployment().inspect(node, |engine| {
            let own = &engine.cluster.as_ref()?.my_head().slots;
            engine.keyspace.databases[0].slots_with_keys().find(|slot| own.contains(*slot))
        });
        with_keys.flatten().map_or_else(|| self.slot_of(node), Ok)
    }

    /// Succeeds once the new node and the owner of a slot know each other. Returns the owner's id.
    async fn meet(&self, new: Number, slot: u16) -> Result<NodeId, String> {
        let (nodes, owner) = (self.nodes(), self.nodes().owner(slot)?);
        let (new_id, owner_id) = (nodes.name(new)?, nodes.name(owner)?);
        if nodes.sees(new, |it| it.member(owner_id).is_some())
            && nodes.sees(owner, |it| it.member(new_id).is_some())
        {
            return Ok(owner_id);
        }
        nodes.call(new, &format!("CLUSTER MEET {} 6379", address(owner).ip())).await?;
        Err(format!("{} has not met {}", name(new), name(owner)))
    }

    /// Starts a new node as a replica of the owner of a slot.
    async fn add_replica(&self, new: Number, slot: u16) -> Result<(), String> {
        self.pods.switch_on(new, Kept::Nothing);
        let follow = async || {
            self.nodes().call(new, &format!("CLUSTER REPLICATE {}", self.meet(new, slot).await?)).await
        };
        retry(follow).await?;
        await_order(self).await?;
        self.keep_first_file(new);
        Ok(())
    }

    /// Makes a primary hand its role to one of its replicas.
    async fn step_down(&self, node: Number) -> Result<(), String> {
        if self.pods.is_primary(node) {
            let replica = self.nodes().replicas(node).pop().ok_or("no replica could take over")?;
            self.hand_over(replica).await.ok_or("CLUSTER FAILOVER has had no effect")?;
            await_order(self).await?;
        }
        if self.pods.is_primary(node) { Err(format!("{} is the primary again", name(node))) } else { Ok(()) }
    }

    async fn retire(&self, node: Number) -> Result<(), String> {
        self.step_down(node).await?;
        self.remove(node).await
    }

    /// Stops a replica for good, and makes all others forget it.
    async fn remove(&self, node: Number) -> Result<(), String> {
        self.gone.borrow_mut().push(self.nodes().name(node)?);
        self.pods.switch_off(node).await;
        retry(async || self.forget_gone().await).await
    }

    async fn forget_gone(&self) -> Result<(), String> {
        let gone = self.gone.borrow().clone();
        for node in self.members() {
            self.nodes().name(node)?;
            for id in
                gone.iter().filter(|id| self.nodes().sees(node, |cluster| cluster.member(**id).is_some()))
            {
                self.nodes().call(node, &format!("CLUSTER FORGET {id}")).await?;
            }
        }
        Ok(())
    }
}
