//! The monitor keeps the [`Scene`] up to date after each poll, and passes each change on to the limits and to the
//! virtual power loss. It reads only the node that was polled, and does more only if that has changed.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use seawall_engine::Engine;
use seawall_runtime::Monotonic;

use super::acks::{AckQueue, Acks, News};
use super::durable::{self, Files, Loads, States, Witness, Writes};
use super::limits::{Limits, Victory};
use super::rule::{Broken, Checked, Rule};
use super::scene::{Machine, MachineState, Role, Scene, Sentinel, SentinelState};
use super::subjects::{Counts, Servers, Subjects};
use crate::deployment::Number;
use crate::environment::NodeId;
use crate::observers::Moment;
use crate::sentinels::Sentinels;
use crate::server::Process;
use crate::world::World;

/// Time between two checks of what must have happened by now.
const TICK: Duration = Duration::from_millis(100);
/// Saved states are compared at every this many ticks.
const STATE_TICKS: u64 = 8;

/// Watches the limits and the disks of a run.
pub(super) struct Monitor {
    subjects: Subjects,
    acks: Acks,
    scene: Scene,
    limits: Limits,
    loads: Loads,
    writes: Writes,
    files: Files,
    states: States,
    counts: Counts,
    has_paused: bool,
    slow: Vec<Machine>,
    ticked_at: Duration,
    ticks: u64,
    /// The rules that the coverage has counted.
    counted: u64,
}

/// What is read of a server after each poll.
struct Reading {
    role: Role,
    offset: u64,
    changes: u64,
    removals: u64,
    /// The sum of the offsets that its replicas have reported as synced.
    reported: u64,
    script: Option<Monotonic>,
}

impl Monitor {
    pub fn new(servers: Servers, sentinels: Option<Sentinels>, acks: Acks) -> Monitor {
        let subjects = Subjects::new(servers, sentinels);
        let count = subjects.server_count;
        let mut scene = Scene::new(count);
        scene.sentinels.resize(subjects.ids.len() - count, Sentinel::default());
        scene.conditions.resize(subjects.ids.len());
        let (writes, files) = (Writes::new(count), Files::new(count));
        let (limits, loads, states, counts, has_paused, slow, ticked_at) = Default::default();
        Monitor {
            subjects,
            acks,
            scene,
            limits,
            loads,
            writes,
            files,
            states,
            counts,
            has_paused,
            slow,
            ticked_at,
            ticks: 0,
            counted: 0,
        }
    }

    /// Watches until a rule is broken, and passes that on. `is_forced` says whether an operator overrules a cluster.
    pub fn watch(mut self, is_forced: impl Fn() -> bool + 'static, accuse: impl Fn(String) + 'static) {
        let mut is_broken = false;
        World::current().observers.add(move |moment| {
            self.scene.is_forced = is_forced();
            if !is_broken && let Err(broken) = self.observe(moment) {
                is_broken = true;
                accuse(self.report(broken));
            }
        });
    }

    fn report(&self, Broken { rule, machine, what }: Broken) -> String {
        let step = what.lines().next().unwrap_or_default().to_owned();
        let text = format!("the rule {} is broken: {what}", rule.name());
        rule.described()
            .broken(text)
            .machine(self.subjects.host(machine))
            .step(format!("breaks the rule: {step}"))
            .into()
    }

    fn observe(&mut self, moment: Moment) -> Checked {
        self.scene.now = moment.polled_at;
        self.loads.on_poll();
        self.read_world(moment)?;
        match self.subjects.ids.iter().position(|id| *id == moment.polled) {
            Some(node) if node < self.subjects.server_count => self.read_server(node)?,
            Some(machine) => self.read_sentinel(machine)?,
            None => self.read_acks()?,
        }
        self.scene.now = moment.now;
        if moment.now < self.ticked_at + TICK {
            return Ok(());
        }
        self.ticked_at = moment.now;
        self.tick()
    }

    /// The counters tell when to look at the world. Only the end of a pause has none.
    fn read_world(&mut self, moment: Moment) -> Checked {
        let counts = self.subjects.counts();
        let before = std::mem::replace(&mut self.counts, counts);
        if counts.links != before.links && !self.read_links() || counts.disturbances != before.disturbances {
            self.scene.conditions.disturb(self.scene.now);
        }
        if counts.jumps != before.jumps {
            self.scene.conditions.clock_jumped_at = self.scene.now;
        }
        if counts.drifts != before.drifts {
            self.scene.conditions.drift_max = self.scene.conditions.drift_max.max(self.subjects.drift());
        }
        if counts.processes != before.processes || self.has_paused {
            self.read_machines(moment)
        } else {
            Ok(())
        }
    }

    /// Returns whether a link has changed. If none has, the fault may have struck a single connection.
    fn read_links(&mut self) -> bool {
        let (Scene { now, conditions, .. }, mut has_changed) = (&mut self.scene, false);
        self.subjects.read_links(|from, to, state| has_changed |= conditions.set_link(from, to, state, *now));
        has_changed
    }

    /// Faults begin within polls. A stall ends between two of them.
    fn read_machines(&mut self, Moment { now, polled_at, .. }: Moment) -> Checked {
        self.has_paused = false;
        (0..self.subjects.ids.len()).try_for_each(|machine| {
            let (state, conditions) = (self.subjects.state(machine), &mut self.scene.conditions);
            self.has_paused |= matches!(state, MachineState::Paused | MachineState::Stalled);
            let is_resumed = state == MachineState::Running && conditions.is_alive(machine);
            let has_changed =
                conditions.set_machine(machine, state, if is_resumed { now } else { polled_at });
            let has_ended =
                has_changed && state == MachineState::Ended && machine < self.subjects.server_count;
            match has_ended.then(|| self.subjects.stopped(machine)).flatten() {
                Some(stopped) => {
                    self.files.on_stop((&self.scene, &self.subjects), &mut self.loads, machine, &stopped)
                }
                None => Ok(()),
            }
        })
    }

    /// A slow processor makes all links of its machine bad, and its disk slow.
    fn read_processors(&mut self) {
        let slow = self.subjects.slow_machines();
        slow.iter().for_each(|machine| self.scene.conditions.set_disk(*machine, self.scene.now + TICK));
        if std::mem::replace(&mut self.slow, slow) != self.slow {
            self.read_links();
        }
    }

    /// Notes how a machine's disk works. Returns the number of its pending changes of names.
    fn read_disk(&mut self, machine: Machine) -> usize {
        let now = self.scene.now;
        let (until, pending) =
            self.subjects.disk(machine, |disk| (disk.troubled_until(now), disk.pending_names()));
        self.scene.conditions.set_disk(machine, until);
        pending
    }

    fn read_server(&mut self, node: Number) -> Checked {
        let (life, pending_names) = (self.subjects.life(node), self.read_disk(node));
        let Some(Reading { role, offset, changes, removals, reported, script }) =
            self.subjects.engine(node, |engine| Reading::of(engine, life))
        else {
            return Ok(());
        };
        let (now, server) = (self.scene.now, &mut self.scene.servers[node]);
        let is_still =
            (server.changes, server.removals, server.offset()) == (changes, removals, Some(offset));
        (server.changes, server.removals, server.script) = (changes, removals, script);
        let follows = |role: Role| role.life == life && role.upstream.is_some() && role.is_settled;
        if follows(role) && server.role.is_some_and(follows) && server.offset() < Some(offset) {
            self.limits.on_stream(node, now);
        }
        let before = (server.role != Some(role)).then(|| server.set_role(role, now)).flatten();
        server.set_offset(offset, now);
        if role.is_stopping && script.is_some() {
            server.since.scripts = now;
        }
        if let Some(before) = before {
            self.on_role(node, &before, &role, is_still)?;
        }
        if !role.parameters.has_aof {
            return Ok(());
        }
        let context = (&self.scene, &self.subjects);
        self.writes.on_poll(context, &mut self.loads, node, reported)?;
        self.files.on_poll(context, &mut self.loads, &self.writes, node, pending_names)
    }

    fn on_role(&mut self, node: Number, before: &Role, role: &Role, is_still: bool) -> Checked {
        if role.life != before.life {
            self.scene.conditions.restart(node, self.scene.now);
        }
        if role.life != before.life || role.upstream != before.upstream {
            self.states.on_upstream(&self.scene, &self.subjects, node);
        }
        let elected = |role: &Role| role.shard.and_then(|shard| shard.elected);
        if elected(role) > elected(before) {
            self.read_voters(node);
            let victory = self.subjects.engine(node, |engine| victory(engine, node, before)).flatten();
            victory.map_or(Ok(()), |victory| self.limits.on_victory(&self.scene, &victory))?;
        }
        self.limits.on_role(&self.scene, node, before, role)?;
        self.files.on_role((&self.scene, &self.subjects), &mut self.loads, node, [before, role], is_still)
    }

    fn read_voters(&mut self, node: Number) {
        read_voters(&mut self.scene, &self.subjects, node);
    }

    fn read_sentinel(&mut self, machine: Machine) -> Checked {
        let (life, number) = (self.subjects.life(machine), machine - self.subjects.server_count);
        self.read_disk(machine);
        let state = self
            .subjects
            .engine(machine, |engine| SentinelState::of(engine.sentinel.as_ref()?, life))
            .flatten();
        // A sentinel with several groups has no state here, and its consent still counts for the quorum of the others.
        let sees_one_down = |engine: &Engine| {
            engine
                .sentinel
                .iter()
                .flat_map(|it| it.groups())
                .any(|group| group.primary().down_since().is_some())
        };
        if state.is_none() && self.subjects.engine(machine, sees_one_down) == Some(true) {
            self.scene.sentinels[number].down_until = Some(self.scene.now);
        }
        let Some(state) = state.filter(|state| self.scene.sentinels[number].state != Some(*state)) else {
            return Ok(());
        };
        let now = self.scene.now;
        let Some(before) = self.scene.sentinels[number].set_state(state, now) else { return Ok(()) };
        if before.life != life {
            self.scene.conditions.restart(machine, now);
            return Ok(());
        }
        let (scene, subjects) = (&self.scene, &self.subjects);
        let saved_vote = |voter| durable::saved_vote(scene, subjects, subjects.server_count + voter);
        self.limits.on_sentinel(scene, number, [&before, &state], saved_vote)
    }

    fn read_acks(&mut self) -> Checked {
        let Monitor { acks, scene, subjects, limits, loads, writes, .. } = self;
        acks.take(scene.now, |news, ack, effects| match news {
            _ if ack.node >= subjects.server_count => Ok(()),
            News::Acknowledged => {
                read_voters(scene, subjects, ack.node);
                limits.on_ack(scene, ack)?;
                writes.on_ack((scene, subjects), loads, ack, effects)
            }
            News::Synced => Witness::of(ack, effects)
                .map_or(Ok(()), |witness| writes.on_synced((scene, subjects), loads, &witness)),
        })
    }

    fn tick(&mut self) -> Checked {
        self.ticks += 1;
        (0..self.subjects.ids.len()).try_for_each(|machine| self.check_replacements(machine))?;
        self.read_processors();
        (0..self.subjects.server_count).for_each(|node| self.read_voters(node));
        let context = (&self.scene, &self.subjects);
        self.limits.on_tick(&self.scene)?;
        self.writes.on_tick(context, &mut self.loads)?;
        self.files.on_tick(context, &mut self.loads)?;
        if self.ticks.is_multiple_of(STATE_TICKS) {
            self.states.on_tick(&self.scene, &self.subjects)?;
        }
        self.count_rules();
        Ok(())
    }

    fn check_replacements(&self, machine: Machine) -> Checked {
        self.scene.applies(Rule::Replaced);
        let Some(path) = self.subjects.disk(machine, |disk| disk.replaced_early.clone()) else {
            return Ok(());
        };
        let what =
            format!("after a power loss it would have lost {path}: the file in its place was not synced");
        Err(Broken { rule: Rule::Replaced, machine, what })
    }

    /// The coverage names each rule that the run has put to the test.
    fn count_rules(&mut self) {
        let applied = self.scene.applied.get();
        let new = applied & !std::mem::replace(&mut self.counted, applied);
        for rule in Rule::ALL.iter().filter(|rule| new & 1 << **rule as u8 != 0) {
            self.subjects.count(&format!("rule {}", rule.name()));
        }
    }
}

/// Watches a server that belongs to no deployment. The result gets the first violation.
#[doc(hidden)]
pub fn watch_single(id: NodeId, process: &Process, acks: &AckQueue) -> Rc<Cell<Option<String>>> {
    let (broken, world) = (Rc::new(Cell::new(None)), World::current());
    let result = broken.clone();
    let accuse = move |why| {
        broken.set(Some(format!("at {:?}: {why}", Duration::from_nanos(world.on_env(|env| env.now)))))
    };
    Monitor::new(Servers::Single(id, process.clone()), None, Acks::Queue(acks.clone()))
        .watch(|| false, accuse);
    result
}

impl Reading {
    fn of(engine: &Engine, life: u32) -> Reading {
        let replication = &engine.replication;
        let offset =
            if replication.is_replica() { replication.stream.offset() } else { engine.replication_offset() };
        let reported = replication.replicas.values().map(|replica| replica.synced()).sum();
        let removals = engine.stats.expired_keys + engine.stats.expired_fields + engine.stats.evicted_keys;
        let script = engine.long_run().map(|script| script.since);
        Reading { role: Role::of(engine, life), offset, changes: engine.changes, removals, reported, script }
    }
}

fn read_voters(scene: &mut Scene, subjects: &Subjects, node: Number) {
    let (now, known) = (scene.now, &mut scene.servers[node].voters);
    subjects.engine(node, |engine| {
        let voters = || engine.cluster.iter().flat_map(|cluster| cluster.voters()).map(|voter| voter.id);
        if !voters().eq(known.0.iter().copied()) {
            *known = (voters().collect(), now);
        }
    });
}

fn victory(engine: &Engine, node: Number, before: &Role) -> Option<Victory> {
    let report = &engine.cluster.as_ref()?.report;
    let votes = report.elected.as_ref()?.1.iter().copied().collect();
    let is_after_failure = report.last_failover.contains("the primary had failed");
    Some(Victory { node, before: *before, votes, is_after_failure })
}
