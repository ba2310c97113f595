//! The time in which clients tried to write, and no write was acknowledged.

use std::collections::BTreeMap;
use std::time::Duration;

/// Times of up to this length without an acknowledged write are not counted.
const GAP_MIN: Duration = Duration::from_millis(500);

/// One write, as its client saw it.
#[derive(Clone, Copy, Debug)]
pub struct Attempt {
    /// When the client began it.
    pub from: Duration,
    /// When the client had the outcome.
    pub until: Duration,
    /// Whether it was acknowledged.
    pub is_acknowledged: bool,
}

/// The time without writes of the group that fared worst. Each attempt comes with the number of its group, such as
/// a client or a shard.
pub fn without_writes(attempts: impl IntoIterator<Item = (usize, Attempt)>) -> Duration {
    let mut groups: BTreeMap<usize, Vec<Attempt>> = BTreeMap::new();
    attempts.into_iter().for_each(|(group, attempt)| groups.entry(group).or_default().push(attempt));
    groups.into_values().map(sum_of_gaps).max().unwrap_or_default()
}

fn sum_of_gaps(mut all: Vec<Attempt>) -> Duration {
    all.sort_by_key(|attempt| attempt.until);
    let (mut sum, mut last) = (Duration::ZERO, Duration::ZERO);
    for attempts in all.split_inclusive(|attempt| attempt.is_acknowledged) {
        let from = attempts.iter().map(|attempt| attempt.from).min().unwrap_or_default().max(last);
        last = attempts.last().map_or(last, |attempt| attempt.until);
        sum += Some(last - from).filter(|gap| *gap > GAP_MIN).unwrap_or_default();
    }
    sum
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_is_without_writes_only_while_it_tries() {
        let attempt = |(from_ms, until_ms, is_acknowledged)| {
            let [from, until] = [from_ms, until_ms].map(Duration::from_millis);
            (0, Attempt { from, until, is_acknowledged })
        };
        let ms = |attempts: [_; 3]| without_writes(attempts.map(attempt)).as_millis();
        assert_eq!(ms([(0, 400, true), (5000, 5001, true), (9000, 9001, true)]), 0);
        assert_eq!(ms([(0, 1, true), (1000, 1001, false), (3000, 3001, true)]), 2001);
        assert_eq!(ms([(0, 2000, true), (1000, 2001, true), (3000, 4000, false)]), 3000);
    }
}
