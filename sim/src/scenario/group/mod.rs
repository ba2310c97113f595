//! Groups in strong mode. No acknowledged write may be lost, and each key must behave like a single copy.
//!
//! Every member has a client of its own with reads and writes, which stays with it in a partition. Further writers
//! go to the latest primary. The invariants of [`crate::invariant::group`] are checked all the time.

mod conditions;
pub(super) mod disks;
pub(super) mod incidents;
mod members;
pub(super) mod operations;
pub(super) mod operator;
mod output;
mod pool;
pub(super) mod wild;
mod writers;

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::History;

use super::Scenario;
use super::harness;
use super::metered::Seen;
use crate::bugs::Bug;
use crate::deployment::{Deployment, Number, address, name_of};
use crate::faults::actions::Action;
use crate::faults::{Fault, Persistence};
use crate::random::Random;
use crate::run::Run;
use crate::simulation::Simulation;
use crate::topology::{Group, Pending, Topology};
use crate::workload::replicated::Reader;
use crate::workload::wild::Options;
use crate::workload::{Recorder, strings};
use writers::{ACKNOWLEDGED_MIN, add_writer};
pub(super) use writers::{NOTHING_LOST, judge};

/// How long the phase with faults takes.
pub(super) const FAULTS_LAST: Duration = Duration::from_secs(12);

type Operation = fn(&Run<Group>) -> Pending<'_, Result<(), String>>;

/// What differs between the scenarios.
pub(super) struct Mode {
    name: &'static str,
    /// The seed chooses one number of first members.
    members: &'static [usize],
    /// The other nodes.
    others: Others,
    /// The faults of each injector.
    injectors: &'static [&'static [Fault]],
    /// What an operator does meanwhile, again and again. Other actions overlap with it.
    meanwhile: (&'static str, Operation),
    /// What it does when the faults are over, and the group is in order.
    afterwards: Operation,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Others {
    None,
    /// Two servers that can join.
    Spares,
    /// A primary whose data become the group's, and a replica. Both follow members in the end.
    Replicas,
}

const ENDS: &[Fault] = &[Fault::Crash, Fault::PowerLoss, Fault::PowerLoss, Fault::Save];

macro_rules! scenarios {
    ($($constant:ident: $about:literal, $mode:expr;)*) => {
        /// The modes of all these scenarios.
        pub(super) const MODES: &[Mode] = &[$($mode),*];
        $(
        pub(super) const $constant: Scenario = {
            const MODE: Mode = $mode;
            Scenario {
                name: MODE.name,
                about: $about,
                run: |settings| harness::run(MODE.name, settings, |sim, bug| simulate(sim, bug, &MODE), judge),
            }
        };
        )*
    };
}

scenarios! {
    NETWORK: "A group of three or five, with faults of the network, pauses, wrong clocks, slow disks and FAILOVER. \
        Nothing is lost, each key is linearizable, and a failed primary is replaced in time.",
    Mode {
        name: "group",
        members: &[3, 3, 5],
        others: Others::None,
        injectors: &[Fault::HARMLESS, Fault::NETWORK],
        meanwhile: ("deposed primary", operator::depose),
        afterwards: operator::time_failover,
    };
    RESTARTS: "A group whose members are killed, stopped and lose their power, also all at once, during rewrites \
        and elections. Nothing is lost, and each key is linearizable.",
    Mode {
        name: "group-restarts",
        members: &[3, 3, 3, 4, 5],
        others: Others::None,
        injectors: &[Fault::ALL_BUT_FAILOVER, ENDS],
        meanwhile: ("restart", operator::restart),
        afterwards: operator::time_failover,
    };
    DISKS: "A group whose disks are wiped, damaged, copied, full or failing, one after the other. Members replace \
        themselves. Without a majority nothing is served until GROUP FORCE. Nothing is lost.",
    Mode {
        name: "group-disks",
        members: &[3, 3, 5],
        others: Others::None,
        injectors: &[Fault::HARMLESS],
        meanwhile: ("lost disk", disks::harm_one),
        afterwards: disks::wipe_majority,
    };
    MEMBERSHIP: "Servers join and leave a group, and are removed, under faults. Nothing is lost, and each key is \
        linearizable.",
    Mode {
        name: "group-membership",
        members: &[3],
        others: Others::Spares,
        injectors: &[Fault::ALL_BUT_FAILOVER],
        meanwhile: ("change of members", members::change),
        afterwards: operator::nothing,
    };
    REPLICAS: "A running primary becomes a group by FAILOVER. Ordinary replicas follow members, and clients read at \
        all nodes. Nothing is lost, and no replica gets what is not committed.",
    Mode {
        name: "group-replicas",
        members: &[3],
        others: Others::Replicas,
        injectors: &[Fault::ALL_BUT_FAILOVER],
        meanwhile: ("deposed primary", operator::depose),
        afterwards: operator::nothing,
    };
}

async fn simulate(
    sim: Simulation,
    bug: Option<Bug>,
    mode: &'static Mode,
) -> (Result<(), String>, (Seen, History)) {
    let (run, recorder) = (start(&sim, bug, mode, ""), Recorder::new(&sim));
    add_clients(&run, mode, &recorder);
    let outcome = async {
        form(&run, mode).await?;
        run.play(async |run| fail(run, mode).await).await?;
        let read =
            strings::read_all_in(address(run.shared.primary.get()), strings::OWN_DATABASE, &recorder).await;
        read.map_err(|e| format!("the primary does not answer in the end: {e}"))
    };
    (outcome.await, (Seen::of(&run.shared, ACKNOWLEDGED_MIN), recorder.history()))
}

/// Makes a group of the running primary, if the mode begins with one.
pub(super) async fn form(run: &Run<Group>, mode: &Mode) -> Result<(), String> {
    match mode.others {
        Others::Replicas => {
            members::migrate(run).await.map_err(|why| format!("{why}\n{}", run.topology.describe()))
        }
        _ => Ok(()),
    }
}

/// Each member gets `lines` beside those of the mode.
pub(super) fn start(sim: &Simulation, bug: Option<Bug>, mode: &Mode, lines: &str) -> Run<Group> {
    let mut random = sim.random("group", 0);
    let count = random.pick(mode.members);
    let deployment = Deployment::start(sim, bug, &nodes(mode, count, lines, &mut random));
    if mode.others == Others::Spares {
        deployment.follow_by_name();
        (count..deployment.len()).for_each(|spare| deployment.set_member(spare, false));
    }
    let replicas =
        if mode.others == Others::Replicas { (count..deployment.len()).collect() } else { Vec::new() };
    let run = Run::new(Rc::new(Group::new(&deployment, replicas)), Persistence::Always);
    run.topology.rules.borrow_mut().has_sound_disks = mode.name != DISKS.name;
    run.shared.slow_clients_down(random.pick(&[1, 2, 4]));
    run
}

/// Each node's configuration, and the node that it follows.
fn nodes(mode: &Mode, count: usize, lines: &str, random: &mut Random) -> Vec<(String, Option<Number>)> {
    let saves = random.pick(&["save ''", "save ''\naof-timestamp-enabled yes", "save 2 1"]);
    let rewrites = random.pick(&["64mb", "16kb"]);
    let common = format!(
        "appendonly yes\n{saves}\nauto-aof-rewrite-min-size {rewrites}\nrepl-diskless-sync-delay 0\nrepl-timeout 5\nrepl-ping-replica-period 1\n"
    );
    let (timeout_ms, reads) =
        (random.pick(&[500, 1000, 2000]), if mode.others == Others::Replicas { "yes" } else { "no" });
    let host = |node: Number| {
        if mode.others == Others::Spares { name_of(node) } else { address(node).ip().to_string() }
    };
    // Ordinary replicas follow the first two members.
    let first = if mode.others == Others::Replicas { 2 } else { random.below(count as u64) as Number };
    let with_only_log = first..first + random.pick(&[0, 0, 0, 1, (count - 1) / 2]);
    let member = |own: Number| {
        let role = if with_only_log.contains(&own) { "log" } else { "data" };
        let list: Vec<String> = (0..count).chain((own >= count).then_some(own)).map(host).collect();
        format!(
            "{common}{lines}group main {}\ngroup-timeout {timeout_ms}\ngroup-replica-reads {reads}\ngroup-role {role}\n",
            list.join(" ")
        )
    };
    let mut all: Vec<_> = (0..count).map(|node| (member(node), None)).collect();
    match mode.others {
        Others::None => {}
        Others::Spares => all.extend((count..count + 2).map(|node| (member(node), None))),
        Others::Replicas => {
            all[0].1 = Some(count);
            all.extend([(format!("{common}appendfsync always"), None), (common, Some(1))]);
        }
    }
    all
}

fn add_clients(run: &Run<Group>, mode: &Mode, recorder: &Recorder) {
    (0..2).for_each(|number| add_writer(run, number));
    run.add_wild_client(Options::pausing(Duration::from_millis(800)));
    run.add_resident_client();
    if mode.others == Others::Replicas {
        let (sim, shared) = (run.sim.clone(), run.shared.clone());
        run.add_client("reader", None, move || {
            Reader { shared: shared.clone(), random: sim.random("reader", 0) }.work()
        });
    } else {
        (0..run.deployment.len()).for_each(|node| add_worker(run, node, recorder.clone()));
    }
}

/// A few clients of the data ports, for a scenario whose main clients use proxies.
pub(super) fn add_direct_clients(run: &Run<Group>) {
    add_writer(run, 0);
    run.add_wild_client(Options::pausing(Duration::from_millis(1500)));
}

/// Its keys are apart from those of the loss meter, in a database of their own.
fn add_worker(run: &Run<Group>, node: Number, recorder: Recorder) {
    let (sim, stop) = (run.sim.clone(), run.shared.stop.clone());
    run.add_client(&format!("client {node}"), Some(node), move || {
        let (recorder, random, stop) = (recorder.clone(), sim.random("client", node as u64), stop.clone());
        strings::Worker { address: address(node), recorder, random, stop, rounds: Rc::default() }
            .work_in(strings::OWN_DATABASE)
    });
}

pub(super) async fn fail(run: &Run<Group>, mode: &'static Mode) -> Result<(), String> {
    let stop = Rc::new(Cell::new(false));
    let own = incidents::OVERLAPPING.map(|(name, incident)| action(run, name, incident));
    for (number, faults) in (0..).zip(&mode.injectors[1..]) {
        run.inject(run.injector(number, faults, &stop).run());
    }
    let leading = [
        vec![action(run, mode.meanwhile.0, |run, _| mode.meanwhile.1(run))],
        mode.injectors[0].iter().map(|it| Action::Fault(*it)).collect(),
    ];
    for (number, leading) in (50..).zip(leading) {
        let (injector, own) =
            (run.injector(number, mode.injectors[0], &stop), [own.clone(), own.clone()].concat());
        run.inject(async move { injector.run_episodes(&leading, &own).await });
    }
    run.inject(run.injector(60, mode.injectors[0], &stop).provoke());
    run.pass_with_writes(FAULTS_LAST, ACKNOWLEDGED_MIN).await?;
    stop.set(true);
    run.finish_faults(Duration::from_secs(20)).await?;
    run.repair_a_part_first().await?;
    run.recover().await?;
    (mode.afterwards)(run).await
}

/// An error of it ends the run.
fn action(
    run: &Run<Group>,
    name: &'static str,
    act: impl Fn(&Run<Group>, Number) -> Pending<'_, Result<(), String>> + Copy + 'static,
) -> Action {
    let run = run.clone();
    Action::Own(
        name,
        Rc::new(move |node| {
            let run = run.clone();
            Box::pin(
                async move { act(&run, node).await.unwrap_or_else(|why| run.shared.onlooker.accuse(why)) },
            )
        }),
    )
}
