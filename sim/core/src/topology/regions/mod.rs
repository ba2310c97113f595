//! Active-active regions. Each is one of the other topologies, on some nodes of one deployment.
//!
//! Within a region, the invariants of replication, sentinels and groups apply as ever. The limits and the loss meter do
//! not, since they assume one primary for each key.
//!
//! | file | what it does |
//! |---|---|
//! | `layout` | numbers the servers, and writes their lines |
//! | `convergence` | checks that regions are linked, and hold the same data |

mod convergence;
mod layout;

use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use super::{Group, Machine, OperatedGroup, Pending, Replicated, Sentinel, Topology};
use crate::bugs::Bug;
use crate::deployment::{Deployment, Number};
use crate::sentinels::Sentinels;
use crate::session::Way;
use crate::simulation::Simulation;
use crate::workload::replicated::Shared;
pub use layout::{Layout, NAMES, Shape};

/// One region.
pub struct Region {
    pub name: &'static str,
    pub shape: Shape,
    pub nodes: Range<Number>,
    /// It shares all but its nodes and its primary with the other regions.
    pub topology: Rc<dyn Topology>,
}

impl Region {
    /// The server that its clients are meant to write to now.
    pub fn primary(&self) -> Number {
        let Shared { primary, deployment, .. } = self.topology.shared();
        if let Shape::Replicated(_) = self.shape {
            let is_primary = |node: &Number| deployment.look(*node).is_some_and(|it| it.upstream.is_none());
            let promoted = [primary.get()].into_iter().chain(self.nodes.clone()).find(is_primary);
            primary.update(|named| promoted.unwrap_or(named));
        }
        primary.get()
    }
}

/// All regions of a deployment.
pub struct Regions {
    /// Its primary is that of the first region.
    shared: Shared,
    pub all: Vec<Region>,
    pub sentinels: Sentinels,
    groups: Vec<OperatedGroup>,
}

impl Regions {
    /// Starts all processes. Each server has the lines of `config` behind those of the layout. Each sentinel has
    /// `sentinel_file`, with the first server of its region as the primary.
    pub fn start(
        (sim, bug): (&Simulation, Option<Bug>),
        layout: &Layout,
        config: impl Fn(Number) -> String,
        sentinel_file: &str,
        timeout: Duration,
    ) -> Regions {
        let mut nodes = layout.servers();
        nodes.iter_mut().enumerate().for_each(|(node, (lines, _))| *lines += &config(node));
        let deployment = Deployment::start_with_files(sim, bug, &nodes);
        let count = layout.regions().flat_map(|region| layout.sentinels(region)).count();
        Regions::new(
            &deployment,
            Sentinels::start_with_file(sim, bug, 0..count, sentinel_file),
            layout,
            timeout,
        )
    }

    /// For processes that have not run yet. `timeout` is `down-after-milliseconds` and `group-timeout`.
    pub fn new(deployment: &Deployment, sentinels: Sentinels, layout: &Layout, timeout: Duration) -> Regions {
        let mut shared = Shared::watched(deployment);
        shared.has_regions = true;
        let mut regions = Regions { shared, all: Vec::new(), sentinels, groups: Vec::new() };
        layout.regions().for_each(|region| regions.add(layout, region, timeout));
        regions.shared.primary = regions.all[0].topology.shared().primary.clone();
        regions
    }

    fn add(&mut self, layout: &Layout, region: usize, timeout: Duration) {
        let (shape, nodes) = (layout.0[region], layout.nodes(region));
        let shared = self.shared.among(nodes.clone());
        let topology: Rc<dyn Topology> = match shape {
            Shape::Replicated(_) => Rc::new(Replicated::among(shared)),
            Shape::Sentinel { .. } => {
                layout.sentinels(region).for_each(|number| self.sentinels.monitor(number, nodes.start));
                Rc::new(Sentinel::among(shared, self.sentinels.part(layout.sentinels(region)), timeout))
            }
            Shape::Group(_) => self.add_group(&shared, timeout),
        };
        self.all.push(Region { name: NAMES[region], shape, nodes, topology });
    }

    fn add_group(&mut self, shared: &Shared, timeout: Duration) -> Rc<Group> {
        shared.onlooker.leave_out(shared.nodes.clone());
        let operated = OperatedGroup::new(Group::among(shared, shared.nodes.clone().collect()), timeout);
        let group = operated.group.clone();
        self.groups.push(operated);
        group
    }

    /// The region of a server.
    pub fn of(&self, node: Number) -> &Region {
        self.all.iter().find(|region| region.nodes.contains(&node)).expect("each member is in a region")
    }

    /// The topology of a server's region, as its clients and its operator use it.
    fn around(&self, node: Number) -> &dyn Topology {
        self.group_of(node).map_or(&*self.of(node).topology, |group| group)
    }

    /// The regions that have members. An operator may have removed the others.
    fn present(&self) -> impl Iterator<Item = &Region> {
        self.all.iter().filter(|region| !region.topology.members().is_empty())
    }

    fn check_each(&self, check: impl Fn(&dyn Topology) -> Result<(), String>) -> Result<(), String> {
        self.present().try_for_each(|region| check(&*region.topology))
    }
}

impl Topology for Regions {
    fn shared(&self) -> &Shared {
        &self.shared
    }

    fn has_own_limits(&self) -> bool {
        true
    }

    fn regions(&self) -> &[Region] {
        &self.all
    }

    fn groups(&self) -> &[OperatedGroup] {
        &self.groups
    }

    fn primaries(&self) -> Vec<Number> {
        self.present().map(Region::primary).collect()
    }

    fn machines(&self) -> Vec<Machine> {
        self.all.iter().flat_map(|region| region.topology.machines()).collect()
    }

    /// Clients are in the regions in turn.
    fn way(&self, client: usize) -> Way {
        self.around(self.node_of_client(client)).way(client / self.all.len())
    }

    fn node_of_client(&self, client: usize) -> Number {
        let nodes = &self.all[client % self.all.len()].nodes;
        nodes.start + client / self.all.len() % nodes.len()
    }

    fn check_awake(&self) -> Result<(), String> {
        self.check_each(|it| it.check_awake())
    }

    fn check_order(&self) -> Result<(), String> {
        let primaries = Vec::from_iter(self.present().map(|region| (region.name, region.primary())));
        self.check_each(|it| it.check_order())?;
        convergence::check_links(&self.shared.deployment, &primaries)
    }

    fn check_copies(&self) -> Result<(), String> {
        convergence::check_updated(&self.shared.deployment, &self.members())?;
        self.check_each(|it| it.check_copies())?;
        convergence::check_data(&self.shared.deployment, &self.primaries())
    }

    fn copies(&self) -> Vec<Vec<Number>> {
        self.primaries().into_iter().map(|node| vec![node]).collect()
    }

    fn hand_over(&self, to: Number) -> Pending<'_, Option<Number>> {
        if self.all.iter().any(|it| it.nodes.contains(&to)) {
            self.around(to).hand_over(to)
        } else {
            Box::pin(async { None })
        }
    }

    fn describe(&self) -> String {
        let describe = |region: &Region| {
            let state = convergence::describe(&self.shared.deployment, region.primary());
            format!(
                "  region {}, node {}: {state}\n{}",
                region.name,
                region.primary(),
                region.topology.describe()
            )
        };
        self.all.iter().map(describe).collect()
    }
}
