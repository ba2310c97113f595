//! A program's *routine*: the kinds of work that it does without faults, and which of them it does *steadily*, which
//! means until its end. Only steady work is missed when it stops.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::log::Log;
use super::service;
use super::work::Work;

/// A subscription that ends so shortly before the program is a part of its end.
const ENDING_MAX: Duration = Duration::from_millis(250);

/// What a program does of one kind of work.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Usual {
    /// The number of requests that were served.
    pub count: usize,
    /// The longest time between two of them, if the work is steady.
    pub pause: Option<Duration>,
    /// Whether it is not steady, but has still occurred late in the run.
    pub may_be_slow: bool,
    /// Whether some fail although there is no fault, and not only at the start.
    pub has_failures: bool,
    /// The number of processes that each do it steadily.
    pub processes: usize,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Routine {
    works: BTreeMap<Work, Usual>,
    /// The channels and patterns to which the program has subscribed.
    channels: BTreeSet<Vec<u8>>,
}

impl Routine {
    /// What a run shows until this time, before which no fault has begun.
    pub fn of(log: &Log, end: Duration) -> Routine {
        let mut all = BTreeMap::<Work, Usual>::new();
        for ((work, process), service) in service::all(log, end, |_| ()) {
            let (usual, pause) =
                (all.entry(log.works.get(work).clone()).or_default(), service.usual_pause(end));
            match process {
                None => {
                    let has_failures = service.series.is_some_and(|(_, last)| last.at > end / 2);
                    *usual = Usual {
                        count: service.count,
                        pause,
                        may_be_slow: service.may_be_slow(end),
                        has_failures,
                        processes: 0,
                    };
                }
                Some(process) => {
                    let lives = log.processes[process].ended.is_none_or(|at| at + ENDING_MAX >= end);
                    usual.processes += usize::from(pause.is_some() && lives);
                }
            }
        }
        let steady = Usual { pause: Some(Duration::ZERO), ..Usual::default() };
        all.extend(steady_subscriptions(log, end).map(|work| (work, steady)));
        Routine {
            works: all,
            channels: log.subscriptions.all.keys().map(|(.., channel)| channel.clone()).collect(),
        }
    }

    /// Whether a channel has the same name in each run. Others have an ID in it, as that of a worker.
    pub fn has_channel(&self, channel: &[u8]) -> bool {
        self.channels.contains(channel)
    }

    pub fn usual(&self, work: &Work) -> Usual {
        self.works.get(work).copied().unwrap_or_default()
    }

    pub fn steady_work(&self) -> impl Iterator<Item = &Work> {
        self.works.iter().filter(|(_, usual)| usual.pause.is_some()).map(|(work, _)| work)
    }

    pub fn has_slow_work(&self) -> bool {
        self.works.values().any(|usual| usual.may_be_slow)
    }

    /// The kinds of work with a key that were served just once. They may be a part of the start, or very slow.
    pub fn single_work(&self) -> impl Iterator<Item = &Work> {
        let is_single = |(work, usual): &(&Work, &Usual)| {
            work.shape.key.is_some() && usual.count == 1 && usual.pause.is_none()
        };
        self.works.iter().filter(is_single).map(|(work, _)| work)
    }

    pub fn has(&self, work: &Work) -> bool {
        self.works.contains_key(work)
    }
}

/// The kinds of subscriptions of which none has ended early. A library may subscribe to a new channel for each reply.
fn steady_subscriptions(log: &Log, end: Duration) -> impl Iterator<Item = Work> {
    let (mut all, mut ended) = (BTreeSet::new(), BTreeSet::new());
    for ((_, command, channel), subscription) in &log.subscriptions.all {
        let Some(last) = subscription.terms.iter().rfind(|it| it.from <= end) else { continue };
        let until = last.until.unwrap_or(end).min(log.connections[last.connection].worked_until(end));
        let set = if until + ENDING_MAX < end { &mut ended } else { &mut all };
        set.insert(Work::of_subscription(command, channel));
    }
    all.into_iter().filter(move |work| !ended.contains(work))
}
