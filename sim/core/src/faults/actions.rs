//! The table of actions that any topology can meet, and the *episodes* in which they overlap.
//!
//! An episode aims up to two actions at one server and a third at any, and begins them within 100 ms. A feature adds a row
//! here, or a topology passes rows of its own. It then meets all other actions without a scenario.

use std::cell::RefCell;
use std::pin::Pin;
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::strike::Kind;
use super::{Fault, FaultInjector};
use crate::client::Client;
use crate::deployment::{Number, address};
use crate::features::{self, users};
use crate::loadable;
use crate::parameters;
use crate::probe::Buggifier;
use crate::runtime::SimRuntime;
use crate::session::{Session, Way};
use crate::variation::{Feature, takes_place};
use crate::workload::wild::search_at;

/// It runs for some time slices, and changes nothing.
const LONG_SCRIPT: &str = "for i = 1, 30000 do end";
const LONG_WRITE: &str = "redis.call('INCR', KEYS[1]) for i = 1, 60000 do end redis.call('INCR', KEYS[1])";
/// The longest times between the beginning of an episode and that of an action. One is drawn for each.
const DELAYS_US: [u64; 4] = [1, 1_000, 10_000, 100_000];

/// Each row has the fault that an injector's list must have for it.
const TABLE: [(Fault, Action); 33] = [
    (Fault::PowerLoss, Action::Command("AOF turned on", &["CONFIG", "SET", "appendonly", "yes"])),
    (Fault::SlowDisk, Action::World(Kind::HeldOperation)),
    (Fault::SlowDisk, Action::World(Kind::HeldOperation)),
    (Fault::PowerLoss, Action::World(Kind::FailedOperation)),
    (Fault::Reset, Action::World(Kind::Repeat)),
    (Fault::Reset, Action::World(Kind::Repeat)),
    (Fault::PowerLoss, Action::GoBack),
    (Fault::Slow, Action::Parameters),
    (Fault::Slow, Action::Parameters),
    (Fault::Slow, Action::Search),
    (Fault::Slow, Action::ChangeUser),
    (Fault::Slow, Action::ModuleWrite),
    (Fault::Cut, Action::ModuleWrite),
    (Fault::Pause, Action::ModuleWrite),
    (Fault::Cut, Action::World(Kind::CachedNames)),
    (Fault::Reset, Action::Command("killed link", &["CLIENT", "KILL", "TYPE", "master"])),
    (Fault::Crash, Action::World(Kind::Step(None))),
    (Fault::Crash, Action::World(Kind::Step(Some(Harm::Kill)))),
    (Fault::PowerLoss, Action::World(Kind::Step(Some(Harm::PowerLoss)))),
    (Fault::Pause, Action::World(Kind::SlowCpu)),
    (Fault::Pause, Action::Command("long write", &["EVAL", LONG_WRITE, "1", "unnoted:{w}script"])),
    (Fault::Slow, Action::World(Kind::HeldConnection)),
    (Fault::Cut, Action::World(Kind::Names)),
    (Fault::Save, Action::Command("BGSAVE", &["BGSAVE", "SCHEDULE"])),
    (Fault::Save, Action::Command("rewrite", &["BGREWRITEAOF"])),
    (Fault::Save, Action::Command("SAVE", &["SAVE"])),
    (Fault::Save, Action::Command("key walk", &["MEMORY", "BIGKEYS"])),
    (Fault::Save, Action::Command("one thread", &["CONFIG", "SET", "io-threads", "1"])),
    (Fault::Save, Action::Command("three threads", &["CONFIG", "SET", "io-threads", "3"])),
    (Fault::Pause, Action::Command("pause of writes", &["CLIENT", "PAUSE", "120", "WRITE"])),
    (Fault::Pause, Action::Command("pause of clients", &["CLIENT", "PAUSE", "60", "ALL"])),
    (Fault::Pause, Action::Command("long script", &["EVAL_RO", LONG_SCRIPT, "0"])),
    (Fault::Reset, Action::Command("killed clients", &["CLIENT", "KILL", "TYPE", "normal"])),
];

/// Does something to a server, and undoes it.
pub(crate) type Procedure = Rc<dyn Fn(Number) -> Pin<Box<dyn Future<Output = ()>>>>;

/// Something that happens to a server.
#[derive(Clone)]
#[doc(hidden)]
pub enum Action {
    Fault(Fault),
    World(Kind),
    /// With its name. The server may refuse it.
    Command(&'static str, &'static [&'static str]),
    /// A round of definitions, documents and queries.
    Search,
    /// A shared user gets another password, or is deleted. Only runs with such users have this row.
    ChangeUser,
    /// A module's thread commits up to seconds later. Only runs with modules have this row.
    ModuleWrite,
    /// It and other machines get earlier files.
    GoBack,
    /// Some of its parameters change for good.
    Parameters,
    /// A topology's own, with its name.
    Own(&'static str, Procedure),
}

impl Action {
    fn name(&self) -> &'static str {
        match self {
            Action::Fault(fault) => fault.name(),
            Action::World(kind) => kind.name(),
            Action::Search => "search",
            Action::ChangeUser => "changed user",
            Action::ModuleWrite => "slow write of a module",
            Action::GoBack => "earlier files",
            Action::Parameters => "CONFIG SET",
            Action::Command(name, _) | Action::Own(name, _) => name,
        }
    }
}

impl FaultInjector {
    /// Injects faults until `stop` is set. The last one is undone before this returns.
    pub async fn run(self) {
        let leading: Vec<Action> = self.faults.iter().copied().map(Action::Fault).collect();
        self.run_episodes(&leading, &[]).await;
    }

    /// Each episode has one of the `leading` actions. The others are of the injector's list, the table, or `own`.
    #[doc(hidden)]
    pub async fn run_episodes(self, leading: &[Action], own: &[Action]) {
        // Rare branches end connections, at any server.
        let _buggifier = (self.spared.is_empty() && self.faults.contains(&Fault::Reset)).then(Buggifier::new);
        let all: Vec<Action> = self
            .faults
            .iter()
            .copied()
            .map(Action::Fault)
            .chain(self.allowed_rows())
            .chain(own.to_vec())
            .collect();
        let (leading, all) = (self.favouring(leading), self.favouring(&all));
        let pick = |from: &[Action]| from[self.below(from.len() as u64) as usize].clone();
        while self.wait_for_turn().await {
            let (first, victim) = (pick(&leading), self.victim());
            let [second, third] = [75, 40].map(|percent| {
                let picked = pick(&all);
                (self.below(100) < percent).then_some(picked)
            });
            let pairs = [(Some(&first), &second), (Some(&first), &third), (second.as_ref(), &third)];
            let pairs = pairs.into_iter().filter_map(|(one, other)| one.zip(other.as_ref()));
            pairs.for_each(|(one, other)| self.sim().count_pair(one.name(), other.name()));
            let [first, second, third] =
                [Some(first).zip(victim), second.zip(victim), third.zip(self.victim())]
                    .map(|it| self.with_own_stream().act(it));
            tokio::join!(first, second, third);
        }
    }

    pub(super) fn allowed_rows(&self) -> impl Iterator<Item = Action> {
        TABLE
            .into_iter()
            .filter(|(needed, _)| self.faults.contains(needed))
            .map(|(_, action)| action)
            .filter(|action| !matches!(action, Action::ChangeUser) || features::is_on(Feature::Users))
            .filter(|action| !matches!(action, Action::ModuleWrite) || loadable::is_on())
    }

    /// A few actions get half of the draws. So a run repeats their pairs with many delays.
    fn favouring(&self, all: &[Action]) -> Vec<Action> {
        let favoured = [(); 3].map(|()| &all[self.below(all.len() as u64) as usize]);
        all.iter().chain(favoured.into_iter().cycle().take(all.len())).cloned().collect()
    }

    /// So leaving out an action changes no other.
    pub(super) fn with_own_stream(&self) -> FaultInjector {
        FaultInjector {
            random: Rc::new(RefCell::new(self.sim().random("action", self.below(u64::MAX)))),
            ..self.clone()
        }
    }

    pub(super) async fn act(self, aimed: Option<(Action, Number)>) {
        let Some((action, victim)) = aimed else { return };
        SimRuntime::sleep(Duration::from_micros(self.below(self.striker().pick(&DELAYS_US)))).await;
        // The striker asks for the faults of the world.
        let is_struck =
            matches!(action, Action::World(_)) || matches!(action, Action::Fault(it) if it.kind().is_some());
        if is_struck || takes_place(|| action.name()) {
            self.sim().count(&format!("fault {}", action.name()));
            self.record(action.name(), self.perform(&action, victim)).await;
        }
    }

    async fn perform(&self, action: &Action, victim: Number) {
        match action {
            Action::Fault(Fault::Failover) => self.failover().await,
            Action::Fault(Fault::Stop) => self.stop(victim).await,
            Action::Fault(fault) => match fault.kind() {
                Some(kind) => self.inflict(kind, victim).await,
                None => send(victim, &[self.striker().pick(&["BGSAVE", "BGREWRITEAOF"])]).await,
            },
            Action::World(kind @ Kind::Step(_)) if self.faults.contains(&Fault::Save) => {
                let save = [self.striker().pick(&["BGSAVE", "BGREWRITEAOF", "BGREWRITEAOF"])];
                tokio::join!(self.inflict(*kind, victim), send(victim, &save));
            }
            Action::World(kind) => self.inflict(*kind, victim).await,
            Action::Command(_, command) => send(victim, command).await,
            Action::Search => search_at(&self.shared, victim, self.below(u64::MAX)).await,
            Action::ChangeUser => {
                let server = (victim, self.shared.deployment.id(victim));
                users::rotate_password(self.sim(), server, self.below(u64::MAX)).await
            }
            Action::ModuleWrite => {
                let commands = loadable::slow_write(&mut self.random.borrow_mut());
                Session::new(Way::Fixed(victim), Duration::from_millis(500))
                    .request_at(victim, &commands)
                    .await;
            }
            Action::GoBack => self.go_back(victim).await,
            Action::Parameters => {
                let mut pairs = parameters::draw_free(&mut self.random.borrow_mut());
                // A region would refuse the whole request.
                pairs.retain(|pair| !self.shared.has_regions || *pair != ["aof-use-rdb-preamble", "no"]);
                send(victim, &[&["CONFIG", "SET"], pairs.as_flattened()].concat()).await
            }
            Action::Own(_, procedure) => procedure(victim).await,
        }
    }
}

pub(super) async fn send(node: Number, command: &[&str]) {
    if let Ok(mut client) = Client::connect(address(node), Duration::from_millis(500)).await {
        let _ = client.call(command).await;
    }
}
