//! Members compare what they have made of the log, and one that differs gets the data of the others.
//!
//! The primary walks through its keys in the background, and sends [samples](Sample). A follower stops at a sample's
//! position, looks at the same keys, and answers with a digest. So no snapshot is needed, and the log gets no entry.
//!
//! A digest is right if most of the voters with data have it. In a tie the primary's is, since clients have seen its
//! data. Without such a majority nothing is changed. A member with other data, or with an entry that it cannot apply,
//! asks for a *repair*: the primary writes a new base, and the member takes that in place of its own. It keeps its
//! vote and the rest of its log.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use tracing::warn;

use super::comparison::{Comparing, Comparison};
use super::fields::joined;
use super::frames;
use super::membership::DiskId;
use super::raft::Supply;
use super::sample::{Check, Sample};
use super::state::Group;

/// The longest wait between two repairs of one member.
const REPAIR_WAIT_MAX: Duration = Duration::from_secs(3600);

/// The primary.
#[doc(hidden)]
impl Group {
    /// Whether [`Group::on_sampled`] is due.
    pub fn wants_sample(&self, now: Monotonic) -> bool {
        let Comparing { open, next_at, outvoted_at, .. } = &self.comparing;
        now >= *next_at && open.is_none() && outvoted_at.is_none() && self.comparable().next().is_some()
    }

    fn comparable(&self) -> impl Iterator<Item = DiskId> {
        let followers = self.raft().into_iter().flat_map(|raft| raft.followers());
        let supplied = followers.filter(|it| it.is_heard && it.supply == Supply::Streaming).map(|it| it.disk);
        supplied.filter(|disk| {
            !self.is_without_data(*disk) && !self.is_loading(*disk) && !self.faults.compares_nothing
        })
    }

    /// The sample is at the end of the log. So it arrives before a follower learns of a later commit.
    pub fn on_sampled(&mut self, sample: Sample, ends_walk: bool, now: Monotonic) {
        let (number, offset, timeout) = (self.random(), sample.position.offset, self.settings.timeout);
        let mut digests: BTreeMap<_, _> = self.comparable().map(|disk| (disk, None)).collect();
        let (own, check) = (sample.digest(), Check::Sample(sample));
        digests.keys().for_each(|disk| self.send_check(*disk, number, &check));
        digests.insert(self.disk(), Some(own));
        self.comparing.open = Some(Comparison { number, offset, until: now + timeout, digests });
        self.comparing.next_at = now + if ends_walk { timeout } else { timeout / 20 };
        self.comparing.walks += u64::from(ends_walk);
    }

    fn send_check(&mut self, to: DiskId, number: u64, check: &Check) {
        self.send_frame(to, matches!(check, Check::Digest(_)), |queue| {
            frames::push_check(queue, number, check)
        });
    }

    pub(super) fn check_comparison(&mut self, now: Monotonic) {
        let is_over = |it: &mut Comparison| now >= it.until || it.digests.values().all(Option::is_some);
        let Some(comparison) = self.comparing.open.take_if(is_over) else { return };
        let Comparing { differing, walks, .. } = &mut self.comparing;
        differing.retain(|_, walk| *walks <= *walk + 1);
        let own = comparison.digests.get(&self.state.disk).copied().flatten();
        let others = comparison.members_without(own);
        if !others.is_empty() {
            self.on_difference(&comparison, own, &others);
        }
    }

    fn on_difference(&mut self, comparison: &Comparison, own: Option<u64>, others: &[DiskId]) {
        let Comparing { differing, walks, .. } = &mut self.comparing;
        if others.iter().filter(|disk| differing.insert(**disk, *walks).is_none()).count() > 0 {
            let names = joined(others.iter().map(|disk| self.name_of(*disk)));
            warn!("At offset {} this primary has other data than {names}.", comparison.offset);
        }
        let voters: Vec<DiskId> =
            self.membership().voters().filter(|it| !self.is_without_data(*it)).collect();
        let Some(right) = comparison.right_digest(&voters, own) else { return };
        for disk in comparison.members_without(Some(right)) {
            match disk == self.disk() {
                true => self.comparing.outvoted_at = Some(comparison.offset),
                false => self.send_check(disk, comparison.number, &Check::Outvoted),
            }
        }
    }
}

/// Followers.
#[doc(hidden)]
impl Group {
    pub(super) fn on_check(&mut self, from: DiskId, number: u64, check: Check, now: Monotonic) {
        let Comparing { open, pending, doubted, outvoted_at, .. } = &mut self.comparing;
        match check {
            Check::Digest(digest) => {
                let asked =
                    open.as_mut().filter(|it| it.number == number).and_then(|it| it.digests.get_mut(&from));
                asked.into_iter().for_each(|answer| *answer = Some(digest));
                self.check_comparison(now);
            }
            _ if self.timers.seen.primary != Some(from) => {}
            Check::Sample(sample) => *pending = Some((number, sample)),
            Check::Outvoted => {
                *outvoted_at = outvoted_at.or(doubted.filter(|it| it.0 == number).map(|it| it.1))
            }
        }
    }

    /// The offset at which the data have to stop for a comparison.
    pub fn sampled_offset(&self) -> Option<u64> {
        self.comparing.pending.as_ref().map(|(_, sample)| sample.position.offset)
    }

    /// The data have reached this offset. Returns the primary's sample of it, with the number of the comparison.
    pub fn take_sample(&mut self, applied: u64) -> Option<(u64, Sample)> {
        let (number, theirs) = self.comparing.pending.take_if(|(_, it)| it.position.offset <= applied)?;
        (theirs.position.offset == applied && self.raft()?.log().contains(theirs.position))
            .then_some((number, theirs))
    }

    /// Answers with a sample of the same keys at the same position. The data may have moved on since.
    pub fn answer_sample(&mut self, number: u64, own: &Sample, theirs: &Sample) {
        let primary = self.raft().and_then(|raft| raft.primary());
        let Some(primary) = primary.filter(|it| *it != self.disk()) else { return };
        sometimes!("group: data are compared");
        if own != theirs {
            self.comparing.doubted = Some((number, theirs.position.offset));
        }
        self.send_check(primary, number, &Check::Digest(own.digest()));
    }

    /// The offset at which the majority has other data than this member.
    pub fn outvoted_at(&self) -> Option<u64> {
        self.comparing.outvoted_at
    }
}

/// Repairs.
#[doc(hidden)]
impl Group {
    /// The data are given up. They need a base that ends at this offset or later.
    pub fn ask_for_repair(&mut self, offset: u64, now: Monotonic) {
        let (repair, timeout) = (&mut self.repair, self.settings.timeout);
        let wait =
            if now - repair.ended_at > 4 * repair.wait + 30 * timeout { Duration::ZERO } else { repair.wait };
        (repair.needed, repair.not_before) = (Some(offset), now + wait);
        repair.wait = (2 * wait).max(timeout).min(REPAIR_WAIT_MAX);
        repair.is_for_difference = std::mem::take(&mut self.comparing).outvoted_at.is_some();
    }

    /// No base helps a member that has too few databases.
    pub(super) fn check_repair(&mut self, now: Monotonic) {
        self.repair.needed.take_if(|_| !self.local.has_failed);
        let is_due = |_: &u64| now >= self.repair.not_before && !self.faults.repairs_nothing;
        self.repair.wanted = self
            .repair
            .needed
            .filter(is_due)
            .filter(|_| self.repair.is_for_difference || !self.is_lower_than_others("databases"));
    }

    /// A base of another member has replaced the own. Returns whether the data have to be loaded from it.
    pub fn ends_repair(&mut self, base: u64, now: Monotonic) -> bool {
        let ends = self.repair.wanted.take_if(|wanted| *wanted <= base).is_some();
        if ends {
            sometimes!("group: member is repaired");
            (self.repair.needed, self.repair.ended_at) = (None, now);
            self.repair.count += 1;
        }
        ends
    }

    /// The least offset of a base that the primary has to make: for a repair, or to shorten a log without data.
    pub(super) fn wanted_base(&self) -> Option<u64> {
        let needs_room = self.settings.keeps_only_log && self.space.has_long_log();
        self.repair.wanted.or(self.raft().filter(|_| needs_room).map(|raft| raft.log().base() + 1))
    }

    /// Whether a repair needs a rewrite here: to make a base for another member, or to fetch one.
    pub(super) fn repair_needs_rewrite(&self) -> bool {
        let base = self.raft().map(|raft| raft.log().base());
        match self.repair.wanted {
            Some(_) => self.source_of_later_base().is_some(),
            None => self.local.is_serving && self.fellows().any(|hello| hello.wanted_base > base),
        }
    }

    /// Another voter that answers, and has the data or may still get them.
    pub fn voter_with_data(&self) -> Option<String> {
        let has_data = |voter: &DiskId| self.is_up(*voter) && !self.is_without_data(*voter);
        self.membership().voters().find(has_data).map(|voter| self.name_of(voter))
    }
}
