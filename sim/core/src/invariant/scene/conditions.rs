//! What the world has done to machines and links. Limits take their preconditions from here, and not from what the
//! nodes believe. All times are true time.

use std::time::Duration;

use super::Machine;

/// Troubles with less time between them are one incident. Connections need that long to work as usual again, since
/// TCP doubles its timeouts.
const AFTERMATH: Duration = Duration::from_secs(15);

/// The state of a machine and its process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::invariant) enum MachineState {
    Running,
    /// Its process waits for a moment more. That is no fault, unless it is the end of a long wait.
    Stalled,
    /// Its process is stopped, or waits long for the disk.
    Paused,
    /// Its process has ended, and the kernel refuses connections.
    Ended,
    /// It has no power.
    Off,
}

/// The state of one direction of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::invariant) enum LinkState {
    Sound,
    /// Slow, lossy or narrow.
    Bad,
    Cut,
}

/// When something was wrong. Times are zero if it never was.
#[derive(Clone, Copy, Debug, Default)]
struct Trouble {
    since: Option<Duration>,
    ended: Duration,
    /// When the first trouble of the latest incident began.
    incident: Duration,
}

impl Trouble {
    fn set(&mut self, is_on: bool, at: Duration) {
        if is_on && self.since.is_none() {
            self.since = Some(at);
            if self.ended.is_zero() || at > self.ended + AFTERMATH {
                self.incident = at;
            }
        } else if !is_on && self.since.take().is_some() {
            self.ended = at;
        }
    }

    fn strike(&mut self, at: Duration) {
        if self.since.is_none() {
            self.set(true, at);
            self.set(false, at);
        }
    }

    /// Since when there has been none. Never, if there is one.
    fn calm_since(&self) -> Duration {
        if self.since.is_some() { Duration::MAX } else { self.ended }
    }
}

#[derive(Clone, Debug)]
struct MachineRecord {
    state: MachineState,
    /// Its process does not run.
    down: Trouble,
    /// It neither answers nor refuses.
    silent: Trouble,
    disk_troubled_until: Duration,
}

#[derive(Clone, Debug)]
struct LinkRecord {
    state: LinkState,
    cut: Trouble,
    unsound: Trouble,
    /// Anything that keeps the two processes from talking as usual.
    any: Trouble,
}

/// The machines of servers and sentinels, and the links between them.
#[derive(Debug, Default)]
pub(in crate::invariant) struct Conditions {
    machines: Vec<MachineRecord>,
    /// By sender and receiver.
    links: Vec<Vec<LinkRecord>>,
    /// When a machine or a link last changed, and when that happened before.
    changes: [Duration; 2],
    /// When a wall clock last jumped.
    pub clock_jumped_at: Duration,
    /// The highest drift that a clock has had, as a share of true time.
    pub drift_max: f64,
}

/// Changes.
impl Conditions {
    /// Adds running machines with sound links.
    pub fn resize(&mut self, count: usize) {
        let (none, state) = (Trouble::default(), MachineState::Running);
        let link = LinkRecord { state: LinkState::Sound, cut: none, unsound: none, any: none };
        let machine = MachineRecord { state, down: none, silent: none, disk_troubled_until: Duration::ZERO };
        self.machines.resize(count, machine);
        self.links.resize(count, Vec::new());
        self.links.iter_mut().for_each(|links| links.resize(count, link.clone()));
    }

    /// Returns whether the state has changed.
    #[inline]
    pub fn set_machine(&mut self, machine: Machine, state: MachineState, at: Duration) -> bool {
        let known = self.machines[machine].state;
        let state = match (state, known) {
            (MachineState::Stalled, MachineState::Paused) => known,
            (MachineState::Stalled, _) => MachineState::Running,
            _ => state,
        };
        if state != known {
            self.change_machine(machine, state, at);
        }
        state != known
    }

    /// A new process has taken the place of another, perhaps within one poll.
    pub fn restart(&mut self, machine: Machine, at: Duration) {
        let state = self.machines[machine].state;
        [MachineState::Ended, state].into_iter().for_each(|state| self.change_machine(machine, state, at));
    }

    fn change_machine(&mut self, machine: Machine, state: MachineState, at: Duration) {
        let record = &mut self.machines[machine];
        record.state = state;
        record.down.set(state != MachineState::Running, at);
        record.silent.set(matches!(state, MachineState::Paused | MachineState::Off), at);
        for other in 0..self.machines.len() {
            self.update_link(machine, other, at);
            self.update_link(other, machine, at);
        }
    }

    /// Returns whether the state has changed.
    pub fn set_link(&mut self, from: Machine, to: Machine, state: LinkState, at: Duration) -> bool {
        let record = &mut self.links[from][to];
        let has_changed = std::mem::replace(&mut record.state, state) != state;
        if has_changed {
            record.cut.set(state == LinkState::Cut, at);
            record.unsound.set(state != LinkState::Sound, at);
            self.update_link(from, to, at);
        }
        has_changed
    }

    /// Something has happened that may have disturbed any connection.
    pub fn disturb(&mut self, at: Duration) {
        for link in self.links.iter_mut().flatten() {
            link.unsound.strike(at);
            link.any.strike(at);
        }
        self.note_change(at);
    }

    pub fn set_disk(&mut self, machine: Machine, troubled_until: Duration) {
        let known = &mut self.machines[machine].disk_troubled_until;
        *known = troubled_until.max(*known);
    }

    fn update_link(&mut self, from: Machine, to: Machine, at: Duration) {
        let runs = self.runs(from) && self.runs(to);
        let link = &mut self.links[from][to];
        link.any.set(!runs || link.state != LinkState::Sound, at);
        self.note_change(at);
    }

    fn note_change(&mut self, at: Duration) {
        if at > self.changes[0] {
            self.changes = [at, self.changes[0]];
        }
    }
}

/// Questions. A time "since" is [`Duration::MAX`] while the answer is no.
impl Conditions {
    pub fn runs(&self, machine: Machine) -> bool {
        self.machines[machine].state == MachineState::Running
    }

    pub fn is_alive(&self, machine: Machine) -> bool {
        matches!(self.machines[machine].state, MachineState::Running | MachineState::Paused)
    }

    pub fn runs_since(&self, machine: Machine) -> Duration {
        self.machines[machine].down.calm_since()
    }

    pub fn down_since(&self, machine: Machine) -> Duration {
        self.machines[machine].down.since.unwrap_or(Duration::MAX)
    }

    /// Since when the process has run with a disk that is fast and does not fail.
    pub fn works_since(&self, machine: Machine) -> Duration {
        self.runs_since(machine).max(self.disk_works_since(machine))
    }

    /// Since when the disk has been fast, and has not failed.
    pub fn disk_works_since(&self, machine: Machine) -> Duration {
        self.machines[machine].disk_troubled_until
    }

    pub fn cut_since(&self, from: Machine, to: Machine) -> Duration {
        self.links[from][to].cut.since.unwrap_or(Duration::MAX)
    }

    /// Since when both directions have been cut.
    pub fn parted_since(&self, one: Machine, other: Machine) -> Duration {
        self.cut_since(one, other).max(self.cut_since(other, one))
    }

    /// Since when no request of `asker` can have got an answer.
    pub fn unanswered_since(&self, asker: Machine, other: Machine) -> Duration {
        self.cut_since(asker, other).min(self.cut_since(other, asker)).min(self.down_since(other))
    }

    /// Since when both directions have been sound, whether the processes run or not.
    pub fn sound_since(&self, one: Machine, other: Machine) -> Duration {
        self.links[one][other].unsound.calm_since().max(self.links[other][one].unsound.calm_since())
    }

    /// Since when both processes have run, with a sound link between them.
    pub fn in_touch_since(&self, one: Machine, other: Machine) -> Duration {
        self.links[one][other].any.calm_since().max(self.links[other][one].any.calm_since())
    }

    /// When the last trouble between two processes ended, even if another one has begun since.
    pub fn recovered_at(&self, one: Machine, other: Machine) -> Duration {
        self.links[one][other].any.ended.max(self.links[other][one].any.ended)
    }

    /// Since when all these processes have worked, with sound links among them.
    pub fn calm_since(&self, machines: impl Iterator<Item = Machine> + Clone) -> Duration {
        let of = |one| machines.clone().map(|other| self.in_touch_since(one, other)).max();
        machines
            .clone()
            .map(|one| self.works_since(one).max(of(one).unwrap_or_default()))
            .max()
            .unwrap_or_default()
    }

    /// When the incident began that still affects these two processes. `None` if there is none.
    pub fn incident(&self, one: Machine, other: Machine, now: Duration) -> Option<Duration> {
        let troubles = [self.links[one][other].any, self.links[other][one].any].into_iter();
        let lasting = troubles.filter(|trouble| {
            trouble.since.is_some() || !trouble.ended.is_zero() && now <= trouble.ended + AFTERMATH
        });
        lasting.map(|trouble| trouble.incident).min()
    }

    /// Since when every machine has answered or refused each connection at once.
    pub fn no_silence_since(&self) -> Duration {
        let links = self.links.iter().flatten().map(|link| link.unsound.calm_since());
        links.chain(self.machines.iter().map(|machine| machine.silent.calm_since())).max().unwrap_or_default()
    }

    /// When a machine or a link last changed, and when that happened before.
    pub fn changes(&self) -> [Duration; 2] {
        self.changes
    }

    /// The longest true time in which a node's clock advances by this much.
    pub fn at_most(&self, time: Duration) -> Duration {
        time.div_f64(1.0 - self.drift_max.min(0.9))
    }

    /// The shortest true time in which a node's clock advances by this much.
    pub fn at_least(&self, time: Duration) -> Duration {
        time.div_f64(1.0 + self.drift_max)
    }
}
