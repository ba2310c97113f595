use proptest::collection::vec;
use proptest::prelude::*;

use super::*;

/// The planner takes any number of slots.
const SLOTS: usize = 300;

/// The first shard is never drained.
fn shares() -> impl Strategy<Value = Vec<Share>> {
    (vec(prop::bool::weighted(0.25), 0..8), vec(0..8_usize, 1..12)).prop_map(|(drained, owners)| {
        let owner = |slot: &u16| owners[usize::from(*slot) * owners.len() / SLOTS] % (drained.len() + 1);
        let slots = |at| (0..SLOTS as u16).filter(|slot| owner(slot) == at).collect();
        let all = [&false].into_iter().chain(&drained).enumerate();
        all.map(|(at, &is_drained)| Share { slots: slots(at), is_drained }).collect()
    })
}

fn values(usual_max: u64) -> impl Strategy<Value = Vec<u64>> {
    let skewed = prop_oneof![100 => Just(0), 100 => 0..usual_max, 2 => 0..usual_max * 200];
    let sparse = prop_oneof![100 => Just(0), 1 => 0..usual_max];
    prop_oneof![vec(0..usual_max, SLOTS), vec(skewed, SLOTS), vec(sparse, SLOTS)]
}

fn after(shares: &[Share], jobs: &[Job]) -> Vec<Share> {
    let mut now = shares.to_vec();
    for Job { source, target, slots } in jobs {
        assert!(!slots.is_empty() && slots.and(&now[*source].slots).and(&shares[*source].slots) == *slots);
        now[*source].slots = now[*source].slots.without(slots);
        now[*target].slots = now[*target].slots.or(slots);
    }
    now
}

fn ranges(shares: &[Share]) -> usize {
    shares.iter().map(|it| it.slots.ranges().count()).sum()
}

fn moved(jobs: &[Job]) -> usize {
    jobs.iter().map(|it| it.slots.len()).sum()
}

proptest! {
    #[test]
    fn a_plan_drains_evens_out_and_leaves_nothing_to_do(
        shares in shares(), weights in values(1000), bytes in values(JOB_BYTES_MAX / 8),
    ) {
        let jobs = plan(&shares, &weights, &bytes);
        let end = after(&shares, &jobs);
        prop_assert!(jobs.iter().all(|it| it.slots.len() == 1 || sum(&it.slots, &bytes) <= JOB_BYTES_MAX));
        prop_assert!(end.iter().all(|it| !it.is_drained || it.slots.is_empty()));
        prop_assert_eq!(plan(&end, &weights, &bytes), []);
        let loads = Vec::from_iter(end.iter().filter(|it| !it.is_drained).map(|it| sum(&it.slots, &weights)));
        let bound = loads.iter().sum::<u64>() / loads.len() as u64 * 102 / 100 + weights.iter().max().unwrap();
        prop_assert!(loads.iter().all(|load| *load <= bound), "{loads:?}");
    }

    #[test]
    fn by_slots_no_slot_moves_in_vain_also_after_an_interruption(
        shares in shares(), bytes in values(JOB_BYTES_MAX / 8), done in 0..20_usize,
    ) {
        let jobs = plan(&shares, &[0; SLOTS], &bytes);
        let (end, kept) = (after(&shares, &jobs), shares.iter().filter(|it| !it.is_drained).count());
        prop_assert!(end.iter().all(|it| it.is_drained || (SLOTS / kept..=SLOTS.div_ceil(kept)).contains(&it.slots.len())));
        prop_assert!(jobs.iter().all(|one| jobs.iter().all(|other| one.source != other.target)));
        prop_assert!(ranges(&end) < ranges(&shares) + shares.len());
        let (first, rest) = jobs.split_at(done.min(jobs.len()));
        prop_assert_eq!(moved(&plan(&after(&shares, first), &[0; SLOTS], &bytes)), moved(rest));
    }
}

#[test]
fn a_heavy_slot_gets_a_shard_and_the_others_share_the_rest() {
    let share = |count| Share { slots: (0..count).collect(), is_drained: false };
    let (shares, mut weights) = ([share(41), share(0), share(0)], [1; 41]);
    weights[10] = 1000;
    let end = after(&shares, &plan(&shares, &weights, &[0; 41]));
    assert_eq!(Vec::from_iter(end.iter().map(|it| sum(&it.slots, &weights))), [1000, 20, 20]);
}
