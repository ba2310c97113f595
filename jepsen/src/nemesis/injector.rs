//! The fault injector: applies a schedule of faults to a deployment, reverts them, and notes which took
//! effect.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use seawall_random::{Random, Seeds};
use seawall_scenario::{Fault, Harm, Procedure, Strike, Victim};

use super::applied::AppliedFault;
use super::procedures::Operator;
use super::replacements::{Replacements, await_vote};
use super::{clocks, disks, links, members, moves, processes};
use crate::deployment::{Deployment, Group, Process};
use crate::network::MachineId;

/// How often the injector checks whether it is to stop.
const STEP: Duration = Duration::from_millis(20);

/// A fault that was applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Window {
    /// What was done, and to which nodes.
    pub name: String,
    /// The kind of fault: `partition`, `kill` and so on.
    pub kind: &'static str,
    /// The affected nodes; empty for a partition.
    pub nodes: Vec<MachineId>,
    /// When it began, counted from the start of the clients.
    pub from: Duration,
    /// When reverting it began, for example when a killed process was started again.
    pub until: Duration,
    /// What shows that it took effect, or what went wrong.
    pub effect: Result<String, String>,
}

impl Window {
    fn without_effect(strike: &Strike, from: Duration, until: Duration, why: String) -> Window {
        let (name, kind) = (strike.fault.to_string(), strike.fault.kind());
        Window { name, kind, nodes: Vec::new(), from, until, effect: Err(why) }
    }
}

/// Number of moves of slots that were completed; `None` if no fault was to move any.
pub(crate) fn completed_moves(faults: &[Window]) -> Option<u64> {
    let count = |fault: &Window| fault.effect.as_ref().ok()?.split(' ').next()?.parse::<u64>().ok();
    let moves = faults.iter().filter(|fault| fault.kind == Harm::MoveSlots.name());
    moves.map(|fault| count(fault).unwrap_or_default()).reduce(|sum, count| sum + count)
}

/// Applies faults to a deployment.
pub struct Nemesis<'a> {
    deployment: &'a Deployment,
    began: Instant,
    seed: u64,
    windows: Mutex<Vec<Window>>,
    /// One for each group.
    replacements: Vec<Replacements>,
}

impl<'a> Nemesis<'a> {
    /// `began` is the moment from which times in schedules count.
    pub fn new(deployment: &'a Deployment, began: Instant, seed: u64) -> Nemesis<'a> {
        let replacements = deployment.topology.groups().iter().map(|_| Replacements::default()).collect();
        Nemesis { deployment, began, seed, windows: Mutex::default(), replacements }
    }

    /// Applies a schedule. Each fault has its own thread, because some take long to apply. Once `is_over` is
    /// set, it reverts all faults and returns.
    pub fn run(&self, strikes: &[Strike], is_over: &AtomicBool) {
        std::thread::scope(|scope| {
            for (number, strike) in strikes.iter().enumerate() {
                scope.spawn(move || {
                    self.rest(strike.at, is_over);
                    if !is_over.load(Ordering::Relaxed) {
                        self.apply(strike, Seeds(self.seed).stream("strike", number as u64), is_over);
                    }
                });
            }
        });
    }

    /// The applied faults, sorted by their beginning.
    pub fn windows(self) -> Vec<Window> {
        let mut windows = self.windows.into_inner().expect("no thread panics while it holds the windows");
        windows.sort_by_key(|window| window.from);
        windows
    }

    fn rest(&self, until: Duration, is_over: &AtomicBool) {
        while self.began.elapsed() < until && !is_over.load(Ordering::Relaxed) {
            std::thread::sleep(STEP.min(until.saturating_sub(self.began.elapsed())));
        }
    }

    fn apply(&self, strike: &Strike, random: Random, is_over: &AtomicBool) {
        let window = match strike.fault.harm() {
            Some(Harm::MoveSlots) => self.move_slots(strike, random, is_over),
            Some(harm) if harm.takes_data() && !self.replacements.is_empty() => {
                self.replace_member(strike, random, is_over)
            }
            _ => self.inflict_and_revert(strike, None, random, is_over),
        };
        self.windows.lock().expect("no thread panics while it holds the windows").push(window);
    }

    fn move_slots(&self, strike: &Strike, mut random: Random, is_over: &AtomicBool) -> Window {
        let (from, kind) = (self.began.elapsed(), strike.fault.kind());
        let ends = || self.began.elapsed() > strike.at + strike.lasting || is_over.load(Ordering::Relaxed);
        let effect = moves::move_slots(&self.deployment.nodes, Seeds(random.bits()), &ends);
        Window { name: kind.into(), kind, nodes: Vec::new(), from, until: self.began.elapsed(), effect }
    }

    /// With `among`, the victim is a member of that group.
    fn inflict_and_revert(
        &self,
        strike: &Strike,
        among: Option<&Group>,
        mut random: Random,
        is_over: &AtomicBool,
    ) -> Window {
        let from = self.began.elapsed();
        let done = self.inflict(strike, among, &mut random);
        if done.is_ok() {
            self.rest(strike.at + strike.lasting, is_over);
        }
        let (kind, until) = (strike.fault.kind(), self.began.elapsed());
        match done {
            Err(why) => Window::without_effect(strike, from, until, why),
            Ok(AppliedFault { name, nodes, undo }) => {
                Window { name, kind, nodes, from, until, effect: undo() }
            }
        }
    }

    /// Applies a fault that takes a member's data once the group can bear that, and waits for the member's vote.
    fn replace_member(&self, strike: &Strike, mut random: Random, is_over: &AtomicBool) -> Window {
        let (group, replacements) = self.choose_group(strike, &mut random);
        let end = strike.at + strike.lasting;
        let gives_up = || self.began.elapsed() > end || is_over.load(Ordering::Relaxed);
        let Some(_permit) = replacements.acquire(group.tolerated(), gives_up) else {
            return Window::without_effect(strike, strike.at, end, "another member has no vote yet".into());
        };
        let mut window = self.inflict_and_revert(strike, Some(group), random, is_over);
        let votes = window.nodes.iter().all(|node| await_vote(group, &self.deployment.nodes, *node, is_over));
        if let (Ok(effect), true) = (&mut window.effect, votes) {
            effect.push_str(&format!("; it had a vote at {:.1} s", self.began.elapsed().as_secs_f64()));
        }
        window
    }

    fn choose_group(&self, strike: &Strike, random: &mut Random) -> (&Group, &Replacements) {
        let groups = self.deployment.topology.groups();
        let number = match strike.fault {
            Fault::To(Victim::Node(node), _) => groups.iter().position(|it| it.has(node)).unwrap_or_default(),
            _ if groups.len() == 1 => 0,
            _ => random.below(groups.len() as u64) as usize,
        };
        (&groups[number], &self.replacements[number])
    }

    fn inflict(
        &self,
        strike: &Strike,
        among: Option<&Group>,
        random: &mut Random,
    ) -> Result<AppliedFault<'a>, String> {
        let deployment = self.deployment;
        let (victim, harm) = match &strike.fault {
            Fault::Partition(shape) => return Ok(links::part(deployment, shape, random)),
            Fault::To(victim, harm) => (victim, *harm),
        };
        if let Harm::Operator(procedure) = harm {
            let choose = || self.victims(victim, harm, among, random);
            return Operator::of(deployment)?.carry_out(procedure, strike.lasting, choose);
        }
        let victims = self.victims(victim, harm, among, random);
        let Some(first) = victims.first().copied() else { return Err("there is nobody to strike".into()) };
        match harm {
            Harm::Slow | Harm::Lossy | Harm::Thin => Ok(links::worsen(deployment, harm, first, random)),
            Harm::Pause => processes::pause(deployment, victims),
            Harm::Kill => processes::end(deployment, victims, harm, Process::kill, false),
            Harm::Restart => processes::end(deployment, victims, harm, Process::end, false),
            Harm::Wipe => processes::end(deployment, victims, harm, Process::kill, true),
            Harm::PowerLoss => disks::lose_power(deployment, victims, random),
            Harm::Rot => disks::rot(deployment, first, random),
            Harm::SlowDisk | Harm::FullDisk | Harm::SyncErrors => disks::worsen(deployment, harm, victims),
            Harm::Clock => clocks::shift(deployment, first, random),
            Harm::Failover => members::fail_over(deployment, first),
            Harm::Leave => match deployment.group_of(first) {
                Some(group) => members::leave_group(deployment, group, first, random),
                None => members::leave(deployment, first),
            },

            Harm::Operator(_) | Harm::MoveSlots => unreachable!("they were carried out before"),
        }
    }

    /// Chooses the nodes that a fault affects. If there is a choice, only running nodes are considered.
    fn victims(
        &self,
        victim: &Victim,
        harm: Harm,
        among: Option<&Group>,
        random: &mut Random,
    ) -> Vec<MachineId> {
        let mut all: Vec<MachineId> = (0..self.deployment.nodes.len())
            .filter(|node| self.deployment.topology.runs_server(*node))
            .filter(|node| among.is_none_or(|group| group.has(*node)))
            .collect();
        // Only a replica can take over. Only a group lets its primary leave.
        let is_for_replicas = matches!(harm, Harm::Failover | Harm::Operator(Procedure::SwapRoles))
            || harm == Harm::Leave && self.deployment.topology.groups().is_empty();
        match victim {
            Victim::All => return all,
            Victim::Node(node) => return all.into_iter().filter(|member| member == node).collect(),
            Victim::Any if !is_for_replicas => {}
            _ => {
                let primaries = self.deployment.primaries();
                all.retain(|node| primaries.contains(node) == (*victim == Victim::Primary));
            }
        }
        random.shuffle(&mut all);
        all.retain(|node| self.deployment.nodes.all[*node].server.runs());
        all.truncate(1);
        all
    }
}
