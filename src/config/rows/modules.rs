//! Parameters of JSON, sketches, time series, vector sets, arrays and bitmaps.

use seawall_base::text::parse_f64;

use crate::kinds::{I32_MAX, I64_MAX, Kind};
use crate::modules::{chunk_size, compaction_policy, difference, rate};
use crate::row::{Parsed, Row, field};

const CAPACITY_MAX: u64 = 1 << 30;
const POLICIES: &[&str] = &["block", "first", "last", "min", "max", "sum"];

/// Redis's filters have their own words for a number that is out of range.
fn filter_range(row: &Row, parsed: Parsed) -> Parsed {
    let Kind::Int { min, max } = row.kind else { return parsed };
    parsed.map_err(|_| format!("Value for `{}` must be in the range [{min}, {max}]", row.name))
}

/// Redis lowers a higher error rate to 0.25.
fn filter_error_rate(row: &Row, parsed: Parsed) -> Parsed {
    let rate = parsed.ok().and_then(|text| Some((parse_f64(&text)?, text)));
    let (rate, text) =
        rate.ok_or_else(|| format!("Value for `{}` must be in the range (0.000000, 1.000000)", row.name))?;
    Ok(if rate > 0.25 { b"0.25".to_vec() } else { text })
}

pub(super) const ROWS: &[Row] = &[
    Row::new("array-slice-size", Kind::int(256, 65_536), "4096").moot(),
    Row::new("array-sparse-kmax", Kind::int(0, 256), "10").moot(),
    Row::new("array-sparse-kmin", Kind::int(0, 256), "5").moot(),
    Row::new("bitmap-default-roaring", Kind::Bool, "no").field(field!(bitmap_default_roaring)),
    Row::new("bf-error-rate", Kind::Checked(rate), "0.01")
        .later_names(&["bf.bloom-fp-rate"])
        .revised(filter_error_rate)
        .field(field!(modules.bf_error_rate)),
    Row::new("bf-expansion-factor", Kind::int(0, 32_768), "2")
        .later_names(&["bf.bloom-expansion"])
        .revised(filter_range)
        .field(field!(modules.bf_expansion_factor)),
    Row::new("bf-initial-size", Kind::int(1, CAPACITY_MAX), "100")
        .later_names(&["bf.bloom-capacity"])
        .revised(filter_range)
        .field(field!(modules.bf_initial_size)),
    Row::new("bf.bloom-memory-usage-limit", Kind::memory(0, I64_MAX), "134217728").unlisted().moot(),
    Row::new("bf.bloom-tightening-ratio", Kind::Checked(rate), "0.5").unlisted().moot(),
    Row::new("bf.bloom-use-random-seed", Kind::Bool, "yes").unlisted().moot(),
    Row::new("cf-bucket-size", Kind::int(1, 255), "2")
        .revised(filter_range)
        .field(field!(modules.cf_bucket_size)),
    Row::new("cf-expansion-factor", Kind::int(0, 32_768), "1")
        .revised(filter_range)
        .field(field!(modules.cf_expansion_factor)),
    Row::new("cf-initial-size", Kind::int(2, CAPACITY_MAX), "1024")
        .revised(filter_range)
        .field(field!(modules.cf_initial_size)),
    Row::new("cf-max-expansions", Kind::int(1, 65_536), "32")
        .revised(filter_range)
        .field(field!(modules.cf_max_expansions)),
    Row::new("cf-max-iterations", Kind::int(1, 65_535), "20")
        .revised(filter_range)
        .field(field!(modules.cf_max_iterations)),
    Row::new("json.max-document-size", Kind::memory(0, I64_MAX), "0")
        .field(field!(modules.json_document_bytes_max)),
    Row::new("json.max-path-limit", Kind::int(0, I32_MAX), "128").field(field!(modules.json_depth_max)),
    Row::new("ts-chunk-size-bytes", Kind::Rewritten(chunk_size), "4096")
        .field(field!(modules.ts_chunk_size_bytes)),
    Row::new("ts-compaction-policy", Kind::Rewritten(compaction_policy), "")
        .field(field!(modules.ts_compaction_policy)),
    Row::new("ts-duplicate-policy", Kind::Enum(POLICIES), "block").field(field!(modules.ts_duplicate_policy)),
    Row::new("ts-encoding", Kind::Enum(&["compressed", "uncompressed"]), "compressed")
        .field(field!(modules.ts_encoding)),
    Row::new("ts-ignore-max-time-diff", Kind::int(0, I64_MAX), "0")
        .field(field!(modules.ts_ignore_max_time_diff_ms)),
    Row::new("ts-ignore-max-val-diff", Kind::Checked(difference), "0.000000")
        .field(field!(modules.ts_ignore_max_val_diff)),
    Row::new("ts-libmr-protocol", Kind::Text, "INTERNAL").unlisted().moot(),
    Row::new("ts-num-threads", Kind::int(1, 16), "3").immutable().moot(),
    Row::new("ts-retention-policy", Kind::int(0, I64_MAX), "0").field(field!(modules.ts_retention_policy_ms)),
    Row::new("ts-topology-events", Kind::Bool, "yes").unlisted().moot(),
];
