//! Which exchanges can be given to a checker as transactions.
//!
//! A checker that sees the reads of a key and not all of its writes rejects a right history. So a key that a command such as
//! INCR writes is left out altogether, and so are the keys that a transaction writes together with it.

use std::collections::BTreeMap;

use seawall_base::protocol::client::Value;

use super::Exchange;
use super::operation::micro_operations;
use crate::request;

/// For each exchange, whether it is written as micro-operations.
pub(super) fn transactions(all: &[Exchange]) -> Vec<bool> {
    let mut is_covered = Vec::from_iter(all.iter().map(|it| micro_operations(it, false).is_some()));
    let (known, mut pending): (Vec<usize>, Vec<usize>) = (0..all.len()).partition(|place| is_covered[*place]);
    let first_write = known
        .iter()
        .map(|place| &all[*place])
        .filter(|it| !written_keys(it).is_empty())
        .map(|it| it.sent)
        .min();
    if first_write.is_some_and(|at| all.iter().any(|it| it.sent >= at && changes_all_keys(it))) {
        return vec![false; all.len()];
    }
    let mut users = users_by_key(all, &known);
    while let Some(place) = pending.pop() {
        let affected =
            written_keys(&all[place]).into_iter().filter_map(|key| users.remove(&(all[place].db, key)));
        pending.extend(affected.flatten().filter(|user| std::mem::take(&mut is_covered[*user])));
    }
    is_covered
}

fn users_by_key(all: &[Exchange], places: &[usize]) -> BTreeMap<(usize, Vec<u8>), Vec<usize>> {
    let mut users = BTreeMap::<_, Vec<usize>>::new();
    for place in places {
        let keys = all[*place].commands.iter().flat_map(request::keys);
        keys.for_each(|key| users.entry((all[*place].db, key)).or_default().push(*place));
    }
    users
}

/// Programs often begin by deleting keys that do not exist, which writes nothing.
fn written_keys(exchange: &Exchange) -> Vec<Vec<u8>> {
    let has_found_none = matches!(exchange.answer, Some((_, Value::Integer(0))));
    let writes = exchange.commands.iter().filter(|words| request::may_write(words));
    writes
        .filter(|words| !(has_found_none && matches!(request::name(words), "del" | "unlink")))
        .flat_map(request::keys)
        .collect()
}

fn changes_all_keys(exchange: &Exchange) -> bool {
    exchange.commands.iter().any(|words| matches!(request::name(words), "flushall" | "flushdb" | "swapdb"))
}
