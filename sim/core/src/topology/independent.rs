//! Servers that know nothing of each other, as Redlock uses them.

use super::{Pending, Topology};
use crate::deployment::{Deployment, Number};
use crate::session::Way;
use crate::workload::replicated::Shared;

/// Primaries without replicas.
pub struct Independent {
    shared: Shared,
}

impl Independent {
    pub fn new(deployment: &Deployment) -> Independent {
        Independent { shared: Shared::watched(deployment) }
    }
}

impl Topology for Independent {
    fn shared(&self) -> &Shared {
        &self.shared
    }

    fn primaries(&self) -> Vec<Number> {
        self.members()
    }

    fn way(&self, client: usize) -> Way {
        Way::Fixed(client % self.shared.deployment.len())
    }

    fn check_order(&self) -> Result<(), String> {
        let down = self.members().into_iter().find(|node| self.shared.deployment.look(*node).is_none());
        down.map_or(Ok(()), |node| Err(format!("node {node} does not run")))
    }

    fn check_copies(&self) -> Result<(), String> {
        Ok(())
    }

    fn copies(&self) -> Vec<Vec<Number>> {
        Vec::new()
    }

    fn hand_over(&self, _to: Number) -> Pending<'_, Option<Number>> {
        Box::pin(async { None })
    }
}
