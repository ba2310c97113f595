//! What happens in one phase: a fault of one SSD, and some actions meanwhile.

use std::time::Duration;

use seawall_checker::loss::Kept;
use seawall_runtime::Runtime;

use super::Setup;
use crate::cluster::pass;
use crate::deployment::{Number, address};
use crate::disk::ssd::SsdFaults;
use crate::flex::{EXITS, on_ssd};
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::topology::{Replicated, Topology, ask};

/// Its name, and how it begins with some probability for each operation.
type Fault = (&'static str, fn(&mut SsdFaults, f64));

const DELAYS: [Fault; 4] = [
    ("none", |_, _| ()),
    ("slow", |it, _| (it.slow, it.delay) = (1.0, Duration::ZERO..Duration::from_millis(15))),
    // Other clients go on meanwhile, and empty the segment of such a read.
    ("late reads", |it, _| {
        (it.slow, it.delay, it.delays_only_reads) =
            (0.005, Duration::from_millis(400)..Duration::from_millis(1500), true)
    }),
    ("uneven", |it, _| (it.slow, it.delay) = (0.02, Duration::ZERO..Duration::from_millis(400))),
];
const FAILURES: [Fault; 11] = [
    ("hanging", |it, _| (it.slow, it.delay) = (0.001, Duration::from_secs(31)..Duration::from_secs(33))),
    ("full", |it, _| it.is_full = true),
    ("write errors", |it, often| it.write_error = often),
    ("no writes", |it, _| it.write_error = 1.0),
    ("read errors", |it, often| it.read_error = often),
    ("flips in reads", |it, often| it.flipped_in_read = often),
    ("flips in writes", |it, often| it.flipped_in_write = often / 4.0),
    ("lost writes", |it, often| it.lost_write = often / 4.0),
    // A lost write leaves an earlier record only in a segment that is used again, so this comes more often than the others.
    ("lost writes", |it, often| it.lost_write = often),
    ("lost writes", |it, often| it.lost_write = often * 2.0),
    ("misplaced writes", |it, often| it.misplaced_write = often / 4.0),
];
const ANSWER_WAIT_MAX: Duration = Duration::from_secs(2);
const ACTIONS: [&str; 8] =
    ["BGSAVE", "BGSAVE", "BGREWRITEAOF", "resync", "resync", "crash", "FAILOVER", "threshold"];

pub(super) async fn play(setup: &Setup) -> Result<(), String> {
    let run = &setup.run;
    let machine = run.machine(run.pick(&[run.shared.primary.get(), run.any_node()]));
    run.pass(Duration::from_millis(100 + run.below(400))).await?;
    for (name, begin) in
        [run.pick(&DELAYS)].into_iter().chain(setup.has_disk_faults.then(|| run.pick(&FAILURES)))
    {
        run.sim.count(&format!("ssd: {name}"));
        on_ssd(machine, |ssd| begin(&mut ssd.faults, run.pick(&[0.02, 0.1, 0.3])));
    }
    let pause_end = run.sim.true_time() + Duration::from_millis(run.pick(&[0, 400, 1500]));
    on_ssd(machine, |ssd| ssd.faults.writes_paused_until = pause_end.as_nanos() as u64);
    for _ in 0..2 {
        run.pass(Duration::from_millis(50 + run.below(200))).await?;
        act(run, run.pick(&ACTIONS)).await;
    }
    run.pass(Duration::from_millis(100 + run.below(600))).await?;
    on_ssd(machine, |ssd| ssd.repair());
    Ok(())
}

/// Writers that arrive now all find room, since no read ends at once. Then their values arrive, and none can be spilled.
pub(super) fn stall(run: &Run<Replicated>, node: Number) {
    let after = |time_ms| (run.sim.true_time() + Duration::from_millis(time_ms)).as_nanos() as u64;
    let (reads_end, writes_end) = (after(30), after(400));
    run.sim.count("ssd: stall");
    on_ssd(run.machine(node), |ssd| {
        ssd.faults.reads_paused_until = reads_end;
        ssd.faults.writes_paused_until = ssd.faults.writes_paused_until.max(writes_end);
    });
}

async fn act(run: &Run<Replicated>, action: &str) {
    let (primary, replica) = (run.shared.primary.get(), 1 - run.shared.primary.get());
    run.sim.count(&format!("fault {action}"));
    match action {
        "resync" => resync(run, primary, replica).await,
        "crash" => {
            run.sim.crash(run.machine(replica));
            run.revive(replica);
        }
        "FAILOVER" => _ = run.topology.hand_over(replica).await,
        "threshold" => {
            _ = ask(primary, &["CONFIG", "SET", "flex-hot-threshold", run.pick(&["0", "0.6", "0.95"])]).await
        }
        save => _ = ask(run.pick(&[primary, primary, replica]), &[save]).await,
    }
}

/// A replica that has been a primary needs a full resync.
async fn resync(run: &Run<Replicated>, primary: Number, replica: Number) {
    let host = address(primary).ip().to_string();
    ask(replica, &["REPLICAOF", "NO", "ONE"]).await;
    let began = run.sim.true_time();
    while ask(replica, &["REPLICAOF", &host, "6379"]).await.is_none() {
        // A failing SSD can end each of its loads before it answers.
        if run.sim.true_time() - began > ANSWER_WAIT_MAX {
            on_ssd(run.machine(replica), |ssd| ssd.repair());
        }
        pass(100).await;
    }
}

/// As a service manager would. Such a server has an AOF.
pub(super) fn restart_after_exits(run: &Run<Replicated>, node: Number) {
    let (run, machine) = (run.clone(), run.machine(node));
    SimRuntime::spawn(async move {
        loop {
            run.sim.next_event(move |met| met.name == EXITS && met.node == machine).await;
            pass(100).await;
            run.shared.restart(node, Kept::All);
        }
    });
}
