//! Random fields of a hash. All fields are equally likely.

use super::small::{Plain, Timed};
use super::{Field, HashRef};
use crate::types::table::below;

impl<'a> HashRef<'a> {
    /// Calls `each` for up to `count` different fields that have not expired. Their order is not random.
    pub fn choose(
        self,
        count: usize,
        now_ms: i64,
        random: &mut impl FnMut() -> u64,
        mut each: impl FnMut(Field<'_>),
    ) {
        let mut left = self.live_len(now_ms);
        if let HashRef::Large(large) = self
            && (count.saturating_mul(3) < left || left == 0)
        {
            return large.choose_few((count.min(left), now_ms), random, each);
        }
        // Selection sampling (Knuth, The Art of Computer Programming 2, algorithm 3.4.2 S). The probability
        // of each field is the number of fields still wanted, divided by the number of fields left.
        let mut wanted = count.min(left);
        self.each(now_ms, |field| {
            if below(random(), left) < wanted {
                wanted -= 1;
                each(field);
            }
            left -= 1;
        });
    }

    /// Calls `each` for `count` random fields that have not expired. The same field may be drawn several
    /// times. If all fields have expired, nothing is shown.
    pub fn draw(
        self,
        count: u64,
        now_ms: i64,
        random: &mut impl FnMut() -> u64,
        mut each: impl FnMut(Field<'_>),
    ) {
        let live = self.live_len(now_ms);
        if live == 0 {
            return;
        }
        match self {
            HashRef::Large(large) => {
                (0..count).filter_map(|_| large.random(now_ms, random)).for_each(each);
            }
            _ if count == 1 => {
                let rank = below(random(), live);
                self.small_fields(now_ms).nth(rank).into_iter().for_each(each);
            }
            _ => {
                let fields: Vec<Field<'a>> = self.small_fields(now_ms).collect();
                (0..count).for_each(|_| each(fields[below(random(), live)]));
            }
        }
    }

    /// The fields of a small hash that have not expired.
    fn small_fields(self, now_ms: i64) -> impl Iterator<Item = Field<'a>> {
        let (plain, timed) = match self {
            HashRef::Small(pack) => (Some(Plain(pack).iter()), None),
            HashRef::Timed(pack) => (None, Some(Timed(pack).iter())),
            HashRef::Large(_) => (None, None),
        };
        let all = plain.into_iter().flatten().chain(timed.into_iter().flatten());
        all.filter(move |field| !field.is_due(now_ms))
    }
}
