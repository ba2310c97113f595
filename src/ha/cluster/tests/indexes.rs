//! Sets of slots and the indexes of members, against plain searches.

use std::collections::BTreeSet;

use foldhash::fast::FixedState;
use proptest::collection::vec;
use proptest::prelude::*;
use seawall_base::time::Monotonic;

use super::trial::id;
use crate::cluster::members::Members;
use crate::cluster::{Address, Health, Member, Role, SlotSet};

/// Few slots, near the ends of words and of the bitmap.
fn slots() -> impl Strategy<Value = BTreeSet<u16>> {
    let slot = prop_oneof![0..3u16, 62..66u16, 8190..8194u16, 16_381..16_384u16];
    vec(slot, 0..8).prop_map(BTreeSet::from_iter)
}

fn set_of<'a>(slots: impl IntoIterator<Item = &'a u16>) -> SlotSet {
    slots.into_iter().copied().collect()
}

fn member(node: u8) -> Member {
    Member::new(id(node), Address::default(), Monotonic(0))
}

fn change(members: &mut Members, (kind, node, other): (u8, u8, u8)) {
    let Some(known) = members.get(id(node)) else { return members.insert(member(node)) };
    let (is_voter, is_primary, reporter) =
        (known.is_voter(), known.is_primary(), members.number_of(id(other)));
    match kind {
        0 => _ = members.remove(id(node)),
        1 if is_primary => members.set_slots(id(node), set_of(&[node.into()])),
        2 if !is_voter => _ = members.edit(id(node), |it| it.role = Role::Replica(Some(id(other)))),
        3 => {
            _ = members
                .edit(id(node), |it| it.health = [Health::Up, Health::Suspected][usize::from(other % 2)])
        }
        4 => {
            _ = members
                .update(id(node), |it| it.reports.extend(reporter.map(|by| (by, Monotonic(other.into())))))
        }
        5 => members.set_slots(id(node), SlotSet::default()),
        _ => _ = members.update(id(node), |it| it.contact.granted_at = Some(Monotonic(other.into()))),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn sets_of_slots_are_sets(a in slots(), b in slots()) {
        let (mut one, other) = (set_of(&a), set_of(&b));
        assert!(one.iter().eq(a.iter().copied()) && one.len() == a.len());
        assert_eq!(one.and(&other), set_of(a.intersection(&b)));
        assert_eq!(one.or(&other), set_of(a.union(&b)));
        assert_eq!(one.without(&other), set_of(a.difference(&b)));
        assert_eq!(one.overlaps(&other), !a.is_disjoint(&b));
        let mut bytes = Vec::new();
        one.write(&mut bytes);
        assert_eq!(SlotSet::from_bytes(&bytes.try_into().unwrap()), one);
        b.iter().for_each(|slot| one.remove(*slot));
        assert_eq!(one, set_of(a.difference(&b)));
    }

    #[test]
    fn indexes_follow_all_changes(changes in vec((0..8u8, 1..8u8, 0..8u8), 0..80)) {
        let mut members = Members::new(member(0), FixedState::default());
        changes.into_iter().for_each(|it| change(&mut members, it));
        members.assert_invariants();
        assert!(members.iter().map(|it| it.id).is_sorted() && members.iter().count() == members.len());
        for node in 0..8 {
            let owner = members.iter().find(|it| it.slots.contains(node.into()));
            assert_eq!(members.owner(node.into()).map(|it| it.id), owner.map(|it| it.id));
            let replicas = members.iter().filter(|it| it.primary() == Some(id(node)));
            assert!(members.replicas_of(id(node)).map(|it| it.id).eq(replicas.map(|it| it.id)));
        }
        for (reporter, at) in members.iter().flat_map(|it| &it.reports) {
            assert_eq!(members.numbered(*reporter).id, id(at.0 as u8));
        }
        let voters = || members.iter().filter(|it| it.is_voter());
        let mut grants: Vec<Monotonic> = voters().filter_map(|it| it.contact.granted_at).collect();
        grants.sort_unstable();
        let needed = (voters().count() / 2).checked_sub(1);
        assert_eq!(members.census().confirmed_at(), needed.and_then(|it| grants.into_iter().rev().nth(it)));
    }
}
