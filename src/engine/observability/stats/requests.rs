//! Counts from which the numbers of commands, requests and pipelines follow.
//!
//! Nearly every request is one command, and nearly every read completes a request. Only the exceptions are counted
//! here, so that the usual request pays nothing for them.

/// The exceptions of one client, or of all.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RequestCounts {
    /// Requests that were refused, or queued by MULTI.
    pub not_run: u64,
    /// Commands of transactions, scripts, the primary and the AOF.
    pub indirect: u64,
    /// Reads after which no request could run.
    pub partial_reads: u64,
}

impl RequestCounts {
    pub fn commands(&self, requests: u64) -> u64 {
        (requests + self.indirect).saturating_sub(self.not_run)
    }

    pub fn requests(&self, commands: u64) -> u64 {
        (commands + self.not_run).saturating_sub(self.indirect)
    }

    pub fn pipelines(&self, reads: u64) -> u64 {
        reads.saturating_sub(self.partial_reads)
    }
}

/// The calls that were added to the slow log, also those that it has dropped since.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SlowCalls {
    pub count: u64,
    pub sum_us: u64,
    pub max_us: u64,
}

impl SlowCalls {
    pub fn add(&mut self, micros: u64) {
        self.count += 1;
        self.sum_us = self.sum_us.saturating_add(micros);
        self.max_us = self.max_us.max(micros);
    }
}
