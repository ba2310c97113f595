//! Numbers that no two regions give out alike, also while they are cut off: the IDs of stream entries, and those of jobs.

use seawall_base::text::number::parse_i64;
use seawall_base::text::pattern::{Case, matches};
use seawall_data::keyspace::{Key, Value};
use seawall_regions::links::Peers;

use super::figures::Figures;
use crate::{Call, LookupFlags};

/// The last digits of an automatic sequence number are those of the writer's random ID.
const SEQUENCE_STEP: u64 = 1_000_000;
/// The numbers of a counter belong to the regions in turn, and to at least this many. So they change hands seldom.
const REGIONS_MIN: usize = 5;

/// Gives a sequence number of a stream's ID the digits of this server's writer.
#[derive(Clone, Copy)]
pub struct OwnSequence(u64);

impl OwnSequence {
    /// The first number of this writer from `least` on. At the very end of the numbers it is `least`.
    pub fn from(self, least: u64) -> u64 {
        least.checked_add((self.0 + SEQUENCE_STEP - least % SEQUENCE_STEP) % SEQUENCE_STEP).unwrap_or(least)
    }
}

#[doc(hidden)]
impl Call<'_> {
    /// What this server knows of the other regions, if there are any and it writes for its own.
    #[inline]
    fn other_regions(&self) -> Option<&Peers> {
        Figures::of(self.engine).writer().filter(|peers| peers.count_and_rank().0 > 0)
    }

    /// `None` if no other region can add an entry with the same ID.
    #[inline]
    pub fn own_sequence(&self) -> Option<OwnSequence> {
        self.other_regions().map(|peers| OwnSequence(peers.writer % SEQUENCE_STEP))
    }

    /// What INCR adds to its key in a region: 1, or for one of `region-id-counters` the distance to the region's next number.
    #[inline(never)]
    pub fn increment_in_region(&mut self) -> i64 {
        let mut patterns = self.engine.config.region.id_counters.split_ascii_whitespace();
        let is_id = patterns.any(|pattern| matches(pattern.as_bytes(), self.arg(1), Case::Matters));
        let Some((others, rank)) = self.other_regions().filter(|_| is_id).map(Peers::count_and_rank) else {
            return 1;
        };
        let (regions, old) = (REGIONS_MIN.max(others + 1) as i64, self.integer_at(&self.key(1)));
        (rank as i64 - old.rem_euclid(regions)).rem_euclid(regions) + 1
    }

    /// 0 for a key that is missing, or that INCR is about to refuse.
    fn integer_at(&mut self, key: &Key<'_>) -> i64 {
        match self.lookup(key, LookupFlags::NONE).0.map(|entry| entry.value()) {
            Some(Value::Int(number)) => number,
            Some(Value::Bytes(bytes)) => parse_i64(bytes).unwrap_or(0),
            _ => 0,
        }
    }
}
