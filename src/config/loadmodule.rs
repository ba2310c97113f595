//! Lines `loadmodule` for modules that are built in, whose arguments stand for parameters, and for those that are
//! skipped.

use crate::search;

/// The names of their files at Redis, Redis Stack and Valkey, without `lib` and the extension.
const BUILT_IN: [&str; 8] =
    ["rejson", "redisjson", "redisbloom", "redistimeseries", "json", "valkey_bloom", "vset", "vectorset"];
const SEARCH: [&str; 3] = ["redisearch", "search", "valkeysearch"];
const SEARCH_OF_VALKEY: [&str; 2] = ["search", "valkeysearch"];

/// Modules that the files of Redis 8, Redis Stack and Valkey's bundle load whether or not they are used. Any other
/// module was chosen by the operator, and may be what checks passwords.
const SKIPPED: [&str; 3] = ["rediscompat", "redisgears", "redisgraph"];
const SKIPPED_PREFIXES: [&str; 3] = ["search-", "search.", "redisgears_2."];

/// The words that follow a module's name in the files that its makers publish, apart from a version.
const BUILD_WORDS: [&str; 11] = [
    "so",
    "dylib",
    "oss",
    "community",
    "enterprise",
    "light",
    "latest",
    "x86_64",
    "amd64",
    "aarch64",
    "arm64",
];

/// Arguments of the modules, in upper case, with their parameters.
const ARGUMENTS: [(&str, &str); 19] = [
    ("ERROR_RATE", "bf-error-rate"),
    ("BF_ERROR_RATE", "bf-error-rate"),
    ("INITIAL_SIZE", "bf-initial-size"),
    ("BF_INITIAL_SIZE", "bf-initial-size"),
    ("BF_EXPANSION_FACTOR", "bf-expansion-factor"),
    ("CF_BUCKET_SIZE", "cf-bucket-size"),
    ("CF_EXPANSION_FACTOR", "cf-expansion-factor"),
    ("CF_INITIAL_SIZE", "cf-initial-size"),
    ("CF_MAX_EXPANSIONS", "cf-max-expansions"),
    ("CF_MAX_ITERATIONS", "cf-max-iterations"),
    ("CHUNK_SIZE_BYTES", "ts-chunk-size-bytes"),
    ("COMPACTION_POLICY", "ts-compaction-policy"),
    ("DUPLICATE_POLICY", "ts-duplicate-policy"),
    ("CHUNK_TYPE", "ts-encoding"),
    ("ENCODING", "ts-encoding"),
    ("IGNORE_MAX_TIME_DIFF", "ts-ignore-max-time-diff"),
    ("IGNORE_MAX_VAL_DIFF", "ts-ignore-max-val-diff"),
    ("NUM_THREADS", "ts-num-threads"),
    ("RETENTION_POLICY", "ts-retention-policy"),
];

/// Whether the commands of the module in this file are built in.
pub fn is_built_in(path: &[u8]) -> bool {
    is_among(path, &BUILT_IN) || is_among(path, &SEARCH)
}

/// Whether a line with this path makes the server read the file.
#[doc(hidden)]
pub fn is_loadable(path: &[u8]) -> bool {
    !is_built_in(path) && !is_skipped(path)
}

/// The parameter that the module in this file sets, unless a line does.
pub(super) fn implied_parameter(path: &[u8]) -> Option<(&'static str, Vec<u8>)> {
    is_among(path, &SEARCH_OF_VALKEY).then(|| ("search-compatibility", b"valkey".to_vec()))
}

/// Whether the server starts without the module in this file.
pub(super) fn is_skipped(path: &[u8]) -> bool {
    is_among(path, &SKIPPED)
}

/// Whether this is the name of a parameter of such a module, or one of search that has no row.
pub(super) fn is_skipped_parameter(name: &[u8]) -> bool {
    SKIPPED_PREFIXES.iter().any(|prefix| name.to_ascii_lowercase().starts_with(prefix.as_bytes()))
        && crate::rows::find(name).is_none()
}

/// Whether a file is that of one of these modules. A version or a platform may follow the name, as in
/// `rejson.Linux-x86_64.2.8.4.so`. Any other word makes it another module, such as `json-schema.so`.
fn is_among(path: &[u8], modules: &[&str]) -> bool {
    let path = String::from_utf8_lossy(path).to_ascii_lowercase();
    let mut words = path.rsplit('/').next().unwrap_or_default().split(['.', '-']);
    let name = words.next().unwrap_or_default();
    // Behind the system come the names of distributions and branches, which no list could have.
    let mut suffix = words.take_while(|word| !matches!(*word, "linux" | "macos"));
    modules.contains(&name.strip_prefix("lib").unwrap_or(name)) && suffix.all(describes_build)
}

fn describes_build(word: &str) -> bool {
    BUILD_WORDS.contains(&word) || word.strip_prefix('v').unwrap_or(word).parse::<u64>().is_ok()
}

/// An argument of a module: its parameter, if it has one, and its value.
type Argument = (Option<&'static str>, Option<Vec<u8>>);

/// Splits the words behind the path of a module that is built in.
pub(super) fn arguments(path: &[u8], words: &[Vec<u8>]) -> Vec<Argument> {
    if is_among(path, &SEARCH) {
        return search_arguments(words);
    }
    words.chunks(2).map(|pair| (parameter(&pair[0]), pair.get(1).cloned())).collect()
}

/// Some have no value, so an unknown one reaches up to the next known name.
fn search_arguments(words: &[Vec<u8>]) -> Vec<Argument> {
    let (mut words, mut found) = (words.iter(), Vec::new());
    while let Some(word) = words.next() {
        found.push(match search::option(word) {
            Some(row) if matches!(row.name, "search-no-gc" | "search-no-mem-pools") => {
                (Some(row.name), Some(b"yes".to_vec()))
            }
            Some(row) => {
                (Some(row.name), words.next().map(|value| search::parameter_value(row, value).to_vec()))
            }
            None => (None, None),
        });
    }
    found.dedup();
    found
}

/// The parameter for an argument of a module. It may also have the parameter's own name.
fn parameter(argument: &[u8]) -> Option<&'static str> {
    let fits = |name: &&str| name.as_bytes().eq_ignore_ascii_case(argument);
    ARGUMENTS.iter().find(|(old, new)| fits(old) || fits(new)).map(|(_, name)| *name)
}

/// Whether a password follows this argument, as it does `OSS_GLOBAL_PASSWORD` of time series and search.
pub(super) fn names_password(argument: &[u8]) -> bool {
    String::from_utf8_lossy(argument).to_ascii_lowercase().contains("password")
}
