//! Decides which commands the console runs. Pure.
//!
//! This program's own table describes the commands that it knows. So a user needs no right to COMMAND, and it does not
//! matter that some versions of Redis's modules flag writes as reads. The server is asked only about other commands.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use seawall_base::protocol::client::Value;
use seawall_base::protocol::request::OwnedRequest;
use seawall_commands::{GROUPS, group};
use seawall_config::rows;
use seawall_engine::command::Command;

use super::link::Words;
use super::problem::{Kind, Problem};
use crate::prompt::reply::begins_with;
use crate::replies::printable;

pub const ONLY_READS: &str = "This console only reads. Start it with --allow-writes to change data.";

/// They change nothing, although they are in `@dangerous`, or not in `@read`.
const INSPECTIONS: &str = "ping echo time info role lastsave acl|cat acl|users acl|whoami audit|recent client|id client|info client|list \
    cluster|countkeysinslot cluster|info cluster|keyslot cluster|links cluster|myid cluster|myshardid cluster|nodes \
    cluster|shards cluster|slot-stats cluster|slots command command|count command|docs command|getkeys command|info \
    command|list commandlog|get commandlog|len config|get function|list function|stats group|info hotkeys|get \
    latency|doctor latency|histogram latency|history latency|latest memory|bigkeys memory|doctor memory|stats \
    module|list pubsub|channels pubsub|numpat pubsub|numsub pubsub|shardchannels pubsub|shardnumsub script|exists \
    region|explain shard|info slowlog|get slowlog|len";
/// This form of HOTKEYS START counts as an inspection, since it ends by itself.
const TRACK_HOT_KEYS: [&str; 8] = ["hotkeys", "start", "metrics", "2", "cpu", "net", "duration", "5"];
const STREAMING: &str = "subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe monitor sync psync replconf region|sync region|wait";
/// They block only with the option BLOCK.
const OPTIONALLY_BLOCKING: &str = "xread xreadgroup ts.read";
/// Their effect would end with the call. After an accepted MULTI, the next line would run at once.
const FOR_THE_CONNECTION: &str = "multi exec discard watch unwatch select auth hello reset quit asking readonly readwrite \
    client|reply client|tracking client|caching client|setname client|no-touch script|debug cluster|local";
/// A script can run dangerous commands, and chooses its own reply.
const SCRIPTS: &str = "eval evalsha fcall eval_ro evalsha_ro fcall_ro";
const ALSO_DANGEROUS: &str = "function|flush function|delete function|restore script|flush acl|sync";

/// By names such as `get` and `config|get`.
static OWN: LazyLock<BTreeMap<&str, &Command>> = LazyLock::new(|| {
    let all = [group::COMMANDS].into_iter().chain(GROUPS.iter().copied()).flatten();
    all.flat_map(|it| it.subcommands.iter().chain([it])).map(|it| (it.name, it)).collect()
});

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    Reads,
    Writes,
    /// The user must type its name again.
    Dangerous,
}

/// What is known of a request.
pub struct Description {
    /// As in `config|get`.
    name: String,
    /// Of ACL, without the `@`.
    categories: Vec<String>,
    pub keys: Vec<Vec<u8>>,
    /// Whether the command is in this program's table.
    is_own: bool,
}

impl Description {
    pub fn from_own_table(request: &Words) -> Option<Description> {
        let [parent, child] = names(request);
        let is_whole = |it: &&&Command| it.subcommands.is_empty() || request.len() == 1;
        let command =
            OWN.get(&*child).or(OWN.get(&*parent).filter(is_whole)).filter(|_| !parent.contains('|'))?;
        let categories =
            command.category_names().into_iter().map(|it| it.trim_start_matches('@').into()).collect();
        Some(Description {
            name: command.name.into(),
            categories,
            keys: keys_of(command, request),
            is_own: true,
        })
    }

    /// `reply` is that of COMMAND INFO for the request's first word.
    pub fn from_server(request: &Words, reply: &Value) -> Option<Description> {
        let parent = reply.as_values()?.first()?.as_values()?;
        let children = parent.get(9).and_then(Value::as_values).unwrap_or_default();
        let name_of = |entry: &[Value]| entry.first()?.as_bytes().map(|it| printable(it).to_lowercase());
        let is_meant = |entry: &&[Value]| name_of(entry).as_ref() == Some(&names(request)[1]);
        let entry = if children.is_empty() {
            parent
        } else {
            children.iter().filter_map(Value::as_values).find(is_meant)?
        };
        let first_key =
            entry.get(3)?.as_integer().filter(|it| *it > 0).and_then(|it| request.get(it as usize));
        let categories = entry.get(6)?.as_values()?.iter().filter_map(|it| it.as_bytes()?.strip_prefix(b"@"));
        Some(Description {
            name: name_of(entry)?,
            categories: categories.map(printable).collect(),
            keys: Vec::from_iter(first_key.cloned()),
            is_own: false,
        })
    }

    /// As in `CONFIG GET`.
    pub fn title(&self) -> String {
        self.name.replace('|', " ").to_uppercase()
    }

    /// Whether an error such as MOVED comes from the server itself, and so proves that nothing has run.
    pub fn has_reliable_errors(&self) -> bool {
        self.is_own && !self.is_among(SCRIPTS)
    }

    /// Fails for what the console never runs.
    pub fn effect(&self, request: &Words) -> Result<Effect, Problem> {
        let refusal = |why: &str| {
            Err(Kind::Refused.because(format!("{} {why}. Use seawall cli for it.", self.title())))
        };
        match () {
            () if self.is_among(STREAMING) || self.blocks(request) => refusal("waits or subscribes"),
            () if self.is_among(FOR_THE_CONNECTION) => {
                refusal("is about its connection, and here each command has a new one")
            }
            () if self.is_inspection(request) => Ok(Effect::Reads),
            () if self.is_in("dangerous") || self.is_among(SCRIPTS) || self.is_among(ALSO_DANGEROUS) => {
                Ok(Effect::Dangerous)
            }
            () if self.is_in("read") && !self.is_in("write") => Ok(Effect::Reads),
            () => Ok(Effect::Writes),
        }
    }

    fn is_inspection(&self, request: &Words) -> bool {
        let tracks_hot_keys = request.len() == TRACK_HOT_KEYS.len() && begins_with(request, &TRACK_HOT_KEYS);
        let reads_denials = self.name == "acl|log" && !begins_with(request, &["acl", "log", "reset"]);
        self.is_among(INSPECTIONS) || self.name.ends_with("|help") || tracks_hot_keys || reads_denials
    }

    fn blocks(&self, request: &Words) -> bool {
        match self.is_among(OPTIONALLY_BLOCKING) {
            true => request.iter().any(|it| it.eq_ignore_ascii_case(b"block")),
            false => self.is_in("blocking"),
        }
    }

    fn is_among(&self, names: &str) -> bool {
        names.split(' ').any(|it| it == self.name)
    }

    pub fn is_in(&self, category: &str) -> bool {
        self.categories.iter().any(|it| it == category)
    }
}

/// The names that the request's command has without a subcommand, and with one.
fn names(request: &Words) -> [String; 2] {
    let [first, second] = [0, 1].map(|at| {
        request.get(at).map(|it| String::from_utf8_lossy(it).to_ascii_lowercase()).unwrap_or_default()
    });
    [first.clone(), format!("{first}|{second}")]
}

fn keys_of(command: &Command, request: &Words) -> Vec<Vec<u8>> {
    let mut owned = OwnedRequest::default();
    request.iter().for_each(|word| owned.push(word));
    match command.arity_fits(request.len()) {
        true => command.keys_of(owned.request()).map(|it| it.0.to_vec()).collect(),
        false => Vec::new(),
    }
}

/// The description of a command that a page has chosen, if it has this effect.
pub fn expect(request: &Words, effect: Effect) -> Result<Description, Problem> {
    let description = Description::from_own_table(request)
        .ok_or_else(|| Kind::Refused.because("The command is unknown."))?;
    match description.effect(request)? == effect {
        true => Ok(description),
        false => Err(Kind::Refused.because(format!("{} is not allowed in this call.", description.title()))),
    }
}

/// With a password from CONFIG GET, a visitor who may only read could write by another client.
pub fn without_secrets(request: &Words, mut reply: Value) -> Value {
    let is_secret = |name: &[u8]| {
        rows::find(name).map_or(name.ends_with(b"pass") || name.ends_with(b"password"), |it| it.0.secret)
    };
    if let (true, Value::Array(values)) = (begins_with(request, &["config", "get"]), &mut reply) {
        for pair in values
            .as_chunks_mut::<2>()
            .0
            .iter_mut()
            .filter(|it| it[0].as_bytes().is_some_and(is_secret) && it[1].as_bytes() != Some(b""))
        {
            pair[1] = Value::Bulk(b"(hidden)".into());
        }
    }
    reply
}

#[cfg(test)]
mod tests {
    use seawall_engine::command::Flag;

    use super::*;

    fn effect_of(line: &str) -> Option<Effect> {
        let request = line.split(' ').map(Vec::from).collect();
        Description::from_own_table(&request)?.effect(&request).ok()
    }

    #[test]
    fn no_command_that_writes_counts_as_a_read() {
        let writing = Vec::from_iter(OWN.values().filter(|it| it.has(Flag::Write)));
        assert!(writing.len() > 100);
        for command in writing {
            assert_ne!(effect_of(&command.name.replace('|', " ")), Some(Effect::Reads), "{}", command.name);
        }
    }

    #[test]
    fn each_listed_name_is_a_command() {
        let lists =
            [INSPECTIONS, STREAMING, OPTIONALLY_BLOCKING, FOR_THE_CONNECTION, SCRIPTS, ALSO_DANGEROUS]
                .join(" ");
        assert_eq!(Vec::from_iter(lists.split(' ').filter(|it| !OWN.contains_key(it))), [""; 0]);
    }

    #[test]
    fn the_effect_follows_from_subcommands_and_options() {
        for (lines, effect) in [
            (
                "GeT a,acl log 5,config GET port,xread streams a 0,object help,hotkeys start metrics 2 cpu net duration 5",
                Some(Effect::Reads),
            ),
            ("set help 1,getex a,publish a b,ft.config set a b", Some(Effect::Writes)),
            (
                "keys *,acl log ReSeT,acl list,config set a b,eval x 0,hotkeys start metrics 1 cpu,group remove a,acl sync check 0,acl sync merge a",
                Some(Effect::Dangerous),
            ),
            ("blpop a 0,xread BLOCK 0 streams a $,monitor,multi,config|get a,config nothing,nothing", None),
        ] {
            lines.split(',').for_each(|line| assert_eq!(effect_of(line), effect, "{line}"));
        }
    }
}
