//! The simulation's side of a run, from the start of the servers to its result.

use std::cell::{OnceCell, RefCell};
use std::rc::{Rc, Weak};
use std::sync::Arc;
use std::sync::mpsc::Receiver;
use std::time::Duration;

use seawall_scenario::{Scenario, Seats};
use tokio::sync::mpsc::UnboundedSender;

use super::messages::{Inward, Notice, Outward};
use super::observer::Observer;
use super::pump::Pump;
use super::record::Record;
use super::schedule::Schedule;
use super::served::{self, Endpoint, Served};
use super::sides::{Side, Sides};
use super::step::Step;
use super::timeline::Timeline;
use super::{Ended, Options, environment, sidecars, strikes};
use crate::deployment::Number;
use crate::events::{self, Request};
use crate::options;
use crate::overrides::{self, BatchHook, CommandHook, Overrides};
use crate::run::Run;
use crate::scenario_files::deploy;
use crate::simulation::{Outcome, Simulation};
use crate::topology::Topology;
use crate::verdict::Log;
use crate::world::World;

/// The longest run.
const LASTING_MAX: Duration = Duration::from_secs(7 * 24 * 3600);
const FORMING_MAX: Duration = Duration::from_secs(60);

pub(super) struct Inside {
    pub scenario: Arc<Scenario>,
    pub options: Options,
    pub started_unix: Duration,
    pub inward: Receiver<Inward>,
    pub outward: UnboundedSender<Outward>,
}

fn batch_hook(log: Rc<RefCell<Log>>) -> BatchHook {
    Rc::new(move |dot| {
        log.borrow_mut().versions.iter_mut().for_each(|it| it.end_batch(World::current().life(), dot))
    })
}

impl Inside {
    pub fn simulate(self) -> Result<Ended, String> {
        let (outward, has_timeline) = (self.outward.clone(), self.options.has_timeline);
        let run = || Simulation::run(self.options.seed, self.world(), move |sim| self.run(sim));
        let (report, record) = if has_timeline {
            events::record(Request::everything(), run)
        } else {
            (run(), events::Record::default())
        };
        _ = outward.send(Outward::Ended);
        match report.outcome {
            Outcome::Finished(ended) => {
                ended.map(|(ended, began)| Ended { timeline: Timeline { record, began }, ..ended })
            }
            Outcome::Panicked(why) => {
                Ok(Ended { broken: Some(format!("panicked: {why}")), ..Ended::default() })
            }
        }
    }

    /// A program that is judged runs many times. So its requests take about as long as with a local server, and it does not
    /// wait for TCP's backoff after a partition.
    fn world(&self) -> options::Options {
        let mut world = options::Options { time_limit: 2 * LASTING_MAX, ..options::Options::default() };
        if self.options.judges {
            world.network.link.latency = Duration::from_micros(10)..Duration::from_micros(40);
            world.network.retransmit.end = Duration::from_millis(400);
            world.disk.sync_latency = Duration::from_micros(20)..Duration::from_micros(100);
        }
        world
    }

    /// Also returns the true time at which the ports were bound.
    async fn run(self, sim: Simulation) -> Result<(Ended, Duration), String> {
        let clock = Rc::new(OnceCell::new());
        let log = self.prepare(&clock);
        let served = Rc::new(self.start(deploy::start(&sim, &self.scenario, None), log).await?);
        _ = clock.set(Rc::downgrade(&served));
        served.set_clocks();
        let (schedule, drawn) = (Schedule::new(&served), strikes(&self.scenario, &self.options));
        let planned = self.options.steps.len() + drawn.len();
        self.options
            .steps
            .iter()
            .cloned()
            .chain(drawn.into_iter().map(Step::from))
            .try_for_each(|it| schedule.add(it))?;
        let observer = self.options.judges.then(|| Observer::start(&schedule));
        let record = self.options.records.then(|| Record::new(&self.scenario, self.seat()));
        let mut pump = Pump::new(&schedule, record, observer.clone());
        let mut ended = self.serve_program(&mut pump, &schedule).await;
        let steps = schedule.entries.take().into_iter().map(|it| (it.step.clone(), it.outcome()));
        ended.planned = steps.collect();
        ended.ordered = ended.planned.split_off(planned);
        if let Some(observer) = observer {
            let observed = ended.observed.insert(observer.finish().await);
            if self.options.has_check && observed.doubt.is_none() {
                self.serve_check(&mut pump, &served).await?;
            }
        }
        Ok((ended, served.began))
    }

    /// Returns the log, if the run is judged. `served` tells the time, once the program can connect.
    fn prepare(&self, served: &Rc<OnceCell<Weak<Served>>>) -> Option<Rc<RefCell<Log>>> {
        let (options, served) = (&self.options, served.clone());
        let log = options.judges.then(|| Rc::new(RefCell::new(Log::new(options.secrets(), &self.scenario))));
        let hook: CommandHook = Rc::new(move |command, call, has_changed| {
            let Some(served) = served.get().and_then(Weak::upgrade) else { return };
            served.on_log(|log, now| {
                log.on_command(command, call, has_changed, (World::current().life(), now))
            });
        });
        overrides::set(Overrides {
            primary_name: options.primary_name.as_deref().map(Rc::from),
            is_like_redis: options.is_like_redis,
            skips_invariants: options.judges || options.is_like_redis,
            has_fast_scripts: options.judges,
            on_command: options.judges.then_some(hook),
            on_batch: log.clone().map(batch_hook),
        });
        log
    }

    async fn serve_program(&self, pump: &mut Pump, schedule: &Schedule) -> Ended {
        _ = self.outward.send(Outward::Notice(Notice::Ready(environment::variables(&schedule.served))));
        pump.run(&self.inward, self.options.lasting.unwrap_or(LASTING_MAX).min(LASTING_MAX)).await;
        _ = self.outward.send(Outward::Notice(Notice::Over));
        let record = pump.connections.record.take();
        Ended {
            record: record
                .map(|record| (record.text(&self.scenario, &schedule.faults.so_far()), record.summary())),
            broken: schedule.served.run.shared.onlooker.broken(),
            ..Ended::default()
        }
    }

    /// Offers the healed deployment to the user's check.
    async fn serve_check(&self, pump: &mut Pump, served: &Served) -> Result<(), String> {
        served.sides.borrow().all().into_iter().for_each(|machine| served.run.sim.restart(machine));
        self.await_sidecars(&served.run, &served.sides).await?;
        pump.resume(&self.inward);
        _ = self.outward.send(Outward::Notice(Notice::Healed(environment::variables(served))));
        pump.run(&self.inward, LASTING_MAX).await;
        Ok(())
    }

    async fn await_sidecars(&self, run: &Run<dyn Topology>, sides: &RefCell<Sides>) -> Result<(), String> {
        let machines = Vec::from_iter(sides.borrow().in_use().map(|it| sides.borrow().sidecar_for(it)));
        if self.options.has_proxy { sidecars::await_start(run, machines).await } else { Ok(()) }
    }

    /// Forms the deployment as fast as it can be simulated, and waits for its ports.
    async fn start(&self, run: Run<dyn Topology>, log: Option<Rc<RefCell<Log>>>) -> Result<Served, String> {
        let (endpoints, outward) = (Endpoint::all(&run), self.outward.clone());
        self.form(&run, &endpoints).await?;
        let sides = RefCell::new(Sides::new(
            &run,
            self.sides(),
            self.options.has_proxy.then(|| sidecars::config(&run)),
        )?);
        self.await_sidecars(&run, &sides).await?;
        let balancers = self.balancers(&run, &endpoints);
        _ = outward
            .send(Outward::Formed(endpoints.iter().map(|it| it.name.clone()).chain(balancers).collect()));
        let Ok(Inward::Bound(control_port, ports, unix)) = self.inward.recv() else {
            return Err("ended before it had begun".into());
        };
        let (scenario, options, began, began_unix) =
            (self.scenario.clone(), self.options.clone(), run.now(), unix);
        let (is_over, pace, stepped) = Default::default();
        Ok(Served {
            run,
            scenario,
            options,
            endpoints,
            control_port,
            ports,
            sides,
            log: RefCell::new(log),
            pace,
            stepped,
            began,
            began_unix,
            is_over,
            outward,
        })
    }

    /// The names of the ports that lead to a primary: one for any process, and one for each region.
    fn balancers(&self, run: &Run<dyn Topology>, endpoints: &[Endpoint]) -> Vec<String> {
        let has_any = self.options.judges && endpoints.len() > 1
            || self.scenario.has_regions()
            || self.options.has_proxy;
        let of_regions = run.topology.regions().iter().map(|region| region.name);
        has_any.then_some("primary").into_iter().chain(of_regions).map(String::from).collect()
    }

    async fn form(&self, run: &Run<dyn Topology>, endpoints: &[Endpoint]) -> Result<(), String> {
        // A primary of a group gives up its role if its clock jumps far, so this cannot wait until there is one.
        // Any other server would take its save points for overdue, and save at the first write.
        if self.options.judges || !run.topology.groups().is_empty() {
            served::set_clocks(run, endpoints, self.started_unix);
        }
        run.topology.form().await?;
        run.shared.wait(FORMING_MAX, "at the start", || run.topology.check_order()).await
    }

    fn sides(&self) -> Vec<Side> {
        let given = &self.options.sides;
        if given.is_empty() { vec![self.seat().map_or(Side::Outside, Side::Node)] } else { given.clone() }
    }

    fn seat(&self) -> Option<Number> {
        let seat = self.options.seat.unwrap_or(self.scenario.node_count() - 1);
        // Without a seat, processes use the regions in turn.
        let is_seated = self.options.seat.is_some() || !self.scenario.has_regions();
        (is_seated && self.scenario.clients_sit == Seats::Nodes).then_some(seat)
    }
}
