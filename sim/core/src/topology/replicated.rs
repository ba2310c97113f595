//! One primary with replicas, or a single server. An operator promotes.

use std::cell::RefCell;

use super::{Machine, OperatorTask, Pending, Topology};
use crate::deployment::{Deployment, Number};
use crate::invariant::SAME_DATA;
use crate::progress::await_recovery;
use crate::session::Way;
use crate::workload::replicated::Shared;

/// Servers that replicate without sentinels.
pub struct Replicated {
    shared: Shared,
    operator: Option<OperatorTask>,
    machines: RefCell<Vec<Machine>>,
}

impl Replicated {
    /// The scenario brings an operator of its own, or has none.
    pub fn new(deployment: &Deployment) -> Replicated {
        Replicated::among(Shared::watched(deployment))
    }

    /// Only the nodes of this state belong to it.
    pub fn among(shared: Shared) -> Replicated {
        Replicated { shared, operator: None, machines: RefCell::default() }
    }

    /// An operator starts when the servers are in order.
    pub fn with_operator(self, operator: impl FnOnce(&Shared) -> OperatorTask) -> Replicated {
        Replicated { operator: Some(operator(&self.shared)), ..self }
    }
}

impl Topology for Replicated {
    fn shared(&self) -> &Shared {
        &self.shared
    }

    fn form(&self) -> Pending<'_, Result<(), String>> {
        Box::pin(async {
            await_recovery(&self.shared, "at the start", || false, || self.check_order()).await?;
            self.machines.borrow_mut().extend(self.operator.as_ref().and_then(OperatorTask::start));
            Ok(())
        })
    }

    fn machines(&self) -> Vec<Machine> {
        self.machines.borrow().clone()
    }

    fn way(&self, _client: usize) -> Way {
        Way::Told(self.shared.primary.clone())
    }

    fn check_order(&self) -> Result<(), String> {
        check_followers(&self.shared, &self.members())
    }

    fn hand_over(&self, to: Number) -> Pending<'_, Option<Number>> {
        Box::pin(async move { self.operator.as_ref()?.hand_over(to).await.then_some(to) })
    }
}

/// Checks that the named primary is the only one among these nodes, and that the others follow it, directly or
/// through other replicas.
pub fn check_followers(shared: &Shared, nodes: &[Number]) -> Result<(), String> {
    let primary = shared.primary.get();
    nodes.iter().try_for_each(|node| check_role(&shared.deployment, *node, *node == primary))?;
    let id = |node: Number| shared.deployment.look(node).map(|look| look.id());
    nodes.iter().find(|node| id(**node) != id(primary)).map_or(Ok(()), |stray| {
        Err(format!("node {stray} follows another replication stream than the primary's"))
    })
}

fn check_role(deployment: &Deployment, node: Number, is_primary: bool) -> Result<(), String> {
    let look = deployment.look(node).ok_or(format!("node {node} does not run"))?;
    let wrong = match (is_primary, look.upstream.is_some()) {
        (true, true) => "is to be the primary, and is a replica",
        (false, false) => "is to be a replica, and is a primary",
        (false, true) if !look.is_connected() || !look.is_settled => "does not follow its primary yet",
        _ => return Ok(()),
    };
    Err(format!("node {node} {wrong}"))
}

/// Checks that these nodes are at one offset, and hold the same data.
pub(super) fn check_copies(deployment: &Deployment, nodes: &[Number]) -> Result<(), String> {
    let place = |node: &Number| deployment.look(*node).map(|look| (look.id(), look.offset));
    if nodes.iter().any(|node| place(node).is_none() || place(node) != place(&nodes[0])) {
        return Err("the nodes are not at one offset of one replication stream".into());
    }
    let first = deployment.fingerprint(nodes[0]);
    nodes[1..].iter().find(|node| deployment.fingerprint(**node) != first).map_or(Ok(()), |other| {
        let difference = deployment.difference(nodes[0], *other);
        let text = format!("the nodes hold different data. Nodes {} and {other}: {difference}", nodes[0]);
        Err(SAME_DATA.broken(text).servers([*other, nodes[0]]).compared(deployment.now()).into())
    })
}
