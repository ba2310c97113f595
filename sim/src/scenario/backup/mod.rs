//! BACKUP on a node that gets writes, and that is struck at any of the backup's operations on the disk.
//!
//! After the restart there must be a whole backup or none, and a whole one if SEAL was answered. The node is then
//! started with `preload-file`, and must have exactly the data of a moment between SEAL and its reply.

mod writer;

use std::cell::Cell;
use std::io;
use std::ops::RangeInclusive;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::History;
use seawall_config::Config;
use seawall_runtime::Runtime;

use super::harness::{self, Judged, NODE_IP};
use super::{Judgement, Scenario};
use crate::bugs::Bug;
use crate::client::Client;
use crate::disk::{Effect, Operation, Trap, When};
use crate::events::{Rule, Step};
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;
use crate::{NodeId, node_files};
use writer::{State, Writes};

const WHOLE: Rule = Rule::new(
    "backup-whole",
    "After a restart a backup is sealed or gone. It is sealed from the reply to SEAL until CLEANUP.",
)
.after(Step::Start);
const EXACT: Rule =
    Rule::new("backup-exact", "A sealed backup restores exactly the data of its seal.").after(Step::Start);

/// The scenario `durability-backup`.
pub(super) const SCENARIO: Scenario = Scenario {
    name: "durability-backup",
    about: "One node that loses its power at any step of BACKUP, under writes. A sealed backup restores exactly \
        the data of its seal.",
    run: |settings| harness::run("durability-backup", settings, simulate, judge),
};

const ROUNDS: u32 = 6;
const DIRECTORY: &str = "backupdir";
const PRELOAD: &str = "preload-file aof:backupdir/appendonly.aof.manifest";
/// Lines of redis.conf. A run uses one of them. With save points, FLUSHALL aborts a snapshot.
const VARIANTS: [&str; 4] = [
    "appendonly no\nsave ''",
    "appendonly no\nsave 3600 1",
    "appendonly yes\nsave 3600 1\naof-history-seconds 60",
    "appendonly yes\nsave ''\nappendfsync always\nauto-aof-rewrite-min-size 1kb",
];
/// The subcommands that change a backup, each with how many operations on the disk a trap may skip from there.
const STEPS: [(&str, u64); 3] = [("START", 16), ("SEAL", 9), ("CLEANUP", 6)];
const POLL: Duration = Duration::from_millis(2);
/// A backup takes far less time for its base.
const POLLS_MAX: u32 = 2000;

/// Passes if at least one backup was restored.
fn judge(restored: u32) -> Judged {
    let judgement = match restored {
        0 => Judgement::Inconclusive("no backup was sealed".into()),
        _ => Judgement::Passed,
    };
    Judged { judgement, summary: format!("{restored} backups restored"), history: History::new(), loss: None }
}

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, u32) {
    let mut run = Run::start(sim, bug);
    let mut restored = 0;
    for round in 0..ROUNDS {
        match run.round(round).await {
            Ok(was_sealed) => restored += u32::from(was_sealed),
            Err(why) => return (Err(why), restored),
        }
    }
    (Ok(()), restored)
}

/// What the operator was told before the node ended.
#[derive(Default)]
struct Told {
    /// The number of writes that were answered when SEAL was sent.
    seal_sent: Option<usize>,
    /// The number of writes that were sent when SEAL was answered.
    sealed: Option<usize>,
    is_cleanup_sent: bool,
    is_cleaned_up: bool,
}

struct Run {
    sim: Simulation,
    node: NodeId,
    random: Random,
    has_aof: bool,
    /// Whether the next start has `preload-file`.
    preloads: Rc<Cell<bool>>,
}

impl Run {
    fn start(sim: Simulation, bug: Option<Bug>) -> Run {
        let (mut random, preloads) = (sim.random("backup", 0), Rc::new(Cell::new(false)));
        let (variant, is_wanted) = (random.pick(&VARIANTS), preloads.clone());
        let serve = move || harness::serve_while_it_can(bug, config(variant, is_wanted.get()));
        let node = sim.add_node("node", NODE_IP, serve);
        sim.change_disk(node, |disk| {
            // A node refuses an AOF with a hole, and this scenario has no operator to repair it.
            disk.power_loss.tails_in_order = true;
            disk.lies = crate::bugs::lies(bug);
        });
        Run { sim, node, random, has_aof: config(variant, false).appendonly, preloads }
    }

    /// Returns whether a backup was sealed and restored.
    async fn round(&mut self, round: u32) -> Result<bool, String> {
        let (writes, mut told) = (Rc::new(Writes::default()), Told::default());
        let mut operator = self.begin_writes(round, &writes).await.map_err(trouble)?;
        // The first round has no trap, so that each run restores a backup.
        let trapped = (round > 0).then_some(self.random.pick(&["START", "SEAL", "SEAL", "CLEANUP"]));
        let strikes = self.sim.strikes(self.node).len();
        let operated = self.operate(&mut operator, trapped, &writes, &mut told).await;
        self.count_strike(strikes, operated)?;
        writes.refusal.take().map_or(Ok(()), |error| Err(format!("a write is refused: {error}")))?;
        if !self.restart_and_check(&told).await? {
            return Ok(false);
        }
        let moments = told.seal_sent.unwrap_or(0)..=told.sealed.unwrap_or(writes.sent());
        self.restore(&writes, moments).await.map(|()| true)
    }

    /// Empties the node and starts the writer. Returns the operator's connection.
    async fn begin_writes(&mut self, round: u32, writes: &Rc<Writes>) -> io::Result<Client> {
        let mut operator = harness::connect().await?;
        require_ok(operator.call(&["BACKUP", "CLEANUP"]).await?)?;
        require_ok(operator.call(&["FLUSHALL"]).await?)?;
        let random = self.sim.random("writer", round.into());
        let writing = writer::write(harness::connect().await?, random, writes.clone());
        SimRuntime::spawn(async move { drop(writing.await) });
        self.pause().await;
        Ok(operator)
    }

    async fn pause(&mut self) {
        SimRuntime::sleep(Duration::from_millis(self.random.below(30))).await;
    }

    /// Makes a backup until a reply fails to come, or is an error.
    async fn operate(
        &mut self,
        operator: &mut Client,
        trapped: Option<&str>,
        writes: &Writes,
        told: &mut Told,
    ) -> io::Result<()> {
        self.ask(operator, STEPS[0], trapped).await?;
        operator.call(&[self.random.pick(&["PING", "BGSAVE", "BGREWRITEAOF"])]).await?;
        wait_for_base(operator).await?;
        self.pause().await;
        told.seal_sent = Some(writes.answered.get());
        self.ask(operator, STEPS[1], trapped).await?;
        told.sealed = Some(writes.sent());
        if trapped == Some("CLEANUP") {
            told.is_cleanup_sent = true;
            self.ask(operator, STEPS[2], trapped).await?;
            told.is_cleaned_up = true;
        } else if self.random.percent(30) {
            self.pause().await;
        }
        Ok(())
    }

    async fn ask(
        &mut self,
        operator: &mut Client,
        (step, skips): (&str, u64),
        trapped: Option<&str>,
    ) -> io::Result<()> {
        if trapped == Some(step) {
            self.set_trap(DIRECTORY, skips);
        }
        require_ok(operator.call(&["BACKUP", step]).await?)
    }

    fn set_trap(&mut self, path: &str, skips: u64) {
        let when = self.random.pick(&[When::Before, When::Midway, When::After]);
        let effects = [Effect::PowerLoss(when), Effect::PowerLoss(when), Effect::Crash(when), Effect::Fail];
        let trap = Trap::on(Operation::CHANGES, self.random.pick(&effects));
        self.sim.set_trap(self.node, Trap { path: path.into(), skip: self.random.below(skips), ..trap });
    }

    /// Counts where the trap has struck. If it has not, the backup must have succeeded.
    fn count_strike(&self, before: usize, operated: io::Result<()>) -> Result<(), String> {
        let Some(strike) = self.sim.strikes(self.node).get(before).cloned() else {
            return operated.map_err(|e| format!("the backup fails without a fault: {e}"));
        };
        let file = if strike.path.ends_with(".backup") { "marker" } else { node_files::kind(&strike.path) };
        let what = if strike.effect == Effect::Fail { "error" } else { "end" };
        self.sim.count(&format!("backup: {what} at {:?} of {file}", strike.operation).to_lowercase());
        Ok(())
    }

    /// After a crash of the process the power fails later, when the node has said what it has.
    async fn restart_and_check(&mut self, told: &Told) -> Result<bool, String> {
        let has_crashed = self.sim.status(self.node) != crate::Status::Running;
        let mut client = self.restart(!has_crashed).await.map_err(trouble)?;
        let (state, error) = status(&mut client).await.map_err(trouble)?;
        let files = self.sim.list_files(self.node, DIRECTORY.as_ref()).unwrap_or_default();
        let is_right = match &*state {
            "sealed" => told.seal_sent.is_some() && !told.is_cleaned_up,
            "idle" => files.is_empty() && (told.sealed.is_none() || told.is_cleanup_sent),
            _ => false,
        };
        let text = format!("after the restart the backup is {state}, with the files {files:?}. {error}");
        if is_right { Ok(state == "sealed") } else { Err(WHOLE.broken(text).into()) }
    }

    async fn restart(&self, loses_power: bool) -> io::Result<Client> {
        if loses_power {
            self.sim.power_loss(self.node);
        }
        self.sim.clear_traps(self.node);
        self.sim.restart(self.node);
        harness::connect().await
    }

    /// Starts the node with the backup, perhaps twice because the first start is struck. Its AOF must then have
    /// the same data.
    async fn restore(&mut self, writes: &Writes, moments: RangeInclusive<usize>) -> Result<(), String> {
        self.preloads.set(true);
        if self.has_aof && self.random.percent(50) {
            self.sim.power_loss(self.node);
            self.set_trap("appendonlydir", 20);
            self.sim.restart(self.node);
            SimRuntime::sleep(Duration::from_millis(300)).await;
        }
        let restored = self.restart_and_read().await?;
        self.preloads.set(false);
        let states = writes.states.take();
        if !states[moments.clone()].contains(&restored) {
            let (found, first) =
                (states.iter().position(|state| *state == restored), &states[*moments.start()]);
            let text = format!(
                "sealed after {moments:?} writes, restored after {found:?}: {restored:?} for {first:?}"
            );
            return Err(EXACT.broken(text).into());
        }
        match self.restart_and_read().await? {
            later if self.has_aof && later != restored => {
                Err(EXACT.broken(format!("the new AOF has {later:?}")).into())
            }
            _ => Ok(()),
        }
    }

    async fn restart_and_read(&self) -> Result<State, String> {
        let read = async { writer::read(&mut self.restart(true).await?).await };
        read.await.map_err(|e| EXACT.broken(format!("the node does not serve after a restore: {e}")).into())
    }
}

fn config(variant: &str, preloads: bool) -> Config {
    let (mut config, text) =
        (Config::default(), format!("{variant}\n{}\n", if preloads { PRELOAD } else { "" }));
    config.load("a node with backups", text.as_bytes(), &mut |_| Ok(Vec::new())).expect("it is valid");
    config
}

fn trouble(error: io::Error) -> String {
    format!("the node does not serve: {error}")
}

fn require_ok(reply: Value) -> io::Result<()> {
    if reply.is_ok() { Ok(()) } else { Err(io::Error::other(format!("{reply:?}"))) }
}

/// The state and the error in BACKUP STATUS.
async fn status(client: &mut Client) -> io::Result<(String, String)> {
    let reply = client.call(&["BACKUP", "STATUS"]).await?;
    let text =
        |at: usize| Some(String::from_utf8_lossy(reply.as_values()?.get(at)?.as_bytes()?).into_owned());
    text(1).zip(text(3)).ok_or_else(|| io::Error::other(format!("{reply:?}")))
}

async fn wait_for_base(operator: &mut Client) -> io::Result<()> {
    for _ in 0..POLLS_MAX {
        match status(operator).await? {
            (state, _) if state == "incrementing" => return Ok(()),
            (state, error) if state == "failed" => return Err(io::Error::other(error)),
            _ => SimRuntime::sleep(POLL).await,
        }
    }
    Err(io::Error::other("its base is never complete"))
}
