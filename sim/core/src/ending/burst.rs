//! A *burst* is a time of steady load. Some events begin with it, in any order. Backlogs are judged while it lasts and
//! until they are empty, and waits and refusals at its end, when it is known what has happened around them.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;

use super::part::BREAKAGES;
use super::requests::{self, Requests, Shape, TTL_MAX};
use super::sender::{Log, Sender};
use crate::cluster::TAGS;
use crate::deployment::{Deployment, Number};
use crate::events::Finding;
use crate::progress::{Backlogs, Breakage, Drops};
use crate::random::Random;
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::session::Words;
use crate::topology::{Topology, ask};
use crate::workload::values::any_size;
use crate::world::World;

/// The time between two looks at the backlogs.
const PERIOD: Duration = Duration::from_millis(150);
/// The events of a burst begin within these times.
const FAULTS_BEGIN_MAX: Duration = Duration::from_millis(900);
const COMMANDS_BEGIN_MAX: Duration = Duration::from_millis(1900);
/// Work that takes its share but never ends would go unnoticed without this limit.
const DRAINING_MAX: Duration = Duration::from_secs(60);

/// Something that happens during a burst.
#[derive(Clone, Debug)]
pub(super) enum Event {
    /// Servers that can be spared break until the burst is over, each in one of these ways.
    Break(&'static [Breakage]),
    /// The main server stands still for this time.
    Stall(Duration),
    /// The main server gets this command.
    Command(Words),
}

/// What a burst consists of.
pub(super) struct Plan {
    pub random: Random,
    pub lasting: Duration,
    /// The requests of all writers in a second, and the most elements in one.
    pub rate: u32,
    pub elements_max: usize,
    pub events: Vec<Event>,
    /// The server that has the first hash tag. Without one, any primary is the main server.
    pub main: Option<Number>,
    /// The number of clients that repeat a slow read there, and the time that one takes.
    pub slow_readers: (u32, Duration),
}

impl Plan {
    /// It adds little to the cost of a run.
    pub fn short(mut random: Random) -> Plan {
        let events = Vec::from_iter(random.percent(25).then_some(Event::Break(&BREAKAGES)));
        let (lasting, slow_readers) = (Duration::from_secs(1 + events.len() as u64), (0, Duration::ZERO));
        Plan { random, lasting, rate: 16, elements_max: 16, events, main: None, slow_readers }
    }
}

/// A burst that is under way.
struct Burst<T: ?Sized> {
    run: Run<T>,
    log: Rc<RefCell<Log>>,
    backlogs: Backlogs,
    primaries: Vec<Number>,
    upstreams: Vec<Option<Number>>,
}

impl<T: Topology + ?Sized + 'static> Run<T> {
    /// The deployment must be in order, and is so again afterwards.
    pub(super) async fn burst(&self, mut plan: Plan) -> Result<(), String> {
        let turn = plan.slow_readers.0 * plan.slow_readers.1;
        let (backlogs, primaries) = (Backlogs::new(&self.deployment, turn), self.topology.primaries());
        let mut burst = Burst {
            run: self.clone(),
            log: Rc::default(),
            backlogs,
            primaries,
            upstreams: upstreams(&self.deployment),
        };
        let drops = Drops::of(&self.deployment);
        burst.start(&mut plan);
        burst.watch_until(|it| it.log.borrow().working_senders == 0).await?;
        burst.judge(&drops)?;
        burst.drain().await
    }
}

impl<T: Topology + ?Sized + 'static> Burst<T> {
    fn start(&self, plan: &mut Plan) {
        self.run.sim.count("bursts");
        let main = plan.main.unwrap_or(self.primaries[0]);
        self.start_senders(plan, main);
        for event in plan.events.clone() {
            let (run, log) = (self.run.clone(), self.log.clone());
            let random = self.run.sim.random("event", plan.random.bits());
            SimRuntime::spawn(async move { run.let_happen(event, main, &log, random).await });
        }
    }

    /// Each primary gets a writer. In a cluster, redirections take each to the owner of its tag.
    fn start_senders(&self, plan: &mut Plan, main: Number) {
        let interval = Duration::from_secs(self.primaries.len() as u64) / plan.rate;
        for (number, node) in self.primaries.iter().enumerate() {
            let requests = self.draw_writes(plan, TAGS[number % TAGS.len()], *node);
            self.start_sender(requests, *node, Some(interval), plan.lasting);
        }
        for _ in 0..plan.slow_readers.0 {
            let requests =
                Requests { shapes: vec![Shape::SlowRead], db: 0, ..self.draw_writes(plan, TAGS[0], main) };
            self.start_sender(requests, main, None, plan.lasting);
        }
    }

    fn draw_writes(&self, plan: &mut Plan, tag: &'static str, node: Number) -> Requests {
        let (mut shapes, random) = (requests::WRITES.to_vec(), &mut plan.random);
        random.shuffle(&mut shapes);
        shapes.truncate(random.pick(&[1, 2, 3, 6]));
        let has_databases =
            |it: &seawall_engine::Engine| !it.config.cluster.enabled && it.config.databases > 3;
        let has_databases = self.run.deployment.inspect(node, has_databases) == Some(true);
        Requests {
            shapes,
            tag,
            db: if has_databases { random.pick(&[0, 3]) } else { 0 },
            keys: random.pick(&[3, 100, 1000]),
            elements: any_size(plan.elements_max, random.bits())
                .max(random.pick(&[1, plan.elements_max / 2])),
            random: self.run.sim.random("load", random.bits()),
        }
    }

    fn start_sender(&self, requests: Requests, node: Number, interval: Option<Duration>, lasting: Duration) {
        let (run, log, until) = (self.run.clone(), self.log.clone(), self.run.now() + lasting);
        Sender { run, log, requests, node, interval, until }.start();
    }

    async fn watch_until(&mut self, is_over: impl Fn(&Self) -> bool) -> Result<(), String> {
        loop {
            self.note_circumstances();
            let finding = self.backlogs.check(&self.log.borrow().circumstances);
            finding.map(String::from).or(self.run.shared.onlooker.broken()).map_or(Ok(()), Err)?;
            if is_over(self) {
                return Ok(());
            }
            SimRuntime::sleep(PERIOD).await;
        }
    }

    fn note_circumstances(&mut self) {
        let (run, circumstances) = (&self.run, &mut self.log.borrow_mut().circumstances);
        let earlier = std::mem::replace(&mut self.primaries, run.topology.primaries());
        if earlier != self.primaries || run.has_sentinel_failover() {
            circumstances.note_failover(run.now());
        }
        // In a cluster, a replica migrates by itself to a primary that has none.
        let earlier = std::mem::replace(&mut self.upstreams, upstreams(&run.deployment));
        for (before, after) in earlier.into_iter().zip(&self.upstreams) {
            after
                .filter(|now| before.is_some_and(|it| it != *now))
                .inspect(|it| circumstances.note_adoption(*it, run.now()));
        }
        // The burst's own faults make TCP repeat segments too, and excuse nothing.
        let is_making_up = || World::current().on_network(|network, env| network.is_making_up(env));
        let is_in_script = |node: &Number| run.deployment.look(*node).is_some_and(|it| it.is_in_script);
        let now = run.now();
        let has_slow_disk =
            |machine| World::current().on_disk(machine, |disk, _| disk.troubled_until(now) >= now);
        if !circumstances.has_faults() && is_making_up()
            || self.primaries.iter().any(is_in_script)
            || run.deployment.ids().into_iter().any(has_slow_disk)
            || (0..run.deployment.len()).any(|node| run.deployment.is_in_cold_request(node))
        {
            circumstances.note_leftover(now);
        }
    }

    fn judge(&self, drops_before: &Drops) -> Result<(), String> {
        let (deployment, log) = (&self.run.deployment, self.log.borrow());
        let drops = Drops::of(deployment).since(drops_before);
        let of_waits = log.waits.iter().find_map(|wait| wait.check(&log.circumstances));
        let of_refusals =
            || log.refusals.iter().chain(&drops).find_map(|it| it.check(deployment, &log.circumstances));
        let with_nodes =
            |finding: Finding| format!("{}\n{}", String::from(finding), deployment.describe_all());
        of_waits.or_else(of_refusals).map(with_nodes).map_or(Ok(()), Err)
    }

    /// Repairs all, and waits until the work that the load has left is done.
    async fn drain(&mut self) -> Result<(), String> {
        let run = self.run.clone();
        if self.log.borrow().circumstances.has_faults() {
            run.heal();
            run.await_order("after a burst").await?;
            self.log.take();
            self.backlogs = Backlogs::new(&run.deployment, Duration::ZERO);
        }
        let (expired_at, given_up_at) = (run.now() + TTL_MAX, run.now() + DRAINING_MAX);
        self.watch_until(|it| run.now() > expired_at && it.backlogs.are_empty() || run.now() > given_up_at)
            .await?;
        self.backlogs.check_empty().map_or(Ok(()), |finding| Err(finding.into()))
    }
}

impl<T: Topology + ?Sized + 'static> Run<T> {
    async fn let_happen(&self, event: Event, main: Number, log: &RefCell<Log>, mut random: Random) {
        // A command comes later, so that it can meet what a fault has set off.
        let begin = if let Event::Command(_) = event {
            FAULTS_BEGIN_MAX..COMMANDS_BEGIN_MAX
        } else {
            Duration::ZERO..FAULTS_BEGIN_MAX
        };
        SimRuntime::sleep(random.duration(&begin)).await;
        match event {
            Event::Break(ways) => self.draw_spared(&mut random).into_iter().for_each(|node| {
                let breakage = random.pick(ways);
                log.borrow_mut().circumstances.note_fault(node, breakage, self.now());
                self.break_for_good(node, breakage, &mut random);
            }),
            Event::Stall(lasting) => {
                log.borrow_mut().circumstances.note_fault(main, Breakage::Paused, self.now());
                crate::faults::apply::pause(&self.sim, &[self.machine(main)], lasting).await;
                log.borrow_mut().circumstances.note_repair(main, Breakage::Paused, self.now());
            }
            Event::Command(command) => {
                _ = ask(main, &Vec::from_iter(command.iter().filter_map(|it| str::from_utf8(it).ok()))).await
            }
        }
    }

    async fn await_order(&self, when: &str) -> Result<(), String> {
        self.await_awake().await?;
        self.await_recovery(when, || self.check_readable()).await
    }
}

/// The primary that each server follows.
fn upstreams(deployment: &Deployment) -> Vec<Option<Number>> {
    (0..deployment.len()).map(|node| Some(deployment.look(node)?.upstream?.0)).collect()
}
