//! Compares our command table with those of real servers.
//!
//! `data/commands.json` holds what COMMAND returns on the servers that each entry names in `in`: arity,
//! flags, key specifications, ACL categories, group, version, tips.

use std::collections::{BTreeMap, BTreeSet};

use seawall::commands::{GROUPS, sentinel};
use seawall::engine::KeyRange;
use seawall::engine::command::{Begin, Command, Find, Flag, KeySpec};
use seawall::engine::table::CommandTable;
use serde_json::{Value, json};

const REFERENCE: &str = include_str!("../data/commands.json");
/// The commands that only sentinels have.
const SENTINEL_REFERENCE: &str = include_str!("../data/sentinel-commands.json");
/// The commands of the modules of 8.10, and those of vector sets and arrays in Redis 8.8: arity, flags, keys, categories.
const MODULE_REFERENCE: &str = include_str!("../data/module-commands.json");
/// The commands of RediSearch 2.10, and whether they write. It declares neither arities nor categories.
const SEARCH_REFERENCE: &str = include_str!("../data/search/names.txt");
/// Commands that only ours has.
const OURS: &[&str] = &[
    "acl|sync",
    "audit",
    "client|traceparent",
    "cluster|local",
    "function|failures",
    "memory|bigkeys",
    "region",
    "shard",
];
/// Sub-commands of SENTINEL that only ours has.
const SENTINEL_OURS: &[&str] =
    &["acl|sync", "audit", "client|traceparent", "sentinel|forget", "sentinel|report"];

/// The servers whose commands we want to support, eventually all of them.
const TARGETS: &[&str] = &["redis-7.0.15", "redis-8.6.3", "redis-8.8.0", "valkey-9.1.2"];

/// Commands and subcommands that are not implemented yet.
const NOT_YET: &[&str] = &[
    // Valkey: redirection within a cluster, and import from another server.
    "client|capa",
    "client|import-source",
];

/// Commands of Redis 8.10, which is not in the reference. They follow its documentation.
const UNCOMPARED: &[&str] = &["backup", "blmovem", "himport", "lmovem", "sdiffcard", "sunioncard"];

/// Redis 8.12 and Valkey 9.2 are not in the reference. Their new commands follow their documentation.
const UNRECORDED_RELEASES: &[&str] = &["8.12.0", "9.2.0"];

/// Commands of Valkey's modules, which are not in the reference.
const OF_VALKEYS_MODULES: &[&str] = &["bf.load"];

/// Commands by which the shards of the original speak to each other.
const INTERNAL_OF_MODULES: &[&str] = &["timeseries.clusterset"];

/// Commands of RediSearch that we lack: two of its version 1, and the one that shows its internals.
const NOT_OF_OUR_SEARCH: &[&str] = &["ft.debug", "ft.safeadd", "ft.synadd"];

/// FT.HYBRID has come with Redis 8.4. The others are ours, for tools and other shards.
const NOT_OF_REDISEARCH_2: &[&str] =
    &["ft._export", "ft._shardquery", "ft._shardterms", "ft._sync", "ft.hybrid"];

/// RediSearch 2.10 declares these as reads, although it replicates them.
const WRITES_OF_OUR_SEARCH: &[&str] = &[
    "ft._aliasaddifnx",
    "ft._aliasdelifx",
    "ft.aliasadd",
    "ft.aliasdel",
    "ft.aliasupdate",
    "ft.dictadd",
    "ft.dictdel",
];

/// Facts in which our table differs, with the reason.
const DIFFERENT: &[(&str, &str, &str)] = &[
    ("exec", "flags", "Valkey has another name for skip_slowlog; we use Redis's"),
    ("subscribe", "flags", "Redis 8.8 has added denyoom"),
    ("psubscribe", "flags", "Redis 8.8 has added denyoom"),
    ("ssubscribe", "flags", "Redis 8.8 has added denyoom"),
    ("sentinel|failover", "arity", "Redis has no options; we have those of Valkey"),
    (
        "cluster|getslotmigrations",
        "flags",
        "tools ask a drained source while it loads the data of its new primary",
    ),
    ("cf.compact", "arity", "it has no other form"),
    ("cf.compact", "flags", "it writes"),
    ("cf.compact", "acl", "it writes"),
    ("cms.merge", "flags", "the sources are keys too"),
    ("json.debug", "flags", "its key has a fixed place"),
    ("json.debug", "keys", "its key has a fixed place"),
    ("json.mget", "keys", "the original declares only the first key"),
];

fn reference() -> BTreeMap<String, Value> {
    read(REFERENCE)
}

fn read(reference: &str) -> BTreeMap<String, Value> {
    serde_json::from_str(reference).expect("the reference is JSON")
}

fn ours() -> BTreeMap<&'static str, &'static Command> {
    with_subcommands(GROUPS.iter().flat_map(|group| group.iter()))
}

fn with_subcommands(
    commands: impl Iterator<Item = &'static Command>,
) -> BTreeMap<&'static str, &'static Command> {
    commands.flat_map(|c| std::iter::once(c).chain(c.subcommands)).map(|c| (c.name, c)).collect()
}

fn is_not_yet(name: &str) -> bool {
    let parent = name.split('|').next().unwrap_or(name);
    NOT_YET.contains(&name) || NOT_YET.contains(&parent)
}

#[test]
fn every_command_is_there_or_known_to_be_missing() {
    let ours = ours();
    let mut wrong = Vec::new();
    for (name, facts) in reference() {
        let is_in = |server: &&str| facts["in"].as_array().is_some_and(|all| all.contains(&json!(server)));
        let target = TARGETS.iter().any(is_in);
        match (ours.contains_key(name.as_str()), is_not_yet(&name)) {
            (false, false) if target => wrong.push(format!("{name} is missing")),
            (true, true) => wrong.push(format!("{name} is there, but listed as missing")),
            _ => {}
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn commands_say_of_themselves_what_they_say_elsewhere() {
    let mut shared = ours();
    shared.retain(|_, command| command.module.is_none() && !OURS.contains(&command.parent_name()));
    shared.retain(|name, command| !OURS.contains(name) && !UNCOMPARED.contains(&command.parent_name()));
    shared.retain(|_, command| !UNRECORDED_RELEASES.contains(&command.since));
    let wrong = differences(&shared, &reference());
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn commands_of_modules_say_of_themselves_what_the_originals_say() {
    let (mut ours, mut reference) = (ours(), read(MODULE_REFERENCE));
    ours.retain(|name, command| command.module.is_some() && !OURS.contains(name) && !name.contains('|'));
    ours.retain(|name, _| !OF_VALKEYS_MODULES.contains(name) && !name.starts_with("ft."));
    ours.retain(|_, command| !UNRECORDED_RELEASES.contains(&command.since));
    // The original's vector sets are in no category, so that `-@write` would allow VADD.
    for facts in reference.values_mut().filter(|facts| facts["acl"] == json!([])) {
        facts.as_object_mut().expect("facts have names").remove("acl");
    }
    reference.retain(|name, _| !INTERNAL_OF_MODULES.contains(&name.as_str()) && !name.contains('|'));
    let missing = reference.keys().filter(|name| !ours.contains_key(name.as_str()));
    let mut wrong: Vec<String> = missing.map(|name| format!("{name} is missing")).collect();
    wrong.extend(differences(&ours, &reference));
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn search_has_the_commands_of_redisearch_and_the_same_ones_write() {
    let theirs = SEARCH_REFERENCE.lines().filter_map(|line| line.split_once(' '));
    let theirs = theirs.filter(|(name, _)| !NOT_OF_OUR_SEARCH.contains(name));
    let theirs = BTreeSet::from_iter(
        theirs.map(|(name, flag)| (name, flag == "write" || WRITES_OF_OUR_SEARCH.contains(&name))),
    );
    let mut ours = ours();
    ours.retain(|name, _| {
        name.starts_with("ft.") && !name.contains('|') && !NOT_OF_REDISEARCH_2.contains(name)
    });
    let ours = BTreeSet::from_iter(ours.iter().map(|(name, command)| (*name, command.has(Flag::Write))));
    assert!(ours == theirs, "only here: {:?}; only there: {:?}", &ours - &theirs, &theirs - &ours);
}

#[test]
fn a_sentinel_has_the_commands_of_other_sentinels() {
    let all = with_subcommands(sentinel::COMMANDS.iter());
    let ours: BTreeMap<_, _> = all.into_iter().filter(|(name, _)| !SENTINEL_OURS.contains(name)).collect();
    let reference = reference().into_iter().chain(read(SENTINEL_REFERENCE)).collect();
    let wrong = differences(&ours, &reference);
    assert!(wrong.is_empty(), "{wrong:#?}");
    let missing: Vec<String> =
        read(SENTINEL_REFERENCE).into_keys().filter(|name| !ours.contains_key(name.as_str())).collect();
    assert!(missing.is_empty(), "{missing:?}");
}

/// What our commands say otherwise than those of the reference.
fn differences(
    ours: &BTreeMap<&'static str, &'static Command>,
    reference: &BTreeMap<String, Value>,
) -> Vec<String> {
    let mut wrong = Vec::new();
    for (&name, command) in ours {
        let Some(theirs) = reference.get(name) else {
            wrong.push(format!("{name} is in no other server"));
            continue;
        };
        for (fact, our_value) in facts(command).into_iter().filter(|(fact, _)| theirs.get(fact).is_some()) {
            let differs = theirs[fact] != our_value;
            let explained = DIFFERENT.iter().any(|(n, f, _)| (*n, *f) == (name, fact));
            if differs && !explained {
                wrong.push(format!("{name}: {fact} is {our_value}, elsewhere {}", theirs[fact]));
            } else if explained && !differs {
                wrong.push(format!("{name}: {fact} is the same, but explained as different"));
            }
        }
    }
    wrong
}

#[test]
fn names_are_found_in_any_case_and_nothing_else_is() {
    let table = CommandTable::new(GROUPS);
    for (name, id) in table.names() {
        let mut mixed = name.to_vec();
        mixed.iter_mut().step_by(2).for_each(u8::make_ascii_uppercase);
        assert_eq!((table.find(&name.to_ascii_uppercase()), table.find(&mixed)), (Some(id), Some(id)));
        for i in 0..name.len() {
            // A byte that is a letter only if a single bit is ignored.
            let other = [&name[..i], &[name[i] ^ 0x40], &name[i + 1..]].concat();
            assert_eq!(table.find(&other), None, "{}", other.escape_ascii());
        }
    }
}

#[test]
fn names_summaries_and_containers_are_well_formed() {
    let mut names = BTreeSet::new();
    for (name, command) in ours() {
        assert!(names.insert(name), "{name} is there twice");
        assert!(
            !command.summary.is_empty() && command.summary.len() < 120,
            "{name} needs a summary of one line"
        );
        assert!(command.summary.ends_with('.'), "{name}: a summary is a sentence");
        for sub in command.subcommands {
            assert_eq!(sub.name.split('|').next(), Some(name), "{} has another parent", sub.name);
        }
    }
}

/// What COMMAND returns, in the form of the reference file.
fn facts(command: &Command) -> [(&'static str, Value); 8] {
    let mut flags: Vec<&str> =
        Flag::SHOWN.iter().filter(|(flag, _)| command.has(*flag)).map(|(_, name)| *name).collect();
    flags.sort_unstable();
    let mut categories: Vec<String> =
        command.category_names().iter().map(|name| format!("@{name}")).collect();
    categories.sort_unstable();
    let range = KeyRange::of(command);
    [
        ("arity", json!(command.arity)),
        ("flags", json!(flags)),
        ("acl", json!(categories)),
        ("group", json!(command.group.name())),
        ("since", json!(command.since)),
        ("tips", json!(command.tips)),
        ("keys", json!([range.first, range.last, range.step])),
        ("key_specs", command.keys.iter().map(key_spec).collect()),
    ]
}

fn key_spec(spec: &KeySpec) -> Value {
    let begin = match spec.begin {
        Begin::Index(index) => json!(["type", "index", "spec", ["index", index]]),
        Begin::Keyword(word, from) => {
            json!(["type", "keyword", "spec", ["keyword", word, "startfrom", from]])
        }
        Begin::Unknown => json!(["type", "unknown", "spec", []]),
    };
    let find = match spec.find {
        Find::Range { last, step, limit } => {
            json!(["type", "range", "spec", ["lastkey", last, "keystep", step, "limit", limit]])
        }
        Find::KeyNum { index, first, step } => {
            json!(["type", "keynum", "spec", ["keynumidx", index, "firstkey", first, "keystep", step]])
        }
        Find::Unknown => json!(["type", "unknown", "spec", []]),
    };
    json!(["flags", spec.flags.names(), "begin_search", begin, "find_keys", find])
}
