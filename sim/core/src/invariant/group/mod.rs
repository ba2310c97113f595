//! The invariants of a group. They are checked after each poll of a member, from its state machine and its files.

mod claims;
mod log;
mod quorums;

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_engine::Engine;
use seawall_engine::group::{Data, GroupState};
use seawall_ha::group::raft::Raft;
use seawall_ha::group::{DiskId, Epoch, Membership, Position};
use seawall_ha::replication::ReplicationId;

use crate::deployment::{Deployment, Number};
use crate::events::{Finding, Rule};
use crate::probe::decline;
use crate::world::World;
use log::{OneLog, Whose};
use quorums::{Rounds, is_majority, may_have_voted};

const ONE_GROUP: Rule =
    Rule::new("one-group", "Servers form one group, and only GROUP FORCE makes another.").of("P14");
const ONE_PRIMARY: Rule =
    Rule::new("one-primary", "An epoch has one primary, with the saved votes of a majority.").of("P14");
const COMMIT_DURABLE: Rule =
    Rule::new("commit-durable", "What is committed is on the disks of a majority of the voters.").of("P14");
const COMMIT_KEPT: Rule =
    Rule::new("commit-kept", "What is committed is in every later primary's log, at the same position.")
        .of("P14");
const SYNC_KEPT: Rule =
    Rule::new("sync-kept", "A member starts with all that it has reported as synced.").of("P14");
const ONLY_COMMITTED: Rule =
    Rule::new("only-committed", "Only a primary has effects that are not committed. No snapshot has any.")
        .of("P14");
const OWN_EPOCH: Rule =
    Rule::new("own-epoch", "A primary commits and serves only with an entry of its own epoch.").of("P14");
const SAME_MEMBERS: Rule = Rule::new(
    "same-members",
    "The voters change one at a time, alike in all logs. Only they stand for election.",
)
.of("P14");
const EXACT_CUT: Rule =
    Rule::new("exact-cut", "A truncation drops nothing that is committed, and a restart does not undo it.")
        .of("P14");
const NO_DAMAGE: Rule =
    Rule::new("no-damage", "Crashes and power losses leave files that a member can use.").of("P14");

/// Data and disks are checked this often while they change, and whenever a member has a new base, role or process.
const DATA_PERIOD: Duration = Duration::from_millis(150);
const CLAIM_PERIOD: Duration = Duration::from_secs(4);

/// When one of these checks was last made at a node, and in which state.
#[derive(Clone, Copy, Default)]
struct Sampled {
    at: Duration,
    stage: [u64; 3],
    offset: u64,
}

impl Sampled {
    fn is_due(&mut self, now: Sampled, period: Duration) -> bool {
        let is_due = now.stage != self.stage || now.offset != self.offset && now.at >= self.at + period;
        *self = Sampled { at: if is_due { now.at } else { self.at }, ..now };
        is_due
    }
}

/// What was last seen of a disk.
#[derive(Clone, Copy, Debug)]
struct Disk {
    node: Number,
    /// The process.
    life: u32,
    synced: Position,
    /// The offset of the data, while they follow the log.
    applied: Option<u64>,
    commit: u64,
    /// Where the log ends, and where the epoch before its last one does. `None` while its files are changed.
    ends: Option<[Position; 2]>,
}

/// What has been seen of a group.
#[derive(Default)]
#[doc(hidden)]
pub struct Rules {
    id: Option<ReplicationId>,
    /// An operator has forced a member, so another group may follow.
    pub is_forced: bool,
    /// Nodes whose files an operator or a fault has changed since they last started.
    pub tampered: Vec<Number>,
    /// No fault makes a disk fail.
    pub has_sound_disks: bool,
    /// The latest member that has served, with its epoch.
    pub serving: Option<(Epoch, Number)>,
    primaries: BTreeMap<Epoch, DiskId>,
    /// The highest position that is known to be committed, and the epoch of the member that knew it first.
    committed: (Position, Epoch),
    /// The members there.
    members: Membership,
    /// Up to where the entries of each epoch are known to be committed.
    committed_ends: BTreeMap<Epoch, u64>,
    disks: BTreeMap<DiskId, Disk>,
    /// When each disk was first seen.
    since: BTreeMap<DiskId, Duration>,
    /// Servers that an operator has made a group of their own.
    pub outsiders: Vec<Number>,
    /// A member whose data were changed in a way that only a comparison with the others shows.
    pub altered: Option<Number>,
    log: OneLog,
    rounds: Rounds,
    pending_names: BTreeMap<Number, usize>,
    /// The last checks of each node's data, and of its disk.
    sampled: BTreeMap<Number, [Sampled; 2]>,
}

type Checked = Result<(), Box<Finding>>;

impl Rules {
    /// Checks a node that has just been polled.
    pub fn check(&mut self, deployment: &Deployment, node: Number) -> Result<(), String> {
        if self.outsiders.contains(&node) {
            return Ok(());
        }
        let life = deployment.life(node);
        let checked = deployment.inspect(node, |engine| self.check_engine(deployment, (node, life), engine));
        checked.unwrap_or(Ok(())).map_err(|finding| finding.servers([node]).into())
    }

    /// The ID of the present group.
    pub fn id(&self) -> Option<ReplicationId> {
        self.id
    }

    /// Shows a bare engine after each batch that has been committed since the last call.
    pub fn replay_committed(&mut self, member: &Engine, look: impl FnMut(&Engine)) -> Checked {
        self.log.replay(self.committed.0, member, look)
    }

    fn check_engine(
        &mut self,
        deployment: &Deployment,
        (node, life): (Number, u32),
        engine: &Engine,
    ) -> Checked {
        let Some(state) = &engine.group else { return self.check_replica(node, engine) };
        state.group.raft().map_or(Ok(()), |raft| self.rounds.check(node, &state.group, raft))?;
        let touched_at = World::current().on_disk(deployment.id(node), |disk, _| disk.touched_at());
        let is_untouched = self.since.get(&state.group.disk()).is_some_and(|since| touched_at < Some(*since));
        self.check_sound(node, state, is_untouched)?;
        let Some(raft) = state.group.raft().filter(|raft| raft.log().exists() && !state.group.is_set_aside())
        else {
            return Ok(());
        };
        if !self.check_id(node, state.group.id(), raft)? {
            return Ok(());
        }
        let (disk, synced) =
            (state.group.disk(), raft.log().position(raft.log().synced()).unwrap_or_default());
        let seen = Disk {
            node,
            life,
            synced,
            applied: state.follows_log().then(|| engine.replication.stream.offset()),
            commit: raft.commit(),
            ends: (!raft.is_changing_files()).then(|| ends_of(raft)),
        };
        if self.disks.get(&disk).is_some_and(|original| original.node != node) && raft.primary().is_none() {
            // It is a copy, which has to find that out before it takes part.
            return Ok(());
        }
        let before = self.disks.insert(disk, seen);
        let before = before.filter(|before| before.node == node);
        before.into_iter().try_for_each(|before| self.check_truncation(before, seen, raft))?;
        self.check_start(before, seen, raft)?;
        check_own_epoch(before, seen, state, raft)?;
        self.check_members(node, disk, raft)?;
        self.check_primary(deployment, disk, seen, raft)?;
        self.check_commit(seen, raft)?;
        self.serving = self.serving.max(state.serving_epoch().map(|epoch| (epoch, node)));
        if !state.is_serving() && !self.is_forced {
            check_applied(before, seen, raft)?;
        }
        self.since.entry(disk).or_insert(deployment.now());
        let known = before.and_then(|it| it.ends).map_or(raft.log().synced(), |[end, _]| end.offset);
        self.log.check_entries(node, raft, known)?;
        self.check_data(deployment, seen, engine, raft)?;
        self.check_claims(deployment, seen, (engine, raft), is_untouched)
    }

    fn check_data(&mut self, deployment: &Deployment, seen: Disk, engine: &Engine, raft: &Raft) -> Checked {
        let is_exact =
            engine.effects.is_empty() && !engine.is_script_suspended() && self.altered != Some(seen.node);
        let Some(at) = seen.applied.filter(|_| is_exact).and_then(|offset| raft.log().position(offset))
        else {
            return Ok(());
        };
        self.log.note_origin(engine, at);
        let stage =
            [seen.life.into(), engine.group.as_ref().map_or(0, |it| it.generation), raft.ballot().epoch];
        let now = Sampled { at: deployment.now(), stage, offset: at.offset };
        let is_due = self.sampled.entry(seen.node).or_default()[0].is_due(now, DATA_PERIOD);
        if is_due { self.log.check_data((seen.node, Whose::Memory), engine, at) } else { Ok(()) }
    }

    fn check_claims(
        &mut self,
        deployment: &Deployment,
        seen: Disk,
        (engine, raft): (&Engine, &Raft),
        is_untouched: bool,
    ) -> Checked {
        let (stage, node) =
            ([seen.life.into(), raft.log().base(), raft.is_changing_files().into()], seen.node);
        let now = Sampled { at: deployment.now(), stage, offset: seen.synced.offset };
        // A file has been replaced. That matters most while the log is not synced.
        let names = World::current().on_disk(deployment.id(node), |disk, _| disk.pending_names());
        let one_in = if raft.commit() > seen.synced.offset { 2 } else { 24 };
        let is_at_step = self.pending_names.insert(node, names) != Some(names)
            && (now.at.as_micros() / 2).is_multiple_of(one_in);
        if !self.sampled.entry(node).or_default()[1].is_due(now, CLAIM_PERIOD) && !is_at_step {
            return Ok(());
        } else if !is_untouched || self.is_forced || self.altered.is_some() {
            decline("sync-kept", "new or changed files");
            return Ok(());
        }
        let look = |second: &Engine, at| self.log.check_data((node, Whose::Files), second, at);
        let checked =
            claims::check(deployment.id(node), (engine, raft), now.at.as_micros().is_multiple_of(2), look);
        checked
            .map_err(|why| SYNC_KEPT.broken(format!("after a power loss of node {node}: {why}")))?
            .unwrap_or(Ok(()))
    }

    /// Returns whether the member belongs to the present group.
    fn check_id(
        &mut self,
        node: Number,
        id: Option<ReplicationId>,
        raft: &Raft,
    ) -> Result<bool, Box<Finding>> {
        let is_alone = raft.log().membership().voters().count() == 1;
        if self.id.is_none() || self.id != id && self.is_forced && is_alone {
            crate::replies::forget_group(self.id);
            let start = raft.log().position(raft.log().base()).unwrap_or_default();
            let (tampered, has_sound_disks) = (self.tampered.clone(), self.has_sound_disks);
            let members = raft.log().membership_at(start.offset);
            let (committed_ends, outsiders) = ([(start.epoch, start.offset)].into(), self.outsiders.clone());
            *self = Rules {
                id,
                committed: (start, 0),
                committed_ends,
                members,
                tampered,
                has_sound_disks,
                outsiders,
                ..Rules::default()
            };
        }
        if self.id != id && !self.is_forced && raft.is_established() {
            return Err(ONE_GROUP.broken(format!("node {node} is the primary of a second group")).into());
        }
        Ok(self.id == id)
    }

    fn check_sound(&self, node: Number, state: &GroupState, is_untouched: bool) -> Checked {
        let has_failed = matches!(state.data, Data::Failed(_));
        let is_short = state.group.is_set_aside() && state.group.state_word() == "damaged";
        if self.has_sound_disks
            && (is_untouched || self.tampered.is_empty() && !self.since.contains_key(&state.group.disk()))
            && (state.group.has_stopped() || is_short || state.has_damaged_file || has_failed)
        {
            let why = state.group.problem().unwrap_or_else(|| format!("{:?}", state.data));
            return Err(NO_DAMAGE
                .broken(format!("node {node} gives up its files, and its disk is sound: {why}"))
                .into());
        }
        let has_lost_log = self.disks.contains_key(&state.group.disk()) && !state.group.has_log();
        if has_lost_log && state.group.raft().is_some() && self.disks[&state.group.disk()].commit > 0 {
            return Err(SYNC_KEPT
                .broken(format!("node {node} has lost its log, and kept its disk ID"))
                .into());
        }
        Ok(())
    }

    fn check_truncation(&self, before: Disk, Disk { node, life, .. }: Disk, raft: &Raft) -> Checked {
        let (Some(ends), end) = (before.ends, raft.log().end()) else { return Ok(()) };
        let Some(had) = ends.iter().find(|had| had.epoch == end.epoch) else { return Ok(()) };
        let committed = self.committed_ends.get(&end.epoch).copied().unwrap_or(0);
        let text = match life == before.life {
            true if end.offset < had.offset.min(committed) => "drops committed entries",
            false if end.offset > had.offset && self.has_sound_disks => {
                "starts with entries that it had dropped"
            }
            _ => return Ok(()),
        };
        Err(EXACT_CUT.broken(format!("node {node} {text}: its log had {had:?}, and ends at {end:?}")).into())
    }

    fn check_members(&self, node: Number, disk: DiskId, raft: &Raft) -> Checked {
        let (log, known) = (raft.log(), self.committed.0);
        let text = if raft.candidacy().is_some() && !log.membership().is_voter(disk) {
            "stands for election without a vote"
        } else if raft.is_established()
            && !log.membership().is_one_step_from(&log.membership_at(raft.commit()))
        {
            "has two changes of the voters that are not committed"
        } else if log.contains(known) && log.membership_at(known.offset) != self.members {
            "has other members than were committed"
        } else {
            return Ok(());
        };
        Err(SAME_MEMBERS.broken(format!("node {node} {text}")).into())
    }

    fn check_start(&mut self, before: Option<Disk>, seen: Disk, raft: &Raft) -> Checked {
        let Some(before) = before.filter(|before| before.life != seen.life) else { return Ok(()) };
        let was_tampered = self.tampered.contains(&seen.node);
        self.tampered.retain(|node| *node != seen.node);
        if was_tampered || raft.log().contains(before.synced) || before.synced.offset <= raft.log().base() {
            return Ok(());
        }
        let (node, synced, end) = (seen.node, before.synced, raft.log().end());
        // A snapshot may have replaced a log that had diverged.
        let is_replaced = synced.epoch < raft.log().position(raft.log().base()).unwrap_or_default().epoch;
        let text = format!("node {node} had synced {synced:?}, and starts with a log that ends at {end:?}");
        if is_replaced { Ok(()) } else { Err(SYNC_KEPT.broken(text).into()) }
    }

    fn check_primary(&mut self, deployment: &Deployment, disk: DiskId, seen: Disk, raft: &Raft) -> Checked {
        let (node, epoch) = (seen.node, raft.ballot().epoch);
        if !raft.is_primary() {
            return Ok(());
        }
        match self.primaries.insert(epoch, disk) {
            Some(other) if other != disk => {
                Err(ONE_PRIMARY.broken(format!("node {node} is the second primary of epoch {epoch}")).into())
            }
            None if !is_majority(&raft.log().membership(), |it| {
                may_have_voted(deployment, it, epoch, disk)
            }) =>
            {
                Err(ONE_PRIMARY
                    .broken(format!(
                        "node {node} is elected in epoch {epoch} without a majority of saved votes"
                    ))
                    .into())
            }
            _ => self.check_complete(node, raft),
        }
    }

    fn check_complete(&self, node: Number, raft: &Raft) -> Checked {
        let (committed, known_in) = self.committed;
        if raft.ballot().epoch < known_in
            || committed.offset < raft.log().base()
            || raft.log().contains(committed)
        {
            return Ok(());
        }
        Err(COMMIT_KEPT
            .broken(format!("node {node} is the primary, and lacks {committed:?}, which is committed"))
            .into())
    }

    fn check_commit(&mut self, Disk { node, .. }: Disk, raft: &Raft) -> Checked {
        let (log, known) = (raft.log(), self.committed.0);
        let position = log.position(raft.commit()).unwrap_or_default();
        if position.offset >= known.offset && known.offset >= log.base() && !log.contains(known) {
            return Err(COMMIT_KEPT
                .broken(format!("node {node} has committed {position:?}, without {known:?}"))
                .into());
        }
        if position.offset <= known.offset {
            return Ok(());
        }
        (self.committed, self.members) =
            ((position, raft.ballot().epoch), log.membership_at(position.offset));
        let ends = (known.epoch..position.epoch).filter_map(|epoch| log.end_of_epoch(epoch));
        self.committed_ends.extend(ends.chain([position]).map(|end| (end.epoch, end.offset)));
        crate::replies::note_commits(self.id, &self.committed_ends);
        let has_it = |voter| self.disks.get(&voter).is_some_and(|disk| disk.synced >= position);
        let memberships = [log.membership(), log.membership_at(known.offset)];
        if memberships.iter().any(|membership| is_majority(membership, has_it)) {
            return Ok(());
        }
        let rule = if log.base() > known.offset { ONLY_COMMITTED } else { COMMIT_DURABLE };
        Err(rule
            .broken(format!("node {node} takes {position:?} for committed, and no majority has it on disk"))
            .into())
    }

    fn check_replica(&self, node: Number, engine: &Engine) -> Checked {
        let stream = &engine.replication.stream;
        if Some(stream.id()) != self.id || stream.offset() <= self.committed.0.offset {
            return Ok(());
        }
        Err(ONLY_COMMITTED
            .broken(format!("node {node}, a replica, has offset {}, which is not committed", stream.offset()))
            .into())
    }
}

/// A deposed primary keeps its data while its log does, and applies nothing that is not committed.
fn check_applied(before: Option<Disk>, Disk { node, applied, .. }: Disk, raft: &Raft) -> Checked {
    let Some(applied) = applied.filter(|applied| *applied > raft.commit()) else { return Ok(()) };
    let is_of_this_epoch =
        raft.log().position(applied).is_some_and(|position| position.epoch == raft.ballot().epoch);
    let has_risen = before.is_some_and(|before| before.applied.is_some_and(|before| before < applied));
    if applied > raft.log().end().offset
        || has_risen && is_of_this_epoch && raft.primary().is_some() && !raft.is_primary()
    {
        return Err(ONLY_COMMITTED
            .broken(format!("node {node} has data up to offset {applied}, which is not committed"))
            .into());
    }
    Ok(())
}

fn ends_of(raft: &Raft) -> [Position; 2] {
    let end = raft.log().end();
    [end, raft.log().end_of_epoch(end.epoch.saturating_sub(1)).unwrap_or(end)]
}

fn check_own_epoch(before: Option<Disk>, seen: Disk, state: &GroupState, raft: &Raft) -> Checked {
    let is_earlier = || raft.log().position(seen.commit).is_some_and(|it| it.epoch < raft.ballot().epoch);
    if !raft.is_primary() || !is_earlier() {
        return Ok(());
    }
    // It had written the first entry of its epoch at the last look, so it has learnt nothing as a follower since.
    let was_primary = |before: &Disk| before.ends.is_some_and(|[end, _]| end.epoch == raft.ballot().epoch);
    let text = match before.filter(was_primary) {
        _ if state.is_serving() => "serves before an entry of its epoch is committed",
        Some(before) if before.commit < seen.commit && raft.log().base() < seen.commit => {
            "commits without an entry of its own epoch"
        }
        _ => return Ok(()),
    };
    Err(OWN_EPOCH.broken(format!("node {} {text}", seen.node)).into())
}
