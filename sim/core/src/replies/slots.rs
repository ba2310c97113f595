//! What a member of a strong cluster may do with keys, by the state of its shard on which a command runs.
//!
//! That state is committed and fresh when the client gets the reply, and committed states have one owner for a slot. So
//! what holds for each group holds for the cluster.

use seawall_base::protocol::client::Value;
use seawall_data::keyspace::hash_slot;
use seawall_engine::command::Command;
use seawall_engine::triggers::Triggers;
use seawall_engine::{Call, Engine};

use super::{told, uses_data};
use crate::events::{Finding, Rule};
use crate::invariant::shards::{is_in_force, keys_in};

const OWN_SLOTS: Rule =
    Rule::new("own-slots", "A command uses and shows only keys of slots that its shard owns.").of("P14");

/// Why this command should not have run in this shard.
pub(super) fn objection(command: &Command, call: &Call<'_>) -> Option<(Rule, &'static str)> {
    let state = call.engine.strong.state().filter(|_| uses_data(command))?;
    // Each shard serves its own change feed.
    let mut keys = command.keys_of(call.request).filter(|(key, _)| !call.is_feed(key)).peekable();
    keys.peek()?;
    // Keys still expire in a shard that waits for a repair. If it keeps their slot, the events must not be missing.
    let serves_client = call.engine.is_serving_group() && !Triggers::of(call.engine).is_running();
    if serves_client && !is_in_force(state, call.engine.group.as_ref()?.group.id()) {
        return Some((OWN_SLOTS, "runs in a shard that may have forgotten a move"));
    }
    keys.any(|(key, _)| !state.owned.contains(hash_slot(key)))
        .then_some((OWN_SLOTS, "runs in a shard that does not own its slot"))
}

/// Judges the reply of a command that finds keys without naming them.
pub(super) fn hidden_key(command: &Command, engine: &Engine, reply: &Value) -> Option<Finding> {
    let owned = &engine.strong.state()?.owned;
    let is_hidden = |key: &Value| key.as_bytes().is_some_and(|key| !owned.contains(hash_slot(key)));
    let shows_one = match (command.name, reply) {
        ("randomkey", _) => is_hidden(reply),
        ("keys", _) => reply.as_values()?.iter().any(is_hidden),
        ("scan", _) => reply.as_values()?.get(1)?.as_values()?.iter().any(is_hidden),
        ("dbsize", Value::Integer(count)) => *count as usize > keys_in(engine, owned).len(),
        _ => false,
    };
    shows_one.then(|| OWN_SLOTS.broken(format!("{} shows a hidden key: {}", command.name, told(reply))))
}
