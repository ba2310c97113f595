//! When each kind of work was served, and when it was tried in vain.
//!
//! A request is *served* when it gets a reply that is no error. One that blocks is also served while it waits at a
//! server that its process can reach. No error code has a meaning of its own here. The *service* of a kind of work sums
//! up its requests, for the whole program or for one process. Operations are named by their places in the log.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use super::connection::Connection;
use super::log::Log;
use super::operation::Operation;
use super::subscriptions::is_about_subscriptions;

/// A request that has had no reply for this time has failed. One that blocks for this time was no immediate failure.
const WAIT_MIN: Duration = Duration::from_millis(200);
/// Steady work may pause for this time beyond its usual pause.
const JITTER: Duration = Duration::from_millis(250);

/// A series of failures has ended after this time without one.
pub(super) const SERIES_GAP: Duration = Duration::from_millis(1500);

/// The number of a kind of work, and a process. `None` stands for all processes.
pub(super) type Subject = (u32, Option<usize>);

/// What one request shows.
struct Outcome {
    served: Option<Range<Duration>>,
    failed: Option<Failure>,
}

/// A request that was not served.
#[derive(Clone, Copy, Debug)]
pub(super) struct Failure {
    pub id: usize,
    pub at: Duration,
    /// Whether the command itself has replied with an error. That is often its proper result, as BUSYGROUP is.
    pub is_result: bool,
}

/// The requests of one subject so far.
#[derive(Clone, Debug, Default)]
pub(super) struct Service {
    /// The number of requests that were served, and the last of them.
    pub count: usize,
    pub last: usize,
    pub served_until: Duration,
    /// Whether the last of them blocks.
    pub is_waiting: bool,
    /// The longest and the second longest time between two of them.
    pauses: [Duration; 2],
    /// The first and the last request that has failed since.
    pub failures: Option<(Failure, Failure)>,
    /// The first and the last of its latest *series* of failures, which successes between them do not end. So one broken
    /// connection of a pool is not hidden by the others.
    pub series: Option<(Failure, Failure)>,
}

/// The end of a time in which a subject was not served.
pub(super) struct Resumption<'a> {
    pub subject: Subject,
    /// Its service before.
    pub before: &'a Service,
    /// The request that was served again, and when.
    pub id: usize,
    pub at: Duration,
}

impl Service {
    /// That of a subscription which this operation has asked for, and which a server has had until this time.
    pub fn of_subscription(last: usize, served_until: Duration) -> Service {
        Service { count: 1, last, served_until, is_waiting: true, ..Service::default() }
    }

    /// That of work which has never begun. `last` is the program's last request.
    pub fn never_served(last: usize) -> Service {
        Service { last, ..Service::default() }
    }

    /// A copy in which this series of failures, if there is one, counts in place of those since the last success.
    pub fn with_failures(&self, series: Option<(Failure, Failure)>) -> Service {
        Service { failures: series.or(self.failures), ..self.clone() }
    }

    /// Whether a request was served between its failures, or after them.
    pub fn is_partial(&self) -> bool {
        self.failures.is_some_and(|(first, _)| first.id < self.last)
    }

    /// Whether it may go on steadily, with pauses that a run until this time is too short to show.
    pub fn may_be_slow(&self, end: Duration) -> bool {
        self.count > 0 && self.usual_pause(end).is_none() && self.served_until > end / 2
    }

    /// Its longest pause, if it has gone on steadily until this time. A few requests at the start have not.
    pub fn usual_pause(&self, end: Duration) -> Option<Duration> {
        let is_recent = end.saturating_sub(self.served_until) <= self.pauses[1] * 5 / 4 + JITTER;
        (is_recent && (self.count >= 3 || self.is_waiting)).then_some(self.pauses[0])
    }

    fn on_served(&mut self, id: usize, time: &Range<Duration>, is_waiting: bool) {
        let pause = time.start.saturating_sub(if self.count == 0 { time.start } else { self.served_until });
        self.pauses = [self.pauses[0].max(pause), self.pauses[1].max(self.pauses[0].min(pause))];
        if time.end >= self.served_until {
            (self.last, self.served_until, self.is_waiting) = (id, time.end, is_waiting);
        }
        (self.count, self.failures) = (self.count + 1, None);
    }

    fn on_failure(&mut self, failure: Failure) {
        self.failures = Some((self.failures.map_or(failure, |(first, _)| first), failure));
        let series = self.series.filter(|(_, last)| failure.at <= last.at + SERIES_GAP);
        self.series = Some((series.map_or(failure, |(first, _)| first), failure));
    }
}

/// The service of each subject until `end`. `on_resumption` is called for each served request but a subject's first.
pub(super) fn all(
    log: &Log,
    end: Duration,
    mut on_resumption: impl FnMut(Resumption<'_>),
) -> BTreeMap<Subject, Service> {
    let mut services = BTreeMap::<Subject, Service>::new();
    let sent = log.operations.iter().enumerate().take_while(|(_, it)| it.sent <= end);
    for (id, operation) in sent.filter(|(_, it)| it.uses_data && !is_about_subscriptions(it.name())) {
        let connection = &log.connections[operation.connection];
        let (Outcome { served, failed }, blocks) =
            (Outcome::of(id, operation, connection, end), operation.blocks());
        for subject in operation
            .works
            .into_iter()
            .flatten()
            .flat_map(|work| [(work, None), (work, Some(connection.process))])
        {
            let service = services.entry(subject).or_default();
            if let Some(time) = &served {
                if service.count > 0 {
                    on_resumption(Resumption { subject, before: service, id, at: time.start });
                }
                service.on_served(id, time, blocks);
            }
            failed.into_iter().for_each(|failure| service.on_failure(failure));
        }
    }
    services
}

impl Outcome {
    fn of(id: usize, operation: &Operation, connection: &Connection, end: Duration) -> Outcome {
        let answer = operation.answer.as_ref().filter(|(at, _)| *at <= end);
        if let Some((at, _)) = answer.filter(|(_, reply)| reply.as_error().is_none()) {
            let from = if operation.blocks() { operation.ran.unwrap_or(*at) } else { *at };
            return Outcome { served: Some(from..*at), failed: None };
        }
        let until = answer.map_or_else(|| connection.worked_until(end), |(at, _)| *at);
        let waited =
            operation.ran.filter(|ran| operation.blocks() && *ran + WAIT_MIN <= until).map(|ran| ran..until);
        let served = waited.or(operation.ran.filter(|_| connection.skips_replies).map(|ran| ran..ran));
        let is_waiting = operation.blocks() && operation.ran.is_some() || connection.skips_replies;
        let is_overdue = !is_waiting && operation.sent + WAIT_MIN <= until;
        let is_result = answer.is_some()
            && operation.ran.is_some()
            && operation.queue_error.is_empty()
            && served.is_none();
        let at = served.as_ref().map_or(operation.sent, |it| it.end);
        let has_failed = answer.is_some() || is_overdue || connection.has_failed(end);
        Outcome { served, failed: has_failed.then_some(Failure { id, at, is_result }) }
    }
}
