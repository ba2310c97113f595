//! Gathers what a verdict needs beside the traffic. When the program has ended, the rest of the run takes no real time:
//! the faults run their course, the deployment is healed, and its data are read.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_engine::command::Group;
use seawall_runtime::Runtime;

use super::availability::{answers, can_serve};
use super::messages::{Notice, Outward};
use super::schedule::Schedule;
use super::served::Served;
use super::step::TIME_MAX;
use super::stopping::{Endless, Progress};
use crate::client::Client;
use crate::deployment::{Number, address};
use crate::history::Exchange;
use crate::runtime::SimRuntime;
use crate::scenario_files::cases::time_to_notice;
use crate::session::Words;
use crate::verdict::{Exit, Log, Moment, Observed, Outages, Recovery};

/// How often it is asked whether the deployment serves, once a fault has begun.
const PROBE_PERIOD: Duration = Duration::from_millis(50);
/// How often it is asked whether a program that never ends has run for long enough.
const STOP_PERIOD: Duration = Duration::from_millis(200);
/// A fault that would last longer is healed then.
const REMAINDER_MAX: Duration = Duration::from_secs(120);
/// A failover takes less time than this, once the fault has been noticed.
const FAILOVER_MAX: Duration = Duration::from_secs(5);
/// Requests that a fault has held up arrive within this time after it.
const ARRIVAL_MAX: Duration = Duration::from_secs(1);
const READ_TIMEOUT: Duration = Duration::from_secs(60);

/// Watches a run from the start of the program.
pub(super) struct Observer {
    schedule: Rc<Schedule>,
    first_primaries: Vec<Number>,
    outages: RefCell<Outages>,
    /// What had come back when the program ended or was stopped, and the lag until then.
    at_stop: OnceCell<(Recovery, Duration)>,
}

impl Observer {
    pub fn start(schedule: &Rc<Schedule>) -> Rc<Observer> {
        let (first_primaries, (outages, at_stop)) =
            (schedule.served.run.topology.primaries(), Default::default());
        let observer = Rc::new(Observer { schedule: schedule.clone(), first_primaries, outages, at_stop });
        SimRuntime::spawn(observer.clone().watch_service());
        schedule
            .served
            .options
            .endless
            .inspect(|endless| SimRuntime::spawn(observer.clone().await_enough(*endless)));
        observer
    }

    async fn watch_service(self: Rc<Self>) {
        let (schedule, served) = (&self.schedule, &self.schedule.served);
        while self.at_stop.get().is_none() {
            if schedule.begun.borrow().iter().any(|it| it.disturbs) {
                self.check_connections();
                let asked = served.wall_time();
                let serves = !schedule.is_holding_up() && can_serve(served, self.first_primaries.len()).await;
                self.outages.borrow_mut().note(asked, serves);
            }
            SimRuntime::sleep(PROBE_PERIOD).await;
        }
    }

    fn check_connections(&self) {
        let served = &self.schedule.served;
        served
            .on_log(|log, now| log.check_connections(now, |client, server| answers(served, client, server)));
    }

    async fn await_enough(self: Rc<Self>, endless: Endless) {
        let (schedule, served) = (&self.schedule, &self.schedule.served);
        let is_over = || {
            let first_request = served.on_log(|log, _| log.first_request).flatten();
            let (now, faults, next_fault) =
                (served.wall_time(), schedule.begun.borrow(), schedule.next_fault());
            endless.is_over(&Progress { now, first_request, faults: &faults, next_fault }, || self.recovery())
        };
        while self.at_stop.get().is_none() && !is_over() {
            SimRuntime::sleep(STOP_PERIOD).await;
        }
        self.note_stop();
        _ = served.outward.send(Outward::Notice(Notice::Enough));
    }

    fn recovery(&self) -> Recovery {
        let (served, faults, outages) =
            (&self.schedule.served, self.schedule.begun.borrow(), self.outages.borrow());
        let compare = |log: &mut Log, now| {
            served.options.habits.recovery(&Moment { log, faults: &faults, outages: &outages, now })
        };
        served.on_log(compare).unwrap_or_default()
    }

    /// Notes that the program has ended, or is about to be stopped. Only the first call counts.
    pub fn note_stop(&self) {
        self.at_stop.get_or_init(|| {
            self.check_connections();
            (self.recovery(), self.schedule.served.pace.lag.get())
        });
    }

    /// Call it when the program has ended.
    pub async fn finish(&self) -> Observed {
        let (served, mut observed) = (&self.schedule.served, self.at_the_end());
        let healed = self.heal().await;
        // No write may run after the data were read, and no relay after the log was taken.
        let machines = served.sides.borrow().all();
        machines.into_iter().for_each(|machine| served.run.sim.power_loss(machine));
        observed.log = served.log.take().map(|log| log.take()).unwrap_or_default();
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
        let (served, (recovery, lag)) =
            (&self.schedule.served, self.at_stop.get().cloned().unwrap_or_default());
        Observed {
            log: Log::default(),
            topology: served.scenario.topology,
            exit: Exit::Orderly,
            ended: served.wall_time(),
            check: None,
            faults: self.schedule.begun.borrow().clone(),
            outages: self.outages.borrow().clone(),
            recovery,
            lag,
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
        // A fault without an end goes on until a failover is over. Keys should not expire before the user's check.
        let failover = (2 * time_to_notice(&served.scenario) + FAILOVER_MAX).min(REMAINDER_MAX);
        let ends = faults.in_force().into_iter().map(|it| it.at + it.lasting - served.now());
        let remainders =
            ends.map(|time| if time > TIME_MAX / 2 { failover } else { time.min(REMAINDER_MAX) });
        SimRuntime::sleep(remainders.max().unwrap_or_default()).await;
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
