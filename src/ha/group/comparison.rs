//! What a member knows about the comparison of data, and about its repair.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_base::time::Monotonic;

use super::membership::DiskId;
use super::sample::Sample;

#[derive(Debug, Default)]
pub(super) struct Comparing {
    pub open: Option<Comparison>,
    pub next_at: Monotonic,
    /// The number of complete walks of this primary.
    pub walks: u64,
    /// Members that have differed from this primary, each with the number of that walk.
    pub differing: BTreeMap<DiskId, u64>,
    /// At a follower: the sample that waits for the data, with its number.
    pub pending: Option<(u64, Sample)>,
    /// The number and the offset of the last sample that has differed here.
    pub doubted: Option<(u64, u64)>,
    /// The offset at which the majority has other data than this member.
    pub outvoted_at: Option<u64>,
}

#[derive(Debug)]
pub(super) struct Comparison {
    pub number: u64,
    pub offset: u64,
    pub until: Monotonic,
    /// Of this member, and of each that was asked.
    pub digests: BTreeMap<DiskId, Option<u64>>,
}

#[derive(Debug, Default)]
pub(super) struct Repair {
    /// The data need a base that ends here or later.
    pub needed: Option<u64>,
    /// That offset, once the wait is over.
    pub wanted: Option<u64>,
    pub not_before: Monotonic,
    /// The next wait. It grows while repairs do not help, since each can cost the primary a rewrite.
    pub wait: Duration,
    pub ended_at: Monotonic,
    /// The data have differed. Otherwise they could not be loaded or applied.
    pub is_for_difference: bool,
    pub count: u64,
}

impl Comparing {
    pub fn on_primary_changed(&mut self) {
        *self = Comparing { outvoted_at: self.outvoted_at, ..Comparing::default() };
    }
}

impl Comparison {
    /// The members that have answered with another digest.
    pub fn members_without(&self, digest: Option<u64>) -> Vec<DiskId> {
        self.digests.iter().filter(|(_, it)| it.is_some() && **it != digest).map(|(disk, _)| *disk).collect()
    }

    pub fn right_digest(&self, voters: &[DiskId], primarys: Option<u64>) -> Option<u64> {
        let count = |digest| voters.iter().filter(|voter| self.digests.get(voter) == Some(&digest)).count();
        let wins =
            |digest: &u64| 2 * count(Some(*digest)) + usize::from(Some(*digest) == primarys) > voters.len();
        self.digests.values().flatten().copied().find(wins)
    }
}
