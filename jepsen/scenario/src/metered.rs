//! Derives from requests alone what the loss meter and the durability checker need: the effects of each write.
//!
//! These checkers demand that a key has one use, that no value is written twice, and that elements are never removed.
//! A key is *metered* if all requests together keep to that. Requests may do anything to other keys.

use std::collections::{BTreeMap, BTreeSet};

use seawall_checker::durability::Effect;

use crate::request::{Command, Request, is_among};

/// Commands that change no value, whatever their arguments are.
const HARMLESS: &str = "GET MGET EXISTS TYPE TTL PTTL PEXPIRETIME STRLEN LLEN LINDEX LRANGE SCARD SMEMBERS SISMEMBER \
    HGET HGETALL HLEN ZCARD ZSCORE ZRANGE XLEN XRANGE XREAD XREADGROUP XACK XCLAIM XAUTOCLAIM XPENDING XGROUP PUBLISH \
    WAIT WAITAOF";
/// Commands that can change keys which they do not name.
const SWEEPING: &str = "FLUSHALL FLUSHDB SWAPDB EVAL EVALSHA FCALL";

/// What a metered key is used for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Usage {
    /// SET and DEL, or INCR if it is a counter.
    Text {
        /// Whether it is incremented.
        is_counter: bool,
    },
    /// HSET and HDEL. The checkers treat a field of this hash as a key.
    Field(Vec<u8>),
    /// RPUSH.
    List,
    /// SADD.
    Set,
    /// ZADD.
    SortedSet,
    /// XADD. The last word of an entry identifies it.
    Stream,
}

/// The metered keys, each with its database and its use.
#[derive(Clone, Debug, Default)]
pub struct Metered(BTreeMap<Vec<u8>, (usize, Usage)>);

impl Metered {
    /// The keys that these requests leave fit for the checkers, on servers with these lines of redis.conf.
    pub fn of(requests: &[Request], lines: &[String]) -> Metered {
        let commands = || requests.iter().flat_map(|request| &request.commands);
        if commands().any(can_change_any_key) || lines.iter().any(|line| limits_memory(line)) {
            return Metered::default();
        }
        let mut survey = Survey::default();
        requests.iter().enumerate().for_each(|(number, request)| survey.add(number, request));
        survey.finish()
    }

    /// The metered keys.
    pub fn keys(&self) -> impl Iterator<Item = (&[u8], usize, &Usage)> {
        self.0.iter().map(|(key, (db, usage))| (key.as_slice(), *db, usage))
    }

    /// Whether this key is metered.
    pub fn has(&self, key: &[u8]) -> bool {
        self.0.contains_key(key)
    }

    /// The effect of a command on a metered key.
    pub fn effect(&self, command: &Command) -> Option<Effect> {
        effect(command).map(|(effect, _)| effect).filter(|effect| self.has(effect.key()))
    }

    /// The effects of a request on metered keys.
    pub fn effects(&self, request: &Request) -> Vec<Effect> {
        request.commands.iter().filter_map(|command| self.effect(command)).collect()
    }
}

/// Whether this command can evict or delete keys that it does not name, or changes what is persisted.
pub fn can_change_any_key(command: &Command) -> bool {
    let is_weighty = |word: &Vec<u8>| {
        let word = word.to_ascii_lowercase();
        ["maxmemory", "append", "save", "no-append"].iter().any(|name| word.starts_with(name.as_bytes()))
    };
    is_among(&command[0], SWEEPING) || command[0] == b"CONFIG" && command.iter().any(is_weighty)
}

/// Whether this line of redis.conf lets a server evict keys.
pub fn limits_memory(line: &str) -> bool {
    line.split_whitespace().next().is_some_and(|name| name.eq_ignore_ascii_case("maxmemory"))
}

fn effect(command: &Command) -> Option<(Effect, Usage)> {
    let words: Vec<&[u8]> = command.iter().map(Vec::as_slice).collect();
    let write = |key: &[u8], value: &[u8], deadline_ms| Effect::Write {
        key: key.into(),
        value: value.into(),
        deadline_ms,
    };
    let append = |key: &[u8], element: &[u8]| Effect::Append { key: key.into(), element: element.into() };
    let register = Usage::Text { is_counter: false };
    Some(match words[..] {
        [b"SET", key, value] => (write(key, value, None), register),
        // A time that is relative to the moment of sending is no number yet.
        [b"SET", key, value, b"PXAT", at] => {
            (write(key, value, str::from_utf8(at).ok()?.parse().ok()), register)
        }
        [b"DEL", key] => (Effect::Delete { key: key.into() }, register),
        [b"INCR", key] => {
            (Effect::Increment { key: key.into(), reply: None }, Usage::Text { is_counter: true })
        }
        [b"HSET", hash, field, value] => (write(field, value, None), Usage::Field(hash.into())),
        [b"HDEL", hash, field] => (Effect::Delete { key: field.into() }, Usage::Field(hash.into())),
        [b"RPUSH", key, element] => (append(key, element), Usage::List),
        [b"SADD", key, element] => (append(key, element), Usage::Set),
        [b"ZADD", key, _, element] => (append(key, element), Usage::SortedSet),
        [b"XADD", key, b"*", _, element] => (append(key, element), Usage::Stream),
        _ => return None,
    })
}

/// What has been seen of the requests so far.
#[derive(Default)]
struct Survey {
    usages: BTreeMap<Vec<u8>, (usize, Usage)>,
    /// For each value, the request that has written it first, and to which key.
    values: BTreeMap<Vec<u8>, (usize, Vec<u8>)>,
    unfit: BTreeSet<Vec<u8>>,
}

impl Survey {
    fn add(&mut self, number: usize, request: &Request) {
        let mut touched = BTreeSet::new();
        for command in &request.commands {
            match effect(command) {
                Some((effect, _)) if !touched.insert(effect.key().to_vec()) => {
                    _ = self.unfit.insert(effect.key().into())
                }
                Some((effect, usage)) => self.add_effect(number, &effect, (request.db, usage)),
                None if is_among(&command[0], HARMLESS) => {}
                None => self.unfit.extend(command[1..].iter().cloned()),
            }
        }
    }

    fn add_effect(&mut self, number: usize, effect: &Effect, usage: (usize, Usage)) {
        let key = effect.key().to_vec();
        if *self.usages.entry(key.clone()).or_insert(usage.clone()) != usage {
            self.unfit.insert(key.clone());
        }
        if let Effect::Write { value, .. } | Effect::Append { element: value, .. } = effect {
            let (first, other) = self.values.entry(value.clone()).or_insert((number, key.clone()));
            if *first != number {
                self.unfit.extend([key, other.clone()]);
            }
        }
    }

    fn finish(self) -> Metered {
        let hashes: BTreeSet<&Vec<u8>> =
            self.usages.values().filter_map(|(_, usage)| hash_of(usage)).collect();
        let is_fit = |(key, (_, usage)): &(&Vec<u8>, &(usize, Usage))| {
            let is_spoilt = |hash: &Vec<u8>| self.unfit.contains(hash) || self.usages.contains_key(hash);
            !self.unfit.contains(*key) && !hashes.contains(key) && !hash_of(usage).is_some_and(is_spoilt)
        };
        Metered(self.usages.iter().filter(is_fit).map(|(key, usage)| (key.clone(), usage.clone())).collect())
    }
}

fn hash_of(usage: &Usage) -> Option<&Vec<u8>> {
    if let Usage::Field(hash) = usage { Some(hash) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(commands: &[&str]) -> String {
        let requests: Vec<Request> =
            commands.iter().map(|command| format!("1 at 0: {command}").parse().expect("a request")).collect();
        Metered::of(&requests, &[]).keys().map(|(key, ..)| key.escape_ascii().to_string()).collect()
    }

    #[test]
    fn only_keys_that_keep_to_the_rules_are_metered() {
        assert_eq!(keys(&["SET a 1", "GET a", "DEL a", "INCR b", "RPUSH c 2", "HSET h d 3"]), "abcd");
        assert_eq!(keys(&["SET a 1", "SET a 1", "SET b 2"]), "b");
        assert_eq!(keys(&["SET a 1", "INCR a", "RPUSH b 2", "LPOP b"]), "");
        assert_eq!(keys(&["HSET h a 1", "EXPIRE h 5", "HSET i b 2", "DEL i"]), "");
        assert_eq!(keys(&["SET a 1", "FLUSHALL"]), "");
    }
}
