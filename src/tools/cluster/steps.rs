//! A plan is a list of steps. Making it changes nothing. Each step looks at the cluster again before it acts, so it
//! can be repeated.

use std::time::Instant;

use super::access::Cluster;
use super::servers::Result;
use super::topology::Topology;
use crate::deployment::set_text;
use crate::replies::counted;
use crate::storage::terminal::print;

type Action = dyn Fn(&Cluster) -> Result<()>;

pub struct Step {
    text: String,
    action: Box<Action>,
}

impl Step {
    pub fn new(text: String, action: impl Fn(&Cluster) -> Result<()> + 'static) -> Step {
        Step { text, action: Box::new(action) }
    }

    /// The action is repeated while its obstacle may pass.
    pub fn retried(text: String, action: impl Fn(&Cluster) -> Result<()> + 'static) -> Step {
        Step::new(text, move |cluster| cluster.servers.retry(|| action(cluster)))
    }

    pub fn run(&self, cluster: &Cluster) -> Result<()> {
        (self.action)(cluster)
    }
}

pub fn print_plan(steps: &[Step]) {
    print(if steps.is_empty() { "Nothing to do." } else { "Plan:" });
    (1..).zip(steps).for_each(|(number, step)| print(&format!("{number:>4}. {}", step.text)));
}

pub fn run(cluster: &Cluster, steps: &[Step]) -> Result<()> {
    let begun = Instant::now();
    for (number, step) in (1..).zip(steps) {
        print(&format!("[{number}/{}, {:.1} s] {}", steps.len(), begun.elapsed().as_secs_f64(), step.text));
        step.run(cluster)?;
    }
    cluster.servers.retry(|| cluster.read_agreed()).map(|topology| print_shards(&topology))
}

fn print_shards(topology: &Topology) {
    print(&format!("Done: {}, of {}.", topology.kind, counted(topology.shards.len(), "shard")));
    for it in &topology.shards {
        let line =
            format!("  {} {} {} {}", it.id, it.address, counted(it.slots.len(), "slot"), set_text(&it.slots));
        print(line.trim_end());
    }
}
