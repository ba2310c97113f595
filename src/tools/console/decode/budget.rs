//! The limits on what one value may expand to. The manual states them.

use std::time::{Duration, Instant};

/// For the output of all decompressions together, and again for the text that is shown.
pub const BYTES_MAX: usize = 8 << 20;
/// Values, references and steps of a parser count alike.
const VALUES_MAX: usize = 1_000_000;
/// It bounds the recursion of the parsers.
pub const DEPTH_MAX: usize = 100;
/// Formats within each other.
const LAYERS_MAX: usize = 6;
/// Encoded values within a structure. Each costs the start of a decompressor.
const INNER_MAX: usize = 1000;
/// Only this bounds gzip and zlib data of empty blocks, each of which costs a microsecond or two.
const DURATION_MAX: Duration = Duration::from_secs(3);

#[derive(Debug, PartialEq, Eq)]
pub enum Failure {
    Malformed,
    /// What the value has too much of.
    Beyond(String),
    TimedOut,
}

impl Failure {
    pub fn explained(&self, format: &str) -> String {
        match self {
            Failure::Malformed => format!(
                "The value begins like {format}, but is damaged or uses what the console cannot read."
            ),
            Failure::TimedOut => format!(
                "Decoding takes more than {} seconds, which is the console's limit.",
                DURATION_MAX.as_secs()
            ),
            Failure::Beyond(what) => {
                format!("The value expands to more than {what}, which is the console's limit.")
            }
        }
    }
}

/// What is left.
pub struct Budget {
    pub expanded_bytes: usize,
    pub end: Instant,
    /// For the strings that parsers copy.
    copied_bytes: usize,
    values: usize,
    inner: usize,
}

impl Default for Budget {
    fn default() -> Budget {
        Budget {
            expanded_bytes: BYTES_MAX,
            end: Instant::now() + DURATION_MAX,
            copied_bytes: 3 * BYTES_MAX,
            values: VALUES_MAX,
            inner: INNER_MAX,
        }
    }
}

impl Budget {
    pub fn spend_expanded(&mut self, bytes: usize) -> Result<(), Failure> {
        spend(&mut self.expanded_bytes, bytes).ok_or_else(too_many_bytes)
    }

    pub fn spend_copied(&mut self, bytes: usize) -> Result<(), Failure> {
        spend(&mut self.copied_bytes, bytes).ok_or_else(too_many_bytes)
    }

    pub fn spend_values(&mut self, count: usize) -> Result<(), Failure> {
        spend(&mut self.values, count).ok_or_else(|| Failure::Beyond("a million parts".into()))
    }

    pub fn spend_inner(&mut self) -> Result<(), Failure> {
        spend(&mut self.inner, 1).ok_or_else(|| Failure::Beyond(format!("{INNER_MAX} encoded parts")))
    }
}

/// A failure leaves nothing, so that no later part of the value can cause the same work again.
fn spend(left: &mut usize, amount: usize) -> Option<()> {
    let rest = left.checked_sub(amount);
    *left = rest.unwrap_or(0);
    rest.map(drop)
}

pub fn too_many_bytes() -> Failure {
    Failure::Beyond(format!("{} MB", BYTES_MAX >> 20))
}

/// The depth of what stands within a value at this depth.
pub fn deeper(depth: usize) -> Result<usize, Failure> {
    if depth < DEPTH_MAX { Ok(depth + 1) } else { Err(Failure::Beyond(format!("{DEPTH_MAX} levels"))) }
}

pub fn check_layers(count: usize) -> Result<(), Failure> {
    if count <= LAYERS_MAX { Ok(()) } else { Err(Failure::Beyond(format!("{LAYERS_MAX} layers of formats"))) }
}
