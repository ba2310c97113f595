//! Plays a scenario that spells out its requests. The checks follow from the requests and the configuration alone, so
//! they hold for any such file, and for any part of one.
//!
//! | file | what it does |
//! |---|---|
//! | `client` | sends the requests of one client |
//! | `answer` | what the replies to a request mean |
//! | `writes` | records writes for the loss meter and checks WAIT, in all topologies |
//! | `lives` | compares the data of a single node after each restart with what its configuration promises |
//! | `order` | checks that the keys of a single node or a group are linearizable |
//! | `faults` | injects the faults of `sim-fault` lines |

mod answer;
mod client;
mod faults;
mod lives;
mod order;
mod writes;

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::{Arrangement, Metered, Scenario};

use super::group;
use crate::bugs::Bug;
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::topology::Topology;
use lives::Lives;
use order::Order;

/// Clients have sent all their requests within this time, however many of them meet a timeout.
const WORK_MAX: Duration = Duration::from_secs(12 * 3600);
/// A single node has to serve within this time after the last fault.
const RETURN_MAX: Duration = Duration::from_secs(20);

/// What the clients and the faults of a run share.
struct Shared {
    run: Run<dyn Topology>,
    scenario: Scenario,
    metered: Metered,
    /// When the clients started.
    began: Duration,
    /// The record of restarts, if there is a single node.
    lives: Option<Lives>,
    order: RefCell<Order>,
    /// The number of clients that have requests left.
    working: Cell<usize>,
}

/// A plan that is being played.
pub(super) struct Player(Rc<Shared>);

impl Player {
    /// Starts the clients, and the faults of `sim-fault` lines. `told` gets a line for each fault that is over.
    pub fn start(run: &Run<dyn Topology>, scenario: &Scenario, told: &Rc<RefCell<Vec<String>>>) -> Player {
        let (requests, lines) = (&scenario.plan.requests, scenario.server_lines());
        let lives = (scenario.topology == Arrangement::Single).then(|| Lives::new(run, scenario));
        let (metered, working) = (Metered::of(requests, &lines), Cell::new(scenario.plan.client_count()));
        let shared = Rc::new(Shared {
            run: run.clone(),
            scenario: scenario.clone(),
            metered,
            began: run.now(),
            lives,
            order: RefCell::new(Order::of(scenario)),
            working,
        });
        writes::read_metered_keys_only(&shared);
        SimRuntime::spawn(lives::watch(shared.clone()));
        faults::start(&shared, &client::start_all(&shared), told);
        Player(shared)
    }

    /// Waits for the last request and the last fault. Then it judges what `Run` does not.
    pub async fn finish(self) -> Result<(), String> {
        let Shared { run, scenario, working, lives, order, .. } = &*self.0;
        let is_done = || (working.get() == 0).then_some(()).ok_or_else(|| "the clients still work".into());
        run.shared.wait(WORK_MAX, "while the clients work", is_done).await?;
        run.finish_faults(WORK_MAX).await?;
        group::restore(run, scenario).await;
        if group::keeps_all(&*run.topology) {
            return order.borrow().check();
        }
        let Some(lives) = lives else { return Ok(()) };
        run.heal();
        let serves =
            || lives.is_read().then_some(()).ok_or_else(|| "the node has ended, or still loads".into());
        run.shared.wait(RETURN_MAX, "after the last fault", serves).await?;
        order.borrow().check()?;
        lives.check()
    }
}

/// Refuses a request that changes a group, and a fault that is aimed at a point which the server does not have.
pub(super) fn check(scenario: &Scenario) -> Result<(), String> {
    for request in &scenario.plan.requests {
        let why = request.commands.iter().find_map(|command| super::refusal(&command[0]));
        why.map_or(Ok(()), |why| Err(format!("request {request}: {why}")))?;
    }
    let mut points = scenario.plan.sim_faults.iter().filter_map(|fault| fault.point.as_ref());
    let unknown = points.find(|point| !crate::probe::names().any(|name| name == *point));
    unknown.map_or(Ok(()), |point| Err(format!("the server has no `sometimes!` point {point:?}")))
}

/// Sets the stress, and the disks that an injected bug needs. The servers must not have been polled yet.
pub(super) fn prepare(run: &Run<dyn Topology>, scenario: &Scenario, bug: Option<Bug>) {
    if scenario.plan.stress {
        run.sim.stress();
    }

    if crate::bugs::AnyBug::of_run(bug).is_some() {
        run.deployment
            .ids()
            .into_iter()
            .for_each(|id| run.sim.change_disk(id, |disk| disk.lies = crate::bugs::lies(bug)));
    }
}
