//! Gathers what a verdict needs beside the traffic. When the program has ended, the rest of the run takes no real time:
//! the faults run their course, the deployment is healed, and its data are read.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_engine::command::Group;
use seawall_runtime::Runtime;
use seawall_scenario::{Fault, Harm, Strike, Victim};

use super::schedule::Schedule;
use super::served::Served;
use super::step::Action;
use crate::client::Client;
use crate::deployment::{Number, address};
use crate::history::Exchange;
use crate::runtime::SimRuntime;
use crate::session::Words;
use crate::verdict::{Exit, Log, Observed};
use crate::world::World;

const HEALTH_PERIOD: Duration = Duration::from_millis(100);
/// A fault that would last longer is healed then.
const REMAINDER_MAX: Duration = Duration::from_secs(120);
/// Requests that a fault has held up arrive within this time after it.
const ARRIVAL_MAX: Duration = Duration::from_secs(1);
const READ_TIMEOUT: Duration = Duration::from_secs(60);

/// Watches a run from the start of the program.
pub(super) struct Observer {
    schedule: Rc<Schedule>,
    first_primaries: Vec<Number>,
    healthy_since: Rc<Cell<Option<Duration>>>,
}

impl Observer {
    pub fn start(schedule: &Rc<Schedule>) -> Observer {
        let (first_primaries, healthy_since) = (schedule.served.run.topology.primaries(), Rc::default());
        SimRuntime::spawn(watch_health(schedule.clone(), Rc::clone(&healthy_since)));
        Observer { schedule: schedule.clone(), first_primaries, healthy_since }
    }

    /// Call it when the program has ended.
    pub async fn finish(self) -> Observed {
        let (served, mut observed) = (&self.schedule.served, self.at_the_end());
        let healed = self.heal().await;
        // No write may run after the data were read, and no relay after the log was taken.
        let machines = served.sides.borrow().all();
        machines.into_iter().for_each(|machine| served.run.sim.power_loss(machine));
        observed.log = served.on_log(|log, _| std::mem::take(log)).unwrap_or_default();
        let read = match healed {
            Ok(()) => self.read(&mut observed).await,
            Err(why) => Err(format!(
                "the deployment has not recovered, so it is not known which writes it has: {why}"
            )),
        };
        let excess =
            observed.log.excess().map(|bound| format!("the program was stopped at the bound of {bound}"));
        Observed { doubt: excess.or(read.err()), ..observed }
    }

    fn at_the_end(&self) -> Observed {
        let (served, begun) = (&self.schedule.served, self.schedule.begun.borrow());
        served.on_log(|log, _| log.note_orphans(|server| World::current().is_alive(server)));
        Observed {
            log: Log::default(),
            topology: served.scenario.topology,
            exit: Exit::Orderly,
            ended: served.wall_time(),
            faults: begun.iter().map(|it| (it.at, it.step.to_string())).collect(),
            disturbed_at: begun.iter().find(|it| !matches!(it.step.action, Action::Jump(_))).map(|it| it.at),
            healthy_since: self.healthy_since.get(),
            primaries: None,
            promoted: Vec::new(),
            has_restarted: false,
            last_reads: Vec::new(),
            doubt: None,
        }
    }

    async fn heal(&self) -> Result<(), String> {
        let (served, faults) = (&self.schedule.served, &self.schedule.faults);
        self.schedule.disarm();
        let ends = faults.in_force().into_iter().map(|it| it.at + it.lasting - served.now());
        SimRuntime::sleep(ends.max().unwrap_or_default().min(REMAINDER_MAX)).await;
        faults.heal().await?;
        SimRuntime::sleep(ARRIVAL_MAX).await;
        faults.await_health().await?;
        if !served.scenario.has_regions() {
            return Ok(());
        }
        served.run.shared.wait(REMAINDER_MAX, "of the regions", || served.run.topology.check_copies()).await
    }

    async fn read(&self, observed: &mut Observed) -> Result<(), String> {
        let served = &self.schedule.served;
        let (primaries, deployment) = (served.run.topology.primaries(), &served.run.deployment);
        let name = |node: &Number| served.endpoints[*node].name.clone();
        let serials = primaries.iter().map(|node| {
            Some((name(node), deployment.inspect(*node, |engine| observed.log.serial_of(engine))?))
        });
        observed.primaries = Some(serials.collect::<Option<_>>().ok_or("a primary has ended")?);
        observed.promoted =
            primaries.iter().filter(|node| !self.first_primaries.contains(node)).map(name).collect();
        observed.has_restarted = primaries.iter().any(|node| deployment.life(*node) > 1);
        for node in primaries.into_iter().filter(|_| served.options.reads_in_the_end) {
            let reads = read_keys(served, node, &observed.log).await;
            observed
                .last_reads
                .extend(reads.map_err(|error| format!("{} cannot be read: {error}", name(&node)))?);
        }
        Ok(())
    }
}

async fn watch_health(schedule: Rc<Schedule>, since: Rc<Cell<Option<Duration>>>) {
    let shards = schedule.served.run.topology.primaries().len();
    loop {
        let is_healthy = is_healthy(&schedule, shards);
        since.set(is_healthy.then(|| since.get().unwrap_or(schedule.served.wall_time())));
        SimRuntime::sleep(HEALTH_PERIOD).await;
    }
}

/// A server that stays away is no excuse for the program, once each shard has a primary again.
fn is_healthy(schedule: &Schedule, shards: usize) -> bool {
    let run = &schedule.served.run;
    match &schedule.faults.in_force()[..] {
        [] => run.topology.check_order().is_ok(),
        [
            Strike {
                fault:
                    Fault::To(Victim::Node(away), Harm::Kill | Harm::Wipe | Harm::PowerLoss | Harm::Restart),
                ..
            },
        ] => run.topology.primaries().iter().filter(|node| *node != away).count() == shards,
        _ => false,
    }
}

/// Reads each written key that this primary owns.
async fn read_keys(served: &Served, node: Number, log: &Log) -> io::Result<Vec<Exchange>> {
    let changes = log.operations.iter().flat_map(|operation| &operation.changes);
    let keys = BTreeMap::from_iter(changes.filter_map(|it| Some(((it.db, &it.key), read_of(it.group)?))));
    let (mut client, mut selected, mut reads) =
        (Client::connect(address(node), READ_TIMEOUT).await?, 0, Vec::new());
    for ((db, key), form) in keys {
        if std::mem::replace(&mut selected, db) != db {
            client.call(&["SELECT", &db.to_string()]).await?;
        }
        let words: Words =
            form.split(' ').map(|word| if word == "KEY" { key.clone() } else { word.into() }).collect();
        let (commands, sent) = (vec![words], served.wall_time());
        client.send(&commands).await?;
        let answer = Some(client.receive().await?)
            .filter(|it| it.as_error().is_none())
            .map(|it| (served.wall_time(), it));
        let (client, node) = (log.connections.len() as u64, served.endpoints[node].name.clone());
        reads.extend(answer.is_some().then_some(Exchange {
            client,
            node,
            db,
            sent,
            commands,
            is_transaction: false,
            answer,
        }));
    }
    Ok(reads)
}

/// The command that reads all of a key which a command of this group has written.
fn read_of(group: Group) -> Option<&'static str> {
    Some(match group {
        Group::String | Group::Bitmap => "GET KEY",
        Group::List => "LRANGE KEY 0 -1",
        Group::Hash => "HGETALL KEY",
        Group::Set => "SMEMBERS KEY",
        Group::SortedSet | Group::Geo => "ZRANGE KEY 0 -1 WITHSCORES",
        Group::Stream => "XRANGE KEY - +",
        Group::HyperLogLog => "PFCOUNT KEY",
        _ => return None,
    })
}
