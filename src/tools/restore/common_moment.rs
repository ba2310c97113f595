//! Decides on one moment for all shards, when the state before a command is wanted. Pure.
//!
//! Timestamps are whole seconds, by each server's own clock. So the order of two shards' writes within a second is
//! not known.

use std::ops::RangeInclusive;

use super::survey::Survey;

/// A program that sends a command to all shards is done within this time, and a person within the next.
const BROADCAST_SECONDS: i64 = 1;
const BY_HAND_SECONDS: i64 = 600;

/// Where the commands of one shard end.
#[derive(Clone, Debug, PartialEq)]
pub enum End {
    BeforeOwn,
    /// After these seconds, in which other shards ran the command. That is exact if it has no write in them.
    After(RangeInclusive<i64>),
}

/// `shards` has the survey with each shard's last match. `None` if the moment is unclear.
pub fn ends(shards: &[&Survey], may_be_inexact: bool) -> Option<Vec<End>> {
    if shards.iter().any(|it| it.cut.is_some_and(|cut| cut.seconds.is_none())) {
        return without_times(shards, may_be_inexact);
    }
    let times: Vec<&[i64]> = shards.iter().map(|it| &it.match_times[..]).collect();
    let last = *times.iter().filter_map(|it| it.last()).max()?;
    let round = in_last_round(&times, last);
    let first = *times.iter().zip(&round).filter_map(|(it, is_in)| it.last().filter(|_| *is_in)).min()?;
    let end = |is_in: &bool| if *is_in { End::BeforeOwn } else { End::After(first..=last) };
    let is_cut_short = times.iter().zip(&round).any(|(it, is_in)| !is_in && it.last() >= Some(&first));
    let is_broadcast = last.saturating_sub(first) <= BROADCAST_SECONDS;
    (!is_cut_short && (is_broadcast || may_be_inexact)).then(|| round.iter().map(end).collect())
}

/// Which shards have taken part when the command was last sent: those that have run it most often of late.
fn in_last_round(times: &[&[i64]], last: i64) -> Vec<bool> {
    let most_often = |seconds: i64| {
        let count = |own: &&[i64]| own.iter().filter(|it| last.saturating_sub(**it) <= seconds).count();
        let most = times.iter().map(count).max();
        Vec::from_iter(times.iter().map(|own| Some(count(own)) == most))
    };
    Some(most_often(BROADCAST_SECONDS))
        .filter(|all| !all.contains(&false))
        .unwrap_or_else(|| most_often(BY_HAND_SECONDS))
}

/// It is clear only if the command is the last write of all shards, and all have run it equally often.
fn without_times(shards: &[&Survey], may_be_inexact: bool) -> Option<Vec<End>> {
    let is_alike = shards.windows(2).all(|two| two[0].matches == two[1].matches);
    let is_last = shards.iter().all(|it| it.cut == it.last_write);
    (is_alike && (is_last || may_be_inexact)).then(|| vec![End::BeforeOwn; shards.len()])
}

#[cfg(test)]
mod tests {
    use super::End::{After, BeforeOwn};
    use super::*;

    fn of(one: &[i64], other: &[i64], may_be_inexact: bool) -> Option<Vec<End>> {
        let [one, other] =
            [one, other].map(|times| Survey { match_times: times.to_vec(), ..Survey::default() });
        ends(&[&one, &other], may_be_inexact)
    }

    #[test]
    fn only_the_last_round_of_a_command_is_undone() {
        assert_eq!(of(&[10, 20], &[21], false), Some(vec![BeforeOwn, BeforeOwn]));
        assert_eq!(of(&[10, 20], &[10], false), Some(vec![BeforeOwn, After(20..=20)]));
        assert_eq!(of(&[], &[20], false), Some(vec![After(20..=20), BeforeOwn]));
        assert_eq!(of(&[20], &[9000], false), Some(vec![After(9000..=9000), BeforeOwn]));
    }

    #[test]
    fn rounds_that_overlap_or_take_long_are_unclear() {
        assert_eq!(of(&[20, 20], &[20], true), None);
        assert_eq!(of(&[10, 11], &[20], true), None);
        assert_eq!(of(&[10], &[20], false), None);
        assert_eq!(of(&[10], &[20], true), Some(vec![BeforeOwn, BeforeOwn]));
    }
}
