//! Elections: for each epoch of a group, at most one sentinel gets the votes to do a failover.
//!
//! A vote is on disk before it is sent. So is the epoch of an election before others are asked for votes. A
//! sentinel votes for itself when it begins an election.

use std::time::Duration;

use seawall_base::time::Monotonic;

use super::common::Common;
use super::crash::Moment;
use super::events::Level;
use super::group::{Answer, Failover, Group, Member, Request, Stage, Subject, Vote};
use super::saves::Change;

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

impl Group {
    /// Begins a failover if the primary is down and the others can be asked for votes.
    pub fn consider_failover(&mut self, common: &mut Common, now: Monotonic) {
        if self.down_since.is_none() || self.failover.is_some() || common.saves.failure.is_some() {
            return;
        }
        if self.shares_id(now) {
            // The votes for one of the two would count for both.
            return;
        }
        if now < self.next_attempt {
            return common.wake(self.next_attempt);
        }
        if self.reachable_sentinels() < self.votes_needed() {
            self.next_attempt = now + REUNION;
        } else if self.has_replica_to_promote() && !self.is_standby() || self.successor().is_some() {
            self.begin_failover(common, None, now);
        }
    }

    /// Sentinels often notice a failure at the same moment. The one with the lowest id begins, and each other
    /// gives those before it a little time. So votes are rarely split.
    pub fn wait_for_turn(&mut self, common: &mut Common, now: Monotonic) {
        self.next_attempt = self.next_attempt.max(now + TURN * self.sentinels_before(common));
    }

    /// The number of sentinels that may begin an election before this one.
    fn sentinels_before(&self, common: &Common) -> u32 {
        let goes_first = |(id, member): &(&String, &Member)| **id < common.id && member.down_since.is_none();
        if common.faults.acts_in_step { 0 } else { self.members.iter().filter(goes_first).count() as u32 }
    }

    /// Begins a failover in a new epoch. An operator's request needs votes only if it is `COORDINATED`.
    pub fn begin_failover(&mut self, common: &mut Common, request: Option<Request>, now: Monotonic) {
        let epoch = common.begin_epoch(self.vote.epoch, now);
        self.vote = Vote { epoch, leader: Some(common.id.clone()) };
        let change = common.changed();
        self.voted = change;
        let needs_votes = matches!(request, None | Some(Request::Coordinated));
        let stage = if needs_votes { Stage::Election { is_asked: false } } else { Stage::Selection };
        self.failover = Some(Failover { epoch, change, stage, since: now, request, replaced: None });
        self.tell_text(common, Level::Warning, "+new-epoch", epoch.to_string());
        self.tell(common, Level::Warning, "+try-failover", Subject::Primary, "");
        if needs_votes {
            let vote = format!("{} {epoch}", common.id);
            self.tell_text(common, Level::Warning, "+vote-for-leader", vote);
        } else {
            self.tell(common, Level::Warning, "+elected-leader", Subject::Primary, "");
            self.begin_selection(common, now);
        }
    }

    /// Continues an election: asks for votes once the epoch is on disk, and counts them.
    pub fn continue_election(&mut self, common: &mut Common, now: Monotonic) {
        let Some(Failover { epoch, change, stage: Stage::Election { is_asked }, since, .. }) = self.failover
        else {
            return;
        };
        if common.saves.has_refused(change) {
            return self.lose_election(common, now);
        }
        if !common.saves.has(change) {
            return;
        }
        if !is_asked {
            self.members.values_mut().for_each(|member| member.asked_at = None);
            self.set_stage(Stage::Election { is_asked: true }, since);
        }
        let epoch = if common.faults.takes_later_votes { common.epoch } else { epoch };
        match self.tally(common, epoch) {
            Tally::Won => {
                self.lost_elections = 0;
                self.explain_election(common, epoch, true, now);
                self.tell(common, Level::Warning, "+elected-leader", Subject::Primary, "");
                common.crash_if_told(Moment::Election);
                self.begin_selection(common, now);
            }
            Tally::Lost => self.lose_election(common, now),
            Tally::Open if now - since > common.periods.election.min(self.options.failover_timeout) => {
                self.lose_election(common, now);
            }
            Tally::Open => self.ask_sentinels(common, Some(epoch), now),
        }
    }

    /// Counts the votes of this epoch, with this sentinel's own.
    fn tally(&self, common: &Common, epoch: u64) -> Tally {
        let needed = self.votes_needed();
        let given =
            |answer: &Answer| answer.vote.epoch == epoch && answer.vote.leader.as_ref() == Some(&common.id);
        let answers = || self.members.values().filter_map(|member| member.answer.as_ref());
        let won = 1 + answers().filter(|answer| given(answer)).count();
        // The vote of a sentinel that is down will not come in time. One that has just started may have voted in
        // this epoch without knowing for which sentinel.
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

    fn lose_election(&mut self, common: &mut Common, now: Monotonic) {
        self.explain_election(common, self.vote.epoch, false, now);
        self.tell(common, Level::Warning, "-failover-abort-not-elected", Subject::Primary, "");
        // Votes were split, because requests took longer than a turn. So turns become longer with each failure.
        let turn = self.retry_pause();
        self.retry_later(common, now);
        self.next_attempt = self.next_attempt + turn * self.sentinels_before(common);
    }

    fn retry_pause(&self) -> Duration {
        RETRY * 2u32.pow(self.lost_elections.min(DOUBLINGS_MAX))
    }

    /// Ends the failover without success. The next attempt comes after a while that grows with each failure.
    pub fn retry_later(&mut self, common: &mut Common, now: Monotonic) {
        let pause = self.retry_pause();
        self.lost_elections += 1;
        // If this sentinel has voted for another one meanwhile, that one still has its time.
        let spread = if common.faults.acts_in_step { Duration::ZERO } else { common.random_below(pause / 2) };
        self.next_attempt = self.next_attempt.max(now + pause + spread);
        self.failover = None;
    }

    /// Another sentinel asks for this sentinel's vote. Returns the last vote, which may only be sent when the
    /// returned change is on disk.
    pub fn vote(
        &mut self,
        common: &mut Common,
        epoch: u64,
        candidate: &str,
        now: Monotonic,
    ) -> (Vote, Change) {
        self.listen(common, now);
        if !common.is_plausible(epoch) {
            return (self.vote.clone(), self.voted);
        }
        let may_vote = !self.is_careful;
        if epoch > common.epoch {
            common.epoch = epoch;
            common.changed();
            self.tell_text(common, Level::Warning, "+new-epoch", epoch.to_string());
        }
        // Elections of other groups may have raised the current epoch meanwhile, so that does not matter.
        if may_vote && epoch > self.vote.epoch && epoch > self.config_epoch {
            let pause = self.pause_for(common, candidate, now);
            self.next_attempt = self.next_attempt.max(now + pause);
            self.vote = Vote { epoch, leader: Some(candidate.to_owned()) };
            self.voted = common.changed();
            self.tell_text(common, Level::Warning, "+vote-for-leader", format!("{candidate} {epoch}"));
            self.explain_vote(common, candidate, epoch, now);
        }
        (self.vote.clone(), if common.faults.votes_before_save { 0 } else { self.voted })
    }

    /// How long a candidate that gets this sentinel's vote has time for its failover. If it has failed before, it
    /// gets less: Redis's sentinels may try forever, since they find no good replica after a long TILT.
    fn pause_for(&self, common: &mut Common, candidate: &str, now: Monotonic) -> Duration {
        let is_same = self.vote.leader.as_deref() == Some(candidate);
        if is_same && self.vote.epoch > self.config_epoch && now < self.next_attempt {
            return SECOND_TRY;
        }
        common.periods.election + common.random_below(RETRY)
    }

    /// After a start, this sentinel may have an old file. So it listens before it votes, and counts every epoch that
    /// it hears of meanwhile as one in which it has voted.
    pub fn listen(&mut self, common: &Common, now: Monotonic) {
        if !self.is_careful {
            return;
        }
        let heard = self.members.values().filter(|member| member.heard_at > common.started).count();
        self.is_careful = now - common.started < CAREFUL && 2 * (heard + 1) <= self.members.len() + 1;
        if common.epoch > self.vote.epoch {
            self.vote = Vote { epoch: common.epoch, leader: None };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sentinel::address::Address;
    use crate::sentinel::group::Options;
    use crate::sentinel::settings::Settings;

    /// The time in milliseconds.
    fn at(ms: u64) -> Monotonic {
        Monotonic(ms * 1_000_000)
    }

    /// The sentinel with this id, which monitors a group together with the others of `a` to `e`.
    fn sentinel(id: &str) -> (Common, Group) {
        let mut common = Common::new(id.to_owned(), Settings::default(), 1, at(0));
        let options = Options::new(&common.periods, 3);
        let mut group = Group::new(&mut common, "main", Address::new("127.0.0.1", 1), options, at(0));
        for other in ["a", "b", "c", "d", "e"].into_iter().filter(|other| *other != id) {
            group.members.insert(other.into(), Member::new(at(0)));
        }
        (common, group)
    }

    #[test]
    fn an_election_is_lost_as_soon_as_only_sentinels_that_are_down_could_still_vote() {
        let (common, mut group) = sentinel("a");
        for id in ["d", "e"] {
            group.members.get_mut(id).unwrap().down_since = Some(at(0));
        }
        let mut tally_with = |id: &str, leader: Option<&str>| {
            let vote = Vote { epoch: 1, leader: leader.map(str::to_owned) };
            group.members.get_mut(id).unwrap().answer =
                Some(Answer { at: at(0), down_since: Some(at(0)), vote });
            group.tally(&common, 1)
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
                let (mut common, mut group) = sentinel(id);
                group.lost_elections = lost;
                group.begin_failover(&mut common, None, at(0));
                group.lose_election(&mut common, at(0));
                group.next_attempt
            };
            let apart = Duration::from_millis(500 << lost);
            assert!(next("b") - next("a") >= apart && next("c") - next("b") >= apart, "after {lost}");
        }
    }

    #[test]
    fn a_candidate_that_loses_leaves_time_to_the_one_that_it_has_voted_for() {
        let (mut common, mut group) = sentinel("a");
        group.is_careful = false;
        group.begin_failover(&mut common, None, at(0));
        group.vote(&mut common, 2, "b", at(0));
        group.lose_election(&mut common, at(100));
        assert!(group.next_attempt >= at(10_000));
    }
}
