//! Gives the core its inputs and timeouts, and turns its effects into those of the node.
//!
//! T is `group-timeout`. No promise rests on these times. They only decide how soon a failure is mended.

use bytes::Bytes;
use seawall_base::time::Monotonic;
use tracing::{info, warn};

use super::lag::Lag;
use super::membership::DiskId;
use super::raft::{self, Body, Input, Loss, Message};
use super::state::{Effect, Group};
use super::timers::Seen;

/// Inputs from the engine.
impl Group {
    /// Commands have had these effects. Only a primary may call it.
    pub fn propose(&mut self, effects: Bytes, now: Monotonic) {
        self.step(Input::Propose(effects), now);
    }

    /// Output waits for this round.
    pub fn confirm(&mut self, round: u64, now: Monotonic) {
        if self.raft().is_some_and(|raft| round >= raft.next_round()) {
            self.step(Input::Confirm, now);
        }
    }

    /// Hands the role of primary to this member when all earlier output is confirmed. `None` gives that up.
    pub fn hand_over(&mut self, to: Option<DiskId>, now: Monotonic) {
        self.step(Input::HandOver(to), now);
    }

    /// Does what is due, and sends what has collected. Returns when it has to be called again at the latest.
    pub fn advance(&mut self, now: Monotonic) -> Monotonic {
        self.measure_lags(now);
        let obstacles = self.obstacles_of(self.disk());
        if std::mem::replace(&mut self.timers.obstacles, obstacles) != obstacles || now >= self.timers.tick_at
        {
            self.timers.tick_at = now + self.settings.timeout / 20;
            self.tick(now);
        }
        self.flush(now);
        let deadlines = [self.advance_heartbeat(now), self.advance_election(now)];
        self.begin_save(now);
        deadlines.into_iter().flatten().fold(self.timers.tick_at, Monotonic::min)
    }

    /// A round begins with a message to each follower that is heard.
    fn flush(&mut self, now: Monotonic) {
        let Some((round, commit)) = self.raft().map(|raft| (raft.next_round(), raft.commit())) else {
            return;
        };
        self.step(Input::Flush, now);
        if self.raft().is_some_and(|raft| raft.next_round() > round) {
            self.timers.heartbeats.on_round(commit, now);
        }
    }

    fn tick(&mut self, now: Monotonic) {
        self.check_phase(now);
        self.check_followers(now);
        self.check_clock();
        self.check_disks(now);
        self.check_comparison(now);
        self.check_repair(now);
        self.change_membership(now);
        self.save_commit(now);
        self.keep_links(now);
        self.report_problem(now);
    }
}

/// The core.
impl Group {
    pub(super) fn step(&mut self, input: Input, now: Monotonic) {
        let Some(raft) = &mut self.raft else { return };
        for effect in raft.step(input) {
            self.execute(effect, now);
        }
        self.follow_role(now);
    }

    fn execute(&mut self, effect: raft::Effect, now: Monotonic) {
        match effect {
            raft::Effect::Send(to, message) => self.send(to, &message),
            raft::Effect::Save(ballot) => {
                self.state.ballot = ballot;
                self.saves.note();
            }
            raft::Effect::Write(bytes) => self.unwritten.push(bytes),
            raft::Effect::Read(disk, from) => self.effects.push(Effect::Read(disk, from)),
            raft::Effect::Truncate(offset) => self.effects.push(Effect::Truncate(offset)),
            raft::Effect::Fetch(from) => self.begin_fetch(from),
            // `on_fetched` tells the node.
            raft::Effect::Install(_) => {}
            raft::Effect::Stop(Loss::Own) => {
                self.on_damage("its log lacks entries that it has acknowledged".into(), now)
            }
            raft::Effect::Stop(Loss::AtPrimary) => self.on_loss_at_primary(now),
        }
    }

    pub(super) fn on_message(&mut self, from: DiskId, message: Message, now: Monotonic) {
        if let Body::Append(append) = &message.body
            && message.epoch >= self.state.ballot.epoch
            && self.timers.told_commit.replace(append.commit).is_none()
        {
            self.timers.applying = Lag::late_for(append.commit, now);
        }
        match message.body {
            _ if self.contradicts_forgotten(&message) => return,
            Body::AskPreVote(_) if self.state.is_replaced => return,
            // A primary that stands for election has stepped down.
            Body::AskPreVote(_) if self.timers.seen.primary == Some(from) => {
                self.step(Input::Lost(from), now)
            }
            Body::Append(_) | Body::Appended(_) if message.epoch >= self.state.ballot.epoch => {
                self.timers.heard_at.insert(from, now);
            }
            _ => {}
        }
        self.step(Input::Message(from, message), now);
    }

    /// A long message delays all heartbeats behind it. Its bytes show as well that the primary lives.
    pub(super) fn on_part_of_message(&mut self, from: DiskId, now: Monotonic) {
        if self.timers.seen.primary != Some(from) || self.faults.waits_for_whole_message {
            return;
        }
        self.timers.heard_at.insert(from, now);
        if now - self.timers.receiving_at >= self.settings.timeout / 10 {
            self.timers.receiving_at = now;
            self.step(Input::Receiving, now);
        }
    }
}

/// Timeouts.
impl Group {
    fn advance_heartbeat(&mut self, now: Monotonic) -> Option<Monotonic> {
        let commit = self.raft().filter(|raft| raft.is_primary())?.commit();
        let period = self.settings.timeout / 10;
        let due = self.timers.heartbeats.due_at(commit, period);
        if now < due {
            return Some(due);
        }
        self.timers.heartbeats.on_sent(commit, now);
        self.step(Input::Heartbeat, now);
        Some(now + period)
    }

    fn check_followers(&mut self, now: Monotonic) {
        let followers =
            self.raft.iter().flat_map(|raft| raft.followers()).filter(|follower| follower.is_heard);
        let is_silent =
            |disk: &DiskId| now - *self.timers.heard_at.entry(*disk).or_insert(now) > self.settings.timeout;
        let silent: Vec<DiskId> = followers.map(|follower| follower.disk).filter(is_silent).collect();
        silent.into_iter().for_each(|disk| self.step(Input::Lost(disk), now));
    }

    /// Heartbeats are sent by the thread that runs the commands.
    fn explain_silence(&self, now: Monotonic) {
        let silence = now - self.timers.heartbeats.sent_at.max(self.timers.primary_since);
        if silence > self.settings.timeout {
            warn!(
                "This primary has sent no heartbeat for {:.1} s, which is more than group-timeout. A command has run \
                 that long (see SLOWLOG), or the process was stopped. Such a command needs a higher group-timeout.",
                silence.as_secs_f64()
            );
        }
    }

    /// Sets the timers for the core's present role.
    pub(super) fn follow_role(&mut self, now: Monotonic) {
        let of = |raft: &raft::Raft| Seen {
            ballot: raft.ballot(),
            primary: raft.primary(),
            candidacy: raft.candidacy(),
        };
        let seen = self.raft().map(of).unwrap_or_default();
        let before = std::mem::replace(&mut self.timers.seen, seen);
        if (seen.primary, seen.ballot.epoch) != (before.primary, before.ballot.epoch) {
            self.on_primary_changed(before, now);
        }
        if seen.primary.is_some() || self.raft.is_none() {
            (self.timers.campaign_at, self.timers.candidacies) = (None, 0);
        } else if seen != before || self.timers.campaign_at.is_none() {
            self.timers.campaign_at = Some(now + self.campaign_delay(before, now));
        }
    }

    fn on_primary_changed(&mut self, before: Seen, now: Monotonic) {
        let primary = self.timers.seen.primary;
        if before.primary == Some(self.disk()) {
            self.explain_silence(now);
        }
        (self.timers.primary_since, self.timers.hello_at, self.timers.tick_at) = (now, now, now);
        self.comparing.on_primary_changed();
        self.log_primary(before);
        if let Some(lost) = before.primary {
            (self.timers.alone_since, self.timers.last_primary) = (now, before.primary);
            let heard_at = self.timers.heard_at.get(&lost).copied().unwrap_or(now);
            self.timers.outage.get_or_insert((lost, heard_at, now));
        }
        self.timers.heard_at.retain(|disk, _| Some(*disk) == primary);
    }

    fn log_primary(&self, before: Seen) {
        let epoch = self.timers.seen.ballot.epoch;
        match (before.primary, self.timers.seen.primary) {
            (_, Some(new)) if new == self.disk() => info!("Elected as the primary of epoch {epoch}."),
            (_, Some(new)) => info!("Following {}, the primary of epoch {epoch}.", self.name_of(new)),
            (_, None) if self.raft.is_none() => {}
            (Some(old), None) if epoch > before.ballot.epoch => {
                info!("{} is no longer the primary: epoch {epoch} has begun.", self.name_of(old))
            }
            (Some(old), None) if old == self.disk() => {
                info!("Stepping down: no majority of the voters answers.")
            }
            (Some(old), None) => info!("The primary {} does not answer.", self.name_of(old)),
            (None, None) => {}
        }
    }
}
