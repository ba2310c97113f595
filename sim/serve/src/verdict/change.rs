//! What a command has done to a key. The commands within scripts and transactions are seen one by one.
//!
//! The checks have no model of any command. They know only its *effect*: what it means for a program if the change is
//! repeated or lost. A *grant* creates a key because it did not exist, as taking a lock does. Its value is the *token*.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use seawall_engine::Call;
use seawall_engine::command::{Command, Group};

/// Commands that leave more behind when they run twice.
const ADDING: &str = "append arinsert arring blmove brpoplpush bzmove cf.add cf.insert cms.incrby decr decrby hincrby hincrbyfloat incr incrby \
    incrbyfloat increx json.arrappend json.arrinsert json.numincrby json.nummultby json.strappend json.toggle linsert \
    lmove lpush lpushx rpoplpush rpush rpushx tdigest.add topk.add topk.incrby ts.decrby ts.incrby xadd zincrby zmove";
/// Commands that do so only with this argument.
const ADDING_WITH: [(&str, &str); 3] = [("zadd", "incr"), ("bitfield", "incrby"), ("ts.add", "*")];
/// Commands whose reply is the only copy of what they remove.
const TAKING: &str =
    "blmpop blpop brpop bzmpop bzpopmax bzpopmin getdel hgetdel lmpop lpop rpop spop zmpop zpopmax zpopmin";
/// Commands that can take back what an adding one has left.
const RESETTING: &str = "del delex delifeq getset json.set lrem mset psetex set setex unlink";

/// What it means for a program if the change is repeated or lost.
#[derive(Debug, PartialEq)]
pub(super) enum Effect {
    /// A second run leaves more behind, as with INCR or RPUSH.
    Adds,
    /// It has removed something of which its reply is the only copy, as LPOP does.
    Takes,
    /// It has deleted or replaced the value, and so can take back an earlier addition.
    Resets,
    /// It has created the key because it did not exist, with this token.
    Grants(Vec<u8>),
    /// A second run does no harm, as with HSET or SADD.
    Other,
}

/// One key that a command has changed.
#[derive(Debug)]
pub struct Change {
    /// The name of the command, in lower case.
    pub name: &'static str,
    pub group: Group,
    pub db: usize,
    pub key: Vec<u8>,
    pub(super) effect: Effect,
    /// A hash of the command's arguments.
    pub(super) arguments: u64,
    /// Whether it writes only single bits, which regions merge.
    pub(super) is_bitwise: bool,
    /// Whether the key exists afterwards.
    pub(super) exists: bool,
    /// Its TTL afterwards.
    pub(super) ttl: Option<Duration>,
}

impl Change {
    /// The changes of a command that has written, one for each key that it names. Call it right after the handler,
    /// since it reads the keys' TTLs. `missing` is a key of which the same script has just learnt that it does not
    /// exist.
    pub(super) fn all(command: &'static Command, call: &Call<'_>, missing: Option<&[u8]>) -> Vec<Change> {
        let mut hasher = DefaultHasher::new();
        call.request.iter().for_each(|word| word.hash(&mut hasher));
        let change = |(key, _): (&[u8], _)| {
            let expiry = expiry_of(call, key);
            let ttl_ms = expiry.flatten().map(|at| at.saturating_sub(call.now.wall.millis()).max(0) as u64);
            Change {
                name: command.name,
                group: command.group,
                db: call.db_index(),
                key: key.to_vec(),
                effect: effect_of(command.name, call, missing == Some(key)),
                arguments: hasher.finish(),
                is_bitwise: is_bitwise(command.name, call),
                exists: expiry.is_some(),
                ttl: ttl_ms.map(Duration::from_millis),
            }
        };
        command.keys_of(call.request).map(change).collect()
    }

    /// Whether a second run would leave more behind. HINCRBY does so even where it counts as the grant of a lock.
    pub fn adds(&self) -> bool {
        self.effect == Effect::Adds || self.name == "hincrby"
    }
}

/// The expiry of a key in Unix milliseconds. `None` if the key does not exist, and `Some(None)` if it has no TTL.
pub(super) fn expiry_of(call: &Call<'_>, key: &[u8]) -> Option<Option<i64>> {
    let keyspace = &call.engine.keyspace;
    Some(keyspace.databases[call.db_index()].get(&keyspace.hasher().key(key))?.expiry())
}

fn is_bitwise(name: &str, call: &Call<'_>) -> bool {
    let is_wide = |at| {
        (call.arg_is(at - 1, "set") || call.arg_is(at - 1, "incrby")) && call.arg(at).get(1..) != Some(b"1")
    };
    name == "setbit" || name == "bitfield" && !(3..call.len()).any(is_wide)
}

/// Classifies a command that has changed a key. `was_missing` says that its script has just found the key missing.
fn effect_of(name: &str, call: &Call<'_>, was_missing: bool) -> Effect {
    let has = |from: usize, word: &str| (from..call.len()).any(|place| call.arg_is(place, word));
    let is_among = |names: &str| names.split(' ').any(|other| other == name);
    // Redlock's scripts and Redisson's ask with EXISTS first, and then write without NX. Redisson's token is the field
    // of a hash.
    if name == "setnx" || name == "set" && has(3, "nx") || was_missing && is_among("set psetex hincrby") {
        Effect::Grants(call.arg(if name == "psetex" { 3 } else { 2 }).to_vec())
    } else if is_among(ADDING) || ADDING_WITH.iter().any(|(other, word)| *other == name && has(2, word)) {
        Effect::Adds
    } else if is_among(TAKING) {
        Effect::Takes
    } else if is_among(RESETTING) {
        Effect::Resets
    } else {
        Effect::Other
    }
}
