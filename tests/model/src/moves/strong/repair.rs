//! A shard forgets committed entries or is lost, and `seawall cluster repair` runs. It may stop after any step.

use seawall_ha::cluster::NodeId;
use seawall_ha::shard::repair::{Assignment, plan};
use seawall_ha::shard::{Move, Record, Request, ShardState, Stage, Step};

use super::cluster::Cluster;
use super::shard::{Entry, FIRST_KEYS, Keys, Shard, id_of, keys_in, number_of};
use crate::moves::interned::{Interned, remembered};
use crate::moves::search::{Checked, demand, fingerprint};

#[derive(Clone, Hash, Default)]
pub struct Repair {
    /// A shard, and the end of the log at one of its members that gets no more entries.
    behind: Option<(usize, Entry)>,
    pub is_damaged: bool,
    /// Whether a step has been carried out since the last damage. What is lost from then on is lost by the repair.
    has_begun: bool,
    /// The steps that the tool has not sent yet.
    steps: Vec<Interned<Assignment>>,
}

#[derive(Clone, Copy, Debug)]
pub enum Event {
    MemberFallsBehind,
    /// GROUP FORCE at that member.
    Force,
    Lose,
    /// The tool starts, and ends any earlier run.
    Plan,
    Settle,
}

impl Event {
    pub fn is_progress(self) -> bool {
        matches!(self, Event::Plan | Event::Settle)
    }
}

impl Cluster {
    pub fn repair_events(&self, at: usize) -> impl Iterator<Item = Event> {
        let Repair { behind, is_damaged, steps, .. } = &self.repair;
        // The tool reads committed states. A source records `Done` as soon as it has the reply to TAKE.
        let is_at_rest = |it: &Shard| {
            it.primary.source.next(&it.committed.state, &it.committed.state)
                != Some(Step::Record(Record::Done))
        };
        let is_committed = self.living().all(|shard| shard.tail.is_empty() && is_at_rest(shard));
        let events = [
            (self.left.forces > 0 && behind.is_none()).then_some(Event::MemberFallsBehind),
            behind.filter(|(shard, _)| *shard == at).map(|_| Event::Force),
            (self.left.lost_shards > 0).then_some(Event::Lose),
            (*is_damaged && is_committed).then_some(Event::Plan),
            steps.first().filter(|step| number_of(step.shard) == at).map(|_| Event::Settle),
        ];
        events.into_iter().flatten()
    }

    pub fn on_repair_event(&mut self, at: usize, event: Event) -> Checked {
        match event {
            Event::MemberFallsBehind => self.repair.behind = Some((at, self.shards[at].end())),
            Event::Force => self.force(at),
            Event::Lose => self.lose(at),
            Event::Plan => return self.plan(),
            Event::Settle => self.settle(at),
        }
        Ok(())
    }

    pub fn forget_unneeded_revisions(&mut self) {
        for (number, shard) in self.shards.iter_mut().enumerate() {
            shard.has_changed &= self.repair.steps.iter().any(|step| number_of(step.shard) == number);
        }
    }

    fn force(&mut self, at: usize) {
        let Some((_, entry)) = self.repair.behind else { return };
        self.damage(at);
        self.shards[at].committed = entry.after(&Record::Forced);
        self.left.forces -= 1;
    }

    fn lose(&mut self, at: usize) {
        self.damage(at);
        self.shards[at].is_lost = true;
        self.left.lost_shards -= 1;
    }

    fn damage(&mut self, at: usize) {
        self.depose(at);
        // The connections of imports have ended, and no version would refuse their requests.
        self.sent.retain(|it| it.target() != at || matches!(it.request, Some(Request::Take | Request::Drop)));
        self.repair = Repair { is_damaged: true, ..Repair::default() };
    }

    /// The repair must keep each write that is in a complete copy, and report a slot of which there is none.
    fn plan(&mut self) -> Checked {
        let Some((steps, reported)) = self.planned() else { return Ok(()) };
        self.repair.steps.clone_from(steps);
        self.silence_lost_shards();
        self.shards.iter_mut().for_each(|shard| shard.has_changed = false);
        if self.repair.has_begun {
            return Ok(());
        }
        let kept = self.living().fold(0, |all, shard| all | self.complete_keys(shard.committed));
        let lost = self.acknowledged & !kept;
        self.acknowledged &= kept;
        demand(FIRST_KEYS & lost & !reported == 0, "a repair does not report a slot that is lost")
    }

    /// An operator gives a shard up long after its last request and its last reply.
    fn silence_lost_shards(&mut self) {
        let lost = self.lost_shards();
        self.sent.retain(|it| !lost.contains(&it.moved.source));
        lost.into_iter().for_each(|id| self.calls_to(number_of(id)).for_each(|call| call.reply_after = None));
    }

    fn lost_shards(&self) -> Vec<NodeId> {
        (0..self.shards.len()).filter(|it| self.shards[*it].is_lost).map(id_of).collect()
    }

    fn complete_keys(&self, Entry { state, keys }: Entry) -> Keys {
        let is_sealed =
            |moved: &&Move| self.living().any(|it| it.committed.state.move_at(Stage::Sealed) == Some(moved));
        // The copy of a source is about to be deleted if a sound target has taken the slots.
        let is_sound = |shard: &Shard| !shard.is_lost && !shard.committed.state.needs_repair;
        let taken = state.move_at(Stage::Given).filter(|it| {
            !state.needs_repair && is_sound(&self.shards[number_of(it.target)]) && !is_sealed(it)
        });
        keys & !state.move_at(Stage::Importing).or(taken).map_or(0, |moved| keys_in(&moved.slots))
    }

    /// The steps, and the slots that are reported as lost.
    fn planned(&self) -> &'static Option<(Vec<Interned<Assignment>>, Keys)> {
        let states: Vec<_> = self.living().map(|shard| shard.committed.state).collect();
        remembered(fingerprint(&states), || {
            let states: Vec<_> = states.iter().map(|state| ShardState::clone(state)).collect();
            let plan = plan(&states, &self.lost_shards()).ok()?;
            Some((plan.steps.into_iter().map(Interned::new).collect(), keys_in(&plan.lost)))
        })
    }

    /// The step is committed at once. One that a failover undoes is like one that was never sent.
    fn settle(&mut self, at: usize) {
        let (step, shard) = (self.repair.steps.remove(0), &mut self.shards[at]);
        let state =
            ShardState { revision: shard.has_changed.into(), ..ShardState::clone(&shard.end().state) };
        let Ok(record) = step.record(&state, String::new()) else { return self.repair.steps.clear() };
        shard.record(&record);
        (0..shard.tail.len()).for_each(|_| self.commit(at));
        self.repair.has_begun = true;
    }
}
