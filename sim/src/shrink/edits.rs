//! The ways to make a draft smaller or plainer. All are pure, and know nothing about what fails.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use seawall_scenario::{
    Arrangement, Fault, Form, Harm, Host, Request, Shape, SimFault, SimHarm, Strike, Victim,
};

use super::draft::{Draft, name_of};

/// A gap between two moments is not made shorter than this.
const GAP_MIN: Duration = Duration::from_millis(100);
/// The number of requests in an excerpt.
const EXCERPT_REQUESTS: usize = 1500;
/// How long a clock is wrong that has jumped for good in the recording.
const WRONG_CLOCK_LASTS: Duration = Duration::from_secs(10);

/// Things of a draft of which any can be left out.
#[derive(Clone, Copy)]
pub(super) struct Parts {
    pub count: fn(&Draft) -> usize,
    pub remove: fn(&mut Draft, Range<usize>),
}

pub(super) const FAULTS: Parts = Parts {
    count: |draft| draft.faults.len() + draft.sim_faults.len(),
    remove: |draft, range| {
        let mut places = 0..;
        let mut stays = || places.next().is_some_and(|place| !range.contains(&place));
        draft.faults.retain(|_| stays());
        draft.sim_faults.retain(|_| stays());
    },
};

pub(super) const CLIENTS: Parts = Parts {
    count: |draft| draft.requests.iter().map(|request| request.client + 1).max().unwrap_or_default(),
    remove: |draft, range| draft.requests.retain(|request| !range.contains(&request.client)),
};

/// All requests that begin with one key.
pub(super) const KEYS: Parts = Parts {
    count: |draft| keys(draft).len(),
    remove: |draft, range| {
        let gone = &keys(draft)[range];
        draft.requests.retain(|request| gone.binary_search_by(|key| key[..].cmp(request.key())).is_err());
    },
};

pub(super) const REQUESTS: Parts =
    Parts { count: |draft| draft.requests.len(), remove: |draft, range| _ = draft.requests.drain(range) };

/// The commands of transactions and scripts.
pub(super) const COMMANDS: Parts = Parts {
    count: |draft| draft.requests.iter().filter(|it| it.commands.len() > 1).map(|it| it.commands.len()).sum(),
    remove: |draft, range| {
        let mut places = 0..;
        for request in draft.requests.iter_mut().filter(|request| request.commands.len() > 1) {
            request.commands.retain(|_| places.next().is_some_and(|place| !range.contains(&place)));
        }
        draft.requests.retain(|request| !request.commands.is_empty());
    },
};

/// The lines of configuration.
pub(super) const LINES: Parts = Parts {
    count: |draft| draft.options.iter().filter(|line| is_setting(line)).count(),
    remove: |draft, range| {
        let mut places = 0..;
        draft
            .options
            .retain(|line| !is_setting(line) || places.next().is_some_and(|place| !range.contains(&place)));
    },
};

fn is_setting(line: &str) -> bool {
    ["set", "stress"].contains(&name_of(line))
}

fn keys(draft: &Draft) -> Vec<Vec<u8>> {
    Vec::from_iter(draft.requests.iter().map(|request| request.key().to_vec()).collect::<BTreeSet<_>>())
}

/// Candidates for replacing a draft, the boldest first.
pub(super) type Edit = fn(&Draft) -> Vec<Draft>;

fn edited(draft: &Draft, edit: impl FnOnce(&mut Draft)) -> Draft {
    let mut draft = draft.clone();
    edit(&mut draft);
    draft
}

/// Only the first or the last part of the time.
pub(super) fn spans(draft: &Draft) -> Vec<Draft> {
    let end = draft.times().last().copied().filter(|end| *end > GAP_MIN);
    let eighths = |end: Duration, count: u32| Duration::from_millis((end * count / 8).as_millis() as u64);
    let parts = [(0, 1), (7, 8), (0, 4), (4, 8), (0, 6), (2, 8)];
    end.iter()
        .flat_map(|end| parts.map(|(from, to)| within(draft, eighths(*end, from)..eighths(*end, to))))
        .collect()
}

/// The first and the last requests of a very long draft, with the faults of their time. They are cheap to try.
pub(super) fn excerpts(draft: &Draft) -> Vec<Draft> {
    let (requests, end) = (&draft.requests, draft.times().last().copied().unwrap_or_default());
    if requests.len() < 4 * EXCERPT_REQUESTS {
        return Vec::new();
    }
    let spans =
        [Duration::ZERO..requests[EXCERPT_REQUESTS].at, requests[requests.len() - EXCERPT_REQUESTS].at..end];
    spans.map(|span| within(draft, span).tidied()).into()
}

/// What happens in this time, which begins at 0 then.
pub(super) fn within(draft: &Draft, span: Range<Duration>) -> Draft {
    let meets = |at: Duration, lasting: Duration| at <= span.end && span.start <= at + lasting;
    let kept = edited(draft, |draft| {
        draft.faults.retain(|strike| meets(strike.at, strike.lasting));
        draft.sim_faults.retain(|fault| meets(fault.at, fault.lasting));
        draft.requests.retain(|request| meets(request.at, Duration::ZERO));
    });
    kept.with_times(|at| at.clamp(span.start, span.end) - span.start)
}

/// Shorter times between two moments, the longest first.
pub(super) fn gaps(draft: &Draft) -> Vec<Draft> {
    let times = Vec::from_iter(draft.times());
    let mut gaps: Vec<_> = std::iter::once(&Duration::ZERO)
        .chain(&times)
        .zip(&times)
        .map(|(from, to)| (*to - *from, *to))
        .collect();
    gaps.sort_by_key(|gap| std::cmp::Reverse(*gap));
    let shortened = |(length, end): (Duration, Duration)| {
        let cuts = [length - GAP_MIN, Duration::from_millis(length.as_millis() as u64 / 2)];
        cuts.map(|cut| draft.with_times(|at| if at >= end { at - cut } else { at }))
    };
    gaps.into_iter().filter(|(length, _)| *length > 3 * GAP_MIN).take(8).flat_map(shortened).collect()
}

/// Fewer nodes or sentinels, and fewer operations of a workload that has no `request` lines.
pub(super) fn sizes(draft: &Draft) -> Vec<Draft> {
    let Some(scenario) = draft.deployment() else { return Vec::new() };
    let with = |name: &str, value: usize| edited(draft, |draft| draft.set(name, value));
    let mut smaller = match scenario.topology {
        Arrangement::Single | Arrangement::StrongCluster => Vec::new(),
        Arrangement::Cluster => {
            Vec::from_iter(scenario.replicas.checked_sub(1).map(|replicas| with("replicas", replicas)))
        }
        _ if scenario.nodes <= 2 => Vec::new(),
        _ => (1..scenario.nodes)
            .rev()
            .map(|node| without_node(with("nodes", scenario.nodes - 1), node))
            .collect(),
    };
    if scenario.topology == Arrangement::Sentinel && scenario.sentinels() > 3 {
        smaller.push(edited(&with("sentinel-count", 3), |draft| draft.set("quorum", scenario.quorum.min(2))));
    }
    if !scenario.has_requests() {
        smaller.extend([with("operations", scenario.operations.div_ceil(2) as usize), with("clients", 1)]);
    }
    smaller
}

/// Removes what concerns a node. Those after it get the next lower number.
fn without_node(draft: Draft, gone: usize) -> Draft {
    renumbered(draft, |node| (node != gone).then(|| node - usize::from(node > gone)))
}

/// Gives the nodes other numbers, and removes what concerns those without one.
pub(super) fn renumbered(mut draft: Draft, new: impl Fn(usize) -> Option<usize>) -> Draft {
    let renumber = |node: &mut usize| new(*node).map(|new| *node = new).is_some();
    draft.requests.retain_mut(|request| request.node.as_mut().is_none_or(renumber));
    draft.faults.retain_mut(|strike| match &mut strike.fault {
        Fault::To(Victim::Node(node), _) => renumber(node),
        Fault::Partition(Shape::Group(group)) => {
            group.retain_mut(renumber);
            !group.is_empty()
        }
        _ => true,
    });
    draft.rename_hosts(|mut host| {
        (if let Host::Node(node) = &mut host { renumber(node) } else { true }).then_some(host)
    });
    draft
}

/// A fault that real servers can have too, instead of a `sim-fault`.
pub(super) fn portable_faults(draft: &Draft) -> Vec<Draft> {
    let replaced = |(place, fault): (usize, &SimFault)| {
        let lasting = if fault.harm == SimHarm::Jump { WRONG_CLOCK_LASTS } else { fault.lasting };
        let with = |similar| {
            edited(draft, |draft| {
                draft.sim_faults.remove(place);
                draft.faults.push(Strike { fault: similar, at: fault.at, lasting });
            })
        };
        similar_faults(fault).into_iter().map(with).collect::<Vec<_>>()
    };
    draft.sim_faults.iter().enumerate().flat_map(replaced).collect()
}

fn similar_faults(fault: &SimFault) -> Vec<Fault> {
    let nodes = |hosts: &Vec<Host>| -> Vec<usize> {
        hosts.iter().filter_map(|host| if let Host::Node(node) = host { Some(*node) } else { None }).collect()
    };
    let groups = [&fault.hosts, &fault.peers].map(nodes).into_iter().filter(|group| !group.is_empty());
    let harm = match fault.harm {
        SimHarm::Cut => return groups.map(|group| Fault::Partition(Shape::Group(group))).collect(),
        SimHarm::Reset | SimHarm::ShortIo | SimHarm::Drift | SimHarm::SlowCpu => return Vec::new(),
        SimHarm::Slow => Harm::Slow,
        SimHarm::Lossy => Harm::Lossy,
        SimHarm::Thin => Harm::Thin,
        SimHarm::Kill => Harm::Kill,
        SimHarm::PowerLoss => Harm::PowerLoss,
        SimHarm::Pause => Harm::Pause,
        SimHarm::Wipe => Harm::Wipe,
        SimHarm::Jump => Harm::Clock,
        SimHarm::SlowDisk | SimHarm::SlowWrites => Harm::SlowDisk,
    };
    groups.map(|group| Fault::To(Victim::Node(group[0]), harm)).collect()
}

/// A `sim-fault` with one machine less.
pub(super) fn fewer_hosts(draft: &Draft) -> Vec<Draft> {
    let places = |hosts: &Vec<Host>| 0..if hosts.len() > 1 { hosts.len() } else { 0 };
    let each = |(number, fault): (usize, &SimFault)| {
        let hosts = places(&fault.hosts)
            .map(move |place| edited(draft, |it| _ = it.sim_faults[number].hosts.remove(place)));
        hosts.chain(
            places(&fault.peers)
                .map(move |place| edited(draft, |it| _ = it.sim_faults[number].peers.remove(place))),
        )
    };
    draft.sim_faults.iter().enumerate().flat_map(each).collect()
}

/// A victim by its role, which outlives a change in which node gets promoted.
pub(super) fn roles(draft: &Draft) -> Vec<Draft> {
    let by_role = |fault: &Fault| match fault {
        Fault::To(Victim::Node(_), harm) => {
            vec![Fault::To(Victim::Primary, *harm), Fault::To(Victim::Replica, *harm)]
        }
        Fault::Partition(Shape::Group(_)) => vec![Fault::Partition(Shape::Primary)],
        _ => Vec::new(),
    };
    let each = |(place, strike): (usize, &Strike)| {
        by_role(&strike.fault)
            .into_iter()
            .map(move |fault| edited(draft, |draft| draft.faults[place].fault = fault))
    };
    draft.faults.iter().enumerate().flat_map(each).collect()
}

/// All requests by one client, to the primary, in database 0, as plain commands, or without the padding of values.
pub(super) fn plain_requests(draft: &Draft) -> Vec<Draft> {
    let edits: [fn(&mut Request); 5] = [
        |request| request.client = 0,
        |request| request.node = None,
        |request| request.db = 0,
        |request| request.form = if request.commands.len() == 1 { Form::Plain } else { Form::Multi },
        |request| {
            let padded = request.commands.iter_mut().flatten().filter(|word| word.ends_with(b".."));
            padded.for_each(|word| {
                word.truncate(word.iter().rposition(|byte| *byte != b'.').map_or(1, |last| last + 1))
            });
        },
    ];
    edits.map(|edit| edited(draft, |draft| draft.requests.iter_mut().for_each(edit))).into()
}

/// One request a little later, or more time before some moment. That can decide a race.
pub(super) fn delays(draft: &Draft) -> Vec<Draft> {
    let later =
        (0..draft.requests.len()).map(|place| edited(draft, |draft| draft.requests[place].at += GAP_MIN / 2));
    let times = draft.times();
    let wider = |by: Duration| {
        times.iter().skip(1).map(move |from| draft.with_times(|at| if at >= *from { at + by } else { at }))
    };
    if times.len() + draft.requests.len() > 20 {
        Vec::new()
    } else {
        wider(10 * GAP_MIN).chain(later).collect()
    }
}

/// Times with fewer digits.
pub(super) fn round_times(draft: &Draft) -> Vec<Draft> {
    let rounded = |step_ms: u64| {
        draft.with_times(|at| Duration::from_millis((at.as_millis() as u64).div_ceil(step_ms) * step_ms))
    };
    [100, 10].map(rounded).into()
}
