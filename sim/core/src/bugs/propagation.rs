//! Injected bugs in what commands send to replicas, to the AOF and to other shards. Only the wild client uses these
//! commands in such a way.

use seawall_data::keyspace::Entry;
use seawall_engine::command::Handler;
use seawall_engine::effects::Audience;
use seawall_engine::{Call, Failure};

use super::sound;

pub(super) const VERBATIM_SPOP: &[(&str, Handler)] = &[("spop", pop_and_propagate_request)];
pub(super) const UNLOGGED_HINCRBY: &[(&str, Handler)] = &[("hincrby", increment_without_aof)];
pub(super) const MOVED_WITHOUT_TTL: &[(&str, Handler)] = &[("restore-asking", restore_without_ttl)];

/// Runs the correct handler, whose effects reach only these readers.
fn run_for(audience: Audience, name: &str, call: &mut Call<'_>) -> Result<(), Failure> {
    call.engine.effects.set_audience(audience);
    let result = sound(name)(call);
    if result.is_ok() && audience != Audience::NONE {
        call.propagate(&call.request.iter().collect::<Vec<_>>());
    }
    call.engine.effects.set_audience(Audience::ALL);
    result
}

fn pop_and_propagate_request(call: &mut Call<'_>) -> Result<(), Failure> {
    run_for(Audience::NONE, "spop", call)?;
    call.propagate(&call.request.iter().collect::<Vec<_>>());
    Ok(())
}

fn increment_without_aof(call: &mut Call<'_>) -> Result<(), Failure> {
    run_for(Audience::REPLICAS, "hincrby", call)
}

fn restore_without_ttl(call: &mut Call<'_>) -> Result<(), Failure> {
    sound("restore-asking")(call)?;
    let key = call.key(1);
    if let Entry::Occupied(mut occupied) = call.entry(&key) {
        occupied.set_expiry(None);
    }
    Ok(())
}
