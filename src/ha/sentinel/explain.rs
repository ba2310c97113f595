//! What a group's [reports](super::report) say: each decision about a failure, with what led to it.

use std::time::Duration;

use seawall_base::time::{Monotonic, UnixTime};

use super::choice::{Candidate, Standing};
use super::context::Context;
use super::effects::Effect;
use super::events::Level;
use super::group::{Answer, Group};
use super::info::{Info, Role, is_id};
use super::json::json;
use super::link::ServerId;
use super::report::{Decision, Detail, Details, Report, shown};
use super::selection::{InRedis, Presence};
use super::server::Server;
use super::stage::Stage;

/// Sentinels may notice a failure this long after one another. Until then nothing is missing.
const NOTICED_WITHIN: Duration = Duration::from_secs(5);

impl Context {
    /// The wall clock at an earlier time.
    fn wall_at(&self, at: Monotonic, now: Monotonic) -> UnixTime {
        UnixTime(self.wall.0 - (now - at).as_micros() as i64)
    }
}

const OLD_DATA_ADVICE: &str = "a replica that may lack writes is held back, as in Redis. Start the server that has them. \
    To give them up, send SENTINEL FAILOVER NAME TO IP PORT, or SENTINEL SET NAME promote-stale yes to each sentinel";

impl Group {
    /// Reports a decision, logs it and publishes it. One that is already in the present report is only
    /// counted.
    fn explain(
        &mut self,
        context: &mut Context,
        level: Level,
        kind: &'static str,
        text: String,
        details: Details,
        now: Monotonic,
    ) {
        let primary = self.primary().address.clone();
        self.reports.open(&primary, primary.with_port(context.settings.announce_hostnames));
        self.explain_more(context, level, kind, text, details, now);
    }

    /// Like [`Group::explain`], but about the latest report, even if the group has a new primary since.
    fn explain_more(
        &mut self,
        context: &mut Context,
        level: Level,
        kind: &'static str,
        text: String,
        details: Details,
        now: Monotonic,
    ) {
        let decision = Decision { at: context.wall, kind, text, details, repeated: None };
        let mut fields = vec![("group", Detail::from(&*self.name))];
        fields.extend(decision.fields());
        let text = format!("{}: {}", self.name, decision.text);
        if self.reports.add(decision, now) {
            context.out.effects.push(Effect::Report { level, text, message: json(&fields) });
        }
    }

    fn place_of(&self, context: &Context, id: ServerId) -> String {
        let by_name = context.settings.announce_hostnames;
        self.servers.get(&id).map(|server| server.address.with_port(by_name)).unwrap_or_default()
    }

    /// Enough sentinels consider the primary down.
    pub(super) fn explain_down(&mut self, context: &mut Context, agreeing: usize, now: Monotonic) {
        let primary = self.primary();
        let heard_at = context.wall_at(primary.contact.pulse.valid_at, now);
        // A PING may just be under way to a primary that is down for another reason.
        let is_silent =
            |since: Monotonic| primary.info.role != Role::Replica || now - since >= self.options.down_after;
        let reason = if self.is_primary_refused() && !self.has_failed(now) {
            "has restarted with less data than a replica has".to_owned()
        } else if primary.contact.pulse.silent_since().is_some_and(is_silent) {
            match primary.contact.link.trouble.trim_end_matches('.') {
                "" => format!("has not answered since {}", shown(heard_at)),
                trouble => format!("has not answered since {} ({trouble})", shown(heard_at)),
            }
        } else if primary.info.role == Role::Replica {
            "says that it is a replica".to_owned()
        } else {
            "has restarted and does not answer yet".to_owned()
        };
        let place = self.place_of(context, self.primary);
        let quorum = self.options.quorum;
        let sentinels = self.members.len() + 1;
        let text = format!(
            "the primary {place} {reason}. {agreeing} of {sentinels} sentinels consider it down (quorum {quorum})"
        );
        let details =
            vec![("last-reply", shown(heard_at).into()), ("sentinels", self.opinions(context, None, now))];
        self.explain(context, Level::Warning, "down", text, details, now);
        self.reports.note_silence(heard_at);
    }

    /// The fence has begun or ended.
    pub(super) fn explain_fence(&mut self, context: &mut Context, is_begun: bool, now: Monotonic) {
        if is_begun {
            let text = "writes wait at the primary, which is cut off from most sentinels and replicas";
            let details = vec![("sentinels", self.opinions(context, None, now))];
            return self.explain(context, Level::Warning, "fenced", text.to_owned(), details, now);
        }
        let text = "writes no longer wait because of the fence".to_owned();
        self.explain_more(context, Level::Warning, "unfenced", text, Vec::new(), now);
    }

    /// This sentinel has voted for another one.
    pub(super) fn explain_vote(
        &mut self,
        context: &mut Context,
        candidate: &str,
        epoch: u64,
        now: Monotonic,
    ) {
        let text = format!("voted for sentinel {} in epoch {epoch}", self.sentinel(context, candidate));
        self.explain(context, Level::Notice, "voted", text, vec![("epoch", Detail::Number(epoch))], now);
    }

    /// An election of this sentinel has ended.
    pub(super) fn explain_election(
        &mut self,
        context: &mut Context,
        epoch: u64,
        is_won: bool,
        now: Monotonic,
    ) {
        let (kind, level) = if is_won { ("elected", Level::Notice) } else { ("not-elected", Level::Warning) };
        let result = if is_won { "was elected to do the failover" } else { "was not elected" };
        let needed = self.votes_needed();
        let sentinels = self.members.len() + 1;
        let given = self.members.values().filter_map(|member| member.answer.as_ref());
        let won = 1 + given.filter(|answer| answer.vote == self.vote).count();
        let text = format!("this sentinel {result}: {won} of {sentinels} votes so far, {needed} needed");
        let votes = self.opinions(context, Some(epoch), now);
        let details = vec![("epoch", Detail::Number(epoch)), ("sentinels", votes)];
        self.explain(context, level, kind, text, details, now);
    }

    /// Notes votes that have arrived after the election was won.
    pub(super) fn explain_late_votes(&mut self, context: &Context, now: Monotonic) {
        let Some(failover) = &self.failover else { return };
        let epoch = failover.epoch;
        if matches!(failover.stage, Stage::Selection | Stage::Promotion { .. }) {
            let votes = self.opinions(context, Some(epoch), now);
            self.reports.amend("elected", "sentinels", votes);
        }
    }

    /// This replica is about to be promoted.
    pub(super) fn explain_choice(&mut self, context: &mut Context, chosen: ServerId, now: Monotonic) {
        let candidates = self.candidates(now);
        let Some(best) = candidates.iter().find(|candidate| candidate.id == chosen) else { return };
        let doubt = match best.standing {
            Standing::Good => String::new(),
            Standing::Doubtful(doubt) | Standing::Excluded(doubt) => format!(" ({doubt})"),
        };
        let lacks = self
            .known_loss(best)
            .map(|bytes| format!(". It lacks at least {bytes} bytes that the primary had"));
        let text =
            format!("chose replica {}{doubt}{}", self.place_of(context, chosen), lacks.unwrap_or_default());
        let details = vec![("candidates", self.verdicts(context, &candidates, Some(best)))];
        self.explain(context, Level::Notice, "chosen", text, details, now);
    }

    /// No replica can be promoted, or none yet.
    pub(super) fn explain_no_choice(&mut self, context: &mut Context, now: Monotonic) {
        let candidates = self.candidates(now);
        let reasons = candidates.iter().map(|candidate| {
            format!("{}: {}", self.place_of(context, candidate.id), verdict(candidate, None))
        });
        let text = format!("there is no good replica ({})", reasons.collect::<Vec<_>>().join("; "));
        if !self.reports.contains(&text) {
            let details = vec![("candidates", self.verdicts(context, &candidates, None))];
            self.explain(context, Level::Warning, "no-good-replica", text, details, now);
        }
        let is_held_back =
            |it: &Candidate| it.presence != Presence::Down && it.in_redis != InRedis::Promotable;
        if candidates.iter().any(is_held_back) && !self.reports.contains(OLD_DATA_ADVICE) {
            self.explain(context, Level::Warning, "advice", OLD_DATA_ADVICE.to_owned(), Vec::new(), now);
        }
    }

    /// How much more the primary had when it last answered. It may have had even more when it failed.
    fn known_loss(&self, best: &Candidate) -> Option<u64> {
        let primary = &self.primary().info;
        let is_comparable = best.stream == 0 && self.streams.first() == primary.streams.first();
        primary.offset.checked_sub(best.offset).filter(|bytes| is_comparable && *bytes > 0)
    }

    fn verdicts(&self, context: &Context, candidates: &[Candidate], best: Option<&Candidate>) -> Detail {
        let row = |candidate: &Candidate| {
            vec![
                ("replica", self.place_of(context, candidate.id).into()),
                ("offset", Detail::Number(candidate.offset)),
                ("priority", Detail::Number(candidate.priority.into())),
                ("verdict", verdict(candidate, best).into()),
            ]
        };
        Detail::List(candidates.iter().map(row).collect())
    }

    /// The primary is about to be told to hand its role over to a replica.
    pub(super) fn explain_handover(&mut self, context: &mut Context, to: ServerId, now: Monotonic) {
        let old = self.place_of(context, self.primary);
        let new = self.place_of(context, to);
        let text = format!("an operator has requested a failover: {old} is to hand its role over to {new}");
        self.explain(context, Level::Notice, "sent", text, Vec::new(), now);
    }

    /// The primary does not hand its role over.
    pub(super) fn explain_refusal(&mut self, context: &mut Context, reason: &str, now: Monotonic) {
        let old = self.place_of(context, self.primary);
        let text = format!("{old} did not hand its role over: {reason}");
        self.explain(context, Level::Warning, "not-handed-over", text, Vec::new(), now);
    }

    /// A replica was told to become the primary.
    pub(super) fn explain_promotion(&mut self, context: &mut Context, id: ServerId, now: Monotonic) {
        let text = format!("told {} to become the primary", self.place_of(context, id));
        self.explain(context, Level::Notice, "sent", text, Vec::new(), now);
    }

    /// A server has answered when it was told which primary to follow.
    pub(super) fn explain_answer(
        &mut self,
        context: &mut Context,
        id: ServerId,
        refusal: Option<&str>,
        now: Monotonic,
    ) {
        let place = self.place_of(context, id);
        let level = refusal.map_or(Level::Notice, |_| Level::Warning);
        let text = format!("{place} answered: {}", refusal.unwrap_or("OK"));
        self.explain_more(context, level, "answered", text, Vec::new(), now);
    }

    /// A failover has ended without a new primary. `event` is Redis's name for the reason.
    pub(super) fn explain_abort(&mut self, context: &mut Context, event: &str, now: Monotonic) {
        if event == "-failover-abort-no-good-slave" {
            self.explain_no_choice(context, now);
        }
        let reason = match event {
            "-failover-abort-no-good-slave" => "no replica can be promoted",
            "-failover-abort-slave-timeout" => "the chosen replica did not become a primary",
            "-failover-abort-master-is-back" => "the primary is up again",
            "-failover-abort-master-timeout" => "the primary did not hand its role over",
            "-failover-abort-not-saved" => "this sentinel cannot save its state",
            "-failover-abort-later-epoch" => "this sentinel has voted for another one since",
            other => other,
        };
        let text = format!("the failover was aborted: {reason}");
        self.explain(context, Level::Warning, "aborted", text, Vec::new(), now);
    }

    /// The group is about to get a new primary.
    pub(super) fn explain_switch(&mut self, context: &mut Context, to: ServerId, epoch: u64, now: Monotonic) {
        let new = self.place_of(context, to);
        let old = self.place_of(context, self.primary);
        let is_ours = self.failover.is_some();
        let primary = self.primary();
        let silence = now - primary.contact.pulse.valid_at;
        let after =
            primary.down_since.map(|_| format!(", {:.1} s after the last reply", silence.as_secs_f64()));
        let heard_at = primary.down_since.map(|_| context.wall_at(primary.contact.pulse.valid_at, now));
        let by = if is_ours { "" } else { " (another sentinel has led the failover)" };
        let text = format!("{new} is the primary instead of {old}{}{by}", after.unwrap_or_default());
        let details = vec![("epoch", Detail::Number(epoch))];
        self.explain(context, Level::Warning, "new-primary", text, details, now);
        heard_at.into_iter().for_each(|at| self.reports.note_silence(at));
        self.reports.switched(new, epoch, context.wall);
        self.note_stream_of(to);
    }

    /// The servers know a failover only by the replication ID of the new primary.
    fn note_stream_of(&mut self, primary: ServerId) {
        let info = &self.servers[&primary].info;
        if info.role == Role::Primary && !info.streams[0].is_empty() {
            self.reports.note_stream(&info.streams[0]);
        }
    }

    /// All replicas that can be reached follow the new primary, or the time for that is over.
    pub(super) fn explain_end(&mut self, context: &mut Context, now: Monotonic) {
        let primary = &self.primary().address;
        let follows =
            |server: &Server| server.is_reachable() && server.follows(primary) && server.is_linked();
        let missing = self.replicas().filter(|(_, server)| !follows(server));
        let missing: Vec<String> = missing.map(|(id, _)| self.place_of(context, id)).collect();
        let (text, level) = match missing.as_slice() {
            [] => ("all replicas follow the new primary".to_owned(), Level::Notice),
            missing => (format!("not following the new primary yet: {}", missing.join(", ")), Level::Warning),
        };
        self.explain_more(context, level, "finished", text, Vec::new(), now);
    }

    /// Reports once why nothing is done although the primary seems to be down.
    pub(super) fn explain_inaction(&mut self, context: &mut Context, now: Monotonic) {
        if self.failover.is_some() {
            return;
        }
        let Some(since) = self.primary().down_since else { return self.reports.note_calm(now) };
        if now - since < NOTICED_WITHIN {
            return;
        }
        let Some(reason) = self.hindrance(context, now) else { return };
        let text = format!("the primary seems to be down, but there is no failover: {reason}");
        if !self.reports.contains(&text) {
            let details = vec![("sentinels", self.opinions(context, None, now))];
            self.explain(context, Level::Warning, "not-started", text, details, now);
        }
    }

    fn hindrance(&self, context: &Context, now: Monotonic) -> Option<String> {
        let reachable = self.reachable_sentinels();
        let needed = self.votes_needed();
        if !self.has_server_to_promote(now) {
            Some("there is no replica that can be promoted".to_owned())
        } else if context.tilt.is_on() {
            Some("this sentinel was stopped for a while, and only watches (TILT mode)".to_owned())
        } else if reachable < needed {
            let sentinels = self.members.len() + 1;
            Some(format!("of {sentinels} sentinels {needed} are needed, and {reachable} can be reached"))
        } else if self.down_since.is_none() {
            Some("too few other sentinels consider it down".to_owned())
        } else {
            context
                .saves
                .failure
                .as_ref()
                .map(|reason| format!("this sentinel cannot save its state: {reason}"))
        }
    }

    /// A server has answered INFO. If it is the old primary, reports what it had that the new one never got.
    pub(super) fn explain_return(&mut self, context: &mut Context, id: ServerId, now: Monotonic) {
        self.note_stream_of(self.primary);
        if !self.reports.all().next().is_some_and(|report| report.new.is_some() && !report.has_returned) {
            return;
        }
        let old = &self.servers[&id];
        let new = &self.servers[&self.primary];
        let is_old = |report: &&mut Report| id != self.primary && report.old.is_same(&old.address);
        let Some(report) = self.reports.last().filter(is_old) else { return };
        if new.info.role != Role::Primary || !new.has_reported(now) {
            return;
        }
        if let Some(bytes) = unreplicated(&old.info, &new.info) {
            report.lost = Some(report.lost.unwrap_or(0).max(bytes));
        }
        if old.info.role != Role::Replica {
            return;
        }
        report.has_returned = true;
        let (what, level) = match report.lost {
            Some(0) => ("Nothing was lost".to_owned(), Level::Notice),
            Some(bytes) => (format!("At most {bytes} bytes of writes were lost"), Level::Warning),
            None => {
                let what = "It has restarted or made a full resync since, so it is not known what it had not replicated";
                (what.to_owned(), Level::Warning)
            }
        };
        let details = report.lost.map(|bytes| ("lost-bytes-max", Detail::Number(bytes)));
        let text = format!("the old primary {} is back as a replica. {what}", report.old_shown);
        self.explain_more(context, level, "returned", text, details.into_iter().collect(), now);
    }

    /// The primary answers again.
    pub(super) fn explain_recovery(&mut self, context: &mut Context, now: Monotonic) {
        if self.reports.is_open() {
            let text = format!("the primary {} answers again", self.place_of(context, self.primary));
            self.explain(context, Level::Notice, "up", text, Vec::new(), now);
        }
    }

    /// What each sentinel thinks of the primary, and how it voted in this epoch.
    fn opinions(&self, context: &Context, epoch: Option<u64>, now: Monotonic) -> Detail {
        let own = Answer { at: now, down_since: self.primary().down_since, vote: self.vote.clone() };
        let others = self.members.iter().map(|(id, member)| (id, member.answer.as_ref()));
        let all = std::iter::once((&context.id, Some(&own))).chain(others);
        let rows = all.map(|(id, answer)| {
            let since = answer.and_then(|answer| answer.down_since);
            let opinion = match (answer, since) {
                (None, _) => "no answer",
                (_, None) => "up",
                (_, Some(_)) => "down",
            };
            let mut row = vec![("sentinel", self.sentinel(context, id).into()), ("primary", opinion.into())];
            row.extend(since.map(|since| ("since", shown(context.wall_at(since, now)).into())));
            if let Some(epoch) = epoch {
                let vote = answer.filter(|answer| answer.vote.epoch == epoch);
                let leader = vote.and_then(|answer| answer.vote.leader.as_ref());
                let leader = leader.map_or("none".to_owned(), |id| self.sentinel(context, id));
                row.push(("voted-for", leader.into()));
            }
            row
        });
        Detail::List(rows.collect())
    }

    /// The address of a sentinel, or its id if the address is not known.
    fn sentinel(&self, context: &Context, id: &str) -> String {
        if id == context.id {
            let mut links = self.servers.values().map(|server| &server.contact.link);
            let ip = links.find_map(|link| link.local_ip);
            let ip = ip.map(|ip| ip.to_string()).unwrap_or_default();
            return context.own_address(&ip).with_port(false);
        }
        let by_name = context.settings.announce_hostnames;
        context.peers.get(id).map_or(id.to_owned(), |peer| peer.address.with_port(by_name))
    }
}

/// Why a replica is promoted or not. `best` is the one that is, if there is one.
fn verdict(candidate: &Candidate, best: Option<&Candidate>) -> String {
    match (candidate.standing, best) {
        (_, Some(best)) if best.id == candidate.id => "chosen".to_owned(),
        (Standing::Doubtful(reason) | Standing::Excluded(reason), _) => reason.to_owned(),
        (Standing::Good, None) => "good".to_owned(),
        (Standing::Good, Some(best)) => difference(candidate, best),
    }
}

/// How a good replica differs from the chosen one. An operator may have chosen one that has less.
fn difference(candidate: &Candidate, best: &Candidate) -> String {
    if candidate.priority != best.priority {
        format!("its replica-priority is {}", candidate.priority)
    } else if candidate.stream != best.stream {
        "has another replication stream".to_owned()
    } else if candidate.offset > best.offset {
        format!("has {} bytes more", candidate.offset - best.offset)
    } else if candidate.offset < best.offset {
        format!("has {} bytes less", best.offset - candidate.offset)
    } else {
        "as good as the chosen one".to_owned()
    }
}

/// How many bytes of the old primary's replication stream the new one lacks. `None` if their data cannot be
/// compared.
fn unreplicated(old: &Info, new: &Info) -> Option<u64> {
    let stream = Some(&new.streams[1]).filter(|stream| is_id(stream))?;
    if old.streams[0] == *stream {
        return Some(old.offset.saturating_sub(new.stream_end));
    }
    // A partial resync is possible only if the new primary has everything.
    (old.streams[1] == *stream).then_some(0)
}
