//! Claims about all data of a server: a finished save, an AOF with nothing left to sync, an orderly stop, and each
//! step in which the files of an AOF are replaced.

use seawall_config::Config;
use seawall_engine::Engine;
use seawall_engine::persistence::Purpose;
use seawall_ha::replication::ReplicationId;

use super::loads::{Loads, Need, Start};
use super::writes::Writes;
use crate::deployment::{Number, Stopped, fingerprint_of};
use crate::events::keys::Mismatch;
use crate::invariant::rule::{Checked, Rule};
use crate::invariant::scene::{Role, Scene};
use crate::invariant::subjects::Subjects;

/// What a twin must have loaded.
#[derive(Clone, Copy, Debug)]
struct Data {
    fingerprint: u64,
    keys: usize,
    /// The replication ID and the offset, if the files have to tell them.
    place: Option<(ReplicationId, u64)>,
}

impl Data {
    fn of(engine: &Engine) -> Data {
        Data { fingerprint: fingerprint_of(engine), keys: engine.keyspace.len(), place: None }
    }

    fn lacks(&self, twin: &Engine) -> Option<String> {
        let (loaded, stream) = (Data::of(twin), &twin.replication.stream);
        if loaded.fingerprint != self.fingerprint {
            let keys = if loaded.keys == self.keys {
                "other values".into()
            } else {
                format!("{} of {} keys", loaded.keys, self.keys)
            };
            let text = format!("would have lost or changed data: it would load {keys}");
            let places = ["in memory", "in the files"].map(String::from);
            return Some(
                Mismatch { text, fingerprints: [self.fingerprint, loaded.fingerprint], places }.note(),
            );
        }
        let own = (stream.id(), stream.offset());
        let (id, offset) = self.place.filter(|place| *place != own && stream.second() != Some(*place))?;
        Some(format!(
            "would have lost its place, offset {offset} of replication ID {id}: it would have {stream:?}"
        ))
    }
}

#[derive(Debug, Default)]
struct Disk {
    /// The data of the save under way, and the number of saves before it.
    saving: Option<(Data, u64)>,
    pending_names: usize,
    /// Its files have been replaced, and its data were not compared since.
    is_replaced: bool,
    /// The configuration of the twin, if the server is shutting down with an AOF.
    stopping: Option<Config>,
}

/// The claims of all servers about their files.
#[derive(Debug)]
pub(in crate::invariant) struct Files {
    disks: Vec<Disk>,
    /// The server that gets the next sample.
    turn: Number,
}

type Context<'a> = (&'a Scene, &'a Subjects);

impl Files {
    pub fn new(servers: usize) -> Files {
        Files { disks: (0..servers).map(|_| Disk::default()).collect(), turn: 0 }
    }

    /// The role of a server has changed. `is_still` says that its data have not changed in the same poll.
    pub fn on_role(
        &mut self,
        context: Context<'_>,
        loads: &mut Loads,
        node: Number,
        [before, role]: [&Role; 2],
        is_still: bool,
    ) -> Checked {
        let (subjects, disk) = (context.1, &mut self.disks[node]);
        let has_aof =
            role.is_stopping && (role.fsync.is_some() || disk.stopping.is_some()) && role.life == before.life;
        disk.stopping = has_aof.then(|| Start::of(subjects, node, true)).flatten().map(|start| start.config);
        if (role.saving, role.saving_since) == (before.saving, before.saving_since) {
            return Ok(());
        }
        let ended = disk.saving.take().filter(|_| role.life == before.life);
        if role.saving == Some(Purpose::Dump) && is_still && loads.allows(Need::Event) {
            disk.saving = subjects.engine(node, |engine| {
                let place = engine.position().map(|position| (position.id, position.offset));
                (Data { place, ..Data::of(engine) }, engine.save_figures().saves)
            });
        }
        let is_saved =
            |saves: u64| subjects.engine(node, |engine| engine.save_figures().saves) == Some(saves + 1);
        let saved = ended.filter(|(_, saves)| is_saved(*saves) && subjects.is_untouched(context.0, node));
        match saved.and_then(|(data, _)| Some((data, Start::of(subjects, node, false)?))) {
            Some((data, start)) => loads.demand(context, Rule::Snapshot, start, |twin| data.lacks(twin)),
            None => Ok(()),
        }
    }

    /// A server with an AOF was polled. After each change of names, the files must still be whole.
    pub fn on_poll(
        &mut self,
        context: Context<'_>,
        loads: &mut Loads,
        writes: &Writes,
        node: Number,
        pending_names: usize,
    ) -> Checked {
        let (scene, subjects) = context;
        let disk = &mut self.disks[node];
        if std::mem::replace(&mut disk.pending_names, pending_names) == pending_names {
            return Ok(());
        }
        disk.is_replaced = true;
        // Each step gets its turn, although the first one of a rewrite could use all the time.
        self.turn += 1;
        // What follows an error is rare.
        let has_failed = subjects.disk(node, |disk| disk.has_just_failed(scene.now));
        if !(has_failed || self.turn.is_multiple_of(5) && loads.allows(Need::Event))
            || !has_aof(scene, subjects, node)
        {
            return Ok(());
        }
        let (witness, Some(start)) = (writes.durable(context, node), Start::of(subjects, node, true)) else {
            return Ok(());
        };
        let lacks = |twin: &Engine| {
            witness
                .filter(|witness| !witness.is_in(twin))
                .map(|lost| format!("would have lost {}", lost.describe()))
        };
        loads.demand(context, Rule::WholeAof, Start { keeps_names: pending_names > 0, ..start }, lacks)
    }

    /// Compares all data of a server that has nothing left to sync.
    pub fn on_tick(&mut self, context: Context<'_>, loads: &mut Loads) -> Checked {
        let (scene, subjects) = context;
        self.turn += 1;
        let node = self.turn % self.disks.len();
        let need = if self.disks[node].is_replaced && self.turn.is_multiple_of(7) {
            Need::Event
        } else {
            Need::Sample
        };
        if !loads.allows(need) || !has_aof(scene, subjects, node) {
            return Ok(());
        }
        let data = subjects.engine(node, |engine| is_all_synced(engine).then(|| Data::of(engine))).flatten();
        let Some((data, start)) = data.and_then(|data| Some((data, Start::of(subjects, node, true)?))) else {
            return Ok(());
        };
        self.disks[node].is_replaced = false;
        loads.demand(context, Rule::WholeAof, start, |twin| data.lacks(twin))
    }

    /// A server has stopped in order. Its AOF must have all data, and their place in the replication stream.
    pub fn on_stop(
        &mut self,
        context: Context<'_>,
        loads: &mut Loads,
        node: Number,
        stopped: &Stopped,
    ) -> Checked {
        let (scene, subjects) = context;
        let is_sound = subjects.disk(node, |disk| disk.troubled_until(scene.now).is_zero())
            && subjects.is_untouched(scene, node);
        let config = self.disks[node].stopping.take().filter(|_| is_sound && stopped.look.is_settled);
        let Some(config) = config.filter(|_| loads.allows(Need::Doubt) && !stopped.look.is_in_script) else {
            return Ok(());
        };
        let place = stopped.look.backlog.is_some().then(|| (stopped.look.id(), stopped.look.offset));
        let data = Data { fingerprint: stopped.fingerprint, keys: stopped.look.keys, place };
        loads.demand(context, Rule::WholeAof, Start { node, config, keeps_names: false }, |twin| {
            data.lacks(twin)
        })
    }
}

fn has_aof(scene: &Scene, subjects: &Subjects, node: Number) -> bool {
    scene.role(node).is_some_and(|role| role.fsync.is_some() && role.is_settled)
        && subjects.is_untouched(scene, node)
}

fn is_all_synced(engine: &Engine) -> bool {
    let policy = &engine.aof.policy;
    let is_between_batches = !engine.is_script_suspended() && !engine.effects.is_within_batch();
    // A member of a group applies the end of its log only when a majority is there.
    is_between_batches
        && !engine.has_group_log()
        && engine.effects.is_empty()
        && policy.synced() == policy.accepted()
}
