//! The keys, channels and databases for which a request needs permission.

use std::sync::OnceLock;

use seawall_base::protocol::request::Request;
use seawall_base::text::number::parse_i64;
use seawall_config::acl::Access;

use crate::command::key_flags::{ACCESS, DELETE, INSERT, KeyFlags, NOT_KEY, UPDATE};
use crate::command::{Category, Command, Flag};

pub(super) fn access(flags: KeyFlags) -> Access {
    let writes = [INSERT, UPDATE, DELETE].into_iter().any(|flag| flags.contains(flag));
    Access { reads: flags.contains(ACCESS), writes }
}

pub(super) fn keys<'a>(command: &Command, request: Request<'a>) -> impl Iterator<Item = (&'a [u8], Access)> {
    command
        .keys_of(request)
        .filter(|(_, flags)| !flags.contains(NOT_KEY))
        .map(|(key, flags)| (key, access(flags)))
}

/// Asks a loaded module about the command with a certain name.
pub struct ChannelFinder {
    /// Whether any request may have channels.
    pub has_channels: fn(&str) -> bool,
    /// The channels of a request that need permission.
    pub find: for<'a> fn(&str, Request<'a>) -> Vec<Channel<'a>>,
}

/// A name, and whether it is a pattern.
type Channel<'a> = (&'a [u8], bool);

/// Modules belong to the process, so this does too.
pub static CHANNEL_FINDER: OnceLock<ChannelFinder> = OnceLock::new();

fn finder_for(command: &Command) -> Option<&'static ChannelFinder> {
    CHANNEL_FINDER.get().filter(|finder| command.is_loaded() && (finder.has_channels)(command.name))
}

pub(super) fn has_channels(command: &Command) -> bool {
    channel_count(command) > 0 || finder_for(command).is_some()
}

/// The first channel of a request that `is_denied`, with the number of those before it.
pub(super) fn find_channel<'a>(
    command: &Command,
    request: Request<'a>,
    mut is_denied: impl FnMut(Channel<'a>) -> bool,
) -> Option<(usize, Channel<'a>)> {
    if let Some(finder) = finder_for(command) {
        return (finder.find)(command.name, request).into_iter().enumerate().find(|(_, it)| is_denied(*it));
    }
    let names = request.iter().skip(1).take(channel_count(command));
    names.map(|name| (name, command.name == "psubscribe")).enumerate().find(|(_, it)| is_denied(*it))
}

/// The number of first arguments that are channels or their patterns. Unsubscribing needs no permission.
fn channel_count(command: &Command) -> usize {
    match command.name {
        "publish" | "spublish" => 1,
        "subscribe" | "ssubscribe" | "psubscribe" => usize::MAX,
        _ => 0,
    }
}

/// Whether the command works on the selected database.
pub(super) fn uses_selected(command: &Command) -> bool {
    let has_data =
        [Category::Keyspace, Category::Read, Category::Write].into_iter().any(|c| command.is_in(c));
    let has_keys = !command.keys.is_empty() && !command.has(Flag::PubSub);
    (has_data || has_keys) && command.name != "swapdb"
}

/// The arguments that name databases, with their numbers. The command itself refuses those that are no numbers.
pub(super) fn databases<'a>(
    command: &Command,
    request: Request<'a>,
) -> impl Iterator<Item = (&'a [u8], usize)> {
    let (places, needs_keyword) = match command.name {
        "select" => (1..2, false),
        "swapdb" => (1..3, false),
        "move" => (2..3, false),
        "copy" => (4..request.len(), true),
        _ => (0..0, false),
    };
    let places = places.filter(move |at| !needs_keyword || request.arg(at - 1).eq_ignore_ascii_case(b"db"));
    places
        .filter_map(move |at| request.get(at))
        .filter_map(|word| Some((word, parse_i64(word)?.try_into().ok()?)))
}
