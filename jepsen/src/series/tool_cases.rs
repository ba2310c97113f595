//! The runs that check the tools. A seed alone gives the tool, the topology, the hazard, the fault and its time.

use std::time::Duration;

use clap::ValueEnum;
use seawall_random::{Random, Seeds};

use crate::tools::{Hazard, TOOL_START, Tool};

pub const TOPOLOGIES: [&str; 6] = ["single", "replicated", "sentinel", "cluster", "group", "strong-cluster"];

const OF_PROCESSES: &[&str] = &["kill", "pause", "restart", "wipe", "clock"];
const OF_DISKS: &[&str] = &["power-loss", "slow-disk", "full-disk", "sync-errors", "rot"];
const OF_SEVERAL_NODES: &[&str] = &["partition", "failover", "slow", "lossy", "thin", "leave"];
/// Its shards are groups, which meet the other faults.
const OF_STRONG_CLUSTERS: &[&str] =
    &["kill", "pause", "restart", "wipe", "power-loss", "partition", "failover", "move-slots"];
const OF_OPERATORS: &[&str] = &[
    "reset-sentinel",
    "reset-server",
    "follow-self",
    "replace",
    "scale-up",
    "scale-down",
    "swap-roles",
    "restore",
    "rolling-restart",
    "switch-off",
    "leftover-files",
];

const COMMON: &str = "--target seawall --nodes 3 --quorum 2 --down-after-ms 2000 --failover-timeout-ms 6000 \
                      --clients 3 --in-flight 2 --rate 15 --operations 180";
/// A server is back before it counts as down.
const SHORT: Duration = Duration::from_millis(300);
/// A failover is over before the fault is.
const LONG: Duration = Duration::from_secs(7);

/// One run.
#[derive(Clone, Copy, Debug)]
pub struct Case {
    pub seed: u64,
    pub tool: Tool,
    pub topology: &'static str,
    pub fault: &'static str,
}

/// Each topology with each fault that it can have.
fn pairs() -> Vec<(&'static str, &'static str)> {
    let kinds = [
        (OF_PROCESSES, &TOPOLOGIES[..5]),
        (OF_DISKS, &TOPOLOGIES[..5]),
        (OF_SEVERAL_NODES, &TOPOLOGIES[1..5]),
        (OF_OPERATORS, &["sentinel"][..]),
        (&["move-slots"][..], &["cluster"][..]),
        (OF_STRONG_CLUSTERS, &["strong-cluster"][..]),
    ];
    let faults =
        kinds.into_iter().flat_map(|(faults, topologies)| faults.iter().map(move |it| (*it, topologies)));
    faults.flat_map(|(fault, topologies)| topologies.iter().map(move |it| (*it, fault))).collect()
}

impl Case {
    /// Each round gives a pair the next tool, so successive seeds give all combinations. The step between pairs has no
    /// factor in common with their number, and lets a short series meet faults of each sort.
    pub fn of(seed: u64) -> Case {
        let (pairs, tools) = (pairs(), Tool::value_variants());
        let (round, place) = (seed / pairs.len() as u64, seed % pairs.len() as u64);
        let (topology, fault) = pairs[place as usize * 27 % pairs.len()];
        Case { seed, tool: tools[((round + place) % tools.len() as u64) as usize], topology, fault }
    }

    /// Only a replica that REPLICAOF has made takes writes of its own, and only a source has keys to overwrite. An
    /// operator's procedure expects all nodes to run.
    pub fn hazard(&self) -> Hazard {
        let mut all = vec![Hazard::Plain];
        if self.topology != "single" {
            all.extend([Hazard::Balancer, Hazard::Hidden, Hazard::Unrelated]);
            all.extend((!OF_OPERATORS.contains(&self.fault)).then_some(Hazard::Away));
        }
        if matches!(self.topology, "replicated" | "sentinel") && !self.tool.writes_deployment() {
            all.extend([Hazard::Diverged; 3]);
        }
        Seeds(self.seed).stream("tool hazard", 0).pick(&all)
    }

    /// Such as `backup-cluster-kill-balancer-17`.
    pub fn name(&self) -> String {
        format!(
            "{}-{}-{}-{}-{}",
            self.tool.name(),
            self.topology,
            self.fault,
            self.hazard().name(),
            self.seed
        )
    }

    pub fn arguments(&self) -> Vec<String> {
        let (Case { seed, tool, topology, fault }, mut random) =
            (*self, Seeds(self.seed).stream("tool case", 0));
        let (tool, persistence) = (tool.name(), self.persistence(&mut random));
        let (victim, lasting) = (self.victim(&mut random), self.lasting(&mut random));
        let (at, lasting) = (beginning(self.tool, lasting, &mut random).as_secs_f64(), lasting.as_secs_f64());
        let (hazard, size) =
            (self.hazard().name(), if topology == "strong-cluster" { " --replicas 2" } else { "" });
        let words = format!(
            "--tool {tool} --tool-hazard {hazard} --topology {topology}{size} --persistence {persistence} \
             {COMMON} --seed {seed} --fault"
        );
        words
            .split(' ')
            .map(str::to_owned)
            .chain([format!("{fault} {victim} at {at:.2} for {lasting}")])
            .collect()
    }

    fn persistence(&self, random: &mut Random) -> &'static str {
        match self.fault {
            _ if matches!(self.topology, "group" | "strong-cluster") => "always",
            "restore" | "follow-self" => "default",
            fault if OF_DISKS.contains(&fault) => random.pick(&["everysec", "always"]),
            _ => random.pick(&["default", "everysec"]),
        }
    }

    /// Replicas matter too: restores and copies wait for them.
    fn victim(&self, random: &mut Random) -> &'static str {
        match self.fault {
            _ if self.topology == "single" => "1",
            "partition" => random.pick(&["primary", "primary", "primary", "halves", "one-way", "bridge"]),
            "failover" | "leave" | "swap-roles" | "scale-up" | "move-slots" => "any",
            "leftover-files" => "replica",
            "restore" | "follow-self" => "primary",
            "reset-sentinel" => "all",
            _ => random.pick(&["primary", "primary", "replica"]),
        }
    }

    fn lasting(&self, random: &mut Random) -> Duration {
        match self.fault {
            "kill" | "restart" | "wipe" | "power-loss" | "rot" | "switch-off" => random.pick(&[SHORT, LONG]),
            fault if fault == "failover" || OF_OPERATORS.contains(&fault) => SHORT,
            _ => LONG,
        }
    }
}

/// A third of the faults is in effect when the tool starts. The others begin while it works.
fn beginning(tool: Tool, lasting: Duration, random: &mut Random) -> Duration {
    let earliest = TOOL_START.saturating_sub(lasting).max(Duration::from_secs(1));
    let range =
        if random.below(3) == 0 { earliest..TOOL_START } else { TOOL_START..TOOL_START + tool.usual_time() };
    random.duration(&range)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use clap::Parser;
    use seawall_scenario::Fault;

    use super::*;
    use crate::options::Options;

    #[test]
    fn successive_seeds_give_each_combination_with_valid_options() {
        let mut seen = BTreeSet::new();
        for case in (1000..).map(Case::of).take(4 * pairs().len()) {
            let options = Options::parse_from([case.name()].into_iter().chain(case.arguments()));
            assert_eq!(options.check(), Ok(()), "{}", case.name());
            assert!(seen.insert((case.tool.name(), case.topology, case.fault)), "{}", case.name());
        }
    }

    #[test]
    fn a_hundred_runs_have_every_fault_of_the_harness() {
        let refusal = "none".parse::<Fault>().expect_err("it lists the faults");
        let is_real = |name: &&str| {
            !name.parse::<Fault>().ok().and_then(|it| it.procedure()).is_some_and(|it| it.is_only_simulated())
        };
        let all: BTreeSet<&str> =
            refusal.split_once(": ").expect("a list").1.split(", ").filter(is_real).collect();
        assert_eq!(all, (777..877).map(|seed| Case::of(seed).fault).collect());
    }
}
