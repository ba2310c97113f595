//! Many groups of servers, watched by the same sentinels. The machine with all their primaries dies.
//!
//! Each group has data of its own, which no client changes. So any server with other data has been given to a
//! wrong group.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::History;
use seawall_runtime::Runtime;

use super::incidents::pause;
use crate::bugs::Bug;
use crate::client::Client;
use crate::environment::{NodeId, Status};
use crate::events::Rule;
use crate::invariant::sentinel::{Rules, View};
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::scenario::harness::{self, Judged};
use crate::scenario::{Judgement, Scenario};
use crate::sentinels::{Fleet, Place, Sentinels, Server, Sight};
use crate::simulation::Simulation;

const SEPARATE: Rule =
    Rule::new("separate-groups", "A server has its own group's data, and follows only servers of its group.")
        .of("P8");
const GROUPS_SERVED: Rule = Rule::new(
    "groups-served",
    "Each group gets a primary in time, and its servers and sentinels agree on it.",
)
.of("P8");

/// Several groups.
pub(crate) const SCENARIO: Scenario = Scenario {
    name: "sentinel-groups",
    about: "A machine with 20 primaries dies. Each group has a primary again in time, and keeps its own \
        data.",
    run: |settings| harness::run("sentinel-groups", settings, simulate, judge),
};

/// The number of primaries on the machine that dies.
const MANY: usize = 20;
/// The number of sentinels that watch a group.
const SENTINELS: usize = 3;
/// Time between two looks.
const PERIOD: Duration = Duration::from_millis(5);
/// Everything has to be in order within this time, at the start and at the end.
const ORDER_MAX: Duration = Duration::from_secs(45);
/// A failover may take this long after `down-after-milliseconds`, and this much longer for each lost election.
const FAILOVER_MAX: Duration = Duration::from_secs(3);
const ELECTION_MAX: Duration = Duration::from_secs(2);
/// If more elections are lost in one failover, the candidates disturb each other.
const LOST_MAX: usize = 2;

/// A group as its sentinels know it.
struct Group {
    name: String,
    sentinels: Sentinels,
    rules: RefCell<Rules>,
    /// A fingerprint of its data.
    data: Cell<u64>,
    /// The epochs of its elections since the last failure.
    elections: RefCell<BTreeSet<u64>>,
}

struct Run {
    sim: Simulation,
    fleet: Fleet,
    groups: Vec<Group>,
    down_after: Duration,
    broken: RefCell<Option<String>>,
}

fn judge(failovers: u64) -> Judged {
    let judgement = match failovers {
        0 => Judgement::Inconclusive("there was no failover".into()),
        _ => Judgement::Passed,
    };
    Judged { judgement, summary: format!("{failovers} failovers"), history: History::new(), loss: None }
}

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, u64) {
    let mut random = sim.random("groups", 0);
    let run = Rc::new(Run::start(&sim, bug, &mut random));
    SimRuntime::spawn(run.clone().watch());
    let outcome = run.phases(&mut random).await;
    let outcome = run.broken.borrow().clone().map_or(outcome, Err);
    let outcome = outcome.map_err(|why| format!("{why}\n{}", run.describe()));
    (outcome, sim.counted_by_name("group served again"))
}

/// Each group has its primary on the first machine, and a replica on the second.
fn servers() -> Vec<Server> {
    let of_machine = |machine: usize| {
        (0..MANY).map(move |group| {
            Server::new(machine, 7000 + group as u16, group, (machine > 0).then_some(group))
        })
    };
    (0..2).flat_map(of_machine).collect()
}

impl Run {
    fn start(sim: &Simulation, bug: Option<Bug>, random: &mut Random) -> Run {
        let fleet = Fleet::start(sim, bug, servers());
        let (down_after, timeout) = (1000 + random.below(1000), 5000 + random.below(5000));
        let name = |group: usize| format!("group-{group}");
        let directives = |group: usize| {
            let (name, primary) = (name(group), fleet.servers[group].address());
            format!(
                "sentinel monitor {name} {} {} 2\nsentinel down-after-milliseconds {name} {down_after}\n\
                 sentinel failover-timeout {name} {timeout}\n",
                primary.ip(),
                primary.port()
            )
        };
        let text: String = (0..MANY).map(directives).collect();
        let sentinels = Sentinels::start_with_file(sim, bug, 0..SENTINELS, &text);
        let down_after = Duration::from_millis(down_after);
        let group = |number: usize| Group {
            name: name(number),
            sentinels: sentinels.clone(),
            rules: RefCell::new(Rules::new(down_after)),
            data: Cell::new(0),
            elections: RefCell::default(),
        };
        let groups = (0..MANY).map(group).collect();
        Run { sim: sim.clone(), fleet, groups, down_after, broken: RefCell::default() }
    }

    async fn phases(&self, random: &mut Random) -> Result<(), String> {
        for group in 0..self.groups.len() {
            self.write_data(group).await.map_err(|e| format!("the first write fails: {e}"))?;
        }
        self.restore_order("at the start").await?;
        self.machine_dies(random).await?;
        for place in 0..self.fleet.servers.len() {
            self.restart(place);
        }
        self.restore_order("in the end").await
    }

    async fn write_data(&self, group: usize) -> std::io::Result<()> {
        let primary = self.fleet.of_group(group)[0];
        // The servers have just been started.
        SimRuntime::sleep(Duration::from_millis(1)).await;
        while self.fleet.look(primary).is_none() && self.sim.true_time() < ORDER_MAX {
            SimRuntime::sleep(Duration::from_millis(1)).await;
        }
        let mut client =
            Client::connect(self.fleet.servers[primary].address(), Duration::from_secs(1)).await?;
        client.call(&["SET", "owner", &group.to_string()]).await?;
        let data = self.fleet.look(primary).map_or(0, |role| role.data);
        self.groups[group].data.set(data);
        Ok(())
    }

    /// A machine with many primaries dies. With slow links, several sentinels begin elections at the same time.
    async fn machine_dies(&self, random: &mut Random) -> Result<(), String> {
        let latency = Duration::from_millis([1, 20, 60][random.below(3) as usize]);
        self.sim.change_all_links(|link| link.latency = latency / 2..latency);
        if random.below(2) == 0 {
            // A sentinel must not save its votes for all these groups one by one.
            let sync = Duration::from_millis(50)..Duration::from_millis(150);
            for id in self.groups[0].sentinels.ids() {
                self.sim.change_disk(id, |disk| disk.sync_latency = sync.clone());
            }
        }
        pause(random, 1000).await;
        self.fail(&(0..self.groups.len()).collect::<Vec<_>>()).await
    }

    /// The primaries of these groups die. Each group has to have another one soon.
    async fn fail(&self, groups: &[usize]) -> Result<(), String> {
        groups.iter().for_each(|group| self.groups[*group].elections.borrow_mut().clear());
        let primaries: Vec<Place> = groups.iter().filter_map(|group| self.primary(*group)).collect();
        // Several may be on one machine.
        let machines: BTreeSet<NodeId> = primaries.iter().map(|place| self.fleet.machine(*place)).collect();
        machines.into_iter().for_each(|machine| self.sim.crash(machine));
        let (began, mut waiting) = (self.sim.true_time(), groups.to_vec());
        while !waiting.is_empty() {
            SimRuntime::sleep(PERIOD).await;
            self.broken.borrow().clone().map_or(Ok(()), Err)?;
            let lasts = self.sim.true_time() - began;
            waiting.retain(|group| self.primary(*group).is_none());
            for group in &waiting {
                let elections = self.groups[*group].elections.borrow();
                let lost = elections.len().saturating_sub(1).min(LOST_MAX) as u32;
                if lasts > self.down_after + FAILOVER_MAX + lost * ELECTION_MAX {
                    let text = format!(
                        "group {group} has had no primary for {lasts:?}, elections in epochs {elections:?}"
                    );
                    return Err(GROUPS_SERVED.broken(text).since(began).into());
                }
            }
        }
        groups.iter().for_each(|_| self.sim.count("group served again"));
        Ok(())
    }

    /// The primary that a sentinel names, if it accepts writes.
    fn primary(&self, group: usize) -> Option<Place> {
        self.sights(group).iter().flatten().find_map(|sight| {
            let place = self.place(group, sight)?;
            self.fleet.look(place).filter(|role| role.follows.is_none()).map(|_| place)
        })
    }

    /// The server of this group that a sentinel names as the primary.
    fn place(&self, group: usize, sight: &Sight) -> Option<Place> {
        let servers = self.fleet.of_group(group);
        servers.into_iter().find(|place| Some(self.fleet.servers[*place].machine) == sight.primary)
    }

    fn sights(&self, group: usize) -> Vec<Option<Sight>> {
        let Group { sentinels, name, .. } = &self.groups[group];
        (0..sentinels.len()).map(|number| sentinels.look_at_group(number, name)).collect()
    }

    /// Starts a server again, without data. It does nothing to one that runs.
    fn restart(&self, place: Place) {
        let machine = self.fleet.machine(place);
        if self.sim.status(machine) != Status::Running {
            self.sim.erase_disk(machine);
            self.sim.restart(machine);
        }
    }

    /// Looks at all sentinels and servers until an invariant is broken.
    async fn watch(self: Rc<Run>) {
        let mut polls = Vec::new();
        while self.broken.borrow().is_none() {
            let ids = self.groups.iter().flat_map(|group| group.sentinels.ids());
            let now: Vec<u64> = ids.map(|id| self.sim.polls_of(id)).collect();
            if now != polls {
                polls = now;
                let judged = (0..self.groups.len()).try_for_each(|group| self.judge(group));
                let at = self.sim.true_time();
                self.broken.replace(judged.err().map(|why| format!("at {at:?}: {why}")));
            }
            SimRuntime::sleep(PERIOD).await;
        }
    }

    fn judge(&self, number: usize) -> Result<(), String> {
        let (group, sights) = (&self.groups[number], self.sights(number));
        let epochs = sights.iter().flatten().filter_map(|sight| Some(sight.failover.as_ref()?.epoch));
        group.elections.borrow_mut().extend(epochs);
        let view = View {
            now: self.sim.true_time(),
            looks: &[],
            sights: &sights,
            first_sentinel: 0,
            is_network_sound: true,
            paused: [&[], &[]],
            slow_disks: &[],
        };
        group.rules.borrow_mut().check_epochs(&view).map_err(|why| format!("group {number}: {why}"))?;
        self.fleet.of_group(number).into_iter().try_for_each(|place| self.judge_server(number, place))
    }

    /// A server has its own group's data, and follows only servers of its group.
    fn judge_server(&self, group: usize, place: Place) -> Result<(), String> {
        let Some(role) = self.fleet.look(place) else { return Ok(()) };
        let machine = || format!("machine-{}", self.fleet.servers[place].machine);
        if role.data != 0 && self.groups[group].data.get() != 0 && role.data != self.groups[group].data.get()
        {
            let text = format!("server {place} of group {group} has the data of another group");
            return Err(SEPARATE.broken(text).machine(machine()).into());
        }
        let upstream = role.follows.as_ref().and_then(|(host, port)| self.fleet.at(host, *port));
        match upstream.map(|upstream| self.fleet.servers[upstream].group) {
            Some(other) if other != group => {
                let text =
                    format!("server {place} of group {group} is told to follow a server of group {other}");
                Err(SEPARATE.broken(text).machine(machine()).into())
            }
            _ => Ok(()),
        }
    }

    async fn restore_order(&self, when: &str) -> Result<(), String> {
        let until = self.sim.true_time() + ORDER_MAX;
        loop {
            self.broken.borrow().clone().map_or(Ok(()), Err)?;
            let Err(why) = (0..self.groups.len()).try_for_each(|group| self.is_in_order(group)) else {
                return Ok(());
            };
            if self.sim.true_time() > until {
                let text = format!("no order {when} within {ORDER_MAX:?}: {why}");
                return Err(GROUPS_SERVED.broken(text).into());
            }
            SimRuntime::sleep(4 * PERIOD).await;
        }
    }

    /// All sentinels name one primary, which all other servers of the group follow. All have the group's data.
    fn is_in_order(&self, group: usize) -> Result<(), String> {
        let primary = self.primary(group).ok_or(format!("group {group} has no primary"))?;
        let sights = self.sights(group);
        let servers = self.fleet.of_group(group).len();
        let agrees = |sight: &Sight| {
            self.place(group, sight) == Some(primary)
                && sight.others + 1 == SENTINELS
                && sight.servers.len() == servers
                && sight.failover.is_none()
        };
        if !sights.iter().all(|sight| sight.as_ref().is_some_and(agrees)) {
            return Err(format!("the sentinels of group {group} do not agree"));
        }
        let address = self.fleet.servers[primary].address();
        let expected = Some((address.ip().to_string(), address.port()));
        for place in self.fleet.of_group(group) {
            let is_right = self.fleet.look(place).is_some_and(|role| {
                let follows = role.is_linked && role.follows == expected;
                (place == primary || follows) && role.data == self.groups[group].data.get()
            });
            if !is_right {
                return Err(format!("server {place} of group {group} does not follow server {primary}"));
            }
        }
        Ok(())
    }

    fn describe(&self) -> String {
        let mut text = String::new();
        for (number, group) in self.groups.iter().enumerate() {
            text += &format!("group {number}, {}, data {:x}\n", group.name, group.data.get());
            for place in self.fleet.of_group(number) {
                text += &format!("  server {place}: {:x?}\n", self.fleet.look(place));
            }
            for sight in self.sights(number) {
                text += &sight.map_or("  a sentinel is down\n".into(), |sight| format!("  {sight}\n"));
            }
        }
        text
    }
}
