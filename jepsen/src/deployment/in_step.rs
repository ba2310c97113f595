//! Checks whether all replicas have caught up with their primary.

use crate::client::State;
use crate::network::{MachineId, address};

/// The primary that all other nodes follow, if they have caught up: their links are up, and none has a lower
/// offset than the primary had in `before`. Otherwise the error says what is missing.
pub fn primary_of_all(before: &[Option<State>], after: &[Option<State>]) -> Result<MachineId, String> {
    primary_among(&(0..after.len()).collect::<Vec<_>>(), before, after)
}

/// Like [`primary_of_all`], but only the nodes in `members` count.
pub fn primary_among(
    members: &[MachineId],
    before: &[Option<State>],
    after: &[Option<State>],
) -> Result<MachineId, String> {
    let members = || members.iter().copied();
    let name = |node: MachineId| format!("node {}", node + 1);
    if let Some(silent) = members().find(|node| before[*node].is_none() || after[*node].is_none()) {
        return Err(format!("{} does not answer", name(silent)));
    }
    let is_primary = |state: &Option<State>| state.as_ref().is_some_and(|state| state.is_primary);
    let primaries: Vec<MachineId> = members().filter(|node| is_primary(&after[*node])).collect();
    let [primary] = primaries[..] else {
        let names: Vec<String> = primaries.iter().map(|node| name(*node)).collect();
        return Err(if names.is_empty() {
            "no primary".into()
        } else {
            format!("primaries: {}", names.join(", "))
        });
    };
    let goal = before[primary].as_ref().map_or(0, |state| state.offset);
    for node in members().filter(|node| *node != primary) {
        let Some(state) = &after[node] else { continue };
        if state.follows != address(primary).to_string() {
            return Err(format!("{} follows {}, not {}", name(node), state.follows, name(primary)));
        }
        if !state.is_up || state.is_syncing || state.offset < goal {
            return Err(format!("{} has not caught up", name(node)));
        }
    }
    Ok(primary)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn primary(offset: u64) -> Option<State> {
        Some(State { is_primary: true, offset, ..State::default() })
    }

    fn replica(of: MachineId, offset: u64) -> Option<State> {
        Some(State { follows: address(of).to_string(), is_up: true, offset, ..State::default() })
    }

    #[test]
    fn all_have_to_follow_the_only_primary_and_to_have_what_it_had() {
        let whole = [primary(10), replica(0, 10), replica(0, 12)];
        assert_eq!(primary_of_all(&whole, &whole), Ok(0));
        let of = |states: [Option<State>; 3]| primary_of_all(&states, &states).unwrap_err();
        assert_eq!(of([primary(10), replica(0, 9), replica(0, 10)]), "node 2 has not caught up");
        assert_eq!(of([primary(10), replica(2, 10), replica(0, 10)]), "node 2 follows 10.77.0.3, not node 1");
        assert_eq!(of([primary(10), primary(10), replica(0, 10)]), "primaries: node 1, node 2");
        assert_eq!(of([replica(1, 10), replica(0, 10), replica(0, 10)]), "no primary");
        assert_eq!(of([primary(10), None, replica(0, 10)]), "node 2 does not answer");
    }
}
