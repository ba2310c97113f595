//! The topology, the timeouts, and the numbers of servers and sentinels that a user's files show.

use std::collections::BTreeSet;

use super::Program;
use super::fold::Fold;
use super::line::{Line, last};
use super::settings::Settings;
use crate::{Arrangement, Task};

/// The number of servers and of sentinels if nothing shows it.
const USUAL: usize = 3;

/// Sets those options of the scenario that were not given.
pub(super) struct Layout<'a, 'b> {
    pub fold: &'a mut Fold<'b>,
    pub settings: &'a Settings,
}

impl Layout<'_, '_> {
    pub fn arrange(mut self) -> Result<(), String> {
        let topology = self.topology();
        self.check_mode(topology)?;
        self.fold.setup.scenario.topology = topology;
        self.arrange_regions();
        match topology {
            Arrangement::Single => {}
            Arrangement::Replicated => self.assume_nodes(USUAL),
            Arrangement::Group => self.arrange_group()?,
            Arrangement::Sentinel => self.arrange_sentinels(),
            Arrangement::Cluster => self.arrange_cluster(),
            Arrangement::StrongCluster => self.arrange_strong_cluster()?,
        }
        Ok(())
    }

    /// The file of one region stands for all. A region without peers loses what a plain deployment does.
    fn arrange_regions(&mut self) {
        let is_on = last(&self.fold.server, "region").is_some_and(|line| !line.word(1).is_empty());
        let peers = self.fold.server.iter().filter(|line| line.name() == "region-peer").count();
        if is_on && peers > 0 {
            self.fold.setup.scenario.work.regions.get_or_insert(1 + peers.min(4) as u8);
        }
    }

    fn has(&self, option: &str) -> bool {
        self.fold.command.has(option)
    }

    fn topology(&self) -> Arrangement {
        let (fold, server) = (&self.fold, &self.settings.server);
        let has_replicas =
            !server.replicaof.is_empty() || server.min_replicas_to_write > 0 || self.has("nodes");
        let has_sentinels = !fold.sentinel.is_empty() || self.has("quorum") || self.has("sentinel-count");
        match () {
            () if self.has("topology") => fold.setup.scenario.topology,
            () if server.group.is_enabled() && server.cluster.enabled => Arrangement::StrongCluster,
            () if server.group.is_enabled() => Arrangement::Group,
            () if fold.files.sentinel.is_some() => Arrangement::Sentinel,
            () if fold.files.nodes.is_some() || server.cluster.enabled => Arrangement::Cluster,
            () if fold.files.is_empty() || fold.program == Program::Harness => fold.setup.scenario.topology,
            () if fold.setup.scenario.workload == Task::Redlock => Arrangement::Single,
            () if has_sentinels => Arrangement::Sentinel,
            () if has_replicas => Arrangement::Replicated,
            () => Arrangement::Single,
        }
    }

    fn check_mode(&self, topology: Arrangement) -> Result<(), String> {
        let Some(line) = last(&self.fold.server, "cluster-enabled") else { return Ok(()) };
        match (self.settings.server.cluster.enabled, topology.has_slots()) {
            (true, false) => Err(line.remark("it is on, but the other files or options describe no cluster")),
            (false, true) => Err(line.remark("it is off, but the other files or options describe a cluster")),
            _ => Ok(()),
        }
    }

    /// The number of servers in the `group` line, if there is one.
    fn member_count(&self) -> Result<Option<usize>, String> {
        let line = last(&self.fold.server, "group").filter(|_| self.settings.server.group.is_enabled());
        line.map(|line| self.settings.member_count().map_err(|why| line.remark(why))).transpose()
    }

    fn arrange_group(&mut self) -> Result<(), String> {
        match self.member_count()? {
            Some(members) if !self.has("nodes") => self.fold.setup.scenario.nodes = members,
            _ => self.assume_nodes(USUAL),
        }
        Ok(())
    }

    /// A member's file shows the size of its own shard, and nothing of the others.
    fn arrange_strong_cluster(&mut self) -> Result<(), String> {
        if let Some(members) = self.member_count()?.filter(|_| !self.has("replicas")) {
            self.fold.setup.scenario.replicas = members - 1;
        }
        if !self.has("primaries") && !self.fold.files.is_empty() {
            let setup = &mut self.fold.setup;
            match &self.fold.files.nodes {
                Some(shards) => setup.scenario.primaries = shards.replicas.len(),
                None => setup
                    .assumed
                    .push(format!("{} shards; --primaries gives their number", setup.scenario.primaries)),
            }
        }
        Ok(())
    }

    fn arrange_sentinels(&mut self) {
        let (has_file, group) = (self.fold.files.sentinel.is_some(), &self.settings.group);
        let has_line = |name| last(&self.fold.sentinel, name).is_some();
        let takes_quorum = has_line("sentinel monitor");
        let takes_time =
            has_line("sentinel down-after-milliseconds") || has_file && !self.has("down-after-ms");
        let scenario = &mut self.fold.setup.scenario;
        if takes_quorum {
            scenario.quorum = group.quorum as usize;
        }
        if takes_time {
            scenario.down_after_ms = group.down_after.as_millis().try_into().unwrap_or(u64::MAX);
        }
        if has_file {
            self.count_sentinels();
        }
        if has_file && !takes_quorum && !self.has("quorum") {
            self.assume_quorum();
        }
    }

    fn assume_quorum(&mut self) {
        let setup = &mut self.fold.setup;
        let quorum = setup.scenario.sentinels() / 2 + 1;
        setup.scenario.quorum = quorum;
        setup
            .assumed
            .push(format!("quorum {quorum}, as there is no line 'sentinel monitor'; --quorum gives another"));
    }

    fn count_sentinels(&mut self) {
        // A quorum of three is the majority of five. A larger one is more likely a mistake than a sign of seven.
        let usual = if self.quorum_of_file().is_some_and(|quorum| quorum == "3") { 5 } else { USUAL };
        let (servers, sentinels) =
            (self.known("sentinel known-replica"), self.known("sentinel known-sentinel"));
        match servers {
            Some(servers) if !self.has("nodes") => self.fold.setup.scenario.nodes = servers,
            _ => self.assume_nodes(sentinels.unwrap_or(usual)),
        }
        if !self.has("sentinel-count") && !self.has("second-sentinel") {
            self.set_sentinels(sentinels, usual);
        }
    }

    /// An option that changes the quorum must not change the number of sentinels.
    fn quorum_of_file(&self) -> Option<String> {
        let is_ours =
            |line: &&Line| line.name() == "sentinel monitor" && line.group() == Some(&self.fold.group);
        Some(self.fold.files.sentinel.as_ref()?.lines.iter().find(is_ours)?.word(5))
    }

    fn set_sentinels(&mut self, shown: Option<usize>, usual: usize) {
        let (has_nodes, setup) = (self.has("nodes"), &mut self.fold.setup);
        let nodes = setup.scenario.nodes;
        match (self.fold.program, shown) {
            (Program::Harness, Some(shown)) if shown != nodes => setup.warnings.push(format!(
                "the file shows {shown} sentinels, but the harness runs one on each of {nodes} nodes"
            )),
            (Program::Harness, _) => {}
            (Program::Simulator, Some(_)) => setup.scenario.sentinel_count = shown,
            (Program::Simulator, None) => {
                let count = if has_nodes { nodes.max(USUAL) } else { usual };
                setup.scenario.sentinel_count = Some(count);
                setup.assumed.push(format!("{count} sentinels; --sentinel-count gives their number"));
            }
        }
    }

    /// How many servers or sentinels a file that a sentinel has rewritten shows: those that it lists, and one more.
    fn known(&self, name: &str) -> Option<usize> {
        let address = |line: &Line| (line.word(3), line.word(4));
        let listed = self.fold.sentinel.iter().filter(|line| line.name() == name).map(address);
        let mut listed: BTreeSet<_> = listed.collect();
        // Redis can list the primary among the replicas.
        last(&self.fold.sentinel, "sentinel monitor").map(|line| listed.remove(&address(line)));
        (!listed.is_empty()).then(|| listed.len() + 1)
    }

    fn assume_nodes(&mut self, nodes: usize) {
        if !self.has("nodes") && !self.fold.files.is_empty() {
            self.fold.setup.scenario.nodes = nodes;
            self.fold.setup.assumed.push(format!("{nodes} servers; --nodes gives their number"));
        }
    }

    fn arrange_cluster(&mut self) {
        let has_files = !self.fold.files.is_empty();
        if last(&self.fold.server, "cluster-node-timeout").is_some()
            || has_files && !self.has("node-timeout-ms")
        {
            self.fold.setup.scenario.node_timeout_ms = self.settings.server.cluster.node_timeout_ms;
        }
        match &self.fold.files.nodes {
            Some(shards) => self.count_shards(&shards.name, &shards.replicas),
            None if has_files && !self.has("primaries") => {
                let setup = &mut self.fold.setup;
                let nodes = setup.scenario.node_count();
                setup
                    .assumed
                    .push(format!("{nodes} nodes; --nodes-conf, or --primaries and --replicas, give others"));
            }
            None => {}
        }
    }

    fn count_shards(&mut self, name: &str, replicas: &[usize]) {
        let fewest = replicas.iter().copied().min().unwrap_or_default();
        if !self.has("primaries") {
            self.fold.setup.scenario.primaries = replicas.len();
        }
        if self.has("replicas") {
            return;
        }
        self.fold.setup.scenario.replicas = fewest;
        if replicas.iter().any(|count| *count != fewest) {
            let text = format!(
                "{name}: the primaries differ in their numbers of replicas. Each gets the lowest, {fewest}"
            );
            self.fold.setup.warnings.push(text);
        }
    }
}
