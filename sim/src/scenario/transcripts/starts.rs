//! Uses transcripts as starts of random runs: they reach rare states at little cost.
//!
//! One is played up to a random step, whatever the replies are. Then clients and episodes begin. It may have left its
//! servers unable to serve, so only the invariants and the reference engine judge.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use seawall_checker::History;
use seawall_transcript::{Identity, Recording, Script};

use super::deployed::{self, Deployed};
use super::layout::Layout;
use super::{parse_built_in, playable, until_failure};
use crate::bugs::Bug;
use crate::faults::Fault;
use crate::scenario::harness::{self, Judged};
use crate::scenario::{Judgement, Report, Scenario, Settings};
use crate::simulation::Simulation;
use crate::workload::wild::Options;

pub(in crate::scenario) const SCENARIO: Scenario = Scenario {
    name: "transcript-starts",
    about: "Some transcripts of deployments, each up to a random step. Random faults and the wild client follow. The \
        invariants hold, and replies are those of the reference engine.",
    run: run_part,
};

/// This many successive seeds begin with each transcript once.
const PARTS: usize = 100;
const FAULTS_LAST: Duration = Duration::from_millis(1500);
const HEALING: Duration = Duration::from_secs(4);
const LEFT_OUT: &[&str] = &[
    // It writes such an entry into the files, and only its later steps skip that.
    "sim/transcripts/group/entry-that-no-member-can-apply.txt",
    // A region follows a plain primary. The wild client would write types that regions refuse.
    "sim/transcripts/regions/turn-on-by-a-failover.txt",
    "sim/transcripts/regions/turn-on-by-a-replica.txt",
];

fn run_part(settings: Settings) -> Report {
    let all = playable().filter(|(path, _)| path.starts_with("sim/"));
    let runs = all.skip((settings.seed % PARTS as u64) as usize).step_by(PARTS).filter_map(|(path, text)| {
        (!LEFT_OUT.contains(&path.as_str())).then_some(())?;
        // The wild client could not end its transactions.
        (!text.contains("rename-command EXEC")).then_some(())?;
        let transcript = parse_built_in((path, text));
        let layout = transcript.layout.filter(|it| it.has_invariants && it.exempt.is_empty())?;
        let script = Arc::into_inner(transcript.script)?;
        let simulate = async move |sim, bug| (play(sim, bug, script, layout).await, ());
        let judge = |()| Judged::of_history(Judgement::Passed, History::new());
        Some((harness::run(SCENARIO.name, settings, simulate, judge), path.clone()))
    });
    until_failure("starts", runs)
}

async fn play(
    sim: Simulation,
    bug: Option<Bug>,
    mut script: Script,
    layout: Arc<Layout>,
) -> Result<(), String> {
    let commands = deployed::start(&sim, bug, &layout).await?;
    let (run, stop) = (&commands.run, Rc::new(Cell::new(false)));
    script.steps.truncate(1 + run.below(script.steps.len() as u64) as usize);
    seawall_transcript::play(&script, &Deployed(commands.clone()), &Identity::ours(), &Recording::Off).await;
    tracing::info!("the transcript is left after line {}", script.steps.last().map_or(0, |it| it.line + 1));
    run.add_wild_client(Options::pausing(Duration::from_millis(500)));
    let mut injector = run.injector(0, Fault::ALL_BUT_FAILOVER, &stop);
    injector.pause_max = Duration::from_millis(100);
    run.inject(injector.run());
    let outcome = async {
        run.pass(FAULTS_LAST).await?;
        stop.set(true);
        run.finish_faults(Duration::ZERO).await?;
        run.heal();
        run.pass(HEALING).await
    };
    deployed::judge(&commands, outcome.await)
}
