//! Text from files and peers in the log. Its length, its bytes and how often it comes are not ours to choose.

use std::collections::BTreeMap;

use tracing::warn;

const EXCERPT_BYTES_MAX: usize = 200;
const LINES_MAX: u32 = 10;

/// The beginning of a text, on one line. Control characters are escaped.
pub(crate) fn excerpt(bytes: &[u8]) -> String {
    let mut line = String::new();
    for letter in String::from_utf8_lossy(&bytes[..bytes.len().min(EXCERPT_BYTES_MAX)]).chars() {
        if matches!(letter, '\'' | '"') { line.push(letter) } else { line.extend(letter.escape_debug()) }
    }
    if bytes.len() > EXCERPT_BYTES_MAX { format!("{line}... ({} bytes)", bytes.len()) } else { line }
}

/// Counts the lines that one file causes, by their subject.
#[derive(Default)]
pub(crate) struct LineCounts(BTreeMap<&'static str, u32>);

impl LineCounts {
    /// Whether another line may be logged. The first refusal is logged instead. The subject is a plural.
    pub fn admits(&mut self, subject: &'static str) -> bool {
        let count = self.0.entry(subject).or_default();
        *count = count.saturating_add(1);
        if *count == LINES_MAX + 1 {
            warn!("Further {subject} of this file are not logged");
        }
        *count <= LINES_MAX
    }
}
