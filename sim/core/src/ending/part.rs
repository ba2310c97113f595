//! The servers that a deployment can do without, by its promises, and faults of them that last.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_engine::Engine;
use seawall_engine::group::Data;
use seawall_ha::sentinel::Sentinel;

use super::IS_ON;
use crate::deployment::Number;
use crate::environment::NodeId;
use crate::progress::Breakage;
use crate::random::Random;
use crate::run::Run;
use crate::server;
use crate::topology::Topology;
use crate::variation::has_ending_phase;
use crate::world::World;

const PART_RUNS_PERCENT: u64 = 50;
/// Servers that have just been started again have loaded their files after this time.
const STARTING: Duration = Duration::from_millis(300);
/// A narrow link still lets a replica make progress, so its primary may slow writers down for it.
const THROTTLED_BYTES_PER_SECOND: [u64; 4] = [40_000, 80_000, 150_000, 1_000_000];
pub(super) const BREAKAGES: [Breakage; 6] = [
    Breakage::Killed,
    Breakage::PowerOff,
    Breakage::Paused,
    Breakage::Cut,
    Breakage::Throttled,
    Breakage::Restarted,
];

impl<T: Topology + ?Sized + 'static> Run<T> {
    /// Repairs a sufficient part of the deployment, and waits until that serves all clients. Then it repairs the rest.
    pub async fn repair_a_part_first(&self) -> Result<(), String> {
        let mut random = self.sim.random("part", 0);
        self.heal();
        if !IS_ON.get() || !random.percent(PART_RUNS_PERCENT) || !has_ending_phase("part") {
            return Ok(());
        }
        self.pass(STARTING).await?;
        let (spared, primaries) = (self.draw_spared(&mut random), self.topology.primaries());
        spared.iter().for_each(|node| self.break_for_good(*node, random.pick(&BREAKAGES), &mut random));
        // A failover that was under way may need one of them.
        let is_needed =
            || self.has_sentinel_failover() || !self.has_groups() && self.topology.primaries() != primaries;
        let served = self.serve_unless("with only a part repaired", is_needed).await;
        self.heal();
        served.map_err(|why| format!("{why}Nodes {spared:?} were left broken.\n"))
    }

    /// Some replicas that no other follows, and a minority of each group.
    pub(super) fn draw_spared(&self, random: &mut Random) -> Vec<Number> {
        let mut members = self.topology.members();
        random.shuffle(&mut members);
        let replicas = Vec::from_iter(members.iter().copied().filter(|node| self.is_spare_replica(*node)));
        let mut spared = replicas[..random.shorter(replicas.len())].to_vec();
        for voters in self.sound_groups(&members) {
            spared.extend(&voters[..random.shorter((voters.len() - 1) / 2)]);
        }
        spared
    }

    fn is_spare_replica(&self, node: Number) -> bool {
        let follows = |node| Some(self.deployment.look(node)?.upstream?.0);
        let is_plain = |it: &Engine| !it.config.group.is_enabled() && it.config.min_replicas_to_write == 0;
        follows(node).is_some_and(|primary| primary < self.deployment.len() && self.deployment.is_up(primary))
            && self.deployment.inspect(node, is_plain) == Some(true)
            && !self.topology.primaries().contains(&node)
            && (0..self.deployment.len()).all(|other| follows(other) != Some(node))
    }

    /// The voters of each group whose members all have their logs, and agree on who votes.
    fn sound_groups(&self, members: &[Number]) -> Vec<Vec<Number>> {
        let voters_known_to = |engine: &Engine| {
            let (state, membership) = engine.group.as_ref().map(|it| (it, it.group.membership()))?;
            let is_sound = membership.is_voter(state.group.disk()) && !matches!(state.data, Data::Failed(_));
            is_sound.then(|| Vec::from_iter(membership.voters()))
        };
        let mut groups = BTreeMap::<_, Vec<Number>>::new();
        for node in members {
            let voters = self.deployment.inspect(*node, voters_known_to).flatten();
            voters.into_iter().for_each(|voters| groups.entry(voters).or_default().push(*node));
        }
        groups.into_iter().filter(|(voters, nodes)| voters.len() == nodes.len()).map(|it| it.1).collect()
    }

    fn has_groups(&self) -> bool {
        let is_member = |node| self.deployment.inspect(node, Engine::has_group_log) == Some(true);
        self.topology.members().into_iter().any(is_member)
    }

    pub(super) fn has_sentinel_failover(&self) -> bool {
        let is_busy = |sentinel: &Sentinel| sentinel.groups().any(|group| group.failover().is_some());
        let is_busy = |machine| server::inspect(machine, |it| it.sentinel.as_deref().is_some_and(is_busy));
        server::machines().into_iter().any(|machine| is_busy(machine) == Some(true))
    }

    /// [`Run::heal`] undoes it.
    pub(super) fn break_for_good(&self, node: Number, breakage: Breakage, random: &mut Random) {
        self.sim.count(&format!("left broken: {breakage:?}").to_lowercase());
        let machine = self.machine(node);
        match breakage {
            Breakage::Killed => self.sim.crash(machine),
            Breakage::PowerOff => self.sim.power_loss(machine),
            Breakage::Paused => self.sim.pause(machine),
            Breakage::Cut => {
                let directions = random.pick(&[1, 2, 3, 3]);
                links(machine, directions).for_each(|(from, to)| self.sim.set_cut(from, to, true));
            }
            Breakage::Throttled | Breakage::Restarted => {
                let rate = Some(random.pick(&THROTTLED_BYTES_PER_SECOND));
                links(machine, 3).for_each(|(from, to)| self.sim.change_link(from, to, |it| it.rate = rate));
            }
        }
        if breakage == Breakage::Restarted {
            self.sim.crash(machine);
            self.revive(node);
        }
    }
}

/// The links between a machine and all others but the scenario's own. Two bits choose their directions.
fn links(machine: NodeId, directions: u64) -> impl Iterator<Item = (NodeId, NodeId)> {
    let all = World::current().on_env(|env| env.node_ids());
    let others = all.filter(move |other| ![machine, NodeId::SCENARIO].contains(other));
    others.flat_map(move |other| crate::faults::apply::directions(machine, other, directions))
}
