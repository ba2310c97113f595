//! The simulator has little data. It crosses the limit of a slice or of a large value only if that is behind `tuned!`.

use super::source::{Source, sources};
use super::{breach, require_none};

/// A constant is such a limit if its name has one of these words.
const WORDS: &[&str] = &["BATCH", "BURST", "CHUNK", "LARGE", "PART", "PORTION", "SLICE", "STEP", "TURN"];
/// The simulator does not run these.
const NOT_SIMULATED: &[&str] =
    &["src/check/", "src/check.rs", "src/runtime/", "src/startup.rs", "src/tools/"];

/// The constants that have their real values in the simulator.
const UNTUNED: &[(&str, &str)] = &[
    // They limit no amount of data.
    ("src/commands/geo/cell.rs", "STEP_MAX"),
    ("src/config/acl/patterns.rs", "PREFIX_STEP_BYTES"),
    ("src/data/types/lzf.rs", "SPARSE_STEP"),
    ("src/engine/observability/stats/durations.rs", "STEP_BITS"),
    ("src/engine/roles/regions/unique.rs", "SEQUENCE_STEP"),
    ("src/ha/sentinel/context.rs", "EPOCH_STEP_MAX"),
    ("src/ha/shard/repair.rs", "VERSION_STEP"),
    ("src/ha/shard/state.rs", "RESUME_STEP"),
    ("src/modules/search/state/steps.rs", "TURN_UNITS"),
    ("src/node/connection/running.rs", "TURN_DIVISOR"),
    ("src/node/lending/balance.rs", "STEP"),
    // They are part of a format.
    ("src/regions/format/bitmap.rs", "CHUNK_BYTES"),
    ("src/regions/format/bitmap.rs", "CHUNK_BITS"),
    ("src/regions/format/sketch.rs", "CHUNK_BYTES"),
    ("src/regions/format/sketch.rs", "CHUNK_REGISTERS"),
    // They are small already.
    ("src/data/types/table/due.rs", "STEP_GROUPS_MAX"),
    ("src/engine/keys/garbage/mod.rs", "SLICE_ELEMENTS"),
    ("src/engine/keys/names/mod.rs", "STEP_BUCKETS"),
    ("src/engine/observability/big_keys/walking.rs", "STEP_BUCKETS"),
    ("src/node/connection/output.rs", "FIRST_CHUNK_BYTES"),
    ("src/node/persistence/load.rs", "BATCH"),
    ("src/node/persistence/sliced.rs", "STEP_BYTES"),
    // They fix a layout in memory, a checksum or a reply.
    ("src/ha/proxy/frames.rs", "PART_BYTES_MAX"),
    ("src/modules/arrays/rdb.rs", "PART_BYTES"),
    ("src/modules/bitmaps/chunk.rs", "CHUNK_BITS"),
    ("src/modules/bitmaps/chunk.rs", "CHUNK_BYTES"),
    ("src/modules/sketches/t_digest/encoding.rs", "NUMBERS_IN_STEP"),
    ("src/data/types/sorted_set/index.rs", "CHUNK"),
    ("src/data/types/table/directory.rs", "CHUNK"),
    ("src/data/types/table/directory.rs", "CHUNK_BITS"),
    ("src/modules/sketches/chunks.rs", "CHUNK_BYTES_MAX"),
    ("src/modules/vectors/set/query.rs", "SCAN_BATCH"),
    // They only decide when memory is allocated or freed.
    ("src/base/protocol/client/mod.rs", "LARGE_BYTES"),
    ("src/engine/keys/garbage/mod.rs", "STEP_BYTES"),
    ("src/modules/search-aggregate/grouping/mod.rs", "LARGE_LIST_BYTES"),
    ("src/node/connection/output.rs", "CHUNK_BYTES"),
    // It counts only after a full read, whose size is not tuned. A lower limit would end every turn with its first read.
    ("src/node/connection/reading.rs", "TURN_BYTES_MAX"),
];

/// The line and the name of each limit in a file.
fn limits(source: &Source) -> impl Iterator<Item = (usize, &str)> {
    let is_number = |at| source.text(at) == "const" && ["usize", "u64", "u32"].contains(&source.text(at + 3));
    let is_limit =
        |name: &str| name.split('_').any(|word| WORDS.contains(&word)) && !name.contains("_PER_STEP");
    let all = (0..source.tokens.len())
        .filter(move |at| is_number(*at))
        .map(|at| (source.tokens[at].line, source.text(at + 1)));
    all.filter(move |(line, name)| is_limit(name) && *line < source.start_of_tests())
}

#[test]
fn limits_of_slices_are_tuned_or_listed() {
    let mut breaches = Vec::new();
    for source in sources("src").iter().filter(|it| !it.is_in(NOT_SIMULATED) && !it.file.contains("tests")) {
        for (line, name) in limits(source) {
            let is_tuned = source.lines_with(&["tuned", "!", "(", name]).next().is_some();
            if is_tuned == UNTUNED.contains(&(&source.file, name)) {
                breaches.push(breach(
                    source,
                    line,
                    &format!("{name} must be either behind tuned! or in UNTUNED"),
                ));
            }
        }
    }
    require_none(breaches);
}
