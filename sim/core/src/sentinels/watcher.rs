//! Watches the sentinels from outside the simulated world, and checks their invariants. It also tells the
//! clients' and fault injectors' shared state which node is the primary, and records promotions in the loss
//! meter's ledger.

use std::time::Duration;

use seawall_checker::loss::Promotion;
use seawall_engine::Engine;
use seawall_ha::sentinel::Stage;
use seawall_runtime::Runtime;

use super::{CONFIG_FILE, Sentinels, Sight};
use crate::deployment::{Look, Number};
use crate::environment::Status;
use crate::invariant::sentinel::{Rules, Saved, View};
use crate::observers::Moment;
use crate::runtime::SimRuntime;
use crate::workload::replicated::Shared;
use crate::world::World;

/// The shortest time between two looks, unless the failover of a sentinel has changed.
const PERIOD: Duration = Duration::from_millis(40);
/// The shortest time between two looks while a sentinel elects, selects or promotes.
const FAILOVER_PERIOD: Duration = Duration::from_millis(2);

/// How a node became a primary.
#[derive(Clone, Debug)]
struct Rise {
    /// When it was last seen as a replica, or down.
    after: Duration,
    /// The nodes that were in the same replication stream then, itself included.
    compared: Vec<Number>,
    /// Whether none of them had more of it.
    is_furthest: bool,
}

/// Watches sentinels and servers.
#[derive(Debug)]
pub struct Watcher {
    rules: Rules,
    shared: Shared,
    sentinels: Sentinels,
    looked_at: Duration,
    before: Vec<Option<Look>>,
    /// For each node that is a primary, how it became one.
    rises: Vec<Option<Rise>>,
}

impl Watcher {
    /// A watcher that has seen nothing yet. The first node is the primary. `down_after` is
    /// `down-after-milliseconds`.
    pub fn new(shared: &Shared, sentinels: &Sentinels, down_after: Duration) -> Watcher {
        let nodes = shared.deployment.len();
        shared.onlooker.add_sentinels(sentinels);
        Watcher {
            rules: Rules::new(down_after),
            shared: shared.clone(),
            sentinels: sentinels.clone(),
            looked_at: Duration::ZERO,
            before: vec![None; nodes],
            rises: vec![None; nodes],
        }
    }

    /// Looks between polls until an invariant is broken: periodically, and after each step of a failover.
    pub async fn watch(mut self) {
        let (onlooker, ids) = (self.shared.onlooker.clone(), self.sentinels.ids());
        let (mut steps, mut is_busy) = (vec![None; ids.len()], false);
        World::current().observers.add(move |Moment { now, polled, .. }| {
            let has_stepped = ids.iter().position(|id| *id == polled).is_some_and(|number| {
                let step = self.sentinels.engine(number, step_of).flatten();
                std::mem::replace(&mut steps[number], step) != step
            });
            let is_due = now >= self.looked_at + if is_busy { FAILOVER_PERIOD } else { PERIOD };
            if (has_stepped || is_due) && !self.shared.onlooker.is_broken() {
                is_busy = self.look();
            }
        });
        while !onlooker.is_broken() {
            SimRuntime::sleep(Duration::from_secs(1)).await;
        }
    }

    /// Returns whether a sentinel elects, selects or promotes.
    fn look(&mut self) -> bool {
        let deployment = &self.shared.deployment;
        let own = |node| self.shared.nodes.contains(&node).then(|| deployment.look(node))?;
        let looks: Vec<Option<Look>> = (0..deployment.len()).map(own).collect();
        for (node, look) in looks.iter().enumerate() {
            if look.as_ref().is_none_or(|look| look.upstream.is_some()) {
                self.rises[node] = None;
            } else if self.rises[node].is_none() {
                self.rises[node] = Some(rise(node, &looks, self.before[node].as_ref(), self.looked_at));
            }
        }
        let sights = self.sentinels.look_at_all();
        if let Err(broken) = self.judge(&looks, &sights) {
            self.shared.onlooker.accuse(broken);
        }
        self.before = looks;
        self.looked_at = self.shared.now();
        let sights = || sights.iter().flatten();
        let latest = sights().max_by_key(|sight| sight.config_epoch);
        if let Some(Sight { primary: Some(primary), .. }) = latest
            && *primary != self.shared.primary.get()
        {
            self.switch(*primary);
        }
        sights().any(|sight| {
            sight.failover.as_ref().is_some_and(|failover| failover.stage != Stage::Reconfiguring)
        })
    }

    fn judge(&mut self, looks: &[Option<Look>], sights: &[Option<Sight>]) -> Result<(), String> {
        let (deployment, sentinels) = (&self.shared.deployment, &self.sentinels);
        let sim = deployment.sim();
        let is_paused = |id| sim.status(id) == Status::Paused;
        let paused = [deployment.ids(), sentinels.ids()]
            .map(|ids| ids.into_iter().map(is_paused).collect::<Vec<bool>>());
        let now = deployment.now();
        let is_slow = |id| World::current().on_disk(id, |disk, _| disk.troubled_until(now) > now);
        let slow_disks: Vec<Number> = (0..looks.len()).filter(|node| is_slow(deployment.id(*node))).collect();
        let view = View {
            now,
            looks,
            sights,
            first_sentinel: sentinels.first_number(),
            is_network_sound: sim.is_network_sound(),
            paused: [&paused[0], &paused[1]],
            slow_disks: &slow_disks,
        };
        self.rules.note_priorities(
            (0..looks.len()).map(|node| deployment.inspect(node, |engine| engine.config.replica_priority)),
        );
        self.rules.check(&view, |number| {
            let parse = |text: &[u8]| Saved::parse(&String::from_utf8_lossy(text));
            World::current()
                .on_disk(sentinels.ids()[number], |disk, _| disk.durable(CONFIG_FILE.as_ref()).map(parse))
        })
    }

    /// The sentinels have a new primary.
    fn switch(&self, node: Number) {
        let now = self.shared.now();
        let unknown = Rise { after: now, compared: Vec::new(), is_furthest: false };
        let rise = self.rises[node].clone().unwrap_or(unknown);
        let sim = self.shared.deployment.sim();
        sim.count("sentinel failover");
        sim.count(if rise.is_furthest { "promoted the furthest" } else { "promoted another" });
        self.shared.ledger.borrow_mut().promoted(Promotion {
            node: node as u32,
            compared: rise.compared.into_iter().map(|node| node as u32).collect(),
            is_furthest: rise.is_furthest,
            decided: rise.after,
            done: now,
            handed_over_by: None,
        });
        self.shared.primary.set(node);
    }
}

/// The configuration epoch of a sentinel, and the stage of its failover.
fn step_of(engine: &Engine) -> Option<(u64, Option<Stage>)> {
    let group = engine.sentinel.as_ref()?.groups().next()?;
    Some((group.config_epoch(), group.failover().map(|failover| failover.stage)))
}

/// Compares a node that has just become a primary with the others. What they have received since then only
/// makes them look further.
fn rise(node: Number, looks: &[Option<Look>], before: Option<&Look>, after: Duration) -> Rise {
    let unknown = Rise { after, compared: Vec::new(), is_furthest: false };
    let (Some(look), Some(before)) = (&looks[node], before) else { return unknown };
    let Some((stream, end)) = look.stream.second() else { return unknown };
    if before.life != look.life || !before.is_settled || before.id() != stream {
        return unknown;
    }
    let followers = looks.iter().enumerate().filter_map(|(number, look)| Some((number, look.as_ref()?)));
    let followers = followers.filter(|(_, look)| look.upstream.is_some() && look.is_settled);
    let followers: Vec<(Number, u64)> = followers
        .filter(|(_, look)| look.id() == stream)
        .map(|(number, look)| (number, look.offset))
        .collect();
    let is_furthest = followers.iter().all(|(_, offset)| *offset <= end);
    Rise {
        after,
        compared: followers.into_iter().map(|(number, _)| number).chain([node]).collect(),
        is_furthest,
    }
}
