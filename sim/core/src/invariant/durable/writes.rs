//! Claims about single writes: a reply with `appendfsync always`, one that is two seconds old with `everysec`, the
//! reply of WAITAOF, and a replica's report of what it has synced (FACK).
//!
//! The witnesses are writes that append an element which no other write has. Mostly the element is found in the
//! durable part of the AOF, which settles the matter. Otherwise a twin loads the copy.

use std::collections::VecDeque;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use memchr::memmem::{self, rfind};
use seawall_checker::durability::Effect;
use seawall_config::AppendFsync;
use seawall_engine::Engine;
use seawall_engine::slot_jobs::Direction;
use seawall_ha::replication::ReplicationId;

use super::loads::{Loads, Need, Start};
use crate::deployment::{Number, number_of};
use crate::disk::Disk;
use crate::invariant::rule::{Broken, Checked, Rule};
use crate::invariant::scene::{Ack, Scene};
use crate::invariant::subjects::Subjects;
use crate::invariant::waited::{Found, holds};

/// What `everysec` may lose, and the time that a reply takes.
const EXPOSURE_MAX: Duration = Duration::from_millis(2050);
/// Witnesses of one node are at least this far apart.
const SPACING: Duration = Duration::from_millis(60);
/// Older witnesses are forgotten.
const AGE_MAX: Duration = Duration::from_secs(10);

/// An acknowledged write whose element can be looked for.
#[derive(Clone, Debug)]
pub(in crate::invariant) struct Witness {
    ack: Ack,
    effect: Rc<Effect>,
    /// Its batch has appended another element, too.
    is_part: bool,
}

impl Witness {
    pub fn of(ack: Ack, effects: &[Effect]) -> Option<Witness> {
        let mut appended = effects.iter().filter(|effect| matches!(effect, Effect::Append { .. }));
        Some(Witness { ack, effect: Rc::new(appended.next()?.clone()), is_part: appended.next().is_some() })
    }

    pub(super) fn is_in(&self, engine: &Engine) -> bool {
        let effects = std::slice::from_ref(&*self.effect);
        (0..engine.keyspace.databases.len()).any(|db| holds(engine, db, effects) == Found::There)
    }

    /// `None` unless a durable increment of the durable manifest has the element as an argument. Otherwise whether
    /// the oldest such increment has it within a transaction.
    fn find_logged(&self, disk: &Disk, directory: &Path, manifest: &str) -> Option<bool> {
        let Effect::Append { element, .. } = &*self.effect else { return None };
        let argument = [b"\r\n", &element[..], b"\r\n"].concat();
        let manifest = String::from_utf8_lossy(disk.durable(&directory.join(manifest)).unwrap_or_default());
        let mut increments = manifest.lines().filter(|line| line.contains(" type i"));
        increments.find_map(|line| {
            let bytes = disk.durable(&directory.join(line.split(' ').nth(1)?))?;
            is_in_transaction(bytes, &argument)
        })
    }

    pub(super) fn describe(&self) -> String {
        let (key, Ack { node, at, .. }) = (String::from_utf8_lossy(self.effect.key()), self.ack);
        format!("the element of {key} that node {node} has acknowledged at {at:?}")
    }
}

#[derive(Debug, Default)]
struct Claims {
    /// When the last witness was taken.
    taken_at: Duration,
    /// Witnesses that `everysec` may still lose.
    exposed: VecDeque<Witness>,
    /// Witnesses for its replicas, each with an offset that includes it.
    replicated: VecDeque<(Witness, ReplicationId, u64)>,
    /// The sum of the offsets that its replicas have reported as synced.
    reported: u64,
    /// The last witness that had to be on its disk.
    durable: Option<Witness>,
}

/// The claims of all servers about single writes.
#[derive(Debug)]
pub(in crate::invariant) struct Writes(Vec<Claims>);

type Context<'a> = (&'a Scene, &'a Subjects);

impl Writes {
    pub fn new(servers: usize) -> Writes {
        Writes((0..servers).map(|_| Claims::default()).collect())
    }

    pub fn on_ack(
        &mut self,
        context: Context<'_>,
        loads: &mut Loads,
        ack: Ack,
        effects: &[Effect],
    ) -> Checked {
        let (scene, node) = (context.0, ack.node);
        let Some((role, fsync)) = scene.role(node).and_then(|role| Some((role, role.fsync?))) else {
            return Ok(());
        };
        // While the disk is behind, no reply may leave.
        self.check_exposed(context, loads, node, ack.invoked)?;
        let claims = &mut self.0[node];
        let Some(witness) =
            (ack.at >= claims.taken_at + SPACING).then(|| Witness::of(ack, effects)).flatten()
        else {
            return Ok(());
        };
        claims.taken_at = ack.at;
        claims.replicated.pop_front_if(|(oldest, ..)| scene.ago(oldest.ack.at) > AGE_MAX);
        claims
            .replicated
            .extend(scene.servers[node].offset().map(|offset| (witness.clone(), role.id, offset)));
        match fsync {
            AppendFsync::Always => return self.demand(context, loads, Rule::Always, node, &witness),
            AppendFsync::EverySecond => claims.exposed.push_back(witness),
            AppendFsync::No => {}
        }
        Ok(())
    }

    /// WAITAOF has said that the server has synced a write.
    pub fn on_synced(&mut self, context: Context<'_>, loads: &mut Loads, witness: &Witness) -> Checked {
        self.demand(context, loads, Rule::WaitAof, witness.ack.node, witness)
    }

    /// A server was polled. Its replicas may have reported more.
    pub fn on_poll(
        &mut self,
        context: Context<'_>,
        loads: &mut Loads,
        node: Number,
        reported: u64,
    ) -> Checked {
        let claims = &mut self.0[node];
        if std::mem::replace(&mut claims.reported, reported) == reported || claims.replicated.is_empty() {
            return Ok(());
        }
        let id = context.0.role(node).map(|role| role.id);
        let covered =
            |synced| claims.replicated.iter().rfind(|(_, of, offset)| Some(*of) == id && *offset <= synced);
        let reports = context.1.engine(node, |engine| {
            let replicas = engine.replication.replicas.values();
            let claimed = |replica: &seawall_ha::replication::Replica| {
                let witness = covered(replica.synced())?.0.clone();
                Some((number_of(&replica.address())?, witness))
            };
            replicas.filter_map(claimed).collect::<Vec<_>>()
        });
        reports.into_iter().flatten().try_for_each(|(replica, witness)| {
            let is_new =
                |claims: &Claims| claims.durable.as_ref().is_none_or(|last| last.ack.at < witness.ack.at);
            match self.0.get(replica).is_some_and(is_new) {
                true => self.demand(context, loads, Rule::WaitAof, replica, &witness),
                false => Ok(()),
            }
        })
    }

    /// With a disk that works, time alone must make a write durable.
    pub fn on_tick(&mut self, context: Context<'_>, loads: &mut Loads) -> Checked {
        let scene = context.0;
        (0..self.0.len()).try_for_each(|node| {
            // A key that has left with its slot may come back, and the old promise does not cover that copy.
            self.0[node].durable.take_if(|witness| !is_kept(context.1, node, witness));
            match scene.ago(scene.conditions.works_since(node)) > 2 * EXPOSURE_MAX {
                true => self.check_exposed(context, loads, node, scene.now),
                false => Ok(()),
            }
        })
    }

    /// The last write that had to be on a server's disk, if it still has to.
    pub(super) fn durable(&self, (scene, subjects): Context<'_>, node: Number) -> Option<&Witness> {
        let is_valid = |witness: &&Witness| is_steady(scene, subjects, node, witness);
        self.0[node].durable.as_ref().filter(is_valid).filter(|witness| is_kept(subjects, node, witness))
    }

    fn check_exposed(
        &mut self,
        context: Context<'_>,
        loads: &mut Loads,
        node: Number,
        time: Duration,
    ) -> Checked {
        let (exposed, age) = (&mut self.0[node].exposed, context.0.conditions.at_most(EXPOSURE_MAX));
        let count = exposed.partition_point(|witness| witness.ack.at + age < time);
        let latest = exposed.drain(..count).next_back();
        latest.map_or(Ok(()), |witness| self.demand(context, loads, Rule::EverySecond, node, &witness))
    }

    fn demand(
        &mut self,
        context: Context<'_>,
        loads: &mut Loads,
        rule: Rule,
        node: Number,
        witness: &Witness,
    ) -> Checked {
        let (scene, subjects) = context;
        if !is_steady(scene, subjects, node, witness) {
            return Ok(());
        }
        scene.applies(rule);
        self.0[node].durable = Some(witness.clone());
        let logged = find_logged(subjects, node, witness);
        if logged == Some(false) && witness.is_part && !may_have_only_copy(context, node, witness) {
            let what = format!(
                "a crash could leave a part of a batch: the AOF has no MULTI before {}",
                witness.describe()
            );
            return Err(Broken { rule: Rule::WholeAof, machine: node, what });
        }
        if logged.is_some() || !loads.allows(Need::Doubt) || !is_kept(subjects, node, witness) {
            return Ok(());
        }
        let Some(start) = Start::of(subjects, node, true) else { return Ok(()) };
        let lacks =
            |twin: &Engine| (!witness.is_in(twin)).then(|| format!("would have lost {}", witness.describe()));
        loads.demand(context, rule, start, lacks)
    }
}

/// Whether a server has had one process, one AOF and no full resync since the write was sent.
fn is_steady(scene: &Scene, subjects: &Subjects, node: Number, witness: &Witness) -> bool {
    let since = &scene.servers[node].since;
    scene.role(node).is_some_and(|role| role.fsync.is_some() && role.is_settled)
        && since.fsync.max(since.stream) < witness.ack.invoked
        && subjects.is_untouched(scene, node)
}

/// A key may have been moved or deleted.
fn is_kept(subjects: &Subjects, node: Number, witness: &Witness) -> bool {
    subjects.engine(node, |engine| witness.is_in(engine)) == Some(true)
}

fn find_logged(subjects: &Subjects, node: Number, witness: &Witness) -> Option<bool> {
    let find = |engine: &Engine| {
        let config = &engine.config;
        let (directory, manifest) =
            (config.in_directory(&config.appenddirname), format!("{}.manifest", config.appendfilename));
        subjects.disk(node, |disk| witness.find_logged(disk, &directory, &manifest))
    };
    subjects.engine(node, find)?
}

/// Whether the write that has brought an argument into an increment is within a transaction. `None` if there is none.
/// A slot that moves away and back brings a copy without its batch, so the search ends where the next import begins.
fn is_in_transaction(increment: &[u8], argument: &[u8]) -> Option<bool> {
    let first = memmem::find(increment, argument)?;
    let end =
        memmem::find(&increment[first..], b"\nESTABLISH\r").map_or(increment.len(), |at| first + at + 1);
    let before = &increment[..rfind(&increment[..end], argument)?];
    Some(rfind(before, b"\nMULTI\r") > rfind(before, b"\nEXEC\r"))
}

/// Whether a rewrite may have moved a write into the base, so that the increments have only the copy of an import.
fn may_have_only_copy((scene, subjects): Context<'_>, node: Number, witness: &Witness) -> bool {
    let has_imported = |engine: &Engine| engine.slot_jobs.all().any(|job| job.direction == Direction::Import);
    scene.servers[node].since.saving >= witness.ack.invoked
        && subjects.engine(node, has_imported) == Some(true)
}

#[cfg(test)]
mod tests {
    use super::is_in_transaction;

    fn find(words: &str) -> Option<bool> {
        is_in_transaction(format!(" {words} ").replace(' ', "\r\n").as_bytes(), b"\r\nv1\r\n")
    }

    #[test]
    fn imported_copy_is_not_taken_for_the_write() {
        assert_eq!(find("MULTI RPUSH a v1 RPUSH b v1 EXEC ESTABLISH RPUSH a v0 v1"), Some(true));
        assert_eq!(find("RPUSH a v1 RPUSH b v1 ESTABLISH MULTI RPUSH a v0 v1 EXEC"), Some(false));
    }

    #[test]
    fn split_batch_is_found_after_an_import() {
        assert_eq!(find("ESTABLISH MULTI RPUSH a v1 EXEC RPUSH b v1"), Some(false));
        assert_eq!(find("ESTABLISH RPUSH a v10"), None);
    }
}
