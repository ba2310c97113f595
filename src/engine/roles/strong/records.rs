//! How the shard's state follows the log and the files. It changes only together with the keys: by a record, which is an
//! ordinary effect, or by a load.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::time::Now;
use seawall_base::{injected, sometimes};
use seawall_ha::cluster::NodeId;
use seawall_ha::shard::{Hints, Job, Recognition, Record, ShardState, Stage, slots_text};
use tracing::warn;

use super::members;
use super::state::{Commit, Primary};
use crate::activity::Activity;
use crate::changes::batch::in_own_batch;
use crate::roles::group::Data;
use crate::roles::slot_jobs::{Direction, JobState, SlotJob};
use crate::{Engine, Failure};

const NEEDS_PARAMETER: &str = "this group is a shard of a cluster, so its members need 'cluster-enabled yes'";
const NEW_PRIMARY: &str =
    "The shard has changed its primary. The next one ends the job. See SHARD INFO there.";

/// Records.
#[doc(hidden)]
impl Engine {
    /// At the primary: changes the state, and deletes the keys of slots that the shard no longer stores.
    pub(super) fn add_record(&mut self, record: &Record, now: Now) {
        debug_assert!(
            self.is_serving_group() && !self.is_script_suspended(),
            "a record is a batch of the primary"
        );
        let (before, after) = (self.strong.state.clone(), self.state_after(record));
        let [job, next] = [&before, &after].map(|state| state.as_ref().and_then(|it| it.job.clone()));
        if job != next {
            self.on_stage_end(record, next.as_ref(), now);
        }
        let dropped =
            before.zip(after.as_ref()).map(|(before, after)| before.stored().without(&after.stored()));
        in_own_batch(self, |engine| {
            dropped.iter().filter(|slots| !slots.is_empty()).for_each(|slots| engine.trim_slots(slots));
            engine.effects.push(0, &[b"SHARD", b"RECORD", record.to_string().as_bytes()]);
        });
        self.ask_for_turn();
        self.change_shard_state(after, now);
    }

    /// Applies a record of the log.
    pub fn apply_shard_record(&mut self, record: &Record, now: Now) -> Result<(), Failure> {
        let after = self.state_after(record);
        self.check_parameter(after.as_deref()).map_err(|why| Failure::new(format!("ERR {why}")))?;
        self.change_shard_state(after, now);
        Ok(())
    }

    fn state_after(&self, record: &Record) -> Option<Rc<ShardState>> {
        let first = if let Record::State(state) = record { Some(&**state) } else { None };
        let mut state = self.strong.state().or(first)?.clone();
        state.apply(record);
        Some(Rc::new(state))
    }

    /// Without the parameter it would serve all slots.
    fn check_parameter(&self, state: Option<&ShardState>) -> Result<(), &'static str> {
        let is_missing =
            self.has_group_log() && !self.strong.is_enabled && state.is_some_and(|it| !it.is_removed());
        if is_missing { Err(NEEDS_PARAMETER) } else { Ok(()) }
    }

    fn change_shard_state(&mut self, state: Option<Rc<ShardState>>, now: Now) {
        let owned = self.strong.owned.clone();
        self.set_shard_state(state);
        let gone = owned.without(&self.strong.owned);
        if self.strong.is_enabled && !gone.is_empty() {
            self.invalidate_slots(&gone);
            self.redirect_shard_clients(now);
        }
    }

    fn set_shard_state(&mut self, state: Option<Rc<ShardState>>) {
        let (owned, hidden) = state.as_ref().map(|it| (it.owned.clone(), it.hidden())).unwrap_or_default();
        (self.strong.state, self.strong.owned) = (state, owned);
        if self.strong.is_enabled {
            self.strong.commit = Commit::Unplaced;
            self.set_hidden_slots(hidden);
            self.check_shard();
        }
    }

    /// Ends what the last stage of the job has needed, and tells the list of jobs.
    fn on_stage_end(&mut self, record: &Record, next: Option<&Job>, now: Now) {
        self.end_export();
        self.wake_held_back();
        (self.strong.primary.import, self.strong.primary.stage_since) = (None, now.mono);
        let Some(name) = self.strong.primary.job_name else { return };
        let why = self.slot_jobs.get(name).map(|job| job.message.clone()).filter(|why| !why.is_empty());
        match (next, record) {
            (Some(job), _) => self.slot_jobs.advance(name, shown_state(job.stage), now.wall),
            (None, Record::Done | Record::Take) => self.slot_jobs.finish(name, Ok(()), now.wall),
            (None, Record::State(_)) => {
                self.slot_jobs.finish(name, Err("A repair has ended it.".into()), now.wall)
            }
            (None, _) => self.slot_jobs.finish(
                name,
                Err(why.unwrap_or("The source has given it up.".into())),
                now.wall,
            ),
        }
    }

    /// Shows a job in the list of jobs.
    pub(super) fn list_job(&mut self, name: NodeId, job: &Job, now: Now) {
        let direction = if job.is_export() { Direction::Export } else { Direction::Import };
        let listed = SlotJob::new(
            name,
            direction,
            job.moved.slots.clone(),
            (job.moved.source, job.moved.target),
            now.wall,
        );
        self.slot_jobs.add(SlotJob { state: shown_state(job.stage), ..listed });
        self.strong.primary.job_name = Some(name);
    }

    /// Changes the message or the figures that the list of jobs shows for the shard's job.
    pub fn update_shard_job(&mut self, change: impl FnOnce(&mut SlotJob)) {
        if let Some(name) = self.strong.primary.job_name {
            self.slot_jobs.update(name, change);
        }
    }

    /// Whether the primary may add a record that no request has asked for. A record may delete keys.
    pub(super) fn may_add_record(&self, now: Now) -> bool {
        self.is_serving_group() && self.may_run(Activity::Trimming, now.mono)
    }
}

fn shown_state(stage: Stage) -> JobState {
    match stage {
        Stage::Exporting => JobState::Connecting,
        Stage::Given => JobState::Granted,
        Stage::Importing => JobState::ReceivingSnapshot,
        Stage::Sealed => JobState::Requested,
    }
}

/// The group.
#[doc(hidden)]
impl Engine {
    /// Follows the member's role and commit offset. Call it after each input of the group.
    pub(in crate::roles) fn update_shard(&mut self, now: Now) {
        let epoch = self.group.as_ref().and_then(|state| state.serving_epoch());
        if epoch != self.strong.primary.epoch {
            self.strong.primary = Primary { epoch, stage_since: now.mono, ..Primary::default() };
            self.on_shard_role(now);
        }
        if self.strong.commit != Commit::Reached {
            self.update_committed_state();
        }
    }

    fn on_shard_role(&mut self, now: Now) {
        self.end_export();
        for name in self.slot_jobs.active().map(|job| job.name).collect::<Vec<_>>() {
            self.slot_jobs.finish(name, Err(NEW_PRIMARY.into()), now.wall);
        }
        if let Some(job) =
            self.strong.state().and_then(|it| it.job.clone()).filter(|_| self.is_serving_group())
        {
            sometimes!("shard: new primary finds a job");
            let name = NodeId::draw(|| self.random());
            self.list_job(name, &job, now);
        }
        self.check_shard();
        self.update_committed_state();
        members::update_recognition(self, now);
        // An inherited export is aborted before any write. So a repair knows that a sealed copy is not older than the source's.
        self.advance_shard_jobs(now);
    }

    fn update_committed_state(&mut self) {
        let Some(member) = self.group.as_ref().filter(|state| state.data == Data::Current) else { return };
        let strong = &mut self.strong;
        if strong.commit == Commit::Unplaced && self.effects.is_empty() && !self.effects.is_within_batch() {
            strong.commit = Commit::At(self.replication.stream.offset());
        }
        if matches!(strong.commit, Commit::At(offset) if offset <= member.committed()) {
            strong.commit = Commit::Reached;
            strong.set_committed(strong.state.clone(), member.is_serving());
            self.check_shard();
        }
    }

    /// Decides whether the primary serves its slots. Call it when the role, the state or the hints have changed.
    pub(super) fn check_shard(&mut self) {
        let state = self.strong.state().filter(|state| self.is_serving_group() && state.obstacle().is_none());
        let is_suspect = state.is_some_and(|state| self.is_forced() || self.is_contradicted(state));
        (self.strong.primary.serves, self.strong.primary.is_suspect) = (
            state.is_some() && !is_suspect && self.strong.primary.recognition == Recognition::Granted,
            is_suspect,
        );
        if !self.strong.primary.serves {
            self.end_export();
        }
        self.slot_jobs.has_news = true;
    }

    fn is_contradicted(&self, state: &ShardState) -> bool {
        let map = self.strong.hints().filter(|hints| hints.shard == state.id).map(Hints::map);
        map.is_some_and(|map| map.removed.contains(&state.id) || state.is_contradicted_by(map))
    }

    pub(super) fn is_forced(&self) -> bool {
        self.strong.state().is_some_and(|state| state.group != self.group_id())
            && !injected!("serves-after-force")
    }

    pub(super) fn group_id(&self) -> String {
        self.group.as_ref().and_then(|state| state.group.id()).map(|id| id.to_string()).unwrap_or_default()
    }

    /// `group-timeout`. All times of a strong cluster are parts or multiples of it.
    pub fn shard_timeout(&self) -> Duration {
        Duration::from_millis(self.config.group.timeout_ms)
    }
}

/// Files.
#[doc(hidden)]
impl Engine {
    /// A snapshot begins. Data that no longer follow a shard's log are saved as plain data. So a group that is formed
    /// of a copy never takes itself for that shard.
    pub(crate) fn begin_saving_shard_state(&mut self) {
        let is_saved = (self.has_group_log() || self.follows_outsider()) && !injected!("state-not-in-base");
        self.strong.saving = self.strong.state.clone().filter(|_| is_saved);
    }

    /// Takes the value of the AUX field.
    pub fn load_shard_state(&mut self, text: &[u8]) -> Result<(), String> {
        let state: ShardState =
            String::from_utf8_lossy(text).parse().map_err(|why| format!("the shard's state is {why}"))?;
        self.check_parameter(Some(&state))?;
        if !self.has_group_log() && !state.hidden().is_empty() {
            warn!(
                "These data are of a shard that was moving the slots {}. Their keys may be incomplete or outdated.",
                slots_text(&state.hidden())
            );
        }
        if self.is_loading_beside() {
            self.strong.incoming = Some(Rc::new(state));
        } else if self.strong.state.is_none() || !injected!("state-survives-rollback") {
            self.set_shard_state(Some(Rc::new(state)));
        }
        Ok(())
    }

    /// The data are dropped, or replaced by those that were loaded beside them.
    pub(in crate::roles) fn replace_shard_state(&mut self) {
        if !injected!("state-survives-rollback") {
            let incoming = self.strong.incoming.take();
            self.set_shard_state(incoming);
        }
    }

    /// Forgets what an earlier load beside the data has left.
    pub(in crate::roles) fn forget_incoming_shard_state(&mut self) {
        self.strong.incoming = None;
    }
}
