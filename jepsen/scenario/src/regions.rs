//! The option `--regions`: the deployment exists several times, as active-active regions.

use std::ops::Range;

use crate::{Arrangement, Harm, Number, Scenario, Task};

#[doc(hidden)]
impl Scenario {
    /// Whether the deployment consists of active-active regions.
    pub fn has_regions(&self) -> bool {
        self.work.regions.is_some()
    }

    /// The number of regions, or 1 if there are none.
    pub fn region_count(&self) -> usize {
        self.work.regions.map_or(1, usize::from)
    }

    /// The nodes of the region that this node is in.
    pub fn region_of(&self, node: Number) -> Range<Number> {
        let size = self.node_count() / self.region_count();
        node / size * size..(node / size + 1) * size
    }

    /// Refuses what does not go with `--regions`.
    pub(crate) fn check_regions(&self, seed: u64) -> Result<(), String> {
        let leaves = || self.strikes(seed).iter().any(|strike| strike.fault.harm() == Some(Harm::Leave));
        let peers = self.wait.map_or(0, |copies| copies.enough.replicas() as usize);
        let why = match self.topology {
            Arrangement::Replicated | Arrangement::Cluster | Arrangement::StrongCluster => {
                "needs --topology single, sentinel or group"
            }
            _ if self.has_pods() || leaves() => "does not go with leave, or the faults of operators",
            _ if self.has_requests() || self.workload == Task::Redlock => {
                "goes with the workloads set, lock and jobs, and with --client"
            }
            _ if self.waitaof.is_some() => "does not go with --waitaof",
            _ if self.wait.is_some() && self.workload != Task::Set => "has --wait only for the workload set",
            _ if peers >= self.region_count() => "gives each region fewer peers than --wait asks for",
            _ => return Ok(()),
        };
        Err(format!("--regions {why}"))
    }
}
