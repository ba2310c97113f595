//! What changes around sentinels while they watch: names and lookups, files, the sentinels themselves, and
//! messages that arrive late. A run has one such change. Most meet a failure of the primary.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::loss::Kept;
use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::SentinelRun;
use super::circumstance::Circumstance;
use super::incidents::pause;
use crate::client::Client;
use crate::deployment::{address as server, name_of};
use crate::events::{Rule, Step};
use crate::faults::apply;
use crate::options::LookupSettings;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::sentinels::{CONFIG_FILE, GROUP, address as sentinel};

const NO_ALARM: Rule =
    Rule::new("no-false-alarm", "While nothing fails, sentinels report nothing and hold no election.")
        .of("P8");
const LAST_FAILOVER: Rule =
    Rule::new("last-failover-wins", "A sentinel that has missed a failover does not undo it.")
        .of("P8")
        .after(Step::Demotion);

/// The channel on which servers pass hello messages on.
const HELLOS: &str = "__sentinel__:hello";
/// How long a client waits for a sentinel.
const PATIENCE: Duration = Duration::from_millis(500);
/// Sentinels report that they have no majority after this time.
const WARNING_MAX: Duration = Duration::from_secs(15);
/// Sentinels with the same id notice each other within this time.
const SHARED_ID_MAX: Duration = Duration::from_secs(5);
/// A sentinel that starts later after a failure may find all replicas stale, and then needs the operator's consent.
/// The limit is nine times `down-after-milliseconds`, which is a second at least.
const STALE_MIN: Duration = Duration::from_secs(8);
/// How long nothing must happen while nothing fails.
const QUIET: Duration = Duration::from_secs(15);

/// A change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    /// Nothing fails, so no sentinel does anything.
    Nothing,
    /// Hello messages reach one sentinel late, and the old primary comes back soon.
    LateHellos,
    /// The primary restarts without its data before anybody considers it down.
    EmptyPrimary,
    /// Operators send RESET during a failover.
    Reset,
    /// Most sentinels are gone for good.
    FewSentinels,
    /// The sentinels start after the primary has died. After a long outage, the operator sets `promote-stale`.
    LateSentinels,
    /// One sentinel has the file of another, with its id.
    CopiedFile,
    /// One sentinel starts with a file that names a replica as the primary.
    OtherPrimary,
    /// The sentinels know the replicas, but not each other, when the primary dies.
    Strangers,
    /// The host name of the primary vanishes together with its machine.
    NameGone,
    /// Lookups of host names take 5 s.
    SlowLookups,
}

const ALL: [Change; 9] = [
    Change::Nothing,
    Change::LateHellos,
    Change::EmptyPrimary,
    Change::Reset,
    Change::FewSentinels,
    Change::LateSentinels,
    Change::CopiedFile,
    Change::OtherPrimary,
    Change::Strangers,
];
/// Changes that need sentinels which know the primary by its host name.
const OF_NAMES: [Change; 2] = [Change::NameGone, Change::SlowLookups];

impl SentinelRun {
    /// Lets one change happen. Then everything has to be in order again.
    pub(super) async fn change(&self, circumstance: Circumstance) -> Result<(), String> {
        let mut random = self.sim.random("changes", 0);
        let all: &[Change] = if circumstance == Circumstance::Names { &OF_NAMES } else { &ALL };
        let change = all[random.below(all.len() as u64) as usize];
        self.sim.count(&format!("change {change:?}"));
        let happened = self.let_happen(change, &mut random).await;
        self.heal();
        self.revive_sentinels();
        let recovered = match happened {
            Ok(()) => self.recover().await,
            Err(why) => Err(why),
        };
        recovered.map_err(|why| format!("{change:?}: {why}"))
    }

    async fn let_happen(&self, change: Change, random: &mut Random) -> Result<(), String> {
        match change {
            Change::Nothing => self.stay_quiet().await,
            Change::LateHellos => self.late_hellos(random).await,
            Change::EmptyPrimary => self.empty_primary(random).await,
            Change::Reset => self.reset(random).await,
            Change::FewSentinels => self.few_sentinels(random).await,
            Change::LateSentinels => self.late_sentinels(random).await,
            Change::CopiedFile => self.copied_file(random).await,
            Change::OtherPrimary => self.other_primary(random).await,
            Change::Strangers => self.strangers(random).await,
            Change::NameGone => self.name_gone(random).await,
            Change::SlowLookups => self.slow_lookups(random).await,
        }
    }

    fn any_sentinel(&self, random: &mut Random) -> usize {
        random.below(self.topology.sentinels.len() as u64) as usize
    }

    /// Sends a command to a sentinel. `None` if it does not answer.
    async fn tell(&self, number: usize, words: &[&str]) -> Option<Value> {
        let mut client = Client::connect(sentinel(number), PATIENCE).await.ok()?;
        client.call(words).await.ok()
    }

    /// The primary dies, and is replaced.
    async fn replace_primary(&self) -> Result<(), String> {
        let old = self.kill_primary();
        self.replaced(old).await
    }

    /// Changes a sentinel's file while it is down.
    fn rewrite(&self, number: usize, change: impl FnOnce(String) -> String) {
        let (id, file) =
            (self.topology.sentinels.ids()[number], self.topology.sentinels.file(number).unwrap_or_default());
        self.sim.crash(id);
        // It fails only if the disk does, and no disk fails here.
        let _ = self.sim.write_file(id, CONFIG_FILE.as_ref(), change(file).as_bytes());
    }

    async fn stay_quiet(&self) -> Result<(), String> {
        let before = self.topology.sentinels.look_at_all();
        let mut listeners = Vec::new();
        for number in 0..self.topology.sentinels.len() {
            let connected = Client::connect(sentinel(number), PATIENCE).await;
            let mut client = connected.map_err(|e| format!("sentinel {number}: {e}"))?;
            client.call(&["PSUBSCRIBE", "*"]).await.map_err(|e| format!("sentinel {number}: {e}"))?;
            listeners.push(client);
        }
        SimRuntime::sleep(QUIET).await;
        for (number, listener) in listeners.iter_mut().enumerate() {
            while let Ok(event) = listener.receive().await {
                let channel = event.as_values().and_then(|fields| fields.get(2)?.as_bytes());
                if channel != Some(b"+low-quorum") {
                    let text = format!("nothing has failed, and sentinel {number} reports {event:?}");
                    return Err(NO_ALARM.broken(text).sentinels([number]).into());
                }
            }
        }
        let epochs = |sights: &[Option<crate::sentinels::Sight>]| -> Vec<Option<(u64, u64)>> {
            sights.iter().map(|sight| sight.as_ref().map(|sight| (sight.epoch, sight.config_epoch))).collect()
        };
        match epochs(&before) == epochs(&self.topology.sentinels.look_at_all()) {
            true => Ok(()),
            false => Err(NO_ALARM.broken("nothing has failed, and a sentinel has a new epoch").into()),
        }
    }

    async fn late_hellos(&self, random: &mut Random) -> Result<(), String> {
        let late = self.any_sentinel(random);
        let victim = self.topology.sentinels.ids()[late];
        let delay = Duration::from_millis(2000 + random.below(8000));
        let others: Vec<_> = self.topology.sentinels.ids().into_iter().filter(|id| *id != victim).collect();
        for from in self.deployment.ids().into_iter().chain(others.clone()) {
            self.sim.change_link(from, victim, |link| link.late = Some((HELLOS, delay)));
        }
        let old = self.kill_primary();
        self.replaced(old).await?;
        let new = self.shared.primary.get();
        pause(random, 1000).await;
        // The sentinel that knows of no failover meets the old primary before the others can demote it.
        let returned = [self.deployment.id(old)];
        self.sim.partition(&returned, &others);
        self.shared.restart(old, self.persistence.kept(false));
        let until = self.shared.now() + delay;
        while self.shared.now() < until {
            if self.deployment.look(new).is_some_and(|look| look.upstream.is_some()) {
                let text = format!("node {new} was promoted, has not failed, and is a replica again");
                return Err(LAST_FAILOVER.broken(text).servers([new]).sentinels([late]).into());
            }
            SimRuntime::sleep(Duration::from_millis(20)).await;
        }
        self.sim.join(&returned, &others);
        Ok(())
    }

    async fn empty_primary(&self, random: &mut Random) -> Result<(), String> {
        let primary = self.shared.primary.get();
        apply::end_process(&self.sim, self.deployment.id(primary), Harm::Wipe);
        pause(random, 900).await;
        self.shared.restart(primary, Kept::Nothing);
        pause(random, 5000).await;
        Ok(())
    }

    async fn reset(&self, random: &mut Random) -> Result<(), String> {
        let old = self.kill_primary();
        for _ in 0..1 + random.below(3) {
            pause(random, 2500).await;
            self.tell(self.any_sentinel(random), &["SENTINEL", "RESET", GROUP]).await;
        }
        self.replaced(old).await
    }

    async fn few_sentinels(&self, random: &mut Random) -> Result<(), String> {
        let gone = self.topology.sentinels.len() / 2 + 1;
        let (dead, alive): (Vec<usize>, Vec<usize>) =
            (0..self.topology.sentinels.len()).partition(|one| *one < gone);
        dead.iter().for_each(|one| self.sim.crash(self.topology.sentinels.ids()[*one]));
        SimRuntime::sleep(WARNING_MAX).await;
        for one in &alive {
            let reply = self.tell(*one, &["SENTINEL", "CKQUORUM", GROUP]).await;
            if reply.as_ref().is_none_or(|reply| reply.as_error().is_none()) {
                return Err(format!(
                    "most sentinels are gone, and CKQUORUM at sentinel {one} says {reply:?}"
                ));
            }
            for gone in &dead {
                let address = sentinel(*gone);
                let (host, port) = (address.ip().to_string(), address.port().to_string());
                self.tell(*one, &["SENTINEL", "FORGET", GROUP, &host, &port]).await;
            }
            self.tell(*one, &["SENTINEL", "SET", GROUP, "quorum", "1"]).await;
        }
        pause(random, 2000).await;
        self.replace_primary().await
    }

    async fn late_sentinels(&self, random: &mut Random) -> Result<(), String> {
        // Their files must name the replicas, which they may have found just now.
        SimRuntime::sleep(Duration::from_secs(1)).await;
        self.topology.sentinels.ids().into_iter().for_each(|id| self.sim.crash(id));
        let (old, died_at) = (self.kill_primary(), self.now());
        pause(random, 40_000).await;
        for (number, id) in self.topology.sentinels.ids().into_iter().enumerate() {
            if self.now() - died_at > STALE_MIN {
                self.rewrite(number, |file| format!("{file}sentinel promote-stale {GROUP} yes\n"));
            }
            self.sim.restart(id);
            pause(random, 1000).await;
        }
        self.replaced(old).await
    }

    async fn copied_file(&self, random: &mut Random) -> Result<(), String> {
        let (one, other) = (0, 1 + random.below(self.topology.sentinels.len() as u64 - 1) as usize);
        let copy = self.topology.sentinels.file(one).unwrap_or_default();
        let own = self.topology.sentinels.file(other).unwrap_or_default();
        self.rewrite(other, |_| copy);
        self.sim.restart(self.topology.sentinels.ids()[other]);
        // Both notice it by their hello messages.
        SimRuntime::sleep(SHARED_ID_MAX).await;
        pause(random, 3000).await;
        let replaced = self.replace_primary().await;
        pause(random, 3000).await;
        self.rewrite(other, |_| own);
        replaced
    }

    async fn other_primary(&self, random: &mut Random) -> Result<(), String> {
        let (victim, replica) = (self.any_sentinel(random), server(1).ip().to_string());
        let primary = server(0).ip().to_string();
        self.rewrite(victim, |file| only_settings(&file, &[]).replace(&primary, &replica));
        self.sim.restart(self.topology.sentinels.ids()[victim]);
        pause(random, 10_000).await;
        Ok(())
    }

    async fn strangers(&self, random: &mut Random) -> Result<(), String> {
        // The files must name the replicas, which the sentinels may have found just now.
        SimRuntime::sleep(Duration::from_secs(1)).await;
        // With a smaller quorum, two of them may lead in one epoch, as the event +low-quorum warns.
        let quorum = self.topology.sentinels.len() / 2 + 1;
        for number in 0..self.topology.sentinels.len() {
            self.rewrite(number, |file| with_quorum(&only_settings(&file, &["known-replica"]), quorum));
        }
        let old = self.kill_primary();
        for id in self.topology.sentinels.ids() {
            self.sim.restart(id);
            pause(random, 500).await;
        }
        self.replaced(old).await
    }

    async fn name_gone(&self, random: &mut Random) -> Result<(), String> {
        let primary = self.shared.primary.get();
        self.sim.change_name(&name_of(primary), &[]);
        let old = self.kill_primary();
        if random.below(2) == 0 {
            let id = self.topology.sentinels.ids()[self.any_sentinel(random)];
            self.sim.restart(id);
        }
        let replaced = self.replaced(old).await;
        pause(random, 3000).await;
        self.sim.change_name(&name_of(primary), &[self.deployment.id(primary)]);
        replaced
    }

    async fn slow_lookups(&self, random: &mut Random) -> Result<(), String> {
        let five = Duration::from_secs(5);
        self.sim.change_lookups(|lookups| lookups.latency = five..five + Duration::from_secs(1));
        self.sim.restart(self.topology.sentinels.ids()[self.any_sentinel(random)]);
        pause(random, 10_000).await;
        let replaced = self.replace_primary().await;
        self.sim.change_lookups(|lookups| *lookups = LookupSettings::default());
        if self.topology.sentinels.look_at_all().iter().flatten().any(|sight| sight.is_in_tilt) {
            return Err("a sentinel is in TILT mode because lookups are slow".into());
        }
        replaced
    }
}

/// The lines of a sentinel's file that an operator has written, and those with one of these words.
fn only_settings(file: &str, kept: &[&str]) -> String {
    let state = ["myid", "-epoch", "known-"];
    let has = |line: &str, words: &[&str]| words.iter().any(|word| line.contains(word));
    let lines = file.lines().filter(|line| !has(line, &state) || has(line, kept));
    lines.map(|line| format!("{line}\n")).collect()
}

/// The file with another quorum.
fn with_quorum(file: &str, quorum: usize) -> String {
    let change = |line: &str| match line.rsplit_once(' ') {
        Some((monitor, _)) if line.contains("sentinel monitor") => format!("{monitor} {quorum}\n"),
        _ => format!("{line}\n"),
    };
    file.lines().map(change).collect()
}
