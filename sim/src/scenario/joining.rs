//! Staging servers change users of their own, and join production: as replicas, members of a group or nodes of Cluster.
//!
//! Production's users must be those that its own nodes were given, and each server that has joined must end with them.

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::History;
use seawall_engine::Engine;
use seawall_runtime::Runtime;

use super::harness::{self, Judged};
use super::{Judgement, Scenario};
use crate::bugs::Bug;
use crate::deployment::{Deployment, Number, address};
use crate::events::Rule;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;
use crate::topology::ask;

const OWN_USERS: Rule =
    Rule::new("own-users", "A node that joins another deployment changes no user there.").of("P20");

/// The scenario `joining-servers`.
pub(super) const SCENARIO: Scenario = Scenario {
    name: "joining-servers",
    about: "Servers with users of their own become replicas, members or nodes of another deployment, and restart or are \
        cut off meanwhile. Its users stay as they are.",
    run: |settings| harness::run("joining-servers", settings, simulate, judge),
};

const PRODUCTION: [Number; 3] = [0, 1, 2];
const STAGING: [Number; 2] = [3, 4];
const STEPS: usize = 30;
/// Production is formed within this time, and a server has joined it.
const SETTLING_MAX: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Kind {
    Replicated,
    Group,
    Cluster,
}

struct Operator {
    deployment: Deployment,
    kind: Kind,
    random: Random,
    /// The users that production has been given, apart from `default`.
    users: BTreeSet<String>,
    /// The staging servers that have been told to join.
    joined: BTreeSet<Number>,
    staging_changes: usize,
}

fn judge(staging_changes: usize) -> Judged {
    let judgement = match staging_changes {
        0 => Judgement::Inconclusive("no staging server has changed a user".into()),
        _ => Judgement::Passed,
    };
    let summary = format!("{staging_changes} changes of users were set aside");
    Judged { judgement, summary, history: History::new(), loss: None }
}

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, usize) {
    let mut random = sim.random("joining", 0);
    let kind = random.pick(&[Kind::Replicated, Kind::Replicated, Kind::Group, Kind::Cluster]);
    sim.count(&format!("servers join a deployment of the kind {kind:?}"));
    let nodes = Vec::from_iter(PRODUCTION.into_iter().chain(STAGING).map(|node| lines(kind, node)));
    let deployment = Deployment::start(&sim, bug, &nodes);
    let (users, joined) = (BTreeSet::from(["operator".to_owned()]), BTreeSet::new());
    let mut operator = Operator { deployment, kind, random, users, joined, staging_changes: 0 };
    (operator.play().await, operator.staging_changes)
}

fn ip(node: Number) -> String {
    address(node).ip().to_string()
}

/// A node's configuration, and the node that it follows.
fn lines(kind: Kind, node: Number) -> (String, Option<Number>) {
    let own = match kind {
        Kind::Replicated => String::new(),
        Kind::Group => {
            let listed = PRODUCTION.into_iter().chain(STAGING.contains(&node).then_some(node));
            format!("appendonly yes\ngroup main {}", Vec::from_iter(listed.map(ip)).join(" "))
        }
        Kind::Cluster => "cluster-enabled yes".into(),
    };
    let follows = (kind == Kind::Replicated && PRODUCTION[1..].contains(&node)).then_some(0);
    (format!("acl-shared yes\nrepl-diskless-sync-delay 0\nuser operator on >secret +ping\n{own}\n"), follows)
}

fn names(engine: &Engine) -> BTreeSet<String> {
    let all =
        engine.accounts.all().into_iter().map(|account| String::from_utf8_lossy(&account.name).into_owned());
    all.filter(|name| name != "default").collect()
}

async fn is_done(node: Number, words: &[&str]) -> bool {
    ask(node, words).await.is_some_and(|reply| reply.as_error().is_none())
}

impl Operator {
    async fn play(&mut self) -> Result<(), String> {
        self.form().await?;
        for step in 0..STEPS {
            let node = self.random.pick(&STAGING);
            self.step(step, node).await?;
            let pause_max = self.random.pick(&[20, 300, 2500]);
            SimRuntime::sleep(Duration::from_millis(self.random.below(pause_max))).await;
            self.check_production()?;
        }
        self.deployment.sim().heal();
        let began = self.deployment.now();
        for node in STAGING {
            while !self.has_joined(node) {
                if self.deployment.now() > began + SETTLING_MAX {
                    let text = format!("node {node} has joined, and does not get the users of production");
                    return Err(OWN_USERS.broken(text).into());
                }
                self.join(node).await;
                SimRuntime::sleep(Duration::from_secs(3)).await;
                self.check_production()?;
            }
        }
        self.check_production()
    }

    async fn form(&mut self) -> Result<(), String> {
        SimRuntime::sleep(Duration::from_secs(1)).await;
        if self.kind == Kind::Cluster {
            for (node, [first, last]) in [(0, ["0", "8000"]), (1, ["8001", "16383"])] {
                ask(node, &["CLUSTER", "ADDSLOTSRANGE", first, last]).await;
                ask(2, &["CLUSTER", "MEET", &ip(node), "6379"]).await;
            }
        }
        let began = self.deployment.now();
        let digest = |node| self.deployment.inspect(node, |engine| engine.shared_users.known_digest());
        while digest(0).is_none_or(|it| it == 0) || PRODUCTION.iter().any(|node| digest(*node) != digest(0)) {
            if self.deployment.now() > began + SETTLING_MAX {
                return Err(format!("production is not formed\n{}", self.deployment.describe_all()));
            }
            SimRuntime::sleep(Duration::from_secs(1)).await;
        }
        Ok(())
    }

    async fn step(&mut self, step: usize, node: Number) -> Result<(), String> {
        let (sim, machine) = (self.deployment.sim().clone(), self.deployment.id(node));
        match self.random.below(12) {
            0 => {
                let name = format!("app{step}");
                // The change is in force at that node also if a replica is cut off.
                ask(0, &["ACL", "SETUSER", &name, "on", ">secret"])
                    .await
                    .ok_or("production does not answer")?;
                self.users.insert(name);
            }
            1..=5 if !self.joined.contains(&node) => {
                let (own, theirs) =
                    (format!("dev{step}"), Vec::from_iter(self.users.iter().map(String::as_str)));
                let (delete, create) =
                    (["ACL", "DELUSER", self.random.pick(&theirs)], ["ACL", "SETUSER", &own, "on"]);
                let words = if self.random.percent(50) { &delete[..] } else { &create[..] };
                self.staging_changes += usize::from(is_done(node, words).await);
            }
            1..=3 if self.kind == Kind::Replicated && is_done(node, &["REPLICAOF", "NO", "ONE"]).await => {
                self.deployment.told(node, None);
                self.joined.remove(&node);
                // A server that loses its files of this moment cannot know that it was promoted.
                ask(node, &["ACL", "SAVE"]).await;
            }
            6 if self.staging_changes > 0 => self.join(node).await,
            7 => _ = ask(node, &["SAVE"]).await,
            8 => sim.restart(machine),
            9 => sim.partition(&[machine], &[self.deployment.id(self.random.pick(&PRODUCTION))]),
            _ => sim.heal(),
        }
        Ok(())
    }

    async fn join(&mut self, node: Number) {
        let other = self.random.pick(&PRODUCTION);
        self.joined.insert(node);
        match self.kind {
            Kind::Replicated => {
                self.deployment.told(node, Some(other));
                ask(node, &["REPLICAOF", &ip(other), "6379"]).await;
            }
            Kind::Group => _ = ask(node, &["GROUP", "JOIN"]).await,
            Kind::Cluster => {
                let (asked, met) = self.random.pick(&[(node, other), (other, node)]);
                ask(asked, &["CLUSTER", "MEET", &ip(met), "6379"]).await;
                if let Some(Value::Bulk(id)) =
                    ask(0, &["CLUSTER", "MYID"]).await.filter(|_| self.random.percent(40))
                {
                    SimRuntime::sleep(Duration::from_millis(self.random.below(300))).await;
                    ask(node, &["CLUSTER", "REPLICATE", &String::from_utf8_lossy(&id)]).await;
                }
            }
        }
    }

    /// A server keeps a user of its configuration as it is, also if it has deleted that.
    fn has_joined(&self, node: Number) -> bool {
        let state = |engine: &Engine| {
            let mut names = names(engine);
            names.insert("operator".into());
            (names, engine.shared_users.known_digest())
        };
        self.joined.contains(&node)
            && self.deployment.inspect(node, state) == self.deployment.inspect(0, state)
    }

    /// The other nodes may lack the latest users.
    fn check_production(&self) -> Result<(), String> {
        for node in PRODUCTION {
            let found = self.deployment.inspect(node, names).ok_or("a node of production has ended")?;
            if !found.is_subset(&self.users) || node == 0 && found != self.users {
                let text =
                    format!("node {node} of production has the users {found:?} instead of {:?}", self.users);
                return Err(OWN_USERS.broken(text).into());
            }
        }
        Ok(())
    }
}
