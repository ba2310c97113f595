//! Compares a program's traffic before and after its faults: each kind of work that was served must be served again.
//!
//! Work is *interrupted* from its first request that is not served, or from when its routine would have had the next
//! one. The time of its *recovery* is the part of an interruption in which the deployment could serve. A *lapse* is
//! an interruption that has not ended. Operations are named by their places in the log.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use super::log::Log;
use super::outages::{Outages, Struck};
use super::routine::Routine;
use super::service::{self, Failure, Resumption, SERIES_GAP, Service, Subject};
use super::subscriptions::{Name, Subscription};
use super::work::Work;

/// A shorter delay without a failure is no interruption.
const DELAY_MIN: Duration = Duration::from_millis(150);
/// Steady work has come back if it is still served this long after the last fault and outage. A library may send one
/// request again, and then stop.
const SETTLING: Duration = Duration::from_millis(1500);
/// A process has this long to come back before anything is held against it.
pub(super) const GRACE_PERIOD: Duration = Duration::from_secs(3);

/// An interruption that has ended.
#[derive(Clone, Debug)]
pub(super) struct Interruption {
    pub work: Work,
    pub time: Range<Duration>,
    /// The time of its recovery.
    pub took: Duration,
    /// The request that was served again.
    pub ended_by: usize,
}

/// Work of one process that has not been seen to come back.
#[derive(Clone, Debug)]
pub(super) struct Lapse {
    pub work: Work,
    pub process: usize,
    /// The channel, if it is a subscription.
    pub channel: Option<Vec<u8>>,
    pub service: Service,
    pub since: Duration,
    /// For how long the deployment has served since then, and since the last fault began.
    pub waited: Duration,
    /// Whether the process has been served nothing at all since.
    pub is_total: bool,
    /// Whether it still waits for the reply to the last request that has failed.
    pub is_pending: bool,
    /// Whether other processes go on with this work, and this one may just get none of it.
    pub is_done_by_others: bool,
}

/// How a program stands at one time, such as that of the signal which stops it.
#[derive(Clone, Debug, Default)]
pub struct Recovery {
    pub(super) end: Duration,
    /// Since when the deployment serves, and no fault has begun. `None` during an outage.
    pub(super) calm_since: Option<Duration>,
    /// Whether the last fault and outage have been over for long enough.
    is_settled: bool,
    pub(super) slowest: Option<Interruption>,
    pub(super) lapses: Vec<Lapse>,
    /// The times in which any work was interrupted, in their order and apart from each other.
    pub(super) without_service: Vec<Range<Duration>>,
}

/// What is known of a run at one time.
#[derive(Clone, Copy)]
pub struct Moment<'a> {
    pub log: &'a Log,
    pub faults: &'a [Struck],
    pub outages: &'a Outages,
    pub now: Duration,
}

struct Comparison<'a> {
    moment: &'a Moment<'a>,
    routine: &'a Routine,
    /// When the first fault began, and the last.
    disturbed: (Duration, Duration),
    /// When the last fault or outage began or ended.
    changed_at: Duration,
    recovery: Recovery,
}

impl Recovery {
    /// Without the routine of another run, that of this one until its first fault counts.
    pub(super) fn of(moment: &Moment<'_>, routine: Option<&Routine>) -> Recovery {
        let (mut begins, end) = (moment.faults.iter().filter(|it| it.disturbs).map(|it| it.from), moment.now);
        let Some(first) = begins.next() else { return Recovery { end, ..Recovery::default() } };
        let (last, over_since) = (begins.next_back().unwrap_or(first), moment.outages.over_since());
        let ends = moment.faults.iter().filter_map(|it| it.until).filter(|until| *until <= end);
        let own = if routine.is_none() { Routine::of(moment.log, first) } else { Routine::default() };
        let mut comparison = Comparison {
            moment,
            routine: routine.unwrap_or(&own),
            disturbed: (first, last),
            changed_at: ends.fold(over_since.unwrap_or(end).max(last), Duration::max),
            recovery: Recovery { end, calm_since: over_since.map(|it| it.max(last)), ..Recovery::default() },
        };
        comparison.compare();
        Recovery { is_settled: end >= comparison.changed_at + SETTLING, ..comparison.recovery }
    }

    /// Whether the deployment serves.
    pub fn is_served(&self) -> bool {
        self.calm_since.is_some()
    }

    /// Whether a program that never ends can be stopped: all its work is back, or some has had this time in vain.
    pub fn is_decided(&self, timeout: Duration) -> bool {
        let mut awaited = self.lapses.iter().filter(|it| !it.is_done_by_others).peekable();
        self.is_settled && (awaited.peek().is_none() || awaited.any(|it| it.waited >= timeout))
    }
}

impl Comparison<'_> {
    fn compare(&mut self) {
        let Moment { log, now, .. } = *self.moment;
        let services = service::all(log, now, |it| self.on_resumption(&it));
        let mut served_until = vec![Duration::ZERO; log.processes.len()];
        for (process, service) in services.iter().filter_map(|((_, process), it)| Some(((*process)?, it))) {
            served_until[process] = service.served_until.max(served_until[process]);
        }
        self.find_lapses(&services);
        self.find_missing_work(&services);
        log.subscriptions.all.iter().for_each(|(name, subscription)| self.follow(name, subscription));
        self.drop_replaced_subscriptions();
        for lapse in &mut self.recovery.lapses {
            lapse.is_total = !lapse.service.is_partial()
                && served_until[lapse.process] <= lapse.since.max(lapse.service.served_until);
            // A program that ends by itself is silent for a moment before that.
            let is_evident = lapse.service.failures.is_some() || lapse.waited >= GRACE_PERIOD;
            if !lapse.is_done_by_others && is_evident && lapse.since + DELAY_MIN < now {
                self.recovery.without_service.push(lapse.since.max(self.disturbed.0)..now);
            }
        }
        self.recovery.without_service = merged(std::mem::take(&mut self.recovery.without_service));
    }

    /// The pause of steady work counts only for the whole program, since processes may share it unevenly.
    fn on_resumption(&mut self, &Resumption { subject: (work, process), before, id, at }: &Resumption<'_>) {
        let (log, work) = (self.moment.log, self.moment.log.works.get(work));
        if at <= self.disturbed.0 || before.failures.is_none() && at < before.served_until + DELAY_MIN {
            return;
        }
        let pause = self.routine.usual(work).pause;
        let failed = failures(before, pause.is_some()).map(|(first, _)| first.at);
        let expected = pause.filter(|_| process.is_none()).map(|pause| before.served_until + pause);
        let since = failed.into_iter().chain(expected).fold(log.operations[id].sent, Duration::min);
        if failed.is_some() || since + DELAY_MIN <= at {
            let series = self.lasting_series(work, before).filter(|_| failed.is_some());
            let since = series.map_or(since.max(before.served_until), |(first, _)| {
                first.at.max(self.disturbed.1).min(since)
            });
            self.add_interruption(work, since..at, id);
        }
    }

    /// The latest series of failures, if it has gone on after the last fault began, and the routine has none.
    fn lasting_series(&self, work: &Work, service: &Service) -> Option<(Failure, Failure)> {
        let usual = self.routine.usual(work);
        let lasts = |(first, last): &(Failure, Failure)| {
            first.id != last.id && last.at > self.disturbed.1 + DELAY_MIN
        };
        service.series.filter(|series| usual.pause.is_some() && !usual.has_failures && lasts(series))
    }

    fn add_interruption(&mut self, work: &Work, time: Range<Duration>, ended_by: usize) {
        let time = time.start.max(self.disturbed.0).min(time.end)..time.end;
        let took = self.moment.outages.serving_time(&time);
        self.recovery.without_service.push(time.clone());
        if self.recovery.slowest.as_ref().is_none_or(|slowest| took > slowest.took) {
            self.recovery.slowest = Some(Interruption { work: work.clone(), time, took, ended_by });
        }
    }

    /// Work that the whole program lacks is one lapse, and the work of a command stands for that of its keys.
    fn find_lapses(&mut self, services: &BTreeMap<Subject, Service>) {
        let (log, mut found) = (self.moment.log, BTreeSet::<(Work, Option<usize>)>::new());
        for (&(number, process), service) in services.iter().filter(|(_, it)| it.count > 0) {
            let work = log.works.get(number);
            let series = self
                .lasting_series(work, service)
                .filter(|(_, last)| last.at + SERIES_GAP >= self.moment.now);
            let service = &service.with_failures(series);
            let Some(since) = self.interrupted_since(work, service) else { continue };
            let wider = [work.clone(), work.without_key()];
            let is_covered = wider
                .into_iter()
                .any(|it| found.contains(&(it.clone(), None)) || found.contains(&(it, process)));
            if !is_covered
                && !has_successor(log, services, (number, process))
                && let Some(lapse) = self.lapse(work, process, service, since)
            {
                found.insert((work.clone(), process));
                self.recovery.lapses.push(lapse);
            }
        }
    }

    /// A fault at the start can keep steady work from ever beginning. Its keys may differ from run to run, and with them
    /// its shards. So only commands are compared.
    fn find_missing_work(&mut self, services: &BTreeMap<Subject, Service>) {
        let log = self.moment.log;
        let served =
            services.iter().filter(|(_, it)| it.count > 0).map(|((work, _), _)| log.works.get(*work).clone());
        let subscribed = log.subscriptions.all.iter().filter(|(_, it)| !it.terms.is_empty());
        let subscribed = subscribed.map(|((_, command, channel), _)| Work::of_subscription(command, channel));
        let mut seen = BTreeSet::from_iter(served.chain(subscribed).map(|work| (work.shape.name, work.db)));
        let Some(last) = log.operations.iter().rposition(|it| it.uses_data && it.sent <= self.moment.now)
        else {
            return;
        };
        for work in self.routine.steady_work().filter(|work| seen.insert((work.shape.name.clone(), work.db)))
        {
            let (work, process) =
                (Work { shard: None, ..work.without_key() }, log.connection_of(last).process);
            let lapse = self.new_lapse(work, process, Service::never_served(last), self.disturbed.0);
            self.recovery.lapses.push(lapse);
        }
    }

    fn interrupted_since(&self, work: &Work, service: &Service) -> Option<Duration> {
        let (pause, log) = (self.routine.usual(work).pause, self.moment.log);
        let failed = failures(service, pause.is_some()).map(|(first, _)| first.at);
        let Some(pause) = pause else {
            // Work that is not steady may have ended with a failure.
            let is_over =
                |last: Failure| last.at + GRACE_PERIOD < self.moment.now && !log.is_pending(last.id);
            return failed.filter(|_| !service.failures.is_some_and(|(_, last)| is_over(last)));
        };
        let is_unproven = service.served_until < (self.changed_at + SETTLING).min(self.moment.now)
            || log.connection_of(service.last).has_failed(self.moment.now);
        failed.or(is_unproven.then_some(service.served_until + pause))
    }

    /// `None` if other processes may have taken the work over, as a new leader or a new child does.
    fn lapse(
        &self,
        work: &Work,
        process: Option<usize>,
        service: &Service,
        since: Duration,
    ) -> Option<Lapse> {
        let (log, is_parallel) = (self.moment.log, self.routine.usual(work).processes > 1);
        let last_failure = service.failures.map(|(_, last)| last);
        let owner =
            process.unwrap_or(log.connection_of(last_failure.map_or(service.last, |it| it.id)).process);
        let is_trying = log.processes[owner].ended.is_none()
            && last_failure
                .is_some_and(|it| it.at + GRACE_PERIOD >= self.moment.now || log.is_pending(it.id));
        let is_done_by_others = process.is_some() && !is_trying && !(is_parallel && service.is_waiting);
        let lapse = self.new_lapse(work.clone(), owner, service.clone(), since);
        (is_parallel || !is_done_by_others).then_some(Lapse { is_done_by_others, ..lapse })
    }

    fn new_lapse(&self, work: Work, process: usize, service: Service, since: Duration) -> Lapse {
        let waited = self.moment.outages.serving_time(&(since.max(self.disturbed.1)..self.moment.now));
        let is_pending = service.failures.is_some_and(|(_, last)| self.moment.log.is_pending(last.id));
        Lapse {
            is_pending,
            work,
            process,
            channel: None,
            service,
            since,
            waited,
            is_total: false,
            is_done_by_others: false,
        }
    }
}

/// Subscriptions.
impl Comparison<'_> {
    /// Notes the times in which a process has lacked a steady subscription.
    fn follow(&mut self, (process, command, channel): &Name, subscription: &Subscription) {
        let (Moment { log, now, .. }, work) = (*self.moment, Work::of_subscription(command, channel));
        if self.routine.usual(&work).pause.is_none() || subscription.terms.is_empty() {
            return;
        }
        let mut until = Duration::ZERO;
        for term in &subscription.terms {
            if !term.is_new && until < term.from && term.from > self.disturbed.0 {
                self.add_interruption(&work, until..term.from, subscription.request);
            }
            until =
                until.max(term.until.unwrap_or(now).min(log.connections[term.connection].worked_until(now)));
        }
        let wanted_until = subscription.given_up.unwrap_or(now);
        let has_ended =
            wanted_until < now && self.moment.outages.serving_time(&(until..wanted_until)) < GRACE_PERIOD;
        if until < now && until + DELAY_MIN >= self.disturbed.0 && !has_ended {
            let service = Service::of_subscription(subscription.request, until);
            let lapse = self.new_lapse(work, *process, service, until);
            self.recovery.lapses.push(Lapse {
                channel: Some(channel.clone()),
                is_done_by_others: wanted_until < now,
                ..lapse
            });
        }
    }

    /// A worker that starts again may be a new process, or have a new ID in its channel. Each such subscription replaces
    /// one that had ended before.
    fn drop_replaced_subscriptions(&mut self) {
        let (log, mut new) = (self.moment.log, BTreeMap::<Work, BTreeSet<_>>::new());
        for ((_, command, channel), subscription) in &log.subscriptions.all {
            let first = subscription.terms.first().map(|first| (first.from, subscription.request));
            new.entry(Work::of_subscription(command, channel)).or_default().extend(first);
        }
        self.recovery.lapses.sort_by_key(|lapse| Reverse(lapse.since));
        for lapse in std::mem::take(&mut self.recovery.lapses) {
            let has_id = lapse.channel.as_ref().is_some_and(|channel| !self.routine.has_channel(channel));
            let later =
                new.get_mut(&lapse.work).filter(|_| has_id || log.processes[lapse.process].ended.is_some());
            match later.and_then(|all| all.take(&all.range((lapse.since, 0)..).next().copied()?)) {
                Some((from, request)) => self.add_interruption(&lapse.work, lapse.since..from, request),
                None => self.recovery.lapses.push(lapse),
            }
        }
    }
}

/// Whether a process has ended, and one that began later does its work, as the next child of a worker does.
fn has_successor(log: &Log, services: &BTreeMap<Subject, Service>, subject: Subject) -> bool {
    let (work, Some(process)) = subject else { return false };
    let served_until = services[&subject].served_until;
    let latest = services.range(subject..=(work, Some(usize::MAX))).rfind(|(_, it)| it.count > 0);
    let began = latest.and_then(|((_, other), _)| Some(log.processes[(*other)?].began));
    log.processes[process].ended.is_some() && began.is_some_and(|at| at >= served_until)
}

/// The first and the last failure that counts. An error of the command itself counts only for steady work.
fn failures(service: &Service, is_steady: bool) -> Option<(Failure, Failure)> {
    service.failures.filter(|(_, last)| is_steady || !last.is_result)
}

fn merged(mut times: Vec<Range<Duration>>) -> Vec<Range<Duration>> {
    times.sort_by_key(|time| time.start);
    times.dedup_by(|next, kept| {
        let overlaps = next.start <= kept.end;
        kept.end = if overlaps { kept.end.max(next.end) } else { kept.end };
        overlaps
    });
    times
}
