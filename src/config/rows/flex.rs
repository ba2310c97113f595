//! Parameters of cold values on an SSD.

use crate::kinds::{I64_MAX, Kind};
use crate::row::{Apply, Parsed, Row};

/// The least limit of the file: eight segments.
const FLEX_STORAGE_BYTES_MIN: u64 = 128 << 20;

pub(crate) const ROWS: &[Row] = &[
    Row::new("enable-flex", Kind::Bool, "no").immutable().looked_up()
        .own("Moves values that are seldom used to a file, so that the data can be larger than `maxmemory`."),
    Row::new("flex-all-cold", Kind::Bool, "no").immutable().looked_up().unlisted()
        .own("For tests, and slow: each request waits until values of any size are in the file."),
    Row::new("flex-hot-threshold", Kind::Rewritten(threshold), "0.8").looked_up().apply(Apply::Memory)
        .own("Values are moved to the file above this part of `maxmemory`, from 0 to 0.95."),
    Row::new("flex-max-storage", Kind::memory(0, I64_MAX), "0").revised(storage).looked_up().apply(Apply::Memory)
        .own("The limit of the file, at least 128mb. 0 is 80 % of the free space at the start, or 25 % on the file system of `dir`."),
    Row::new("flex-storage-path", Kind::Text, "").immutable().looked_up()
        .own("The directory of the file `values.flex`. By default it is `dir`."),
    Row::new("flex-threads", Kind::int(1, 256), "16").immutable().looked_up()
        .own("The threads for the file. On Linux, clients' reads of up to 32 KB mostly need none."),
];

pub(crate) fn number<T: std::str::FromStr>(text: &[u8]) -> Option<T> {
    str::from_utf8(text).ok()?.parse().ok()
}

fn threshold(text: &[u8]) -> Parsed {
    let part = number::<f64>(text).filter(|part| (0.0..=0.95).contains(part));
    Ok(part.ok_or("argument must be a number between 0 and 0.95 inclusive")?.abs().to_string().into())
}

fn storage(_: &Row, parsed: Parsed) -> Parsed {
    match parsed.as_deref().map(number) {
        Ok(Some(1..FLEX_STORAGE_BYTES_MIN)) => {
            Err("argument must be 0, or at least 128mb (134217728 bytes)".into())
        }
        _ => parsed,
    }
}
