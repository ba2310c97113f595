//! Which deployment a proxy serves. Any server may answer at an address that a member once had.
//!
//! A member's proxy serves its own group. A sidecar serves the one deployment that answers at the addresses of `proxy-to`,
//! and none while two do. After that, reports of other deployments count for nothing, unless the present one has no
//! primary and no majority, and the other has taken its place.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_base::{injected, sometimes};
use tracing::{info, warn};

use super::reports::Report;
use super::slots::{ONLY_GROUP, Shard, SlotMap};
use crate::group::Address;

/// A deployment that has at most half of the addresses of `proxy-to` is taken only after this time. The one that is
/// meant may be starting.
const GRACE_PERIOD: Duration = Duration::from_secs(10);

/// A group or a strong cluster, by its ID.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Deployment {
    Group(String),
    /// A member of an older version does not tell the ID.
    Cluster(Option<String>),
}

impl Deployment {
    /// `None` for a server that is in no group yet, or does not tell.
    fn of(report: &Report) -> Option<Deployment> {
        match report.shard {
            ONLY_GROUP => report.group().map(|id| Deployment::Group(id.to_owned())),
            _ => Some(Deployment::Cluster(report.identity.as_ref().and_then(|it| it.cluster.clone()))),
        }
    }

    fn may_be(&self, other: &Deployment) -> bool {
        use Deployment::Cluster;
        self == other || matches!((self, other), (Cluster(None), Cluster(_)) | (Cluster(_), Cluster(None)))
    }

    fn id(&self) -> Option<&str> {
        match self {
            Deployment::Group(id) => Some(id),
            Deployment::Cluster(id) => id.as_deref(),
        }
    }
}

/// How an attempt to ask a server has ended.
#[derive(Debug)]
pub enum Answer {
    /// It has told what it knows.
    Report(Box<Report>),
    /// It has refused the proxy's login or its request.
    Refused,
    /// It has not answered.
    Silent,
}

/// The deployment of a proxy, and the answers from which that follows.
#[derive(Debug)]
pub struct Tie {
    /// `proxy-to`.
    seeds: BTreeSet<Address>,
    /// The name or the ID of a group, or the ID of a cluster. Empty for any.
    wanted: String,
    grace_until: Monotonic,
    /// The latest report of each server that answers.
    reports: BTreeMap<Address, Report>,
    /// The seeds that have been asked, and whether each has refused.
    asked: BTreeMap<Address, bool>,
    /// Why no deployment is chosen although one answers.
    conflict: Option<String>,
    has_had_conflict: bool,
    /// That of the member in which the proxy runs.
    own: Option<Deployment>,
    present: Option<Deployment>,
    /// Those that the present one has succeeded. GROUP RESUME can bring one back.
    former: BTreeSet<Deployment>,
    /// The latest members of each group of the present deployment.
    groups: BTreeMap<Shard, Report>,
    /// The shards of the latest map of slots.
    shards: Option<BTreeSet<Shard>>,
}

impl Tie {
    /// `timeout` is `proxy-timeout`.
    pub fn new(seeds: &[Address], wanted: &str, timeout: Duration, now: Monotonic) -> Tie {
        Tie {
            seeds: seeds.iter().cloned().collect(),
            wanted: wanted.to_owned(),
            grace_until: now + GRACE_PERIOD.min(timeout / 2),
            reports: BTreeMap::new(),
            asked: BTreeMap::new(),
            conflict: None,
            has_had_conflict: false,
            own: None,
            present: None,
            former: BTreeSet::new(),
            groups: BTreeMap::new(),
            shards: None,
        }
    }

    /// Whether a report counts. One that names no deployment names no primary either.
    pub fn admits(&self, report: &Report) -> bool {
        Deployment::of(report).is_none() || self.is_present(report) || injected!("proxy-follows-any-group")
    }

    /// The latest report of each server that answers.
    pub fn reports(&self) -> &BTreeMap<Address, Report> {
        &self.reports
    }

    /// Why the proxy serves none of the deployments that answer.
    pub fn conflict(&self) -> Option<&str> {
        self.conflict.as_deref()
    }

    /// Takes what the member knows in which the proxy runs. Returns whether the proxy has another deployment now.
    pub fn on_own_report(&mut self, report: &Report) -> bool {
        self.wanted = report.name().unwrap_or_default().to_owned();
        let Some(own) = Deployment::of(report).filter(|it| self.own.as_ref() != Some(it)) else {
            return false;
        };
        self.own = Some(own.clone());
        let is_other = self.present.as_ref() != Some(&own);
        if is_other {
            self.take(own);
            self.note_members(report);
        }
        is_other
    }

    /// Takes a server's answer. Returns whether the proxy has another deployment now.
    pub fn on_answer(&mut self, server: &Address, answer: Answer, now: Monotonic) -> bool {
        if self.seeds.contains(server) {
            self.asked.insert(server.clone(), matches!(answer, Answer::Refused));
        }
        let before = self.reports.remove(server);
        let mut is_foreign = false;
        if let Answer::Report(report) = answer {
            is_foreign =
                self.present.is_some() && !self.is_present(&report) && Deployment::of(&report).is_some();
            if is_foreign && before.is_none_or(|it| Deployment::of(&it) != Deployment::of(&report)) {
                sometimes!("proxy: another deployment answers");
                warn!(
                    "The proxy has found {}. That is not the one which it serves.",
                    describe(server, &report)
                );
            }
            self.note_members(&report);
            self.reports.insert(server.clone(), *report);
        }
        let next = match self.present {
            None => self.choose(now),
            Some(_) => is_foreign.then(|| self.successor()).flatten(),
        };
        next.map(|next| self.take(next)).is_some()
    }

    /// Takes the map of slots that a shard of the present deployment has told.
    pub fn on_map(&mut self, map: &SlotMap) {
        let shards = self.shards.insert(map.shards().collect());
        self.groups.retain(|shard, _| shards.contains(shard));
    }

    fn is_present(&self, report: &Report) -> bool {
        let (Some(present), Some(theirs)) = (&self.present, Deployment::of(report)) else { return false };
        let is_known_shard = || self.shards.as_ref().is_none_or(|all| all.contains(&report.shard));
        present.may_be(&theirs) && (present.id().and(theirs.id()).is_some() || is_known_shard())
    }

    fn take(&mut self, next: Deployment) {
        self.former.extend(self.present.replace(next));
        (self.conflict, self.shards) = (None, None);
        self.groups.clear();
        let own = Vec::from_iter(self.reports.iter().filter(|(_, it)| self.is_present(it)));
        if let Some((server, report)) = own.first() {
            info!("The proxy serves {}.", describe(server, report));
        }
        Vec::from_iter(own.into_iter().map(|(_, report)| report.clone()))
            .iter()
            .for_each(|it| self.note_members(it));
    }

    /// A member without a primary may not know of the latest changes.
    fn note_members(&mut self, report: &Report) {
        if !self.is_present(report) {
            return;
        } else if self.present == Some(Deployment::Cluster(None)) && self.shards.is_some() {
            self.present = Deployment::of(report);
        }
        let epoch = |report: &Report| report.primary.as_ref().map(|it| it.epoch);
        let is_later = |known: &Report| {
            known != report
                && (epoch(report) >= epoch(known)
                    || epoch(report).is_some() && known.group() != report.group())
        };
        if self.groups.get(&report.shard).is_none_or(is_later) {
            self.groups.insert(report.shard, report.clone());
        }
    }
}

/// The first deployment.
impl Tie {
    fn choose(&mut self, now: Monotonic) -> Option<Deployment> {
        let chosen = self.only_candidate(now);
        let conflict = chosen.as_ref().err().map(|both| {
            format!(
                "The addresses of 'proxy-to' lead to {both}. The proxy serves neither. Correct that line, or name the \
                 group with 'proxy-group'."
            )
        });
        if let Some(text) = conflict.as_ref().filter(|_| self.conflict.is_none()) {
            sometimes!("proxy: refuses to choose a deployment");
            warn!("{text}");
        }
        self.has_had_conflict |= conflict.is_some();
        self.conflict = conflict;
        chosen.ok().flatten()
    }

    fn is_wanted(&self, report: &Report) -> bool {
        let cluster = report.identity.as_ref().and_then(|it| it.cluster.as_deref());
        self.wanted.is_empty() || [report.name(), report.group(), cluster].contains(&Some(&self.wanted))
    }

    /// The error describes two that may be meant.
    fn only_candidate(&self, now: Monotonic) -> Result<Option<Deployment>, String> {
        let wanted =
            Vec::from_iter(self.reports.iter().filter(|(_, it)| !it.is_idle() && self.is_wanted(it)));
        let named =
            wanted.iter().filter_map(|(server, report)| Some((Deployment::of(report)?, *server, *report)));
        let Some((chosen, server, report)) = named.max_by_key(|(it, ..)| it.id().is_some()) else {
            return Ok(None);
        };
        // A server that waits for a group of another name would form that, and not join this one.
        let is_rival = |other: &Report| match Deployment::of(other) {
            Some(theirs) => !chosen.may_be(&theirs),
            None => {
                report.shard == ONLY_GROUP && report.name().zip(other.name()).is_some_and(|(a, b)| a != b)
            }
        };
        let first = describe(server, report);
        if let Some((other_server, other)) = wanted.iter().find(|(_, other)| is_rival(other)) {
            return Err(format!("{first}, and to {}", describe(other_server, other)));
        }
        let own =
            self.reports.iter().filter(|(_, it)| Deployment::of(it).is_some_and(|it| chosen.may_be(&it)));
        let members =
            BTreeSet::from_iter(own.flat_map(|(server, report)| report.members.iter().chain([server])));
        let others = Vec::from_iter(self.seeds.iter().filter(|seed| !members.contains(seed)));
        let refusing = Vec::from_iter(others.iter().filter(|seed| self.asked.get(**seed) == Some(&true)));
        let own_count = self.seeds.len() - others.len();
        if !others.iter().all(|seed| self.asked.contains_key(*seed)) {
            Ok(None)
        } else if !self.wanted.is_empty() || own_count > others.len() {
            Ok(Some(chosen))
        } else if refusing.len() > own_count {
            Err(format!("{first}, and to servers such as {} that refuse the proxy's login", refusing[0]))
        } else {
            Ok((now >= self.grace_until && !self.has_had_conflict).then_some(chosen))
        }
    }
}

/// Later deployments.
impl Tie {
    /// The deployment that has taken the place of the present one. It answers at the address of a member, since a copy that
    /// was forced elsewhere has replaced nothing.
    fn successor(&self) -> Option<Deployment> {
        if self.reports.values().any(|report| report.primary.is_some() && self.is_present(report)) {
            return None;
        }
        let members =
            Vec::from_iter(self.groups.values().flat_map(|it| it.members.iter().map(move |at| (at, it))));
        let answers =
            Vec::from_iter(members.iter().filter_map(|(at, known)| Some((self.reports.get(*at)?, *known))));
        let remaining =
            answers.iter().filter(|(report, _)| self.is_present(report) && !report.is_idle()).count();
        let is_majority = |count: usize| 2 * count > members.len();
        let present = self.present.as_ref().filter(|_| !is_majority(remaining))?;
        // A restore forms a new group, which knows nothing of the old one. It has the same name and the same addresses.
        let is_pinned = self.former.iter().chain([present]).any(|it| it.id() == Some(&self.wanted));
        let is_restored = |next: &Deployment| {
            let is_in_place = |(report, known): &&(&Report, &Report)| {
                Deployment::of(report).as_ref() == Some(next)
                    && report.name().zip(known.name()).is_none_or(|(a, b)| a == b)
            };
            remaining == 0 && !is_pinned && is_majority(answers.iter().filter(is_in_place).count())
        };
        // GROUP FORCE names the group that it continues, and a group that becomes a shard keeps its ID.
        let continues = |report: &Report| {
            let predecessor = report.identity.as_ref().and_then(|it| it.predecessor.as_deref());
            matches!(present, Deployment::Group(id) if [predecessor, report.group()].contains(&Some(id)))
        };
        let serving = answers.iter().map(|(report, _)| *report).filter(|it| it.primary.is_some());
        let mut named = serving.filter_map(|report| Some((report, Deployment::of(report)?)));
        named
            .find(|(report, it)| continues(report) || self.former.contains(it) || is_restored(it))
            .map(|(_, it)| it)
    }
}

fn describe(server: &Address, report: &Report) -> String {
    let name = report.name().map(|name| format!(" '{name}'")).unwrap_or_default();
    let id =
        Deployment::of(report).and_then(|it| Some(format!(" with the ID {}", it.id()?))).unwrap_or_default();
    match report.shard {
        ONLY_GROUP => format!("the group{name}{id} at {server}"),
        _ => format!("the cluster{id} of the group{name} at {server}"),
    }
}
