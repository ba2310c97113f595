//! A module publishes, and names the channels of its commands for the rules of users.

use std::ffi::c_int;
use std::sync::Mutex;

use seawall_base::protocol::request::Request;
use seawall_engine::Engine;
use seawall_engine::access::for_modules::ChannelFinder;
use seawall_engine::pubsub::Space;
use seawall_ha::cluster::message::Published;

use crate::context::{CommandFunction, Context, Purpose};
use crate::ffi::{functions, locked};
use crate::module::Module;
use crate::scope::with_engine;
use crate::text::{Held, Text};
use crate::wake::wake;

functions! {
    PublishMessage => publish::<false>,
    PublishMessageShard => publish::<true>,
    IsChannelsPositionRequest => asks_for_channels,
    ChannelAtPosWithFlags => channel_at,
}

pub const PATTERN: c_int = 1;
pub const PUBLISHES_OR_SUBSCRIBES: c_int = 0b110;
pub const UNSUBSCRIBES: c_int = 1 << 3;

pub const FINDER: ChannelFinder = ChannelFinder { has_channels: |name| declared(name).is_some(), find };

type Declared = (&'static Module, &'static str, CommandFunction);

static DECLARED: Mutex<Vec<Declared>> = Mutex::new(Vec::new());

/// Must be called for a command with the flag `getchannels-api`.
pub fn declare(module: &'static Module, command: &'static str, function: Option<CommandFunction>) {
    locked(&DECLARED).extend(function.map(|function| (module, command, function)));
}

fn declared(command: &str) -> Option<Declared> {
    locked(&DECLARED).iter().copied().find(|(module, name, _)| *name == command && !module.has_failed())
}

/// The command can use nothing of the engine meanwhile.
fn find<'a>(command: &str, request: Request<'a>) -> Vec<(&'a [u8], bool)> {
    let Some((module, _, function)) = declared(command) else { return Vec::new() };
    let arguments = Vec::from_iter(request.iter().map(Held::new));
    let mut context = Context::new(Some(module), Purpose::Channels, 0);
    context.arguments = &arguments;
    context.call(function);
    let checked =
        context.positions.take().into_iter().filter(|(_, flags)| flags & PUBLISHES_OR_SUBSCRIBES != 0);
    checked.filter_map(|(at, flags)| Some((request.get(at)?, flags & PATTERN != 0))).collect()
}

extern "C" fn asks_for_channels(context: &Context) -> c_int {
    (context.purpose == Purpose::Channels).into()
}

extern "C" fn channel_at(context: &Context, position: c_int, flags: c_int) {
    if context.purpose == Purpose::Channels && position > 0 {
        context.positions.borrow_mut().push((position as usize, flags));
    }
}

/// As in Redis, the message reaches the nodes of a cluster, but is not replicated.
extern "C" fn publish<const IS_SHARDED: bool>(_: Option<&Context>, channel: &Text, text: &Text) -> c_int {
    let (channel, text) = (channel.bytes(), text.bytes());
    let received = with_engine(|engine, _| {
        pass_on(engine, Published { is_sharded: IS_SHARDED, channel, text });
        engine.publish(if IS_SHARDED { Space::Shards } else { Space::Channels }, channel, text)
    });
    // The caller may be a thread, while the node sleeps.
    wake();
    received.unwrap_or(0) as c_int
}

fn pass_on(engine: &mut Engine, message: Published<'_>) {
    let is_new = !engine.is_applying();
    match &mut engine.cluster {
        Some(cluster) if is_new => cluster.publish(message),
        None if is_new && engine.strong.is_enabled && !message.is_sharded => {
            engine.pass_message_on(message.channel, message.text)
        }
        _ => {}
    }
}
