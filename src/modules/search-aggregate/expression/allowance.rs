//! One evaluation runs without a pause, so what it may read and build is bounded.

use seawall_search_query::error::Error;

const EVALUATION_MAX_BYTES: usize = 8 << 20;

/// Counts the bytes that an evaluation has read and built.
#[derive(Default)]
pub struct Allowance {
    used_bytes: usize,
}

impl Allowance {
    /// To be called before the bytes are read or built.
    pub fn take(&mut self, bytes: usize) -> Result<(), Error> {
        self.used_bytes = self.used_bytes.saturating_add(bytes);
        if self.used_bytes > EVALUATION_MAX_BYTES {
            return Err(format!(
                "Expression reads and builds more than {EVALUATION_MAX_BYTES} bytes for one row"
            )
            .into());
        }
        Ok(())
    }

    pub fn spent_units(&self) -> usize {
        self.used_bytes / 8
    }
}
