//! Pods with a server and a sentinel each. A pod's sentinel has the number of its server.

mod procedures;
mod view;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::loss::Promotion;
use seawall_runtime::Runtime;
use seawall_scenario::Scenario;

use super::{Pods, call};
use crate::deployment::{Deployment, Number};
use crate::invariant::operated::{self, Record, Rise, Watched};
use crate::runtime::SimRuntime;
use crate::sentinels::{GROUP, Sentinels, address};
use crate::session::Way;
use crate::topology::{Machine, Operated, Pending, Topology, check_followers};
use crate::workload::replicated::Shared;
use view::Named;

/// A healthy deployment serves within this time plus `down-after-milliseconds`. The slowest documented way there
/// takes 20 s and a failover: that of a primary which follows an unknown address.
const SERVICE_MAX: Duration = Duration::from_secs(35);
/// The longest wait for a failover that was requested.
const HANDOVER_MAX: Duration = Duration::from_secs(15);

/// A deployment with Sentinel whose members change.
pub struct SentinelPods {
    pods: Pods,
    sentinels: Sentinels,
    /// A sentinel without a server. It stands for a second one on the machine of the pod before it.
    second: Option<Number>,
    down_after: Duration,
    /// The addresses of the members' sentinels, which clients ask.
    service: Rc<RefCell<Vec<SocketAddr>>>,
    /// What each sentinel named at the last look.
    named: RefCell<BTreeMap<Number, Named>>,
    /// The primary that the loss meter knows.
    recorded: Cell<Number>,
    /// The primary that the operator has last made a replica by hand, and when.
    demoted: Cell<Option<(Number, Duration)>>,
}

impl SentinelPods {
    /// There is a server and a sentinel for each machine of the scenario. None has run yet.
    pub fn start(deployment: &Deployment, sentinels: Sentinels, scenario: &Scenario) -> Rc<SentinelPods> {
        let first_spare = scenario.nodes + usize::from(scenario.second_sentinel);
        sentinels.ids()[first_spare..].iter().for_each(|spare| deployment.sim().power_loss(*spare));
        (scenario.nodes..deployment.len()).for_each(|spare| deployment.told(spare, None));
        let topology = Rc::new(SentinelPods {
            pods: Pods::new(&Shared::watched(deployment), scenario, first_spare),
            sentinels,
            second: scenario.second_sentinel.then_some(scenario.nodes),
            down_after: Duration::from_millis(scenario.down_after_ms),
            service: Rc::new(RefCell::new((0..first_spare).map(address).collect())),
            named: RefCell::default(),
            recorded: Cell::new(0),
            demoted: Cell::new(None),
        });
        SimRuntime::spawn(operated::watch(topology.clone()));
        topology
    }

    /// The sentinels on the machines of these pods.
    fn sentinels_of(&self, nodes: &[Number]) -> Vec<Number> {
        nodes.iter().copied().chain(self.second.filter(|second| nodes.contains(&(second - 1)))).collect()
    }

    fn member_sentinels(&self) -> Vec<Number> {
        self.sentinels_of(&self.members())
    }

    fn named_by(&self, sentinel: Number) -> Option<Named> {
        self.sentinels.inspect(sentinel, Named::of).flatten()
    }

    /// The member that the sentinel with the latest configuration names.
    fn named(&self) -> Option<Number> {
        let named = self.member_sentinels().into_iter().filter_map(|sentinel| self.named_by(sentinel));
        let named = named.filter(|named| self.pods.deployment().is_member(named.primary));
        named.max_by_key(|named| named.config_epoch).map(|named| named.primary)
    }

    /// Sentinels may name a replica, after their files were put back, or while they adopt a swap of roles.
    fn update_primary(&self) {
        let (acting, shared) = (self.pods.acting_primaries(), &self.pods.shared);
        let primary = match acting[..] {
            [] => None,
            [only] if self.pods.deployment().is_up(shared.primary.get()) || self.named() == Some(only) => {
                Some(only)
            }
            _ => self.named().filter(|named| acting.contains(named)),
        };
        if let Some(primary) = primary.filter(|primary| shared.primary.replace(*primary) != *primary) {
            self.pods.sim().count("sentinel failover");
            self.record_promotion(primary);
        }
    }

    fn record_promotion(&self, node: Number) {
        if self.recorded.replace(node) != node {
            let (node, compared, now) = (node as u32, Vec::new(), self.pods.shared.now());
            let promotion = Promotion {
                node,
                compared,
                is_furthest: false,
                decided: now,
                done: now,
                handed_over_by: None,
            };
            self.pods.shared.ledger.borrow_mut().promoted(promotion);
        }
    }

    /// Checks that a sentinel has not left a running primary for a machine that is gone, without a failover.
    fn check_change(&self, sentinel: Number) -> Result<(), String> {
        let mut all = self.named.borrow_mut();
        let before = all.remove(&sentinel);
        let Some(named) = self.named_by(sentinel) else { return Ok(()) };
        all.insert(sentinel, named);
        let Some(before) = before.filter(|before| before.primary != named.primary) else { return Ok(()) };
        let is_gone = !self.pods.deployment().is_member(named.primary);
        if is_gone && before.config_epoch == named.config_epoch && self.pods.is_primary(before.primary) {
            let text = format!(
                "a healthy deployment does not serve: sentinel {sentinel} has left the primary, node {}, for node {}, \
                 which is gone",
                before.primary, named.primary
            );
            return Err(operated::SERVES.broken(text).sentinels([sentinel]).servers([before.primary]).into());
        }
        Ok(())
    }

    /// Checks that a swap of roles stays. Undoing it would lose the writes of clients that have followed it.
    fn check_swap(&self) -> Result<(), String> {
        match self.demoted.get() {
            Some((node, at)) if self.pods.record.is_healthy_since(at) && self.pods.is_primary(node) => {
                let text = format!(
                    "node {node} is a primary again, although the operator has swapped its role at {at:?}"
                );
                Err(operated::KEPT.broken(text).servers([node]).since(at).into())
            }
            _ => Ok(()),
        }
    }

    fn check_names(&self, sentinel: Number, primary: Number) -> Result<(), String> {
        match self.named_by(sentinel) {
            None => Err(format!("sentinel {sentinel} does not run")),
            Some(named) if named.primary != primary => Err(format!(
                "sentinel {sentinel} names node {}, and the primary is node {primary}",
                named.primary
            )),
            Some(named) if named.is_down => Err(format!("sentinel {sentinel} considers the primary down")),
            Some(_) => Ok(()),
        }
    }

    fn check_knowledge(&self, sentinel: Number) -> Result<(), String> {
        let others: Vec<Number> =
            self.member_sentinels().into_iter().filter(|other| *other != sentinel).collect();
        // Sentinels learn of servers from the primary. So, as in Redis, a new one finds no replica of a replica.
        let upstream = |node: Number| Some(self.pods.deployment().look(node)?.upstream?.0);
        let is_listed = |node: &Number| upstream(*node).is_none_or(|upstream| self.pods.is_primary(upstream));
        let listed: Vec<Number> = self.members().into_iter().filter(is_listed).collect();
        let known = self.sentinels.inspect(sentinel, |it| view::check_knowledge(it, &listed, &others));
        known.unwrap_or(Ok(())).map_err(|why| format!("sentinel {sentinel} {why}"))
    }

    async fn fail_over(&self, sentinel: Number) -> Result<Number, String> {
        let (shared, old) = (&self.pods.shared, self.pods.shared.primary.get());
        call(address(sentinel), &["SENTINEL", "FAILOVER", GROUP]).await?;
        let is_replaced = || {
            (shared.primary.get() != old && self.named() != Some(old)).then_some(()).ok_or_else(String::new)
        };
        let waited = shared.wait(HANDOVER_MAX, "after SENTINEL FAILOVER", is_replaced).await;
        waited.map(|()| shared.primary.get()).map_err(|_| "SENTINEL FAILOVER has had no effect".into())
    }
}

impl Watched for SentinelPods {
    fn record(&self) -> &Record {
        &self.pods.record
    }

    fn check_service(&self) -> Result<(), String> {
        let primary = match self.pods.acting_primaries()[..] {
            [primary] => primary,
            [] => return Err("there is no primary".into()),
            ref several => return Err(format!("nodes {several:?} are all primaries")),
        };
        self.member_sentinels().into_iter().try_for_each(|sentinel| self.check_names(sentinel, primary))?;
        self.pods.check_unpaused(primary)
    }

    fn service_max(&self) -> Duration {
        self.down_after + SERVICE_MAX
    }

    fn can_replace(&self, primary: Number) -> bool {
        let names_it =
            |sentinel: &Number| self.named_by(*sentinel).is_some_and(|named| named.primary == primary);
        let voters: Vec<Number> = self.member_sentinels().into_iter().filter(names_it).collect();
        let needed =
            voters.iter().filter_map(|voter| self.sentinels.inspect(*voter, view::votes_needed)?).max();
        self.pods.protects_data && needed.is_some_and(|needed| voters.len() >= needed)
    }

    fn on_rise(&self, node: Number, how: Rise) {
        if how == Rise::Promoted {
            self.record_promotion(node);
        }
    }

    fn look(&self) -> Result<(), String> {
        self.update_primary();
        // A promotion that the sentinels have given up ends when that server is a replica again.
        if !self.pods.is_primary(self.recorded.get()) && self.pods.is_primary(self.pods.shared.primary.get())
        {
            self.record_promotion(self.pods.shared.primary.get());
        }
        self.check_swap()?;
        (0..self.sentinels.len()).try_for_each(|sentinel| self.check_change(sentinel))
    }
}

impl Topology for SentinelPods {
    fn shared(&self) -> &Shared {
        &self.pods.shared
    }

    fn operated(&self) -> Option<&dyn Operated> {
        Some(self)
    }

    fn machines(&self) -> Vec<Machine> {
        let seat = |number| if self.second == Some(number) { number - 1 } else { number };
        let machine = |(number, id)| Machine { id, seat: Some(seat(number)) };
        self.sentinels.ids().into_iter().enumerate().map(machine).collect()
    }

    /// Client libraries differ in when they ask again, and only both kinds together meet two primaries.
    fn way(&self, client: usize) -> Way {
        Way::Service {
            sentinels: self.service.clone(),
            next: client,
            keeps_primary: client % 2 == 1,
            kept: None,
        }
    }

    fn check_order(&self) -> Result<(), String> {
        self.check_service()?;
        check_followers(&self.pods.shared, &self.members())?;
        self.member_sentinels().into_iter().try_for_each(|sentinel| self.check_knowledge(sentinel))
    }

    /// The sentinels choose the new primary themselves.
    fn hand_over(&self, to: Number) -> Pending<'_, Option<Number>> {
        Box::pin(async move { self.fail_over(to).await.ok() })
    }

    fn describe(&self) -> String {
        self.sentinels.describe_all()
    }
}
