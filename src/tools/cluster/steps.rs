//! A plan is a list of steps. Making it changes nothing. Each step looks at the cluster again before it acts, so it
//! can be repeated. Another program may undo a step, so the goal is checked after the last one.

use std::time::Instant;

use super::access::Cluster;
use super::servers::Result;
use super::topology::Topology;
use crate::deployment::set_text;
use crate::replies::counted;
use crate::storage::terminal::print;

type Action = dyn Fn(&Cluster) -> Result<()>;

pub struct Step {
    /// `None` for the check of a goal.
    text: Option<String>,
    action: Box<Action>,
}

impl Step {
    pub fn new(text: String, action: impl Fn(&Cluster) -> Result<()> + 'static) -> Step {
        Step { text: Some(text), action: Box::new(action) }
    }

    /// The action is repeated while its obstacle may pass.
    pub fn retried(text: String, action: impl Fn(&Cluster) -> Result<()> + 'static) -> Step {
        Step::new(text, move |cluster| cluster.servers.retry(|| action(cluster)))
    }

    /// What must hold at the end. It is not listed in the plan.
    pub fn goal(check: impl Fn(&Cluster) -> Result<()> + 'static) -> Step {
        Step { text: None, action: Box::new(check) }
    }

    pub fn run(&self, cluster: &Cluster) -> Result<()> {
        (self.action)(cluster)
    }
}

fn listed(steps: &[Step]) -> Vec<(&String, &Step)> {
    steps.iter().filter_map(|step| Some((step.text.as_ref()?, step))).collect()
}

pub fn print_plan(steps: &[Step]) {
    print(if listed(steps).is_empty() { "Nothing to do." } else { "Plan:" });
    (1..).zip(listed(steps)).for_each(|(number, (text, _))| print(&format!("{number:>4}. {text}")));
}

pub fn run(cluster: &Cluster, steps: &[Step]) -> Result<()> {
    let (begun, listed) = (Instant::now(), listed(steps));
    for (number, (text, step)) in (1..).zip(&listed) {
        print(&format!("[{number}/{}, {:.1} s] {text}", listed.len(), begun.elapsed().as_secs_f64()));
        step.run(cluster)?;
    }
    cluster.servers.retry(|| {
        let topology = cluster.read_agreed()?;
        steps.iter().filter(|it| it.text.is_none()).try_for_each(|goal| goal.run(cluster))?;
        print_shards(&topology);
        Ok(())
    })
}

fn print_shards(topology: &Topology) {
    print(&format!("Done: {}, of {}.", topology.kind, counted(topology.shards.len(), "shard")));
    for it in &topology.shards {
        let line =
            format!("  {} {} {} {}", it.id, it.address, counted(it.slots.len(), "slot"), set_text(&it.slots));
        print(line.trim_end());
    }
}
