//! The page of parameters.

use std::collections::BTreeMap;

use seawall::config::kinds::{Kind, Origin};
use seawall::config::row::{Mutability, Row, Support};
use seawall::config::{KeyspaceEvents, rows};

use super::{code, table};

const HEAD: &str = "\
# Parameters

Set a parameter with a line `name value` in redis.conf, with `--name value` on the command line, or with `CONFIG SET name value`.
Except for [Seawall's own](#only-in-seawall), they are those of Redis and Valkey. [Compatibility](../compatibility.md) has the differences.

- **Other names** stand after the first. Each works wherever the first does.
- **Bytes** may have a unit: `k`, `m` and `g` are powers of 1000, `kb`, `mb` and `gb` powers of 1024.
- **CONFIG SET** says whether that command can change the parameter. *Protected* ones need `enable-protected-configs`.
  `replicaof` is changed by the command REPLICAOF.
- **Listed** says whether patterns find it, as in `CONFIG GET *`. The exact name finds every parameter.

Some defaults depend on the start. `dir` is the directory in which the server starts. Unless `io-threads` is set, the number of cores
decides ([threads](../threads.md)). A [sentinel](../sentinel.md) has `port 26379` and `protected-mode no`.

redis.conf also takes `include`, `rename-command`, `user` and `sentinel` lines. They are not parameters.

`rdbcompression lz4` and `zstd` act as `yes` for single values, and also [compress the whole RDB file](../durability.md#compress-the-rdb-file).

[Only in Seawall](#only-in-seawall) · [In effect](#in-effect) · [Accepted without effect](#accepted-without-effect) · [Refused](#refused)
";

const NOT_YET: &str = "\
## Accepted without effect

These are checked, kept and shown, so that a redis.conf of another server loads. If one is not at its default, the log names it.

### Not supported yet
";

const MOOT: &str = "\
### Not applicable

What these control in Redis or Valkey does not exist in Seawall, or works in another way.
";

const REFUSED: &str = "\
## Refused

These are not supported yet, and ignoring them would not be safe. They must be empty:
";

pub fn page() -> String {
    let (refused, accepted): (Vec<&Row>, Vec<&Row>) = sorted().into_iter().partition(|row| is_refused(row));
    let own = accepted.iter().filter_map(|row| Some([code([row.name]), row.own?.to_owned()]));
    let with = |support: Support| {
        let found = accepted.iter().filter(|row| row.support() == support).map(|row| line(row));
        table(["parameter", "default", "values", "CONFIG SET", "listed"], found)
    };
    format!(
        "{HEAD}\n## Only in Seawall\n\nTheir defaults and values are in the next table.\n{}\n## In effect\n{}\n\
         {NOT_YET}{}\n{MOOT}{}\n{REFUSED}{}.\n",
        table(["parameter", "what it does"], own),
        with(Support::Supported),
        with(Support::NotYet),
        with(Support::Moot),
        code(refused.iter().map(|row| row.name)),
    )
}

pub fn sorted() -> Vec<&'static Row> {
    let mut all: Vec<_> = rows::all().collect();
    all.sort_by_key(|row| row.name);
    all
}

/// Whether the parameter takes a text, but not even the simplest.
fn is_refused(row: &Row) -> bool {
    row.support() != Support::Supported
        && matches!(row.kind, Kind::Checked(_))
        && row.kind.parse(&[b"a"], b"", Origin::Set).is_err()
}

fn line(row: &Row) -> [String; 5] {
    let default = if row.default.is_empty() { "empty".to_owned() } else { code([row.default]) };
    let settable = match row.mutability {
        Mutability::Mutable => "yes",
        Mutability::Immutable => "no",
        Mutability::Protected => "protected",
    };
    let substitutes =
        row.substitutes.iter().map(|value| format!(", `{}` (acts as `{}`)", value.given, value.used));
    let values = values(row) + &substitutes.collect::<String>();
    [code(row.names()), default, values, settable.into(), if row.listed { "yes" } else { "no" }.into()]
}

pub fn values(row: &Row) -> String {
    match row.kind {
        Kind::Bool => code(["yes", "no"]),
        Kind::Int { min, max } => range(min, max),
        Kind::Clamped { min, max } => {
            format!("{min} to {max}; 0 and larger numbers become the nearest of these")
        }
        Kind::Memory { min, max } => format!("bytes, {}", range(min, max)),
        Kind::MemoryOrPercent => "bytes, or a part of `maxmemory` such as `10%`".into(),
        Kind::Octal { max } => format!("octal, 0 to {max:o}"),
        Kind::Enum(words) => code(words.iter().copied()),
        Kind::Flags(words) => {
            format!("`{}`, or one or more of {}", words[0], code(words[1..].iter().copied()))
        }
        Kind::Text => "text".into(),
        Kind::Checked(_) | Kind::Rewritten(_) => checked_text(row.name).into(),
        Kind::Words if row.name == "group" => "a name, and up to 15 addresses".into(),
        Kind::Words if row.name.ends_with("bind") => "up to 16 addresses".into(),
        Kind::Words => "up to 16 names".into(),
        Kind::Save => "pairs of seconds and changes, or `\"\"`".into(),
        Kind::BufferLimits => {
            "`normal`, `replica` or `pubsub`, each with hard bytes, soft bytes and seconds".into()
        }
        Kind::OomScores => "three numbers, -2000 to 2000".into(),
        Kind::Percentiles => "numbers, 0 to 100".into(),
        Kind::KeyspaceEvents => format!("letters of `A{}`", KeyspaceEvents::LETTERS.escape_ascii()),
        Kind::ReplicaOf => "host and port, or `no one`".into(),
    }
}

/// The limits of integer types are written as powers of two.
fn range(min: i64, max: u64) -> String {
    let min = if min == i64::from(i32::MIN) { "-2^31".to_owned() } else { min.to_string() };
    match max.count_ones() {
        bits @ 31.. if bits == max.trailing_ones() => format!("{min} to 2^{bits} - 1"),
        _ => format!("{min} to {max}"),
    }
}

fn checked_text(name: &str) -> &'static str {
    match name {
        "region" => "up to 32 letters, digits, `-` and `_`",
        "region-peer" => "a name, and up to 16 addresses",
        "appenddirname" | "appendfilename" | "dbfilename" => "a name, not a path",
        "bf-error-rate" | "bf.bloom-tightening-ratio" => "a number between 0 and 1",
        "cluster-announce-hostname" => "a host name",
        "flex-hot-threshold" => "a number, 0 to 0.95",
        "otlp-endpoint" => "`http://HOST:PORT`, with or without a path",
        "preload-file" => "`aof:MANIFEST` or `rdb:FILE`",
        "proc-title-template" => {
            "text with `{title}`, `{listen-addr}`, `{server-mode}`, `{port}`, `{tls-port}`, `{unixsocket}`, \
             `{config-file}`"
        }
        "redis-version" => "three numbers, such as `7.0.15`",
        "search-max-aggregate-results" | "search-max-search-results" => {
            "0 to 2^31; other numbers become 2^31"
        }
        "ts-ignore-max-val-diff" => "a number, 0 or more",
        "ts-chunk-size-bytes" => "a multiple of 8, 48 to 1048576",
        "ts-compaction-policy" => "rules such as `max:1M:1d;avg:1h:30d`",
        "audit-log" => "the path of a file",
        _ => panic!("say here which values {name} takes"),
    }
}

/// Parameters of other servers that `config.json` lacks: they are hidden there, or newer than its servers.
const OF_OTHER_SERVERS: [&str; 16] = [
    "backup-sealed-ttl",
    "backupdirname",
    "bitmap-default-roaring",
    "cluster-bus-port-protected-mode",
    "cluster-slot-migration-handoff-max-lag-bytes",
    "cluster-slot-migration-write-pause-timeout",
    "io-threads-always-active",
    "key-load-delay",
    "preload-file",
    "rdb-key-save-delay",
    "repl-compression",
    "slowlog-entry-max-argc",
    "slowlog-entry-max-string-len",
    "stream-idmp-duration",
    "stream-idmp-maxsize",
    "tls-groups",
];

#[test]
fn a_parameter_in_effect_is_described_exactly_if_no_other_server_has_it() {
    let known: BTreeMap<String, serde_json::Value> =
        serde_json::from_str(include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/config.json")))
            .unwrap();
    for row in rows::all().filter(|row| row.support() == Support::Supported) {
        let is_of_a_module = row.name != "search-compatibility"
            && ["bf-", "cf-", "ts-", "json.", "search-"].iter().any(|prefix| row.name.starts_with(prefix));
        let is_own =
            !known.contains_key(row.name) && !OF_OTHER_SERVERS.contains(&row.name) && !is_of_a_module;
        assert_eq!(row.own.is_some(), is_own, "{}: only Seawall's own parameters have `.own(...)`", row.name);
    }
}
