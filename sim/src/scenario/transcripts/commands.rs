//! The commands that a transcript sends to the simulator. docs/testing/simulator.md lists them.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use seawall_base::protocol::client::{Decoder, Value, encode};
use seawall_checker::loss::Kept;
use seawall_runtime::{Ended, Runtime};
use seawall_scenario::Harm;

use super::file_commands::FileCommands;
use super::layout::{Kind, Layout, Member};
use crate::deployment::{Number, address};
use crate::environment::{NodeId, Status};
use crate::faults::apply;
use crate::options::LinkSettings;
use crate::probe;
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::scenario::written::health;
use crate::sentinels::Sentinels;
use crate::topology::{Pending, Region, Topology};

/// The longest wait for a reply or a condition.
pub(super) const PATIENCE: Duration = Duration::from_secs(90);
const TIME_MAX: Duration = Duration::from_secs(3600);
const PERIOD: Duration = Duration::from_millis(20);

/// The names of all commands but those of [`FileCommands`].
pub(super) const NAMES: &str = "await-copies await-order await-same-data calls cut delay elapsed heal http jump kill lead mark member met \
    mute name on pause power-loss program reset resume spare start status terminate throttle wait wipe";

/// The reply to a command.
pub(super) enum Reply {
    Done,
    Integer(u64),
    Text(Vec<u8>),
    Texts(Vec<String>),
}

impl From<()> for Reply {
    fn from((): ()) -> Reply {
        Reply::Done
    }
}

/// Executes the commands of one transcript.
pub(super) struct Commands {
    pub run: Run<dyn Topology>,
    pub layout: Arc<Layout>,
    sentinels: Sentinels,
    files: FileCommands,
    marked_at: Cell<Duration>,
    /// How often each point of the servers was met.
    met: Rc<RefCell<BTreeMap<&'static str, u64>>>,
    /// The calls of programs so far.
    calls: Rc<RefCell<Vec<String>>>,
    /// For each command of `on`, why it has not succeeded, if it has not.
    aimed: RefCell<Vec<Result<(), String>>>,
}

impl Commands {
    pub fn new(run: &Run<dyn Topology>, sentinels: Sentinels, layout: Arc<Layout>) -> Commands {
        let (files, met) = (FileCommands::new(&run.sim), Rc::<RefCell<BTreeMap<_, _>>>::default());
        let counts = met.clone();
        let counting = run.sim.next_event(move |point| {
            *counts.borrow_mut().entry(point.name).or_default() += 1;
            false
        });
        SimRuntime::spawn(async move { _ = counting.await });
        Commands {
            run: run.clone(),
            layout,
            sentinels,
            files,
            marked_at: Cell::default(),
            met,
            calls: Rc::default(),
            aimed: RefCell::default(),
        }
    }

    /// Checks that each fault that waited for its moment has struck.
    pub fn check_aimed_faults(&self) -> Result<(), String> {
        self.aimed.borrow().iter().cloned().collect::<Result<(), _>>().and_then(|()| self.files.check_traps())
    }

    /// The reply to a request. Both are in RESP.
    pub async fn answer(self: &Rc<Self>, request: &[u8]) -> Vec<u8> {
        let mut out = Vec::new();
        match self.execute(words_of(request)).await {
            Ok(Reply::Done) => out.extend(b"+OK\r\n"),
            Ok(Reply::Integer(number)) => out.extend(format!(":{number}\r\n").bytes()),
            Ok(Reply::Text(text)) => {
                out = [format!("${}\r\n", text.len()).as_bytes(), &text, b"\r\n"].concat()
            }
            Ok(Reply::Texts(texts)) => encode(&mut out, &texts),
            Err(why) => out.extend(format!("-ERR {}\r\n", why.replace(['\r', '\n'], " ")).bytes()),
        }
        out
    }

    fn execute(self: &Rc<Self>, request: Vec<Vec<u8>>) -> Pending<'_, Result<Reply, String>> {
        Box::pin(async move {
            let mut words: Vec<_> = request.iter().map(|word| String::from_utf8_lossy(word)).collect();
            words.iter_mut().take(1).for_each(|name| name.to_mut().make_ascii_lowercase());
            let words: Vec<&str> = words.iter().map(AsRef::as_ref).collect();
            match words[..] {
                ["wait", time] => pass(time).await.map(Reply::from),
                ["await-order"] => self.await_order().await.map(Reply::from),
                ["lead", node] => self.lead(node).await.map(Reply::from),
                ["await-copies"] => self.await_copies().await.map(Reply::from),
                ["await-same-data", one, other] => self.await_same_data(one, other).await.map(Reply::from),
                ["http", node, path] => {
                    let status = health::get(address(self.server(node)?), path).await;
                    Ok(Reply::Integer(status.unwrap_or(0).into()))
                }
                ["on", point, _, ..] => self.aim(point, request[2..].to_vec()).map(Reply::from),
                [name, node, ..] if FileCommands::NAMES.contains(&name) => {
                    self.files.execute(name, self.find(node)?.1, &words[2..], request.get(3..).unwrap_or(&[]))
                }
                _ => self.look(&words).unwrap_or_else(|| self.change(&words).map(Reply::from)),
            }
        })
    }

    /// Executes a command that changes nothing. `None` if it is none of these.
    fn look(&self, words: &[&str]) -> Option<Result<Reply, String>> {
        Some(match *words {
            ["elapsed"] => Ok(Reply::Integer((self.run.now() - self.marked_at.get()).as_millis() as u64)),
            ["status", node] => self.find(node).map(|(_, machine)| Reply::Text(self.status(machine).into())),
            ["met", point] => {
                point_of(point).map(|it| Reply::Integer(self.met.borrow().get(it).copied().unwrap_or(0)))
            }
            ["calls"] => Ok(Reply::Texts(self.calls.take())),
            _ => return None,
        })
    }

    fn change(&self, words: &[&str]) -> Result<(), String> {
        let sim = &self.run.sim;
        match *words {
            ["kill" | "power-loss" | "wipe" | "terminate" | "start" | "pause" | "resume", _, ..] => {
                return words[1..].iter().try_for_each(|node| self.signal(words[0], node));
            }
            ["cut" | "mute" | "reset" | "delay" | "throttle", ..] => {
                return self.change_links(words[0], &words[1..]);
            }
            ["heal"] => sim.heal(),
            ["mark"] => self.marked_at.set(self.run.now()),
            ["jump", node, time] => sim.jump_wall_clock(self.find(node)?.1, signed_micros(time)?),
            ["name", host, ref nodes @ ..] => sim.change_name(host, &self.machines(nodes)?),
            ["program", path, time, status] => self.add_program(path, duration(time)?, number(status)?),
            [word @ ("member" | "spare"), node] => {
                self.run.deployment.set_member(self.server(node)?, word == "member")
            }
            _ => return Err(format!("wrong number of arguments for `{}`", words.first().unwrap_or(&""))),
        }
        Ok(())
    }
}

/// Processes.
impl Commands {
    /// The server or sentinel with this name, and its machine.
    pub fn find(&self, name: &str) -> Result<(Member, NodeId), String> {
        match Member::parse(name).filter(|member| self.layout.has(*member)) {
            Some(member @ Member::Server(number)) => Ok((member, self.run.machine(number))),
            Some(member @ Member::Sentinel(number)) => Ok((member, self.sentinels.ids()[number])),
            None => Err(format!(
                "'{name}' is no server (n0, n1, ...) and no sentinel (s0, s1, ...) of the topology"
            )),
        }
    }

    fn server(&self, name: &str) -> Result<Number, String> {
        match self.find(name)?.0 {
            Member::Server(number) => Ok(number),
            Member::Sentinel(_) => Err(format!("{name} is a sentinel")),
        }
    }

    /// Waits until the deployment is in order with this primary, and asks for a failover if it has another.
    pub async fn lead(&self, name: &str) -> Result<(), String> {
        let (node, until) = (self.server(name)?, self.run.now() + PATIENCE);
        let region = self.run.topology.regions().iter().find(|region| region.nodes.contains(&node));
        let primary = || region.map_or(self.run.shared.primary.get(), Region::primary);
        while self.await_order().await.map(|()| primary())? != node {
            if self.run.now() > until {
                return Err(format!("{name} does not become the primary"));
            }
            self.run.topology.hand_over(node).await;
            SimRuntime::sleep(10 * PERIOD).await;
        }
        Ok(())
    }

    fn machines(&self, names: &[&str]) -> Result<Vec<NodeId>, String> {
        names.iter().map(|name| Ok(self.find(name)?.1)).collect()
    }

    pub fn signal(&self, command: &str, name: &str) -> Result<(), String> {
        let (sim, (member, machine)) = (&self.run.sim, self.find(name)?);
        let is_up = matches!(sim.status(machine), Status::Running | Status::Paused);
        match (command, member) {
            ("kill", _) => apply::end_process(sim, machine, Harm::Kill),
            ("power-loss", _) => apply::end_process(sim, machine, Harm::PowerLoss),
            ("wipe", _) => apply::end_process(sim, machine, Harm::Wipe),
            ("start", _) if is_up => return Err(format!("{name} runs")),
            ("start", Member::Server(number)) => self.run.shared.restart(number, Kept::Nothing),
            ("start", Member::Sentinel(_)) => sim.restart(machine),
            _ if !is_up => return Err(format!("{name} does not run")),
            ("terminate", Member::Server(number)) => self.run.deployment.terminate(number),
            ("terminate", Member::Sentinel(number)) => self.sentinels.terminate(number),
            ("pause", _) => sim.pause(machine),
            _ => sim.resume_if_paused(machine),
        }
        Ok(())
    }

    fn status(&self, machine: NodeId) -> String {
        match self.run.sim.status(machine) {
            Status::Running => "running".into(),
            Status::Paused => "paused".into(),
            _ => self.run.sim.error_of(machine).unwrap_or_else(|| "ended".into()),
        }
    }

    fn add_program(&self, path: &str, lasting: Duration, status: i32) {
        let calls = self.calls.clone();
        self.run.sim.add_program(path, move |words| {
            calls.borrow_mut().push(words.join(" "));
            (lasting, Ended::Status(status))
        });
    }

    /// Executes a command when a server meets a point for the next time.
    fn aim(self: &Rc<Self>, point: &str, command: Vec<Vec<u8>>) -> Result<(), String> {
        let (point, commands) = (point_of(point)?, self.clone());
        let met = self.run.sim.next_event(move |met| met.name == point);
        let number = self.aimed.borrow().len();
        self.aimed.borrow_mut().push(Err(format!("no server has met \"{point}\" after `on`")));
        SimRuntime::spawn(async move {
            met.await;
            commands.aimed.borrow_mut()[number] = Ok(());
            let done = commands
                .execute(command)
                .await
                .map_err(|why| format!("the command on \"{point}\" fails: {why}"));
            commands.aimed.borrow_mut()[number] = done.map(drop);
        });
        Ok(())
    }
}

/// Links.
impl Commands {
    /// The arguments are two groups of machines with `/` between them. Some commands have a value behind those.
    fn change_links(&self, command: &str, arguments: &[&str]) -> Result<(), String> {
        let has_value = matches!(command, "delay" | "throttle");
        let (groups, value) = arguments.split_at(arguments.len().saturating_sub(has_value.into()));
        let slash = groups
            .iter()
            .position(|word| *word == "/")
            .filter(|at| (1..groups.len() - 1).contains(at))
            .ok_or("write two groups, as in n0 / n1 n2")?;
        let (group, others) = (self.machines(&groups[..slash])?, self.machines(&groups[slash + 1..])?);
        if command == "cut" {
            self.run.sim.partition(&group, &others);
            return Ok(());
        }
        let mut links = group.iter().flat_map(|from| others.iter().map(move |to| (*from, *to)));
        links.try_for_each(|link| self.change_link(command, link, value.first().unwrap_or(&"")))
    }

    fn change_link(&self, command: &str, (from, to): (NodeId, NodeId), value: &str) -> Result<(), String> {
        let sim = &self.run.sim;
        match command {
            "mute" => sim.set_cut(from, to, true),
            "reset" => _ = sim.reset_connections(from, to),
            "delay" => {
                let (delay, usual) = (duration(value)?, LinkSettings::default().latency);
                sim.change_link(from, to, |link| link.latency = usual.start + delay..usual.end + delay);
            }
            _ => {
                let rate = number::<std::num::NonZeroU64>(value)?.get();
                sim.change_link(from, to, |link| link.rate = Some(rate));
            }
        }
        Ok(())
    }
}

/// Waiting.
impl Commands {
    pub async fn await_order(&self) -> Result<(), String> {
        let topology = &self.run.topology;
        self.wait(|| self.name_primary().and(topology.check_awake()).and_then(|()| topology.check_order()))
            .await
    }

    /// Waits until no server loads or creates its files.
    pub async fn await_loaded(&self) -> Result<(), String> {
        let deployment = &self.run.deployment;
        self.wait(|| {
            let loading = (0..deployment.len()).find(|node| {
                deployment.inspect(*node, |engine| engine.persistence.loading().is_some()) == Some(true)
            });
            loading.map_or(Ok(()), |node| Err(format!("node {node} is loading")))
        })
        .await
    }

    pub async fn await_copies(&self) -> Result<(), String> {
        if self.layout.kind == Kind::Servers {
            return Err("`topology servers` has no replicas. Use await-same-data".into());
        }
        self.wait(|| self.name_primary().and_then(|()| self.run.topology.check_copies())).await
    }

    async fn await_same_data(&self, one: &str, other: &str) -> Result<(), String> {
        let (deployment, one, other) = (&self.run.deployment, self.server(one)?, self.server(other)?);
        let is_same =
            || deployment.fingerprint(one).is_some_and(|it| deployment.fingerprint(other) == Some(it));
        self.wait(|| {
            is_same()
                .then_some(())
                .ok_or_else(|| format!("they differ: {}", deployment.difference(one, other)))
        })
        .await
    }

    /// Without sentinels or a cluster, the primary is the one that the transcript has made one.
    fn name_primary(&self) -> Result<(), String> {
        if self.layout.kind == Kind::Replicated && self.layout.regions.is_none() {
            let deployment = &self.run.deployment;
            let is_primary =
                |node: &Number| deployment.look(*node).is_some_and(|look| look.upstream.is_none());
            self.run
                .shared
                .primary
                .set(deployment.members().into_iter().find(is_primary).ok_or("there is no primary")?);
        }
        Ok(())
    }

    pub async fn wait(&self, check: impl Fn() -> Result<(), String>) -> Result<(), String> {
        let deadline = self.run.now() + PATIENCE;
        loop {
            match check() {
                Err(_) if self.run.now() < deadline => SimRuntime::sleep(PERIOD).await,
                done => return done.map_err(|why| format!("after {PATIENCE:?}: {why}")),
            }
        }
    }
}

async fn pass(time: &str) -> Result<(), String> {
    SimRuntime::sleep(duration(time)?).await;
    Ok(())
}

fn words_of(request: &[u8]) -> Vec<Vec<u8>> {
    let mut decoder = Decoder::default();
    decoder.feed(request);
    let request = decoder.next().ok().flatten();
    let words = request.as_ref().and_then(Value::as_values).into_iter().flatten();
    words.filter_map(Value::as_bytes).map(<[u8]>::to_vec).collect()
}

fn point_of(name: &str) -> Result<&'static str, String> {
    probe::names().find(|known| *known == name).ok_or_else(|| format!("the server has no point \"{name}\""))
}

pub(super) fn number<T: FromStr>(word: &str) -> Result<T, String> {
    word.parse().map_err(|_| format!("'{word}' is not a number in range"))
}

/// `250ms` or `1.5s`
pub(super) fn duration(word: &str) -> Result<Duration, String> {
    let in_unit =
        |(unit, seconds): (&str, f64)| Some(word.strip_suffix(unit)?.parse::<f64>().ok()? * seconds);
    let seconds = [("ms", 1e-3), ("s", 1.0)].into_iter().find_map(in_unit);
    let time = seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    time.filter(|time| *time <= TIME_MAX)
        .ok_or_else(|| format!("'{word}' is no time up to 3600s, such as 250ms or 1.5s"))
}

fn signed_micros(word: &str) -> Result<i64, String> {
    let (sign, time) = word.strip_prefix('-').map_or((1, word), |time| (-1, time));
    Ok(sign * duration(time)?.as_micros() as i64)
}
