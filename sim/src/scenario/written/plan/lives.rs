//! Reads the data of a single node after each restart, for the durability checker. The promise follows from the
//! node's configuration.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::durability::{self, BatchId, Effect, Log, Promise, SaveId};
use seawall_config::Config;
use seawall_engine::Engine;
use seawall_runtime::Runtime;
use seawall_scenario::{Harm, Request, Scenario, SimHarm};

use super::answer::Answer;
use super::{Shared, writes};
use crate::deployment::config_of;
use crate::disk::Trouble;
use crate::node_files;
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::scenario::witness;
use crate::topology::Topology;

const PERIOD: Duration = Duration::from_millis(1);
/// What `appendfsync everysec` may lose: two seconds, and the time that a reply takes to arrive.
const EVERYSEC_WINDOW: Duration = Duration::from_millis(2050);

/// A request that was sent.
pub(super) struct Begun {
    batch: Option<BatchId>,
    /// The save that it asks for, with all its words.
    save: Option<(SaveId, Vec<u8>)>,
    life: Option<u32>,
}

/// The record of a single node's processes.
pub(super) struct Lives {
    run: Run<dyn Topology>,
    config: Config,
    log: RefCell<Log>,
    /// The process whose data have been read.
    read: Cell<Option<u32>>,
    /// The BGSAVE that is under way.
    background_save: Cell<Option<SaveId>>,
    /// False if the record cannot be judged: a disk was wiped, or a write came before the reading.
    is_sound: Cell<bool>,
}

impl Lives {
    pub fn new(run: &Run<dyn Topology>, scenario: &Scenario) -> Lives {
        let is_wiped = scenario.strikes(0).iter().any(|strike| strike.fault.harm() == Some(Harm::Wipe))
            || scenario.plan.sim_faults.iter().any(|fault| fault.harm == SimHarm::Wipe);
        let lives = Lives {
            run: run.clone(),
            config: config_of(Config::default(), scenario.server_lines().join("\n").as_bytes()),
            log: RefCell::default(),
            read: Cell::new(run.deployment.look(0).map(|look| look.life)),
            background_save: Cell::new(None),
            is_sound: Cell::new(!is_wiped),
        };
        lives.note_save_points();
        lives
    }

    /// Whether the node runs, and its data have been read since it started.
    pub fn is_read(&self) -> bool {
        self.life().is_some_and(|life| self.read.get() == Some(life))
    }

    pub fn begin(&self, connection: u32, request: &Request, effects: Vec<Effect>) -> Begun {
        let (mut log, now) = (self.log.borrow_mut(), self.run.now());
        let has_save = request.commands.iter().any(|command| command[0].ends_with(b"SAVE"));
        let save = has_save.then(|| (log.save(now), request.commands.concat().concat()));
        Begun {
            batch: (!effects.is_empty()).then(|| log.begin(connection, effects, now)),
            save,
            life: self.life(),
        }
    }

    pub fn end(&self, begun: Begun, counts: &[i64], answer: &Answer) {
        let (mut log, now) = (self.log.borrow_mut(), self.run.now());
        if matches!(answer, Answer::Done(_)) && self.life().is_some_and(|life| Some(life) != begun.life) {
            self.is_sound.set(false);
        }
        match (begun.batch, begun.save, answer) {
            (Some(batch), _, Answer::Done(_)) => log.acknowledge(batch, counts, now),
            (Some(batch), _, Answer::Refused) => log.refuse(batch, now),
            (Some(batch), _, Answer::Unknown) => log.unknown(batch, now),
            (None, Some((save, words)), Answer::Done(_)) if words == b"SAVE" => log.saved(save, now),
            (None, Some((save, words)), Answer::Done(_)) if words == b"BGSAVE" && self.is_read() => {
                self.background_save.set(Some(save))
            }
            _ => {}
        }
    }

    /// Judges all restarts.
    pub fn check(&self) -> Result<(), String> {
        let checked = self.is_sound.get().then(|| durability::check(&self.log.borrow()));
        checked
            .transpose()
            .map(drop)
            .map_err(|broken| witness::of_restart(&broken, &self.log.borrow()).into())
    }

    fn life(&self) -> Option<u32> {
        self.run.deployment.look(0).map(|look| look.life)
    }

    fn value(&self, name: &str) -> String {
        let value = self.config.get(&[name.as_bytes()]).pop().unwrap_or_default().1;
        String::from_utf8_lossy(&value).into_owned()
    }

    fn promise(&self) -> Promise {
        match [self.value("appendonly"), self.value("appendfsync"), self.value("no-appendfsync-on-rewrite")]
            .join(" ")
            .as_str()
        {
            "yes always no" => Promise::Always,
            "yes everysec no" => Promise::EverySec { window: EVERYSEC_WINDOW },
            other if other.starts_with("yes") => Promise::Unsynced,
            _ => Promise::SnapshotOnly,
        }
    }

    fn note_save_points(&self) {
        if !self.config.save.0.is_empty() {
            self.log.borrow_mut().saves_itself(self.run.now());
        }
    }

    fn note_background_save(&self) {
        let Some(save) = self.background_save.get() else { return };
        let outcome = |engine: &Engine| {
            engine.persistence.saving_for().is_none().then(|| engine.save_figures().last_ok)
        };
        let Some(is_saved) = self.run.deployment.inspect(0, outcome).flatten() else { return };
        self.background_save.set(None);
        if is_saved {
            self.log.borrow_mut().saved(save, self.run.now());
        }
    }

    /// With `aof-load-truncated no` an operator has to cut a torn AOF.
    fn note_end(&self) {
        self.background_save.set(None);
        if self.value("aof-load-truncated") == "no" && self.life().is_none() {
            node_files::mend_log(&self.run.sim, self.run.machine(0));
        }
    }

    fn note_restart(&self, shared: &Shared, ended: Duration) {
        let mut log = self.log.borrow_mut();
        for trouble in self.run.sim.take_disk_troubles(self.run.machine(0)) {
            match trouble {
                Trouble::Stood(from, to) => log.disk_stood(from, to),
                Trouble::Failed(at) => log.disk_failed(at),
            }
        }
        log.restart(ended, self.promise(), self.run.now(), writes::read(shared, 0));
        self.read.set(self.life());
    }
}

/// Notices each end of a single node's process, and reads the data of the next one that serves.
pub(super) async fn watch(shared: Rc<Shared>) {
    let Some(lives) = &shared.lives else { return std::future::pending().await };
    loop {
        while lives.is_read() {
            lives.note_background_save();
            SimRuntime::sleep(PERIOD).await;
        }
        let ended = shared.run.now();
        lives.note_end();
        while !shared.run.deployment.look(0).is_some_and(|look| look.is_settled) {
            SimRuntime::sleep(PERIOD).await;
        }
        let is_empty = lives.promise() == Promise::SnapshotOnly && lives.log.borrow().saves().is_empty();
        shared.order.borrow_mut().restart(is_empty, shared.run.now());
        lives.note_restart(&shared, ended);
        lives.note_save_points();
    }
}
