//! MIGRATE: moves keys to another server. The node does the work, while other clients are served.

use std::time::Duration;

use seawall_engine::command::{Begin, Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, DELETE, INCOMPLETE, RW};
use seawall_engine::{Call, Failure, Flow, Job, LookupFlags, Migration};

pub(super) const MIGRATE: Command = Command {
    name: "migrate",
    arity: -6,
    flags: &[Flag::Write, Flag::MovableKeys, Flag::Migrates],
    group: Group::Generic,
    categories: &[Category::Keyspace, Category::Dangerous],
    keys: &[
        KeySpec::one(KEY as i32, &[RW, ACCESS, DELETE]),
        KeySpec {
            begin: Begin::Keyword("KEYS", -2),
            ..KeySpec::range(0, -1, 1, &[RW, ACCESS, DELETE, INCOMPLETE])
        },
    ],
    since: "2.6.0",
    summary: "Moves keys to another server.",
    complexity: "O(N) with the size of the values in bytes",
    syntax: "host port key destination-db timeout [COPY] [REPLACE] [AUTH password | AUTH2 username password] [KEYS key [key ...]]",
    tips: &["nondeterministic_output"],
    handler: migrate,
    ..Command::DEFAULT
};

/// The indexes of the key and of the first option.
const KEY: usize = 3;
const OPTIONS: usize = 6;
const DEFAULT_TIMEOUT_MS: u64 = 1000;
const IN_STRONG_CLUSTER: Failure = Failure::fixed(
    "ERR MIGRATE is not allowed in a strong cluster. Use CLUSTER MIGRATESLOTS, or 'seawall copy'.",
);
const KEY_NOT_EMPTY: Failure =
    Failure::fixed("ERR When using MIGRATE KEYS option, the key argument must be set to the empty string");

fn migrate(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.engine.strong.is_enabled {
        return Err(IN_STRONG_CLUSTER);
    }
    let mut migration = parse(call)?;
    migration.keys.sort_unstable();
    migration.keys.dedup();
    migration.keys.retain(|key| call.lookup(&call.key_named(key), LookupFlags::NONE).0.is_some());
    if migration.keys.is_empty() {
        call.reply.simple("NOKEY");
    } else {
        call.then(Flow::Job(Job::Migrate(Box::new(migration))));
    }
    Ok(())
}

fn parse(call: &Call<'_>) -> Result<Migration, Failure> {
    let mut migration =
        Migration { db: call.db_index(), keys: vec![call.arg(KEY).to_vec()], ..Migration::default() };
    let mut at = OPTIONS;
    while at < call.len() {
        at += 1 + parse_option(call, at, &mut migration)?;
    }
    let timeout_ms = u64::try_from(call.integer(5)?).ok().filter(|ms| *ms > 0).unwrap_or(DEFAULT_TIMEOUT_MS);
    // As in Redis, an invalid port shows as a connection that fails.
    let port = call.integer(2).ok().and_then(|port| port.try_into().ok()).unwrap_or(0);
    let target = (String::from_utf8_lossy(call.arg(1)).into_owned(), port);
    Ok(Migration {
        target,
        target_db: call.integer(4)?,
        timeout: Duration::from_millis(timeout_ms),
        ..migration
    })
}

/// Returns the number of arguments that the option has.
fn parse_option(call: &Call<'_>, at: usize, migration: &mut Migration) -> Result<usize, Failure> {
    let left = call.len() - at - 1;
    let take = |words: &mut Vec<Vec<u8>>, count| {
        *words = call.request.iter_from(at + 1).take(count).map(<[u8]>::to_vec).collect();
        Ok(count)
    };
    match call.arg(at).to_ascii_lowercase().as_slice() {
        b"copy" => migration.copies = true,
        b"replace" => migration.replaces = true,
        b"auth" if left >= 1 => return take(&mut migration.credentials, 1),
        b"auth2" if left >= 2 => return take(&mut migration.credentials, 2),
        b"keys" if call.arg(KEY).is_empty() => return take(&mut migration.keys, left),
        b"keys" => return Err(KEY_NOT_EMPTY),
        _ => return Err(Failure::SYNTAX),
    }
    Ok(0)
}
