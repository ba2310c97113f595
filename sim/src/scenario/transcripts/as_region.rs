//! Which parts of the recorded transcripts a region without peers must pass. Pure.
//!
//! It must pass all of them, apart from the paragraphs that use what a region refuses, and what [`LEFT_OUT`]
//! and [`ENDS`] name with a reason.

use seawall_transcript::{Script, Step};

/// The lines of the region's servers. Some transcripts edit large values.
pub(super) const LINES: &str = "region eu\nregion-edit-max-bytes 1gb\n";

/// The beginnings of the commands that a region refuses, or that need a type which it refuses.
const REFUSED: &[&str] = &[
    "xnack",
    "xcfgset",
    "xidmprecord",
    "ts.",
    "vadd",
    "bf.",
    "cf.",
    "cms.",
    "topk.",
    "tdigest.",
    "arset",
    "arinsert",
    "ft.sug",
    "swapdb",
    "migrate",
    "redis.set_repl",
    "debug reload",
    "debug loadaof",
    "debug populate",
    "debug change-repl-id",
    "debug replicate",
    "debug set-skip-checksum-validation",
    "config set replica-read-only no",
];

/// The beginnings of paths below `tests/transcripts/`.
const LEFT_OUT: &[&str] = &[
    // A region has none of these types, and is no cluster and no sentinel.
    "array/",
    "bloom/",
    "cluster/",
    "cms/",
    "cuckoo/",
    "generic/bless",
    "pathhash/",
    "roaring/",
    "sentinel/",
    "set/member-expire",
    "set/stored-ttls",
    "tdigest/",
    "timeseries/",
    "topk/",
    "vector_set/",
    // They rest on DEBUG POPULATE, LOADAOF or RELOAD.
    "maxmemory/crowd",
    "search/unserved",
    "server/debug-aof",
    // It sets `maxmemory` to `used_memory`. That includes the peers' backlog, which then shrinks.
    "maxmemory/lfu-order",
    // The announcement of the writer counts as one change.
    "server/changes",
];

/// Transcripts that are played only up to the first line which begins with this text.
const ENDS: [(&str, &str); 8] = [
    // The rest needs what a refused paragraph does, or that a flush drops indexes.
    ("search/databases.txt", "> SWAPDB"),
    ("search/lifetime.txt", "> SWAPDB"),
    ("server/bigkeys.txt", "> SWAPDB"),
    ("scripting/trigger-expired-fields.txt", "> SADD k2"),
    // A flush deletes key by key, and so invalidates each key too.
    ("tracking/flush.txt", "# Through another client"),
    // In a region, the encoding follows from the registers alone.
    ("hyperloglog/pfadd.txt", "> CONFIG SET hll-sparse-max-bytes"),
    // A region refuses these with another error.
    ("replication/psync.txt", "> PSYNC ? abc"),
    ("search/deprecated-documents.txt", "> FT.ADD idx d5"),
];

/// The script without the paragraphs that a region cannot pass. `None` if none is left.
pub(super) fn permitted(path: &str, script: &Script) -> Option<Script> {
    let name = path.strip_prefix("tests/transcripts/").unwrap_or(path);
    let is_region = script.options.iter().any(|line| line.starts_with("region "));
    if script.topology.is_some() || is_region || LEFT_OUT.iter().any(|start| name.starts_with(start)) {
        return None;
    }
    let paragraph = |line: usize| script.lines[..line].iter().rposition(String::is_empty);
    let refused = script.steps.iter().filter(|step| is_refused(&script.lines[step.line]));
    let refused = Vec::from_iter(refused.map(|step| paragraph(step.line)));
    let end = end_of(name, script).unwrap_or(usize::MAX);
    let mut rest = Script::parse(&script.lines.join("\n")).ok()?;
    rest.steps.retain(|step| !refused.contains(&paragraph(step.line)));
    rest.steps.retain(|step| step.line < end && !shows_stored_count(name, script, step));
    (!rest.steps.is_empty()).then_some(rest)
}

fn end_of(name: &str, script: &Script) -> Option<usize> {
    let (_, text) = ENDS.iter().find(|(file, _)| *file == name)?;
    script.lines.iter().position(|line| line.starts_with(text))
}

/// Whether a request reads the bytes of a HyperLogLog. In a region, PFCOUNT stores no count in them.
fn shows_stored_count(name: &str, script: &Script, step: &Step) -> bool {
    name.starts_with("hyperloglog/") && script.lines[step.line].starts_with("> GET ")
}

/// Whether a request sends a refused command, itself or by a script.
fn is_refused(line: &str) -> bool {
    let line = line.to_lowercase();
    let is_command = |(at, _): (usize, &str)| ["> ", "('", "\""].iter().any(|it| line[..at].ends_with(it));
    let is_idempotent = line.starts_with("> xadd") && line.contains(" idmp");
    is_idempotent || REFUSED.iter().any(|start| line.match_indices(start).any(is_command))
}
