//! Parameters of search. The defaults of `search-timeout`, `search-on-timeout` and `search-on-oom` differ from
//! those of Redis, which cut results short without an error.

use seawall_base::text::number::parse_i64;

use crate::kinds::{I64_MAX, Kind};
use crate::row::{Parsed, Row};

const COUNT: Kind = Kind::int(0, I64_MAX);
const SCORERS: &[&str] =
    &["BM25STD", "BM25STD.NORM", "BM25STD.TANH", "BM25", "TFIDF", "TFIDF.DOCNORM", "DISMAX", "DOCSCORE"];

/// A negative limit stands for the highest.
fn results(text: &[u8]) -> Parsed {
    const RESULTS_MAX: u64 = 1 << 31;
    let count = parse_i64(text).ok_or("argument couldn't be parsed into an integer")?;
    Ok(u64::try_from(count).unwrap_or(RESULTS_MAX).min(RESULTS_MAX).to_string().into())
}

/// Those with an effect come first, because each query looks for them.
pub(crate) const ROWS: &[Row] = &[
    Row::new("search-compatibility", Kind::Enum(&["redis", "redis-stack", "valkey"]), "redis").looked_up().own(
        "The server whose texts the errors for a missing and an existing index have. With `valkey`, a query without \
         DIALECT has at least dialect 2, and no database sees the indexes of another.",
    ),
    Row::new("search-cursor-max-idle", Kind::int(1, I64_MAX), "300000").looked_up(),
    Row::new("search-default-dialect", Kind::int(1, 4), "1").looked_up(),
    Row::new("search-default-scorer", Kind::Enum(SCORERS), "BM25STD").looked_up(),
    Row::new("search-index-cursor-limit", COUNT, "128").looked_up(),
    Row::new("search-max-aggregate-results", Kind::Rewritten(results), "2147483648").looked_up(),
    Row::new("search-max-search-results", Kind::Rewritten(results), "1000000").looked_up(),
    Row::new("search-min-prefix", Kind::int(1, I64_MAX), "2").looked_up(),
    Row::new("search-on-timeout", Kind::Enum(&["return", "fail", "return-strict"]), "fail").looked_up(),
    Row::new("search-timeout", COUNT, "0").looked_up(),
    Row::new("search-_bg-index-mem-pct-thr", COUNT, "100").moot(),
    Row::new("search-_bg-index-oom-pause-time", COUNT, "0").moot(),
    Row::new("search-_fallback-to-main-thread-when-block-client-unavailable", Kind::Bool, "yes").moot(),
    Row::new("search-_free-resource-on-thread", Kind::Bool, "yes").moot(),
    Row::new("search-_info-on-zero-indexes", Kind::Bool, "no").moot(),
    Row::new("search-_max-foreground-timeout-limit", COUNT, "60000").moot(),
    Row::new("search-_max-trim-delay-ms", COUNT, "5000").moot(),
    Row::new("search-_min-trim-delay-ms", COUNT, "2000").moot(),
    Row::new("search-_numeric-compress", Kind::Bool, "no").moot(),
    Row::new("search-_numeric-ranges-parents", COUNT, "0").moot(),
    Row::new("search-_print-profile-clock", Kind::Bool, "yes").moot(),
    Row::new("search-_prioritize-intersect-union-children", Kind::Bool, "no").moot(),
    Row::new("search-_simulate-in-flex", Kind::Bool, "no").immutable().moot(),
    Row::new("search-_trimming-state-check-delay-ms", COUNT, "100").moot(),
    Row::new("search-bg-index-sleep-duration-us", COUNT, "1").moot(),
    Row::new("search-bg-index-sleep-gap", COUNT, "100").immutable().moot(),
    Row::new("search-bm25std-tanh-factor", COUNT, "4"),
    Row::new("search-conn-per-shard", COUNT, "0").moot(),
    Row::new("search-cursor-reply-threshold", COUNT, "1").moot(),
    Row::new("search-disk-buffer-percentage", COUNT, "20").moot(),
    Row::new("search-disk-drop-read-cache", Kind::Bool, "no").moot(),
    Row::new("search-disk-max-open-files", COUNT, "1024").moot(),
    Row::new("search-disk-use-direct-reads", Kind::Bool, "no").moot(),
    Row::new("search-enable-unstable-features", Kind::Bool, "no").moot(),
    Row::new("search-ext-load", Kind::Text, "").immutable().moot(),
    Row::new("search-fork-gc-clean-threshold", COUNT, "100").moot(),
    Row::new("search-fork-gc-retry-interval", COUNT, "5").moot(),
    Row::new("search-fork-gc-run-interval", COUNT, "30").moot(),
    Row::new("search-fork-gc-sleep-before-exit", COUNT, "0").moot(),
    Row::new("search-friso-ini", Kind::Text, "").immutable().moot(),
    Row::new("search-gc-scan-size", COUNT, "100").immutable().moot(),
    Row::new("search-indexer-yield-every-ops", COUNT, "1000").moot(),
    Row::new("search-io-threads", COUNT, "1").immutable().moot(),
    Row::new("search-max-aggregate-groups", COUNT, "1000000").moot(),
    Row::new("search-max-doctablesize", COUNT, "1000000").immutable().moot(),
    Row::new("search-max-prefix-expansions", COUNT, "200").moot(),
    Row::new("search-min-operation-workers", COUNT, "4").moot(),
    Row::new("search-min-phonetic-term-len", COUNT, "3"),
    Row::new("search-min-stem-len", COUNT, "4"),
    Row::new("search-monitor-expiration", Kind::Bool, "yes").moot(),
    Row::new("search-multi-text-slop", COUNT, "100").immutable(),
    Row::new("search-no-gc", Kind::Bool, "no").immutable().moot(),
    Row::new("search-no-mem-pools", Kind::Bool, "no").immutable().moot(),
    Row::new("search-on-oom", Kind::Enum(&["return", "fail", "ignore"]), "fail").moot(),
    Row::new("search-partial-indexed-docs", Kind::Bool, "no").immutable().moot(),
    Row::new("search-raw-docid-encoding", Kind::Bool, "no").immutable().moot(),
    Row::new("search-threads", COUNT, "20").immutable().moot(),
    Row::new("search-tiered-hnsw-buffer-limit", COUNT, "1024").immutable().moot(),
    Row::new("search-topology-validation-timeout", COUNT, "30000").moot(),
    Row::new("search-union-iterator-heap", COUNT, "20").moot(),
    Row::new("search-vss-max-resize", COUNT, "0").moot(),
    Row::new("search-workers", COUNT, "0").moot(),
    Row::new("search-workers-priority-bias-threshold", COUNT, "1").immutable().moot(),
];
