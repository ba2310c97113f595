//! `seawall cluster` and `seawall rebalance`, for a strong cluster and for one with the bus.
//!
//! A command reads the cluster, refuses or makes a plan, prints it, and runs it. All state is in the servers.
//!
//! | file, from the top layer down | what it does |
//! |---|---|
//! | `create`, `add`, `remove`, `repair`, `rebalance` | make the plan of a command |
//! | `moving`, `key_by_key`, `libraries` | move slots atomically or with MIGRATE, and copy functions |
//! | `candidate`, `naming`, `sizes` | examine a new shard, find a named one, and measure slots |
//! | `differences` | compare the users and parameters of sources and targets |
//! | `triggers` | refuses moves and nodes that triggers rule out |
//! | `steps`, `access` | run a plan, and read the cluster for each step |
//! | `strong`, `bus`, `jobs` | speak the commands of each kind |
//! | `planner`, `topology` | which slots go where, and where they are. Both are pure |
//! | `servers`, `nodes`, `options` | connections and waiting; the nodes that are proven; the command lines |

mod access;
mod add;
mod bus;
mod candidate;
mod create;
mod differences;
mod jobs;
mod key_by_key;
mod libraries;
mod moving;
mod naming;
mod nodes;
mod options;
mod planner;
mod rebalance;
mod remove;
mod repair;
mod servers;
mod sizes;
mod steps;
mod strong;
mod topology;
mod triggers;

use std::process::ExitCode;
use std::time::Duration;

use seawall_ha::cluster::NodeId;

use crate::address;
use crate::storage::terminal::note;
use access::Cluster;
pub use options::{Arguments, Rebalance};
use options::{Balance, Common, Create, Task};
use servers::{Final, Obstacle, Result, Servers};
use steps::Step;

/// The exit status for a wrong request, as for wrong arguments.
const REFUSED: u8 = 2;

pub fn run(arguments: Arguments) -> ExitCode {
    run_task(arguments.task).unwrap_or_else(unchanged)
}

pub fn run_rebalance(mut it: Rebalance) -> ExitCode {
    let cluster = enter(&it.common, &mut it.address, &mut it.drain);
    let ended =
        cluster.and_then(|at| carry_out(&at, &it.common, |at| rebalance::plan(at, &it.drain, &it.balance)));
    ended.unwrap_or_else(unchanged)
}

/// `seawall cluster create` without output, for a caller that repeats it until it succeeds.
pub fn form(addresses: &[String]) -> Result<()> {
    let (balance, common) = (Balance::default(), Common { wait: 1, ..Common::default() });
    let mut wanted =
        Create { addresses: addresses.to_vec(), replicas: 0, remove_others: false, balance, common };
    let cluster = prepare(&wanted.common, &mut wanted.addresses)?;
    create::plan(&cluster, &wanted)?.iter().try_for_each(|step| step.run(&cluster))?;
    cluster.read_agreed().map(drop)
}

fn run_task(task: Task) -> Result<ExitCode> {
    match task {
        Task::Create(mut it) => {
            carry_out(&prepare(&it.common, &mut it.addresses)?, &it.common, |at| create::plan(at, &it))
        }
        Task::Add(mut it) => {
            let cluster = enter(&it.common, &mut it.address, it.new.iter_mut().chain(&mut it.replica_of))?;
            carry_out(&cluster, &it.common, |at| add::plan(at, &it))
        }
        Task::Remove(mut it) => {
            let cluster = enter(&it.common, &mut it.address, &mut it.shards)?;
            carry_out(&cluster, &it.common, |at| remove::plan(at, &it.shards))
        }
        Task::Repair(mut it) => {
            let cluster = enter(&it.common, &mut it.address, &mut it.lost)?;
            carry_out(&cluster, &it.common, |at| repair::plan(at, &it))
        }
    }
}

/// Turns each name that is no ID into a plain address, which may be printed. All servers get the same login.
fn prepare<'a>(common: &Common, names: impl IntoIterator<Item = &'a mut String>) -> Result<Cluster> {
    let mut login = common.login.clone();
    for name in names.into_iter().filter(|it| NodeId::parse(it.as_bytes()).is_none()) {
        let named = address::parse(name)?;
        named.apply(&mut login);
        *name = named.address;
    }
    Ok(Cluster::new(Servers::new(login, Duration::from_secs(common.wait.into()))))
}

fn enter<'a>(
    common: &Common,
    address: &mut String,
    names: impl IntoIterator<Item = &'a mut String>,
) -> Result<Cluster> {
    let mut all: Vec<&mut String> = Vec::from_iter(names);
    all.push(address);
    let cluster = prepare(common, all)?;
    cluster.servers.retry(|| cluster.enter(address)).map(|()| cluster)
}

/// After an error, nothing was changed.
fn carry_out(
    cluster: &Cluster,
    common: &Common,
    plan: impl Fn(&Cluster) -> Result<Vec<Step>>,
) -> Result<ExitCode> {
    let steps = cluster.servers.retry(|| plan(cluster))?;
    steps::print_plan(&steps);
    if !common.dry_run
        && let Err(why) = steps::run(cluster, &steps)
    {
        note(&format!(
            "{}\nThe plan is not finished. The same command goes on from here.",
            String::from(why)
        ));
        return Ok(ExitCode::FAILURE);
    }
    Ok(ExitCode::SUCCESS)
}

fn unchanged(obstacle: Obstacle) -> ExitCode {
    let status = if matches!(obstacle, Final(_)) { REFUSED.into() } else { ExitCode::FAILURE };
    note(&format!("{}\nNothing was changed.", String::from(obstacle)));
    status
}
