//! PUBLISH and SPUBLISH.

use seawall_engine::command::{Command, Flag, Group, KeySpec, ValueUse};
use seawall_engine::key_flags::NOT_KEY;
use seawall_engine::pubsub::Space;
use seawall_engine::{Call, Failure};
use seawall_ha::cluster::message::Published;

pub(super) const PUBLISH: Command = Command {
    name: "publish",
    arity: 3,
    flags: &[Flag::PubSub, Flag::Loading, Flag::Stale, Flag::Fast, Flag::MayReplicate],
    group: Group::PubSub,
    since: "2.0.0",
    summary: "Sends a message to a channel and returns the number of clients that received it.",
    complexity: "O(N+M) where N is the number of the channel's subscribers and M the number of all patterns",
    syntax: "channel message",
    handler: |call| publish(call, Space::Channels),
    ..Command::DEFAULT
};

pub(super) const SPUBLISH: Command = Command {
    name: "spublish",
    value_use: ValueUse::Never,
    keys: &[KeySpec::one(1, &[NOT_KEY])],
    since: "7.0.0",
    summary: "Sends a message to a shard channel and returns the number of clients that received it.",
    complexity: "O(N) where N is the number of the channel's subscribers",
    syntax: "shardchannel message",
    handler: |call| publish(call, Space::Shards),
    ..PUBLISH
};

/// Publishes a message here and on the replicas, which have subscribers of their own. In a cluster it goes over
/// the bus instead. A strong cluster sends it to the members that the log does not reach.
fn publish(call: &mut Call<'_>, space: Space) -> Result<(), Failure> {
    let (channel, message) = (call.arg(1), call.arg(2));
    let received = call.engine.publish(space, channel, message);
    let is_new = !call.engine.is_applying();
    let is_passed_on = is_new && call.engine.strong.is_enabled && space == Space::Channels;
    if is_passed_on {
        call.engine.pass_message_on(channel, message);
    }
    let is_outside_log = is_passed_on && !call.engine.is_serving_group();
    match &mut call.engine.cluster {
        _ if is_outside_log => {}
        Some(cluster) if is_new => {
            cluster.publish(Published { is_sharded: space == Space::Shards, channel, text: message })
        }
        _ => {
            call.propagate_to_replicas(&[call.original_name(), channel, message]);
            call.keep_message_for_proxies(space, channel, message);
            call.publish_to_regions(space, channel, message);
        }
    }
    call.reply.integer(received as i64);
    Ok(())
}
