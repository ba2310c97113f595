//! Elections: for each epoch of a group, at most one sentinel gets the votes to do a failover.
//!
//! A vote is on disk before it is sent. So is the epoch of an election before others are asked for votes. A
//! sentinel votes for itself when it begins an election.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::Sentinel;
use super::address::Address;
use super::context::Context;
use super::crash::Moment;
use super::events::Level;
use super::group::{Answer, Group, Member, Subject, Vote};
use super::saves::{Change, NO_CHANGE};
use super::selection::Named;
use super::stage::{Failover, Request, Stage};

/// The shortest wait after an election without a winner. It doubles each time, and a random time is added.
const RETRY: Duration = Duration::from_secs(1);
/// After a partition, the other sentinels may be back before the connection to the primary is.
const REUNION: Duration = Duration::from_secs(2);
/// How long a sentinel waits for each one that may begin an election before it.
const TURN: Duration = Duration::from_millis(30);
/// The wait is not doubled more often than this.
const DOUBLINGS_MAX: u32 = 5;
/// How long a sentinel that has failed before has time for its next failover.
const SECOND_TRY: Duration = Duration::from_secs(2);
/// How long a sentinel listens after a start before it votes. It votes earlier if it has heard of the present
/// epochs from a majority.
const CAREFUL: Duration = Duration::from_secs(5);

/// The state of an election.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Tally {
    /// This sentinel has won.
    Won,
    /// This sentinel cannot win any more.
    Lost,
    /// Votes are missing.
    Open,
}

/// A vote that another sentinel may get.
#[derive(Clone, Debug)]
pub struct Ballot {
    /// The last vote. It need not be for the sentinel that has asked.
    pub vote: Vote,
    /// The vote must not be sent before this change is on disk.
    pub change: Change,
}

/// The reply to SENTINEL IS-MASTER-DOWN-BY-ADDR.
#[derive(Clone, Debug, Default)]
pub struct Opinion {
    /// Whether this sentinel considers the primary down.
    pub is_down: bool,
    /// `None` if no vote was requested, or no group has this primary.
    pub ballot: Option<Ballot>,
}

impl Sentinel {
    /// Another sentinel asks whether the primary at this address is down. With a `candidate`, it also asks
    /// for a vote in this epoch.
    pub fn on_is_down(
        &mut self,
        primary: &Address,
        epoch: u64,
        candidate: Option<&str>,
        now: Monotonic,
    ) -> Opinion {
        let now = self.time(now);
        let context = &mut self.context;
        let group = self.groups.values_mut().find(|group| group.primary().address.is_same(primary));
        let Some(group) = group else { return Opinion::default() };
        let is_down = group.primary().down_since.is_some() && !context.tilt.is_on();
        let ballot = candidate.map(|candidate| group.on_vote_request(context, epoch, candidate, now));
        group.check_invariants(context);
        Opinion { is_down, ballot }
    }
}

impl Group {
    /// Begins a failover if the primary is down and the others can be asked for votes.
    pub(super) fn consider_failover(&mut self, context: &mut Context, now: Monotonic) {
        if self.down_since.is_none() || self.failover.is_some() || context.saves.failure.is_some() {
            return;
        }
        if self.shares_id(now) {
            // The votes for one of the two would count for both.
            return;
        }
        if now < self.next_attempt {
            return context.wake(self.next_attempt);
        }
        if self.reachable_sentinels() < self.votes_needed() {
            self.next_attempt = now + REUNION;
            sometimes!("sentinel: too few sentinels for an election");
        } else if self.has_server_to_promote(now) {
            self.begin_failover(context, None, now);
        }
    }

    /// Whether an election can lead to a primary.
    pub(super) fn has_server_to_promote(&self, now: Monotonic) -> bool {
        match self.state_of_primary(now) {
            Named::Standby => false,
            // The first attempt has told why. Further ones would only lengthen the pause before one that can succeed.
            _ if self.lost_elections > 0 && self.would_give_up(now) => false,
            Named::Follows(_) | Named::Orphaned => true,
            _ => self.replicas().any(|(_, server)| server.is_reachable() && server.info.priority > 0),
        }
    }

    /// Sentinels often notice a failure at the same moment. The one with the lowest id begins, and each other
    /// gives those before it a little time. So votes are rarely split.
    pub(super) fn wait_for_turn(&mut self, context: &mut Context, now: Monotonic) {
        self.next_attempt = self.next_attempt.max(now + TURN * self.sentinels_before(context));
    }

    /// The number of sentinels that may begin an election before this one.
    fn sentinels_before(&self, context: &Context) -> u32 {
        let goes_first = |(id, member): &(&String, &Member)| **id < context.id && member.down_since.is_none();
        if context.faults.acts_in_step { 0 } else { self.members.iter().filter(goes_first).count() as u32 }
    }

    /// Begins a failover in a new epoch. An operator's request needs votes only if it is `COORDINATED`.
    pub(super) fn begin_failover(&mut self, context: &mut Context, request: Option<Request>, now: Monotonic) {
        debug_assert!(self.failover.is_none(), "a group has one failover at a time");
        let epoch = context.begin_epoch(self.vote.epoch, now);
        let change = self.cast_vote(context, epoch, context.id.clone());
        sometimes!("sentinel: failover begins");
        let needs_votes = matches!(request, None | Some(Request::Coordinated));
        let stage = if needs_votes { Stage::Election { is_asked: false } } else { Stage::Selection };
        self.failover = Some(Failover { epoch, change, stage, since: now, request, replaced: None });
        self.tell_text(context, Level::Warning, "+new-epoch", epoch.to_string());
        self.tell(context, Level::Warning, "+try-failover", Subject::Primary, "");
        if needs_votes {
            let vote = format!("{} {epoch}", context.id);
            self.tell_text(context, Level::Warning, "+vote-for-leader", vote);
        } else {
            self.tell(context, Level::Warning, "+elected-leader", Subject::Primary, "");
            self.begin_selection(context, now);
        }
    }

    /// Continues an election: asks for votes once the epoch is on disk, and counts them.
    pub(super) fn continue_election(&mut self, context: &mut Context, now: Monotonic) {
        let Some(Failover { epoch, change, stage: Stage::Election { is_asked }, since, .. }) = self.failover
        else {
            return;
        };
        if context.saves.has_refused(change) {
            return self.lose_election(context, now);
        }
        if !context.saves.has(change) {
            return;
        }
        if !is_asked {
            self.members.values_mut().for_each(|member| member.asked_at = None);
            self.set_stage(Stage::Election { is_asked: true }, since);
            sometimes!("sentinel: asks for votes");
        }
        let epoch = if context.faults.takes_later_votes { context.epoch() } else { epoch };
        match self.tally(context, epoch) {
            Tally::Won => {
                self.lost_elections = 0;
                self.explain_election(context, epoch, true, now);
                self.tell(context, Level::Warning, "+elected-leader", Subject::Primary, "");
                context.crash_if_told(Moment::Election);
                sometimes!("sentinel: wins an election");
                self.begin_selection(context, now);
            }
            Tally::Lost => self.lose_election(context, now),
            Tally::Open if now - since > context.periods.election.min(self.options.failover_timeout) => {
                sometimes!("sentinel: election times out");
                self.lose_election(context, now);
            }
            Tally::Open => self.ask_sentinels(context, Some(epoch), now),
        }
    }

    /// Counts the votes of this epoch, with this sentinel's own.
    fn tally(&self, context: &Context, epoch: u64) -> Tally {
        let needed = self.votes_needed();
        let given =
            |answer: &Answer| answer.vote.epoch == epoch && answer.vote.leader.as_ref() == Some(&context.id);
        let answers = || self.members.values().filter_map(|member| member.answer.as_ref());
        let won = 1 + answers().filter(|answer| given(answer)).count();
        // The vote of a sentinel that is down will not come in time. One that has just started may have voted
        // in this epoch without knowing for which sentinel.
        let may_come = |member: &&Member| match &member.answer {
            Some(answer) => answer.vote.epoch < epoch && member.down_since.is_none(),
            None => member.down_since.is_none(),
        };
        let open = self.members.values().filter(may_come).count();
        if won >= needed {
            Tally::Won
        } else if won + open < needed {
            Tally::Lost
        } else {
            Tally::Open
        }
    }

    fn lose_election(&mut self, context: &mut Context, now: Monotonic) {
        self.explain_election(context, self.vote.epoch, false, now);
        sometimes!("sentinel: loses an election");
        self.tell(context, Level::Warning, "-failover-abort-not-elected", Subject::Primary, "");
        // Votes were split, because requests took longer than a turn. So turns become longer with each
        // failure.
        let turn = self.retry_pause();
        self.retry_later(context, now);
        self.next_attempt = self.next_attempt + turn * self.sentinels_before(context);
    }

    fn retry_pause(&self) -> Duration {
        RETRY * 2u32.pow(self.lost_elections.min(DOUBLINGS_MAX))
    }

    /// Ends the failover without success. The next attempt comes after a while that grows with each lost election.
    pub(super) fn retry_later(&mut self, context: &mut Context, now: Monotonic) {
        let pause = self.retry_pause();
        self.lost_elections += 1;
        // If this sentinel has voted for another one meanwhile, that one still has its time.
        let spread =
            if context.faults.acts_in_step { Duration::ZERO } else { context.random_below(pause / 2) };
        self.next_attempt = self.next_attempt.max(now + pause + spread);
        self.failover = None;
    }

    /// Another sentinel asks for this sentinel's vote.
    pub(super) fn on_vote_request(
        &mut self,
        context: &mut Context,
        epoch: u64,
        candidate: &str,
        now: Monotonic,
    ) -> Ballot {
        self.update_careful_start(context, now);
        if !context.is_plausible(epoch) {
            return Ballot { vote: self.vote.clone(), change: self.voted };
        }
        let may_vote = !self.is_careful;
        sometimes!("sentinel: does not vote after its start", !may_vote);
        self.adopt_epoch(context, epoch);
        // Elections of other groups may have raised the current epoch meanwhile, so that does not matter.
        if may_vote && epoch > self.vote.epoch && epoch > self.config_epoch {
            let pause = self.pause_for(context, candidate, now);
            self.next_attempt = self.next_attempt.max(now + pause);
            self.cast_vote(context, epoch, candidate.to_owned());
            self.tell_text(context, Level::Warning, "+vote-for-leader", format!("{candidate} {epoch}"));
            self.explain_vote(context, candidate, epoch, now);
            sometimes!("sentinel: votes");
        }
        let change = if context.faults.votes_before_save { NO_CHANGE } else { self.voted };
        Ballot { vote: self.vote.clone(), change }
    }

    /// Takes over the epoch of another sentinel, if it is higher.
    pub(super) fn adopt_epoch(&self, context: &mut Context, epoch: u64) {
        if epoch > context.epoch() {
            context.raise_epoch(epoch);
            context.changed();
            self.tell_text(context, Level::Warning, "+new-epoch", epoch.to_string());
        }
    }

    /// Votes for the sentinel with this id. Returns the change that saves the vote.
    fn cast_vote(&mut self, context: &mut Context, epoch: u64, leader: String) -> Change {
        // A file can name the last epoch, and no later one can begin then.
        debug_assert!(epoch > self.vote.epoch || epoch == u64::MAX, "one vote in each epoch");
        self.vote = Vote { epoch, leader: Some(leader) };
        self.voted = context.changed();
        self.voted
    }

    /// How long a candidate that gets this sentinel's vote has time for its failover. If it has failed
    /// before, it gets less: Redis's sentinels may try forever, since they find no good replica after a long
    /// TILT.
    fn pause_for(&self, context: &mut Context, candidate: &str, now: Monotonic) -> Duration {
        let is_same = self.vote.leader.as_deref() == Some(candidate);
        if is_same && self.vote.epoch > self.config_epoch && now < self.next_attempt {
            sometimes!("sentinel: votes for a candidate that has failed");
            return SECOND_TRY;
        }
        // The leader's grace period is as long as an election, and begins a little after this vote.
        context.periods.election + RETRY / 2 + context.random_below(RETRY / 2)
    }

    /// After a start, this sentinel may have an old file. So it listens before it votes, and counts every
    /// epoch that it hears of meanwhile as one in which it has voted.
    pub(super) fn update_careful_start(&mut self, context: &Context, now: Monotonic) {
        if !self.is_careful {
            return;
        }
        let heard = self.members.values().filter(|member| member.heard_at > context.started).count();
        self.is_careful = now - context.started < CAREFUL && 2 * (heard + 1) <= self.members.len() + 1;
        if context.epoch() > self.vote.epoch {
            self.vote = Vote { epoch: context.epoch(), leader: None };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sentinel::group::Options;
    use crate::sentinel::settings::Settings;

    /// The time in milliseconds.
    fn at(ms: u64) -> Monotonic {
        Monotonic(ms * 1_000_000)
    }

    /// The sentinel with this id, which monitors a group together with the others of `a` to `e`.
    fn sentinel(id: &str) -> (Context, Group) {
        let mut context = Context::new(id.to_owned(), Settings::default(), 1, at(0));
        let options = Options::new(&context.periods, 3);
        let mut group = Group::new(&mut context, "main", Address::new("127.0.0.1", 1), options, at(0));
        for other in ["a", "b", "c", "d", "e"].into_iter().filter(|other| *other != id) {
            group.members.insert(other.into(), Member::new(at(0)));
        }
        (context, group)
    }

    #[test]
    fn an_election_is_lost_as_soon_as_only_sentinels_that_are_down_could_still_vote() {
        let (context, mut group) = sentinel("a");
        for id in ["d", "e"] {
            group.members.get_mut(id).unwrap().down_since = Some(at(0));
        }
        let mut tally_with = |id: &str, leader: Option<&str>| {
            let vote = Vote { epoch: 1, leader: leader.map(str::to_owned) };
            group.members.get_mut(id).unwrap().answer =
                Some(Answer { at: at(0), down_since: Some(at(0)), vote });
            group.tally(&context, 1)
        };
        assert_eq!(tally_with("b", Some("a")), Tally::Open);
        assert_eq!(tally_with("c", Some("a")), Tally::Won);
        assert_eq!(tally_with("c", Some("c")), Tally::Lost);
        assert_eq!(tally_with("c", None), Tally::Lost);
    }

    #[test]
    fn after_split_votes_sentinels_begin_further_apart_each_time() {
        for lost in 0..4 {
            let next = |id: &str| {
                let (mut context, mut group) = sentinel(id);
                group.lost_elections = lost;
                group.begin_failover(&mut context, None, at(0));
                group.lose_election(&mut context, at(0));
                group.next_attempt
            };
            let apart = Duration::from_millis(500 << lost);
            assert!(next("b") - next("a") >= apart && next("c") - next("b") >= apart, "after {lost}");
        }
    }

    #[test]
    fn a_candidate_that_loses_leaves_time_to_the_one_that_it_has_voted_for() {
        let (mut context, mut group) = sentinel("a");
        group.is_careful = false;
        group.begin_failover(&mut context, None, at(0));
        group.on_vote_request(&mut context, 2, "b", at(0));
        group.lose_election(&mut context, at(100));
        assert!(group.next_attempt >= at(10_000));
    }
}
