//! What a test has left in a server, by the commands that INFO has counted since the last reset.
//!
//! FLUSHALL undoes what commands do to keys. An administrative command may have changed anything, so it calls for a new
//! process, unless it is listed here as harmless. A new command is therefore safe without an entry.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use seawall_base::protocol::client::Value;
use seawall_commands::{GROUPS, group};
use seawall_engine::command::{Command, Flag};

use crate::replies::{Fields, lines};

/// These are administrative, but only report, come from other servers, or do what a reset undoes. DEBUG is counted instead.
const HARMLESS: &str = "acl|dryrun acl|getuser acl|list acl|log acl|users client|kill client|list client|no-evict \
    client|unblock cluster|count-failure-reports cluster|replicas cluster|slaves commandlog|get \
    commandlog|len commandlog|reset config|get config|resetstat debug \
    group|info group|link lastsave latency|doctor latency|graph latency|histogram latency|history latency|latest latency|reset \
    module|list monitor psync replconf role slowlog|get slowlog|len slowlog|reset sync";
/// These are not administrative, but FLUSHALL leaves what they have made.
const ALSO_LASTING: &str = "ft.config ft.dictadd";
const ADDING_FUNCTIONS: [&str; 2] = ["function|load", "function|restore"];

static LASTING: LazyLock<BTreeSet<String>> = LazyLock::new(|| {
    let commands = [group::COMMANDS].into_iter().chain(GROUPS.iter().copied()).flatten();
    let is_lasting = |it: &&Command| {
        it.flags.contains(&Flag::Admin) && !HARMLESS.split_whitespace().any(|name| name == it.name)
    };
    let lasting =
        commands.flat_map(|it| it.subcommands.iter().chain([it])).filter(is_lasting).map(|it| it.name);
    lasting.chain(ALSO_LASTING.split_whitespace()).map(str::to_ascii_lowercase).collect()
});

pub const INFO: &[&str] = &["INFO", "commandstats", "clients", "replication"];

/// The reply to [`INFO`].
pub struct Leftovers(pub Fields);

impl Leftovers {
    /// Whether a reset makes the server as good as a new one in its role.
    ///
    /// The tool has sent `own_debug_calls`, at least one, since it reset the statistics. Another count shows that the
    /// test has sent DEBUG too, or has hidden its commands with CONFIG RESETSTAT.
    pub fn can_be_reset(&self, is_primary: bool, own_debug_calls: u64) -> bool {
        let called = self.0.0.keys().filter_map(|name| name.strip_prefix("cmdstat_"));
        let has_lasting = called
            .into_iter()
            .any(|name| LASTING.contains(&name.to_ascii_lowercase()) && self.calls(name) > 0);
        !has_lasting && self.calls("debug") == own_debug_calls && self.0.is("role", "master") == is_primary
    }

    pub fn has_functions(&self) -> bool {
        ADDING_FUNCTIONS.iter().any(|name| self.calls(name) > 0)
    }

    /// False if [`releases`] would find nothing.
    pub fn may_have_waiting_clients(&self) -> bool {
        let are_counted = !self.0.is("blocked_clients", "0") || !self.0.is("pubsub_clients", "0");
        are_counted || self.calls("monitor") > 0 || self.calls("multi") > 0
    }

    fn calls(&self, name: &str) -> u64 {
        let figures = self.0.get(&format!("cmdstat_{name}")).unwrap_or_default();
        figures.split(',').find_map(|it| it.strip_prefix("calls=")?.parse().ok()).unwrap_or(0)
    }
}

/// The requests for the clients in CLIENT LIST that would get the next test's elements and messages, or queue its commands.
///
/// A blocked client times out and stays connected, because libraries send their command again on a new connection. The others
/// are closed, apart from the subscriptions of sentinels.
pub fn releases(list: &Value) -> Vec<String> {
    let release = |line: String| {
        let field = |name: &str| line.split(' ').find_map(|it| it.strip_prefix(name)?.strip_prefix('='));
        let (id, flags) = (field("id")?, field("flags")?);
        let is_subscribed = flags.contains('P') && !field("name")?.starts_with("sentinel-");
        if is_subscribed || flags.contains(['x', 'O']) {
            return Some(format!("CLIENT KILL ID {id}"));
        }
        flags.contains('b').then(|| format!("CLIENT UNBLOCK {id}"))
    };
    lines(list).filter_map(release).collect()
}
