//! What the clients of all features know of a deployment, which may be a single server.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_engine::Engine;
use seawall_runtime::Runtime;

use super::{audit, feed, outbox, users};
use crate::deployment::Number;
use crate::environment::{Life, NodeId};
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::session::{Outcome, Session, Way, Words};
use crate::simulation::Simulation;
use crate::variation::Feature;
use crate::world::World;
use crate::{probe, server};

const TIMEOUT: Duration = Duration::from_millis(1500);

/// Cheap to clone.
#[derive(Clone)]
pub struct Clients {
    pub sim: Simulation,
    /// By node number.
    pub servers: Rc<[NodeId]>,
    pub way: Way,
    /// The hash tags of their keys.
    pub tags: &'static [&'static str],
    /// False while the scenario needs the data to stay as they are.
    pub may_send: Rc<dyn Fn() -> bool>,
}

impl Clients {
    /// Gives each feature of the run a machine for its clients. They reach both sides of a partition.
    pub fn start(self) {
        for feature in super::active() {
            let (clients, name) = (self.clone(), format!("client of {}", feature.name()));
            self.sim.add_node(&name, [10, 9, 0, 1 + feature as u8], move || clients.clone().work(feature));
        }
    }

    async fn work(self, feature: Feature) {
        match feature {
            Feature::Triggers => outbox::work(self).await,
            Feature::Users => users::work(self).await,
            Feature::Audit => audit::work(self).await,
            Feature::Feed => feed::work(self).await,
        }
    }

    pub(super) fn session(&self) -> Session {
        Session::new(self.way.clone(), TIMEOUT).connecting_within(TIMEOUT / 5)
    }

    /// Waits for a client's next round. Rounds come in bursts.
    pub(super) async fn pause(&self, random: &mut Random, max: Duration) {
        loop {
            let max = random.pick(&[max / 50, max, max]);
            SimRuntime::sleep(random.duration(&(Duration::ZERO..max))).await;
            if (self.may_send)() && probe::has_round() {
                return;
            }
        }
    }

    /// The running servers that meet a condition.
    pub(super) fn servers_where(&self, condition: impl Fn(&Engine) -> bool) -> Vec<Number> {
        let is_meant = |node: &Number| server::inspect(self.servers[*node], &condition) == Some(true);
        (0..self.servers.len()).filter(is_meant).collect()
    }

    /// Mostly a server that takes itself for a primary, and otherwise any.
    pub(super) fn choose_server(&self, random: &mut Random) -> Number {
        match self.servers_where(is_primary) {
            primaries if !primaries.is_empty() && random.percent(85) => random.pick(&primaries),
            _ => random.below(self.servers.len() as u64) as Number,
        }
    }

    pub(super) fn life(&self, node: Number) -> Life {
        World::current().life_of(self.servers[node])
    }
}

/// A spare member of a group is no replica either, but takes no writes.
pub(super) fn is_primary(engine: &Engine) -> bool {
    if engine.group.is_some() { engine.is_serving_group() } else { !engine.replication.is_replica() }
}

/// Sends commands on a new connection, and never a second time.
pub(super) async fn send_once(node: Number, commands: &[Words]) -> Outcome {
    Session::new(Way::Fixed(node), TIMEOUT).connecting_within(TIMEOUT / 5).request_at(node, commands).await
}

/// The reply to the last command, if the server has answered.
pub(super) fn last_reply(outcome: &Outcome) -> Option<&Value> {
    if let Outcome::Answered { replies, .. } = outcome { replies.last() } else { None }
}
